//! The machines of a run, and the processes of their nodes.
//!
//! A machine has a disk, stores and a clock, which outlive its processes. An incarnation is one process of a node.
//! After its end, destructors that still run cannot change anything, because everything it uses checks whether it is
//! alive.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::host::Host;
use madsim::runtime::{Handle, NodeHandle};
use rand::Rng as _;
use rand::rngs::StdRng;

use crate::confidential;
use crate::host::clock::{ClockSkew, SimClock};
use crate::host::entropy::SimEntropy;
use crate::host::files::{Disk, DiskSettings, SimFiles, TakenFiles};
use crate::host::flights::Flights;
use crate::host::issuer::Issuer;
use crate::host::lifeline::SimLifeline;
use crate::host::net::{Net, NetSettings, SimNet};
use crate::host::points::Points;
use crate::host::receivers::Inbox;
use crate::host::spawn::SimSpawn;
use crate::host::store::{Shelf, SimStores, TakenStores};
use crate::host::workers::SimWorkers;
use crate::runtime::{cause, elapsed};
use crate::schedule::Point;
use crate::seed::stream;
use crate::sometimes;
use crate::trace::{Actor, Event, Member, Trace};

/// The separate machine on which a backup is restored.
pub const RESTORED: u64 = 99;
/// The separate machine that opens copies of disks. Its processes do not appear in the trace.
pub const COPIES: u64 = 98;

/// How a process is stopped from outside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// `kill -9`, or the node stopped itself. Unsynced writes remain in the memory of the operating system.
    Crash,
    /// The machine lost power. Unsynced data is lost, in part or completely.
    PowerLoss,
}

/// A process of a node, from its start to its end.
pub struct Incarnation {
    pub node: u64,
    pub number: u32,
    /// When it was started.
    pub booted: Duration,
    alive: AtomicBool,
    called_files: AtomicBool,
    accepted: AtomicBool,
    heard: AtomicBool,
    rng: Mutex<StdRng>,
    /// By the name of a task. Each task holds a copy until it ends.
    tokens: Mutex<BTreeMap<&'static str, Arc<()>>>,
    mad: NodeHandle,
    world: Weak<World>,
}

/// A node that stopped itself.
#[derive(Clone, Debug)]
pub struct Death {
    pub node: u64,
    pub incarnation: u32,
    pub at: Duration,
    pub reason: String,
}

struct Machine {
    disk: Disk,
    shelf: Shelf,
    clock: Arc<ClockSkew>,
    /// When each of its processes was started.
    boots: Vec<Duration>,
    /// The faults that pause the process.
    paused_by: BTreeSet<u64>,
    /// When a process was last paused or resumed.
    paused_until: Option<Duration>,
    current: Option<Arc<Incarnation>>,
}

/// All data of a machine, which was taken away from it.
pub struct TakenData {
    files: TakenFiles,
    stores: TakenStores,
}

/// The complete environment of the nodes.
pub struct World {
    pub seed: u64,
    pub trace: Trace,
    pub net: Net,
    /// The calls of the nodes at which faults can start.
    pub points: Points,
    /// The requests of the workload.
    pub flights: Flights,
    /// The receivers of hooks.
    pub inbox: Inbox,
    pub issuer: Issuer,
    machines: Mutex<BTreeMap<u64, Machine>>,
    deaths: Mutex<Vec<Death>>,
    /// Each node that has made a group from the rows of group 0, with its log line.
    pub births: Mutex<Vec<(u64, String)>>,
    /// The log lines of all nodes, each with its node and incarnation.
    lines: Mutex<Vec<((u64, u32), String)>>,
    /// The first secret whose plain text has left the memory of a node.
    exposed: Mutex<Option<String>>,
    processes: Mutex<BTreeMap<madsim::task::NodeId, Arc<Incarnation>>>,
}

thread_local! {
    // There is one world per process and thread. This is for code that cannot receive it as an argument, such as the
    // runtime of openraft.
    static WORLD: RefCell<Weak<World>> = const { RefCell::new(Weak::new()) };
}

