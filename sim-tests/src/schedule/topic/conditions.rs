//! The settings and the faults of topics.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::schedule::generate::pick;
use crate::schedule::{
    Application, At, FollowerWrites, GroupChange, GroupStep, History, Point, Rare, Scene, Schedule, Share, What, When,
    Who,
};

/// Enough for all operations of a run without faults.
const FAST_TOPIC_MS: u64 = 1_500;
/// Enough for timers, stages, the retries of hooks, and a wait for a leader.
const SLOW_TOPIC_MS: u64 = 4_000;
/// With so many keys, the entry of a timer stays as it is until that fires.
pub(super) const KEYS_WITH_TIMERS: u64 = 50;

/// Gives each client room for an entry of its own, and spends the time of the scenes on more steps.
pub(super) fn suit_routines(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.scenes.retain(|scene| matches!(scene, Scene::Blackout | Scene::Restore));
    if rng.random_ratio(2, 3) {
        // Most steps are to succeed, and to be cheap.
        remove_random_faults(schedule);
        schedule.knobs.history = History::default();
        schedule.knobs.snapshot_log_bytes = 32 << 10;
        schedule.knobs.limits.clear();
        let length_ms = schedule.disturbed_ms;
        schedule.move_times(|at_ms| at_ms * FAST_TOPIC_MS / length_ms);
        schedule.network.delay_us = (100, 1_500);
    }
    let workload = &mut schedule.workload;
    workload.clients = *pick(rng, &[2, 3, 4]);
    workload.with_library = workload.with_library.min(1);
    workload.watchers = workload.watchers.min(1);
    workload.calm_operations = 40 / workload.clients;
    workload.keys = *pick(rng, &[3, 5]);
    workload.namespaces = workload.namespaces.max(2);
    workload.value_bytes = workload.value_bytes.min(300);
    workload.first_parents = workload.mix.contains_key("setParents");
}

pub(super) fn nothing_more(_: &mut Schedule, _: &mut StdRng) {}

/// Other writes fit between the check of a request and its entry.
pub(super) fn slow_commits(schedule: &mut Schedule, _: &mut StdRng) {
    schedule.disk.sync_us = (2_000, 15_000);
}

/// Only an erasure removes anything from the logs, and that work often meets the faults.
pub(super) fn long_logs(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.knobs.snapshot_log_bytes = 4 << 20;
    schedule.knobs.segment_bytes = 64 << 10;
    schedule.knobs.log_entries_kept = 500;
    if rng.random_bool(0.5) {
        lower_limit(schedule, "node::shredder::LOOK_INTERVAL", 700);
    }
}

/// Stages need an instance, and each write wakes all of them.
pub(super) fn one_instance(schedule: &mut Schedule, _: &mut StdRng) {
    schedule.workload.applications = vec![Application::Feed];
}

pub(super) fn more_instances(schedule: &mut Schedule, _: &mut StdRng) {
    schedule.disturbed_ms = SLOW_TOPIC_MS;
    schedule.workload.applications.extend([Application::Feed; 2]);
}

/// Another node has to continue what the leader has begun.
fn new_leaders(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.disturbed_ms = SLOW_TOPIC_MS;
    for period_ms in [1_000..2_000, 2_500..3_500] {
        let what = any_outage(rng);
        schedule.add_fault(When::AtMs(rng.random_range(period_ms)), 700, Who::Leader, what);
    }
}

pub(super) fn timers_under_new_leaders(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.workload.keys = KEYS_WITH_TIMERS;
    new_leaders(schedule, rng);
}

pub(super) fn timers_with_instance(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.workload.keys = KEYS_WITH_TIMERS;
    schedule.disturbed_ms = schedule.disturbed_ms.max(SLOW_TOPIC_MS / 2);
    one_instance(schedule, rng);
}

/// One node hears its leader, and applies each entry seconds later.
pub(super) fn lagging_node(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.disturbed_ms = 3 * SLOW_TOPIC_MS;
    schedule.disk.sync_us = (8_000, 12_000);
    schedule.workload.patience_ms = 300;
    let slow = Who::Nodes(vec![rng.random_range(1..=schedule.nodes)]);
    let what = What::SlowSyncs { factor: *pick(rng, &[150, 250, 400]) };
    schedule.add_fault(When::AtMs(200), schedule.disturbed_ms, slow, what);
}

/// As many clocks are wrong as can be without a majority, mostly half of them. Then the leader fails.
pub(super) fn wrong_clocks(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.disturbed_ms = SLOW_TOPIC_MS;
    let has_plans_for_nodes = schedule.spares > 0 || schedule.knobs.upgrade_after_ms.is_some();
    if !has_plans_for_nodes && rng.random_ratio(3, 4) {
        schedule.nodes = schedule.nodes.max(4);
    }
    let first = rng.random_range(1..=2);
    let wrong = Who::Nodes((first..first + schedule.nodes / 2).collect());
    let step = What::ClockStep { ms: *pick(rng, &[-45_000, 3_000, 45_000, 3_600_000]) };
    schedule.add_fault(When::AtMs(200), SLOW_TOPIC_MS, wrong, step);
    schedule.add_fault(When::AtMs(rng.random_range(1_500..3_000)), 700, Who::Leader, any_outage(rng));
}

