//! Splits and a move under load, while leaders are killed. `CONFMAN_GROUP_KEYS=1000000` makes this the full trial, with
//! the default timeouts of Raft. It then also limits how long a write may take; `--nocapture` shows the figures.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use confman::client::{Client, ClientConfig};
use confman::wire::ValueType;
use serde_json::json;

use super::{ask, get, groups, join, run};
use crate::support::load::{self, pace};
use crate::support::{ADMIN, Cluster, SuchThat, number_of, wait_for, wait_up_to};

/// One is taken by prefix, one by its slot (202), and one stays (62).
const NAMESPACES: [&str; 3] = ["teams/payments", "a", "b"];
const WRITERS_EACH: usize = 4;
const STEP_TIMEOUT: Duration = Duration::from_secs(600);

/// The values and revisions of each key, in their order.
type Changes = Mutex<BTreeMap<(String, String), Vec<(String, String)>>>;

#[derive(Default)]
struct Load {
    writes: load::Load,
    acknowledged: Changes,
    /// By a watcher of everything, and by one for each namespace.
    watched: [Changes; 2],
    longest: Mutex<Duration>,
}

#[test]
fn groups_are_split_and_moved_under_load_while_leaders_are_killed() {
    let keys = number_of("CONFMAN_GROUP_KEYS", 6_000);
    let is_full = keys >= 1_000_000;
    let mut cluster = if is_full { Cluster::start_for_failover(3, "") } else { Cluster::start(3, "") };
    for first in (0..keys).step_by(500) {
        let namespace = NAMESPACES[(first * 5 / keys / 2) as usize];
        let set = |n: u64| json!({ "set": { "namespace": namespace, "key": format!("k{n:07}"), "value": format!("{n:0100}") } });
        let txn = json!({ "ops": Vec::from_iter((first..keys.min(first + 500)).map(set)) });
        wait_for("a transaction", || ask(&cluster, 1, "POST txn", &[], Some(txn.clone())).with_status(&[200]));
    }
    let (load, runtime) = (Arc::new(Load::default()), tokio::runtime::Runtime::new().expect("a runtime"));
    let writers = runtime.block_on(begin(&cluster, &load));
    let mut began = Instant::now();
    let mut report = |step: &str| {
        let longest = std::mem::take(&mut *load.longest.lock().unwrap());
        println!(
            "{step}: {:.1?}, the longest write took {longest:.2?}",
            std::mem::replace(&mut began, Instant::now()).elapsed()
        );
        longest
    };

    let mut longest = Duration::ZERO;
    for (group, take) in [(1, json!({ "take": ["teams/payments"] })), (2, json!({ "slots": "128-255" }))] {
        wait_for("a split", || {
            ask(&cluster, 1, "POST groups", &[], Some(take.clone())).such_that(|it| it.status < 500)
        });
        kill_leader(&mut cluster, 0);
        report("leader of group 0 killed");
        wait_state(&cluster, &load, group, &["cleaning", "active"]);
        longest = longest.max(report(&format!("{take} prepared and switched")));
        kill_leader(&mut cluster, group);
        wait_state(&cluster, &load, group, &["active"]);
        report("leader of the new group killed, and sealed rows removed");
    }
    [4, 5].into_iter().for_each(|id| join(&mut cluster, id, "add --learner"));
    wait_for("a move", || {
        ask(&cluster, 1, "POST groups/1/move", &[], Some(json!({ "voters": [3, 4, 5] })))
            .such_that(|it| it.status < 300)
    });
    kill_leader(&mut cluster, 1);
    wait_state(&cluster, &load, 1, &["active"]);
    report("two nodes added, leader killed, and group moved");
    assert_eq!(get(&cluster, 1, "groups/1").json()["voters"], json!([3, 4, 5]));

    load.writes.end();
    writers.into_iter().for_each(|writer| runtime.block_on(writer).expect("no write fails"));
    let acknowledged = load.acknowledged.lock().unwrap().clone();
    println!("{} writes", acknowledged.values().map(Vec::len).sum::<usize>());
    let counts = |changes: &BTreeMap<_, Vec<_>>| Vec::from_iter(changes.values().map(Vec::len));
    for watched in &load.watched {
        wait_for("a watcher to have exactly the acknowledged writes", || {
            let watched = watched.lock().unwrap();
            if *watched == acknowledged {
                Ok(())
            } else {
                Err(format!("{:?} of {:?}", counts(&watched), counts(&acknowledged)))
            }
        });
    }
    for (id, ((namespace, key), writes)) in (1..=5).cycle().zip(&acknowledged) {
        let entry = get(&cluster, id, &format!("config/{namespace}/-/{key}")).json();
        assert_eq!((&entry["version"], &entry["revision"]), (&json!(writes.len()), &json!(writes[writes.len() - 1].1)));
    }
    assert_eq!(run(&cluster, "export").lines().count(), keys as usize + acknowledged.len());
    assert_eq!(get(&cluster, 1, "cluster").json()["alarms"], json!([]));
    assert!(!is_full || longest < Duration::from_secs(2), "a write took {longest:?} during a split");
}

