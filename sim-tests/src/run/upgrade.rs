//! After the faults: upgrades a cluster that started with the old version, and enables the new formats.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::Level;
use serde_json::Value;

use super::{Course, LONGEST_RUN};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::laws::upgrade;
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};

/// The time limit for an upgrade.
const WITHIN: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(100);
/// Keeps a node down, which would otherwise be restarted. Faults are numbered from 1.
const OUTAGE: u64 = 0;
/// The place of the operator.
const PLACE: u64 = FIRST_CLIENT + 981;

impl Course {
    /// Upgrades the remaining nodes of the old version one by one, and finishes the upgrade.
    pub(super) async fn finishes_the_upgrade(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let Some(finish_after_ms) = self.schedule.knobs.upgrade_after_ms else { return Ok(()) };
        self.phase("upgrade");
        let old = cluster.of_old_version();
        for node in &old {
            self.upgrades(cluster, *node).await?;
        }
        if of_old_level(cluster).is_some()
            && let Some(last) = cluster.members().last().copied()
        {
            // The upgrade must wait for the member that was started last.
            if old.last() != Some(&last) {
                self.upgrades(cluster, last).await?;
            }
            self.waits_for(cluster, last, Duration::from_millis(finish_after_ms)).await;
        }
        self.laws.upgrade_may_finish();
        // The leader finishes it by itself, unless that takes too long for a run.
        let needs_operator = finish_after_ms > 2_000;
        let until = elapsed() + WITHIN;
        let mut why = String::new();
        while let Some(old) = of_old_level(cluster) {
            if elapsed() >= until {
                let what = format!("node {old} still uses the old formats: {why}");
                self.laws.judge(elapsed(), upgrade::NAME, Err(what));
                return self.stop_if_violated();
            }
            if needs_operator {
                why = finish(cluster, old).await.err().unwrap_or_default();
            }
            sleep(PAUSE).await;
        }
        self.serves(cluster, &BTreeSet::new()).await
    }

    /// Restarts a node with the new version. While it is down, the upgrade cannot be finished.
    async fn upgrades(&self, cluster: &Cluster, node: u64) -> Result<(), Stopped> {
        let is_member = cluster.members().contains(&node);
        cluster.install(node, true);
        cluster.begin_outage(node, OUTAGE);
        cluster.end(node).await;
        // A leader of the old version has nothing to finish. A shorter time could end by itself in the meantime.
        if is_member
            && cluster.of_old_version().is_empty()
            && self.schedule.knobs.upgrade_after_ms.is_some_and(|ms| Duration::from_millis(ms) > LONGEST_RUN)
            && let Some(leader) = cluster.leader()
            && finish(cluster, leader).await.is_ok()
        {
            let what = format!("node {leader} has finished the upgrade while node {node} was down");
            self.laws.judge(elapsed(), upgrade::EARLY, Err(what));
        }
        cluster.end_outage(node, OUTAGE);
        self.serves(cluster, &BTreeSet::new()).await
    }

    /// Checks how long the cluster is going to wait after the start of the last member, if it reports that.
    async fn waits_for(&self, cluster: &Cluster, last: u64, finish_after: Duration) {
        let told = Plain::get("/api/v1/cluster").send(cluster, PLACE, last, ADMIN_KEY).await;
        let waits_ms = told.and_then(|told| told.body["formats"]["finishesInMs"].as_u64());
        if let (Some(waits_ms), Some((process, _))) = (waits_ms, cluster.node(last)) {
            let judged = upgrade::check_wait(Duration::from_millis(waits_ms), finish_after, elapsed() - process.booted);
            self.laws.judge(elapsed(), upgrade::EARLY, judged);
        }
    }
}

async fn finish(cluster: &Cluster, node: u64) -> Result<Value, String> {
    send(cluster, node, Plain::post("/api/v1/cluster/finish-upgrade", None)).await
}

fn of_old_level(cluster: &Cluster) -> Option<u64> {
    let members = cluster.members();
    let seen = cluster.observe().into_iter().map(|(process, seen)| (process.node, seen.level));
    let seen: Vec<_> = seen.filter(|(node, _)| members.contains(node)).collect();
    let old = seen.iter().find(|(_, level)| *level < Level::NEWEST).map(|(node, _)| *node);
    old.or_else(|| members.into_iter().find(|node| !seen.iter().any(|(there, _)| there == node)))
}

/// The body of a successful response. A node that has just started gets time to catch up.
async fn send(cluster: &Cluster, node: u64, request: Plain) -> Result<Value, String> {
    let until = elapsed() + WITHIN;
    loop {
        let told = request.send(cluster, PLACE, node, ADMIN_KEY).await.ok_or("no response")?;
        if told.slug() != "version-not-reached" || elapsed() >= until {
            return if told.status.is_success() { Ok(told.body) } else { Err(told.body.to_string()) };
        }
        sleep(PAUSE).await;
    }
}
