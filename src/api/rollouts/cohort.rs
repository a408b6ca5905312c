//! The canaries of one namespace, and the instances that they are compared with.

use std::collections::BTreeMap;
use std::time::Duration;

use super::canaries::RolloutView;
use super::collected::{CollectedReports, Processes};
use super::health::{Examined, Examiner};
use super::report::InstanceKey;
use super::turnover::Turnover;
use crate::base::LogId;
use crate::model::{Endings, Namespace};

#[derive(Default)]
pub(super) struct Cohort<'a> {
    /// In the order of their keys.
    pub canaries: Vec<Examined<'a>>,
    /// The instances of the rollout's principals that were never picked.
    pub others: Vec<(&'a InstanceKey, &'a Processes)>,
}

pub(super) type Cohorts<'a> = BTreeMap<&'a Namespace, Cohort<'a>>;

/// Examines all canaries. Without `is_settled`, instances may be silent only because they are moving between nodes.
pub(super) fn examine<'a>(
    rollout: &'a RolloutView,
    collected: &'a CollectedReports,
    examiner: &Examiner<'a>,
    is_settled: bool,
) -> Cohorts<'a> {
    let mut cohorts = Cohorts::new();
    for (key, processes) in &collected.instances {
        if rollout.admits(key) && !rollout.has_picked(key) {
            cohorts.entry(&key.namespace).or_default().others.push((key, processes));
        }
    }
    for namespace in examiner.attempt.canaries.keys() {
        let cohort = cohorts.entry(namespace).or_default();
        let examiner = Examiner {
            habit_of_others: cohort.habit_of_others(examiner.rollout()),
            others_vanish: is_settled && cohort.others_vanish(examiner.ago(examiner.attempt.progress.since)),
            ..*examiner
        };
        for canary in rollout.canaries_of(namespace) {
            let processes = collected.processes(&canary.key);
            cohort.canaries.push(examiner.examine(canary, processes));
        }
    }
    cohorts
}

impl<'a> Cohort<'a> {
    pub fn canary(&self, key: &InstanceKey) -> Option<&Examined<'a>> {
        let position = self.canaries.binary_search_by(|examined| examined.canary.key.cmp(key)).ok()?;
        Some(&self.canaries[position])
    }

    /// The processes of each instance that is no canary.
    pub fn other_processes(&self) -> impl Iterator<Item = &'a Processes> {
        self.others.iter().map(|(_, processes)| *processes)
    }

    /// The median, so that one sick host excuses nothing.
    fn habit_of_others(&self, rollout: LogId) -> Endings {
        let present = self.other_processes().filter(|processes| processes.reports().any(|report| report.is_fresh()));
        let habits = Vec::from_iter(present.map(|processes| Turnover::of(processes).habit(processes, rollout)));
        let median = |of: fn(&Endings) -> u32| {
            let mut all = Vec::from_iter(habits.iter().map(of));
            all.sort_unstable();
            all.get(all.len().saturating_sub(1) / 2).copied().unwrap_or_default()
        };
        Endings { vanished: median(|habit| habit.vanished), restarted: median(|habit| habit.restarted) }
    }

    /// Whether half of the other instances that ran at the start of the stage have vanished.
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
