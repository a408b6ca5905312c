//! The clients of Consul's KV API: during the faults, and for three changes after them.

use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use futures_util::future::try_join_all;
use madsim::task::JoinHandle;
use rand::seq::IndexedRandom;

use super::leaders::who_leads;
use super::{Course, Stopped, spawn};
use crate::clients::Consul;
use crate::cluster::Cluster;
use crate::laws::consul::{self, Change};
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;

const WRITERS: u64 = 2;
/// For requests that the faults have delayed.
const SETTLE: Duration = Duration::from_secs(1);
/// After each change, so that the next one does not wake a query in time that has missed it.
const PAUSE: Duration = consul::WITHIN.saturating_add(Duration::from_millis(200));

/// The clients at work.
pub(super) struct Working {
    clients: Arc<Consul>,
    writers: Vec<JoinHandle<()>>,
    watchers: Vec<JoinHandle<()>>,
}

impl Working {
    /// Each writer ends after its current write.
    pub(super) fn stop_writes(&self) {
        self.clients.record().writers_end = true;
    }

    /// The checks after the faults need logs that stand still.
    pub(super) async fn ends_writes(&mut self) -> Result<(), Stopped> {
        self.stop_writes();
        try_join_all(std::mem::take(&mut self.writers)).await?;
        Ok(())
    }
}

impl Course {
    pub(super) fn consul_begins(&self, cluster: &Cluster) -> Option<Working> {
        let (seed, workload) = (self.schedule.seed, &self.schedule.workload);
        let clients = workload.has_consul().then(|| Consul::new(cluster.clone(), self.laws.clone()))?;
        let writer = |n| spawn(clients.clone().writes(workload.clone(), stream(seed, &format!("consul/writer/{n}"))));
        let watcher = |(n, name)| spawn(clients.clone().watches(name, stream(seed, &format!("consul/watcher/{n}"))));
        let writers = (0..WRITERS).map(writer).collect();
        let watchers = Consul::WATCHED.into_iter().enumerate().map(watcher).collect();
        Some(Working { clients, writers, watchers })
    }

    /// Sets a key, deletes it, and sets one in another namespace. Each change must wake the queries that cover it.
    pub(super) async fn consul_ends(&self, cluster: &Cluster, working: Option<Working>) -> Result<(), Stopped> {
        let Some(Working { clients, watchers, .. }) = working else { return Ok(()) };
        sleep(SETTLE).await;
        let (mut rng, members) = (stream(self.schedule.seed, "consul/calm"), cluster.members());
        let (leads, calm_since, mut judged) = (who_leads(cluster), elapsed(), Vec::new());
        for (name, deletes) in [(Consul::KEYS[0], false), (Consul::KEYS[0], true), (Consul::KEYS[1], false)] {
            let (nodes, began) = ([(); 3].map(|()| *members.choose(&mut rng).expect("there are some")), elapsed());
            if !deletes {
                let told = clients.race(nodes, name, Method::PUT).await.ok_or(format!("{name} cannot be read"));
                judged.push((consul::CAS, told.and_then(|(cas, told)| consul::check_race(name, cas, told))));
            } else if clients.write(nodes[0], name, Method::DELETE, None).await == Some(true) {
                // If the key was absent, the race before has failed.
                let change = Change { name, began, ended: elapsed() };
                clients.record().changes.extend(judged.iter().all(|(_, it)| it.is_ok()).then_some(change));
            }
            sleep(PAUSE).await;
        }
        clients.record().watchers_end = true;
        // An election may delay any of these responses.
        let is_calm = leads.is_some() && who_leads(cluster) == leads;
        try_join_all(watchers).await?;
        let record = clients.record();
        for change in record.changes.iter().filter(|change| change.began >= calm_since) {
            let mut queries = record.queries.iter().filter(|query| members.contains(&query.node));
            judged.push((consul::WAKES, queries.try_for_each(|query| consul::check_woken(query, change))));
        }
        if is_calm {
            self.trace.count("Consul: runs with changes after the faults");
            judged.into_iter().for_each(|(law, judged)| self.laws.judge(elapsed(), law, judged));
        }
        self.stop_if_violated()
    }
}
