//! What is wrong now, and what has changed.

use serde::{Deserialize, Serialize};

use super::Pagination;

/// A page of revisions, newest first. It can be short or empty although more follow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
pub struct RecentList {
    /// What is wrong now. Only the first page has it.
    pub problems: Vec<RecentProblem>,
    pub items: Vec<RecentRevision>,
    /// A sentence for each group or node whose part is missing.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub missing: Vec<String>,
    /// The revisions that this page was read from, one for each group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
}

/// What one revision has changed in the selected namespaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
pub struct RecentRevision {
    pub revision: String,
    pub timestamp: String,
    pub actor: String,
    /// The author of the change that it has published. Show it instead of `actor`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// The change that it has published or reverted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The reason of that change, if the key may read it. A revert has `Revert: ` before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The revision that it takes back: each of its entries has the value from before that one again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverts: Option<String>,
    /// Why somebody has skipped approvals or stages.
    #[serde(rename = "override", default, skip_serializing_if = "Option::is_none")]
    pub override_reason: Option<String>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["payments"]])))]
    pub namespaces: Vec<String>,
    /// The number of all its differences.
    pub count: u64,
    /// The first five of them.
    pub diffs: Vec<RecentDiff>,
    /// Whether it has written entries or parents, and history has the state before it.
    pub revertible: bool,
    /// The id of its series. The revisions of one command, like a large import, share it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub series: Option<String>,
    /// Whether it has the same series as the item before it on this page.
    pub continues: bool,
}

/// The change of one entry, namespace, policy or quota.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
pub struct RecentDiff {
    /// The action in the audit log.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["config.set"])))]
    pub action: String,
    pub namespace: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Whether it did not exist before.
    pub created: bool,
    /// Whether the entry was or is a secret. It has no values then.
    pub secret: bool,
    /// Up to 80 characters of the old value, around the first difference, with `…` where it was cut. For a created entry,
    /// it is the inherited one. Absent if there was none, or if it is erased or no longer kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old: Option<String>,
    /// The same part of the new value. For a deleted entry, it is the inherited one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new: Option<String>,
    /// The new parents of a namespace, or the first 80 characters of the settings of a policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// Something that is wrong now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
pub struct RecentProblem {
    /// Of instances: `rejecting`, `crashing`, `failing-requests` or `needs-restart`. Of a change: `rollout-aborted`,
    /// `timer-failed` or `timer-overdue`. Later versions may add more.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["rejecting"])))]
    pub kind: String,
    pub namespace: String,
    /// The further namespaces whose instances fail in the same way, after the same write.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub others: Vec<String>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["3 of 3 instances reject their values: pool.size: invalid value"])))]
    pub message: String,
    /// The id of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The last revision before the instances began to fail, unless other instances run it well or several revisions are
    /// in doubt. It may not be the cause: act only on `revert`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<RecentRevision>,
    /// When the instances began to fail, as far as the nodes remember.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("format" = "date-time", "examples" = [])))]
    pub since: Option<String>,
    /// The number of instances that fail in this way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing: Option<u64>,
    /// The number of instances of these namespaces that run the current values, and do not fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy: Option<u64>,
    /// The last five or fewer writes that reached the instances before they began to fail, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub writes: Vec<RecentRevision>,
    /// What to take back. It is present only if the evidence leaves one write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revert: Option<RecentRevert>,
    /// Of `needs-restart`: up to 20 keys whose values the instances do not run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub keys: Vec<String>,
}

/// The revert of the write that has made instances fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RecentRevert {
    /// Newest first. There are several for an import, and if later writes have tried to fix the same entries.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["5:42"]])))]
    pub revisions: Vec<String>,
    /// Whether the revert must include the other revisions of their series.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub series: bool,
    /// Whether the revert must include secrets.
    pub has_secrets: bool,
    /// The secrets that would return, in the namespaces that the key may read.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub secrets: Vec<super::EntryName>,
}
