//! A plan in JSON: what somebody wants, and the steps that lead there.

use serde::{Deserialize, Serialize};

use super::object::{some, some_object, some_objects};
use super::{AuditEvent, DiffChange, Entry, Labels, NewValue, TxnOp, TxnRequest, ValueType};
#[cfg(feature = "node")]
use crate::base::limits::TXN_OPS_MAX;

/// With a pattern of its own, a member does not get the schema that all members of its name share.
#[cfg(feature = "node")]
const ANY: &str = "^";
#[cfg(feature = "node")]
pub(super) const NAMESPACE: &str = "^[A-Za-z0-9][A-Za-z0-9._/-]*$";

/// What to make a plan for. It has exactly one of `file`, `edits`, `promote`, `rollback`, `revert`, `parents`, `check`
/// and `outline`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanRequest {
    /// The namespace to change. An export of Confman, which names its namespaces, needs none. `check` has none.
    /// It limits a `revert` to this namespace and those below it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub namespace: Option<String>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    pub file: Option<PlanFile>,
    /// Entries to set or delete. Each key at most once.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_objects")]
    pub edits: Option<Vec<PlanEdit>>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    pub promote: Option<PlanPromotion>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    pub rollback: Option<PlanRollback>,
    /// The operations of a transaction. The plan then has only warnings, and reads only the entries that those depend on.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = TXN_OPS_MAX), extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_objects")]
    pub check: Option<Vec<TxnOp>>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    pub revert: Option<PlanRevert>,
    /// New parents of the namespace. The plan then has only warnings and problems.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub parents: Option<Vec<String>>,
    /// A plan that the client has made itself. The response has only the warnings that the client cannot find: those of
    /// instances, and of descendants that it may not read.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_objects")]
    pub outline: Option<Vec<super::PlanOutline>>,
}

/// A file, with the options of `confman import`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct PlanFile {
    /// The name of the file, which helps to detect its format.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = ANY, "examples" = ["app.yaml"])))]
    pub name: Option<String>,
    /// Its content.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["timeout: 30"])))]
    pub text: Option<String>,
    /// Its bytes, instead of `text`: UTF-8, or UTF-16 with a byte order mark.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub base64: Option<String>,
    /// A format of `confman import --format`. Absent: it is detected.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub format: Option<String>,
    /// Added to each key.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = ANY)))]
    pub prefix: String,
    /// Between the names of a nested document. Absent: a dot.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub separator: Option<String>,
    /// The Spring profiles whose documents are read, in addition to the general ones.
    pub spring_profiles: Vec<String>,
    /// Delete the entries with the prefix that the file does not have, except secrets.
    pub prune: bool,
    /// With `prune`, accept a file without entries. A pulled file does not need it.
    pub allow_empty: bool,
    /// Patterns of the keys that become secrets. `*` stands for any text.
    pub secret_keys: Vec<String>,
}

/// One entry to set or delete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanEdit {
    /// An invalid one is a problem of the plan.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = ANY, "examples" = ["db/url"])))]
    pub key: String,
    /// Absent: the entry is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_object")]
    pub set: Option<NewValue>,
}

/// A promotion, with the options of `confman promote`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanPromotion {
    /// The namespace to copy from.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = NAMESPACE, "examples" = ["staging"])))]
    pub from: String,
    /// Only these keys. Absent: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<String>,
    /// The secrets to include. Other secrets are skipped, also those in `keys`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    /// Also delete the entries that `from` does not store.
    #[serde(default)]
    pub prune: bool,
}

/// A rollback, with the options of `confman rollback --to`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanRollback {
    /// A revision or a time.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = ".", "examples" = ["5:42"])))]
    pub to: String,
    /// Only these keys. Absent: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<String>,
    /// Leave secrets as they are now.
    #[serde(default)]
    pub keep_secrets: bool,
    /// Name the secrets in `restore`, instead of giving their values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_revision: bool,
}

