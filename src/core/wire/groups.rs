use serde::{Deserialize, Serialize};

/// The Raft groups of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct GroupList {
    /// Sorted by number.
    pub items: Vec<Group>,
}

/// A Raft group: some namespaces with a log, a leader and members of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Group {
    /// Its number.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [1])))]
    pub group: u32,
    /// A split passes `preparing`, `starting` and `cleaning`. From `starting` on, the group has its namespaces.
    #[cfg_attr(feature = "node", schemars(extend("enum" = ["active", "preparing", "starting", "cleaning", "moving"])))]
    pub state: String,
    /// It has these namespaces and all below them, unless another group has a longer prefix.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["teams/payments"]])))]
    pub prefixes: Vec<String>,
    /// It has the namespaces with these hash slots, unless a prefix applies. Empty if it has no slots.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["128-255"])))]
    pub slots: String,
    /// The revision of group 0 at which it was split off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["5:42"])))]
    pub split_at: Option<String>,
    /// The nodes that vote in it.
    pub voters: Vec<u64>,
    /// The nodes that only receive its log.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub learners: Vec<u64>,
    /// While it is moving: the voters that it will have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub target: Option<Vec<u64>>,
    /// Its leader, if it has one.
    pub leader: Option<u64>,
    /// The last log entry that one of its nodes has applied.
    pub applied: Option<String>,
    /// The voters that do not respond, or have no working replica.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub down: Vec<u64>,
}

/// What a new group takes from group 0: prefixes, hash slots, or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SplitRequest {
    /// Namespaces, each with all namespaces below it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["teams/payments"]])))]
    pub take: Vec<String>,
    /// Numbers and ranges from 0 to 255, like `7,128-255`. The slot of a namespace is the first byte of the SHA-256 of
    /// its first segment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub slots: Option<String>,
    /// Only report what would move.
    #[serde(default)]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [true])))]
    pub dry_run: bool,
}

/// What a split would move.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SplitPreview {
    /// The number of namespaces.
    pub namespaces: u64,
    /// The number of their entries.
    pub entries: u64,
    /// The number of transactions in the kept history that changed entries on both sides. Such transactions are refused
    /// after the split.
    pub transaction_count: u64,
    /// The newest 100 of them.
    pub transactions: Vec<SplitTransaction>,
}

/// A transaction that changed entries on both sides of a split.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SplitTransaction {
    pub revision: String,
    /// The namespaces that it changed.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["shop", "teams/payments"]])))]
    pub namespaces: Vec<String>,
}

/// The nodes that a group moves to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MoveRequest {
    /// Three or five members of the cluster. They may be learners in group 0.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[1, 2, 3]], "minItems" = 3, "maxItems" = 5, "uniqueItems" = true)))]
    pub voters: Vec<u64>,
}
