//! The nodes of a run. Only this module starts and stops the code of the nodes.

pub mod leaders;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::Router;
use confman_consensus::raft::Member;
use confman_core::base::{GroupId, Level, LogId, NodeId};
use confman_core::config::{
    ApiKey, FollowerWrites, HistoryConfig, HttpConfig, IssuerConfig, MemberConfig, MonitoringConfig, NodeConfig,
    PeerConfig, RaftConfig, RequestConfig, Role, Secret, StorageConfig, TracesConfig, UpgradeConfig,
};
use confman_core::host::{BoxFuture, Host, Receivers, Row, Span, Transport};
use confman_core::model::Command;
use confman_server::http::Entrance;
use confman_service::routing::Locator;
use confman_service::secrets::MasterKeys;
use sha2::{Digest, Sha256};
use tokio::sync::oneshot;

use crate::confidential::{ADMIN_KEY, PEER_PASSWORD};
use crate::host::issuer;
use crate::host::net::FrameTap;
use crate::laws::History;
use crate::laws::votes::VoteTap;
use crate::observation::{KeptHistory, Observation, PANICKED};
use crate::runtime::cause::{Caused, aside};
use crate::runtime::{Guarded, Panicked, elapsed, within};
use crate::schedule::{self, Schedule};
use crate::sometimes::Point;
use crate::world::{COPIES, Incarnation, RESTORED, Stop, World};

/// The free disk space that a node needs, in segments of its log.
pub const RESERVED_SEGMENTS: u64 = 4;

/// How long a node may take to stop after a request, before its process is killed.
const ENDS_WITHIN: Duration = Duration::from_secs(10);

/// See [`SimNode::read_index`].
pub struct ReadIndex {
    pub index: LogId,
    pub applied: Option<LogId>,
}

/// A running node.
pub trait SimNode: Send + Sync {
    /// The router for requests of clients.
    fn router(&self) -> Router;
    /// The current state of the node, as it reports it.
    fn observe(&self) -> Observation;
    /// The log entry that a linearizable read of a group on this node covers, and the last one that the node has applied
    /// then. Fails with the reason if that takes longer than `patience`.
    fn read_index(&self, group: GroupId, patience: Duration) -> BoxFuture<'static, Result<ReadIndex, String>>;
    /// Proposes a command to Raft in group 0, past the API. Returns its log entry once the node has applied it.
    fn propose(&self, command: Command, patience: Duration) -> BoxFuture<'static, Result<LogId, String>>;
    /// Stops the node gracefully.
    fn stop(&self) -> BoxFuture<'static, ()>;
    /// The members of the cluster with their addresses, as the node knows them.
    fn members(&self) -> Arc<BTreeMap<NodeId, Member>>;
    /// The history of a group, with the changes from the log index `from` on. `None` while it cannot be read.
    fn history(&self, group: GroupId, _from: u64) -> Option<KeptHistory>;
    /// The Raft groups, as the node sees them.
    fn groups(&self) -> Option<Arc<Locator>>;
    /// All rows of a group. Rows that are in memory are read from there. `None` while they cannot be read.
    fn rows(&self, group: GroupId) -> Option<Vec<Row>>;
    /// The metrics as text, without a request.
    fn metrics(&self) -> String;
    /// The spans that the node has exported.
    fn spans(&self) -> Vec<Span>;
    /// Replaces the API keys of its settings.
    fn reload_keys(&self, keys: Vec<ApiKey>);
    /// Replaces its master keys.
    fn reload_master_keys(&self, keys: MasterKeys);
}

/// The services that a node calls, besides other nodes.
pub struct Outside {
    pub receivers: Arc<dyn Receivers>,
    pub issuer: Arc<dyn Transport>,
}

/// Starts the nodes of a cluster.
pub trait NodeFactory: Send + Sync {
    /// Starts a node on this host. Fails with the reason if the node does not start. `entrance` gets what responds to
    /// requests in the meantime.
    fn start(
        &self,
        host: Host,
        outside: Outside,
        config: NodeConfig,
        schedule: &Schedule,
        entrance: oneshot::Sender<Entrance>,
    ) -> BoxFuture<'static, Result<Arc<dyn SimNode>, String>>;