/// A revert, with the options of `confman revert`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanRevert {
    /// The revision to take back.
    pub revision: String,
    /// Further revisions for the same plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(length(max = 100), extend("examples" = [])))]
    pub also: Vec<String>,
    /// Also take back the other revisions of their series.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub series: bool,
    /// Also take back what it did to secrets. Otherwise they are skipped.
    #[serde(default)]
    pub secrets: bool,
    /// Return only `written`, for a client that makes the plan itself.
    #[serde(default)]
    pub events_only: bool,
    /// With `secrets`: name the secrets in `restore`, instead of giving their values. The key need not be able to read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_revision: bool,
}

/// What one revision did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlanEvents {
    /// Those of its events that the key may read, in their order, without values.
    pub events: Vec<AuditEvent>,
    /// Whether it also wrote entries that the key may not read.
    pub incomplete: bool,
    /// With `series` in the request: all revisions of its series, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub series: Vec<String>,
}

/// What would change, and the transactions that do it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// In the order in which they are written: sets, then deletes.
    pub steps: Vec<PlanStep>,
    /// What is probably a mistake. No message quotes a value.
    pub warnings: Vec<PlanNote>,
    /// What cannot be written, and has no step. With a problem, a file deletes nothing, and a revert has no steps.
    pub problems: Vec<PlanNote>,
    /// What is left alone on purpose.
    pub skipped: Vec<PlanNote>,
    /// The number of entries that already have what is wanted.
    pub unchanged: usize,
    /// The format in which the file was read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<String>,
    /// To send in this order. Each fails if an entry has changed since the plan. They contain the plain text of secrets.
    pub transactions: Vec<TxnRequest>,
    /// With `byRevision`, the secrets that the transaction lacks. Propose both together, as one change.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restore: Vec<super::Restore>,
    /// The change that a reverted revision has published. There are no transactions then: revert that change.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[0-9a-f]{16,24}$", "examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The response to `eventsOnly`.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written: Option<PlanEvents>,
}

/// The change of one entry. It has no value of a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlanStep {
    pub namespace: String,
    pub key: String,
    /// What an application sees. An override of an inherited entry is `changed`, and so is a delete that uncovers one.
    pub change: DiffChange,
    /// Whether it deletes the entry that the namespace stores.
    pub deletes: bool,
    /// The effective entry now. With `from`, it is inherited.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Entry>,
    /// The effective entry after the whole plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<PlanValue>,
    /// The descendants in which the change shows, as far as the caller may read them.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reaches: Vec<String>,
    /// The line of the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<usize>,
}

/// An entry after a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlanValue {
    /// Absent from a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    #[serde(rename = "type")]
    pub value_type: ValueType,
    /// Absent if there are none.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
    /// Present only in a secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// The namespace that it is inherited from.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = NAMESPACE, "examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
}

/// A warning, a problem, or the reason why an entry is skipped.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlanNote {
    /// Warnings that stop: `empty-secret`, `placeholder`, `sops`, `ciphertext`, `credential`, `overrides-secret`,
    /// `unpaired-secret`, `broken-reference`, `variable-clash`, `stops-instances`, `blocks-revert`, `changes-meaning`,
    /// `no-entries`, `assignment`. Warnings that inform: `file`, `type-change`, `unset-secret`, `possible-credential`,
    /// `unresolved-reference`, `round-trip`,
    /// `unknown-heirs`, `unreadable-heirs`, `new-namespace`, `secret-reference`, `disarms-revert`, `old-values`,
    /// `unknown-parent`, `unknown-instances`, `layout`, `replaced-keys`, `unchecked`.
    /// Problems: `file`, `empty`, `invalid`, `missing`, `secret`, `changed`, `erased`, `forbidden`, `irreversible`,
    /// `settings`. Skipped: `promote-never`, `secret`, `settings`, `erased`, `outside`. Later versions may add kinds.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["type-change"])))]
    pub kind: String,
    /// A sentence for people. It repeats neither `key` nor `line`.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["the type changes from number to string"])))]
    pub message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = ANY, "examples" = ["db/url"])))]
    pub key: Option<String>,
    /// The line of the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<usize>,
    /// Present only in a warning of known harm. Write nothing unless a person accepts it.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stops: bool,
}
