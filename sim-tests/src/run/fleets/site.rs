//! The machines of a fleet: its instances, their supervisors, and the incidents.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::future::{join, join_all};
use madsim::task::JoinHandle;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::process::{self, Exit};
use crate::cluster::Cluster;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::fleets::{NEVER, Process, ROLLING_TIME};
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};
use crate::scenes::FLEET;
use crate::schedule::{Fleet, Incident, Restarts};
use crate::seed::stream;

const FIRST_PLACE: Place = FIRST_CLIENT + 700;
/// The shortest time from the end of a process to the start of its successor.
const FORK_TIME: Duration = Duration::from_millis(200);

pub(super) struct Site {
    pub cluster: Cluster,
    pub fleet: Fleet,
    pub namespace: String,
    pub place: Place,
    state: Mutex<State>,
}

pub(super) struct State {
    pub rng: StdRng,
    pub instances: Vec<Instance>,
    pub processes: Vec<Process>,
    pub outage_until: Duration,
    /// The number of the stage, and that of the last one in which the operator has restarted all instances.
    pub stage: usize,
    restarted_in: usize,
    tasks: Vec<JoinHandle<()>>,
}

pub(super) struct Instance {
    pub kind: Kind,
    /// The number of its namespace.
    pub service: usize,
    /// How all its processes must end now.
    pub order: Option<Exit>,
    /// How long its supervisor waits after that. `None` if it does not return.
    pub pause: Option<Duration>,
    pub burst_until: Duration,
    /// The number of its processes that have a value, and do not run it.
    pub waiting: usize,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Server,
    Unaffected,
    Sidecar,
    Job,
}

impl Site {
    pub fn new(cluster: &Cluster, fleet: &Fleet, number: u64) -> Arc<Site> {
        let namespace = format!("{FLEET}-{}", fleet.name);
        let state = Mutex::new(State {
            rng: stream(cluster.world().seed, &namespace),
            instances: Vec::new(),
            processes: Vec::new(),
            outage_until: Duration::ZERO,
            stage: 1,
            restarted_in: 0,
            tasks: Vec::new(),
        });
        Arc::new(Site { cluster: cluster.clone(), fleet: fleet.clone(), namespace, place: FIRST_PLACE + number, state })
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic under this lock")
    }

    pub fn processes(&self) -> Vec<Process> {
        self.state().processes.clone()
    }

    /// Starts the first instances and the jobs.
    pub fn open(self: &Arc<Self>) {
        (0..self.fleet.instances).for_each(|_| self.add(Kind::Server));
        (0..self.fleet.unaffected).for_each(|_| self.add(Kind::Unaffected));
        (0..self.fleet.sidecars.unwrap_or(0)).for_each(|_| self.add(Kind::Sidecar));
        let Some(interval) = self.fleet.jobs_every else { return };
        let site = self.clone();
        self.spawn(async move {
            loop {
                sleep(Duration::from_secs(interval)).await;
                site.add(Kind::Job);
            }
        });
    }

    pub fn begin_incidents(self: &Arc<Self>) {
        for (at, incident) in &self.fleet.incidents {
            self.spawn(self.clone().suffer(Duration::from_secs(*at), *incident));
        }
    }

    pub fn close(&self) {
        let tasks = std::mem::take(&mut self.state().tasks);
        tasks.iter().for_each(JoinHandle::abort);
    }

    /// Replaces an instance with one that has a new name.
    pub fn replace(self: &Arc<Self>, instance: usize) {
        if self.end(instance, Exit::Goodbye, None) {
            let service = self.state().instances[instance].service;
            self.add_to(service, Kind::Server);
        }
    }

    pub fn namespace_of(&self, service: usize) -> String {
        self.fleet.services.map_or(self.namespace.clone(), |_| format!("{}/s{service}", self.namespace))
    }

    /// Ends an instance, which its supervisor starts again.
    pub fn restart(&self, instance: usize, exit: Exit) {
        self.end(instance, exit, Some(self.restart_pause()));
    }

