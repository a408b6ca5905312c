//! A change request that reaches named instances first, stage by stage (ADR 006).
//!
//! While it rolls, it is scheduled, with a timer that never fires. So edits, rejections and restores end it as they end
//! any schedule. No entry is written until the last stage has passed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::inheritance::descendants_of;
use super::{
    CanaryRecords, ChangeRequest, ClosedChange, Draft, Fate, Namespace, Policies, Resource, ResourceId, ResourceKind,
    Timer, View,
};
use crate::base::{Level, LogId, WallTime};

/// The maximum number of canaries of a change request.
#[cfg(feature = "node")]
pub const CANARIES_MAX: usize = 10_000;
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(5 * 60);
/// The time of the timer of a rolling change request.
pub(super) const NEVER: WallTime = WallTime(u64::MAX);

/// How a change request is rolled out. That of a policy may lack stages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutPlan {
    pub stages: Vec<Stage>,
    /// How long a stage may take beyond its bake.
    pub timeout: Option<Duration>,
    /// The share of the canaries that need not be healthy.
    pub tolerate_percent: u8,
    /// Whose instances can be canaries. Empty for all.
    pub principals: BTreeSet<String>,
    /// The number of outcomes that each stage waits for. Policies and change requests store it beside the plan.
    #[serde(skip)]
    pub min_outcomes: u64,
}

/// The stages that bind a namespace.
#[cfg(feature = "node")]
pub struct RequiredPlan {
    /// Those of the policies that require them.
    pub prefixes: BTreeSet<Namespace>,
    pub plan: RolloutPlan,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stage {
    /// The share of the instances of each namespace.
    pub percent: u8,
    /// How long they must run the change. Without it, a person passes the stage.
    pub bake: Option<Duration>,
    /// The labels that they must have.
    pub labels: BTreeMap<String, String>,
}

/// An instance within its namespace. Its processes get the same values.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InstanceId {
    pub name: String,
    pub principal: String,
}

/// Instances by namespace, each with the time at which the leader has learnt of its goodbye.
pub type Canaries = BTreeMap<Namespace, BTreeMap<InstanceId, Option<WallTime>>>;

/// A stage of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StageId {
    /// The revision that has started the attempt.
    pub rollout: LogId,
    /// From 1.
    pub number: u32,
}

/// What happens to a rolling change request. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RolloutStep {
    /// A publisher passes the stage without evidence.
    Advance(StageId),
    /// A writer ends the attempt, with a reason.
    Abort(String),
    /// The leader adds the canaries of the stage. The clocks of a majority have passed the time.
    Pick(StageId, WallTime, Canaries),
    /// The leader passes the stage. It may already have picked the canaries of the next one.
    Pass(StageId, WallTime, Option<Canaries>),
    /// The leader records a later deadline, and the canaries that have left or returned.
    Amend(StageId, Option<WallTime>, Canaries),
    /// The leader ends the attempt. The readers of each namespace of the change request may see the reason.
    Fail(StageId, String),
    /// The leader records a later deadline, new canaries, and what it has found out about others.
    Revise(StageId, Option<WallTime>, CanaryRecords),
    /// Like `Fail`, with the last records of some canaries.
    FailWith(StageId, String, CanaryRecords),
    /// The leader adds the canaries that a stage with many namespaces has held back. Its time begins again.
    Widen(StageId, WallTime, Canaries),
}

/// What a change request stores about its rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// That of the draft.
    pub plan: Option<RolloutPlan>,
    /// Whether it was last published or scheduled without stages.
    pub is_skipped: bool,
    /// The last attempt. It remains after its end, until the draft is edited or published again.
    pub attempt: Option<RolloutAttempt>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutAttempt {
    /// With the defaults of the policies at its start.
    pub plan: RolloutPlan,
    pub started_at: WallTime,
    pub progress: Progress,
    pub canaries: Canaries,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    pub stage: StageId,
    /// Whether the stage has its canaries.
    pub is_picked: bool,
    /// When it got them, or else when it began.
    pub since: WallTime,
    pub deadline: Option<WallTime>,
}

/// What a reviewer sees of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutSummary {
    pub plan: RolloutPlan,
    /// Whether the stages are those of a policy.
    pub is_default: bool,
    /// Of the last attempt, with the number of its canaries.
    pub progress: Option<(Progress, usize)>,
    /// Whether a policy requires the stages of a pending change request. The summary is encoded as JSON.
    #[serde(default, skip_serializing_if = "super::codec::is_default")]
    pub is_required: bool,
    /// The number in the plan, whose encoding omits it.
    #[serde(default, skip_serializing_if = "super::codec::is_default")]
    pub min_outcomes: u64,
}

/// A small row for each namespace with canaries. Its revision changes when they do. Below format level 6, its
/// namespaces are those of the change request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryMark {
    pub change: String,
}

impl Resource for CanaryMark {
    const KIND: ResourceKind = ResourceKind { byte: 14, noun: "canaries", level: Level::TEAMS, ..ClosedChange::KIND };
}

