//! Trials with many writes at the same time.

use std::collections::BTreeSet;
use std::time::Duration;

use confman::base::limits::SNAPSHOT_ENTRIES;
use rand::RngExt;

use super::{LOOK_EVERY, Trial};
use crate::host::net::{Disturbance, Effect};
use crate::run::power::try_loss;
use crate::runtime::sleep;
use crate::seed::stream;

/// More than a node admits at a time.
const TOO_MANY: usize = 80;
/// The maximum number of writes until the log is purged beyond a truncation.
const WRITES_MAX: u32 = 8;
const TRUNCATED_WITHIN: Duration = Duration::from_secs(3);

impl Trial<'_> {
    /// More writes than the nodes and their links admit. The refused ones must have no effect.
    pub(super) async fn overload(&self) {
        self.begin("trial: overload");
        let outcomes = self.write_at_once("many", &[self.leader, self.follower].repeat(TOO_MANY), 0).await;
        let refused = outcomes.iter().flatten().filter(|told| told.is_unavailable());
        refused.for_each(|_| self.course.trace.count("writes refused under overload"));
    }

    /// A leader that is cut off fills several segments with entries that the next leader replaces. Its log must open at
    /// each step until they are purged.
    pub(super) async fn long_truncation(&mut self) {
        self.begin("trial: long truncation");
        let (world, schedule) = (self.cluster.world(), &self.course.schedule);
        let near = BTreeSet::from([self.leader]);
        let far: BTreeSet<u64> = world.nodes().into_iter().filter(|node| *node != self.leader).collect();
        let cut = |(from, to)| world.net.disturb(Disturbance { from, to, effect: Effect::Cut { holds: false } });
        let cuts = [(near.clone(), far.clone()), (far, near)].map(cut);
        let (segment_bytes, lost) = (schedule.knobs.segment_bytes, self.rng.random_range(8..20));
        self.write_at_once("lost", &vec![self.leader; lost], segment_bytes as usize / 3).await;
        cuts.into_iter().for_each(|cut| world.net.calm(cut));
        sleep(TRUNCATED_WITHIN).await;
        // The log is purged in small steps.
        let usual = SNAPSHOT_ENTRIES.get();
        SNAPSHOT_ENTRIES.set(2);
        for n in 0..WRITES_MAX {
            self.write_at_once(&format!("kept{n}"), &[self.leader], segment_bytes as usize / 3).await;
            let copy = world.disk(self.leader).after_power_loss(stream(schedule.seed, &format!("trial/{n}")));
            try_loss(world, self.leader, copy, segment_bytes, &self.course.laws).await;
            sleep(LOOK_EVERY).await;
        }
        SNAPSHOT_ENTRIES.set(usual);
    }
}
