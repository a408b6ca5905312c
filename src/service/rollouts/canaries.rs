//! The canaries of a change request, and the instances that can become canaries.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::WallTime;
use confman_core::model::{
    CanaryRecord, CanaryRecords, InstanceId, Key, Namespace, RolloutAttempt, RolloutPlan, Stage, StageId,
};
use confman_core::wire::InstanceStatus;
use serde::{Deserialize, Serialize};

use super::collected::{CollectedReports, Processes};
use super::offer::Followed;
use super::report::InstanceKey;
use super::status::Targets;
use super::turnover::is_between_workers;

/// A change request without its values. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RolloutView {
    pub home: Namespace,
    pub id: String,
    /// The plan by which the change rolls, or would roll.
    pub plan: Option<RolloutPlan>,
    pub attempt: Option<RolloutAttempt>,
    pub is_rolling: bool,
    pub is_stale: bool,
    /// The namespaces that a pending change reaches, each with the principals of its policies.
    pub reached: BTreeMap<Namespace, BTreeSet<String>>,
    /// A notice may name an instance or a key only if the change has a single namespace.
    pub only: Option<OnlyNamespace>,
    /// `GetBoundRollout` encodes this field.
    #[serde(skip)]
    pub records: CanaryRecords,
    /// Those of `reached` that require stages. `GetBoundRollout` encodes this field.
    #[serde(skip)]
    pub bound: BTreeMap<Namespace, Binding>,
    /// Whether the current stage is in its second wave. Only the leader needs it, which reads its own state.
    #[serde(skip)]
    pub is_widened: bool,
    /// Those of `bound` in which an instance that checks nothing is no evidence. `None` below format level 7, which has
    /// no objections. `GetCheckedRollout` encodes this field.
    #[serde(skip)]
    pub checked: Option<BTreeSet<Namespace>>,
}

/// What a namespace that requires stages asks of a rollout. It is sent between nodes.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Binding {
    /// Whether it inherits the change, and has a policy that the plan does not come from.
    pub has_own_policy: bool,
    pub min_outcomes: u64,
}

/// The single namespace of a change request, and the keys that it changes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct OnlyNamespace {
    pub namespace: Namespace,
    pub keys: BTreeSet<Key>,
}

/// An instance that reports, and whose principal is allowed.
pub(super) struct Candidate<'a> {
    pub key: &'a InstanceKey,
    pub processes: &'a Processes,
    /// An instance that needs only a restart counts as current here. Its stage asks for that restart.
    pub status: InstanceStatus,
}

/// What the state says about the selections that instances follow.
pub(super) struct Eligibility {
    pub targets: Targets,
    /// The selections whose entries the change would change.
    pub affected: BTreeSet<Followed>,
}

/// An instance that was picked.
pub(super) struct Canary {
    pub key: InstanceKey,
    /// When the leader recorded its goodbye.
    pub left_at: Option<WallTime>,
    pub record: CanaryRecord,
}

impl RolloutView {
    /// The namespaces whose instances matter.
    pub(super) fn namespaces(&self) -> BTreeSet<Namespace> {
        let with_canaries = self.attempt.iter().flat_map(|attempt| attempt.canaries.keys());
        self.reached.keys().chain(with_canaries).cloned().collect()
    }

    /// The canaries of the last attempt, in the order of their keys.
    pub(super) fn canaries(&self) -> impl Iterator<Item = Canary> {
        let namespaces = self.attempt.iter().flat_map(|attempt| attempt.canaries.keys());
        namespaces.flat_map(|namespace| self.canaries_of(namespace))
    }

    pub(super) fn canaries_of(&self, namespace: &Namespace) -> impl Iterator<Item = Canary> {
        let canaries = self.attempt.as_ref().and_then(|attempt| attempt.canaries.get(namespace));
        canaries.into_iter().flatten().map(|(id, left_at)| {
            let key = InstanceKey { namespace: namespace.clone(), id: id.clone() };
            Canary { record: self.record(&key), key, left_at: *left_at }
        })
    }

    pub(super) fn record(&self, key: &InstanceKey) -> CanaryRecord {
        self.records.get(&key.namespace).and_then(|records| records.get(&key.id)).copied().unwrap_or_default()
    }

    /// Whether an instance is or was a canary of the last attempt.
    pub(super) fn has_picked(&self, key: &InstanceKey) -> bool {
        let canaries = self.attempt.as_ref().and_then(|attempt| attempt.canaries.get(&key.namespace));
        canaries.is_some_and(|canaries| canaries.contains_key(&key.id))
    }

