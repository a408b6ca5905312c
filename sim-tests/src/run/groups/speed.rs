//! Measures writes per second, in virtual time. Processors cost no time here, so this shows the limit of the logs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use confman_core::model::Namespace;

use super::steps;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::laws::groups::{SCALES, SETTLES};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::run::Course;
use crate::runtime::cause::spawn;
use crate::runtime::elapsed;
use crate::schedule::{GroupPlan, NAMESPACES};

const WARM_UP: Duration = Duration::from_millis(100);
const MEASURED: Duration = Duration::from_millis(300);

impl Course {
    pub(in crate::run) async fn scales(
        &self,
        cluster: &Cluster,
        plan: &GroupPlan,
        speedup: f64,
    ) -> Result<(), Stopped> {
        let before = self.highest_rate(cluster).await;
        self.in_time(SETTLES, "the operator", steps::perform(cluster.clone(), self.laws.clone(), plan.steps.clone()))
            .await?;
        self.settles(cluster).await?;
        let after = self.highest_rate(cluster).await;
        if before == 0.0 || after < before * speedup {
            let what = format!("{before:.0} writes per second before the splits, and {after:.0} after them");
            self.laws.judge(elapsed(), SCALES, Err(what));
        }
        self.stop_if_violated()
    }

    /// Doubles the clients until that brings less than a tenth more.
    async fn highest_rate(&self, cluster: &Cluster) -> f64 {
        let (mut clients, mut best) = (self.schedule.knobs.append_entries_max, 0.0);
        loop {
            let rate = rate(cluster, clients).await;
            let groups = newest_registry(cluster).ids().count();
            self.phase(&format!("{groups} groups with {clients} clients each: {rate:.0} writes per second"));
            if rate <= best * 1.1 {
                return rate.max(best);
            }
            (clients, best) = (clients * 2, rate);
        }
    }
}

/// The writes per second of so many clients for each group.
async fn rate(cluster: &Cluster, clients: u64) -> f64 {
    let routes = &newest_registry(cluster).routes;
    let namespaces =
        BTreeMap::from(NAMESPACES.map(|name| (routes.group_of(&Namespace::parse(name).expect("a valid name")), name)));
    let (written, from) = (Arc::new(AtomicU64::new(0)), elapsed() + WARM_UP);
    let mut running = Vec::new();
    for (namespace, client) in
        namespaces.values().flat_map(|namespace| (0..clients).map(move |client| (namespace, client)))
    {
        let request = Plain::put(format!("/api/v1/config/{namespace}/-/{client}"), serde_json::json!({ "value": "" }));
        let (cluster, written) = (cluster.clone(), written.clone());
        running.push(spawn(async move {
            let mut node = 1;
            while let Some(told) = request.send(&cluster, FIRST_CLIENT + 1, node, ADMIN_KEY).await
                && elapsed() < from + MEASURED
            {
                written.fetch_add((told.status.is_success() && elapsed() >= from).into(), Ordering::Relaxed);
                node = told.node;
            }
        }));
    }
    futures_util::future::join_all(running).await;
    written.load(Ordering::Relaxed) as f64 / MEASURED.as_secs_f64()
}
