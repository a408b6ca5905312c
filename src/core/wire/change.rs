use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::object::{object_or_null, objects};
use super::{Compare, Edited, FullEntry, Labels, PlanNote, Rollout, RolloutProgress, TxnOp, ValueType};
#[cfg(feature = "node")]
use crate::base::limits::TXN_OPS_MAX;

/// A transaction to be reviewed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[cfg_attr(
    feature = "node",
    schemars(extend("not" = { "properties": { "ops": { "maxItems": 0 }, "restore": { "maxItems": 0 } } }))
)]
pub struct DraftRequest {
    /// Why it is needed.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["Move to the new database"])))]
    pub reason: String,
    /// As in a transaction. The old and new values may have 4 MiB together.
    #[serde(deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX)))]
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
    /// Its stages. An edit without this member keeps them, and `null` removes them.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "object_or_null")]
    #[cfg_attr(feature = "node", schemars(schema_with = "super::rollout::rollout_or_null"))]
    pub rollout: Option<Option<Rollout>>,
    /// The number of outcomes that each stage waits for. An edit without this member keeps it, and 0 removes it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::whole::some_whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 1_000_000_000), extend("examples" = [])))]
    pub rollout_min_outcomes: Option<u64>,
    /// Secrets that return to earlier values. The key need not be able to read them. `ops` can then be empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX), extend("examples" = [])))]
    pub restore: Vec<Restore>,
}

/// Gives an entry the value, the type and the labels that it got at a revision, as a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Restore {
    pub namespace: String,
    pub key: String,
    /// A revision from the history of the entry.
    pub revision: String,
}

/// The new content of a change. It needs at least one item in `ops` or `keep`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[cfg_attr(
    feature = "node",
    schemars(extend("not" = { "properties": { "ops": { "maxItems": 0 }, "keep": { "maxItems": 0 } } }))
)]
pub struct EditRequest {
    /// Why it is needed.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["Move to the new database"])))]
    pub reason: String,
    /// As in a transaction. The old and new values may have 4 MiB together.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX)))]
    pub ops: Vec<TxnOp>,
    /// The entries whose operations remain unchanged, so that secrets need not be sent again.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX), extend("examples" = [])))]
    pub keep: Vec<EntryName>,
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
    /// Its stages. An edit without this member keeps them, and `null` removes them.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "object_or_null")]
    #[cfg_attr(feature = "node", schemars(schema_with = "super::rollout::rollout_or_null"))]
    pub rollout: Option<Option<Rollout>>,
    /// The number of outcomes that each stage waits for. An edit without this member keeps it, and 0 removes it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::whole::some_whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 1_000_000_000), extend("examples" = [])))]
    pub rollout_min_outcomes: Option<u64>,
}

/// An edit that keeps no operation. An edit cannot restore secrets.
impl From<DraftRequest> for EditRequest {
    fn from(draft: DraftRequest) -> EditRequest {
        let DraftRequest {
            reason,
            ops,
            compare,
            publish_at,
            confirm_within,
            rollout,
            rollout_min_outcomes,
            restore: _,
        } = draft;
        EditRequest {
            reason,
            ops,
            keep: Vec::new(),
            compare,
            publish_at,
            confirm_within,
            rollout,
            rollout_min_outcomes,
        }
    }
}

/// Names an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct EntryName {
    pub namespace: String,
    pub key: String,
}

/// The version of a change that its reviewer has seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct DigestRequest {
    pub digest: String,
}

/// A comment to add.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct CommentRequest {
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["Is the replica ready?"])))]
    pub text: String,
}

/// The rejection of a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RejectRequest {
    /// The change shows it in its `notice`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 4096), extend("examples" = ["The replica is not ready"])))]
    pub reason: Option<String>,
}

/// Where a change is in its life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum ChangeState {
    /// It can be edited, approved and published.
    #[default]
    Draft,
    /// It is published at `publishAt`. With `progress`, it is rolling out.
    Scheduled,
    /// It is published, and is reverted at `confirmBy`.
    Unconfirmed,
    /// It is published.
    Published,
    /// What it had replaced was restored.
    Reverted,
    /// It will not be published.
    Rejected,
}

impl ChangeState {
    pub const ALL: [ChangeState; 6] = {
        use ChangeState::*;
        [Draft, Scheduled, Unconfirmed, Published, Reverted, Rejected]
    };

    /// The name in JSON and on the command line.
    pub fn as_str(self) -> &'static str {
        crate::model::ChangeState::ALL[self as usize].as_str()
    }
}