impl World {
    /// Creates a world with these machines. No node runs yet.
    pub fn new(seed: u64, trace: Trace, nodes: &[u64], disk: DiskSettings, net: NetSettings) -> Arc<World> {
        let machine = |node: &u64| {
            let own = Disk::new(disk.clone(), stream(seed, &format!("disk/{node}")));
            let machine = Machine {
                shelf: Shelf::new(disk.clone(), own.clone(), stream(seed, &format!("store/{node}"))),
                disk: own,
                clock: Arc::new(ClockSkew::default()),
                boots: Vec::new(),
                paused_by: BTreeSet::new(),
                paused_until: None,
                current: None,
            };
            (*node, machine)
        };
        let world = Arc::new(World {
            seed,
            net: Net::new(net, seed, trace.clone()),
            points: Points::default(),
            flights: Flights::default(),
            inbox: Inbox::new(seed),
            issuer: Issuer::default(),
            trace,
            machines: Mutex::new(nodes.iter().chain([&RESTORED, &COPIES]).map(machine).collect()),
            deaths: Mutex::default(),
            births: Mutex::default(),
            lines: Mutex::default(),
            exposed: Mutex::default(),
            processes: Mutex::default(),
        });
        WORLD.with(|current| *current.borrow_mut() = Arc::downgrade(&world));
        world
    }

    /// The number of log lines with these words.
    pub fn logged(&self, words: &str) -> usize {
        self.lines.lock().expect("no panic under this lock").iter().filter(|(_, line)| line.contains(words)).count()
    }

    /// The same for the current process of one node.
    pub fn logged_by(&self, node: u64, words: &str) -> usize {
        let process = (node, self.incarnation(node));
        let lines = self.lines.lock().expect("no panic under this lock");
        lines.iter().filter(|(by, line)| *by == process && line.contains(words)).count()
    }

    /// Fails if a node has [exposed](Incarnation::exposes) a secret.
    pub fn check_exposed(&self) -> Result<(), String> {
        self.exposed.lock().expect("no panic under this lock").clone().map_or(Ok(()), Err)
    }

    /// By how much the time of a node can have differed from the true one so far. It goes by the clocks of a majority.
    pub fn clock_error(&self) -> Duration {
        self.nodes().into_iter().map(|node| self.clock(node).largest_error()).sum()
    }

    /// The most time that a fast clock has gained so far.
    pub fn clock_gain(&self) -> Duration {
        self.nodes().into_iter().map(|node| self.clock(node).gained()).max().unwrap_or_default()
    }

    /// By how much the time of a node can have been behind the true one. If clocks differ, a node can go by that of
    /// another node, and cannot know for how long its reading has travelled.
    pub fn clock_lag(&self) -> Duration {
        let error = self.clock_error();
        if error.is_zero() { error } else { error + self.net.longest_travel() }
    }

