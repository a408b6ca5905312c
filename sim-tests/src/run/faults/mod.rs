//! The faults of a run. Each fault waits for its time or its call, starts, and ends.
//!
//! All effects of a fault are recorded under its ID and removed under it. So if two faults overlap, the end of one
//! does not affect the other.

mod milestones;
mod network;
mod rare;
mod scripts;
mod strike;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use madsim::runtime::{Handle, NodeHandle};
use madsim::task::AbortHandle;

use crate::clients::{Backup, Operator};
use crate::cluster::Cluster;
use crate::coverage::FaultSpan;
use crate::laws::Laws;
use crate::laws::members::Asked;
use crate::runtime::cause::{Caused, unprompted};
use crate::runtime::{elapsed, sleep_until};
use crate::schedule::{Fault, Point, Schedule, What, When, Who};
use crate::world::{Stop, World};

/// The REST contract limits a change of the members to less than this.
const OPERATOR_PATIENCE: Duration = Duration::from_secs(25);

/// The faults of a run.
#[derive(Clone)]
pub struct Faults(Arc<Inner>);

struct Inner {
    cluster: Cluster,
    laws: Laws,
    operator: Operator,
    /// The cluster that is restored from a backup.
    restored_onto: Cluster,
    seed: u64,
    clients: u64,
    faults: Vec<Fault>,
    /// Longer parts of faults run here, and not on the node in whose call a fault starts.
    tasks: NodeHandle,
    state: Mutex<State>,
    played: Arc<Mutex<Played>>,
}

/// What has happened of the schedule.
#[derive(Clone, Debug, Default)]
pub struct Played {
    /// The times of the schedule count from here.
    pub began: Duration,
    /// The faults that have started.
    pub faults: BTreeSet<u64>,
    pub spans: Vec<FaultSpan>,
}

#[derive(Default)]
struct State {
    /// The faults that wait for a call, with the number of their trigger.
    armed: BTreeMap<u64, u64>,
    running: BTreeMap<u64, Vec<AbortHandle>>,
    disturbances: BTreeMap<u64, Vec<u64>>,
    /// The nodes that each started fault affects.
    struck: BTreeMap<u64, Vec<u64>>,
    over: BTreeSet<u64>,
    /// The changes of the members that have begun, in order, and are not known to be done.
    unfinished: Vec<Asked>,
    /// The backup that was restored.
    restored: Option<Backup>,
}

impl Faults {
    /// Schedules all faults, relative to the current time.
    pub fn unleash(cluster: &Cluster, schedule: &Schedule, laws: &Laws, played: &Arc<Mutex<Played>>) -> Faults {
        played.lock().expect("no panic under this lock").began = elapsed();
        let inner = Inner {
            cluster: cluster.clone(),
            laws: laws.clone(),
            operator: Operator { cluster: cluster.clone(), laws: laws.clone(), patience: OPERATOR_PATIENCE },
            restored_onto: cluster.another(),
            seed: schedule.seed,
            clients: schedule.workload.clients,
            faults: schedule.faults.clone(),
            tasks: Handle::current().create_node().name("faults").build(),
            state: Mutex::default(),
            played: played.clone(),
        };
        let faults = Faults(Arc::new(inner));
        let began = elapsed();
        for fault in &schedule.faults {
            let (all, fault) = (faults.clone(), fault.clone());
            let id = fault.id;
            faults.run(id, async move {
                let (When::AtMs(from_ms) | When::At(crate::schedule::At { from_ms, .. })) = &fault.when;
                sleep_until(began + Duration::from_millis(*from_ms)).await;
                match fault.when.clone() {
                    When::AtMs(_) => all.strike(&fault, None, None),
                    When::At(at) if Point::OF_FLIGHTS.contains(&at.point) => {
                        let striking = all.clone();
                        let strike = Box::new(move |there, flight| striking.strike(&fault, Some(there), Some(flight)));
                        let number = all.world().points.arm_for_request(&at, strike);
                        all.state().armed.insert(id, number);
                    }
                    When::At(at) => {
                        if let Some(kind) = at.during {
                            // The sender is dropped only with the world.
                            let _ = all.world().points.next_operation(kind).await;
                        }
                        let striking = all.clone();
                        let strike = Box::new(move |there| striking.strike(&fault, Some(there), None));
                        let number = all.world().points.arm(at.point, at.node, at.nth, strike);
                        all.state().armed.insert(id, number);
                    }
                }
            });
        }
        faults
    }

