//! What the Apply actor takes and reports.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use confman_core::base::{Level, LogId, WallTime};
use confman_core::model::Command;

/// A committed log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplyEntry {
    pub id: LogId,
    pub payload: ApplyPayload,
}

/// See [`ApplyEntry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyPayload {
    /// A new leader's first entry.
    Blank,
    Command(Arc<Command>),
    /// A membership, in Raft's own encoding.
    Membership(Bytes),
}

/// The state that the actor has published last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplyStatus {
    /// The last applied log entry.
    pub applied: Option<LogId>,
    /// The sum of the hashes of all rows. Nodes with the same `applied` have the same sum.
    pub state_hash: u128,
    pub log_time: WallTime,
    /// The hash of the last audit event.
    pub audit_head: [u8; 32],
    pub audit_events: u64,
    /// Set if the stored rows do not match the state hash, until the node is restarted. This node must not serve
    /// requests. The text says what to do.
    pub alarm: Option<String>,
}

/// The metadata of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotMetaParts {
    /// The last log entry in the snapshot.
    pub last: LogId,
    /// The log entry of its membership.
    pub membership_at: LogId,
    /// The last applied membership, as encoded by Raft. Pass it to `ApplyHandle::install`.
    pub membership: Bytes,
    /// The store that the snapshot is made from.
    pub store: String,
    /// Set if the view has failed because its rows do not match its state hash. Pass it to
    /// `ApplyHandle::report_damage`.
    pub damage: Arc<OnceLock<String>>,
}

/// The limits for the store and for memory.
#[derive(Clone, Copy, Debug)]
pub struct ApplySettings {
    /// The current state is kept in memory if it needs no more than this.
    pub memory_bytes_max: usize,
    /// See `storage.reserveBytes`.
    pub reserve_bytes: u64,
    /// The newest format level that this node can read.
    pub newest: Level,
}

#[cfg(any(test, feature = "testing"))]
impl ApplySettings {
    pub const OF_TESTS: ApplySettings =
        ApplySettings { memory_bytes_max: 1 << 20, reserve_bytes: 0, newest: Level::NEWEST };
}