pub(super) fn failing_receivers(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.workload.shares.insert(Share::FailingReceiver, *pick(rng, &[20, 50]));
    new_leaders(schedule, rng);
}

/// The leader fails during a forwarded write, and the others elect none, or one that fails too.
pub(super) fn lost_majority(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.disturbed_ms = SLOW_TOPIC_MS + 1_500;
    schedule.knobs.follower_writes = FollowerWrites::Forward;
    let workload = &mut schedule.workload;
    workload.clients = 8;
    workload.with_library = 3;
    workload.patience_ms = 2_500;
    workload.shares.insert(Share::IdempotencyKey, 90);
    let point = *pick(rng, &[Point::ForwardReceived, Point::BeforeForwardAnswer, Point::BeforeForwardAnswer]);
    let from_ms = rng.random_range(300..1_000);
    if rng.random_bool(0.5) {
        let when = When::At(At::first(Point::EntrySent, from_ms));
        return schedule.add_fault(when, SLOW_TOPIC_MS, Who::There, What::Rare(Rare::LostLeaders));
    }
    let when = When::At(At::first(point, from_ms));
    let outage = if rng.random_bool(0.5) { What::Crash } else { any_outage(rng) };
    schedule.add_fault(when.clone(), SLOW_TOPIC_MS, Who::There, outage);
    schedule.add_fault(when, SLOW_TOPIC_MS, Who::There, What::Bridge { holds: false });
}

/// Many appends are in flight and wait for a slow disk when the power fails.
pub(super) fn full_pipelines(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.network.delay_us = *pick(rng, &[(500, 8_000), (5_000, 20_000)]);
    schedule.disk.sync_us = *pick(rng, &[(200, 3_000), (2_000, 15_000)]);
    schedule.knobs.append_entries_max = *pick(rng, &[1, 2, 64]);
    // Each write comes with a crowd.
    schedule.workload.pause_ms = 150;
    schedule.workload.calm_operations = 0;
    lower_limit(schedule, "logBatchBytes", *pick(rng, &[1, 500]));
    lower_limit(schedule, "log::flusher::COMMITTED_DELAY", 1);
    let length_ms = schedule.disturbed_ms;
    let slow = Who::Nodes(vec![rng.random_range(1..=schedule.nodes)]);
    schedule.add_fault(When::AtMs(0), length_ms, slow, What::SlowSyncs { factor: 5 });
    for what in [any_outage(rng), What::PowerLoss] {
        let at = At::first(*pick(rng, Point::OF_REQUESTS), rng.random_range(length_ms / 4..length_ms));
        let who = pick(rng, &[Who::There, Who::Leader]).clone();
        schedule.add_fault(When::At(at), *pick(rng, &[10, 700]), who, what);
    }
}

/// A backup is in flight at the switch of the first or the second split.
pub(super) fn backups_during_splits(schedule: &mut Schedule, rng: &mut StdRng) {
    remove_random_faults(schedule);
    schedule.faults.retain(|fault| !matches!(fault.what, What::Restore { .. }));
    let second_ms = schedule.disturbed_ms / 2;
    let split = |at_ms, prefix: &str| GroupStep { at_ms, change: GroupChange::Split(prefix.to_owned()) };
    schedule.groups.get_or_insert_default().steps = vec![split(100, "b"), split(second_ms, "a")];
    schedule.workload.namespaces = 5;
    // A backup then spends most of its time on the wait for its moment.
    schedule.network.delay_us = (50, 200);
    schedule.disk.sync_us = (2_000, 15_000);
    schedule.workload.pause_ms = 200;
    schedule.workload.calm_operations = 0;
    schedule.scenes.clear();
    let at = At::first(Point::CopyBegan, *pick(rng, &[0, second_ms, second_ms, second_ms]));
    let from = Who::Nodes(vec![rng.random_range(1..=schedule.nodes)]);
    schedule.add_fault(When::At(at), 5_000, from, What::Restore { power_losses: 0, across_switch: true });
}

fn any_outage(rng: &mut StdRng) -> What {
    pick(rng, &[What::Crash, What::PowerLoss, What::Pause, What::Cut { holds: false, clients: false }]).clone()
}

fn remove_random_faults(schedule: &mut Schedule) {
    schedule.faults.retain(|fault| fault.what.is_of_operator() || fault.what.damages().is_some());
    // Only a rare outcome needs a shorter one.
    schedule.knobs.write_timeout_ms = None;
}

fn lower_limit(schedule: &mut Schedule, name: &str, limit: usize) {
    schedule.knobs.limits.insert(name.to_owned(), limit);
}
