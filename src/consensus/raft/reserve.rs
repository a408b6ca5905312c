//! Keeps the reserve of the disks for the work that frees them.
//!
//! To remove history, a majority must store and apply entries, and each node must write a snapshot. So the leader refuses
//! writes while it, or too many of the voters, are below `storage.reserveBytes`. A full follower of a cluster that writes
//! on stops early enough to have room for a small snapshot.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{VALUE_BYTES_MAX, limits};
use confman_core::base::{GroupId, Monotonic};
use confman_core::config::StorageConfig;
use confman_core::host::Host;
use confman_core::model::{GroupOp, Op, TxnOp};
use futures_util::future::join_all;
use openraft::EntryPayload;
use tokio::sync::{Notify, watch};

use super::types::{RaftEntry, RaftLogId};
use super::{ProposeError, RaftRole, RaftStatus};
use crate::peer::{FrameKind, Lane, PeerHandle, PeerTarget};

limits! {
    /// The size of a log entry without its values, roughly.
    ENTRY_BYTES: u64 = 128;
    /// The leader writes at least this much before it asks for the free space of the voters again...
    ASK_AFTER_BYTES_MIN: u64 = 64 << 10;
    /// ...or waits this long, while it refuses writes because of them.
    ASK_INTERVAL: Duration = Duration::from_millis(500);
    /// A full follower accepts entries that the others have not committed within this time.
    NEEDED_AFTER: Duration = Duration::from_secs(1);
}

/// The body of a probe. A node below its reserve responds with its free space, as eight bytes. Any other response means
/// that it has space.
pub(super) const REQUEST: &[u8] = b"?s";

/// What a follower responds to entries or a snapshot that it has no space for.
pub(super) const REFUSAL: &str = "the disk of this node is full";

/// The free space of another node, if it says that it is below its reserve.
pub(super) async fn shortage_of(host: &Host, peers: &PeerHandle, to: &PeerTarget, group: GroupId) -> Option<u64> {
    let deadline = host.clock.now().after(ASK_INTERVAL.get());
    let response = peers.call(to, Lane::Control, group, FrameKind::Probe, REQUEST.into(), deadline).await;
    Some(u64::from_le_bytes(response.ok()?[..].try_into().ok()?))
}

/// Decides which entries the disks have space for.
pub(super) struct Reserve {
    host: Host,
    status: watch::Receiver<RaftStatus>,
    reserve_bytes: u64,
    /// Below this free space, a follower accepts only...
    stop_bytes: u64,
    /// ...this much, for the writes until its leader has noticed.
    grace_bytes: u64,
    /// Proposals and appends share it, and the lock covers no I/O.
    shortage: Mutex<Shortage>,
    /// What this leader has admitted since it has asked the voters.
    admitted_bytes: AtomicU64,
    ask: Notify,
    /// The free space that a majority of the voters has, if that is below the reserve.
    majority_free_bytes: watch::Sender<Option<u64>>,
}

/// What a follower has seen since it last had space.
#[derive(Default)]
struct Shortage {
    offered_bytes: u64,
    /// Since when the offered entries have been uncommitted.
    needed_since: Option<Monotonic>,
}

impl Reserve {
    pub fn new(host: &Host, group: GroupId, config: &StorageConfig, status: watch::Receiver<RaftStatus>) -> Reserve {
        Reserve {
            host: host.clone(),
            status,
            reserve_bytes: config.reserve_bytes,
            // Each group may still create a segment. Group 0 has the API keys and the routes, so it stops last.
            stop_bytes: if group == GroupId::MAIN { config.reserve_bytes / 4 * 3 } else { config.reserve_bytes },
            // The log has prepared one segment, and may get no further one.
            grace_bytes: (config.reserve_bytes / 16).min(config.segment_bytes / 2).max(ASK_AFTER_BYTES_MIN.get()),
            shortage: Mutex::default(),
            admitted_bytes: AtomicU64::new(0),
            ask: Notify::new(),
            majority_free_bytes: watch::Sender::new(None),
        }
    }

    /// The published status can be half a second old.
    async fn free_bytes(&self) -> u64 {
        self.host.files.free_bytes().await.unwrap_or_else(|_| self.status.borrow().disk_free)
    }

