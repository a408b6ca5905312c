//! Chooses the first canaries of a stage.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::sha256;
use confman_core::model::{CANARIES_MAX, Canaries, Fate, Namespace, Stage, StageId};
use confman_core::wire::InstanceStatus;

use super::canaries::{Candidate, RolloutView};
use super::collected::{CollectedReports, Processes};
use super::refill::{JOB_MAX, SETTLED_AFTER};
use super::report::{End, InstanceKey};
use super::wave::Wave;

limits! {
    /// Clients poll every five seconds. An instance that has missed a poll may be dead, and is picked last.
    pub(super) PUNCTUAL_WITHIN: Duration = Duration::from_secs(8);
}

/// The instances of one namespace that have the labels of a stage.
#[derive(Default)]
struct Pool<'a> {
    /// The number of canaries of earlier stages.
    earlier: usize,
    others: Vec<&'a Candidate<'a>>,
}

/// Tells which instances have the labels that a stage has in their namespace.
pub(super) struct LabelFilter<'a> {
    rollout: &'a RolloutView,
    id: StageId,
    collected: &'a CollectedReports,
    stages: BTreeMap<Namespace, Option<Stage>>,
}

impl<'a> LabelFilter<'a> {
    pub fn new(rollout: &'a RolloutView, id: StageId, collected: &'a CollectedReports) -> LabelFilter<'a> {
        LabelFilter { rollout, id, collected, stages: BTreeMap::new() }
    }

    pub fn admits(&mut self, key: &InstanceKey, processes: &Processes) -> bool {
        let read = || self.rollout.stage_in(&key.namespace, self.id, self.collected);
        let stage = self.stages.entry(key.namespace.clone()).or_insert_with(read);
        stage.as_ref().is_some_and(|stage| processes.have_labels(&stage.labels))
    }
}

/// The new canaries of a stage. `None` if it would have none at all, not even earlier ones. With `is_patient`, also if
/// it needs outdated instances for its share: they may just be restarting (B12).
///
/// Canaries that have failed or are silent count towards the share. Otherwise a fatal value would move through the fleet.
pub(super) fn pick(
    rollout: &RolloutView,
    id: StageId,
    candidates: &[Candidate<'_>],
    collected: &CollectedReports,
    wave: &Wave,
    is_patient: bool,
) -> Option<Canaries> {
    let stage = rollout.plan.as_ref()?.stage(id)?;
    let placed = rollout.canaries().filter(|canary| canary.record.fate().is_none_or(Fate::is_failure));
    let earlier: Vec<_> = placed.map(|canary| canary.key).collect();
    let mut labels = LabelFilter::new(rollout, id, collected);
    let mut pools = BTreeMap::<&Namespace, Pool<'_>>::new();
    for key in &earlier {
        if labels.admits(key, collected.processes(key)) {
            pools.entry(&key.namespace).or_default().earlier += 1;
        }
    }
    let has_earlier = !pools.is_empty();
    for candidate in candidates {
        if !rollout.has_picked(candidate.key) && labels.admits(candidate.key, candidate.processes) {
            pools.entry(&candidate.key.namespace).or_default().others.push(candidate);
        }
    }

    let seed = id.rollout.to_string();
    let mut ranked = Vec::new();
    for (namespace, mut pool) in pools {
        let share = (pool.size() * usize::from(wave.percent(namespace, stage.percent))).div_ceil(100);
        pool.others.retain(|candidate| candidate.status != InstanceStatus::Outdated);
        if is_patient && pool.size() < share {
            return None;
        }
        pool.others.sort_by_cached_key(|candidate| {
            (drawbacks(candidate), sha256(&[seed.as_bytes(), candidate.key.id.name.as_bytes()]))
        });
        let ranks = pool.earlier..share;
        ranked.extend(ranks.zip(pool.others.into_iter().map(|candidate| candidate.key)));
    }

    // At the limit, each namespace gets its first canaries.
    ranked.sort();
    ranked.truncate(CANARIES_MAX.saturating_sub(earlier.len()));
    let mut canaries = Canaries::new();
    for (_, key) in ranked {
        canaries.entry(key.namespace.clone()).or_default().insert(key.id.clone(), None);
    }
    (has_earlier || !canaries.is_empty()).then_some(canaries)
}

/// The reasons to prefer another instance, the weightiest first. It would prove little (B8), or fail by itself (G4).
fn drawbacks(candidate: &Candidate<'_>) -> [bool; 6] {
    let processes = candidate.processes;
    let is_late = processes.newest().is_none_or(|report| report.age > PUNCTUAL_WITHIN.get());
    let crashes_anyway = processes.reports().any(|report| report.end == Some(End::Crash) && report.overlay().is_none());
    let age = processes.started_ago();
    let needs_restart = processes.restart_keys().next().is_some();
    [is_late, needs_restart, candidate.is_unchecked(), crashes_anyway, age < SETTLED_AFTER.get(), age < JOB_MAX.get()]
}

impl Pool<'_> {
    fn size(&self) -> usize {
        self.earlier + self.others.len()
    }
}
