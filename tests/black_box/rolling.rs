//! All nodes of a cluster are restarted or replaced, one after the other. Clients must not notice.

use std::collections::BTreeMap;
use std::time::Duration;

use super::members::{ask, newcomer, wait_voters};
use crate::support::http::{Failed, Http};
use crate::support::load::{Load, pace};
use crate::support::{ADMIN, Cluster, SuchThat, entry_url, wait_for};

const WRITERS: usize = 4;

/// The last values that one client wrote, by key.
pub type Written = BTreeMap<String, String>;

/// Runs `work` while clients write to all these addresses, and checks that each write was acknowledged.
pub fn under_load(cluster: &mut Cluster, urls: &[String], work: impl FnOnce(&mut Cluster)) -> Vec<Written> {
    let load = &Load::default();
    std::thread::scope(|scope| {
        let writers: Vec<_> = (0..WRITERS).map(|n| scope.spawn(move || write(n, urls, load))).collect();
        load.during(|| {
            load.wait_more(25);
            work(cluster);
            load.wait_more(25);
        });
        writers.into_iter().map(|writer| writer.join().expect("a writer ends well")).collect()
    })
}

fn write(n: usize, urls: &[String], load: &Load) -> Written {
    let http = Http::with_patience(Duration::from_secs(8));
    let (mut written, mut turn) = (Written::new(), n);
    for number in (0u64..).take_while(|_| !load.is_over()) {
        let (key, value) = (format!("w{n}-{}", number % 10), number.to_string());
        let body = serde_json::json!({ "value": value }).to_string();
        let put = |url: &str| -> Result<_, Failed> {
            let mut answer = http.put(url, Some(ADMIN), &body)?;
            while answer.status == 307 {
                answer = http.put(answer.header("location"), Some(ADMIN), &body)?;
            }
            // After a 504, the same value is written again. It does not matter which of the two writes took effect.
            assert!(matches!(answer.status, 200 | 201 | 503 | 504), "a write was answered with {answer:?}");
            Ok(answer)
        };
        wait_for("a write to be acknowledged", || {
            let answer = put(&entry_url(&urls[turn % urls.len()], "load", &key)).map_err(String::from);
            answer.and_then(|answer| answer.with_status(&[200, 201])).inspect_err(|_| turn += 1)
        });
        written.insert(key, value);
        load.count();
        pace();
    }
    written
}

/// All acknowledged writes must exist on every node.
fn check(cluster: &Cluster, written: &[Written]) {
    cluster.wait_ready();
    cluster.converge();
    for id in cluster.running() {
        for (key, value) in written.iter().flatten() {
            let read = cluster.get(id, "load", key).expect("an answer").expect(200);
            assert_eq!(read.value().as_ref(), Some(value), "{key} on node {id}");
        }
    }
}

#[test]
fn a_rolling_restart_fails_no_write() {
    let mut cluster = Cluster::start(3, "");
    let urls = cluster.urls();
    let written = under_load(&mut cluster, &urls, |cluster| {
        for id in [1, 2, 3] {
            cluster.node(id).stop();
            cluster.node(id).run();
            cluster.wait_ready();
        }
    });
    check(&cluster, &written);
}

#[test]
fn all_three_nodes_are_replaced_one_after_the_other_and_no_write_fails() {
    let mut cluster = Cluster::start(3, "");
    for id in [4, 5, 6] {
        cluster.prepare_another(id);
    }
    let urls = cluster.urls();
    let written = under_load(&mut cluster, &urls, |cluster| {
        for (old, new) in [(1, 4), (2, 5), (3, 6)] {
            cluster.node(new).run();
            let answer = wait_for("a node to take another's place", || {
                let by = cluster.running().into_iter().find(|id| *id != old && *id != new).expect("a third node");
                let answer = ask(cluster, by, "POST", &format!("members/{old}/replace"), Some(&newcomer(cluster, new)));
                // The request can be repeated. A completed change is not executed twice.
                answer.such_that(|answer| !matches!(answer.status, 409 | 503 | 504))
            });
            assert!(matches!(answer.status, 201 | 202), "{}", answer.body);
            let voters: Vec<u64> = (old + 1..=new).collect();
            wait_voters(cluster, new, &voters);
            cluster.node(old).stop();
        }
    });
    assert_eq!(cluster.running(), [4, 5, 6]);
    check(&cluster, &written);
}
