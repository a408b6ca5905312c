//! Narrow topics. Each has the few routines that meet one special case of the manual, and repeats them many times.

mod entries;
mod reviews;

use rand::rngs::StdRng;

use super::conditions::KEYS_WITH_TIMERS;
use super::{Topic, single_node};
use crate::schedule::{Feature, Schedule, Share};

const QUICK_MS: u64 = 1_500;
const SLOW_MS: u64 = 6_000;

pub(super) fn all() -> impl Iterator<Item = &'static Topic> {
    entries::CASES.iter().chain(reviews::CASES)
}

const fn quick(name: &'static str, features: &'static [Feature], routines: &'static [&'static str]) -> Topic {
    Topic { name, features, routines, prepare: |schedule, rng| prepare(schedule, QUICK_MS, rng) }
}

/// A case with pauses, in which timers fire and stages pass.
const fn slow(name: &'static str, features: &'static [Feature], routines: &'static [&'static str]) -> Topic {
    Topic { name, features, routines, prepare: prepare_timers }
}

fn prepare(schedule: &mut Schedule, length_ms: u64, rng: &mut StdRng) {
    single_node::prepare(schedule, length_ms, rng);
    // A rule that no routine removes would refuse most steps.
    schedule.workload.mix.retain(|kind, _| kind != "setQuota" && kind != "setPolicy");
}

fn prepare_timers(schedule: &mut Schedule, rng: &mut StdRng) {
    prepare(schedule, SLOW_MS, rng);
    schedule.workload.keys = KEYS_WITH_TIMERS;
    schedule.workload.shares.insert(Share::Hurry, 30);
}