/// Starts the watchers, and returns the writers.
async fn begin(cluster: &Cluster, load: &Arc<Load>) -> Vec<tokio::task::JoinHandle<()>> {
    let client = |first: usize| {
        let config =
            ClientConfig::new((1..=3).cycle().skip(first).take(3).map(|id| cluster.url(id))).expect("addresses");
        Client::new(config.with_key(ADMIN).with_timeout(STEP_TIMEOUT), confman::real::client_host().expect("a host"))
    };
    for (n, namespace) in NAMESPACES.map(Some).into_iter().chain([None]).enumerate() {
        let (mut watch, load) = (client(n).watch(namespace, "w", None).await.expect("a watch"), load.clone());
        tokio::spawn(async move {
            loop {
                for event in watch.next().await.expect("the watch goes on").events {
                    let mut watched = load.watched[usize::from(namespace.is_some())].lock().unwrap();
                    watched
                        .entry((event.namespace, event.key))
                        .or_default()
                        .push((event.entry.expect("a set").value, event.revision));
                }
            }
        });
    }
    let writer = |(n, namespace): (usize, &'static str)| {
        let (client, load) = (client(n / 3), load.clone());
        tokio::spawn(async move {
            for value in (0..).take_while(|_| !load.writes.is_over()).map(|value: u64| value.to_string()) {
                let began = Instant::now();
                let entry =
                    client.set(namespace, &format!("w{n}"), &value, ValueType::String).await.expect("a write").now;
                load.longest.lock().map(|mut longest| *longest = began.elapsed().max(*longest)).unwrap();
                load.acknowledged
                    .lock()
                    .unwrap()
                    .entry((entry.namespace, entry.key))
                    .or_default()
                    .push((value, entry.revision));
                load.writes.count();
                tokio::task::spawn_blocking(pace).await.expect("a pause");
            }
        })
    };
    NAMESPACES.repeat(WRITERS_EACH).into_iter().enumerate().map(writer).collect()
}

fn kill_leader(cluster: &mut Cluster, group: u32) {
    // A second failure would cost a group its quorum.
    wait_up_to(STEP_TIMEOUT, "all voters to work", || {
        groups(cluster, 1).such_that(|groups| groups.iter().all(|it| it["down"] == json!([])))
    });
    let wait_leader = |cluster: &Cluster, not: Option<u64>| {
        wait_up_to(STEP_TIMEOUT, &format!("a leader of group {group}"), || {
            let shown = get(cluster, cluster.running()[0], &format!("groups/{group}")).json();
            shown["leader"].as_u64().filter(|leader| Some(*leader) != not).ok_or_else(|| shown.to_string())
        })
    };
    let leader = wait_leader(cluster, None);
    cluster.node(leader).kill();
    wait_leader(cluster, Some(leader));
    cluster.node(leader).run();
    wait_up_to(STEP_TIMEOUT, "the node to return", || cluster.ready(leader)?.with_status(&[200]));
}

fn wait_state(cluster: &Cluster, load: &Load, group: u32, states: &[&str]) {
    wait_up_to(STEP_TIMEOUT, &format!("group {group} to become {states:?}"), || {
        get(cluster, 1, &format!("groups/{group}"))
            .json()
            .such_that(|it| states.iter().any(|state| it["state"] == *state))
    });
    // The writes that have waited end within this step.
    load.writes.wait_more(25 * (NAMESPACES.len() * WRITERS_EACH) as u64);
}
