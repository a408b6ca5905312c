use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use rand::RngExt;
use rand::rngs::StdRng;
use tokio::sync::oneshot;

use crate::cluster::{Cluster, ReadIndex};
use crate::laws::{Laws, read_index};
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, elapsed, sleep};

/// The maximum number of concurrent reads. Each chooses its own node.
const BURST_MAX: u64 = 4;

/// Requests read indexes from the nodes directly. So network faults do not prevent requests to a node that is
/// partitioned from the others.
#[derive(Clone)]
pub struct IndexReader {
    pub cluster: Cluster,
    pub laws: Laws,
    /// The newest state of each group that a read returned.
    served: Arc<Mutex<BTreeMap<GroupId, LogId>>>,
}

impl IndexReader {
    pub fn new(cluster: Cluster, laws: Laws) -> IndexReader {
        IndexReader { cluster, laws, served: Arc::default() }
    }

    /// Sends requests until `until`. Later responses are also checked, for example from a node that was paused.
    pub async fn run(self, mut rng: StdRng, until: Duration) {
        while elapsed() < until {
            let nodes = self.cluster.in_service();
            for _ in 0..rng.random_range(1..=BURST_MAX) {
                let node = nodes[rng.random_range(0..nodes.len())];
                let patience = Duration::from_millis(rng.random_range(1..=2_000));
                for group in self.groups_of(node) {
                    let reader = self.clone();
                    madsim::task::spawn(Caused::new(async move { reader.read(node, group, patience).await }));
                }
            }
            sleep(self.cluster.schedule().pause(rng.random_range(1..=600))).await;
        }
    }

    /// Group 0, and the other groups of which a node has a replica.
    fn groups_of(&self, node: u64) -> Vec<GroupId> {
        match self.cluster.node(node).and_then(|(_, node)| node.groups()) {
            Some(groups) => groups.registry().ids().filter(|group| groups.local(*group).is_some()).collect(),
            None => vec![GroupId::MAIN],
        }
    }

    /// Reads once from a node, and checks the result. `None` if the node does not run.
    async fn read(&self, node: u64, group: GroupId, patience: Duration) -> Option<Result<LogId, String>> {
        let (process, sim_node) = self.cluster.node(node)?;
        let served = self.served.lock().expect("no panic under this lock").get(&group).copied();
        let floor = served.max(self.cluster.history().newest_acknowledged(group));
        let began = elapsed();
        let (answer, answered) = oneshot::channel();
        let server = process.clone();
        process.tasks().spawn(Caused::new(async move {
            let read = Guarded::new(async { sim_node.read_index(group, patience).await });
            match read.await {
                // The receiver is gone if the run is over.
                Ok(told) if server.is_alive() => drop(answer.send(told)),
                Ok(_) => {}
                Err(panicked) => server.fatal(&format!("a read panicked: {}", panicked.0)),
            }
        }));
        let told = answered.await.ok()?;
        let trace = &self.cluster.world().trace;
        match &told {
            Ok(ReadIndex { index: at, applied }) => {
                trace.count(if group == GroupId::MAIN { "read indexes told" } else { "read indexes told, of groups" });
                process.event("read-index", format_args!("{at}"));
                self.laws.judge(elapsed(), read_index::NAME, read_index::check(node, floor, *at, *applied));
                if group == GroupId::MAIN && !self.cluster.schedule().changes_members() {
                    self.laws.judge(elapsed(), read_index::NAME, self.check_confirmed(node, began));
                }
                let mut served = self.served.lock().expect("no panic under this lock");
                let newest = served.entry(group).or_default();
                *newest = applied.unwrap_or_default().max(*newest);
            }
            Err(why) => {
                trace.count("read indexes refused");
                process.event("read-index", format_args!("refused: {why}"));
            }
        }
        Some(told.map(|it| it.index))
    }

    fn check_confirmed(&self, node: u64, began: Duration) -> Result<(), String> {
        let (disturbed, during) = (self.cluster.world().net.disturbed(), began..elapsed());
        let voters: Vec<u64> = (1..=self.cluster.schedule().nodes).collect();
        read_index::check_confirmed(node, &voters, |one, other| !disturbed.was_cut(one, other, &during))
    }

    /// Retries on every node until it returns a read index. Fails if a node returns none before `give_up_at`.
    pub async fn every_node_tells(&self, give_up_at: Duration) -> Result<(), String> {
        for node in self.cluster.members() {
            // A node with a damaged disk has stopped, as required.
            while !self.cluster.has_given_up(node) {
                let why = match self.read(node, GroupId::MAIN, Duration::from_secs(3)).await {
                    Some(Ok(_)) => break,
                    Some(Err(why)) => why,
                    None => "it does not run".to_owned(),
                };
                if elapsed() > give_up_at {
                    return Err(format!("node {node} tells no read index: {why}"));
                }
                sleep(Duration::from_millis(50)).await;
            }
        }
        self.cluster.world().trace.of_run("reads", &[], format_args!("every node tells read indexes"));
        Ok(())
    }
}
