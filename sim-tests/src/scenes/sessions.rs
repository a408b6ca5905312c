//! Tickets, and sessions of the client library.

use confman::base::LogId;

use super::checked::Checked;
use super::stage::{PLACE, Stage};
use crate::clients::{Plain, outlives};
use crate::laws::tickets;

/// Watches twice at a node with one ticket of another node.
pub(super) async fn ticket(stage: &mut Stage) -> Checked {
    let given = stage.ok(stage.leader, Plain::post("/api/v1/watch/ticket", None)).await?;
    let watch = Plain::get("/api/v1/watch?wait=0ms").asking("ticket", given.body["ticket"].as_str());
    let first = stage.ask(stage.follower, watch.clone()).await;
    let second = stage.ask(stage.follower, watch).await;
    let [first, second] = [first, second].map(|told| told.map_or(0, |told| told.status.as_u16()));
    stage.without_election(tickets::check(first, second))
}

/// A session has seen a version that the cluster has never had.
pub(super) async fn lost_session(stage: &mut Stage) -> Checked {
    let applied = stage.cluster.observe().into_iter().filter_map(|(_, seen)| seen.applied).max().unwrap_or_default();
    let lost = LogId::new(applied.term.0, applied.index.0 + 1_000_000);
    let judged = outlives(&stage.cluster, PLACE, &stage.cluster.members(), lost).await;
    stage.without_election(judged)
}
