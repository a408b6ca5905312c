//! Schedules with parents and secrets.

use std::ops::Range;

use super::generate::pick;
use super::{Schedule, Share};
use crate::seed::stream;
use crate::workload::ENVIRONMENT_KINDS;

/// All seeds with 16 digits and a leading 3 have parents and secrets. The odd ones also have several Raft groups.
pub const ENVIRONMENT_SEEDS: Range<u64> = 3_000_000_000_000_000..4_000_000_000_000_000;

/// The percentages that a seed chooses from.
const SHARES: [(Share, &[u32]); 3] =
    [(Share::Effective, &[50, 90]), (Share::Sealed, &[5, 20, 50]), (Share::Masked, &[0, 10, 30])];

/// Of the other seeds, those that end in 57 to 99 have them too. Most of these also have reviews.
pub(super) fn has_environments(seed: u64) -> bool {
    ENVIRONMENT_SEEDS.contains(&seed) || (seed % 100 >= 57 && !super::REVIEW_SEEDS.contains(&seed))
}

/// Adds the kinds and options to the workload.
pub(super) fn add(schedule: &mut Schedule) {
    let (rng, workload) = (&mut stream(schedule.seed, "schedule/environments"), &mut schedule.workload);
    let scale = workload.mix.values().sum::<u32>().div_ceil(80);
    for (kind, weight, _) in ENVIRONMENT_KINDS {
        workload.mix.insert((*kind).to_owned(), weight * pick(rng, &[1, 1, 2]) * scale);
    }
    let shares = SHARES.map(|(share, choices)| (share, *pick(rng, choices)));
    workload.shares.extend(shares.into_iter().filter(|(_, percent)| *percent > 0));
    // Namespaces must have keys in common.
    (workload.namespaces, workload.keys) = (workload.namespaces.max(4), workload.keys.min(*pick(rng, &[3, 10, 50])));
    // The model does not know the smaller limit of secrets.
    workload.value_bytes = workload.value_bytes.min(200_000);
    workload.watchers = workload.watchers.max(2);
    // Without pauses, requests are cheap.
    workload.calm_operations = 300 / workload.clients;
    workload.calm_lag_ms = *pick(rng, &[0, 30, 30]);
    super::limits::add_those_of_features(rng, &mut schedule.knobs.limits);
}
