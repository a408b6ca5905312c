//! After the model has checked the run: one of the things that an operator does with a cluster at rest.

mod mistakes;
mod monitoring;
mod pages;
mod preview;
mod stopped;

use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::leaders::{head, newest_registry, who_leads};
use super::{Course, Stopped};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::history::Answered;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::{self, reports};
use crate::runtime::{elapsed, sleep};
use crate::schedule::Expect;
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 968;
/// Nodes take snapshots and remove history within this time.
const QUIET: Duration = Duration::from_millis(1_500);

/// A cluster without faults and clients.
struct AtRest<'a> {
    course: &'a Course,
    cluster: &'a Cluster,
    leader: u64,
    /// Another voter.
    follower: u64,
    rng: StdRng,
}

impl Course {
    /// `events` are the audit log.
    pub(super) async fn checks_one_more_thing(&self, cluster: &Cluster, events: &[Value]) -> Result<(), Stopped> {
        if !self.checks_all() || self.schedule.expect != Expect::Holds {
            return Ok(());
        }
        self.phase("at rest");
        let mut rng = stream(self.schedule.seed, "later");
        let Some(leads @ (_, leader)) = who_leads(cluster) else { return Ok(()) };
        let voters = cluster.node(leader).map(|(_, it)| it.observe().membership.voters).unwrap_or_default();
        let others = Vec::from_iter(voters.into_iter().filter(|node| *node != leader));
        let Some(&follower) = others.choose(&mut rng) else { return Ok(()) };
        let mut rest = AtRest { course: self, cluster, leader, follower, rng };
        let mut judged = vec![(reports::CALM, rest.previews_a_split(events).await)];
        match rest.rng.random_range(0..4) {
            0 => judged.push((laws::mistakes::NAME, rest.refuses_mistakes().await)),
            1 => judged.extend([
                (laws::rest::NAME, rest.needs_no_disk().await),
                (reports::CALM, rest.has_true_metrics().await),
                (reports::CALM, rest.reloads_keys().await),
                (laws::traces::NAME, rest.traces_a_write().await),
            ]),
            _ => judged.push((laws::sizes::NAME, rest.has_the_same_lists(events).await)),
        }
        // An election changes the responses to all of these.
        if who_leads(cluster) == Some(leads) {
            judged.into_iter().for_each(|(law, judged)| self.laws.judge(elapsed(), law, judged));
        }
        self.stop_if_violated()?;
        if rest.rng.random_bool(0.6) && rest.becomes_quiet().await {
            let judged = rest.examines_stopped_nodes().await;
            self.laws.judge(elapsed(), laws::stopped::NAME, judged);
        }
        self.stop_if_violated()
    }
}

impl AtRest<'_> {
    async fn ask(&self, node: u64, request: Plain) -> Option<Answered> {
        request.send(self.cluster, PLACE, node, ADMIN_KEY).await
    }

    /// The body of a successful response.
    async fn get(&self, node: u64, path: &str) -> Result<Value, String> {
        match self.ask(node, Plain::get(path)).await {
            Some(told) if told.status.is_success() => Ok(told.body),
            told => Err(format!("{path} at node {node}: {told:?}")),
        }
    }

    /// Waits until no log grows any more. Returns `false` if that does not happen soon.
    async fn becomes_quiet(&self) -> bool {
        let heads = || Vec::from_iter(newest_registry(self.cluster).ids().map(|group| head(self.cluster, group)));
        for _ in 0..4 {
            let before = heads();
            sleep(QUIET).await;
            if heads() == before {
                return true;
            }
        }
        false
    }
}