impl CanaryMark {
    /// It moves with its change request.
    pub(super) fn id(namespace: &Namespace, change: &ResourceId) -> ResourceId {
        ResourceId { kind: CanaryMark::KIND.byte, name: format!("{namespace} {}", change.name), ..change.clone() }
    }

    /// The mark of a namespace, unless a restore has ended its rollout.
    #[cfg(feature = "node")]
    pub fn of<V: View>(view: &V, namespace: &Namespace) -> Result<Option<super::Record>, V::Error> {
        let all = view.resources_named(CanaryMark::KIND.byte, &format!("{namespace} "), usize::MAX)?;
        let is_own = |mark: &super::Record| mark.id.group(&view.registry().routes) == view.group();
        Ok(all.into_iter().find(|mark| Some(mark.revision.index) > view.restored() && is_own(mark)))
    }
}

impl RolloutPlan {
    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(TIMEOUT_DEFAULT)
    }

    pub fn stage(&self, id: StageId) -> Option<&Stage> {
        self.stages.get(id.number.checked_sub(1)? as usize)
    }

    /// The stages of the innermost policy above a namespace that has stages, and likewise the principals. Policies that
    /// require stages take precedence.
    pub fn of_policies<V: View>(view: &V, namespace: &Namespace) -> Result<RolloutPlan, V::Error> {
        Ok(RolloutPlan::of(&Policies::above(view, [namespace])?))
    }

    /// The same for the policies above one namespace.
    pub fn of(policies: &Policies) -> RolloutPlan {
        let mut plan = RolloutPlan::default();
        for inner in policies.0.values().filter_map(|(_, policy)| policy.plan()).chain(policies.required_plan()) {
            let principals = if inner.principals.is_empty() { &plan } else { &inner }.principals.clone();
            plan = RolloutPlan { principals, ..if inner.stages.is_empty() { plan } else { inner } };
        }
        plan
    }

    /// The plan that the policies above a namespace require.
    #[cfg(feature = "node")]
    pub fn required_in<V: View>(view: &V, namespace: &Namespace) -> Result<Option<RequiredPlan>, V::Error> {
        Ok(RolloutPlan::required_by(&Policies::above(view, [namespace])?))
    }

    /// The same for the policies above one namespace.
    #[cfg(feature = "node")]
    pub fn required_by(policies: &Policies) -> Option<RequiredPlan> {
        let prefixes = policies.requiring_stages().cloned().collect();
        policies.required_plan().map(|plan| RequiredPlan { prefixes, plan })
    }

    /// For the audit log.
    pub(super) fn describe(&self) -> String {
        let stage = |Stage { percent, bake, labels }: &Stage| {
            let labels = String::from_iter(labels.iter().map(|(name, value)| format!(":{name}={value}")));
            format!("{percent}%{}{labels}", bake.map(|bake| format!(":{bake:?}")).unwrap_or_default())
        };
        let stages = Vec::from_iter(self.stages.iter().map(stage)).join(" ");
        let principals = Vec::from_iter(self.principals.iter().map(String::as_str)).join(" ");
        let (timeout, tolerated) = (self.timeout(), self.tolerate_percent);
        format!(", rollout: [{stages}], timeout: {timeout:?}, toleratePercent: {tolerated}, principals: [{principals}]")
    }
}

impl StageId {
    pub fn next(self) -> StageId {
        StageId { number: self.number + 1, ..self }
    }
}

impl RolloutStep {
    pub(super) fn stage(&self) -> Option<StageId> {
        use RolloutStep::*;
        match self {
            Advance(stage) | Pick(stage, ..) | Pass(stage, ..) | Amend(stage, ..) | Fail(stage, _) => Some(*stage),
            Revise(stage, ..) | FailWith(stage, ..) | Widen(stage, ..) => Some(*stage),
            Abort(_) => None,
        }
    }

    pub(super) fn level(&self) -> Level {
        match self {
            RolloutStep::Widen(..) => Level::REPAIRS,
            _ if self.has_fate(|fate| fate == Fate::Replaced) => Level::REPAIRS,
            RolloutStep::Revise(..) | RolloutStep::FailWith(..) => Level::EVIDENCE,
            _ => Level::TEAMS,
        }
    }

    pub(super) fn is_of_leader(&self) -> bool {
        !matches!(self, RolloutStep::Advance(_) | RolloutStep::Abort(_))
    }

    pub(super) fn has_failed_canary(&self) -> bool {
        self.has_fate(Fate::is_failure)
    }

    fn has_fate(&self, is_wanted: impl Fn(Fate) -> bool) -> bool {
        let (RolloutStep::Revise(.., records) | RolloutStep::FailWith(.., records)) = self else { return false };
        records.values().flat_map(BTreeMap::values).any(|record| record.fate().is_some_and(&is_wanted))
    }