    /// Why the leader must not propose this operation, if it lacks the space.
    pub async fn refusal(&self, op: &Op) -> Option<ProposeError> {
        if makes_room(op) {
            return None;
        }
        let of_majority = *self.majority_free_bytes.borrow();
        if of_majority.is_none() && !self.status.borrow().storage_full {
            let admitted_bytes = self.admitted_bytes.fetch_add(bytes_of(op), Ordering::Relaxed) + bytes_of(op);
            if admitted_bytes >= ASK_AFTER_BYTES_MIN.get().max(self.grace_bytes / 4) {
                self.admitted_bytes.store(0, Ordering::Relaxed);
                self.ask.notify_one();
            }
            return None;
        }
        let refusal = ProposeError::StorageFull { free_bytes: of_majority.unwrap_or(self.status.borrow().disk_free) };
        let Some(deletions) = deletions(op) else { return Some(refusal) };
        let free_bytes = self.free_bytes().await.min(of_majority.unwrap_or(u64::MAX));
        // A deletion copies its value into the history, and so may each entry that is not applied yet.
        let status = self.status.borrow();
        let [last, applied] = [status.last_log, status.applied].map(|id| id.map_or(0, |id| id.index.0));
        let others = (deletions + last.saturating_sub(applied)).saturating_sub(1);
        let each_bytes = (VALUE_BYTES_MAX as u64).min(self.reserve_bytes / 64);
        (free_bytes < self.reserve_bytes / 2 + others * each_bytes).then_some(refusal)
    }

    /// Whether this follower may store these entries.
    pub async fn accepts(&self, entries: &[RaftEntry], committed: Option<RaftLogId>) -> bool {
        let Some(first) = entries.first() else { return true };
        let is_full = self.status.borrow().storage_full;
        let free_bytes = if is_full { self.free_bytes().await } else { u64::MAX };
        let mut shortage = self.shortage.lock().expect("no holder of this lock can panic");
        if free_bytes >= self.stop_bytes {
            *shortage = Shortage::default();
            return true;
        }
        let bytes = entries.iter().map(|entry| match &entry.payload {
            EntryPayload::Normal(command) if !makes_room(&command.write.op) => bytes_of(&command.write.op),
            _ => 0,
        });
        let bytes: u64 = bytes.sum();
        shortage.offered_bytes += bytes;
        if bytes == 0 || shortage.offered_bytes <= self.grace_bytes {
            return true;
        }
        if free_bytes < self.reserve_bytes / 2 || committed.is_some_and(|id| id.index >= first.log_id.index) {
            shortage.needed_since = None;
            return false;
        }
        // The entries that remove history come after these.
        let now = self.host.clock.now();
        now.since(*shortage.needed_since.get_or_insert(now)) >= NEEDED_AFTER.get()
    }

    /// The response to [`REQUEST`].
    pub async fn response(&self) -> Bytes {
        let free_bytes = self.free_bytes().await;
        if free_bytes < self.reserve_bytes { Bytes::copy_from_slice(&free_bytes.to_le_bytes()) } else { Bytes::new() }
    }

    /// Asks the other voters for their free space whenever this leader has written enough.
    pub async fn watch_voters(self: Arc<Self>, peers: PeerHandle, group: GroupId) {
        loop {
            if self.majority_free_bytes.borrow().is_some() {
                self.host.sleep(ASK_INTERVAL.get()).await;
            } else {
                self.ask.notified().await;
            }
            let status = self.status.borrow().clone();
            let (host, peers) = (&self.host, &peers);
            let is_asked =
                |node| status.role == RaftRole::Leader && node != status.node && status.voters.contains(&node);
            let mut calls = Vec::new();
            for (node, member) in status.members.iter().filter(|(node, _)| is_asked(**node)) {
                let to = PeerTarget { node: *node, address: member.peer.clone() };
                calls.push(async move { shortage_of(host, peers, &to, group).await });
            }
            let mut full = Vec::from_iter(join_all(calls).await.into_iter().flatten());
            full.sort_unstable();
            let dispensable = status.voters.len().saturating_sub(1) / 2;
            self.majority_free_bytes.send_replace(full.get(dispensable).copied());
        }
    }
}

/// These are never refused. More history can be trimmed as log time passes, and a split or a move frees space at its end.
fn makes_room(op: &Op) -> bool {
    match op {
        Op::Trim { .. } | Op::Tick => true,
        Op::Group(op) => !matches!(**op, GroupOp::Prepare(_)),
        _ => false,
    }
}

/// The number of deletions of an operation that does nothing else.
fn deletions(op: &Op) -> Option<u64> {
    match op {
        Op::Delete { .. } | Op::DeleteNamespace { .. } => Some(1),
        Op::Txn(txn) if txn.ops().iter().all(|op| matches!(op, TxnOp::Delete { .. })) => Some(txn.ops().len() as u64),
        _ => None,
    }
}

fn bytes_of(op: &Op) -> u64 {
    ENTRY_BYTES.get() + op.value_bytes() as u64
}
