use serde::{Deserialize, Serialize};

use super::Pagination;

/// Stands for a digest that needs the right to secrets.
pub const WITHHELD_DIGEST: &str = "withheld";

/// One effective change, chained to the event before it by its hash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditEvent {
    pub id: String,
    /// Log time: it never goes back, and is the same on every node.
    pub timestamp: String,
    #[cfg_attr(feature = "node", schemars(extend("enum" = Vec::from_iter(crate::model::Action::names()))))]
    pub action: String,
    pub actor: String,
    /// Of an API key, the innermost namespace that contains all its grants. Empty if there is none.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^([A-Za-z0-9][A-Za-z0-9._/-]*)?$", "examples" = ["payments"])))]
    pub namespace: String,
    /// The key of the entry, the name of the API key or the hook, or the id of the change. Absent if the action is on a namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Absent if there was none, or if history no longer has it. An earlier value of a secret needs the right to secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_value: Option<String>,
    /// Like `oldValue`, after the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_value: Option<String>,
    /// The digest of the old value, as it enters the hash. Absent if there was none. Of an erased value, or an earlier
    /// one of a secret, a key without the right to secrets gets `withheld`, with the revision of the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_digest: Option<String>,
    /// Like `oldDigest`, of the new value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_digest: Option<String>,
    /// The change that the event belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[0-9a-f]{16,24}$", "examples" = ["19b7d5c1a2e4f09c"])))]
    pub change: Option<String>,
    /// Why an admin wrote the entry without the approvals of its policy.
    #[serde(rename = "override", default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub override_reason: Option<String>,
    /// The settings of a policy or a hook, the reason of a change, a comment, or why a timer has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub detail: Option<String>,
    /// The id of the series that the write belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub series: Option<String>,
    pub revision: String,
    pub request_id: String,
    /// The hash of the event before. Zeros for the first event. Empty without the right to all secrets.
    pub previous_hash: String,
    /// SHA-256 of `previousHash` and the event in canonical JSON (RFC 8785) without values and hashes. Empty without
    /// the right to all secrets.
    pub hash: String,
}

/// The result of verifying the audit chain of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditVerification {
    /// Whether every event matches its hash and follows the event before it, and none is missing.
    pub valid: bool,
    /// The number of valid events, from the first one on.
    pub events: u64,
    /// The first event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_id: Option<String>,
    /// The last valid event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_id: Option<String>,
    /// The hash of the last valid event, which stands for all events up to it. Zeros if there is none.
    pub last_hash: String,
    /// All events up to this revision were verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Absent if the chain is valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub broken: Option<AuditBreak>,
    /// The chains of the other Raft groups. `valid`, `events` and `broken` include them; the rest is about group 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub groups: Vec<GroupChain>,
}

/// The audit chain of a Raft group. It begins with the event of its split in the chain of group 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct GroupChain {
    /// The number of the group.
    pub group: u32,
    /// Whether the chain and its beginning are valid.
    pub valid: bool,
    /// The number of valid events after that of the split.
    pub events: u64,
    /// The hash of the last valid event.
    pub last_hash: String,
}

/// Where and why an audit chain is broken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditBreak {
    /// The first invalid event. Absent if it cannot be read, or if events are missing after the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// What is wrong, and what to do.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["the event does not match its hash"])))]
    pub reason: String,
}

/// A page of events, newest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditList {
    pub items: Vec<AuditEvent>,
    /// What this node had applied when it read the page. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// With several Raft groups: the pages have all events up to this time, and no later ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub complete_until: Option<String>,
    pub pagination: Pagination,
}