    /// Whether more instances get the values, so that all checks of publishing are repeated.
    pub fn spreads(&self) -> bool {
        matches!(self, RolloutStep::Advance(_) | RolloutStep::Pick(..) | RolloutStep::Pass(..) | RolloutStep::Widen(..))
    }
}

impl Rollout {
    /// The rollout of a new or edited draft.
    pub fn planned(plan: Option<RolloutPlan>) -> Rollout {
        Rollout { plan, ..Rollout::default() }
    }

    /// The plan by which a change request would roll now. A revert has none, unless it was found to be no repair.
    pub fn plan_for<V: View>(&self, view: &V, change: &ChangeRequest) -> Result<Option<RolloutPlan>, V::Error> {
        let changed = change.draft.changed();
        let required = Policies::above(view, &changed)?.required_plan();
        let is_required = required.is_some();
        // A revert is created with a plan only if its client has asked for default stages.
        let is_staged_revert = self.plan.is_some() && change.edits == 0;
        let is_exempt =
            if is_required { change.is_repairing_revert() } else { change.reverts.is_some() && !is_staged_revert };
        if is_exempt || view.level() < Level::TEAMS {
            return Ok(None);
        }
        let mut plan = required.or_else(|| self.plan.clone());
        let mut principals = Vec::new();
        for namespace in &changed {
            let mut default = RolloutPlan::of_policies(view, namespace)?;
            principals.push(std::mem::take(&mut default.principals));
            plan = plan.or(Some(default).filter(|default| !default.stages.is_empty()));
        }
        let Some(mut plan) = plan else { return Ok(None) };
        // The principals of one namespace must not keep another one from having canaries.
        if is_required && principals.iter().any(BTreeSet::is_empty) {
            plan.principals.clear();
        } else if is_required || plan.principals.is_empty() {
            plan.principals = principals.into_iter().flatten().collect();
        }
        plan.min_outcomes = plan.min_outcomes.max(change.rollout_terms.min_outcomes);
        Ok(Some(plan))
    }

    pub fn summary<V: View>(&self, view: &V, change: &ChangeRequest) -> Result<Option<RolloutSummary>, V::Error> {
        let plan = match &self.attempt {
            _ if self.is_skipped && change.state != super::ChangeState::Draft => None,
            _ if change.state.is_pending() && !change.is_rolling() => self.plan_for(view, change)?,
            attempt => attempt.as_ref().map(|attempt| attempt.plan.clone()),
        };
        let progress = self.attempt.as_ref().map(|attempt| (attempt.progress, attempt.count()));
        let Some(plan) = plan else { return Ok(None) };
        let is_required = change.state.is_pending() && Policies::above(view, &change.draft.changed())?.require_stages();
        let is_default = self.plan.as_ref().is_none_or(|own| own.stages != plan.stages);
        Ok(Some(RolloutSummary { min_outcomes: plan.min_outcomes, plan, is_default, progress, is_required }))
    }
}

impl RolloutAttempt {
    /// The time of the current stage.
    #[cfg(feature = "node")]
    pub fn bake(&self) -> Option<Duration> {
        self.plan.stage(self.progress.stage)?.bake
    }

    pub fn count(&self) -> usize {
        self.canaries.values().map(BTreeMap::len).sum()
    }
}

impl Progress {
    pub(super) fn new(plan: &RolloutPlan, stage: StageId, since: WallTime, is_picked: bool) -> Progress {
        let deadline = plan.stage(stage).and_then(|stage| stage.bake).map(|bake| since.after(bake + plan.timeout()));
        Progress { stage, is_picked, since, deadline }
    }
}

impl Timer {
    pub fn is_of_rollout(self) -> bool {
        self.due == NEVER
    }
}

impl ChangeRequest {
    pub fn is_rolling(&self) -> bool {
        self.timer.is_some_and(Timer::is_of_rollout)
    }

    /// Whether it is the draft of a revert that is a repair. An edit may have rebased it on later writes.
    pub fn is_repairing_revert(&self) -> bool {
        self.reverts.is_some() && self.edits == 0 && !self.rollout_terms.is_staged_revert
    }

    /// Whether one of its entries has changed since it was written, or one of its values was erased.
    #[cfg(feature = "node")]
    pub fn is_stale<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        let is_erased = |op: &super::TxnOp| matches!(op, super::TxnOp::Set { content, .. } if content.is_erased());
        Ok(self.draft.txn.ops().iter().any(is_erased) || !super::change_view::moved(view, self.recorded())?.is_empty())
    }
}

impl Draft {
    /// The namespaces that it changes, and their descendants.
    pub fn reached<V: View>(&self, view: &V) -> Result<BTreeSet<Namespace>, V::Error> {
        with_descendants(view, &self.changed())
    }
}

/// These namespaces, and all that inherit from them.
pub fn with_descendants<V: View>(view: &V, first: &BTreeSet<Namespace>) -> Result<BTreeSet<Namespace>, V::Error> {
    let mut all = first.clone();
    for namespace in first {
        all.append(&mut descendants_of(view, namespace)?);
    }
    Ok(all)
}
