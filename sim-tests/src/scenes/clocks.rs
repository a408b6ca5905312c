//! The clocks of all members run ahead, by more than any fault has moved them.

use std::time::Duration;

use confman_core::base::WallTime;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::checked::{Checked, Undecided, needs};
use super::stage::{CAUSE, PLACE, Stage};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::laws::clocks;
use crate::laws::members::Asked;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};

/// A year.
const AHEAD_MS: i64 = 365 * 24 * 3_600_000;
const PATIENCE: Duration = Duration::from_secs(3);
/// The time in which a node notices the log time that it has applied.
const NOTICED_WITHIN: Duration = Duration::from_millis(200);
/// Nodes read the clocks of the others once a second. Until then, they ignore a step of their own clock.
const READ_WITHIN: Duration = Duration::from_millis(1_500);

/// Sets all clocks ahead, and lets two leaders write.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster.clone();
    let leader = stage.leader;
    let (world, members) = (cluster.world(), cluster.members());
    let processes = || members.iter().map(|node| world.incarnation(*node)).collect::<Vec<_>>();
    let running = processes();
    // A node compares its clock with the last new entry that it has applied since its start. A node that responds
    // the first time has caught up, so the entry of the second time is new.
    let unserved = || Undecided::Needs("nodes that serve reads at a time");
    time_passes(cluster, &members).await.ok_or_else(unserved)?;
    let began = elapsed();
    let before = time_passes(cluster, &members).await.ok_or_else(unserved)?;
    sleep(NOTICED_WITHIN).await;
    members.iter().for_each(|node| world.clock(*node).step(CAUSE, AHEAD_MS));
    sleep(READ_WITHIN).await;
    let mut after = time_passes(cluster, &[leader]).await;
    if let Some(next) = members.choose(&mut stage.rng) {
        stage.operator(PATIENCE).ask_at(leader, Asked::Lead { node: *next }).await;
        after = after.max(time_passes(cluster, &[*next]).await);
    }
    members.iter().for_each(|node| world.clock(*node).mend(CAUSE));
    sleep(READ_WITHIN).await;
    // A node that was restarted has nothing to compare its clock with.
    needs(processes() == running, "nodes that keep running")?;
    Ok(clocks::check(before, after.ok_or_else(unserved)?, elapsed() - began)?)
}

/// Sets an entry, and reads it at its own time from each of these nodes. A node responds when it has applied an entry
/// with a later time. Returns the time of the entry, or `None` if a request fails.
async fn time_passes(cluster: &Cluster, nodes: &[u64]) -> Option<WallTime> {
    let path = "/api/v1/config/clocks/time";
    let set = Plain::put(path, json!({ "value": format!("{:?}", elapsed()) }));
    let told = set.send(cluster, PLACE, *nodes.first()?, ADMIN_KEY).await.filter(|told| told.status.is_success())?;
    let time = told.body["updatedAt"].as_str()?;
    for node in nodes {
        let read = Plain::get(format!("{path}?at={time}")).send(cluster, PLACE, *node, ADMIN_KEY).await;
        read.filter(|told| told.status.is_success())?;
    }
    WallTime::parse(time)
}
