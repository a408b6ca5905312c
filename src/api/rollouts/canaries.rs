//! Which instances can be canaries of a change request, and whether a canary is healthy.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::collected::{CollectedReports, Processes};
use super::offer::Followed;
use super::report::{InstanceKey, Report, Running};
use super::status::Targets;
use crate::base::WallTime;
use crate::model::{Key, Namespace, RolloutAttempt, RolloutPlan};
use crate::wire::InstanceStatus;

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
    pub status: InstanceStatus,
}

/// An instance that was picked.
pub(super) struct Canary {
    pub key: InstanceKey,
    /// When the leader recorded its goodbye.
    pub left_at: Option<WallTime>,
}

/// What a canary proves about its stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Health {
    Healthy,
    /// The canary is silent, has crashed, or has not run the change for long enough.
    Unproven,
    Left,
    Rejects,
}

impl RolloutView {
    /// The namespaces whose instances matter.
    pub(super) fn namespaces(&self) -> BTreeSet<Namespace> {
        let with_canaries = self.attempt.iter().flat_map(|attempt| attempt.canaries.keys());
        self.reached.keys().chain(with_canaries).cloned().collect()
    }

    /// The canaries of the last attempt, in the order of their keys.
    pub(super) fn canaries(&self) -> impl Iterator<Item = Canary> {
        let by_namespace = self.attempt.iter().flat_map(|attempt| &attempt.canaries);
        by_namespace.flat_map(|(namespace, canaries)| {
            canaries.iter().map(|(id, left_at)| Canary {
                key: InstanceKey { namespace: namespace.clone(), id: id.clone() },
                left_at: *left_at,
            })
        })
    }

    /// The instances that can be canaries if the change affects one of their selections.
    pub(super) fn candidates<'a>(&self, collected: &'a CollectedReports, targets: &Targets<'_>) -> Vec<Candidate<'a>> {
        let mut candidates = Vec::new();
        for (key, processes) in collected.instances.iter().filter(|(key, _)| self.admits(key)) {
            let status = targets.judge(&key.id, processes).status;
            if status < InstanceStatus::Silent {
                candidates.push(Candidate { key, processes, status });
            }
        }
        candidates
    }

    /// A draft can narrow the principals of a policy, and cannot add any.
    fn admits(&self, key: &InstanceKey) -> bool {
        let allows = |principals: &BTreeSet<String>| principals.is_empty() || principals.contains(&key.id.principal);
        self.reached.get(&key.namespace).is_some_and(allows) && self.plan.iter().all(|plan| allows(&plan.principals))
    }
}

impl Candidate<'_> {
    /// The selections that its processes follow now.
    pub fn selections(&self) -> impl Iterator<Item = &Followed> {
        let current = self.processes.reports().filter(|report| report.is_fresh() && !report.is_goodbye());
        current.map(|report| &report.followed)
    }
}

impl Canary {
    /// `now` must not be later than the collection of the reports.
    pub fn health(&self, processes: &Processes, attempt: &RolloutAttempt, now: WallTime) -> Health {
        let progress = &attempt.progress;
        let rollout = progress.stage.rollout;
        let bake = attempt.plan.stage(progress.stage).and_then(|stage| stage.bake).unwrap_or(Duration::ZERO);
        let arrived_after = |report: &Report, time: WallTime| time.after(report.age) <= now;
        // The node that has heard the goodbye may be gone, and another one may have an older report.
        let has_returned = |at| processes.reports().any(|report| !report.is_goodbye() && arrived_after(report, at));
        let has_baked = |applied: &Running| applied.rollout == Some(rollout) && applied.time >= bake;
        let proves = |report: &Report| {
            report.applied.as_ref().is_some_and(has_baked) && arrived_after(report, progress.since.after(bake))
        };
        if processes.rejection_of(rollout).is_some() {
            Health::Rejects
        } else if processes.have_left() || self.left_at.is_some_and(|at| !has_returned(at)) {
            Health::Left
        } else if progress.is_picked && processes.alive().any(proves) {
            Health::Healthy
        } else {
            Health::Unproven
        }
    }
}
