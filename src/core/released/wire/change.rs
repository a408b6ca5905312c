//! A change request in parts.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Extended;
#[cfg(feature = "node")]
use crate::base::limits::TXN_OPS_MAX;
use crate::wire::object::{object_or_null, objects};
use crate::wire::{
    Approval, ChangeState, Comment, Compare, Entry, InheritedValue, MissingApprovals, Proposed, Rollout, TxnOp,
};

/// A transaction to be reviewed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<DraftExtras>))]
pub struct DraftRequest {
    /// Why it is needed.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["Move to the new database"])))]
    pub reason: String,
    /// As in a transaction. The old and new values may have 4 MiB together.
    #[serde(deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = TXN_OPS_MAX)))]
    pub ops: Vec<TxnOp>,
    /// As in a transaction. They must hold now, and when it is published.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX), extend("examples" = [])))]
    pub compare: Vec<Compare>,
    /// Publishing only schedules it for this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub publish_at: Option<String>,
    /// It is reverted unless it is confirmed within this time after its publishing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["10m"], "pattern" = "^0*[1-9][0-9]{0,8}(ms|s|m|h|d)$")))]
    pub confirm_within: Option<String>,
}

/// More members of a draft.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct DraftExtras {
    /// Its stages. An edit without this member keeps them, and `null` removes them.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "object_or_null")]
    #[cfg_attr(feature = "node", schemars(schema_with = "crate::wire::rollout::rollout_or_null"))]
    pub rollout: Option<Option<Rollout>>,
}

/// A stored transaction with a reason. Readers of entries see it only once it is published.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<ChangeExtras>))]
pub struct ChangeRequest {
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[0-9a-f]{16,24}$", "examples" = ["19b7d5c1a2e4f09c"])))]
    pub id: String,
    pub state: ChangeState,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["Move to the new database"])))]
    pub reason: String,
    /// Covers the operations, the recorded revisions, both times and its own stages. Each edit changes it.
    pub digest: String,
    pub author: String,
    pub created_at: String,
    pub updated_at: String,
    /// Its last step.
    pub revision: String,
    /// One item for each operation.
    pub diff: Vec<ChangeDiff>,
    /// Its comparisons.
    pub compare: Vec<Compare>,
    /// Of the current digest.
    pub approvals: Vec<Approval>,
    /// What its policies require now.
    pub approvals_needed: u32,
    /// Whether an entry has changed since it was written. It must be edited before it can be published.
    pub stale: bool,
    pub comments: Vec<Comment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub publish_at: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub confirm_within: Option<String>,
    /// When it is reverted, unless it is confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub confirm_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub published_at: Option<String>,
    /// The revision of its entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_revision: Option<String>,
    /// The change that it reverts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[0-9a-f]{16,24}$", "examples" = ["19b7d5c1a2e4f09c"])))]
    pub reverts: Option<String>,
    /// Why it was not published or reverted at its time, or why its rollout was aborted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub notice: Option<String>,
}

/// More members of a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ChangeExtras {
    /// The namespaces that lack approvals, until it is published.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub approvals_missing: Vec<MissingApprovals>,
    /// Its stages, with the defaults of its policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout: Option<crate::wire::Rollout>,
    /// Whether the stages are those of a policy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_is_default: bool,
    /// Only while it is rolling out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub progress: Option<crate::wire::RolloutProgress>,
    /// How far its last rollout had got when it ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub last_progress: Option<crate::wire::RolloutProgress>,
    /// What its edits have replaced, until it is published. Only in the responses to reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub edited: Option<crate::wire::Edited>,
}

/// What a change does to one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "node", schemars(transform = super::add_members::<DiffExtras>))]
pub struct ChangeDiff {
    pub namespace: String,
    pub key: String,
    /// The entry when the change was written. Absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<Entry>,
    /// Absent if the change deletes the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposed: Option<Proposed>,
    /// Whether the entry has changed since.
    pub stale: bool,
    /// The current entry, if it is stale and exists. Absent after 4 MiB of such values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<Entry>,
    /// The namespaces that inherit the entry, while the change is open. Only those that the key may read, and not all of
    /// many.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reaches: Vec<String>,
    /// The number of further namespaces that inherit it.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reaches_others: Option<u64>,
}

/// More members of an item of a diff.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct DiffExtras {
    /// The inherited value that a new entry replaces or a delete uncovers, until the change is published. Absent after
    /// 4 MiB of such values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub inherited: Option<InheritedValue>,
    /// Which of `base` and `proposed` have lost their value in an erasure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub erased: Vec<String>,
}

/// A change with all its members.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
#[non_exhaustive]
pub struct ChangeDetails {
    pub change: Extended<ChangeRequest, ChangeExtras>,
    /// For each item of its diff.
    pub diff: Vec<DiffExtras>,
}

impl TryFrom<Value> for ChangeDetails {
    type Error = serde_json::Error;

    fn try_from(json: Value) -> Result<ChangeDetails, serde_json::Error> {
        Ok(ChangeDetails { diff: Vec::deserialize(&json["diff"])?, change: Extended::deserialize(json)? })
    }
}

impl Serialize for ChangeDetails {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.diff.iter().all(|more| *more == DiffExtras::default()) {
            return self.change.serialize(serializer);
        }
        let mut all = json!(self.change);
        all["diff"] =
            self.change.diff.iter().zip(&self.diff).map(|(base, more)| json!(Extended { base, more })).collect();
        all.serialize(serializer)
    }
}
