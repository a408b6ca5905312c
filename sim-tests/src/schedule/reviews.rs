//! Schedules with change requests, policies and hooks.

use std::ops::Range;

use rand::RngExt;

use super::generate::pick;
use super::{Fault, Schedule, Share, What, When, Who};
use crate::seed::stream;
use crate::workload::REVIEW_KINDS;

/// All seeds with 16 digits and a leading 2 have reviews. The odd ones also have several Raft groups.
pub const REVIEW_SEEDS: Range<u64> = 2_000_000_000_000_000..3_000_000_000_000_000;

/// The percentages that a seed chooses from.
const SHARES: [(Share, &[u32]); 5] = [
    (Share::Reviewed, &[10, 30, 60]),
    (Share::DryRun, &[0, 5, 20]),
    (Share::Override, &[0, 30, 80]),
    (Share::Timer, &[0, 30, 30, 70]),
    (Share::FailingReceiver, &[0, 20, 50]),
];
/// A seed never leaves out these kinds, because most others need them.
const BASIC: [&str; 3] = ["propose", "approve", "publish"];

/// Of the other seeds, those that end in 50 to 92 have reviews.
pub(super) fn has_reviews(seed: u64) -> bool {
    REVIEW_SEEDS.contains(&seed) || ((50..93).contains(&(seed % 100)) && !super::ENVIRONMENT_SEEDS.contains(&seed))
}

/// Adds the kinds and options to the workload, and faults that concern timers.
pub(super) fn add(schedule: &mut Schedule) {
    let (rng, workload) = (&mut stream(schedule.seed, "schedule/reviews"), &mut schedule.workload);
    // Together, they weigh about as much as all other kinds.
    let scale = workload.mix.values().sum::<u32>().div_ceil(60);
    for (kind, weight, _) in REVIEW_KINDS {
        let factor = *pick(rng, if BASIC.contains(kind) { &[1, 1, 2] } else { &[0, 1, 1, 1, 2] });
        workload.mix.extend((factor > 0).then(|| ((*kind).to_owned(), weight * factor * scale)));
    }
    let shares = SHARES.map(|(share, choices)| (share, *pick(rng, choices)));
    workload.shares.extend(shares.into_iter().filter(|(_, percent)| *percent > 0));
    // A change request takes several steps.
    workload.pause_ms = workload.pause_ms.min(400);

    let mut faults = Vec::new();
    if rng.random_ratio(1, 3) {
        faults.push((Who::Leader, What::ClockStep { ms: *pick(rng, &[-5_000, 5_000, 30_000, 3_600_000]) }));
    }
    if rng.random_ratio(1, 3) && !schedule.faults.iter().any(|fault| matches!(fault.what, What::Restore { .. })) {
        faults.push((Who::Nodes(vec![rng.random_range(1..=schedule.nodes)]), What::Restore { power_losses: 0 }));
    }
    for (who, what) in faults {
        let id = schedule.faults.iter().map(|fault| fault.id + 1).max().unwrap_or(1);
        let when = When::AtMs(rng.random_range(schedule.disturbed_ms / 4..schedule.disturbed_ms * 3 / 4));
        schedule.faults.push(Fault { id, when, for_ms: Some(rng.random_range(2_000..6_000)), who, what });
    }
}
