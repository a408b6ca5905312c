//! The canaries of one namespace, and the instances that they are compared with.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::model::{Endings, Fate, Namespace, Retirement};

use super::canaries::{Canary, RolloutView};
use super::collected::{CollectedReports, Processes};
use super::examiner::{Examined, Examiner};
use super::refill::{JOB_MAX, SETTLED_AFTER};
use super::report::InstanceKey;
use super::turnover::Turnover;

#[derive(Default)]
pub(super) struct Cohort<'a> {
    /// In the order of their keys.
    pub canaries: Vec<Examined<'a>>,
    /// The instances of the rollout's principals that were never picked.
    pub others: Vec<(&'a InstanceKey, &'a Processes)>,
    /// See [`Examiner::expects_restarts`].
    pub expects_restarts: bool,
}

pub(super) type Cohorts<'a> = BTreeMap<&'a Namespace, Cohort<'a>>;

/// Examines all canaries.
pub(super) fn examine<'a>(
    rollout: &'a RolloutView,
    collected: &'a CollectedReports,
    examiner: &Examiner<'a>,
) -> Cohorts<'a> {
    let mut cohorts = Cohorts::new();
    for (key, processes) in &collected.instances {
        if rollout.admits(key) && !rollout.has_picked(key) {
            cohorts.entry(&key.namespace).or_default().others.push((key, processes));
        }
    }
    for namespace in examiner.attempt.canaries.keys() {
        let cohort = cohorts.entry(namespace).or_default();
        let canaries: Vec<_> =
            rollout.canaries_of(namespace).map(|canary| (collected.processes(&canary.key), canary)).collect();
        let mut baseline_of_others = cohort.baseline_of_others(examiner.rollout());
        // After a deployment, no instance has run for long enough to show the baseline of those that it has replaced
        // (G2, G5).
        for (_, left) in canaries.iter().filter(|(_, canary)| canary.record.fate().is_some_and(Fate::is_departure)) {
            baseline_of_others.vanished = baseline_of_others.vanished.max(left.record.baseline.vanished);
        }
        // In a stage of 100 %, only canaries can show a new instance what is usual (G5).
        let number = examiner.attempt.progress.stage.number;
        let records = canaries.iter().map(|(_, canary)| canary.record);
        let first_choice = records.filter(|record| record.retirement.is_none() && record.added_in != Some(number));
        baseline_of_others.vanished =
            baseline_of_others.vanished.max(median(first_choice.map(|record| record.baseline.vanished)));
        let examiner = Examiner {
            baseline_of_others,
            expects_restarts: canaries
                .iter()
                .any(|(processes, _)| processes.reports().any(|report| report.awaits_restart(examiner.rollout()))),
            is_silence_explained: cohort.explains_silence(&canaries, examiner),
            ..*examiner
        };
        for (processes, canary) in canaries {
            cohort.canaries.push(examiner.examine(canary, processes));
        }
        cohort.expects_restarts = examiner.expects_restarts;
    }
    cohorts
}

/// The lower one of an even number, and 0 of none.
fn median(rates: impl Iterator<Item = u32>) -> u32 {
    let mut all: Vec<_> = rates.collect();
    all.sort_unstable();
    all.get(all.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

impl<'a> Cohort<'a> {
    pub fn canary(&self, key: &InstanceKey) -> Option<&Examined<'a>> {
        let position = self.canaries.binary_search_by(|examined| examined.canary.key.cmp(key)).ok()?;
        Some(&self.canaries[position])
    }

    /// The processes of each instance that is not a canary.
    pub fn other_processes(&self) -> impl Iterator<Item = &'a Processes> {
        self.others.iter().map(|(_, processes)| *processes)
    }

    /// Whether a quarter of the other instances has lost a process without a report during the rollout. Then
    /// the hosts may have failed, and not the value.
    pub fn have_others_died(&self, examiner: &Examiner<'_>) -> bool {
        let rollout_age = examiner.ago(examiner.attempt.started_at);
        let has_died = |processes: &&Processes| {
            processes.reports().any(|report| report.has_vanished() && report.age <= rollout_age + report.wait())
        };
        let died = self.other_processes().filter(has_died).count();
        died > 0 && 4 * died >= self.others.len()
    }

    /// For a canary that is too young to have its own (G5). It is the median, so that one sick host excuses nothing.
    fn baseline_of_others(&self, rollout: LogId) -> Endings {
        let present = self.other_processes().filter(|processes| processes.reports().any(|report| report.is_fresh()));
        let baselines: Vec<_> = present.map(|processes| Turnover::of(processes).baseline(processes, rollout)).collect();
        let vanished = median(baselines.iter().map(|baseline| baseline.vanished));
        Endings { vanished, restarted: median(baselines.iter().map(|baseline| baseline.restarted)) }
    }

    /// Whether canaries may have gone silent for another reason than the change. Many programs say no goodbye.
    fn explains_silence(&self, canaries: &[(&Processes, Canary)], examiner: &Examiner<'_>) -> bool {
        let progress = &examiner.attempt.progress;
        let stage_age = examiner.ago(progress.since);
        let is_of_stage =
            |retirement: Retirement| retirement.fate.is_departure() && retirement.stage == progress.stage.number;
        let is_silent = |(processes, canary): &&(&Processes, Canary)| {
            let was_exposed = processes.exposed_ago(examiner.rollout()).is_some();
            processes.have_vanished() && was_exposed && canary.record.retirement.is_none_or(is_of_stage)
        };
        let silent = canaries.iter().filter(is_silent).count();
        if silent == 0 {
            return false;
        }
        let is_new = |processes: &&Processes| {
            processes.gone_for().is_none() && (SETTLED_AFTER.get()..stage_age).contains(&processes.started_ago())
        };
        let has_died_anyway = |processes: &&Processes| {
            processes.have_vanished()
                && processes.gone_for() < Some(stage_age + JOB_MAX.get())
                && processes.reports().all(|report| report.overlay().is_none())
        };
        let all = || self.other_processes().chain(canaries.iter().map(|(processes, _)| *processes));
        // A deployment starts as many instances as it ends (G2). They must show that the change was not the cause.
        let is_deployment = all().filter(is_new).count() >= silent;
        // Jobs end like this on published values too (G4).
        is_deployment || all().filter(has_died_anyway).count() > silent || self.others_vanish(stage_age)
    }

    /// Whether half of the other instances that ran at the start of the stage have vanished (G3).
    fn others_vanish(&self, stage_age: Duration) -> bool {
        let ran_then = |processes: &&Processes| {
            let was_running = processes.reports().any(|report| report.age <= stage_age + report.wait());
            was_running && processes.started_ago() >= stage_age
        };
        let all = self.other_processes().filter(ran_then).count();
        let vanished = self.other_processes().filter(ran_then).filter(|processes| processes.have_vanished()).count();
        vanished > 0 && 2 * vanished >= all
    }
}
