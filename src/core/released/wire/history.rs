//! A revision of an entry in parts.

use serde::{Deserialize, Serialize};

use crate::released;
use crate::released::convert::Convert;
use crate::wire::{self as latest, Labels, Pagination, ValueType};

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

/// One revision of an entry: as it was set, or its deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<HistoryExtras>))]
pub struct HistoryItem {
    pub namespace: String,
    pub key: String,
    /// The write or deletion.
    pub revision: String,
    /// Whether this revision deleted the entry. Then `value`, `type`, `version` and `createdAt` are absent.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [false])))]
    pub deleted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub value_type: Option<ValueType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<String>,
    /// When the entry was set or deleted.
    pub updated_at: String,
    /// The principal that set or deleted it.
    pub updated_by: String,
    /// Present if it was a secret. Then `value` is absent, unless the key may read it.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
}

/// More members of a revision in a history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HistoryExtras {
    /// Present if the value was erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub erased: Option<bool>,
}

impl From<released::model::KeyState> for HistoryItem {
    fn from(state: released::model::KeyState) -> HistoryItem {
        let item = latest::HistoryItem::from(state.convert());
        HistoryItem {
            namespace: item.namespace,
            key: item.key,
            revision: item.revision,
            deleted: item.deleted,
            value: item.value,
            value_type: item.value_type,
            labels: item.labels,
            version: item.version,
            created_at: item.created_at,
            updated_at: item.updated_at,
            updated_by: item.updated_by,
            secret: item.secret,
        }
    }
}