    /// An observer of the frames between nodes that reports their votes.
    fn vote_tap(&self, votes: VoteTap) -> Option<Arc<dyn FrameTap>>;
}

/// The nodes of a cluster, and everything that keeps them down.
#[derive(Clone)]
pub struct Cluster(Arc<Inner>);

/// A running node and its process.
type Served = (Arc<Incarnation>, Arc<dyn SimNode>);

type Serving = BTreeMap<u64, Served>;

struct Inner {
    world: Arc<World>,
    factory: Arc<dyn NodeFactory>,
    schedule: Schedule,
    serving: Mutex<Serving>,
    /// The faults that keep each node down.
    outages: Mutex<BTreeMap<u64, BTreeSet<u64>>>,
    /// Nodes that stay down until the end of the run, because they detected damage and stopped.
    given_up: Mutex<BTreeSet<u64>>,
    /// The nodes that must serve requests after the faults.
    members: Mutex<BTreeSet<u64>>,
    /// Nodes that are stopping gracefully.
    ending: Mutex<BTreeSet<u64>>,
    /// The number of times each node has moved.
    moves: Mutex<BTreeMap<u64, u64>>,
    keeps_first_addresses: AtomicBool,
    /// The number of times each node got another URL.
    url_changes: Mutex<BTreeMap<u64, u64>>,
    /// Nodes that run the new version, if the cluster starts with the old one.
    upgraded: Mutex<BTreeSet<u64>>,
    /// Whether the old version is the one that writes the old data, and not the previous release.
    writes_old_data: AtomicBool,
    /// The nodes with other settings than those of the schedule.
    knobs: Mutex<BTreeMap<u64, schedule::Knobs>>,
    /// The state of stopped nodes, which is dropped later.
    buried: Mutex<Vec<Served>>,
    history: History,
}

impl Cluster {
    /// Creates the cluster of a schedule. No node runs yet.
    pub fn new(world: Arc<World>, factory: Arc<dyn NodeFactory>, schedule: Schedule, history: History) -> Cluster {
        for node in world.nodes().into_iter().chain([RESTORED]) {
            world.net.name(&peer_address(node, 0), node);
        }
        let cluster = Cluster::apart(world, factory, schedule, history);
        for spare in cluster.0.schedule.nodes + 1..=cluster.0.schedule.machines() {
            cluster.begin_outage(spare, NOT_IN_SERVICE);
        }
        cluster
    }

    /// Creates a cluster that does not include the nodes of the world.
    pub fn apart(world: Arc<World>, factory: Arc<dyn NodeFactory>, schedule: Schedule, history: History) -> Cluster {
        let (serving, outages, given_up, ending, moves, url_changes, upgraded, knobs, buried) = Default::default();
        let members = Mutex::new((1..=schedule.nodes).collect());
        Cluster(Arc::new(Inner {
            world,
            factory,
            schedule,
            serving,
            outages,
            given_up,
            members,
            ending,
            moves,
            keeps_first_addresses: AtomicBool::new(false),
            url_changes,
            upgraded,
            writes_old_data: AtomicBool::new(true),
            knobs,
            buried,
            history,
        }))
    }

    /// Creates another cluster in the same world, with the same code and settings.
    pub fn another(&self) -> Cluster {
        let Inner { world, factory, schedule, .. } = &*self.0;
        let mut schedule = schedule.clone();
        (schedule.knobs.upgrade_after_ms, schedule.knobs.data_level) = (None, None);
        Cluster::apart(world.clone(), factory.clone(), schedule, History::default())
    }

    /// Starts the node of a spare machine, which has no data.
    pub fn take_into_service(&self, spare: u64) {
        self.end_outage(spare, NOT_IN_SERVICE);
    }

    /// A machine is lost permanently, with all its data.
    pub fn lose(&self, node: u64) {
        self.begin_outage(node, LOST);
        self.stop(node, Stop::PowerLoss);
    }

    /// Changes the address of a stopped node. The old address becomes unused. Nodes that start later have the new one
    /// in their settings.
    pub fn move_node(&self, node: u64) {
        let mut moves = self.0.moves.lock().expect("no panic under this lock");
        let count = moves.entry(node).or_default();
        self.0.world.net.forget(&peer_address(node, *count));
        *count += 1;
        self.0.world.net.name(&peer_address(node, *count), node);
    }

