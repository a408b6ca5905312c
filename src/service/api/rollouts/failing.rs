//! Which instances fail on published values, and since when. A canary that fails on an overlay aborts its rollout instead.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::collected::{CollectedReports, Processes};
use super::offer::Followed;
use super::report::{End, Report};
use super::status::Targets;
use crate::base::limits::limits;
use crate::base::{LogId, NodeId, WallTime};
use crate::model::{InstanceId, Namespace};

limits! {
    /// A process that has lived for this long was not part of a crash loop.
    STABLE_AFTER: Duration = Duration::from_secs(60);
}

/// How `confman run` reports the death of its command.
const DIED: &str = "the command died: ";

/// The namespaces in which a node has the report of a rejection or a crash.
#[derive(Default)]
pub(in crate::api) struct Suspects {
    pub namespaces: BTreeSet<Namespace>,
    pub unreachable: BTreeSet<NodeId>,
    /// Whether the other nodes were not asked, because they may not know the request.
    pub is_of_one_node: bool,
}

/// The instances of a namespace that fail in the same way.
pub(in crate::api) struct Failure {
    pub kind: &'static str,
    pub message: String,
    pub symptom: Symptom,
}

/// What a failing instance tells about the cause. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct Symptom {
    pub followed: Followed,
    pub key: Option<String>,
    pub onset: Onset,
    /// The time of its last crash, unless it has rejected the current values. A later write may have mended them.
    pub crashed_at: Option<WallTime>,
    /// When its command first died, if that was on the newest values.
    pub died_at: Option<WallTime>,
    /// It has run well on all that was written before this time.
    pub proven_until: Option<WallTime>,
}

/// When an instance began to fail. Earlier variants are more exact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::api) enum Onset {
    /// The values at this revision were the last that it could use.
    After(LogId),
    /// It has failed while it ran the values at this revision.
    With(LogId),
    /// It has run no values since it started at this time.
    Since(WallTime),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Rejecting,
    Crashing,
}

struct Failing<'a> {
    report: &'a Report,
    symptom: Symptom,
}

pub(super) fn failures(collected: &CollectedReports, targets: &Targets, now: WallTime) -> Vec<Failure> {
    let all = Vec::from_iter(&collected.instances);
    let mut failures = Vec::new();
    for of_namespace in all.chunk_by(|(one, _), (other, _)| one.namespace == other.namespace) {
        let last_start =
            of_namespace.iter().flat_map(|(_, processes)| processes.running()).map(Report::started_ago).min();
        let good_by_rejection = good_by_rejection(of_namespace.iter().flat_map(|(_, processes)| processes.reports()));
        let mut instances = 0;
        let mut by_kind = BTreeMap::<Kind, Vec<Failing<'_>>>::new();
        for (key, processes) in of_namespace {
            let rejection = current_rejection(&key.id, processes, targets);
            let Some(report) = rejection.or_else(|| last_crash(processes, last_start)) else {
                instances += usize::from(processes.alive().next().is_some());
                continue;
            };
            let kind = if report.end == Some(End::Crash) { Kind::Crashing } else { Kind::Rejecting };
            let Series { first, good } = series(processes, report);
            // Its predecessor may have had another name.
            let good = good.or_else(|| good_by_rejection.get(&rejected_values(report)?).copied());
            let is_stable = is_crash(first) && first.applied.is_some() && first.lifetime() >= STABLE_AFTER.get();
            let ended_at = now.before(first.age);
            let symptom = Symptom {
                followed: report.followed.clone(),
                key: report.rejected.as_ref().and_then(|rejected| rejected.key.clone()),
                onset: good.map_or_else(|| onset(first, now), Onset::After),
                died_at: exit_status(first).map(|_| ended_at),
                proven_until: (is_stable && good.is_none()).then(|| ended_at.before(STABLE_AFTER.get())),
                crashed_at: rejection.is_none().then(|| now.before(report.age)),
            };
            instances += 1;
            by_kind.entry(kind).or_default().push(Failing { report, symptom });
        }
        failures.extend(by_kind.iter().map(|(kind, failing)| summarize(*kind, failing, instances)));
    }
    failures
}

/// The last report that rejects the current published values.
fn current_rejection<'a>(id: &InstanceId, processes: &'a Processes, targets: &Targets) -> Option<&'a Report> {
    let rejected = targets.judge(id, processes).rejected.filter(|rejected| rejected.rollout.is_none())?;
    let has_it = |report: &&Report| report.rejected.as_ref().is_some_and(|it| it.tag == rejected.tag);
    processes.reports().filter(has_it).min_by_key(|report| report.age)
}

