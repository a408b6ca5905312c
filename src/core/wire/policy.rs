use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Pagination;
use super::whole::whole;
use crate::model;

/// The rules for a namespace and all namespaces below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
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
    /// Whether the keyword `format` refuses values. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub check_formats: Option<bool>,
    /// The keys that no namespace may lose. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(length(max = 256), extend("examples" = [])))]
    pub required: Option<Vec<String>>,
    /// The stages of changes that have none, and the principals of canaries. A request without it keeps what the policy
    /// has, and `null` removes it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::object_or_null")]
    #[cfg_attr(feature = "node", schemars(schema_with = "super::rollout::rollout_or_null"))]
    pub rollout: Option<Option<super::Rollout>>,
    /// Whether all writes must go through these stages. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_required: Option<bool>,
    /// The number of outcomes that each stage waits for. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::whole::some_whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 1_000_000_000), extend("examples" = [])))]
    pub rollout_min_outcomes: Option<u64>,
    /// Whether instances that check nothing can pass required stages. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_accept_unchecked: Option<bool>,
    /// False if no application reads these namespaces with Spring. Otherwise, Spring's other sources can only be written
    /// if they are as well protected. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub spring: Option<bool>,
}

/// The rules for a namespace and all namespaces below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Policy {
    pub prefix: String,
    pub approvals: u64,
    pub self_approval: bool,
    pub schemas: BTreeMap<String, Value>,
    pub updated_at: String,
    pub updated_by: String,
    pub revision: String,
    /// Whether the keyword `format` refuses values. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub check_formats: Option<bool>,
    /// The keys that no namespace may lose. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(length(max = 256), extend("examples" = [])))]
    pub required: Option<Vec<String>>,
    /// The stages of changes that have none, and the principals of canaries. A request without it keeps what the policy
    /// has, and `null` removes it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::object_or_null")]
    #[cfg_attr(feature = "node", schemars(schema_with = "super::rollout::rollout_or_null"))]
    pub rollout: Option<Option<super::Rollout>>,
    /// Whether all writes must go through these stages. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_required: Option<bool>,
    /// The number of outcomes that each stage waits for. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::whole::some_whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 1_000_000_000), extend("examples" = [])))]
    pub rollout_min_outcomes: Option<u64>,
    /// Whether instances that check nothing can pass required stages. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_accept_unchecked: Option<bool>,
    /// False if no application reads these namespaces with Spring. Otherwise, Spring's other sources can only be written
    /// if they are as well protected. A request without it keeps what the policy has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub spring: Option<bool>,
    /// Unknown keywords of schemas, and sources of Spring that need fewer approvals. Only after a set or a check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<String>,
}

/// A page of policies, changes or hooks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(rename = "{T}List"))]
pub struct ResourceList<T> {
    pub items: Vec<T>,
    /// What the node had applied. Later pages can be newer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
}

/// A value that a schema refuses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pub namespace: String,
    pub key: String,
    /// The prefix of the policy with the schema.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["payments"])))]
    pub policy: String,
    /// The place within the value, as a JSON pointer. Empty for the whole value.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["/perDay"])))]
    pub pointer: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["the value is less than the minimum of 1"])))]
    pub message: String,
}

/// The current values that the schemas of a policy refuse.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PolicyCheck {
    /// At most 1000.
    pub violations: Vec<Violation>,
    /// Whether the check has ended early, because it has found so many.
    pub has_more: bool,
    /// Unknown keywords of schemas, and sources of Spring that need fewer approvals. Only after a set or a check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<String>,
}

impl From<model::Violation> for Violation {
    fn from(model::Violation { namespace, key, policy, pointer, message }: model::Violation) -> Violation {
        Violation {
            namespace: namespace.to_string(),
            key: key.to_string(),
            policy: policy.to_string(),
            pointer,
            message,
        }
    }
}
