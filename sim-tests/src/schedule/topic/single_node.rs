//! The conditions of walks and cases. On a single node, a step costs less than half as much as on three.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::host::net::NetSettings;
use crate::schedule::Feature::{Damage, Fleets, Members, Upgrade};
use crate::schedule::generate::pick;
use crate::schedule::{
    Application, FAST_PAUSE_MS, GroupChange, GroupStep, History, Schedule, Share, What, When, Who, limits,
};

/// A run whose other features need a cluster stays unchanged.
pub(super) fn prepare(schedule: &mut Schedule, length_ms: u64, rng: &mut StdRng) {
    let needs_cluster = [Members, Upgrade, Damage, Fleets].iter().any(|feature| feature.is_in(schedule));
    if !needs_cluster {
        use_single_node(schedule, length_ms, rng);
        hurry_clients(schedule, rng);
    }
}

/// One fast node, which restarts once in half of the runs. Low limits divide pages, scans and caches.
fn use_single_node(schedule: &mut Schedule, length_ms: u64, rng: &mut StdRng) {
    schedule.faults.clear();
    schedule.scenes.clear();
    schedule.nodes = 1;
    schedule.spares = 0;
    schedule.disturbed_ms = length_ms;
    schedule.network = NetSettings { delay_us: (50, 300), ..NetSettings::default() };
    schedule.disk.sync_us = (200, 3_000);
    let knobs = &mut schedule.knobs;
    knobs.silent_at_start = None;
    knobs.write_timeout_ms = None;
    knobs.segment_bytes = 64 << 10;
    knobs.snapshot_log_bytes = 64 << 10;
    knobs.limits = limits::draw_those_of_reads(rng);
    if rng.random_ratio(3, 4) {
        knobs.history = History::default();
    }
    if let Some(plan) = &mut schedule.groups {
        // No split cuts through inheritance.
        let prefixes: &[&str] = if schedule.workload.first_parents { &["a", "a", "b"] } else { &["a/xy"] };
        let prefix = (*pick(rng, prefixes)).to_owned();
        plan.learners.clear();
        plan.steps = vec![GroupStep { at_ms: rng.random_range(0..length_ms / 2), change: GroupChange::Split(prefix) }];
    }
    if rng.random_bool(0.5) {
        let when = When::AtMs(rng.random_range(length_ms / 3..length_ms * 2 / 3));
        schedule.add_fault(when, 10, Who::All, pick(rng, &[What::Crash, What::PowerLoss]).clone());
    }
}

/// Two clients work with hardly a pause. Each writes between the pages of the other, and during long watches.
fn hurry_clients(schedule: &mut Schedule, rng: &mut StdRng) {
    let workload = &mut schedule.workload;
    workload.clients = 2;
    workload.with_library = u64::from(rng.random_ratio(1, 4));
    workload.watchers = *pick(rng, &[0, 1, 2]);
    workload.namespaces = if schedule.groups.is_some() { 5 } else { 3 };
    workload.keys = 3;
    workload.first_entries = *pick(rng, &[0, 9]);
    workload.value_bytes = 32;
    workload.pause_ms = FAST_PAUSE_MS + 1;
    workload.calm_operations = 0;
    workload.calm_lag_ms = 0;
    workload.shares.insert(Share::Hurry, 90);
    // Each write wakes all applications, and sends a message for each hook.
    if workload.has_rollouts() {
        workload.applications = vec![Application::Feed, Application::Live];
    }
    if !workload.shares.contains_key(&Share::PickyReceiver) {
        workload.mix.remove("setHook");
    }
}
