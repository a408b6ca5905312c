//! Whether a stage can do without the namespaces whose canaries have left.
//!
//! Among many namespaces, some job always ends. But a value can also make the instances of a service exit cleanly.

use confman_core::base::limits::limits;

use super::cohort::Cohorts;
use super::examiner::{Examined, Examiner};

limits! {
    /// A stage can do without this share of its canaries, whatever it tolerates (G4).
    LOST_PERCENT_MAX: usize = 25;
}

/// Chance explains no loss of a replacement if it would cause fewer than this many in a stage.
const EXPECTED_MIN: f64 = 0.01;

/// A namespace whose share cannot be filled.
pub(super) struct Loss {
    /// The number of canaries with which it has begun the stage.
    pub places: usize,
    /// The number that it still has.
    pub placed: usize,
    /// Whether the replacements have left too.
    pub is_exhausted: bool,
    /// Whether all instances from the start of the stage have gone.
    pub is_deserted: bool,
    /// Whether an instance has left that never had the change.
    pub has_jobs: bool,
}

/// How instances have come and gone during a stage, in all its namespaces.
#[derive(Default)]
pub(super) struct Churn {
    pub namespaces: usize,
    pub placed: usize,
    /// The canaries that have left.
    pub departed: usize,
    /// The other instances, and those of them that have gone.
    pub others: usize,
    pub others_gone: usize,
}

impl Churn {
    pub fn of(cohorts: &Cohorts<'_>, examiner: &Examiner<'_>) -> Churn {
        let progress = &examiner.attempt.progress;
        let stage_age = examiner.ago(progress.since);
        let has_departed = |examined: &&Examined<'_>| {
            examined
                .record
                .retirement
                .is_some_and(|retirement| retirement.fate.is_departure() && retirement.stage == progress.stage.number)
        };
        let mut churn = Churn::default();
        for cohort in cohorts.values() {
            churn.namespaces += usize::from(!cohort.canaries.is_empty());
            churn.placed += cohort.canaries.iter().filter(|examined| examined.has_place()).count();
            churn.departed += cohort.canaries.iter().filter(has_departed).count();
            for processes in
                cohort.other_processes().filter(|processes| processes.gone_for().is_none_or(|ago| ago <= stage_age))
            {
                churn.others += 1;
                churn.others_gone += usize::from(processes.gone_for().is_some());
            }
        }
        churn
    }

    /// Whether so few canaries have left that the stage has enough evidence without their replacements.
    pub fn is_slight(&self) -> bool {
        self.placed > 0 && 100 * self.departed <= LOST_PERCENT_MAX.get() * (self.placed + self.departed)
    }

    /// Keeps the losses that hold the stage up.
    pub fn unexplained(&self, mut losses: Vec<Loss>, tolerate_percent: u8) -> Vec<Loss> {
        let elsewhere = self.placed - losses.iter().map(|loss| loss.placed).sum::<usize>();
        let lost: usize = losses.iter().map(|loss| loss.places.max(1)).sum();
        let is_within = |count: usize, percent: usize| 100 * count <= percent * (elsewhere + lost);
        let is_small = lost == 1 || is_within(lost, LOST_PERCENT_MAX.get().max(tolerate_percent.into()));
        if lost > elsewhere || !is_small {
            return losses;
        }
        let is_chance = losses.iter().filter(|loss| loss.is_exhausted).count() <= self.exhausted_by_chance();
        let is_ordinary = |loss: &Loss| !loss.is_exhausted || is_chance || (loss.is_deserted && loss.has_jobs);
        losses.retain(|loss| loss.places > 1 || !is_ordinary(loss));
        if is_within(losses.iter().map(|loss| loss.places).sum(), tolerate_percent.into()) {
            losses.retain(|loss| !loss.is_deserted);
        }
        losses
    }

    /// In how many namespaces a canary and its replacement may both leave, at the rate of the other instances (G2).
    fn exhausted_by_chance(&self) -> usize {
        let rate = self.others_gone as f64 / self.others.max(1) as f64;
        let expected = self.namespaces as f64 * rate * rate;
        if expected < EXPECTED_MIN { 0 } else { 2 + (2.0 * expected) as usize }
    }
}