    fn machines(&self) -> MutexGuard<'_, BTreeMap<u64, Machine>> {
        self.machines.lock().expect("no panic under this lock")
    }

    fn machine<T>(&self, node: u64, with: impl FnOnce(&mut Machine) -> T) -> T {
        with(self.machines().get_mut(&node).expect("schedules name only nodes that exist"))
    }

    /// The sorted numbers of the machines, without [`RESTORED`] and [`COPIES`].
    pub fn nodes(&self) -> Vec<u64> {
        self.machines().keys().copied().filter(|node| ![RESTORED, COPIES].contains(node)).collect()
    }

    /// Gives another disk to a machine on which no process runs.
    pub fn exchange_disk(&self, node: u64, disk: Disk) {
        self.machine(node, |machine| {
            assert!(machine.current.is_none(), "node {node} uses its disk");
            machine.disk = disk;
        });
    }

    /// Takes all data away from a machine on which no process runs.
    pub fn take_data(&self, node: u64) -> TakenData {
        assert!(self.running(node).is_none(), "node {node} uses its data");
        TakenData { files: self.disk(node).take_files(), stores: self.shelf(node).take_stores() }
    }

    /// Replaces the data of a machine, on which no process runs, by what was taken away.
    pub fn return_data(&self, node: u64, TakenData { files, stores }: TakenData) {
        assert!(self.running(node).is_none(), "node {node} uses its data");
        self.disk(node).return_files(files);
        self.shelf(node).return_stores(stores);
    }

    /// Starts a process on a machine. Restores its power if necessary.
    pub fn boot(self: &Arc<World>, node: u64) -> (Arc<Incarnation>, Host) {
        let (process, disk, shelf, clock) = self.machine(node, |machine| {
            assert!(machine.current.is_none(), "node {node} runs already");
            machine.boots.push(elapsed());
            let number = machine.boots.len() as u32;
            let mad = Handle::current().create_node().name(format!("node-{node}.{number}")).build();
            let process = Arc::new(Incarnation {
                node,
                number,
                booted: elapsed(),
                alive: AtomicBool::new(true),
                called_files: AtomicBool::new(false),
                accepted: AtomicBool::new(false),
                heard: AtomicBool::new(false),
                rng: Mutex::new(stream(self.seed, &format!("nodes/{node}/{number}/runtime"))),
                tokens: Mutex::default(),
                mad,
                world: Arc::downgrade(self),
            });
            machine.current = Some(process.clone());
            (process, machine.disk.clone(), machine.shelf.clone(), machine.clock.clone())
        });
        self.processes.lock().expect("no panic under this lock").insert(process.mad.id(), process.clone());
        self.net.started(&process);
        process.event("boot", format_args!(""));
        let host = Host {
            clock: Arc::new(SimClock::new(clock)),
            spawn: Arc::new(SimSpawn::new(process.clone())),
            workers: Arc::new(SimWorkers::new(process.clone(), shelf.clone())),
            entropy: Arc::new(SimEntropy::new(self.seed, &process)),
            files: Arc::new(SimFiles::new(disk, process.clone())),
            stores: Arc::new(SimStores::new(shelf, process.clone())),
            peers: Arc::new(SimNet::new(self.net.clone(), process.clone())),
            lifeline: Arc::new(SimLifeline::new(process.clone())),
        };
        (process, host)
    }

    /// Stops the process on a machine. Returns `false` if none runs. With `PowerLoss`, the machine loses power in
    /// either case.
    pub fn stop(&self, node: u64, how: Stop) -> bool {
        let stopped = self.machine(node, |machine| {
            let process = machine.current.take();
            machine.paused_by.clear();
            if let Some(process) = &process {
                process.alive.store(false, Ordering::Relaxed);
            }
            match how {
                Stop::Crash => {
                    machine.disk.crash();
                    if machine.shelf.crash() > 0 {
                        self.trace.sometimes(sometimes::Point::StoreLostItsMemory);
                    }
                }
                Stop::PowerLoss => {
                    let lost = machine.disk.power_loss();
                    let stores = machine.shelf.power_loss(&self.trace);
                    lost.points().into_iter().for_each(|point| self.trace.sometimes(point));
                    let members = [("nodes", Member::Places(&[node]))];
                    self.trace.of_run("power-loss", &members, format_args!("{lost}; {stores}"));
                }
            }
            process
        });
        let Some(process) = stopped else {
            if how == Stop::PowerLoss {
                self.net.darken(node);
            }
            return false;
        };
        process.event("stop", format_args!("{how:?}"));
        self.net.stopped(&process, how);
        self.processes.lock().expect("no panic under this lock").remove(&process.mad.id());
        // Resume a paused node first. Then the executor drops its queued tasks, and not madsim while it holds its
        // lock.
        Handle::current().resume(process.mad.id());
        Handle::current().kill(process.mad.id());
        true
    }

    /// Pauses all tasks of a node, if it runs. They continue after [`resume`](Self::resume) was called for every
    /// cause.
    pub fn pause(&self, node: u64, cause: u64) {
        let paused = self.machine(node, |machine| {
            let process = machine.current.clone()?;
            machine.paused_until = Some(elapsed());
            (machine.paused_by.insert(cause) && machine.paused_by.len() == 1).then_some(process)
        });
        if let Some(process) = paused {
            cause::aside(|| process.event("pause", format_args!("")));
            Handle::current().pause(process.mad.id());
        }
    }

    /// Ends the pause of this cause.
    pub fn resume(&self, node: u64, cause: u64) {
        let resumed = self.machine(node, |machine| {
            let process = machine.current.clone()?;
            if machine.paused_by.contains(&cause) {
                machine.paused_until = Some(elapsed());
            }
            (machine.paused_by.remove(&cause) && machine.paused_by.is_empty()).then_some(process)
        });
        if let Some(process) = resumed {
            cause::aside(|| process.event("resume", format_args!("")));
            Handle::current().resume(process.mad.id());
        }
    }

    /// Whether a fault has paused the process on a machine.
    pub fn is_paused(&self, node: u64) -> bool {
        self.machine(node, |machine| !machine.paused_by.is_empty())
    }

    /// When the last pause of a machine has ended, or the current one has begun. `None` if it has had none.
    pub fn paused_until(&self, node: u64) -> Option<Duration> {
        self.machine(node, |machine| machine.paused_until)
    }

    /// The process that runs on a machine.
    pub fn running(&self, node: u64) -> Option<Arc<Incarnation>> {
        self.machine(node, |machine| machine.current.clone())
    }

    /// The number of the newest process on a machine.
    pub fn incarnation(&self, node: u64) -> u32 {
        self.machine(node, |machine| machine.boots.len() as u32)
    }

    /// When each process of a machine was started.
    pub fn boots(&self, node: u64) -> Vec<Duration> {
        self.machine(node, |machine| machine.boots.clone())
    }

    pub fn disk(&self, node: u64) -> Disk {
        self.machine(node, |machine| machine.disk.clone())
    }

    pub fn shelf(&self, node: u64) -> Shelf {
        self.machine(node, |machine| machine.shelf.clone())
    }

    pub fn clock(&self, node: u64) -> Arc<ClockSkew> {
        self.machine(node, |machine| machine.clock.clone())
    }

    /// The nodes that stopped themselves so far, in order.
    pub fn deaths(&self) -> Vec<Death> {
        self.deaths.lock().expect("no panic under this lock").clone()
    }
}