    /// Whether nodes that start from now on have the first addresses of the others in their settings instead.
    pub fn keep_first_addresses(&self, keeps: bool) {
        self.0.keeps_first_addresses.store(keeps, Ordering::Relaxed);
    }

    /// Changes the URL of a stopped node. Its address for other nodes stays the same.
    pub fn change_url(&self, node: u64) {
        *self.0.url_changes.lock().expect("no panic under this lock").entry(node).or_default() += 1;
    }

    /// The URL of a node for clients. Simulated clients also reach the node at its earlier URLs.
    pub fn url(&self, node: u64) -> String {
        let changes = self.0.url_changes.lock().expect("no panic under this lock");
        url_after(node, changes.get(&node).copied().unwrap_or(0))
    }

    /// Selects the new or the old version for the next start of the node.
    pub fn install(&self, node: u64, is_new: bool) {
        let mut upgraded = self.0.upgraded.lock().expect("no panic under this lock");
        if is_new {
            upgraded.insert(node)
        } else {
            upgraded.remove(&node)
        };
    }

    /// Selects the new version for all nodes that have written old data. They can only go back to the previous release.
    pub fn install_over_old_data(&self) {
        self.0.writes_old_data.store(false, Ordering::Relaxed);
        (1..=self.0.schedule.nodes).for_each(|node| self.install(node, true));
    }

    /// The newest format level that a node reads after its next start.
    fn reads(&self, node: u64) -> Level {
        if !self.of_old_version().contains(&node) {
            return Level::NEWEST;
        }
        match self.0.schedule.knobs.data_level {
            Some(level) if self.0.writes_old_data.load(Ordering::Relaxed) => level,
            _ => Level::OLDEST_SERVED,
        }
    }

    /// Gives a node other settings than those of the schedule, from its next start on.
    pub fn configure(&self, node: u64, change: impl FnOnce(&mut schedule::Knobs)) {
        let mut own = self.0.knobs.lock().expect("no panic under this lock");
        change(own.entry(node).or_insert_with(|| self.0.schedule.knobs.clone()));
    }

    /// The nodes that run the old version. Nodes that join later start with the new one.
    pub fn of_old_version(&self) -> Vec<u64> {
        let upgraded = self.0.upgraded.lock().expect("no panic under this lock");
        let begins_old = self.0.schedule.knobs.upgrade_after_ms.is_some();
        (1..=self.0.schedule.nodes).filter(|node| begins_old && !upgraded.contains(node)).collect()
    }

    /// The address of a node for other nodes.
    pub fn peer_address(&self, node: u64) -> String {
        let moves = self.0.moves.lock().expect("no panic under this lock");
        peer_address(node, moves.get(&node).copied().unwrap_or(0))
    }

    pub fn has_moved(&self, node: u64) -> bool {
        self.peer_address(node) != peer_address(node, 0)
    }

    /// Whether a machine is lost permanently.
    pub fn is_lost(&self, node: u64) -> bool {
        self.is_kept_down_by(node, LOST)
    }

    /// The machines that are in the cluster, were in it, or are being added.
    pub fn in_service(&self) -> Vec<u64> {
        let mut nodes = self.0.world.nodes();
        nodes.retain(|node| !self.is_kept_down_by(*node, NOT_IN_SERVICE));
        nodes
    }

    /// The nodes that must serve requests after the faults: the initial members, until
    /// [`set_members`](Self::set_members) changes them. Excludes nodes that stopped because of damage.
    pub fn members(&self) -> Vec<u64> {
        let mut members: Vec<u64> = self.0.members.lock().expect("no panic under this lock").iter().copied().collect();
        members.retain(|node| !self.has_given_up(*node));
        members
    }

    /// Sets the nodes that must serve requests after the faults.
    pub fn set_members(&self, members: BTreeSet<u64>) {
        *self.0.members.lock().expect("no panic under this lock") = members;
    }

