//! What running applications report, and what they get in return.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::object::{some, some_object};
use super::whole::unbounded;
use super::{Entry, Pagination};

/// The maximum number of characters of a name, a tag, or either side of a label.
pub(crate) const NAME_CHARS_MAX: usize = 253;
pub(crate) const LABELS_MAX: usize = 16;
/// The longest key and error of a rejection. Longer ones are cut.
pub const ERROR_CHARS_MAX: usize = 512;
/// How many keys of `needsRestart` a client sends, and a node keeps.
pub const RESTART_KEYS_MAX: usize = 20;
/// The response to a poll has the format level of the cluster in this header.
pub const REPORT_LEVEL: &str = "x-confman-report-level";

/// All that one process has to say. Each poll repeats it, so that any node can continue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct InstanceReport {
    /// Processes with the same name and principal are one instance, and get the same values.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = NAME_CHARS_MAX), extend("pattern" = "", "examples" = ["shop-7f9c"])))]
    pub name: String,
    /// Random, and new after each start.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = NAME_CHARS_MAX), extend("examples" = ["9b1e44d0"])))]
    pub process: String,
    /// Greater with each report of the process.
    #[serde(default, deserialize_with = "unbounded")]
    pub sequence: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(feature = "node", schemars(schema_with = "labels_schema"))]
    pub labels: BTreeMap<String, String>,
    /// The tag of the last response. Without it, the node responds at once.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(length(max = NAME_CHARS_MAX), extend("examples" = [])))]
    pub seen: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub applied: Option<AppliedValues>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rejected: Option<Rejection>,
    /// The process ends in good order. The response is 204, at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub leaving: bool,
    /// The process ends because of a failure. The response is 204, at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub crashed: bool,
    /// The requests that the process has served since its start.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub outcomes: Option<Outcomes>,
    /// The overlay of `applied` makes no difference to the process, so its health says nothing about the change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub unaffected: bool,
    /// The process checks nothing but that it has written a file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub unchecked: bool,
    /// How the program has ended that this process runs.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub death: Option<Death>,
    /// The keys whose values in `applied` the process runs only after a restart. The node keeps 20.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub needs_restart: Vec<String>,
}

/// How a program has ended without being asked to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Death {
    /// It has failed by itself.
    Failed,
    /// Something else has ended it, with SIGKILL or SIGTERM. Its values are not suspected.
    Killed,
}

/// How many requests have succeeded and failed in an application.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Outcomes {
    #[serde(deserialize_with = "unbounded")]
    pub ok: u64,
    #[serde(deserialize_with = "unbounded")]
    pub failed: u64,
}

/// The values that a process runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AppliedValues {
    #[cfg_attr(feature = "node", schemars(length(max = NAME_CHARS_MAX), extend("examples" = ["77e0"])))]
    pub tag: String,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub revision: Option<String>,
    /// Only if they have an overlay.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub rollout: Option<String>,
    /// How long the process has run that rollout, or else that tag.
    #[serde(default, deserialize_with = "unbounded")]
    pub for_ms: u64,
}

/// The values that a process cannot use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Rejection {
    #[cfg_attr(feature = "node", schemars(length(max = NAME_CHARS_MAX), extend("examples" = ["c41d"])))]
    pub tag: String,
    /// Only if they have an overlay. The rejection of a canary aborts that rollout.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub rollout: Option<String>,
    /// The entry at fault, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "", "examples" = ["pool.size"])))]
    pub key: Option<String>,
    /// All readers of the namespace see it, so it must quote no secret. The node keeps 512 characters.
    #[serde(default)]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["invalid value"])))]
    pub error: String,
}

/// The entries of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InstanceValues {
    pub revision: String,
    /// Equal tags mean equal items.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["c41d"])))]
    pub tag: String,
    /// Only if `items` have the overlay of a rolling change: the revision that has started it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout: Option<String>,
    /// The keys that `items` lack, because they are secrets that the key may not read, or because of `error`. A client
    /// rejects such a response.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub withheld: Vec<String>,
    /// Why the references of the overlay cannot be resolved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub error: Option<String>,
    /// In the byte order of their keys.
    pub items: Vec<Entry>,
    /// Only after `delta=true`. Then `items` has only what differs from those of `seen`, and these keys are gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub removed: Option<Vec<String>>,
    /// With an overlay: the published entries that it replaces or deletes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub published: Option<Vec<Entry>>,
    /// With an overlay: the keys that only it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub added: Option<Vec<String>>,
    /// With an overlay: the tag of the published entries. Absent if they are incomplete or cannot be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub published_tag: Option<String>,
    /// The namespaces that the entries are inherited from, the strongest first. Absent unless there are several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub ancestors: Vec<String>,
}

