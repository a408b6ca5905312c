//! In a run without faults, no group loses its leader, and no node gives up a connection.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_consensus::raft::RaftRole;
use madsim::task::JoinHandle;

use super::Course;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::{links, undisturbed};
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};

const LOOK_EVERY: Duration = Duration::from_millis(50);

impl Course {
    pub(super) fn keeps_its_links(&self, cluster: &Cluster) {
        let given_up = cluster.world().logged("several calls in a row got no response");
        let checked = if given_up == 0 { Ok(()) } else { Err(format!("{given_up} live connections were given up")) };
        self.laws.judge(elapsed(), links::NAME, checked);
    }

    /// A handover takes a few round trips. An election begins only after the lease of the last leader.
    pub(super) fn keeps_its_leaders(&self, cluster: &Cluster) -> JoinHandle<()> {
        let (cluster, laws) = (cluster.clone(), self.laws.clone());
        let lease = Duration::from_millis(self.schedule.knobs.election_timeout_ms.1);
        self.trace.count("runs without faults");
        spawn(async move {
            let mut led_at = BTreeMap::new();
            loop {
                let nodes = cluster.in_service().into_iter().filter_map(|node| cluster.node(node)?.1.groups());
                let reports = Vec::from_iter(nodes.flat_map(|groups| groups.replica_reports()));
                for group in newest_registry(&cluster).ids() {
                    if reports.iter().any(|it| it.group == group && it.role == RaftRole::Leader) {
                        led_at.insert(group, elapsed());
                    } else if led_at.get(&group).is_some_and(|at| elapsed() - *at > lease) {
                        laws.judge(
                            elapsed(),
                            undisturbed::NAME,
                            Err(format!("group {group} has had no leader for {lease:?}")),
                        );
                    }
                }
                sleep(LOOK_EVERY).await;
            }
        })
    }
}
