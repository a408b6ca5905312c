//! Change requests: stored transactions with a reason, which are reviewed before they are published.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::codec::annexes;
use super::required_stages::RolloutTerms;
use super::rollout::Rollout;
use super::{
    ApprovalTerms, ApprovingKey, CanaryRecords, Compare, Content, Digest, Edits, Entry, Namespace, Op, Parties,
    Policies, Record, Resource, ResourceKind, Role, RolloutPlan, Scope, Txn, TxnOp, View,
};
use crate::base::{Level, LogId, LogIndex, WallTime};

/// The maximum size of the old and new values of a change request together.
pub const CHANGE_BYTES_MAX: usize = 4 << 20;

/// What its author writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub reason: String,
    pub txn: Txn,
    pub publish_at: Option<WallTime>,
    pub confirm_within: Option<Duration>,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    pub draft: Draft,
    /// For each operation, the entry when the draft was written. A revert therefore needs no history.
    pub base: Vec<Option<Entry>>,
    pub digest: Digest,
    pub state: ChangeState,
    pub author: String,
    pub created_at: WallTime,
    /// All who have written or edited it.
    pub writers: BTreeSet<String>,
    pub edits: u64,
    /// Of the current digest.
    pub approvals: Vec<(String, WallTime)>,
    pub comments: Vec<Comment>,
    pub timer: Option<Timer>,
    pub published: Option<(LogId, WallTime)>,
    /// The change request that it reverts.
    pub reverts: Option<String>,
    /// Why a timer has not done its work, or why it was aborted or rejected.
    pub notice: Option<String>,
    /// The namespaces for which each approval counts.
    #[serde(skip)]
    pub(crate) terms: ApprovalTerms,
    #[serde(skip)]
    pub rollout: Rollout,
    /// What its edits have replaced. It is kept only while the change request is pending.
    #[serde(skip)]
    pub last_edits: Option<Edits>,
    /// Those of the last attempt of `rollout`.
    #[serde(skip)]
    pub canary_records: CanaryRecords,
    #[serde(skip)]
    pub(crate) rollout_terms: RolloutTerms,
    /// Whether the current stage of its rollout has had its [`RolloutStep::Widen`](super::RolloutStep::Widen).
    #[serde(skip)]
    pub is_widened: bool,
    /// The change request whose rollout was in the way when the time of its schedule had come.
    #[serde(skip)]
    pub waits_for: Option<String>,
    /// Who stands behind its writers and approvers.
    #[serde(skip)]
    pub(crate) parties: Parties,
    /// The entries that its writers want to be plain, also if they override secrets.
    #[serde(skip)]
    pub(crate) plain: BTreeSet<(Namespace, super::Key)>,
    /// The series in which it was proposed, until somebody edits it.
    #[serde(skip)]
    pub(crate) series: Option<super::SeriesId>,
}

/// Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeState {
    Draft,
    Scheduled,
    Unconfirmed,
    Published,
    Reverted,
    Rejected,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    pub author: String,
    pub at: WallTime,
    pub text: String,
}

/// When the leader publishes a scheduled change request, or reverts an unconfirmed one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timer {
    pub due: WallTime,
    /// The command that started it.
    pub started: LogIndex,
}

/// A step in the life of a change request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    /// See [`ResourceId::home`](super::ResourceId): the first namespace that it changed when it was created.
    pub home: Namespace,
    /// Empty for [`Step::Create`].
    pub id: String,
    pub step: Step,
    /// The encoding of [`Op`] includes this field.
    #[serde(skip)]
    pub qualifier: Option<Qualifier>,
}

/// More about a [`Step`], from format level 4 on. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Qualifier {
    /// The key of an approval in another group than group 0, which alone knows the API keys.
    Key(ApprovingKey),
    /// The plan of a draft. An edit without this qualifier keeps the plan.
    Plan(Option<RolloutPlan>),
    /// The step publishes without stages.
    NoRollout,
    /// The node that publishes has found no instance that could be a canary.
    NoInstances,
    /// Like `NoRollout`, and the node that publishes has found no instance that could give evidence.
    NoEvidence,
    /// The number of outcomes that a draft asks of each stage, and what `Plan` would have. Other edits keep the number.
    MinOutcomes(u64, Option<Option<RolloutPlan>>),
    /// The reason of a rejection.
    Reason(String),
    /// The node that publishes has found that the instances cannot vouch for the change request.
    Objection(super::Objection),
}

impl Qualifier {
    fn level(&self) -> Level {
        match self {
            Qualifier::Key(_) | Qualifier::Plan(_) | Qualifier::NoRollout | Qualifier::NoInstances => Level::TEAMS,
            Qualifier::NoEvidence | Qualifier::MinOutcomes(..) | Qualifier::Reason(_) => Level::EVIDENCE,
            Qualifier::Objection(_) => Level::DEFAULT_STAGES,
        }
    }
}

/// Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    Create(Draft),
    Edit(Draft),
    Approve(Digest),
    Publish(Digest),
    Confirm,
    Revert,
    Reject,
    Comment(String),
    /// The leader reports that the clocks of a majority have passed this time.
    Fire(WallTime),
    /// Removes the approval of the actor.
    Withdraw,
}

/// A small row for each open change request, for limits, timers and splits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenChange {
    pub author: String,
    pub timer: Option<Timer>,
    /// The keys of its approvals, while it is pending.
    #[serde(skip)]
    pub approving_keys: Vec<ApprovingKey>,
    /// See [`ChangeRequest::waits_for`].
    #[serde(skip)]
    pub waits_for: Option<String>,
}

/// A small row for each closed change request. Its name begins with the index of its last step, so these rows are
/// the queue of what is removed with the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedChange {
    pub id: String,
    /// The size of the change request, which counts as history. It is 0 if it was closed below format level 4.
    #[serde(skip)]
    pub bytes: u64,
}

/// A row for each change request whose last step was a failed timer. It raises an alarm.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedChange;

impl Resource for FailedChange {
    const KIND: ResourceKind =
        ResourceKind { byte: 10, noun: "failed change", level: Level::TEAMS, ..ClosedChange::KIND };
}

impl Resource for ChangeRequest {
    const KIND: ResourceKind = ResourceKind {
        byte: 2,
        noun: "change",
        level: Level::REVIEWS,
        scope: Scope::Home,
        read_by: Role::Reader,
        changed_by: Role::Writer,
        count_max: None,
        is_named_by_time: true,
        actions: &[
            "change.create",
            "change.edit",
            "change.approve",
            "change.schedule",
            "change.publish",
            "change.confirm",
            "change.revert",
            "change.reject",
            "change.comment",
            "change.publish-failed",
            "change.revert-failed",
            "change.reason",
            "change.approval-void",
            "change.stage",
            "change.abort",
            "change.no-rollout",
            "change.progress",
            "change.withdraw",
        ],
    };

    annexes!(TEAMS: [terms, rollout, last_edits], EVIDENCE: [rollout_terms, canary_records], REPAIRS: [is_widened, waits_for], MAKERS: [parties, plain, series]);
}

impl Resource for OpenChange {
    const KIND: ResourceKind =
        ResourceKind { byte: 3, noun: "open change", scope: Scope::Together, actions: &[], ..ChangeRequest::KIND };

    annexes!(TEAMS: [approving_keys], REPAIRS: [waits_for]);
}

impl Resource for ClosedChange {
    const KIND: ResourceKind = ResourceKind { byte: 4, noun: "closed change", actions: &[], ..ChangeRequest::KIND };

    annexes!(TEAMS: [bytes]);
}

impl ChangeState {
    pub const ALL: [ChangeState; 6] = {
        use ChangeState::*;
        [Draft, Scheduled, Unconfirmed, Published, Reverted, Rejected]
    };

    /// The name in the public API.
    pub fn as_str(self) -> &'static str {
        ["draft", "scheduled", "unconfirmed", "published", "reverted", "rejected"][self as usize]
    }

    pub fn is_open(self) -> bool {
        self.is_pending() || self == ChangeState::Unconfirmed
    }

    /// Whether it may still be published.
    pub fn is_pending(self) -> bool {
        matches!(self, ChangeState::Draft | ChangeState::Scheduled)
    }
}

impl Timer {
    /// A restore stops all timers.
    pub fn runs(&self, restored: Option<LogIndex>) -> bool {
        Some(self.started) > restored
    }
}

impl Draft {
    /// The namespaces whose entries it changes.
    pub fn changed(&self) -> BTreeSet<Namespace> {
        self.txn.ops().iter().map(|op| op.name().0.clone()).collect()
    }

    /// Also those whose entries it compares.
    pub fn namespaces(&self) -> BTreeSet<Namespace> {
        self.txn.namespaces().into_iter().cloned().collect()
    }
}

impl Review {
    pub fn new(home: Namespace, id: String, step: Step) -> Review {
        Review { home, id, step, qualifier: None }
    }

    pub fn create(draft: Draft) -> Review {
        let (home, _) = draft.txn.ops()[0].name();
        Review::new(home.clone(), String::new(), Step::Create(draft))
    }

    pub(super) fn draft(&self) -> Option<&Draft> {
        if let Step::Create(draft) | Step::Edit(draft) = &self.step { Some(draft) } else { None }
    }

    /// See [`Op::level`].
    pub(super) fn level(&self) -> Level {
        if self.step == Step::Withdraw {
            return Level::EVIDENCE;
        }
        let of_step = self.qualifier.as_ref().map_or(Level::REVIEWS, Qualifier::level);
        self.draft().map_or(of_step, |draft| draft.txn.level().max(of_step))
    }
}

impl From<Review> for Op {
    fn from(review: Review) -> Op {
        Op::Review(Box::new(review))
    }
}

