//! A follower that lags must not keep old entries and snapshots on the disk of its leader.
//!
//! openraft postpones a purge while it replicates any of those entries, however slowly. It purges after an error of that
//! replication, and then sends a snapshot. So the leader causes an error once a purge is overdue.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, NodeId};
use confman_core::host::Host;
use futures_util::future::{Either, select};
use futures_util::stream::{self, BoxStream, StreamExt};
use openraft::AsyncRuntime;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::NetworkError;
use tokio::sync::watch;

use super::network::Appended;
use super::state_machine::StateMachine;
use super::types::Types;
use super::{RaftRole, RaftStatus};

limits! {
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
    /// How long followers may delay an overdue purge. It spares a snapshot to those that are nearly there.
    GRACE: Duration = Duration::from_secs(2);
}

/// The purges of one replica. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Purges {
    /// The entries up to here, and all earlier snapshots, must leave the disk.
    required: watch::Sender<Option<u64>>,
    /// Each new value interrupts the replication to these followers.
    laggards: watch::Sender<BTreeSet<NodeId>>,
}

impl Purges {
    /// See [`RaftHandle::purge`](super::RaftHandle::purge).
    pub async fn require<R: AsyncRuntime>(&self, raft: &openraft::Raft<Types<R>, StateMachine<R>>, upto: LogIndex) {
        let snapshot = raft.metrics().borrow_watched().snapshot;
        let leads = raft.metrics().borrow_watched().state.is_leader();
        if snapshot.is_some_and(|last| last.index >= upto.0) {
            // openraft does not resume a purge that it has postponed as a leader, and ignores the same index. It takes
            // a larger one as that of the snapshot.
            raft.trigger().purge_log(if leads { upto.0 } else { u64::MAX }).await.ok();
            self.required.send_modify(|required| *required = Some(upto.0).max(*required));
        } else {
            raft.trigger().snapshot().await.ok();
        }
    }

    /// Runs the transfer of the snapshot at `last`. `None` if that file must leave the disk first.
    pub async fn unless_outdated<T>(&self, last: LogIndex, transfer: impl Future<Output = T>) -> Option<T> {
        let mut required = self.required.subscribe();
        let outdated = async { drop(required.wait_for(|upto| *upto > Some(last.0)).await) };
        match select(Box::pin(transfer), Box::pin(outdated)).await {
            Either::Left((done, _)) => Some(done),
            Either::Right(_) => None,
        }
    }

    /// The results of the appends for a follower. They end with an error if it delays an overdue purge.
    pub fn interruptible<'a, R: AsyncRuntime>(
        &'a self,
        follower: NodeId,
        results: BoxStream<'a, Appended<R>>,
    ) -> BoxStream<'a, Appended<R>> {
        let mut laggards = self.laggards.subscribe();
        let interrupted = Box::pin(async move {
            while laggards.changed().await.is_ok() && !laggards.borrow_and_update().contains(&follower) {}
        });
        let results = stream::unfold(Some((results, interrupted)), |state| async move {
            let (mut results, interrupted) = state?;
            match select(results.next(), interrupted).await {
                Either::Left((result, interrupted)) => Some((result?, Some((results, interrupted)))),
                Either::Right(_) => Some((Err(NetworkError::from_string("the follower lags too far").into()), None)),
            }
        });
        results.boxed()
    }

    /// Runs until consensus stops. A required purge is overdue at once, and a usual one with the next snapshot.
    pub async fn enforce<R: AsyncRuntime>(
        self,
        host: Host,
        raft: openraft::Raft<Types<R>, StateMachine<R>>,
        mut status: watch::Receiver<RaftStatus>,
    ) {
        let entries_kept = raft.config().max_in_snapshot_log_to_keep;
        // openraft schedules no purge for the snapshot that it starts with.
        let mut snapshot = raft.metrics().borrow_watched().snapshot;
        let (mut usual, mut previous, mut overdue_since) = (None, None, None);
        while status.wait_for(|status| status.role == RaftRole::Leader).await.is_ok() {
            host.clock.sleep_until(host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
            let seen = raft.metrics().borrow_watched().clone();
            if seen.snapshot != snapshot {
                snapshot = seen.snapshot;
                previous = usual;
                usual = snapshot.and_then(|last| last.index.checked_sub(entries_kept));
            }
            let (required, now) = (*self.required.borrow(), host.clock.now());
            if seen.purged.map(|id| id.index) >= required.max(previous) {
                overdue_since = None;
            } else if now.since(*overdue_since.get_or_insert(now)) >= GRACE.get() {
                // openraft purges all that is scheduled, or nothing.
                let followers = seen.replication.iter().flatten();
                let laggards = followers.filter(|(_, matched)| matched.map(|id| id.index) < required.max(usual));
                self.laggards.send_replace(laggards.map(|(node, _)| *node).collect());
            }
        }
    }
}
