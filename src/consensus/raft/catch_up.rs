//! Waits until a node has the log of the leader.

use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, Monotonic, NodeId};
use futures_util::future::{Either, select};
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver;

use super::membership_change::{MembershipChange, Waiter};
use super::{ChangeError, Changed};

limits! {
    /// A learner that makes no progress for this long remains a learner.
    CATCH_UP_STALL_MAX: Duration = Duration::from_secs(60);
    /// A request that waits for a learner gets its response this long before its deadline. The change continues.
    RESPONSE_MARGIN: Duration = Duration::from_millis(500);
}

impl<R: AsyncRuntime> MembershipChange<R> {
    /// Waits until a learner has caught up. If that takes too long, responds before the requester's deadline and
    /// continues to wait.
    pub(super) async fn catch_up_or_respond(
        &mut self,
        node: NodeId,
        added: Option<LogId>,
        waiter: &mut Waiter,
    ) -> Result<(), ChangeError> {
        match self.wait_for_catch_up(node, Some(response_deadline(waiter.deadline))).await {
            Err(CatchUpError::DeadlinePassed { .. }) => {}
            other => return other.map_err(|why| why.into_error(node)),
        }
        waiter.respond(Ok(Changed { at: added, pending: true }));
        self.wait_for_catch_up(node, None).await.map_err(|why| why.into_error(node))
    }

    pub(super) async fn catch_up_by(&mut self, node: NodeId, deadline: Monotonic) -> Result<(), ChangeError> {
        self.wait_for_catch_up(node, Some(deadline)).await.map_err(|why| why.into_error(node))
    }

    /// Waits until a node has received, within an election timeout and a round trip, all entries that the log had at the
    /// beginning (Ongaro's thesis, section 4.2.1). As a voter it then delays no commit for longer than an election would.
    pub(super) async fn wait_for_catch_up(
        &mut self,
        node: NodeId,
        deadline: Option<Monotonic>,
    ) -> Result<(), CatchUpError> {
        let mut metrics = self.raft.metrics();
        let mut round: Option<(Option<u64>, Monotonic)> = None;
        let mut progress = (None, self.host.clock.now());
        loop {
            let (matched, last) = {
                let seen = metrics.borrow_and_update();
                let replication = seen.replication.as_ref().ok_or(CatchUpError::NotLeader)?;
                let matched = replication.get(&node).ok_or(CatchUpError::Removed)?;
                (matched.as_ref().map(|id| id.index), seen.last_log_index)
            };
            let now = self.host.clock.now();
            let (target, began) = *round.get_or_insert((last, now));
            if matched >= target {
                if now.since(began) <= self.election_timeout_max + self.peers.round_trip(node) {
                    return Ok(());
                }
                round = None;
                continue;
            }
            let signs = Some((matched, self.peers.transfers(node).to_peer));
            if progress.0 != signs {
                progress = (signs, now);
            }
            let lag = last.unwrap_or(0).saturating_sub(matched.unwrap_or(0));
            if deadline.is_some_and(|deadline| now >= deadline) {
                return Err(CatchUpError::DeadlinePassed { lag });
            }
            let give_up = progress.1.after(CATCH_UP_STALL_MAX.get());
            if now >= give_up {
                return Err(CatchUpError::Stalled { lag });
            }
            if *self.cancelled.borrow() {
                return Err(CatchUpError::Cancelled);
            }
            let until = deadline.map_or(give_up, |deadline| deadline.min(give_up));
            let mut cancelled = self.cancelled.clone();
            let wake = select(Box::pin(metrics.changed()), Box::pin(cancelled.wait_for(|cancelled| *cancelled)));
            if let Some(Either::Left((Err(_), _))) = self.host.until(until, wake).await {
                return Err(CatchUpError::NotLeader);
            }
        }
    }
}

/// The reason why a learner is not promoted.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CatchUpError {
    NotLeader,
    /// It is no longer a member.
    Removed,
    DeadlinePassed {
        lag: u64,
    },
    Stalled {
        lag: u64,
    },
    /// It is being removed.
    Cancelled,
}

impl CatchUpError {
    pub(super) fn into_error(self, node: NodeId) -> ChangeError {
        match self {
            CatchUpError::NotLeader => ChangeError::NotLeader,
            CatchUpError::Removed => ChangeError::NoSuchMember(node),
            CatchUpError::DeadlinePassed { lag } => ChangeError::Conflict(format!(
                "node {node} remains a learner because it has not caught up: it lags by {lag} entries. Try again later"
            )),
            CatchUpError::Stalled { lag } => ChangeError::Conflict(format!(
                "node {node} remains a learner: it lags by {lag} entries and has made no progress for {} s. Check its \
                 log, then try again",
                CATCH_UP_STALL_MAX.get().as_secs()
            )),
            CatchUpError::Cancelled => ChangeError::Conflict(format!("node {node} is being removed")),
        }
    }
}

pub(super) fn response_deadline(deadline: Monotonic) -> Monotonic {
    Monotonic(deadline.0.saturating_sub(RESPONSE_MARGIN.get()))
}
