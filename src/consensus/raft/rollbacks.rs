//! Finds members that have lost entries which they had acknowledged, because their disk was rolled back.
//!
//! A heartbeat names the last entry that the follower has acknowledged to this leader. A later conflict at or before
//! that entry proves the loss. openraft assumes that this never happens, so it gets an error instead.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Monotonic, NodeId};
use openraft::AsyncRuntime;
use openraft::errors::Unreachable;

use super::network::{CallResult, Client};
use super::types::{AppendResponse, RaftLogId, Vote};

limits! {
    /// How long a member is named after the last proof. Each heartbeat repeats it.
    NAMED_FOR: Duration = Duration::from_secs(10);
}

/// What a leader knows about the logs of its followers. openraft's own tasks update it, so it has a lock.
#[derive(Default)]
pub(super) struct Rollbacks(Mutex<BTreeMap<NodeId, Follower>>);

#[derive(Default)]
struct Follower {
    acknowledged: Option<(Vote, Option<RaftLogId>)>,
    loss_seen: Option<Monotonic>,
}

impl Rollbacks {
    pub fn record_heartbeat(&self, to: NodeId, vote: Vote, acknowledged: Option<RaftLogId>) {
        self.lock().entry(to).or_default().acknowledged = Some((vote, acknowledged));
    }

    /// The followers that have lost entries.
    pub fn nodes(&self, now: Monotonic) -> Vec<NodeId> {
        let has_lost = |follower: &Follower| follower.loss_seen.is_some_and(|at| now.since(at) < NAMED_FOR.get());
        self.lock().iter().filter(|(_, follower)| has_lost(follower)).map(|(node, _)| *node).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Follower>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The check for the response to an append after `prev`. Call this before the append is sent.
pub(super) fn check<R: AsyncRuntime>(
    client: &Client<R>,
    vote: Vote,
    prev: Option<RaftLogId>,
) -> impl FnOnce(CallResult<AppendResponse, R>) -> CallResult<AppendResponse, R> {
    let node = client.target.node;
    let acknowledged = client.rollbacks.lock().get(&node).and_then(|follower| follower.acknowledged);
    // A node deletes its replica of another group when that moves away.
    let must_match = client.group == GroupId::MAIN && acknowledged.is_some_and(|(to, last)| to == vote && prev <= last);
    move |response| {
        if must_match && matches!(response, Ok(AppendResponse::Conflict)) {
            client.rollbacks.lock().entry(node).or_default().loss_seen = Some(client.host.clock.now());
            return Err(Unreachable::from_string("the member has lost entries that it had acknowledged").into());
        }
        response
    }
}
