//! Quotas: how many entries, and how many bytes of values, a namespace may have together with all namespaces below it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Namespace;
use crate::base::{LogId, LogIndex, WallTime};

/// Entries, and the bytes of their values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    pub entries: u64,
    pub bytes: u64,
}

/// A usage that the leader has counted before its proposal, while other writes went on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// The last log entry that the count includes.
    pub upto: LogIndex,
    pub used: Usage,
}

/// The maximum usage. `None` is no maximum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    pub entries: Option<u64>,
    pub bytes: Option<u64>,
}

/// A quota, and how much of it is used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaState {
    /// The quota covers this namespace and all namespaces below it.
    pub prefix: Namespace,
    pub limits: Limits,
    pub used: Usage,
    pub updated_at: WallTime,
    pub updated_by: String,
    /// The command that last set the limits. Writes of entries do not count.
    pub revision: LogId,
}

/// The change of a usage by one command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Growth {
    entries: i64,
    bytes: i64,
}

impl Growth {
    /// Of a change of one entry: the sizes of its value before and after, if it existed.
    pub fn of(before: Option<usize>, after: Option<usize>) -> Growth {
        let count = |value: Option<usize>| i64::from(value.is_some());
        let bytes = |value: Option<usize>| value.unwrap_or_default() as i64;
        Growth { entries: count(after) - count(before), bytes: bytes(after) - bytes(before) }
    }

    pub fn add(&mut self, other: Growth) {
        self.entries += other.entries;
        self.bytes += other.bytes;
    }
}

impl Usage {
    /// Counts an entry with a value of this size.
    pub fn count(&mut self, value_bytes: usize) {
        self.entries += 1;
        self.bytes += value_bytes as u64;
    }

    /// After a change of one entry: the sizes of its value before and after, if it existed.
    pub fn changed(self, before: Option<usize>, after: Option<usize>) -> Usage {
        self.after(Growth::of(before, after))
    }

    fn after(self, growth: Growth) -> Usage {
        let changed = |used: u64, by: i64| used.checked_add_signed(by).expect("a quota counts all entries below it");
        Usage { entries: changed(self.entries, growth.entries), bytes: changed(self.bytes, growth.bytes) }
    }
}

impl QuotaState {
    /// The quota after a command, whatever its limits are.
    pub(super) fn grown(&self, growth: Growth) -> QuotaState {
        QuotaState { used: self.used.after(growth), ..self.clone() }
    }

    /// The quota after a command, or the limits that the command exceeds. A command that needs less than before is
    /// always allowed, also while more is used than the limits allow.
    pub(super) fn after(&self, growth: Growth) -> Result<QuotaState, Limits> {
        let used = self.used.after(growth);
        let exceeded = |by: i64, used: u64, limit: Option<u64>| limit.filter(|limit| by > 0 && used > *limit);
        let exceeded = Limits {
            entries: exceeded(growth.entries, used.entries, self.limits.entries),
            bytes: exceeded(growth.bytes, used.bytes, self.limits.bytes),
        };
        if exceeded == Limits::default() { Ok(self.grown(growth)) } else { Err(exceeded) }
    }
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries =
            self.entries.map(|count| if count == 1 { "1 entry".to_owned() } else { format!("{count} entries") });
        let bytes = self.bytes.map(|count| if count == 1 { "1 byte".to_owned() } else { format!("{count} bytes") });
        match (entries, bytes) {
            (Some(entries), Some(bytes)) => write!(f, "{entries} and {bytes}"),
            (Some(limit), None) | (None, Some(limit)) => f.write_str(&limit),
            (None, None) => f.write_str("no limit"),
        }
    }
}
