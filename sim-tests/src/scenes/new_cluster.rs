//! The cluster of a drill, in which nothing happens by chance.
//!
//! After random faults, most responses to an operator are allowed, and so is any amount of work. Here only one response
//! is right, and work can be counted. Heartbeats are slow, so that minutes of virtual time are cheap.

use std::sync::Arc;
use std::time::Duration;

use super::checked::Checked;
use super::requests::lead;
use super::stage::{SECOND, Stage, soon};
use crate::clients::Scan;
use crate::cluster::{Cluster, RESERVED_SEGMENTS};
use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;
use crate::laws::{AfterViolation, History, Laws, durable, renames};
use crate::probes::{check_leftovers, check_rows, ending_of, where_to_look};
use crate::runtime::sleep;
use crate::schedule::{FollowerWrites, Knobs, Schedule};
use crate::trace::Trace;
use crate::world::World;

pub(super) const SPARES: u64 = 6;
pub(super) const LOG_ENTRIES_KEPT: u64 = 100;
pub(super) const SEGMENT_BYTES: u64 = 256 << 10;
pub(super) const RESERVE_BYTES: u64 = RESERVED_SEGMENTS * SEGMENT_BYTES;

/// A cluster with the code and the seed of `like`. No node runs yet. Its nodes have the numbers of those of the run, so it
/// has a world, a trace and laws of its own.
pub(super) fn create(like: &Cluster, nodes: u64) -> Cluster {
    let knobs = Knobs {
        heartbeat_ms: 250,
        election_timeout_ms: (750, 1_000),
        append_entries_max: 300,
        log_entries_kept: LOG_ENTRIES_KEPT,
        segment_bytes: SEGMENT_BYTES,
        snapshot_log_bytes: if nodes == 1 { 1 << 30 } else { 1 << 20 },
        follower_writes: FollowerWrites::Forward,
        memory_bytes: Some(64 << 20),
        ..Knobs::default()
    };
    let schedule = Schedule { nodes, spares: SPARES, knobs, groups: None, ..like.schedule().clone() };
    let disk = DiskSettings { sync_us: (300, 310), access_us: (20, 21), ..DiskSettings::default() };
    let net = NetSettings { delay_us: (100, 110), ..NetSettings::default() };
    let world = World::new(schedule.seed, Trace::default(), &Vec::from_iter(1..=schedule.machines()), disk, net);
    let laws = Laws::new(Trace::default(), AfterViolation::GoOn);
    laws.election_timeout(Duration::from_millis(schedule.knobs.election_timeout_ms.1));
    for node in world.nodes() {
        world.disk(node).set_tap(Arc::new(durable::Tap::new(node, laws.clone())));
    }
    Cluster::new(world, like.factory(), schedule, History::judged_by(laws))
}

/// Starts all nodes, and makes node 1 the leader.
pub(super) async fn start(stage: &Stage) -> Checked {
    stage.cluster.start_all();
    sleep(SECOND * 5).await;
    stage.ok(1, lead(1)).await.map(drop)
}

/// Judges all that has happened so far. These members run, and each group has a majority among them.
pub(super) async fn obeys_the_laws(stage: &Stage, members: impl IntoIterator<Item = u64>) -> Checked {
    let (cluster, members) = (&stage.cluster, Vec::from_iter(members));
    let events = Scan { cluster, node: members[0] }.audit().await?;
    cluster.history().laws().judge_history(&Trace::default(), cluster.history(), ending_of(cluster, &events));
    for violation in cluster.history().laws().violations() {
        stage.judge(violation.law, Err(format!("in the drill: {}", violation.what)));
    }
    cluster.world().check_exposed()?;
    for node in members {
        check_rows(cluster, node).map_err(|what| what + &where_to_look(cluster, ""))?;
        soon(async || Ok(check_leftovers(cluster, node, LOG_ENTRIES_KEPT)?)).await?;
        soon(async || Ok(renames::check(node, &cluster.world().disk(node))?)).await?;
    }
    Ok(())
}