    /// The instances that can be canaries if the change affects one of their selections.
    pub(super) fn candidates<'a>(&self, collected: &'a CollectedReports, targets: &Targets) -> Vec<Candidate<'a>> {
        let mut candidates = Vec::new();
        let mut crashing = Vec::new();
        for (key, processes) in collected.instances.iter().filter(|(key, _)| self.admits(key)) {
            let verdict = targets.judge(&key.id, processes);
            let status = if verdict.needs_only_restart { InstanceStatus::Current } else { verdict.status };
            if status < InstanceStatus::Silent {
                candidates.push(Candidate { key, processes, status });
            } else if status == InstanceStatus::Left && is_between_workers(processes) {
                candidates.push(Candidate { key, processes, status: InstanceStatus::Outdated });
            } else if status == InstanceStatus::Silent && processes.keep_crashing() {
                crashing.push(Candidate { key, processes, status: InstanceStatus::Rejected });
            }
        }
        // If no instance can run the published values, the change may be their repair.
        if candidates.is_empty() { crashing } else { candidates }
    }

    /// A stage as it applies to one namespace. Labels must not leave one that requires stages without canaries: if none
    /// of its instances has them, they do not count there. Under the policy of the plan, another stage may be meant for it.
    pub(super) fn stage_in(&self, namespace: &Namespace, id: StageId, collected: &CollectedReports) -> Option<Stage> {
        let plan = self.plan.as_ref()?;
        let mut stage = plan.stage(id)?.clone();
        let Some(binding) = self.bound.get(namespace) else { return Some(stage) };
        let has_instances = |stage: &Stage| {
            let first = InstanceKey { namespace: namespace.clone(), id: InstanceId::default() };
            let mut instances = collected.instances.range(first..).take_while(|(key, _)| key.namespace == *namespace);
            instances.any(|(key, processes)| self.admits(key) && processes.have_labels(&stage.labels))
        };
        let is_left_out = match binding.has_own_policy {
            true => !has_instances(&stage),
            false => plan.stage(id.next()).is_none() && !plan.stages.iter().any(has_instances),
        };
        if is_left_out {
            stage.labels.clear();
        }
        Some(stage)
    }

    /// A draft can narrow the principals of a policy, and cannot add any. A parent does not choose those of its child.
    pub(super) fn admits(&self, key: &InstanceKey) -> bool {
        let allows = |principals: &BTreeSet<String>| principals.is_empty() || principals.contains(&key.id.principal);
        self.reached.get(&key.namespace).is_some_and(allows)
            && self.principals_of_plan(&key.namespace).is_none_or(allows)
    }

    /// Whether the change request or a policy says whose instances can be canaries in a namespace.
    pub(super) fn names_principals(&self, namespace: &Namespace) -> bool {
        let mut named = self.reached.get(namespace).into_iter().chain(self.principals_of_plan(namespace));
        named.any(|principals| !principals.is_empty())
    }

    fn principals_of_plan(&self, namespace: &Namespace) -> Option<&BTreeSet<String>> {
        if self.bound.get(namespace).is_some_and(|binding| binding.has_own_policy) {
            return None;
        }
        self.plan.as_ref().map(|plan| &plan.principals)
    }

    /// Whether the health of an instance can pass a stage. If no stage has a time, a person judges the canaries.
    pub(super) fn is_evidence(&self, candidate: &Candidate<'_>) -> bool {
        let needs_check = self.checked.as_ref().is_some_and(|checked| checked.contains(&candidate.key.namespace));
        let passes_by_itself = self.plan.iter().flat_map(|plan| &plan.stages).any(|stage| stage.bake.is_some());
        !(needs_check && passes_by_itself && candidate.is_unchecked())
    }
}

impl Eligibility {
    /// The instances of allowed principals to which the change would give other entries.
    pub fn affected<'a>(&self, rollout: &RolloutView, collected: &'a CollectedReports) -> Vec<Candidate<'a>> {
        let mut candidates = rollout.candidates(collected, &self.targets);
        candidates.retain(|candidate| candidate.selections().any(|followed| self.affected.contains(followed)));
        candidates
    }
}

impl Candidate<'_> {
    /// Whether its processes check nothing but that they have written a file.
    pub fn is_unchecked(&self) -> bool {
        if self.processes.alive().next().is_none() {
            return self.processes.newest().is_some_and(|report| report.details.is_unchecked);
        }
        self.processes.alive().all(|report| report.details.is_unchecked)
    }

    /// The selections that its processes follow now.
    pub fn selections(&self) -> impl Iterator<Item = &Followed> {
        let is_between_workers = self.processes.have_left();
        let current = self
            .processes
            .reports()
            .filter(move |report| report.is_fresh() && (is_between_workers || !report.is_goodbye()));
        current.map(|report| &report.followed)
    }
}
