//! Schedules with splits and moves.

use rand::RngExt;
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};

use super::generate::pick;
use super::{At, Expect, Fault, NAMESPACES, Point, Schedule, Share, StoreLoss, What, When, Where, Who, Whose, draw};
use crate::seed::stream;

/// What an operator does with groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GroupPlan {
    /// Spare machines that are added as learners before the faults begin.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub learners: Vec<u64>,

    /// One after the other. Those that the faults prevent are done afterwards.
    pub steps: Vec<GroupStep>,
    /// Instead of faults: measures the writes per second before and after the steps, which must grow by this factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub speedup: Option<f64>,
}

/// A change, and the earliest time for it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GroupStep {
    pub at_ms: u64,
    pub change: GroupChange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum GroupChange {
    Split(String),
    SplitSlots(String),
    /// Begins a split, and tries to cancel it.
    Cancel(String),
    /// Moves the `nth` of the new groups, counted around, to the first `size` of these nodes that are members.
    Move {
        nth: usize,
        size: usize,
        to: Vec<u64>,
    },
}

impl GroupChange {
    pub fn name(&self) -> &'static str {
        match self {
            GroupChange::Split(_) | GroupChange::SplitSlots(_) => "group split",
            GroupChange::Cancel(_) => "split cancelled",
            GroupChange::Move { .. } => "group moved",
        }
    }
}

/// Adds splits, moves, and faults between their steps.
pub(super) fn add(schedule: &mut Schedule, is_long: bool) {
    let rng = &mut stream(schedule.seed, "schedule/groups");
    let is_large = is_long && rng.random_ratio(1, 200);
    let before = schedule.machines();
    let wanted = if is_large { 9 } else { *pick(rng, if is_long { &[3, 4, 5, 5, 6] } else { &[3, 4, 4, 4, 5] }) };
    schedule.spares += u64::saturating_sub(wanted, before);
    let mut changes = Vec::new();
    let splits = if is_large { 11 } else { *pick(rng, if is_long { &[1, 1, 2, 2, 3] } else { &[1, 1, 2] }) };
    // Only group 0 can be split, so longer prefixes come first.
    let mut longest_first = NAMESPACES;
    longest_first.sort_by_key(|namespace| std::cmp::Reverse(namespace.len()));
    for (nth, own) in longest_first.into_iter().enumerate().take(splits) {
        if rng.random_ratio(1, 8) && !is_large {
            changes.push(GroupChange::Cancel((*pick(rng, &NAMESPACES)).to_owned()));
        }
        changes.push(match rng.random_range(0..3) {
            _ if is_large => GroupChange::Split(own.to_owned()),
            0 => GroupChange::SplitSlots((*pick(rng, &["128-255", "0-40", "41-127", "0-255"])).to_owned()),
            _ => GroupChange::Split(
                (*pick(rng, &["a", "a", "a/x", "a/x", "a/x", "a/x", "a/xy", "b", "calm"])).to_owned(),
            ),
        });
        for _ in 0..if is_large { 1 } else { *pick(rng, if is_long { &[1, 1, 2, 3] } else { &[0, 0, 1, 1, 2] }) } {
            let mut to = Vec::from_iter(1..=schedule.machines());
            to.shuffle(rng);
            to.retain(|node| schedule.expect != Expect::DetectAndStop { node: *node });
            changes.push(GroupChange::Move { nth, size: if is_large { 3 } else { *pick(rng, &[3, 3, 3, 5]) }, to });
        }
    }
    let mut times = Vec::from_iter(changes.iter().map(|_| rng.random_range(500..schedule.disturbed_ms * 3 / 4)));
    times.sort_unstable();
    // These faults were drawn for a longer run. With all of them, few steps would happen before their end.
    let share = if is_long { *pick(rng, &[0.1, 0.3, 0.3, 0.7]) } else { 1.0 };
    let is_of_operator =
        |what: &What| what.changes_members() || matches!(what, What::Upgrade | What::PutBack | What::Restore { .. });
    let is_damage = |what: &What| matches!(what, What::FlippedBit { .. } | What::MisdirectedWrite { .. });
    schedule.faults.retain(|fault| is_of_operator(&fault.what) || is_damage(&fault.what) || rng.random_bool(share));
    for fault in &mut schedule.faults {
        match fault.what {
            // The upgrade comes early, so that its end can meet a split.
            What::Upgrade | What::PutBack => fault.when = When::AtMs(rng.random_range(0..2_000)),
            _ if is_of_operator(&fault.what) && rng.random_bool(0.5) => {
                fault.when = When::At(At {
                    point: *pick(rng, Point::OF_GROUPS),
                    node: Where::One(Whose::Any),
                    nth: 1,
                    from_ms: 0,
                    during: None,
                });
            }
            _ => {}
        }
    }
    let ids = schedule.faults.iter().map(|fault| fault.id + 1).max().unwrap_or(1)..;
    for id in ids.take(rng.random_range(0..=if is_long { 5 } else { 2 })) {
        let point = if rng.random_bool(0.8) {
            *pick(rng, Point::OF_GROUPS)
        } else {
            *pick(rng, &[Point::JointSent, Point::MembersSent])
        };
        let when = When::At(At {
            point,
            node: Where::One(Whose::Any),
            nth: rng.random_range(1..=if is_long { 6 } else { 3 }),
            from_ms: *pick(rng, &[0, times[times.len() / 2]]),
            during: None,
        });
        let what = match rng.random_range(0..8) {
            0 | 1 => What::Crash,
            2 | 3 => What::PowerLoss,
            4 => What::StoreLoss { how: *pick(rng, &[StoreLoss::OpensShort, StoreLoss::IsGone]) },
            5 => What::Pause,
            _ => What::Cut { holds: rng.random_bool(0.5), clients: false },
        };
        let may_be_all = !matches!(what, What::Cut { .. } | What::Pause);
        let who = if may_be_all && rng.random_bool(0.3) {
            Who::All
        } else {
            pick(rng, &[Who::There, Who::There, Who::Leader]).clone()
        };
        schedule.faults.push(Fault { id, when, for_ms: Some(draw::outage(rng).min(4_000)), who, what });
    }
    // Most checks of the past need all of it.
    if rng.random_bool(0.6) {
        schedule.knobs.history = super::History::default();
    }
    let workload = &mut schedule.workload;
    workload.namespaces = if is_large { NAMESPACES.len() } else { *pick(rng, &[2, 4, 6, 7]) };
    workload.keys = workload.keys.min(10);
    // Only sessions order the writes of different groups.
    workload.shares.entry(Share::Session).or_insert(60);
    let steps = times.into_iter().zip(changes).map(|(at_ms, change)| GroupStep { at_ms, change }).collect();
    schedule.groups = Some(GroupPlan { learners: (before + 1..=schedule.machines()).collect(), steps, speedup: None });
}
