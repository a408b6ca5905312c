//! The clients of the workload: during the faults, and for a moment after them.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::GroupId;
use futures_util::future::try_join_all;
use madsim::task::JoinHandle;

use super::Course;
use crate::clients::{Client, Team, Watcher};
use crate::cluster::Cluster;
use crate::cluster::leaders::{group_now, head, newest_registry};
use crate::host::net::{Disturbance, Effect};
use crate::laws::served;
use crate::probes::Stopped;
use crate::runtime::cause::spawn;
use crate::runtime::elapsed;

/// A long run with splits has this many more watchers.
const WATCHERS_OF_GROUPS: u64 = 3;

/// The clients at work.
pub(super) struct Working {
    clients: Vec<JoinHandle<Client>>,
    watchers: Vec<JoinHandle<Watcher>>,
}

impl Course {
    pub(super) async fn gathers_clients(&self, cluster: &Cluster) -> Arc<Team> {
        let team = Team::new(cluster.clone(), self.laws.clone(), self.schedule.workload.clone(), self.issued.clone());
        team.creates_first_state(cluster.leader().unwrap_or(1)).await;
        team
    }

    pub(super) fn put_to_work(&self, cluster: &Cluster, team: &Arc<Team>) -> Working {
        let (workload, start) = (&self.schedule.workload, head(cluster, GroupId::MAIN));
        let clients = (1..=workload.clients).map(|number| spawn(Client::new(number, team.clone()).works())).collect();
        let (watcher, has_groups) =
            (|number| Watcher::new(number, team.clone(), start), self.schedule.groups.is_some());
        let count = workload.watchers + if has_groups && !self.schedule.is_dense { WATCHERS_OF_GROUPS } else { 0 };
        let mut watchers = Vec::from_iter((1..=count).map(|number| spawn(watcher(number).watches())));
        // One more reads everything in the end, across all splits.
        watchers.extend(has_groups.then(|| spawn(std::future::ready(watcher(0)))));
        Working { clients, watchers }
    }

    /// After the faults, when the team has ended: the clients work without pauses, and the watchers get all changes.
    pub(super) async fn lets_clients_finish(&self, cluster: &Cluster, working: Working) -> Result<(), Stopped> {
        let clients = try_join_all(working.clients).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        let lag = (self.schedule.workload.calm_lag_ms > 0).then(|| {
            let last = cluster.members().into_iter().rfind(|node| Some(*node) != cluster.leader());
            let (from, effect) = (
                cluster.world().nodes().into_iter().collect(),
                Effect::Delay(self.schedule.workload.calm_lag_ms * 1_000),
            );
            cluster.world().net.disturb(Disturbance { from, to: last.into_iter().collect(), effect })
        });
        try_join_all(clients.into_iter().map(|client| spawn(client.works_calmly()))).await?;
        lag.into_iter().for_each(|lag| cluster.world().net.calm(lag));
        let watchers = try_join_all(working.watchers).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        let catch_up = |watcher: Watcher| {
            let is_watched = |group: &GroupId| watcher.namespace.is_none_or(|only| group_now(cluster, only) == *group);
            let own_head = |group| Some(head(cluster, group)).filter(|head| head.group() == group);
            let heads = newest_registry(cluster).ids().filter(is_watched).filter_map(own_head).collect();
            spawn(watcher.catch_up(heads, served::WITHIN))
        };
        for heard in try_join_all(watchers.into_iter().map(catch_up)).await? {
            self.laws.judge(elapsed(), served::NAME, heard);
        }
        self.stop_if_violated()
    }
}