impl Incarnation {
    /// Whether this process still runs. If not, its calls have no effect.
    pub fn is_alive(&self) -> bool {
        self.alive.load(Ordering::Relaxed)
    }

    /// Records an event of this process, and returns its number.
    pub fn event(&self, kind: &'static str, detail: fmt::Arguments<'_>) -> u64 {
        self.record(kind, &[], detail)
    }

    /// Records an event of this process with its own members, and returns its number.
    pub fn record(
        &self,
        kind: &'static str,
        members: &[(&'static str, Member<'_>)],
        detail: fmt::Arguments<'_>,
    ) -> u64 {
        self.follow_up(cause::current(), kind, members, detail)
    }

    /// Records an event of this process with this cause, and returns its number.
    pub fn follow_up(
        &self,
        cause: Option<u64>,
        kind: &'static str,
        members: &[(&'static str, Member<'_>)],
        detail: fmt::Arguments<'_>,
    ) -> u64 {
        let actor = Actor::Node { node: self.node, incarnation: self.number };
        let world = self.world.upgrade().filter(|_| self.node != COPIES);
        world.map_or(0, |world| world.trace.record(Event { actor, kind, cause, members, detail }))
    }

    /// This process has reached a point at which a fault may start, which may stop it. Call it without holding a lock.
    pub fn reach(&self, point: Point) {
        // Faults affect only the main cluster. The restored one has only the faults of its own script.
        let is_apart = [RESTORED, COPIES].contains(&self.node);
        if let Some(world) = self.world.upgrade().filter(|_| self.is_alive() && !is_apart) {
            world.points.reach(self.node, point);
        }
    }

    /// This process is about to send a frame. `entries` returns the log entries in it, each with its request.
    pub fn sends_entries(&self, entries: impl FnOnce() -> Vec<(LogId, String)>) {
        let Some(world) = self.world.upgrade().filter(|world| world.points.waits_for_entry()) else { return };
        for (entry, request) in entries() {
            let Some(flight) = world.flights.send_entry(entry, &request) else { continue };
            world.points.reach_with(self.node, Point::EntrySent, Some(&flight));
            if flight.is_later_step || flight.progress().entries.len() > 1 {
                world.points.reach_with(self.node, Point::LaterEntrySent, Some(&flight));
            }
        }
    }