    /// Ends all temporary faults, and starts every node that is down. Requests stay held while the operators finish.
    pub fn heal(&self) {
        self.end_all(|fault| match fault.what {
            What::Rare(rare) => !rare.outlasts_faults(),
            _ => fault.for_ms.is_some(),
        });
    }

    /// Ends the faults that still hold requests.
    pub fn release_requests(&self) {
        for fault in self.0.faults.iter().filter(|fault| matches!(fault.what, What::Rare(_))) {
            self.abort(fault.id);
        }
    }

    /// Ends all faults, including the permanent ones.
    pub fn heal_all(&self) {
        self.end_all(|_| true);
    }

    /// The nodes that permanent faults affect.
    pub fn for_good(&self) -> BTreeSet<u64> {
        let state = self.state();
        let permanent = self.0.faults.iter().filter(|fault| fault.for_ms.is_none() && !state.over.contains(&fault.id));
        permanent.filter_map(|fault| state.struck.get(&fault.id)).flatten().copied().collect()
    }

    /// The changes of the members that the operator has not got through.
    pub fn unfinished(&self) -> Vec<Asked> {
        self.state().unfinished.clone()
    }

    /// The cluster that was restored from a backup, and that backup.
    pub fn restored(&self) -> Option<(&Cluster, Backup)> {
        self.state().restored.map(|backup| (&self.0.restored_onto, backup))
    }

    fn end_all(&self, which: impl Fn(&Fault) -> bool) {
        for fault in &self.0.faults {
            let (armed, has_struck) = {
                let mut state = self.state();
                (state.armed.remove(&fault.id), state.struck.contains_key(&fault.id))
            };
            if let Some(number) = armed {
                // If the fault started in the meantime, this does nothing.
                self.world().points.disarm(number);
            }
            if !has_struck {
                self.world().trace.count("faults whose moment never came");
                self.state().struck.insert(fault.id, Vec::new());
                self.state().over.insert(fault.id);
            }
            if !has_struck || which(fault) {
                self.abort(fault.id);
            }
        }
        self.0.cluster.start_all();
    }

    /// Stops the tasks of a fault, and ends it.
    fn abort(&self, fault: u64) {
        let running = self.state().running.remove(&fault);
        running.into_iter().flatten().for_each(|task| task.abort());
        self.end(fault);
    }

    fn world(&self) -> &Arc<World> {
        self.0.cluster.world()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().expect("no panic under this lock")
    }

    /// Runs a longer part of a fault.
    fn run(&self, fault: u64, work: impl Future<Output = ()> + Send + 'static) {
        let task = unprompted(|| self.0.tasks.spawn(Caused::new(work)));
        self.state().running.entry(fault).or_default().push(task.abort_handle());
    }

    fn struck(&self, who: &Who, there: Option<u64>) -> Vec<u64> {
        let world = self.world();
        let nodes = world.nodes();
        match who {
            Who::Nodes(chosen) => chosen.clone(),
            Who::Leader => world.points.leader().or(nodes.first().copied()).into_iter().collect(),
            Who::All => nodes,
            Who::There => there.into_iter().collect(),
        }
    }

    /// Stops the process of a node, and keeps it down until the fault ends.
    fn take_down(&self, fault: u64, node: u64, how: Stop) {
        self.0.cluster.begin_outage(node, fault);
        self.0.cluster.stop(node, how);
    }

    /// Removes the effects of a fault.
    fn end(&self, fault: u64) {
        unprompted(|| self.end_now(fault));
    }

    fn end_now(&self, fault: u64) {
        if !self.state().over.insert(fault) {
            return;
        }
        self.calm(fault);
        let struck = self.state().struck.get(&fault).cloned().unwrap_or_default();
        self.world().flights.end(fault, &struck);
        for node in self.world().nodes() {
            self.world().disk(node).mend(fault);
            self.world().clock(node).mend(fault);
            self.world().resume(node, fault);
            self.0.cluster.end_outage(node, fault);
        }
        self.world().trace.end_fault(fault);
    }
}