    fn serving(&self) -> MutexGuard<'_, Serving> {
        self.0.serving.lock().expect("no panic under this lock")
    }

    fn ending(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.0.ending.lock().expect("no panic under this lock")
    }

    fn outages(&self) -> MutexGuard<'_, BTreeMap<u64, BTreeSet<u64>>> {
        self.0.outages.lock().expect("no panic under this lock")
    }

    pub fn schedule(&self) -> &Schedule {
        &self.0.schedule
    }

    pub fn factory(&self) -> Arc<dyn NodeFactory> {
        self.0.factory.clone()
    }

    pub fn history(&self) -> &History {
        &self.0.history
    }

    pub fn world(&self) -> &Arc<World> {
        &self.0.world
    }

    /// Starts the process of a node, if none runs. The node serves requests after its start has completed.
    pub fn start(&self, node: u64) {
        if self.0.world.running(node).is_none() {
            aside(|| drop(self.boot(node)));
        }
    }

    /// Starts the process of a node that does not run. Its entrance responds before the start has completed.
    pub fn boot(&self, node: u64) -> (Arc<Incarnation>, oneshot::Receiver<Entrance>) {
        let (process, host) = self.0.world.boot(node);
        let (opens, entrance) = oneshot::channel();
        let outside = self.outside(&process, &host);
        let starting = self.0.factory.start(host, outside, self.node_config(node), self.schedule(), opens);
        let (cluster, started) = (self.clone(), process.clone());
        process.tasks().spawn(Caused::new(async move {
            let process = started;
            match Guarded::new(starting).await {
                Ok(Ok(sim_node)) if process.is_alive() => {
                    process.event("serving", format_args!(""));
                    cluster.serving().insert(node, (process, sim_node));
                }
                Ok(Ok(_)) => {}
                Ok(Err(why)) => process.fatal(&format!("would not start: {why}")),
                Err(Panicked(what)) => process.fatal(&format!("{PANICKED}: {what}")),
            }
        }));
        (process, entrance)
    }

    fn outside(&self, process: &Arc<Incarnation>, host: &Host) -> Outside {
        let Inner { world, schedule, .. } = &*self.0;
        let disturbed_ms = if schedule.is_undisturbed() { 0 } else { schedule.disturbed_ms };
        Outside {
            receivers: world.inbox.line(process, host.clock.clone(), world),
            issuer: world.issuer.line(process, world.seed, Duration::from_millis(disturbed_ms)),
        }
    }

    /// Starts a node that is not part of this cluster, with changed settings of the member `like`. It runs on the
    /// machine [`COPIES`], and has the address of that machine.
    pub async fn start_stranger(
        &self,
        like: u64,
        change: impl FnOnce(&mut NodeConfig),
    ) -> Result<Arc<dyn SimNode>, String> {
        let (mut config, address) = (self.node_config(like), peer_address(COPIES, 0));
        self.0.world.net.name(&address, COPIES);
        config.members.iter_mut().filter(|member| member.id.0 == like).for_each(|own| own.peer.clone_from(&address));
        (config.peer.listen, config.peer.address) = (address.clone(), address);
        change(&mut config);
        let (process, host) = self.0.world.boot(COPIES);
        let outside = self.outside(&process, &host);
        let starting = self.0.factory.start(host, outside, config, self.schedule(), oneshot::channel().0);
        let starting = process.tasks().spawn(Caused::new(Guarded::new(starting)));
        starting.await.map_err(|error| error.to_string())?.map_err(|Panicked(what)| format!("{PANICKED}: {what}"))?
    }

    /// Stops the process of a node. Returns `false` if none runs.
    pub fn stop(&self, node: u64, how: Stop) -> bool {
        let starting = self.0.world.running(node).is_some() && !self.serving().contains_key(&node);
        if starting {
            self.0.world.trace.sometimes(Point::StoppedWhileStarting);
        }
        let stopped = aside(|| self.0.world.stop(node, how));
        let served = self.serving().remove(&node);
        // The node itself may have called this. So its state must not be dropped here.
        self.0.buried.lock().expect("no panic under this lock").extend(served);
        stopped
    }

    /// Keeps a node down until [`end_outage`](Self::end_outage) is called with the same cause.
    pub fn begin_outage(&self, node: u64, cause: u64) {
        self.outages().entry(node).or_default().insert(cause);
    }

    /// Ends an outage. If it was the last one of the node, the node starts again.
    pub fn end_outage(&self, node: u64, cause: u64) {
        let was_down = self.outages().get_mut(&node).is_some_and(|causes| causes.remove(&cause));
        if was_down && !self.is_kept_down(node) {
            self.start(node);
        }
    }

    fn is_kept_down_by(&self, node: u64, cause: u64) -> bool {
        self.outages().get(&node).is_some_and(|causes| causes.contains(&cause))
    }

    fn is_kept_down(&self, node: u64) -> bool {
        self.has_given_up(node) || self.outages().get(&node).is_some_and(|causes| !causes.is_empty())
    }

    /// Keeps a node down that has detected damage and stopped.
    pub fn give_up(&self, node: u64) {
        self.0.given_up.lock().expect("no panic under this lock").insert(node);
    }

    /// Whether a node stays down because of [`give_up`](Self::give_up).
    pub fn has_given_up(&self, node: u64) -> bool {
        self.0.given_up.lock().expect("no panic under this lock").contains(&node)
    }

    /// Starts every node that is stopped or stopping, unless an outage keeps it down.
    pub fn start_all(&self) {
        let ending = std::mem::take(&mut *self.ending());
        for node in ending {
            self.stop(node, Stop::Crash);
        }
        for node in self.0.world.nodes() {
            if !self.is_kept_down(node) {
                self.start(node);
            }
        }
    }

    /// Restarts nodes that stopped themselves at least `after` ago, like a service manager.
    pub fn revive(&self, after: Duration) {
        let buried = std::mem::take(&mut *self.0.buried.lock().expect("no panic under this lock"));
        drop(buried);
        self.serving().retain(|_, (process, _)| process.is_alive());
        for node in self.0.world.nodes() {
            if self.is_kept_down(node) || self.0.world.running(node).is_some() {
                continue;
            }
            let died = self.0.world.deaths().iter().rev().find(|death| death.node == node).map(|death| death.at);
            if died.is_none_or(|at| at + after <= elapsed()) {
                self.start(node);
            }
        }
    }

    /// The process and the interface of a node, if it serves requests.
    pub fn node(&self, node: u64) -> Option<(Arc<Incarnation>, Arc<dyn SimNode>)> {
        self.serving().get(&node).filter(|(process, _)| process.is_alive()).cloned()
    }

    /// Whether a node is within [`end`](Self::end).
    pub fn is_stopping(&self, node: u64) -> bool {
        self.ending().contains(&node)
    }

    /// Stops a node gracefully, as in a restart by an operator. If it takes too long, its process is killed.
    pub async fn end(&self, node: u64) {
        if let Some((process, serving)) = self.node(node) {
            self.ending().insert(node);
            let ends = process.tasks().spawn(Caused::new(Guarded::new(async move { serving.stop().await })));
            if let Some(Ok(Err(panicked))) = within(ENDS_WITHIN, ends).await {
                process.fatal(&format!("an end panicked: {}", panicked.0));
            }
            self.ending().remove(&node);
        }
        self.stop(node, Stop::Crash);
    }

    /// The reports of all running nodes, in the order of their numbers.
    pub fn observe(&self) -> Vec<(Arc<Incarnation>, Observation)> {
        let serving: Vec<_> = self.serving().values().filter(|(process, _)| process.is_alive()).cloned().collect();
        serving.into_iter().map(|(process, node)| (process, node.observe())).collect()
    }

    /// The settings of a node.
    fn node_config(&self, node: u64) -> NodeConfig {
        let ms = Duration::from_millis;
        let schedule = &self.0.schedule;
        let own = self.0.knobs.lock().expect("no panic under this lock");
        let knobs = own.get(&node).unwrap_or(&schedule.knobs);
        let is_outdated = self.0.keeps_first_addresses.load(Ordering::Relaxed);
        let peer = |id: u64| if is_outdated && id != node { peer_address(id, 0) } else { self.peer_address(id) };
        let member = |id: u64| MemberConfig { id: NodeId(id), peer: peer(id), url: self.url(id) };
        let loaded = knobs.loaded(&issuer::section(&schedule.workload)).node;
        let main_issuer = issuer::config(&schedule.workload).map(IssuerConfig::main);
        let traces = TracesConfig { endpoint: String::new(), sample_percent: 0 };
        NodeConfig {
            cluster: "simulated".to_owned(),
            node: NodeId(node),
            data_dir: PathBuf::new(),
            http: HttpConfig {
                listen: format!("10.0.0.{node}:7400"),
                url: self.url(node),
                connections_max: 1_000,
                header_timeout: ms(10_000),
                idle_timeout: ms(60_000),
                body_timeout: ms(30_000),
                tls: None,
            },
            peer: PeerConfig {
                listen: peer(node),
                address: peer(node),
                secret: Some(Secret(PEER_PASSWORD.to_owned())),
                tls: None,
                connects_with_tls: false,
            },
            // An added node knows the initial members and itself.
            members: (1..=schedule.nodes).chain((node > schedule.nodes).then_some(node)).map(member).collect(),
            raft: RaftConfig {
                heartbeat: ms(knobs.heartbeat_ms),
                election_timeout_min: ms(knobs.election_timeout_ms.0),
                election_timeout_max: ms(knobs.election_timeout_ms.1),
                append_entries_max: knobs.append_entries_max,
                log_entries_kept: knobs.log_entries_kept,
            },
            storage: StorageConfig {
                segment_bytes: knobs.segment_bytes,
                snapshot_log_bytes: knobs.snapshot_log_bytes,
                reserve_bytes: RESERVED_SEGMENTS * knobs.segment_bytes,
                memory_bytes: knobs.memory_bytes.unwrap_or(1 << 20),
                newest: self.reads(node),
            },
            upgrade: UpgradeConfig { finish_after: ms(knobs.upgrade_after_ms.unwrap_or_default()) },
            history: HistoryConfig { retention: ms(knobs.history.retention_ms), max_bytes: knobs.history.bytes },
            requests: RequestConfig {
                write_timeout: ms(knobs.write_timeout_ms.unwrap_or(5_000)),
                follower_writes: match knobs.follower_writes {
                    schedule::FollowerWrites::Redirect => FollowerWrites::Redirect,
                    schedule::FollowerWrites::Forward => FollowerWrites::Forward,
                    schedule::FollowerWrites::Auto => FollowerWrites::Auto,
                },
                // Few, so that requests which are never finished fill the node during a run.
                in_flight_max: if schedule.groups.as_ref().is_some_and(|plan| plan.speedup.is_some()) {
                    4096
                } else {
                    64
                },
                ..loaded.requests
            },
            monitoring: MonitoringConfig { traces: schedule.has_traces().then_some(traces), ..loaded.monitoring },
            issuers: main_issuer.into_iter().chain(loaded.issuers).collect(),
            api_keys: vec![admin_key("simulated", ADMIN_KEY)],
            ..loaded
        }
    }

    /// The node that reports itself as leader in the highest term.
    pub fn leader(&self) -> Option<u64> {
        let claims = self.observe().into_iter().filter(|(_, seen)| seen.leads);
        claims.max_by_key(|(_, seen)| seen.term).map(|(process, _)| process.node)
    }
}

/// The outages of a spare machine before its first start, and of a lost machine. Faults are numbered from 1.
const NOT_IN_SERVICE: u64 = u64::MAX;
const LOST: u64 = u64::MAX - 1;

/// An API key in the settings of a node.
pub fn admin_key(name: &str, secret: &str) -> ApiKey {
    let (principal, sha256) = (format!("{name}@client"), Sha256::digest(secret).into());
    ApiKey { name: name.to_owned(), principal, role: Role::Admin, sha256, secrets: Vec::new() }
}

/// The address of a node for other nodes, after this number of moves.
fn peer_address(node: u64, moves: u64) -> String {
    format!("10.0.{moves}.{node}:7500")
}

/// The first URL of a node for clients.
pub fn url(node: u64) -> String {
    url_after(node, 0)
}

/// The URL of a node for clients, after this number of changes.
fn url_after(node: u64, changes: u64) -> String {
    format!("http://10.0.{changes}.{node}:7400")
}

/// The node that a URL belongs to, or belonged to.
pub fn node_of_url(text: &str) -> Option<u64> {
    let (_, rest) = text.strip_prefix("http://10.0.")?.split_once('.')?;
    rest.split_once(":7400").and_then(|(number, _)| number.parse().ok())
}