    /// This process calls its files.
    pub fn calls_files(&self, points: &[Point]) {
        if !self.called_files.swap(true, Ordering::Relaxed) {
            self.reach(Point::Boot);
        }
        if !self.accepted.load(Ordering::Relaxed) {
            self.reach(Point::DuringRecovery);
        }
        points.iter().for_each(|point| self.reach(*point));
    }

    /// This process accepts connections, so its recovery is complete.
    pub fn accepts(&self) {
        self.accepted.store(true, Ordering::Relaxed);
    }

    /// A frame of another node arrives at this process.
    pub fn hears(&self, point: Option<Point>) {
        if let Some(point) = point {
            if !self.heard.swap(true, Ordering::Relaxed) {
                self.reach(Point::FirstFrameAccepted);
            }
            self.reach(point);
        }
    }

    /// A task with this name counts as running for as long as it holds the result.
    pub fn task_token(&self, name: &'static str) -> Arc<()> {
        self.tokens.lock().expect("no panic under this lock").entry(name).or_default().clone()
    }

    /// The number of running tasks with each name.
    pub fn running_tasks(&self) -> Vec<(&'static str, usize)> {
        let tokens = self.tokens.lock().expect("no panic under this lock");
        tokens.iter().map(|(name, token)| (*name, Arc::strong_count(token) - 1)).collect()
    }

    /// The executor for tasks of this process.
    pub fn tasks(&self) -> &NodeHandle {
        &self.mad
    }

    /// The node puts these bytes into a place outside of its memory.
    pub fn exposes(&self, place: &str, bytes: &[u8]) {
        self.note_exposure(confidential::check(self.node, place, bytes));
    }

    fn note_exposure(&self, checked: Result<(), String>) {
        if let (Err(what), Some(world)) = (checked, self.world.upgrade()) {
            world.exposed.lock().expect("no panic under this lock").get_or_insert(what);
        }
    }

    /// The node stops itself. This is recorded, and then has the effect of a crash.
    pub fn fatal(&self, reason: &str) {
        let Some(world) = self.world.upgrade().filter(|_| self.is_alive()) else { return };
        self.event("fatal", format_args!("{reason}"));
        world.trace.sometimes(sometimes::Point::StoppedItself);
        let death = Death { node: self.node, incarnation: self.number, at: elapsed(), reason: reason.to_owned() };
        world.deaths.lock().expect("no panic under this lock").push(death);
        world.stop(self.node, Stop::Crash);
    }
}

fn current_process() -> Option<Arc<Incarnation>> {
    let world = WORLD.with(|world| world.borrow().upgrade())?;
    let processes = world.processes.lock().expect("no panic under this lock");
    processes.get(&madsim::plugin::node()).cloned()
}

/// Stops the node of the current task. Does nothing outside of a node.
pub fn fatal_for_current_node(reason: &str) {
    if let Some(process) = current_process() {
        process.fatal(reason);
    }
}

/// The node of the current task and its incarnation. `None` outside of a node.
pub fn current_node() -> Option<(u64, u32)> {
    current_process().map(|process| (process.node, process.number))
}

/// Records a log line for the node of the current task. Does nothing outside of a node.
pub fn log_for_current_node(level: &'static str, what: &str) {
    if let Some(process) = current_process() {
        process.record("log", &[("level", Member::Text(level))], format_args!("{what}"));
        process.note_exposure(confidential::check_report(process.node, "a log line", what.as_bytes()));
        if let Some(world) = process.world.upgrade() {
            world
                .lines
                .lock()
                .expect("no panic under this lock")
                .push(((process.node, process.number), what.to_owned()));
        }
        if what.contains("copying the rows of a new group") {
            process.reach(Point::CopyBegan);
        }
        if let Some(world) = process.world.upgrade().filter(|_| what.contains("made the replica of a new group")) {
            world.births.lock().expect("no panic under this lock").push((process.node, what.to_owned()));
        }
    }
}

/// A random number from the stream of the current node. `None` outside of a node.
pub fn draw_for_current_node() -> Option<u64> {
    current_process().map(|process| process.rng.lock().expect("no panic under this lock").next_u64())
}