/// The state of an instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum InstanceStatus {
    /// All its processes run the values that they should.
    Current,
    /// One of them runs other values or none yet, or needs a restart.
    Outdated,
    /// One of them cannot use its values.
    Rejected,
    /// It has not reported for 30 seconds, or has crashed.
    #[default]
    Silent,
    /// It has said goodbye.
    Left,
}

/// The processes of a namespace that share a name and a principal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Instance {
    pub namespace: String,
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "", "examples" = ["shop-7f9c"])))]
    pub name: String,
    pub principal: String,
    /// How many of them report.
    pub processes: u64,
    pub status: InstanceStatus,
    /// The oldest revision that one of them runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The rollout whose overlay it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout: Option<String>,
    /// The time since its last report. Absent if no node has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
    pub labels: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rejected: Option<Rejection>,
    /// Of a canary while its change rolls: whether it counts for the stage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub healthy: Option<bool>,
    /// Why a canary no longer takes part: `rejected`, `crashed`, `vanished`, `restarted`, `failed-requests`, `left` or
    /// `unaffected`. Later versions may add more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub fate: Option<String>,
    /// Of a canary with the fate `left`: it needed a restart, and a new instance has taken its place. It may still run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub replaced: bool,
    /// Whether its last process has reported a crash, and no other one runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub crashed: bool,
    /// The requests that its live processes have recorded since they started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub outcomes: Option<Outcomes>,
    /// Whether nearly all of its latest requests have failed, on published values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub fails_requests: bool,
    /// Up to 20 keys whose values it has, and runs only after a restart. It is then outdated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub needs_restart: Vec<String>,
}

/// A page of instances, in the order of their namespaces and names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InstanceList {
    pub items: Vec<Instance>,
    /// The nodes that have not responded. The reports that only they have are missing.
    pub unreachable: Vec<u64>,
    /// Of a change that is not published yet: the instances that can be its canaries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub reporting: Option<ReportingInstances>,
    pub pagination: Pagination,
}

/// How many instances report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ReportingInstances {
    pub names: u64,
    pub processes: u64,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["shop"]])))]
    pub principals: Vec<String>,
    /// What the rollout would not see: labels that match no instance, a name that many processes share, and instances
    /// that check nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<String>,
}

impl InstanceStatus {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        ["current", "outdated", "rejected", "silent", "left"][self as usize]
    }
}

impl InstanceReport {
    /// Says which limit it exceeds.
    #[doc(hidden)]
    pub fn check(&self) -> Result<(), String> {
        let tags =
            [self.seen.as_ref(), self.applied.as_ref().map(|it| &it.tag), self.rejected.as_ref().map(|it| &it.tag)];
        if tags.into_iter().flatten().any(|tag| is_too_long(tag)) {
            return Err("invalid tag: send that of a response unchanged".to_owned());
        } else if [&self.name, &self.process].iter().any(|name| name.is_empty() || is_too_long(name)) {
            return Err(format!("the name and the process of an instance have 1 to {NAME_CHARS_MAX} characters"));
        }
        check_labels(&self.labels)
    }
}

fn is_too_long(text: &str) -> bool {
    text.chars().nth(NAME_CHARS_MAX).is_some()
}

pub fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), String> {
    if labels.len() > LABELS_MAX || labels.keys().chain(labels.values()).any(|text| is_too_long(text)) {
        return Err(format!(
            "an instance has at most {LABELS_MAX} labels, with {NAME_CHARS_MAX} characters on each side"
        ));
    }
    Ok(())
}

#[cfg(feature = "node")]
pub(super) fn labels_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object", "maxProperties": LABELS_MAX, "propertyNames": { "maxLength": NAME_CHARS_MAX },
        "additionalProperties": { "type": "string", "maxLength": NAME_CHARS_MAX }, "examples": [{ "zone": "a" }]
    })
}
