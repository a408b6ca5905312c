//! What a node tells for a bug report.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What one node knows about itself. It contains no value of an entry, and no credential.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DebugReport {
    pub node: u64,
    #[schemars(extend("examples" = ["0.5.0"]))]
    pub version: String,
    /// The operating system and the processor, like `linux-x86_64`.
    #[schemars(extend("examples" = ["linux-x86_64"]))]
    pub platform: String,
    /// The time of the machine's clock, which the events and the warnings use too.
    #[schemars(extend("examples" = ["2026-01-15T08:00:00.000Z"]))]
    pub time: String,
    /// The settings in effect, by name. A list in `[auth]` has only the number of its items.
    pub settings: BTreeMap<String, Value>,
    pub replicas: Vec<DebugReplica>,
    /// Oldest first.
    pub events: Vec<DebugEvent>,
    /// The last warnings and errors of each kind since the start, oldest first.
    pub warnings: Vec<DebugWarning>,
}

/// The state of one Raft group on this node.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DebugReplica {
    pub group: u32,
    /// The format level.
    pub level: u16,
    #[schemars(extend("examples" = ["2026-01-15T08:00:00.000Z"]))]
    pub log_time: String,
    pub audit_events: u64,
    pub history_bytes: u64,
    /// The features of which the group has data. Absent if its store does not respond.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub features: Option<BTreeSet<String>>,
}

/// Something that this node has done or seen.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DebugEvent {
    #[schemars(extend("examples" = ["2026-01-15T08:00:00.000Z"]))]
    pub time: String,
    /// `start`, `stop`, `fatal`, `panic`, `election` or `members`.
    #[schemars(extend("examples" = ["stop"]))]
    pub kind: String,
    /// They depend on the kind.
    pub fields: BTreeMap<String, Value>,
}

/// A line of the log, without the texts that could quote a value or a credential.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct DebugWarning {
    #[schemars(extend("examples" = ["2026-01-15T08:00:00.000Z"]))]
    pub time: String,
    /// `WARN` or `ERROR`.
    #[schemars(extend("examples" = ["WARN"]))]
    pub level: String,
    /// The module and the line of the code.
    #[schemars(extend("examples" = ["confman_real::blocked:42"]))]
    pub source: String,
    /// How many warnings this source has logged since the start, up to this one.
    pub count: u64,
    /// The message, and the other fields of the line.
    pub fields: BTreeMap<String, Value>,
}
