//! The pairs of features, steps of operators and faults that a swarm should bring together in one run.

use std::collections::BTreeSet;

use clap::ValueEnum;

use crate::schedule::{Feature, generate_with};

/// These many long runs have all kinds of steps and faults.
const SEEDS: u64 = 400;

pub fn name(one: &str, other: &str) -> String {
    format!("{} + {}", one.min(other), one.max(other))
}

/// All pairs but those of two faults. Those without a fault come first.
pub fn all() -> Vec<String> {
    let (mut steps, mut faults) = (BTreeSet::new(), BTreeSet::new());
    for schedule in (0..SEEDS).map(|seed| generate_with(seed, &[Feature::Long])) {
        steps.extend(schedule.groups.iter().flat_map(|plan| &plan.steps).map(|step| step.change.name()));
        for fault in schedule.faults.iter().filter(|fault| fault.what.damages().is_none()) {
            if fault.what.is_of_operator() { &mut steps } else { &mut faults }.insert(fault.what.name());
        }
    }
    let features =
        Vec::from_iter(Feature::value_variants().iter().filter(|it| **it < Feature::Groups).map(|it| it.name()));
    let planned = Vec::from_iter(features.iter().map(String::as_str).chain(steps));
    let among = planned.iter().enumerate().flat_map(|(n, one)| planned[n + 1..].iter().map(|other| name(one, other)));
    let with_damage = features.iter().map(|one| name(one, &Feature::Damage.name()));
    let with_faults = planned.iter().flat_map(|one| faults.iter().map(|fault| name(one, fault)));
    among.chain(with_damage).chain(with_faults).collect()
}
