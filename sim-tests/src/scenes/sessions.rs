//! The sessions of the client library.

use confman_core::base::LogId;

use super::checked::Checked;
use super::stage::{PLACE, Stage};
use crate::clients::outlives;

/// A session has seen a version that the cluster has never had.
pub(super) async fn lost_session(stage: &mut Stage) -> Checked {
    let applied = stage.cluster.observe().into_iter().filter_map(|(_, seen)| seen.applied).max().unwrap_or_default();
    let lost = LogId::new(applied.term.0, applied.index.0 + 1_000_000);
    let judged = outlives(&stage.cluster, PLACE, &stage.cluster.members(), lost).await;
    stage.without_election(judged)
}