    /// The list goes on naming a process that has died without a report, so the operator looks at the machine too.
    pub async fn restart_waiting(self: &Arc<Self>, named: &[usize], how: Restarts) {
        let servers = self.servers();
        let waits = |instance: &usize| named.contains(instance) && self.state().instances[*instance].waiting > 0;
        let waiting = Vec::from_iter(servers.iter().copied().filter(waits));
        if let Restarts::Named(pause) = how {
            waiting.iter().for_each(|it| _ = self.end(*it, Exit::Goodbye, Some(Duration::from_secs(pause))));
        } else if !waiting.is_empty() {
            // As the guide says, it restarts all instances once in a stage, and then only the named ones.
            let stage = self.state().stage;
            let is_first = std::mem::replace(&mut self.state().restarted_in, stage) != stage;
            let mut servers = if is_first { servers } else { waiting };
            servers.shuffle(&mut self.state().rng);
            for server in &servers {
                if how == Restarts::Rolling {
                    self.restart(*server, Exit::Silence)
                } else {
                    self.replace(*server)
                }
                sleep(ROLLING_TIME / servers.len() as u32).await;
            }
        }
    }

    /// Returns false if the instance is already gone.
    fn end(&self, instance: usize, exit: Exit, pause: Option<Duration>) -> bool {
        let instance = &mut self.state().instances[instance];
        let exists = instance.pause.is_some();
        if exists {
            (instance.order, instance.pause) = (Some(exit), pause);
        }
        exists
    }

    fn restart_pause(&self) -> Duration {
        Duration::from_secs(self.fleet.restart_pause).max(FORK_TIME)
    }

    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.state().tasks.push(spawn(work));
    }

    fn add(self: &Arc<Self>, kind: Kind) {
        let service = self.state().instances.len() % self.fleet.services.unwrap_or(1);
        self.add_to(service, kind);
    }

    fn add_to(self: &Arc<Self>, service: usize, kind: Kind) {
        let number = self.state().instances.len();
        let pause = (kind != Kind::Job).then(|| self.restart_pause());
        self.state().instances.push(Instance {
            kind,
            service,
            order: None,
            pause,
            burst_until: Duration::ZERO,
            waiting: 0,
        });
        self.spawn(self.clone().supervise(number, kind));
    }

    async fn supervise(self: Arc<Self>, instance: usize, kind: Kind) {
        let boot_ms = self.state().rng.random_range(0..2_000);
        sleep(Duration::from_millis(boot_ms)).await;
        let workers = if kind == Kind::Server { self.fleet.workers } else { 0 };
        loop {
            let workers = join_all((1..=workers).map(|slot| self.keep_worker(instance, slot)));
            join(process::run(&self, instance, 0), workers).await;
            let Some(pause) = self.state().instances[instance].pause else { return };
            sleep(pause).await;
            let own = &mut self.state().instances[instance];
            if own.pause.is_none() {
                return;
            }
            (own.order, own.pause) = (None, Some(self.restart_pause()));
        }
    }

    async fn keep_worker(self: &Arc<Self>, instance: usize, slot: usize) {
        while self.state().instances[instance].order.is_none() {
            process::run(self, instance, slot).await;
            sleep(FORK_TIME).await;
        }
    }

    /// The servers that are not gone, with the canaries first.
    fn servers(&self) -> Vec<usize> {
        let State { instances, processes, .. } = &*self.state();
        let mut all = Vec::from_iter(0..instances.len());
        all.retain(|n| instances[*n].kind == Kind::Server && instances[*n].pause.is_some());
        let holds = |process: &Process| process.held.last().is_some_and(|held| held.end == NEVER);
        all.sort_by_key(|n| !processes.iter().any(|it| it.instance == *n && holds(it)));
        all
    }

    async fn suffer(self: Arc<Self>, after: Duration, incident: Incident) {
        sleep(after).await;
        let (servers, seconds) = (self.servers(), Duration::from_secs);
        match incident {
            Incident::Deployment(time) => {
                for server in &servers {
                    self.replace(*server);
                    sleep(seconds(time) / servers.len() as u32).await;
                }
            }
            Incident::ScaleUp(count) => (0..count).for_each(|_| self.add(Kind::Server)),
            Incident::ScaleDown(count) => {
                for server in servers.into_iter().take(count) {
                    self.end(server, Exit::Goodbye, None);
                }
            }
            Incident::Restart(time) => {
                for server in servers.into_iter().filter(|server| *server > 0) {
                    self.end(server, Exit::Goodbye, Some(seconds(time)));
                }
            }
            Incident::Kill => self.restart(servers[0], Exit::Silence),
            Incident::Burst(time) => self.state().instances[servers[0]].burst_until = elapsed() + seconds(time),
            Incident::Outage(time) => self.state().outage_until = elapsed() + seconds(time),
        }
    }
}
