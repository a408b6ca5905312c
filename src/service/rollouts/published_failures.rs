//! Which instances fail on published values, and since when. A canary that fails on an overlay aborts its rollout instead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{NodeId, WallTime};
use confman_core::model::{InstanceId, Namespace};
use confman_core::wire::InstanceStatus;
use serde::{Deserialize, Serialize};

use super::collected::{CollectedReports, Processes};
use super::report::{End, InstanceKey, Report};
use super::status::Targets;
use super::symptom::{self, Evidence};

/// The namespaces in which a node has the report of a failure.
#[derive(Default)]
pub(crate) struct Suspects {
    pub namespaces: BTreeSet<Namespace>,
    pub unreachable: BTreeSet<NodeId>,
}

/// It is sent between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum FailureKind {
    Rejecting,
    Crashing,
    FailingRequests,
}

/// The instances of a namespace that fail in the same way.
pub(crate) struct Failure {
    pub failing: u64,
    /// The instances of the namespace that run the current values, and do not fail.
    pub healthy: u64,
    /// Those that fail or report.
    pub instances: u64,
    /// Whether they have crashed, and none of them has a process.
    pub is_down: bool,
    /// The key and the error of a rejection, if its report has them.
    pub details: Vec<String>,
    pub evidence: Evidence,
}

/// How an instance is on published values.
pub(super) enum Condition<'a> {
    /// It has the last report of the failure.
    Failing(FailureKind, &'a Report),
    Healthy,
    /// It reports, and does not run the current values yet. It may need a restart.
    Starting,
    Silent,
    /// It has said goodbye, or has crashed and has a successor.
    Gone,
}

pub(super) struct Assessed<'a> {
    pub key: &'a InstanceKey,
    pub processes: &'a Processes,
    pub condition: Condition<'a>,
}

/// The conditions of all instances, for each namespace.
pub(super) fn assess<'a>(collected: &'a CollectedReports, targets: &Targets) -> Vec<Vec<Assessed<'a>>> {
    let all: Vec<_> = collected.instances.iter().collect();
    let of_namespace = |instances: &[(&'a InstanceKey, &'a Processes)]| {
        let last_start = instances.iter().flat_map(|(_, processes)| processes.running()).map(Report::started_ago).min();
        let assess = |&(key, processes): &(&'a InstanceKey, &'a Processes)| Assessed {
            key,
            processes,
            condition: condition(&key.id, processes, targets, last_start),
        };
        instances.iter().map(assess).collect()
    };
    all.chunk_by(|(one, _), (other, _)| one.namespace == other.namespace).map(of_namespace).collect()
}

/// `last_start` is the age of the youngest process of its namespace.
fn condition<'a>(
    id: &InstanceId,
    processes: &'a Processes,
    targets: &Targets,
    last_start: Option<Duration>,
) -> Condition<'a> {
    if let Some(report) = current_rejection(id, processes, targets).or_else(|| last_crash(processes, last_start)) {
        let kind = if report.end == Some(End::Crash) { FailureKind::Crashing } else { FailureKind::Rejecting };
        return Condition::Failing(kind, report);
    }
    if let Some(report) = failing_requests(processes) {
        return Condition::Failing(FailureKind::FailingRequests, report);
    }
    match targets.judge(id, processes).status {
        InstanceStatus::Current => Condition::Healthy,
        _ if processes.alive().next().is_some() => Condition::Starting,
        _ if processes.newest().is_some_and(|report| report.end.is_some()) => Condition::Gone,
        _ => Condition::Silent,
    }
}

/// The process that has failed its requests for the longest time, if at least half of those with requests fail them.
pub(super) fn failing_requests(processes: &Processes) -> Option<&Report> {
    let serving: Vec<_> = processes.alive().filter(|report| report.details.requests.total() > 0).collect();
    let failing: Vec<_> =
        serving.iter().filter_map(|report| Some((report.course.failing_requests()?.lasted, *report))).collect();
    if 2 * failing.len() < serving.len() {
        return None;
    }
    failing.into_iter().max_by_key(|(lasted, _)| *lasted).map(|(_, report)| report)
}

