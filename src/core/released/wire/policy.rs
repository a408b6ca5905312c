//! A policy in parts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::wire::Violation;
use crate::wire::whole::whole;

/// The rules for a namespace and all namespaces below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<PolicyExtras>))]
pub struct SetPolicyRequest {
    /// How many principals must approve a change. From 1 on, entries cannot be written directly.
    #[serde(default, deserialize_with = "whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 100)))]
    pub approvals: u64,
    /// Whether the approval of an author counts.
    #[serde(default)]
    pub self_approval: bool,
    /// A JSON Schema for each pattern of keys. `*` matches any characters.
    #[serde(default)]
    pub schemas: BTreeMap<String, Value>,
}

/// The rules for a namespace and all namespaces below it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<PolicyExtras>))]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<Warnings>))]
pub struct Policy {
    pub prefix: String,
    pub approvals: u64,
    pub self_approval: bool,
    pub schemas: BTreeMap<String, Value>,
    pub updated_at: String,
    pub updated_by: String,
    pub revision: String,
}

/// The current values that the schemas of a policy refuse.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<Warnings>))]
pub struct PolicyCheck {
    /// At most 1000.
    pub violations: Vec<Violation>,
    /// Whether the check has ended early, because it has found so many.
    pub has_more: bool,
}

/// More members of a policy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PolicyExtras {
    /// Whether the keyword `format` refuses values. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::wire::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub check_formats: Option<bool>,
    /// The keys that no namespace may lose. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::wire::object::some")]
    #[cfg_attr(feature = "node", schemars(length(max = 256), extend("examples" = [])))]
    pub required: Option<Vec<String>>,
    /// The stages of changes that have none, and the principals of canaries. A request without it keeps what the policy
    /// has, and `null` removes it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::wire::object::object_or_null"
    )]
    #[cfg_attr(feature = "node", schemars(schema_with = "crate::wire::rollout::rollout_or_null"))]
    pub rollout: Option<Option<crate::wire::Rollout>>,
}

/// More members of the response that sets or checks a policy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Warnings {
    /// Unknown keywords of schemas, and sources of Spring that need fewer approvals. Only after a set or a check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<String>,
}
