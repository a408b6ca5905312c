//! After the faults: one situation that random faults do not produce, or in which they would hide what must happen.

mod lag;
mod overload;
mod peers;
mod slow_reader;
mod stores;

use std::collections::BTreeSet;
use std::time::Duration;

use confman::base::GroupId;
use futures_util::future::try_join_all;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::leaders::{group_now, who_leads};
use super::outage::enough_others;
use super::{Course, Stopped, spawn};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::history::Answered;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::schedule::Expect;
use crate::seed::stream;
use crate::world::Stop;

/// The cause of these faults and outages. Those of the schedule have smaller numbers.
const CAUSE: u64 = u64::MAX - 4;
const PLACE: Place = FIRST_CLIENT + 989;
/// Longer than the write timeout of the nodes.
const PATIENCE: Duration = Duration::from_secs(6);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A cluster with a leader, in which one voter can fail.
struct Trial<'a> {
    course: &'a Course,
    cluster: &'a Cluster,
    leader: u64,
    follower: u64,
    rng: StdRng,
}

impl Course {
    /// Runs one trial, and waits until the cluster has recovered from it.
    pub(super) async fn passes_a_trial(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let mut rng = stream(self.schedule.seed, "trial");
        let is_due = self.checks_all() && self.schedule.expect == Expect::Holds;
        let Some((_, leader)) = who_leads(cluster).filter(|_| is_due) else { return Ok(()) };
        let others = enough_others(cluster, leader).unwrap_or_default();
        let Some(&follower) = others.choose(&mut rng) else { return Ok(()) };
        let mut trial = Trial { course: self, cluster, leader, follower, rng };
        let knobs = &self.schedule.knobs;
        let purges_often = knobs.segment_bytes <= 16 << 10 && knobs.log_entries_kept <= 10;
        match trial.rng.random_range(0..12) {
            0 => trial.dead_links().await,
            1 => trial.copied_member().await,
            2 => trial.damaged_row().await,
            3 => trial.unreadable_row().await,
            4 => trial.lost_store().await,
            5 => trial.failed_rebuild().await,
            6 if group_now(cluster, "trial") == GroupId::MAIN => trial.lagging_successor().await,
            7 => trial.slow_reader().await,
            8 | 9 if purges_often => trial.long_truncation().await,
            10 | 11 => trial.missed_changes().await,
            _ => trial.overload().await,
        }
        self.serves(cluster, &BTreeSet::new()).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        self.judge_rows(cluster)
    }
}

impl Trial<'_> {
    fn begin(&self, name: &'static str) {
        self.course.phase(name);
        self.course.trace.count(name);
    }

    /// Sends a write to each of these nodes, all at the same time.
    async fn write_at_once(&self, id: &str, nodes: &[u64], value_bytes: usize) -> Vec<Option<Answered>> {
        let begin = |(n, &node): (usize, &u64)| {
            let (cluster, write) =
                (self.cluster.clone(), Plain::set(&format!("trial/{id}-{n}"), &"t".repeat(value_bytes)));
            let write = write.with_key(ADMIN_KEY, node.is_multiple_of(2)).within(PATIENCE);
            spawn(async move { write.send(&cluster, PLACE, node, "").await })
        };
        try_join_all(nodes.iter().enumerate().map(begin)).await.expect("nothing aborts a client")
    }

    /// Kills the follower, and starts it again after `meanwhile`.
    fn restart_follower(&self, meanwhile: impl FnOnce()) {
        self.cluster.stop(self.follower, Stop::Crash);
        meanwhile();
        self.cluster.start(self.follower);
    }
}