impl ChangeRequest {
    /// The change request in a record, after a restore that may have stopped its timer.
    pub fn of(record: &Record, restored: Option<LogIndex>) -> ChangeRequest {
        let mut change: ChangeRequest = record.body();
        if let Some(attempt) = &mut change.rollout.attempt {
            attempt.plan.min_outcomes = change.rollout_terms.attempt_min_outcomes;
        }
        if change.timer.take_if(|timer| !timer.runs(restored)).is_some() {
            let notice = if change.state == ChangeState::Scheduled {
                change.state = ChangeState::Draft;
                "a backup was restored, which cancelled its schedule: publish it again"
            } else {
                "a backup was restored, so its deadline is suspended: confirm or revert it"
            };
            change.notice = Some(notice.to_owned());
        }
        change
    }

    /// Covers the operations, the recorded revisions, both times, the number of edits, and the stages.
    pub(super) fn digest_of(draft: &Draft, base: &[Option<Entry>], edits: u64, plan: Option<&RolloutPlan>) -> Digest {
        let revisions = Vec::from_iter(base.iter().map(|entry| entry.as_ref().map(|entry| entry.revision)));
        let covered = (&draft.txn, revisions, draft.publish_at, draft.confirm_within, edits);
        let bytes = plan.map_or_else(|| postcard::to_vec(&covered), |plan| postcard::to_vec(&(&covered, plan)));
        Digest::of("change", &bytes.expect("plain data into memory always encodes"))
    }

    /// Sets the number of outcomes of a draft with a new digest. The digest then covers it too.
    pub(super) fn ask_for_outcomes(&mut self, min_outcomes: u64) {
        self.rollout_terms = RolloutTerms { min_outcomes, ..RolloutTerms::default() };
        if min_outcomes > 0 {
            self.digest =
                Digest::of("change with outcomes", &[&self.digest.0[..], &min_outcomes.to_be_bytes()].concat());
        }
    }

    /// The principals whose approvals count under these policies.
    pub(crate) fn approvers_under(&self, policies: &Policies) -> impl Iterator<Item = &String> {
        let counts = |principal: &&String| policies.allow_self_approval() || !self.writers.contains(*principal);
        self.approvals.iter().map(|(principal, _)| principal).filter(counts)
    }

    /// The revisions that its entries must have for publishing.
    pub(super) fn recorded(&self) -> Vec<Compare> {
        let ops = self.draft.txn.ops().iter().zip(&self.base);
        let mut all = Vec::from_iter(ops.map(|(op, base)| compare(op, base.as_ref().map(|entry| entry.revision))));
        let changed = BTreeSet::from_iter(self.draft.txn.ops().iter().map(TxnOp::name));
        all.extend(self.draft.txn.compare().iter().filter(|it| !changed.contains(&(&it.namespace, &it.key))).cloned());
        all
    }

    /// Its operations with their derived labels. A revert restores exactly the labels that its entries had.
    pub fn ops_to_publish<V: View>(&self, view: &V) -> Result<Cow<'_, [TxnOp]>, V::Error> {
        self.with_labels(view, self.draft.txn.ops())
    }

    /// The same for a part of its operations. That must have all those of a namespace and of its ancestors.
    pub fn with_labels<'a, V: View>(&self, view: &V, ops: &'a [TxnOp]) -> Result<Cow<'a, [TxnOp]>, V::Error> {
        if self.reverts.is_some() {
            return Ok(Cow::Borrowed(ops));
        }
        super::nesting::derive_all(view, ops)
    }

    /// The operations that had an effect, each with the entry that it has replaced.
    fn effective(&self) -> impl Iterator<Item = (&TxnOp, &Option<Entry>)> {
        let all = self.draft.txn.ops().iter().zip(&self.base);
        all.filter(|(op, base)| base.is_some() || matches!(op, TxnOp::Set { .. }))
    }

    /// The revisions that its entries must have for a revert.
    pub fn left(&self) -> Vec<Compare> {
        let published = self.published.map(|(revision, _)| revision);
        self.effective().map(|(op, _)| compare(op, published.filter(|_| matches!(op, TxnOp::Set { .. })))).collect()
    }

    /// The operations that restore what it has replaced.
    pub fn undoing(&self) -> Vec<TxnOp> {
        let undo = |(op, base): (&TxnOp, &Option<Entry>)| {
            let (namespace, key) = (op.name().0.clone(), op.name().1.clone());
            let Some(Entry { content, .. }) = base.clone() else { return TxnOp::Delete { namespace, key } };
            // This also removes the labels that it has added.
            let content = Content { labels: Some(content.labels.unwrap_or_default()), ..content };
            TxnOp::Set { namespace, key, content }
        };
        self.effective().map(undo).collect()
    }
}

fn compare(op: &TxnOp, revision: Option<LogId>) -> Compare {
    Compare { namespace: op.name().0.clone(), key: op.name().1.clone(), revision }
}
