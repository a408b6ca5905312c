//! Gives the space of removed history back to the disk.
//!
//! Store, snapshot and log usually shrink as a side effect of writes. A full disk has none, so each replica does it here.
//! Each step begins only if its result fits, and makes room for the next.
//!
//! `host/disk_work.rs` decides whether any work fits. Work that does not fit waits, with an alarm. If a new table of the store does
//! not fit, the node opens the store again and replays the log. Reads from memory continue. A follower can delay a purge only for a
//! limited time (`raft/purge.rs`).

use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::{GroupStorage, RaftHandle};
use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, Monotonic};
use confman_core::config::StorageConfig;
use confman_core::host::{DiskWork, Host, StoreError};
use confman_storage::apply::DiskSpace;
use tokio::sync::Mutex;

limits! {
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
    /// The pause between two rounds doubles while the disk stays full and nothing changes.
    RETRY_MIN: Duration = Duration::from_secs(5);
    RETRY_MAX: Duration = Duration::from_secs(3600);
    /// How long a round waits for a snapshot and its purge. The next round completes them.
    PURGE_WAIT_MAX: Duration = Duration::from_secs(30);
    PURGE_PAUSE: Duration = Duration::from_millis(250);
}

/// The replicas of a node share its disk, so they take turns.
pub(super) type Turns = Arc<Mutex<()>>;

pub(super) struct Reclaimer {
    pub host: Host,
    pub config: StorageConfig,
    pub storage: GroupStorage,
    pub raft: RaftHandle,
    pub turns: Turns,
}

/// What decides the result of a round.
#[derive(Clone, Copy, Default)]
struct Conditions {
    history_bytes: u64,
    audit_events: u64,
    free_bytes: u64,
}

impl Reclaimer {
    /// Runs rounds while the disk is full, and after much of the history was removed. The latter gives a full follower
    /// a small snapshot.
    pub async fn run(self) {
        let mut peak_bytes = self.storage.apply.view().history_bytes();
        let (mut last, mut is_complete, mut is_store_done) = (Conditions::default(), true, false);
        let (mut retry, mut retry_at) = (RETRY_MIN.get(), Monotonic::default());
        loop {
            self.host.clock.sleep_until(self.host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
            let summary = self.storage.apply.view().summary().clone();
            peak_bytes = peak_bytes.max(summary.history_bytes);
            let much_bytes = self.config.snapshot_log_bytes.max(self.snapshot_bytes()) / 4;
            let has_shrunk = peak_bytes - summary.history_bytes >= much_bytes.max(summary.history_bytes / 2);
            let has_shrunk = has_shrunk && !summary.is_trimming();
            let is_needed = has_shrunk || !is_complete || self.raft.status().storage_full;
            if !is_needed || self.storage.apply.status().alarm.is_some() {
                continue;
            }
            let free_bytes = self.space().free_bytes().await;
            let now =
                Conditions { history_bytes: summary.history_bytes, audit_events: summary.audit_events, free_bytes };
            let has_changed = (now.history_bytes, now.audit_events) != (last.history_bytes, last.audit_events)
                || now.free_bytes > last.free_bytes + self.config.reserve_bytes / 16;
            if !has_changed && self.host.clock.now() < retry_at {
                continue;
            }
            let turn = self.turns.lock().await;
            let began = self.host.clock.now();
            is_store_done = self.round(is_store_done && !has_changed).await.unwrap_or_else(|error| {
                tracing::warn!(group = %self.storage.apply.group(), %error, "cannot free the space of old values");
                false
            });
            drop(turn);
            let freed_bytes = self.space().free_bytes().await.saturating_sub(free_bytes);
            let has_freed = freed_bytes > self.config.reserve_bytes / 16;
            if has_freed {
                tracing::info!(group = %self.storage.apply.group(), freed_bytes, "freed disk space");
            }
            is_complete = is_store_done || !has_freed;
            if has_shrunk {
                peak_bytes = now.history_bytes;
            }
            last = now;
            retry = if has_changed { RETRY_MIN.get() } else { RETRY_MAX.get().min(retry * 2) };
            retry_at = self.host.clock.now().after(retry);
            // Half of the time remains for other work.
            self.host.sleep(self.host.clock.now().since(began)).await;
        }
    }

    fn space(&self) -> DiskSpace {
        DiskSpace::new(self.host.clone(), self.config.reserve_bytes)
    }

    fn snapshot_bytes(&self) -> u64 {
        self.storage.snapshots.current().map_or(0, |file| file.bytes())
    }

    /// Returns whether the store has freed all that it can. `is_store_done` says that this is known already.
    async fn round(&self, is_store_done: bool) -> Result<bool, StoreError> {
        let GroupStorage { apply, snapshots, .. } = &self.storage;
        let in_snapshot = snapshots.current().map(|file| file.meta().last).min(apply.status().applied);
        if let Some(last) = in_snapshot {
            self.purge(last.index).await;
        }
        let state_bytes = apply.measure(&self.host).await?;
        self.replace_snapshot(state_bytes).await;
        if is_store_done {
            return Ok(true);
        }
        let spare_bytes = DiskWork::Reclaim.needed_bytes(0, self.config.reserve_bytes);
        let is_done = apply.reclaim(&self.host, state_bytes, spare_bytes).await?;
        self.replace_snapshot(state_bytes).await;
        Ok(is_done)
    }

    /// Replaces the snapshot and the log with a new snapshot, if that fits and is clearly smaller.
    async fn replace_snapshot(&self, state_bytes: u64) {
        let old_bytes = self.snapshot_bytes() + self.storage.wal.bytes_after(None);
        if old_bytes > state_bytes + state_bytes.max(self.config.reserve_bytes) / 16
            && self.space().fits(DiskWork::BuildSnapshot, state_bytes).await
            && let Some(applied) = self.storage.apply.status().applied
        {
            self.purge(applied.index).await;
        }
    }

    async fn purge(&self, upto: LogIndex) {
        let purged = async {
            while self.storage.wal.purged().is_none_or(|purged| purged.index < upto) {
                self.raft.purge(upto).await;
                self.host.sleep(PURGE_PAUSE.get()).await;
            }
        };
        self.host.until(self.host.clock.now().after(PURGE_WAIT_MAX.get()), Box::pin(purged)).await;
    }
}
