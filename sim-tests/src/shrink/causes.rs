//! The first candidates for a wrong response: only the operations on which the model says that it depends.

use super::Failure;
use super::simpler::with_operations;
use crate::schedule::{Operation, Schedule};
use crate::workload::is_executed_plan;

/// The smallest first. Each comes without faults, and with them.
pub fn slices(schedule: &Schedule, Failure { causes, at_ms, .. }: &Failure) -> Vec<Schedule> {
    let Some(all) = schedule.workload.operations.as_ref().filter(|_| !causes.is_empty()) else { return Vec::new() };
    let own = all.iter().position(|it| Some(&it.id) == causes.last());
    let earlier =
        all.iter().enumerate().filter(|(n, it)| it.at_ms.map_or(own.is_none_or(|own| *n <= own), |at| at <= *at_ms));
    // The requests of a plan have IDs of their own.
    let is_cause = |it: &Operation| causes.contains(&it.id) || is_executed_plan(&it.kind);
    // An earlier read can have filled a cache, or given its ETag.
    let is_near = |it: &Operation| is_cause(it) || own.is_some_and(|own| all[own].namespace == it.namespace);
    let tests: [&dyn Fn(&Operation) -> bool; 3] = [&is_cause, &is_near, &|_| true];
    let slices =
        tests.map(|keeps| with_operations(schedule, earlier.clone().map(|it| it.1.clone()).filter(keeps).collect()));
    slices.into_iter().flat_map(|slice| [Schedule { faults: Vec::new(), ..slice.clone() }, slice]).collect()
}
