//! Whether an instance runs the values that it should.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::model::InstanceId;
use confman_core::wire::InstanceStatus;

use super::collected::{CollectedReports, Processes};
use super::offer::{Audience, Followed};
use super::report::{End, Rejected, Report};

/// What the processes of each selection should run.
#[derive(Default)]
pub(super) struct Targets {
    /// It has a target for each of [`Targets::needed_for`].
    pub by_selection: BTreeMap<Followed, Target>,
}

pub(super) struct Target {
    pub published_version: String,
    pub for_canaries: Option<CanaryTarget>,
}

/// The instances that get an overlay, and the version of their entries.
pub(super) struct CanaryTarget {
    pub audience: Arc<Audience>,
    pub version: String,
}

/// The status of an instance or a process, with the rejection that has caused it.
#[derive(Clone, Copy)]
pub(super) struct Verdict<'a> {
    pub status: InstanceStatus,
    pub rejected: Option<&'a Rejected>,
    /// Whether it is outdated although it has got all its values.
    pub needs_only_restart: bool,
}

impl From<InstanceStatus> for Verdict<'_> {
    fn from(status: InstanceStatus) -> Self {
        Verdict { status, rejected: None, needs_only_restart: false }
    }
}

impl Targets {
    /// The selections of all reports that can decide a status.
    pub fn needed_for(collected: &CollectedReports) -> BTreeSet<&Followed> {
        let reports = collected.instances.values().flat_map(Processes::reports);
        reports.filter(|report| report.is_fresh() || report.has_crashed()).map(|report| &report.followed).collect()
    }

    /// Judges one of the collected instances.
    pub fn judge<'p>(&self, id: &InstanceId, processes: &'p Processes) -> Verdict<'p> {
        let judge_process = |report: &'p Report| self.by_selection[&report.followed].judge(id, report);
        let worst_alive =
            processes.alive().map(judge_process).max_by_key(|verdict| (verdict.status, !verdict.needs_only_restart));
        match worst_alive {
            // The successor of a crashed process has shown that the values work.
            Some(verdict) if verdict.status == InstanceStatus::Current => verdict,
            None if processes.have_left() => InstanceStatus::Left.into(),
            _ => {
                let crashed = processes.reports().filter(|report| report.has_crashed());
                let rejection = crashed.map(judge_process).find(|verdict| verdict.rejected.is_some());
                rejection.or(worst_alive).unwrap_or(InstanceStatus::Silent.into())
            }
        }
    }
}

impl Target {
    fn judge<'p>(&self, id: &InstanceId, report: &'p Report) -> Verdict<'p> {
        let rollout = self.for_canaries.as_ref().and_then(|target| target.audience.rollout_for(id));
        let version = match &self.for_canaries {
            Some(target) if rollout.is_some() => &target.version,
            _ => &self.published_version,
        };
        if let Some(rejected) = &report.rejected
            && (rejected.tag.starts_with(version) || (rollout.is_some() && rejected.rollout == rollout))
        {
            Verdict { rejected: Some(rejected), ..InstanceStatus::Rejected.into() }
        } else if report.applied.as_ref().is_some_and(|applied| applied.tag.starts_with(version)) {
            match report.needs_restart() {
                true => Verdict { needs_only_restart: true, ..InstanceStatus::Outdated.into() },
                false => InstanceStatus::Current.into(),
            }
        } else {
            InstanceStatus::Outdated.into()
        }
    }
}

/// The status of a process by the last response that it got, for metrics. `None` if it no longer counts.
pub(super) fn by_last_response(report: &Report) -> Option<InstanceStatus> {
    let is_seen = |tag: &String| report.seen.as_ref() == Some(tag);
    let has_rejected = report.rejected.as_ref().is_some_and(|rejected| is_seen(&rejected.tag));
    let has_applied = report.applied.as_ref().is_some_and(|applied| is_seen(&applied.tag));
    match report.end {
        None | Some(End::Crash) if has_rejected => Some(InstanceStatus::Rejected),
        None if has_applied && !report.needs_restart() => Some(InstanceStatus::Current),
        None => Some(InstanceStatus::Outdated),
        Some(_) => None,
    }
}
