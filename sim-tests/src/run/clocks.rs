//! After the faults: the clocks of all members run ahead, by more than any fault has moved them.

use std::time::Duration;

use confman::base::WallTime;
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::leaders::who_leads;
use super::operator::Operator;
use super::{Course, Stopped};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::clocks;
use crate::laws::members::Asked;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Check;
use crate::seed::stream;

/// The share of the runs with this check, because it takes some seconds.
const SHARE: f64 = 0.4;
const PLACE: Place = FIRST_CLIENT + 987;
/// The cause of the wrong clocks. Those of the schedule have smaller numbers.
const TRIAL: u64 = u64::MAX - 2;
/// A year.
const AHEAD_MS: i64 = 365 * 24 * 3_600_000;
const PATIENCE: Duration = Duration::from_secs(3);
/// The time in which a node notices the log time that it has applied.
const NOTICED_WITHIN: Duration = Duration::from_millis(200);

impl Course {
    /// Sets all clocks ahead, and lets two leaders write.
    pub(super) async fn limits_wrong_clocks(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let mut rng = stream(self.schedule.seed, "clocks");
        let is_due = self.is_due(Check::Clocks, rng.random_bool(SHARE) && self.checks_all());
        let Some((_, leader)) = who_leads(cluster).filter(|_| is_due) else { return Ok(()) };
        let (world, members) = (cluster.world(), cluster.members());
        let processes = || members.iter().map(|node| world.incarnation(*node)).collect::<Vec<_>>();
        let running = processes();
        // A node compares its clock with the last new entry that it has applied since its start. A node that responds
        // the first time has caught up, so the entry of the second time is new.
        if time_passes(cluster, &members).await.is_none() {
            return Ok(());
        }
        let began = elapsed();
        let Some(before) = time_passes(cluster, &members).await else { return Ok(()) };
        sleep(NOTICED_WITHIN).await;
        members.iter().for_each(|node| world.clock(*node).step(TRIAL, AHEAD_MS));
        let mut after = time_passes(cluster, &[leader]).await;
        if let Some(next) = members.choose(&mut rng) {
            let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: PATIENCE };
            operator.ask_at(leader, Asked::Lead { node: *next }).await;
            after = after.max(time_passes(cluster, &[*next]).await);
        }
        members.iter().for_each(|node| world.clock(*node).mend(TRIAL));
        // A node that was restarted has nothing to compare its clock with.
        if let Some(after) = after.filter(|_| processes() == running) {
            self.trace.count("clocks set ahead by a year");
            self.laws.judge(elapsed(), clocks::NAME, clocks::check(before, after, elapsed() - began));
        }
        self.stop_if_violated()
    }
}

/// Sets an entry, and reads it at its own time from each of these nodes. A node responds when it has applied an entry
/// with a later time. Returns the time of the entry, or `None` if a request fails.
async fn time_passes(cluster: &Cluster, nodes: &[u64]) -> Option<WallTime> {
    let path = "/api/v1/config/clocks/time";
    let set = Plain::put(path, json!({ "value": format!("{:?}", elapsed()) }));
    let told = set.send(cluster, PLACE, *nodes.first()?, ADMIN_KEY).await.filter(|told| told.status.is_success())?;
    let time = told.body["updatedAt"].as_str()?;
    for node in nodes {
        let read = Plain::get(format!("{path}?at={time}")).send(cluster, PLACE, *node, ADMIN_KEY).await;
        read.filter(|told| told.status.is_success())?;
    }
    WallTime::parse(time)
}
