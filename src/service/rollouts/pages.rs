//! The lists of instances and of canaries, as the API shows them.

use std::collections::BTreeSet;

use confman_core::base::WallTime;
use confman_core::base::limits::limits;
use confman_core::model::Fate;
use confman_core::wire::{Instance, InstanceStatus, Outcomes, Rejection, ReportingInstances};

use super::canaries::{Canary, Candidate, RolloutView};
use super::collected::{CollectedReports, Processes};
use super::examiner::{CanaryHealth, Examined, Examiner};
use super::history::Requests;
use super::published_failures::failing_requests;
use super::report::{End, InstanceKey};
use super::restarts::first_keys;
use super::status::{Targets, Verdict};
use super::takeover::has_made_way;

limits! {
    /// More processes with one name are probably not the workers of one host.
    WORKERS_MAX: usize = 8;
}

#[derive(Default)]
pub struct InstancePage {
    pub items: Vec<Instance>,
    /// The nodes whose reports are missing.
    pub unreachable: Vec<u64>,
    pub reporting: Option<ReportingInstances>,
    /// The key after which the next page begins, if there is one.
    pub next: Option<InstanceKey>,
}

/// What a page is made from.
pub(super) struct Listing<'a> {
    pub collected: &'a CollectedReports,
    pub targets: &'a Targets,
    pub limit: usize,
}

impl Listing<'_> {
    /// The first of the collected instances.
    pub fn instances(&self) -> InstancePage {
        self.page(self.collected.instances.iter().map(|(key, processes)| {
            let instance = show(key, processes, self.targets.judge(&key.id, processes));
            (key.clone(), instance)
        }))
    }

    /// The first of some canaries of a rollout, also those without reports.
    pub fn canaries(
        &self,
        rollout: &RolloutView,
        canaries: impl Iterator<Item = Canary>,
        now: WallTime,
    ) -> InstancePage {
        self.page(canaries.filter_map(|canary| {
            let attempt = rollout.attempt.as_ref()?;
            let processes = self.collected.processes(&canary.key);
            let Examined { canary, health, .. } = Examiner::new(attempt, now).examine(canary, processes);
            let verdict = match health {
                CanaryHealth::Retired(Fate::Rejected) => Verdict {
                    rejected: processes.rejection_of(attempt.progress.stage.rollout),
                    ..InstanceStatus::Rejected.into()
                },
                CanaryHealth::Away => InstanceStatus::Left.into(),
                CanaryHealth::Retired(fate) if fate.is_departure() && processes.running().next().is_none() => {
                    InstanceStatus::Left.into()
                }
                _ => self.targets.judge(&canary.key.id, processes),
            };
            let healthy = rollout.is_rolling.then_some(health == CanaryHealth::Healthy);
            let fate = canary.record.fate().map(|fate| fate.as_str().to_owned());
            let replaced = has_made_way(&canary.record);
            let instance = Instance { healthy, fate, replaced, ..show(&canary.key, processes, verdict) };
            Some((canary.key, instance))
        }))
    }

    fn page(&self, mut instances: impl Iterator<Item = (InstanceKey, Instance)>) -> InstancePage {
        let mut items = Vec::new();
        let mut last = None;
        for (key, instance) in instances.by_ref().take(self.limit) {
            items.push(instance);
            last = Some(key);
        }
        let unreachable = self.collected.unreachable.iter().map(|node| node.0).collect();
        InstancePage { items, unreachable, reporting: None, next: instances.next().and(last) }
    }
}

pub(super) fn summarize(rollout: &RolloutView, candidates: &[Candidate<'_>]) -> ReportingInstances {
    let principals: BTreeSet<_> = candidates.iter().map(|candidate| candidate.key.id.principal.clone()).collect();
    ReportingInstances {
        names: candidates.len() as u64,
        processes: candidates.iter().map(|candidate| candidate.processes.alive().count() as u64).sum(),
        principals: Vec::from_iter(principals),
        warnings: warnings(rollout, candidates),
    }
}

/// What a rollout would not see with these instances.
fn warnings(rollout: &RolloutView, candidates: &[Candidate<'_>]) -> Vec<String> {
    let mut warnings = Vec::new();
    let Some(plan) = &rollout.plan else { return warnings };
    for (number, stage) in (1..).zip(&plan.stages) {
        if !stage.labels.is_empty()
            && !candidates.iter().any(|candidate| candidate.processes.have_labels(&stage.labels))
        {
            let labels =
                stage.labels.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(",");
            warnings.push(format!("the labels {labels} of stage {number} match no instance"));
        }
    }
    let running = |candidate: &Candidate<'_>| candidate.processes.running().count();
    let all: usize = candidates.iter().map(running).sum();
    if let Some(largest) = candidates.iter().max_by_key(|candidate| running(candidate))
        && let count = running(largest)
        && (count > WORKERS_MAX.get() || (count > 2 && 2 * count > all))
    {
        warnings.push(format!(
            "{count} of {all} processes share the name {:?}, so they get the change at once. Set CONFMAN_INSTANCE to \
             tell them apart",
            largest.key.id.name
        ));
    }
    let unchecked = candidates.iter().filter(|candidate| candidate.is_unchecked()).count();
    if unchecked > 0 {
        warnings.push(format!(
            "{unchecked} of {} instances check nothing but that a file was written. Give them --health-url or --health",
            candidates.len()
        ));
    }
    warnings
}

fn show(key: &InstanceKey, processes: &Processes, verdict: Verdict<'_>) -> Instance {
    let newest = processes.newest();
    let alive = processes.alive().count();
    // An instance without a live process shows what it ran last.
    let fallback = if alive == 0 { newest } else { None };
    let applied = || processes.alive().chain(fallback).filter_map(|report| report.applied.as_ref());
    let requests: Requests = processes.alive().map(|report| report.details.requests).sum();
    Instance {
        namespace: key.namespace.to_string(),
        name: key.id.name.clone(),
        principal: key.id.principal.clone(),
        processes: alive as u64,
        status: verdict.status,
        revision: applied().filter_map(|running| running.revision).min().map(|revision| revision.to_string()),
        rollout: applied().find_map(|running| running.rollout).map(|rollout| rollout.to_string()),
        age_ms: newest.map(|report| report.age.as_millis() as u64),
        labels: newest.into_iter().flat_map(|report| report.labels.clone()).collect(),
        rejected: verdict.rejected.map(|rejected| Rejection {
            tag: rejected.tag.clone(),
            rollout: rejected.rollout.map(|rollout| rollout.to_string()),
            key: rejected.key.clone(),
            error: rejected.error.clone(),
        }),
        healthy: None,
        fate: None,
        replaced: false,
        crashed: fallback.is_some_and(|report| report.end == Some(End::Crash)),
        outcomes: (requests.total() > 0).then_some(Outcomes { ok: requests.ok, failed: requests.failed }),
        fails_requests: failing_requests(processes).is_some(),
        needs_restart: first_keys(processes.restart_keys()),
    }
}
