//! The checks that can follow the faults of a run. Most take seconds, so a dense run has only a few.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

/// `run/mod.rs` and `run/ending.rs` lead to the code of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Check {
    Responses,
    Watches,
    Reports,
    Sessions,
    ApiKeys,
    EmptyMember,
    Clocks,
    Handover,
    Quorum,
    LostLeader,
    Disks,
    Retention,
    Trial,
    Leftovers,
    /// Of a cluster with groups.
    Restore,
    /// Of idempotency keys, if a backup was restored.
    Expiry,
    Blackout,
    AtRest,
    Storage,
}

/// The checks of a dense run.
pub(super) fn draw(rng: &mut StdRng) -> BTreeSet<Check> {
    use Check::*;
    let by_percent: [(u32, &[Check]); 4] = [
        (50, &[Reports, Retention, Restore, Blackout]),
        (25, &[Trial, Disks]),
        (12, &[Leftovers, AtRest, Handover, Expiry]),
        (6, &[Responses, Watches, Sessions, ApiKeys, EmptyMember, Clocks, Quorum, LostLeader, Storage]),
    ];
    let all = by_percent.into_iter().flat_map(|(percent, checks)| checks.iter().map(move |check| (percent, *check)));
    all.filter(|(percent, _)| rng.random_ratio(*percent, 100)).map(|(_, check)| check).collect()
}
