use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId};
use serde::{Serialize, Serializer};

/// The result of an inspection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<DirectoryReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<SnapshotReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub segment: Option<SegmentReport>,
    /// Empty if there are no errors.
    pub damage: Vec<Damage>,
    /// Remarks that are not errors.
    pub notes: Vec<Note>,
}

/// Something that differs from what was written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Damage {
    /// Relative to the data directory.
    pub file: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<u64>,
    /// The invalid row, if it is about one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row: Option<String>,
    pub what: String,
}

/// A normal trace of a crash or of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Note {
    pub file: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<u64>,
    pub what: String,
}

/// Maximum number of errors in a report.
pub const DAMAGE_LISTED_MAX: usize = 100;

impl Report {
    /// Whether there are no errors.
    pub fn is_whole(&self) -> bool {
        self.damage.is_empty()
    }

    pub(super) fn damaged(&mut self, file: &str, offset: Option<u64>, what: impl Into<String>) {
        self.add(Damage { file: file.to_owned(), offset, row: None, what: what.into() });
    }

    pub(super) fn add(&mut self, damage: Damage) {
        if self.damage.len() < DAMAGE_LISTED_MAX {
            self.damage.push(damage);
        }
    }

    pub(super) fn note(&mut self, file: &str, offset: Option<u64>, what: &str) {
        self.notes.push(Note { file: file.to_owned(), offset, what: what.to_owned() });
    }
}

/// A data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DirectoryReport {
    pub identity: Option<IdentityReport>,
    pub log: Option<LogReport>,
    pub snapshots: Vec<SnapshotReport>,
    pub store: Option<StoreReport>,
    /// A backup from which the next start creates a node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore: Option<SnapshotReport>,
    /// The replicas of the other Raft groups.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<GroupId, DirectoryReport>,
}

/// The node to which the directory belongs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IdentityReport {
    pub cluster: String,
    pub node: u64,
    pub storage: String,
}

/// The write-ahead log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LogReport {
    pub vote: Option<VoteReport>,
    /// Entries up to this one were removed from the log. A snapshot contains them.
    #[serde(serialize_with = "token")]
    pub purged: Option<LogId>,
    #[serde(serialize_with = "token")]
    pub committed: Option<LogId>,
    #[serde(serialize_with = "token")]
    pub last: Option<LogId>,
    pub entries: u64,
    pub payload_bytes: u64,
    pub segments: Vec<SegmentReport>,
}

/// One file of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SegmentReport {
    pub file: String,
    pub bytes: u64,
    pub records: u64,
    /// The offset of the end of its records. Only zeros follow.
    pub end: u64,
    pub highest_index: Option<u64>,
}

/// The last vote of the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct VoteReport {
    pub term: u64,
    pub node: u64,
    /// Whether a quorum has elected that node.
    pub committed: bool,
}

/// A snapshot or a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotReport {
    pub file: String,
    pub bytes: u64,
    /// The last log entry that it contains.
    #[serde(rename = "revision", serialize_with = "token_of")]
    pub last: LogId,
    /// SHA-256 of the file.
    pub sha256: String,
    pub state: StateReport,
    /// The sections of the other Raft groups in a backup.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<GroupId, StateReport>,
}

/// The current store of the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StoreReport {
    pub name: String,
    pub bytes: u64,
    /// `None` if it is empty or could not be read.
    pub state: Option<StateReport>,
}

/// Summary of the rows of a store or a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StateReport {
    /// The id of the master key that its secrets need.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_key: Option<String>,
    #[serde(rename = "revision", serialize_with = "token")]
    pub applied: Option<LogId>,
    pub log_time: String,
    pub state_hash: String,
    pub rows: u64,
    pub namespaces: u64,
    /// Current entries.
    pub entries: u64,
    /// Deleted entries.
    pub tombstones: u64,
    /// Old revisions of entries.
    pub history: u64,
    /// Size of the rows that are kept only for the history.
    pub history_bytes: u64,
    /// History before this revision was removed. Absent if the history is complete.
    #[serde(rename = "oldest", serialize_with = "token")]
    pub floor: Option<LogId>,
    pub audit_events: u64,
    pub audit_head: String,
    /// Idempotency keys whose outcome is stored.
    pub receipts: u64,
    /// One item per term that has committed entries.
    pub terms: Vec<TermReport>,
    pub membership: Option<MembershipReport>,
}

/// The term of the log entries from this index on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TermReport {
    pub first_index: u64,
    pub term: u64,
}

/// The nodes of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MembershipReport {
    /// The log entry that contains this membership.
    #[serde(serialize_with = "token")]
    pub at: Option<LogId>,
    /// Whether a change is in progress.
    pub changing: bool,
    pub members: Vec<MemberReport>,
}

/// One node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberReport {
    pub node: u64,
    pub voter: bool,
    pub peer: String,
    pub url: String,
    pub storage: String,
}

fn token<S: Serializer>(id: &Option<LogId>, serializer: S) -> Result<S::Ok, S::Error> {
    id.map(|id| id.to_string()).serialize(serializer)
}

fn token_of<S: Serializer>(id: &LogId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(id)
}
