//! After the faults: one situation that random faults do not produce, or in which they would hide what must happen.

mod lag;
mod overload;
mod peers;
mod slow_reader;
mod stores;

use std::collections::BTreeSet;
use std::time::Duration;

use confman::base::GroupId;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::leaders::{group_now, who_leads_members};
use super::outage::enough_others;
use super::{Course, Stopped};
use crate::clients::{Name, Outcome, Request, User, ask_once};
use crate::cluster::Cluster;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::runtime::cause::Caused;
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
    pub(super) async fn passes_a_trial(&self, cluster: &Cluster, user: Option<&mut User>) -> Result<(), Stopped> {
        let mut rng = stream(self.schedule.seed, "trial");
        let is_due = self.checks_all() && self.schedule.expect == Expect::Holds;
        let Some((_, leader)) = who_leads_members(cluster).filter(|_| is_due) else { return Ok(()) };
        let others = enough_others(cluster, leader).unwrap_or_default();
        let Some(&follower) = others.choose(&mut rng) else { return Ok(()) };
        let mut trial = Trial { course: self, cluster, leader, follower, rng };
        let knobs = &self.schedule.knobs;
        let purges_often = knobs.segment_bytes <= 16 << 10 && knobs.log_entries_kept <= 10;
        match (trial.rng.random_range(0..12), user) {
            (0, _) => trial.dead_links().await,
            (1, _) => trial.copied_member().await,
            (2, _) => trial.damaged_row().await,
            (3, _) => trial.unreadable_row().await,
            (4, _) => trial.lost_store().await,
            (5, _) => trial.failed_rebuild().await,
            (6, _) if group_now(cluster, "trial") == GroupId::MAIN => trial.lagging_successor().await,
            (7, _) => trial.slow_reader().await,
            (8 | 9, _) if purges_often => trial.long_truncation().await,
            (10 | 11, Some(user)) => trial.missed_changes(user).await,
            _ => trial.overload().await,
        }
        self.serves(cluster, &BTreeSet::new(), 9_000).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        self.judge_rows(cluster)
    }
}

impl Trial<'_> {
    fn begin(&self, name: &'static str) {
        self.course.phase(name);
        self.course.trace.count(name);
    }

    /// Sends a write to each of these nodes, all at the same time. The laws check them with the rest of the history.
    async fn write_at_once(&self, id: &str, nodes: &[u64], value_bytes: usize) -> Vec<Outcome> {
        let begin = |(n, &node): (usize, &u64)| {
            let (cluster, history, id) = (self.cluster.clone(), self.course.history.clone(), format!("{id}-{n}"));
            let name = Name { namespace: "trial".to_owned(), key: id.clone() };
            let set = Request::Set { name, value: format!("{id}|{}", "t".repeat(value_bytes)) };
            let asking = async move { ask_once(&cluster, &history, node, &id, set, None, PATIENCE).await };
            madsim::task::spawn(Caused::new(asking))
        };
        let mut outcomes = Vec::new();
        for asking in Vec::from_iter(nodes.iter().enumerate().map(begin)) {
            outcomes.push(asking.await.expect("nothing aborts a client"));
        }
        outcomes
    }

    /// Kills the follower, and starts it again after `meanwhile`.
    fn restart_follower(&self, meanwhile: impl FnOnce()) {
        self.cluster.stop(self.follower, Stop::Crash);
        meanwhile();
        self.cluster.start(self.follower);
    }
}