/// A stored transaction with a reason. Readers of entries see it only once it is published.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema), schemars(rename = "ChangeRequest"))]
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct ChangeRequest {
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[0-9a-f]{16,24}$", "examples" = ["19b7d5c1a2e4f09c"])))]
    pub id: String,
    pub state: ChangeState,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["Move to the new database"])))]
    pub reason: String,
    /// Covers the operations, the recorded revisions, both times and its own stages. Each edit changes it. It is
    /// `withheld` if it covers an erased value or an earlier value of a secret, and the key lacks the right to secrets.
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
    /// Why it was not published or reverted at its time, why its rollout was aborted, or why it was rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub notice: Option<String>,
    /// The namespaces that lack approvals, until it is published.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Vec<MissingApprovals>>", extend("examples" = [])))]
    pub approvals_missing: Vec<MissingApprovals>,
    /// Its stages, with the defaults of its policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Option<Rollout>>", extend("examples" = [])))]
    pub rollout: Option<Rollout>,
    /// Whether the stages are those of a policy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_is_default: bool,
    /// Whether a policy requires these stages, until it is published.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub rollout_required: bool,
    /// The number of outcomes that each stage waits for.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::whole::some_whole")]
    #[cfg_attr(feature = "node", schemars(range(max = 1_000_000_000), extend("examples" = [])))]
    pub rollout_min_outcomes: Option<u64>,
    /// Only while it is rolling out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Option<RolloutProgress>>", extend("examples" = [])))]
    pub progress: Option<RolloutProgress>,
    /// How far its last rollout had got when it ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Option<RolloutProgress>>", extend("examples" = [])))]
    pub last_progress: Option<RolloutProgress>,
    /// What its edits have replaced, until it is published. Only in the responses to reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Option<Edited>>", extend("examples" = [])))]
    pub edited: Option<Edited>,
    /// What is probably a mistake, as far as the key may read. Only in the response to the read of one draft.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<PlanNote>,
    /// Who has edited it, besides its author.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub editors: Vec<String>,
    /// The namespaces in which the approval of its author or an editor counts. Only in the responses to reads of drafts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub self_approval_in: Vec<String>,
}

/// The members are sorted by name if the diff has an inherited or erased value, as in all releases.
impl Serialize for ChangeRequest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.diff.iter().all(|item| item.inherited.is_none() && item.erased.is_empty()) {
            return ChangeRequest::serialize(self, serializer);
        }
        let sorted = ChangeRequest::serialize(self, serde_json::value::Serializer);
        sorted.map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ChangeRequest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<ChangeRequest, D::Error> {
        ChangeRequest::deserialize(from)
    }
}

/// What a change does to one entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChangeDiff {
    pub namespace: String,
    pub key: String,
    /// The entry when the change was written. Absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<FullEntry>,
    /// Absent if the change deletes the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposed: Option<Proposed>,
    /// Whether the entry has changed since.
    pub stale: bool,
    /// The current entry, if it is stale and exists. Absent after 4 MiB of such values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<FullEntry>,
    /// The namespaces that inherit the entry, while the change is open. Only those that the key may read, and not all of
    /// many.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reaches: Vec<String>,
    /// The number of further namespaces that inherit it.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reaches_others: Option<u64>,
    /// The inherited value that a new entry replaces or a delete uncovers. Once the change is published, only reads have
    /// it, with the value of that time. Absent after 4 MiB of such values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(schema_with = "inlined::<Option<InheritedValue>>", extend("examples" = [])))]
    pub inherited: Option<InheritedValue>,
    /// Which of `base`, `proposed` and `inherited` have lost their value in an erasure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub erased: Vec<String>,
}

/// What a change sets an entry to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Proposed {
    /// Absent from a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    #[serde(rename = "type")]
    pub value_type: ValueType,
    /// Absent: the entry keeps the labels that it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    /// Present only in a secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
}

/// Who has approved a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Approval {
    pub principal: String,
    pub timestamp: String,
}

/// A comment on a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Comment {
    pub author: String,
    pub timestamp: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["Is the replica ready?"])))]
    pub text: String,
}

/// How many more publishers of a namespace must approve.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MissingApprovals {
    pub namespace: String,
    pub count: u64,
}

/// The value of an ancestor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InheritedValue {
    /// The namespace that stores it.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = super::plan::NAMESPACE, "examples" = ["shop"])))]
    pub from: String,
    #[serde(flatten)]
    pub content: Proposed,
}

/// The schema of `T` in place of a reference. Generated clients derive the names of their types from that place.
#[cfg(feature = "node")]
fn inlined<T: schemars::JsonSchema>(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let settings = schemars::generate::SchemaSettings::draft2020_12().with(|it| it.inline_subschemas = true);
    settings.into_generator().subschema_for::<T>()
}
