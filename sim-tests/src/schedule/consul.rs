//! Schedules with clients of Consul's KV API.

use std::ops::Range;

use super::generate::pick;
use super::{GroupChange, GroupStep, Schedule, Share};
use crate::seed::stream;

/// All seeds with 16 digits and a leading 4 have these clients. The odd ones also have several Raft groups.
pub const CONSUL_SEEDS: Range<u64> = 4_000_000_000_000_000..5_000_000_000_000_000;

/// Of the seeds below those with 16 digits, those that end in 30 to 37 have them too.
pub(super) fn has_consul(seed: u64) -> bool {
    CONSUL_SEEDS.contains(&seed) || (seed < super::GROUP_SEEDS.start && (30..38).contains(&(seed % 100)))
}

/// Adds the clients, and to a run with groups a split through their tree.
pub(super) fn add(schedule: &mut Schedule) {
    let rng = &mut stream(schedule.seed, "schedule/consul");
    schedule.workload.shares.insert(Share::Cas, *pick(rng, &[30, 70]));
    if let Some(plan) = &mut schedule.groups {
        let at_ms = plan.steps.first().map_or(0, |step| step.at_ms);
        plan.steps.insert(0, GroupStep { at_ms, change: GroupChange::Split("kv/a".to_owned()) });
    }
}
