use serde::{Deserialize, Serialize};

use super::whole::whole_or_null;

/// The limits to set. At least one is required.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(extend("minProperties" = 1)))]
pub struct SetQuotaRequest {
    /// The maximum number of entries. By default there is none.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "whole_or_null")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [10000], "maximum" = u64::MAX)))]
    pub max_entries: Option<u64>,
    /// The maximum size of all values together, in bytes. By default there is none.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "whole_or_null")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [10485760], "maximum" = u64::MAX)))]
    pub max_bytes: Option<u64>,
}

/// The quota of a namespace together with all namespaces below it, and how much of it is used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Quota {
    /// The namespace.
    pub path: String,
    /// Absent if there is no maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_entries: Option<u64>,
    /// Absent if there is no maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_bytes: Option<u64>,
    /// The number of entries.
    pub entries: u64,
    /// The size of all values together.
    pub bytes: u64,
    pub updated_at: String,
    pub updated_by: String,
    /// The write that last set the limits.
    pub revision: String,
}

/// The quotas of the namespaces that the request may read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct QuotaList {
    /// In byte order of the paths.
    pub items: Vec<Quota>,
    /// What this node had applied. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
}
