//! How fast the log and the store of a replica are, and what a leader knows about that.
//!
//! Heartbeats do not wait for disks. So a leader asks the members whose entries are late. That tells a slow disk, for
//! which it must wait, from a lost frame, which it must send again.
//!
//! A response to an append confirms the log only up to the end of its own request, and a heartbeat ends at an entry that is
//! already durable. So it means the same to leaders of all versions.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId};
use confman_core::host::Pace;
use futures_util::future::join_all;
use openraft::AsyncRuntime;
use openraft::async_runtime::watch::WatchReceiver;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::network::Network;
use super::ping::{Pong, ping};
use super::state_machine::StateMachine;
use super::types::Types;
use super::{RaftRole, RaftStatus};
use crate::peer::PeerTarget;

limits! {
    /// A disk is slow if a sync takes this long.
    pub(super) SLOW_SYNC: Duration = Duration::from_millis(200);
    /// Deadlines allow for syncs up to this time.
    pub(super) SYNC_MAX: Duration = Duration::from_secs(10);
    /// A log or a store hangs if one step has taken this long.
    pub(super) HANGS_AFTER: Duration = Duration::from_secs(1);
    /// How often a leader looks for members whose entries are late.
    pub(super) CHECK_INTERVAL: Duration = Duration::from_millis(400);
    PING_DEADLINE: Duration = Duration::from_secs(1);
}

/// What a replica reports about its storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StorageState {
    /// The time of the last complete sync of the log.
    pub last_sync_ms: u32,
    /// How long the current write to the log has taken so far.
    pub log_wait_ms: u32,
    /// How long the current step of the store has taken so far.
    pub store_wait_ms: u32,
    pub is_full: bool,
}

impl StorageState {
    /// The health of the replica on this node.
    pub fn of(network: &Network, status: &RaftStatus) -> StorageState {
        let now = network.host.clock.now();
        let ms = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        StorageState {
            last_sync_ms: ms(network.wal.last_sync_time()),
            log_wait_ms: ms(now.since(network.wal.busy_since().unwrap_or(now))),
            store_wait_ms: ms(network.store.wait(now)),
            is_full: status.storage_full,
        }
    }

    /// The time that a sync can be expected to take.
    pub fn sync_time(self) -> Duration {
        Duration::from_millis(self.last_sync_ms.max(self.log_wait_ms).into())
    }

    /// By how much the current write to the log is longer than two ordinary syncs.
    pub fn log_overdue(self) -> Duration {
        Duration::from_millis(self.log_wait_ms.saturating_sub(self.last_sync_ms.saturating_mul(2)).into())
    }

    pub fn store_hangs(self) -> bool {
        Duration::from_millis(self.store_wait_ms.into()) >= HANGS_AFTER.get()
    }
}

/// When the current step of the store began.
#[derive(Default)]
pub(super) struct StoreTimer(Pace);

impl std::ops::Deref for StoreTimer {
    type Target = Pace;

    fn deref(&self) -> &Pace {
        &self.0
    }
}

impl StoreTimer {
    pub fn hangs(&self, now: Monotonic) -> bool {
        self.wait(now) >= HANGS_AFTER.get()
    }
}

/// The members that have reported a slow disk to this leader. openraft's own tasks read it, so it has a lock.
#[derive(Default)]
pub(super) struct SlowDisks(Mutex<BTreeMap<NodeId, Duration>>);

impl SlowDisks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Duration>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    /// Zero unless the disk is known to be slow.
    pub fn sync_time(&self, node: NodeId) -> Duration {
        self.lock().get(&node).copied().unwrap_or_default()
    }
}

/// Keeps [`SlowDisks`] up to date while this node leads. Runs until consensus stops.
pub(super) async fn watch_followers<R: AsyncRuntime>(
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    network: Arc<Network>,
    mut status: watch::Receiver<RaftStatus>,
) {
    let clock = &network.host.clock;
    while status.wait_for(|status| status.role == RaftRole::Leader).await.is_ok() {
        let due = raft.metrics().borrow_watched().last_log_index;
        clock.sleep_until(clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        let replication = raft.metrics().borrow_watched().replication.clone();
        let members = status.borrow().members.clone();
        let mut pings = Vec::new();
        for (node, matched) in replication.into_iter().flatten().filter(|(node, _)| *node != network.node) {
            let is_suspect = matched.map(|id| id.index) < due || !network.slow_disks.sync_time(node).is_zero();
            if is_suspect && let Some(member) = members.get(&node) {
                pings.push(slow_disk(&network, PeerTarget { node, address: member.peer.clone() }));
            }
        }
        let slow = join_all(pings).await.into_iter().flatten().collect();
        *network.slow_disks.lock() = slow;
    }
}

/// The node and the time of its syncs, if it says that they are slow.
async fn slow_disk(network: &Network, to: PeerTarget) -> Option<(NodeId, Duration)> {
    let deadline = network.host.clock.now().after(PING_DEADLINE.get() + network.peers.round_trip(to.node));
    let Pong::StorageState(health) = ping(&network.peers, &to, network.group, deadline).await? else { return None };
    (health.sync_time() >= SLOW_SYNC.get()).then(|| (to.node, health.sync_time().min(SYNC_MAX.get())))
}
