//! After the faults: a member comes back, first without its data, and then with it.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::leaders::who_leads;
use super::outage::enough_others;
use super::{Course, Stopped};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::prompt::{self, Prompt};
use crate::laws::{emptied, served};
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Check, Expect};
use crate::seed::stream;
use crate::world::Stop;

/// The share of the runs with this check, because it takes some seconds.
const SHARE: f64 = 0.4;
const PLACE: Place = FIRST_CLIENT + 988;
/// The outage between two starts. Faults have smaller numbers.
const AWAY: u64 = u64::MAX - 3;
/// How long the node runs without its data. The others connect to it in this time.
const EMPTY_FOR: Duration = Duration::from_millis(1_500);
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The number of writes after each start. Other requests between the nodes are also numbered from the start on, so the
/// writes after two starts have the same numbers only in part.
const WRITES: u64 = 8;

impl Course {
    /// Starts a follower without its data, and then twice with it. It must be refused the first time, and otherwise
    /// work as before.
    pub(super) async fn takes_a_member_back(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let mut rng = stream(self.schedule.seed, "returns");
        let is_due = self.is_due(Check::EmptyMember, rng.random_bool(SHARE) && self.checks_all())
            && self.schedule.expect == Expect::Holds;
        let Some(leads) = who_leads(cluster).filter(|_| is_due) else { return Ok(()) };
        let others = enough_others(cluster, leads.1).unwrap_or_default();
        let Some(node) = others.choose(&mut rng).copied() else { return Ok(()) };
        self.trace.count("members that came back");

        stop(cluster, node);
        let data = cluster.world().take_data(node);
        cluster.end_outage(node, AWAY);
        let refused = self.is_refused(cluster, node).await;
        stop(cluster, node);
        cluster.world().return_data(node, data);
        self.laws.judge(elapsed(), emptied::NAME, refused);
        self.stop_if_violated()?;

        for start in 1..=2 {
            if start == 2 {
                stop(cluster, node);
            }
            cluster.end_outage(node, AWAY);
            self.reads_again(cluster, node).await?;
            let written = writes(cluster, node).await;
            // An unexpected election takes time.
            if who_leads(cluster) == Some(leads) {
                self.laws.judge(elapsed(), prompt::NAME, written);
            }
            self.stop_if_violated()?;
        }
        Ok(())
    }

    /// Checks for some time that a node without data gets none from the others.
    async fn is_refused(&self, cluster: &Cluster, node: u64) -> Result<(), String> {
        let until = elapsed() + EMPTY_FOR;
        while elapsed() < until && !self.laws.stop_the_run() {
            let seen = cluster.node(node).map(|(_, serving)| serving.observe()).unwrap_or_default();
            emptied::check(node, &seen)?;
            if seen.outside {
                break;
            }
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Waits until a node responds to a read for which it has to ask the leader.
    async fn reads_again(&self, cluster: &Cluster, node: u64) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        let read = Plain::get("/api/v1/config/returned?consistency=linearizable&limit=1");
        while read.send(cluster, PLACE, node, ADMIN_KEY).await.is_none_or(|told| !told.status.is_success()) {
            self.stop_if_violated()?;
            if elapsed() > give_up_at {
                let what = format!("node {node} was restarted, and does not respond to reads");
                self.laws.judge(elapsed(), served::NAME, Err(what));
                return Err(Stopped::Violation);
            }
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }
}

/// Stops a node until the outage is ended.
fn stop(cluster: &Cluster, node: u64) {
    cluster.begin_outage(node, AWAY);
    cluster.stop(node, Stop::Crash);
}

/// Writes through a node that was just started. Without faults, each response must be prompt.
async fn writes(cluster: &Cluster, node: u64) -> Result<(), String> {
    for n in 1..=WRITES {
        let began = elapsed();
        // Unless a follower redirects all writes, it forwards those with a bearer token.
        let write = Plain::put(format!("/api/v1/config/returned/k{n}"), json!({ "value": "here" }));
        let write = write.with("authorization", format!("Bearer {ADMIN_KEY}"));
        let told = write.send(cluster, PLACE, node, "").await;
        let prompt = Prompt { within: prompt::WITHIN, took: elapsed() - began };
        let judged = prompt.judge_status(told.map(|told| told.status));
        judged.map_err(|why| format!("write {n} to node {node}, which was restarted: {why}"))?;
    }
    Ok(())
}