/// The last report that rejects the current published values.
fn current_rejection<'a>(id: &InstanceId, processes: &'a Processes, targets: &Targets) -> Option<&'a Report> {
    let rejected = targets.judge(id, processes).rejected.filter(|rejected| rejected.rollout.is_none())?;
    let has_it = |report: &&Report| report.rejected.as_ref().is_some_and(|other| other.tag == rejected.tag);
    processes.reports().filter(has_it).min_by_key(|report| report.age)
}

/// The last crash, unless the instance has recovered.
fn last_crash(processes: &Processes, last_start: Option<Duration>) -> Option<&Report> {
    let last = processes.reports().filter(|report| report.is_crash_on_published()).min_by_key(|report| report.age)?;
    let is_failing = if processes.running().next().is_some() {
        // The next process of a crash loop proves nothing, unless it has other values.
        let has_same_values = |report: &Report| report.applied.is_none() || applied_tag(report) == applied_tag(last);
        processes.keep_crashing() && processes.running().all(has_same_values)
    } else {
        // Its successor may have another name.
        let is_replaced = !last.is_fresh() && last_start.is_some_and(|ago| ago < last.age);
        !is_replaced && !processes.have_left()
    };
    is_failing.then_some(last)
}

fn applied_tag(report: &Report) -> Option<&String> {
    report.applied.as_ref().map(|applied| &applied.tag)
}

pub(super) fn failures(collected: &CollectedReports, targets: &Targets, now: WallTime) -> Vec<Failure> {
    let mut failures = Vec::new();
    for instances in assess(collected, targets) {
        let count = |counts: fn(&Condition<'_>) -> bool| {
            instances.iter().filter(|instance| counts(&instance.condition)).count()
        };
        let healthy = count(|condition| matches!(condition, Condition::Healthy)) as u64;
        let present = count(|condition| !matches!(condition, Condition::Silent | Condition::Gone)) as u64;
        let neighbours = symptom::Neighbours::of(&instances);
        let mut by_kind = BTreeMap::<FailureKind, Vec<(Evidence, &Report)>>::new();
        for instance in &instances {
            if let Condition::Failing(kind, report) = instance.condition {
                let mut evidence = Evidence::of(kind, report, instance.processes, &neighbours, now);
                if current_rejection(&instance.key.id, instance.processes, targets).is_some() {
                    evidence.crashed_at = None;
                }
                by_kind.entry(kind).or_default().push((evidence, report));
            }
        }
        let restarts = |instance: &Assessed<'_>| {
            matches!(instance.condition, Condition::Failing(FailureKind::Crashing, _))
                && instance.processes.running().next().is_some()
        };
        for (kind, all) in by_kind {
            let failing = all.len() as u64;
            let (mut evidence, report) = typical(all);
            // An instance without good values of its own may be a broken host.
            evidence.is_refuted = if evidence.knows_good_values() { healthy > failing } else { healthy > 0 };
            // It does not run the published values, so its failure says nothing about their writes.
            evidence.is_refuted |= report.needs_restart();
            let rejected = report.rejected.iter().filter(|_| evidence.kind != FailureKind::FailingRequests);
            let details = rejected
                .flat_map(|rejection| rejection.key.iter().chain([&rejection.error]))
                .filter(|text| !text.is_empty());
            failures.push(Failure {
                failing,
                healthy,
                instances: present,
                is_down: kind == FailureKind::Crashing && !instances.iter().any(restarts),
                details: details.cloned().collect(),
                evidence,
            });
        }
    }
    failures
}

/// One instance stands for all. It is the median in time, so that a host that was broken before does not decide.
fn typical(mut all: Vec<(Evidence, &Report)>) -> (Evidence, &Report) {
    // A write mends only the crashes before it.
    let crashed_at = all.iter().map(|(evidence, _)| evidence.crashed_at).collect::<Option<Vec<_>>>();
    if all.iter().any(|(evidence, _)| evidence.knows_good_values()) {
        all.retain(|(evidence, _)| evidence.knows_good_values());
    }
    all.sort_by_key(|(evidence, _)| evidence.since);
    let (evidence, report) = all.swap_remove((all.len() - 1) / 2);
    (Evidence { crashed_at: crashed_at.and_then(|times| times.into_iter().max()), ..evidence }, report)
}
