use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Entry, HistoryItem, Pagination};

/// A page of an entry's history, newest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HistoryList {
    pub items: Vec<HistoryItem>,
    /// What this node had applied when it read the page. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
}

/// How an entry differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum DiffChange {
    Added,
    Changed,
    Removed,
}

/// An entry whose value, type or labels differ between two revisions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DiffItem {
    pub key: String,
    pub change: DiffChange,
    /// The entry at the first revision. Absent if it was added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub before: Option<Entry>,
    /// The entry at the second revision. Absent if it was removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Entry>,
    /// The JSON Patch (RFC 6902) from `before` to `after`, if both have the type `json`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(with = "Vec<serde_json::Map<String, Value>>", extend("examples" = [])))]
    pub patch: Option<Value>,
}

/// A page of the differences between two revisions of a namespace, or between two namespaces, keys in byte order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DiffList {
    pub items: Vec<DiffItem>,
    /// The first revision. All pages of one cursor compare the same two.
    pub from: String,
    /// The second revision.
    pub to: String,
    pub pagination: Pagination,
    /// The keys of the secrets that are left out, because the key may not read them. Absent if there are none.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<String>,
}

/// The revision to roll back to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RollbackRequest {
    /// A revision from the entry's history.
    pub revision: String,
}

/// The result of an erasure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Erasure {
    pub namespace: String,
    pub key: String,
    pub revision: String,
    /// What it cannot undo.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["old backups still have the values"]])))]
    pub warnings: Vec<String>,
}
