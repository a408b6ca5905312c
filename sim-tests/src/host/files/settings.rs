use serde::{Deserialize, Serialize};

/// The speed of a disk, and the risks of a power loss for its stores.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct DiskSettings {
    /// The minimum and maximum time of a read or write, in microseconds.
    pub access_us: (u64, u64),
    /// The minimum and maximum time of a sync, in microseconds.
    pub sync_us: (u64, u64),
    /// The probability that a store does not open after a power loss.
    pub store_breaks: f64,
    /// The probability that a store is silently empty after a power loss.
    pub store_empties: f64,
}
