//! A member comes back, first without its data, and then with it.

use std::time::Duration;

use rand::seq::IndexedRandom;
use serde_json::json;

use super::checked::{Checked, needs};
use super::stage::{CAUSE, PLACE, Stage};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::laws::prompt::{self, Prompt};
use crate::laws::{emptied, served};
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Expect;
use crate::world::Stop;

/// How long the node runs without its data. The others connect to it in this time.
const EMPTY_FOR: Duration = Duration::from_millis(1_500);
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The number of writes after each start. Other requests between the nodes are also numbered from the start on, so the
/// writes after two starts have the same numbers only in part.
const WRITES: u64 = 8;

/// Starts a follower without its data, and then twice with it. It must be refused the first time, and otherwise
/// work as before.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster.clone();
    needs(stage.schedule().expect == Expect::Holds, "disks without damage")?;
    let node = *stage.spare_voters()?.choose(&mut stage.rng).expect("there are at least two");

    stage.keep_down(node, Stop::Crash);
    let data = cluster.world().take_data(node);
    cluster.end_outage(node, CAUSE);
    let refused = is_refused(stage, node).await;
    stage.keep_down(node, Stop::Crash);
    cluster.world().return_data(node, data);
    refused?;

    for start in 1..=2 {
        if start == 2 {
            stage.keep_down(node, Stop::Crash);
        }
        cluster.end_outage(node, CAUSE);
        reads_again(stage, node).await?;
        stage.without_election(writes(cluster, node).await)?;
    }
    Ok(())
}

/// Checks for some time that a node without data gets none from the others.
async fn is_refused(stage: &Stage, node: u64) -> Result<(), String> {
    let until = elapsed() + EMPTY_FOR;
    while elapsed() < until && !stage.laws.stop_the_run() {
        let seen = stage.cluster.node(node).map(|(_, serving)| serving.observe()).unwrap_or_default();
        emptied::check(node, &seen)?;
        if seen.outside {
            break;
        }
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Waits until a node responds to a read for which it has to ask the leader.
async fn reads_again(stage: &Stage, node: u64) -> Checked {
    let give_up_at = elapsed() + served::WITHIN;
    let read = Plain::get("/api/v1/config/returned?consistency=linearizable&limit=1");
    while stage.ask(node, read.clone()).await.is_none_or(|told| !told.status.is_success()) {
        if elapsed() > give_up_at {
            Err(format!("node {node} was restarted, and does not respond to reads"))?;
        }
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Writes through a node that was just started. Without faults, each response must be prompt.
async fn writes(cluster: &Cluster, node: u64) -> Result<(), String> {
    for n in 1..=WRITES {
        let began = elapsed();
        // Unless a follower redirects all writes, it forwards those with a bearer token.
        let write = Plain::put(format!("/api/v1/config/returned/k{n}"), json!({ "value": "here" }));
        let write = write.with("authorization", format!("Bearer {ADMIN_KEY}"));
        let told = write.send(cluster, PLACE, node, "").await;
        let prompt = Prompt { within: prompt::WITHIN, took: elapsed() - began };
        let judged = prompt.judge_status(told.map(|told| told.status));
        judged.map_err(|why| format!("write {n} to node {node}, which was restarted: {why}"))?;
    }
    Ok(())
}
