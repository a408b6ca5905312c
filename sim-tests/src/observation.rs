//! What a node reports about itself.

use std::collections::BTreeSet;

use confman_core::base::{Level, LogId, WallTime};

/// The beginning of the reason why a node does not start, if that is a panic.
pub const PANICKED: &str = "panicked at its start";

/// The history of entries that a node keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptHistory {
    /// The last applied entry.
    pub applied: LogId,
    /// The limit of the history.
    pub floor: Option<LogId>,
    /// The size of everything that is only kept for the history.
    pub bytes: u64,
    /// By how much each change has enlarged the history: its log index, and the number of bytes.
    pub added: Vec<(u64, u64)>,
}

/// The state that a node reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observation {
    pub term: u64,
    pub leads: bool,
    /// The role in the Raft group, for the trace.
    pub role: &'static str,
    /// The leader that the node knows.
    pub leader: Option<u64>,
    /// The last entry of the log, durable or not.
    pub last_log: Option<LogId>,
    /// The last entry in the newest snapshot. `purged` is the last entry that was removed from the log.
    pub snapshot: Option<LogId>,
    pub purged: Option<LogId>,
    /// Whether this process got that snapshot as a follower. After a crash, or on a leader whose followers still need
    /// the entries, the purge can be left to the next snapshot.
    pub must_purge: bool,
    pub committed: Option<LogId>,
    /// The last applied entry. The next two fields are the state hash and the head of the audit chain at this entry.
    pub applied: Option<LogId>,
    pub state_hash: u128,
    pub audit_head: [u8; 32],
    pub membership: Membership,
    /// Whether the node reports that it is not a member: it was removed, or not added yet.
    pub outside: bool,
    /// The format level that the cluster uses, and the newest one that the version of the node reads.
    pub level: Level,
    pub reads: Level,
    /// Whether the node reports that it is ready, and whether it has the secrets of the cluster.
    pub ready: bool,
    pub has_secrets: bool,
    /// The latest log time of any group that the node knows.
    pub log_time: WallTime,
}

/// The members of the cluster, as a node knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// The log entry with this membership.
    pub at: Option<LogId>,
    pub committed: bool,
    /// Whether a joint change of the voters is in progress.
    pub joint: bool,
    pub voters: BTreeSet<u64>,
    pub learners: BTreeSet<u64>,
}

impl Membership {
    pub fn members(&self) -> BTreeSet<u64> {
        self.voters.union(&self.learners).copied().collect()
    }
}
