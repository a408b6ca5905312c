//! Scenes with many writes at the same time.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::SNAPSHOT_ENTRIES;
use rand::RngExt;

use super::checked::{Checked, needs};
use super::stage::{LOOK_EVERY, Stage};
use crate::host::net::{Disturbance, Effect};
use crate::probes::power::try_loss;
use crate::runtime::sleep;
use crate::seed::stream;

/// More than a node admits at a time.
const TOO_MANY: usize = 80;
/// The maximum number of writes until the log is purged beyond a truncation.
const WRITES_MAX: u32 = 8;
const TRUNCATED_WITHIN: Duration = Duration::from_secs(3);

/// More writes than the nodes and their links admit. The refused ones must have no effect.
pub(super) async fn overload(stage: &mut Stage) -> Checked {
    let outcomes = stage.write_at_once("many", &[stage.leader, stage.follower].repeat(TOO_MANY), 0).await;
    let refused = outcomes.iter().flatten().filter(|told| told.is_unavailable());
    refused.for_each(|_| stage.count("writes refused under overload"));
    Ok(())
}

/// A leader that is cut off fills several segments with entries that the next leader replaces. Its log must open at
/// each step until they are purged.
pub(super) async fn long_truncation(stage: &mut Stage) -> Checked {
    let (world, schedule) = (stage.cluster.world(), stage.cluster.schedule());
    needs(schedule.knobs.purges_often(), "small segments and a short log")?;
    let near = BTreeSet::from([stage.leader]);
    let far: BTreeSet<u64> = world.nodes().into_iter().filter(|node| *node != stage.leader).collect();
    let cut = |(from, to)| world.net.disturb(Disturbance { from, to, effect: Effect::Cut { holds: false } });
    let cuts = [(near.clone(), far.clone()), (far, near)].map(cut);
    let (segment_bytes, lost) = (schedule.knobs.segment_bytes, stage.rng.random_range(8..20));
    stage.write_at_once("lost", &vec![stage.leader; lost], segment_bytes as usize / 3).await;
    cuts.into_iter().for_each(|cut| world.net.calm(cut));
    sleep(TRUNCATED_WITHIN).await;
    // The log is purged in small steps.
    let usual = SNAPSHOT_ENTRIES.get();
    SNAPSHOT_ENTRIES.set(2);
    for n in 0..WRITES_MAX {
        stage.write_at_once(&format!("kept{n}"), &[stage.leader], segment_bytes as usize / 3).await;
        let copy = world.disk(stage.leader).after_power_loss(stream(schedule.seed, &format!("trial/{n}")));
        try_loss(world, stage.leader, copy, segment_bytes, &stage.laws).await;
        sleep(LOOK_EVERY).await;
    }
    SNAPSHOT_ENTRIES.set(usual);
    Ok(())
}
