//! Checks how much history the nodes keep: all the time, and once more after the faults.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::GroupId;

use super::Course;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::Laws;
use crate::laws::retention::{self, Retention};
use crate::probes::Stopped;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep};
use crate::schedule::History;

const LOOK_EVERY: Duration = Duration::from_millis(50);
/// How long the removal of history may make no progress.
const STANDSTILL: Duration = Duration::from_secs(10);

/// Checks the history of all replicas until the end of the run.
pub(super) fn watch(cluster: &Cluster, limits: History, laws: &Laws) -> madsim::task::JoinHandle<()> {
    let (cluster, laws) = (cluster.clone(), laws.clone());
    let mut of_groups = BTreeMap::from([(GroupId::MAIN, Retention::new(limits))]);
    madsim::task::spawn(Caused::new(async move {
        while !laws.stop_the_run() {
            for node in cluster.world().nodes() {
                let Some((_, serving)) = cluster.node(node) else { continue };
                let registry = serving.groups().map(|groups| groups.registry()).unwrap_or_default();
                for group in registry.ids() {
                    if let Some(birth) = registry.birth(group).filter(|_| !of_groups.contains_key(&group)) {
                        of_groups.insert(group, of_groups[&GroupId::MAIN].split(birth));
                    }
                    let law = of_groups.get_mut(&group).expect("each group has its law");
                    if let Some(kept) = serving.history(group, law.unseen_from()) {
                        let judged = law.observe(elapsed(), cluster.world().clock_gain(), node, &kept);
                        laws.judge(elapsed(), retention::NAME, judged.map_err(|what| format!("group {group}: {what}")));
                    }
                }
            }
            sleep(LOOK_EVERY).await;
        }
    }))
}

impl Course {
    /// Waits until no node has more history than configured. This may take a while, but there must be progress.
    pub(super) async fn limits_its_history(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let (registry, limit) = (newest_registry(cluster), self.schedule.knobs.history.bytes);
        let excess = |node: u64| {
            let serving = cluster.node(node)?.1;
            let kept = registry.ids().filter_map(|group| serving.history(group, u64::MAX));
            Some(kept.map(|kept| kept.bytes.saturating_sub(limit)).sum::<u64>())
        };
        let (mut least, mut since) = (u64::MAX, elapsed());
        loop {
            self.stop_if_violated()?;
            let largest = cluster.members().into_iter().filter_map(excess).max().unwrap_or(0);
            if largest == 0 {
                return Ok(());
            }
            if largest < least {
                (least, since) = (largest, elapsed());
            }
            if elapsed() > since + STANDSTILL {
                let what = format!("a node still has {largest} bytes of history too many, and removes none");
                self.laws.judge(elapsed(), retention::NAME, Err(what));
                return self.stop_if_violated();
            }
            sleep(Duration::from_millis(100)).await;
        }
    }
}
