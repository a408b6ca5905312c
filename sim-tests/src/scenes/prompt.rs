//! Without disturbances, nodes respond promptly, also after a time without requests.

use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use futures_util::future::try_join_all;
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::checked::{Checked, Undecided};
use super::stage::{PLACE, Stage};
use crate::cluster::Cluster;
use crate::cluster::leaders::group_now;
use crate::confidential::ADMIN_KEY;
use crate::laws::prompt::{self, Prompt};
use crate::model::Answered;
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};

/// Each round starts after one of these pauses, because the next write often wakes up a stuck task.
const SILENCES_MS: [u64; 4] = [0, 400, 2_000, 7_000];
const ROUNDS: u64 = 2;
/// Much longer than a response may take, so that the law can distinguish a late response from a missing one.
const PATIENCE: Duration = Duration::from_secs(8);
/// How long a watch lasts: first without writes, then for the time that a response may take.
const LISTENS: Duration = Duration::from_millis(2_500);
/// How long before that write some requests wait for it, and give up.
const GIVE_UP: Duration = Duration::from_millis(500);

/// Sends several kinds of requests to every node, all nodes at the same time.
pub(super) async fn responses(stage: &mut Stage) -> Checked {
    for round in 1..=ROUNDS {
        sleep(Duration::from_millis(*SILENCES_MS.choose(&mut stage.rng).expect("there are some"))).await;
        let asked = try_join_all(stage.cluster.members().into_iter().map(|node| ask_all(stage, node, round))).await;
        stage.without_election(asked.map(drop))?;
    }
    Ok(())
}

/// Watches on every node while there are no writes. Then a write must reach all watches promptly, whatever other
/// requests have waited for.
pub(super) async fn watches(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster;
    let listening = |node| {
        let cluster = cluster.clone();
        let stream = Plain::get("/api/v1/watch?namespace=calm").listening(LISTENS);
        spawn(async move { (node, heard(&cluster, node, stream).await) })
    };
    let polling = |node| {
        let cluster = cluster.clone();
        spawn(async move { (node, polls(&cluster, node, "heard").await) })
    };
    let listening = cluster.members().into_iter().map(listening);
    let listening: Vec<_> = listening.chain(cluster.members().into_iter().map(polling)).collect();
    sleep(LISTENS - prompt::WITHIN - GIVE_UP).await;
    for node in cluster.members() {
        spawn(gives_up(cluster.clone(), node));
    }
    sleep(GIVE_UP).await;
    // A second play needs another value, because the watches must see a change.
    let value = format!("h{}|", elapsed().as_millis());
    let set = |namespace| json!({ "set": { "namespace": namespace, "key": "heard", "value": value } });
    let write = match stage.rng.random_bool(0.5) {
        true => Plain::set("calm/heard", &value),
        // The watched change is not the first one of its revision.
        false => Plain::post("/api/v1/txn", Some(json!({ "ops": [set("before"), set("calm")] }))),
    };
    let written = stage.ask(stage.leader, write.within(PATIENCE)).await;
    let heard = try_join_all(listening).await?;
    match written {
        Some(told) if told.status.is_success() => {}
        Some(told) if told.slug() == "different-groups" => Err(Undecided::Needs("its two namespaces in one group"))?,
        told => stage.without_election(Err(format!("the write for the watches gets {told:?}")))?,
    }
    for (node, heard) in heard {
        stage.without_election(match heard {
            Ok(text) if text.contains(&value) => Ok(()),
            Ok(text) => Err(format!("a watch on node {node} does not tell of {value} within a second: {text:?}")),
            Err(why) => Err(format!("node {node} allows no watch: {why}")),
        })?;
    }
    Ok(())
}

async fn ask_all(stage: &Stage, node: u64, round: u64) -> Result<(), String> {
    let entry = format!("calm/node.{node}");
    let path = format!("/api/v1/config/{entry}");
    let set = |n| Plain::set(&entry, &format!("q{round}.{n}"));
    ask(stage, node, set(1), false).await?;
    ask(stage, node, Plain::get(&path), true).await?;
    ask(stage, node, set(2), false).await?;
    ask(stage, node, Plain::delete(&path), false).await?;
    ask(stage, node, Plain::get(&path), true).await?;
    let last = ask(stage, node, set(3), false).await?;
    // A read at the current time must succeed once that time has passed, also if no more writes follow.
    ask(stage, node, Plain::get(&path).asking("at", last.body["updatedAt"].as_str()), false).await.map(drop)
}

/// `at_hand`: the request reads a state that the node has already applied, according to its own report.
async fn ask(stage: &Stage, node: u64, request: Plain, at_hand: bool) -> Result<Answered, String> {
    let applied = stage.cluster.node(node).and_then(|(_, node)| node.observe().applied);
    // A read that names a revision of another group is linearizable.
    let (since, within) = if at_hand && group_now(&stage.cluster, "calm") == GroupId::MAIN {
        (applied, prompt::WITHIN_AT_HAND)
    } else {
        (None, prompt::WITHIN)
    };
    let began = elapsed();
    let request = request.asking("minVersion", since);
    let told = stage.ask(node, request.clone().within(PATIENCE)).await;
    let judged = Prompt { within, took: elapsed() - began }.judge(told.as_ref());
    judged.map_err(|why| format!("{} {} at node {node}: {why}", request.method, request.path))?;
    Ok(told.expect("a missing response is not prompt"))
}

/// A long poll for a write that comes later. Returns the complete text.
pub(super) async fn polls(cluster: &Cluster, node: u64, key: &str) -> Result<String, String> {
    let path = format!("/api/v1/watch?namespace=calm&prefix={key}&wait={}ms", LISTENS.as_millis());
    heard(cluster, node, Plain::get(path)).await
}

async fn heard(cluster: &Cluster, node: u64, watch: Plain) -> Result<String, String> {
    match watch.within(PATIENCE).send(cluster, PLACE, node, ADMIN_KEY).await {
        Some(told) if told.status.is_success() => Ok(told.body.to_string()),
        Some(told) => Err(told.status.to_string()),
        None => Err("no answer".to_owned()),
    }
}

/// Waits briefly for the next log entry, as the watches do.
async fn gives_up(cluster: Cluster, node: u64) {
    let applied = cluster.node(node).and_then(|(_, node)| node.observe().applied).unwrap_or_default();
    let next = LogId::new(applied.term.0, applied.index.0 + 1);
    let path = format!("/api/v1/config/calm?minVersion={next}&timeout=100ms");
    let _refused = Plain::get(path).send(&cluster, PLACE, node, ADMIN_KEY).await;
}
