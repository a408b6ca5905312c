//! Variations of a schedule, for the search.

use std::collections::BTreeSet;

use clap::ValueEnum;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedMutRandom, IteratorRandom};

use super::generate::{fit, pick, with_features};
use super::{Fault, Feature, Schedule, When, dense, draw, rare, scene};

/// Including the steps of operators. More would make a long disaster of it.
const FAULTS_MAX: usize = 10;
/// Many changes would alter the cluster, and are dropped. So many are tried.
const ATTEMPTS_MAX: usize = 20;
/// A shrunk schedule may leave no time for another fault.
const DISTURBED_MS_MIN: u64 = 100;

/// A valid schedule that differs from `parent` in one to three things. Some of them are parts of `other`.
pub fn vary(parent: &Schedule, other: &Schedule, rng: &mut StdRng) -> Schedule {
    let mut varied = parent.clone();
    // Most discoveries come from the operations under faults.
    if parent.is_dense && !parent.is_brief && parent.fleets.is_none() && rng.random_ratio(4, 5) {
        varied.workload.pause_ms = 0;
        dense::make_brief(&mut varied, rng);
        fit(&mut varied);
    }
    for _ in (0..rng.random_range(1..=3)).filter(|_| parent.is_dense) {
        let mut next = varied.clone();
        change(&mut next, if other.is_dense { other } else { parent }, rng);
        fit(&mut next);
        if next.check().is_ok() && next.faults.len() <= FAULTS_MAX.max(parent.faults.len()) {
            varied = next;
        }
    }
    // With its seed, a run keeps its operations, and often its course up to the first difference.
    if varied == *parent || rng.random_bool(0.7) {
        varied.seed = rng.random::<u32>().into();
    }
    varied
}

/// A valid schedule with the nodes, groups, settings, features and scenes of `parent`. It has another seed, and differs
/// in up to three faults or parts of the workload, the network and the disks.
pub fn vary_in_cluster(parent: &Schedule, rng: &mut StdRng) -> Schedule {
    let mut varied = Schedule { seed: rng.random::<u32>().into(), ..parent.clone() };
    if parent.liveness.is_some() {
        return varied;
    }
    let features = features_of(parent);
    let mut other = with_features(rng.random::<u32>().into(), &features);
    if parent.groups.is_some() {
        // The splits name these namespaces.
        other.workload.namespaces = parent.workload.namespaces;
    }
    let mut wanted = rng.random_range(1..=3);
    for _ in 0..ATTEMPTS_MAX {
        let mut next = Schedule { disturbed_ms: varied.disturbed_ms.max(DISTURBED_MS_MIN), ..varied.clone() };
        change(&mut next, &other, rng);
        fit(&mut next);
        next.knobs = parent.knobs.clone();
        next.groups = parent.groups.clone();
        next.scenes = parent.scenes.clone();
        let has_room = next.faults.len() <= FAULTS_MAX.max(parent.faults.len());
        if next != varied && has_room && features_of(&next) == features && next.check().is_ok() {
            varied = next;
            wanted -= 1;
        }
        if wanted == 0 {
            break;
        }
    }
    varied
}

fn features_of(schedule: &Schedule) -> BTreeSet<Feature> {
    Feature::value_variants().iter().copied().filter(|feature| feature.is_in(schedule)).collect()
}

fn change(schedule: &mut Schedule, other: &Schedule, rng: &mut StdRng) {
    let is_free = |fault: &Fault| !fault.what.is_of_operator() && fault.what.damages().is_none();
    let any_fault = (0..schedule.faults.len()).filter(|n| is_free(&schedule.faults[*n])).choose(rng);
    let (workload, knobs) = (&mut schedule.workload, &mut schedule.knobs);
    match (rng.random_range(0..16), any_fault) {
        (0, Some(n)) => drop(schedule.faults.remove(n)),
        (1, Some(n)) => {
            let fault = &mut schedule.faults[n];
            fault.what = draw::any(rng, schedule.nodes).1;
            fault.for_ms = Some(if fault.what.is_instant() { 0 } else { rng.random_range(10..1_500) });
        }
        (2, _) if let Some(fault) = schedule.faults.choose_mut(rng) => match &mut fault.when {
            When::AtMs(at_ms) => *at_ms = rng.random_range(0..schedule.disturbed_ms),
            When::At(at) => at.nth = rng.random_range(1..=at.nth + 2),
        },
        (3, _) => {
            for Fault { when, for_ms, who, what, .. } in other.faults.iter().filter(|it| is_free(it)).cloned() {
                schedule.add_fault(when, for_ms.unwrap_or(1_000), who, what);
            }
        }
        (4, _) => *workload = other.workload.clone(),
        (5, _) => {
            workload.mix.extend(other.workload.mix.clone());
            workload.shares.extend(&other.workload.shares);
        }
        (6, _) => workload.mix.values_mut().filter(|_| rng.random_ratio(1, 5)).for_each(|it| *it = (*it * 5).min(500)),
        (7, _) => (knobs.limits, knobs.history) = (other.knobs.limits.clone(), other.knobs.history),
        (8, _) => (schedule.network, schedule.disk) = (other.network.clone(), other.disk.clone()),
        (9, _) if schedule.is_brief => knobs.settings = super::settings::draw(rng),
        (9, _) => {
            schedule.scenes.retain(|scene| scene.is_drill());
            schedule.scenes.extend(scene::draw(schedule, rng));
        }
        (10 | 11, _) => match *pick(rng, Feature::value_variants()) {
            feature if feature.is_in(schedule) => {}
            feature => feature.add_to(schedule, rng),
        },
        (12, _) => rare::replace_fault(schedule, rng),
        (13, _) => rare::add(schedule, rng),
        _ => dense::add_aimed(schedule, rng),
    }
}