/// The last crash, unless the instance has recovered. `last_start` is the age of the youngest process of its namespace.
fn last_crash(processes: &Processes, last_start: Option<Duration>) -> Option<&Report> {
    let last = processes.reports().filter(|report| is_crash(report)).min_by_key(|report| report.age)?;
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

fn is_crash(report: &Report) -> bool {
    let has_rejected_overlay = report.rejected.as_ref().is_some_and(|rejected| rejected.rollout.is_some());
    report.end == Some(End::Crash) && report.crashed_on().is_none() && !has_rejected_overlay
}

fn applied_tag(report: &Report) -> Option<&String> {
    report.applied.as_ref().map(|applied| &applied.tag)
}

fn applied_revision(report: &Report) -> Option<LogId> {
    report.applied.as_ref()?.revision
}

/// The processes of an instance that have failed one after the other.
struct Series<'a> {
    first: &'a Report,
    /// The last revision that worked before them.
    good: Option<LogId>,
}

fn series<'a>(processes: &'a Processes, last: &'a Report) -> Series<'a> {
    let mut earlier = Vec::from_iter(processes.reports().filter(|report| report.age > last.age));
    earlier.sort_by_key(|report| report.age);
    let mut first = last;
    for report in earlier {
        let was_stable = first.applied.is_some() && first.lifetime() >= STABLE_AFTER.get();
        if was_stable || last_good_revision(first).is_some() {
            break;
        }
        if is_crash(report) || rejected_values(report).is_some() {
            first = report;
        } else if report.applied.is_some() {
            // It may have read values that fail only at a start.
            let good = applied_revision(report).filter(|_| report.seen != first.seen);
            return Series { first, good };
        }
    }
    Series { first, good: last_good_revision(first) }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RejectedValues<'a> {
    followed: &'a Followed,
    tag: &'a str,
}

fn rejected_values(report: &Report) -> Option<RejectedValues<'_>> {
    let rejected = report.rejected.as_ref().filter(|rejected| rejected.rollout.is_none())?;
    Some(RejectedValues { followed: &report.followed, tag: &rejected.tag })
}

fn good_by_rejection<'a>(reports: impl Iterator<Item = &'a Report>) -> BTreeMap<RejectedValues<'a>, LogId> {
    reports.filter_map(|report| rejected_values(report).zip(last_good_revision(report))).collect()
}

fn exit_status(report: &Report) -> Option<&str> {
    report.rejected.as_ref()?.error.strip_prefix(DIED)
}

/// The revision that a failed process ran, unless those values may be at fault.
fn last_good_revision(report: &Report) -> Option<LogId> {
    let applied = report.applied.as_ref()?;
    let failed_on = report.rejected.as_ref().map(|rejected| &rejected.tag).or(report.seen.as_ref());
    let has_failed_on_others = failed_on.is_some_and(|tag| *tag != applied.tag);
    let was_killed = exit_status(report).is_some_and(|status| status.contains("SIGKILL") || status.contains("SIGTERM"));
    applied.revision.filter(|_| has_failed_on_others || was_killed || applied.time >= STABLE_AFTER.get())
}

/// For a process whose last good values are unknown.
fn onset(report: &Report, now: WallTime) -> Onset {
    match applied_revision(report) {
        Some(revision) => Onset::With(revision),
        None => Onset::Since(now.before(report.started_ago())),
    }
}

/// One instance stands for all: that with the newest evidence, and then with the most exact and earliest onset.
fn summarize(kind: Kind, failing: &[Failing<'_>], instances: usize) -> Failure {
    let best = failing.iter().min_by_key(|it| (it.symptom.crashed_at.map(Reverse), it.symptom.onset));
    let Failing { report, symptom } = best.expect("each kind has an instance");
    let (kind, verb) = match (kind, failing.len()) {
        (Kind::Rejecting, 1) => ("rejecting", "rejects its values"),
        (Kind::Rejecting, _) => ("rejecting", "reject their values"),
        (Kind::Crashing, 1) => ("crashing", "has crashed"),
        (Kind::Crashing, _) => ("crashing", "have crashed"),
    };
    let noun = if instances == 1 { "instance" } else { "instances" };
    let mut parts = vec![format!("{} of {instances} {noun} {verb}", failing.len())];
    parts.extend(symptom.key.clone());
    parts.extend(report.rejected.iter().map(|rejected| rejected.error.clone()).filter(|error| !error.is_empty()));
    Failure { kind, message: parts.join(": "), symptom: symptom.clone() }
}
