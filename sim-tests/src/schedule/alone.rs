//! The schedule that plays one scene and little else.

use std::collections::BTreeSet;

use super::generate::with_features;
use super::{Feature, FollowerWrites, Knobs, Scene, Schedule};
use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;

/// Three nodes without faults, with a short workload and with settings that suit every scene.
pub fn generate_scene(seed: u64, scene: Scene) -> Schedule {
    let features = if scene == Scene::SteadyFleet { BTreeSet::from([Feature::Rollouts]) } else { BTreeSet::new() };
    let mut schedule = with_features(seed, &features);
    schedule.nodes = 3;
    schedule.faults.clear();
    schedule.disturbed_ms = 300;
    schedule.workload.value_bytes = schedule.workload.value_bytes.min(300);
    schedule.network = NetSettings { delay_us: (50, 200), ..NetSettings::default() };
    schedule.disk = DiskSettings { sync_us: (50, 300), ..DiskSettings::default() };
    schedule.knobs = Knobs {
        heartbeat_ms: 50,
        election_timeout_ms: (150, 300),
        append_entries_max: 64,
        log_entries_kept: 1,
        segment_bytes: 16 << 10,
        snapshot_log_bytes: 32 << 10,
        follower_writes: FollowerWrites::Auto,
        ..Knobs::default()
    };
    schedule.scenes = match scene {
        Scene::KeyExpiry => BTreeSet::from([Scene::Restore, scene]),
        _ => BTreeSet::from([scene]),
    };
    schedule
}
