//! The stages of a change, and how far it has got.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::object::{objects, some};
use super::whole::{unbounded, whole};

#[cfg(feature = "node")]
const DURATION: &str = "^0*[1-9][0-9]{0,8}(ms|s|m|h|d)$";

/// How a change reaches its instances: some canaries first, and all others when the last stage has passed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Rollout {
    /// A change needs at least one.
    #[serde(default, deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = 16), extend("examples" = [[{ "percent": 5, "bake": "5m" }]])))]
    pub stages: Vec<RolloutStage>,
    /// How long a stage may take beyond its `bake`. By default `5m`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["5m"], "pattern" = DURATION)))]
    pub timeout: Option<String>,
    /// The share of the canaries that may be unhealthy when a stage passes. A rejection always aborts.
    #[serde(default, deserialize_with = "whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 100)))]
    pub tolerate_percent: u64,
    /// Only the instances of these principals can be canaries. By default those of the policies, or else all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(length(max = 64), inner(length(min = 1, max = 512)), extend("examples" = [])))]
    pub principals: Vec<String>,
}

/// A stage of a rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RolloutStage {
    /// The share of the instances of each namespace, rounded up. Earlier canaries count towards it.
    #[serde(deserialize_with = "whole")]
    #[cfg_attr(feature = "node", schemars(range(min = 1, max = 100)))]
    pub percent: u64,
    /// How long the canaries must run the change. Without it, the stage waits for `advance`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["5m"], "pattern" = DURATION)))]
    pub bake: Option<String>,
    /// Only instances with all these labels.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(feature = "node", schemars(schema_with = "super::instance::labels_schema"))]
    pub labels: BTreeMap<String, String>,
}

/// How far a rollout has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RolloutProgress {
    /// The revision that has started this attempt.
    pub rollout: String,
    /// From 1.
    pub stage: u64,
    /// The number of canaries of this stage and the earlier ones.
    pub canaries: u64,
    /// When the stage got its canaries. Absent while the leader looks for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub baking_since: Option<String>,
    /// When the rollout is aborted, unless the stage has passed. Absent if the stage waits for `advance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub deadline: Option<String>,
}

/// The version of a change to publish.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PublishRequest {
    pub digest: String,
    /// Publish it without its stages. That requires the role publisher, and the audit log shows it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub no_rollout: bool,
}

/// The stage to pass, as `progress` names it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AdvanceRequest {
    pub rollout: String,
    #[serde(deserialize_with = "unbounded")]
    pub stage: u64,
}

/// Why a rollout is aborted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AbortRequest {
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["The error rate has doubled"])))]
    pub reason: String,
}

#[cfg(feature = "node")]
pub(crate) fn rollout_or_null(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    // The document drops a `null` in the second place, where schemars puts that of an `Option`.
    schemars::json_schema!({ "anyOf": [{ "type": "null" }, { "$ref": "#/components/schemas/Rollout" }], "examples": [] })
}
