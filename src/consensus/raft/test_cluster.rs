//! A cluster of Raft actors in one process. Its network delays and counts frames, and can isolate nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{GroupId, Level, LogId, Monotonic, NodeId, RequestId, StorageId, WallTime};
use confman_core::config::{RaftConfig, Secret, StorageConfig};
use confman_core::host::fake::{self, FakeHost};
use confman_core::host::{BoxFuture, Host, Link, LinkReceiver, LinkSender, PeerNet};
use confman_core::model::{Applied, Command, Content, Key, Namespace, Op, ValueType};
use confman_storage::apply::{ApplyHandle, ApplySettings};
use confman_storage::log::{Snapshots, Wal, WalSettings};
use openraft_rt_tokio::TokioRuntime;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::{GroupStorage, Member, ProposeError, RaftHandle, RaftServer, RaftSettings, answer_probe};
use crate::peer::{Frame, FrameKind, FrameRole, Identity, PeerClaim, PeerGuard, PeerHandle, PeerService, Refusal};

const GROUP: GroupId = GroupId::MAIN;
/// Frames in transit on one link. Tests never have more.
const PIPE_MAX: usize = 10_000;

/// A node, with access to its parts.
pub struct TestNode {
    pub id: NodeId,
    pub fake: FakeHost,
    pub raft: RaftHandle,
    pub apply: ApplyHandle,
    pub server: RaftServer,
}

pub struct TestCluster {
    pub nodes: Vec<TestNode>,
    pub net: Net,
    config: RaftConfig,
}

impl TestCluster {
    /// Starts nodes that have formed a cluster and elected a leader. Every frame takes `delay`.
    pub async fn start(size: u64, delay: Duration) -> TestCluster {
        TestCluster::start_with(size, delay, raft_settings(NodeId(1)).raft).await
    }

    /// Like [`TestCluster::start`], with other settings of Raft.
    pub async fn start_with(size: u64, delay: Duration, config: RaftConfig) -> TestCluster {
        let net = Net::new(delay);
        let mut nodes = Vec::new();
        for id in 1..=size {
            nodes.push(start_node(NodeId(id), &net, &config).await);
        }
        let members = (1..=size).map(|id| (NodeId(id), member(NodeId(id)))).collect();
        nodes[0].raft.initialize(members).await.unwrap();
        let cluster = TestCluster { nodes, net, config };
        cluster.leader().await;
        for node in &cluster.nodes {
            let mut status = node.raft.subscribe();
            status.wait_for(|status| status.leader.is_some() && status.caught_up).await.unwrap();
        }
        cluster
    }

    /// Starts another node, which is not a member.
    pub async fn start_spare(&mut self, id: u64) {
        let node = start_node(NodeId(id), &self.net, &self.config).await;
        self.nodes.push(node);
    }

    pub fn node(&self, id: NodeId) -> &TestNode {
        self.nodes.iter().find(|node| node.id == id).unwrap()
    }

    /// The leader of the highest term that has a quorum.
    pub async fn leader(&self) -> &TestNode {
        loop {
            let leads = |node: &&TestNode| node.raft.status().leader == Some(node.id);
            let leader = self.nodes.iter().filter(leads).max_by_key(|node| node.raft.status().term);
            if let Some(leader) = leader {
                return leader;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    pub fn others(&self, than: NodeId) -> Vec<&TestNode> {
        self.nodes.iter().filter(|node| node.id != than).collect()
    }
}

impl TestNode {
    pub fn deadline(&self, within_ms: u64) -> Monotonic {
        self.fake.host.clock.now().after(Duration::from_millis(within_ms))
    }

    /// Writes a value, with this node as the leader. Returns the revision when the write is acknowledged.
    pub async fn write(&self, value: &str) -> LogId {
        let op = Op::Set {
            namespace: Namespace::parse("n").unwrap(),
            key: Key::parse("k").unwrap(),
            content: Content::new(value, ValueType::String),
        };
        self.propose(op).await.unwrap().revision
    }

    /// Proposes an operation, with this node as the leader.
    pub async fn propose(&self, op: Op) -> Result<Applied, ProposeError> {
        let request_id = RequestId::parse("r").unwrap();
        let command = Command { stamp: WallTime(0), actor: "ann".into(), request_id, write: op.into() };
        self.raft.propose_command(command, self.deadline(5_000)).await
    }
}

pub fn address(node: NodeId) -> String {
    format!("node-{node}")
}

pub fn url(node: NodeId) -> String {
    format!("http://node-{node}")
}

fn member(node: NodeId) -> Member {
    Member { peer: address(node), url: url(node), storage: StorageId(node.0.into()) }
}

/// The settings of a node in tests.
pub(super) fn raft_settings(node: NodeId) -> RaftSettings {
    RaftSettings {
        votes_from: None,
        is_newborn: false,
        cluster: "c".into(),
        node,
        group: GROUP,
        raft: RaftConfig {
            heartbeat: Duration::from_millis(50),
            election_timeout_min: Duration::from_millis(300),
            election_timeout_max: Duration::from_millis(600),
            append_entries_max: 100,
            log_entries_kept: 10,
        },
        storage: StorageConfig {
            segment_bytes: 8 << 10,
            snapshot_log_bytes: 1 << 20,
            reserve_bytes: 0,
            memory_bytes: 1 << 20,
            newest: Level::NEWEST,
        },
    }
}

/// The timeouts of the product.
pub(super) fn default_config() -> RaftConfig {
    let (election_timeout_min, election_timeout_max) = (Duration::from_millis(400), Duration::from_millis(600));
    RaftConfig { election_timeout_min, election_timeout_max, ..raft_settings(NodeId(1)).raft }
}

async fn start_node(id: NodeId, net: &Net, config: &RaftConfig) -> TestNode {
    let mut fake = fake::host().seeded(id.0);
    fake.host = Host { peers: Arc::new(net.join(id)), ..fake.host };
    let host = &fake.host;
    let apply = ApplyHandle::start(host, GROUP, ApplySettings::OF_TESTS, Default::default()).await.unwrap();
    let snapshots = Snapshots::open(host, GROUP).await.unwrap();
    let settings = WalSettings { segment_bytes: 8 << 10, reserve_bytes: 0 };
    let wal = Wal::open(host, GROUP, settings, None).await.unwrap();
    let service = Arc::new(Service { own: member(id), wal: wal.clone(), server: OnceLock::new() });
    let identity = Identity { cluster: "c".into(), node: id, storage: StorageId(id.0.into()) };
    let secret = Some(Secret("a secret of tests".into()));
    let peers = PeerHandle::start(host, identity, secret, Arc::new(Everyone), service.clone(), Default::default());
    let storage = GroupStorage { wal, apply: apply.clone(), snapshots };
    let settings = RaftSettings { raft: config.clone(), ..raft_settings(id) };
    let (raft, server) = super::start::<TokioRuntime>(host, settings, storage, peers).await.unwrap();
    assert!(service.server.set(server.clone()).is_ok());
    TestNode { id, fake, raft, apply, server }
}

struct Service {
    own: Member,
    wal: Wal,
    server: OnceLock<RaftServer>,
}

impl PeerService for Service {
    fn handle(&self, _: NodeId, _: GroupId, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        if kind == FrameKind::Probe && !super::is_ping(&body) {
            return Box::pin(std::future::ready(Ok(answer_probe(&self.own, &self.wal, &BTreeMap::new()))));
        }
        match self.server.get() {
            Some(server) => server.handle(kind, body),
            None => Box::pin(std::future::ready(Err("starting".into()))),
        }
    }
}

struct Everyone;

impl PeerGuard for Everyone {
    fn admit(&self, _: &PeerClaim<'_>) -> Result<(), Refusal> {
        Ok(())
    }
}

/// The network of a cluster.
#[derive(Clone)]
pub struct Net(Arc<Mutex<Inner>>);

struct Inner {
    delay: Duration,
    listeners: BTreeMap<String, (NodeId, mpsc::Sender<Link>)>,
    /// Pairs of sender and receiver whose frames are lost.
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Longer frames from or to these nodes are lost.
    bytes_max: BTreeMap<NodeId, usize>,
    /// The bandwidth of each link to these nodes.
    bytes_per_s: BTreeMap<NodeId, u32>,
    bytes_to: BTreeMap<NodeId, usize>,
    requests: BTreeMap<FrameKind, u64>,
}

impl Net {
    fn new(delay: Duration) -> Net {
        let (listeners, cut, bytes_max, bytes_per_s, bytes_to, requests) = Default::default();
        Net(Arc::new(Mutex::new(Inner { delay, listeners, cut, bytes_max, bytes_per_s, bytes_to, requests })))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    fn join(&self, node: NodeId) -> Port {
        let (inbox, accepted) = mpsc::channel(PIPE_MAX);
        self.lock().listeners.insert(address(node), (node, inbox));
        Port { net: self.clone(), node, accepted: Arc::new(tokio::sync::Mutex::new(accepted)) }
    }

    /// Isolates a node: no frames from it or to it arrive.
    pub fn cut_off(&self, node: NodeId) {
        let mut inner = self.lock();
        let all: Vec<NodeId> = inner.listeners.values().map(|(node, _)| *node).collect();
        inner.cut.extend(all.iter().flat_map(|other| [(node, *other), (*other, node)]));
    }

    /// No frames from one node to the other arrive.
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.lock().cut.insert((from, to));
    }

    pub fn limit_rate(&self, to: NodeId, bytes_per_s: u32) {
        self.lock().bytes_per_s.insert(to, bytes_per_s);
    }

    /// The size of all frames that have arrived at a node, or will.
    pub fn bytes_to(&self, node: NodeId) -> usize {
        self.lock().bytes_to.get(&node).copied().unwrap_or_default()
    }

    /// Frames from or to this node are lost if they are longer than `bytes_max`.
    pub fn limit_frames(&self, node: NodeId, bytes_max: usize) {
        self.lock().bytes_max.insert(node, bytes_max);
    }

    /// Connects all nodes again.
    pub fn heal(&self) {
        self.lock().cut.clear();
    }

    /// How many requests of this kind all nodes have sent.
    pub fn requests(&self, kind: FrameKind) -> u64 {
        self.lock().requests.get(&kind).copied().unwrap_or_default()
    }
}

/// The network as seen by one node.
struct Port {
    net: Net,
    node: NodeId,
    accepted: Arc<tokio::sync::Mutex<mpsc::Receiver<Link>>>,
}

struct Sender {
    net: Net,
    from: NodeId,
    to: NodeId,
    pipe: mpsc::Sender<InTransit>,
}

/// A frame, when it begins to arrive, and how long that takes.
type InTransit = (Instant, Duration, Bytes);

struct Receiver(mpsc::Receiver<InTransit>, Box<dyn Fn() + Send + Sync>);

impl Port {
    fn link(&self, from: NodeId, to: NodeId, pipe: mpsc::Sender<InTransit>, receiver: Receiver) -> Link {
        let sender = Sender { net: self.net.clone(), from, to, pipe };
        Link { sender: Box::new(sender), receiver: Box::new(receiver), remote: address(to) }
    }
}

impl PeerNet for Port {
    fn connect(&self, addr: &str) -> BoxFuture<'static, io::Result<Link>> {
        let listener = self.net.lock().listeners.get(addr).cloned();
        let Some((to, inbox)) = listener else {
            return Box::pin(std::future::ready(Err(io::ErrorKind::ConnectionRefused.into())));
        };
        let ((to_them, from_us), (to_us, from_them)) = (mpsc::channel(PIPE_MAX), mpsc::channel(PIPE_MAX));
        let ours = self.link(self.node, to, to_them, Receiver(from_them, Box::new(|| {})));
        let theirs = self.link(to, self.node, to_us, Receiver(from_us, Box::new(|| {})));
        Box::pin(async move { inbox.send(theirs).await.map(|()| ours).map_err(|_| io::ErrorKind::BrokenPipe.into()) })
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        let accepted = self.accepted.clone();
        Box::pin(async move { accepted.lock().await.recv().await.ok_or_else(|| io::ErrorKind::BrokenPipe.into()) })
    }
}

impl LinkSender for Sender {
    fn send(&mut self, frames: Vec<Bytes>) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            for bytes in frames {
                let arrives = {
                    let mut inner = self.net.lock();
                    if let Ok(Frame { role: FrameRole::Request, kind, .. }) = Frame::decode(bytes.clone()) {
                        *inner.requests.entry(kind).or_default() += 1;
                    }
                    let fits = |node| inner.bytes_max.get(&node).is_none_or(|max| bytes.len() <= *max);
                    (fits(self.from) && fits(self.to) && !inner.cut.contains(&(self.from, self.to))).then(|| {
                        *inner.bytes_to.entry(self.to).or_default() += bytes.len();
                        let takes =
                            inner.bytes_per_s.get(&self.to).map(|rate| Duration::from_secs(bytes.len() as u64) / *rate);
                        (Instant::now() + inner.delay, takes.unwrap_or_default())
                    })
                };
                if let Some((at, takes)) = arrives {
                    self.pipe.send((at, takes, bytes)).await.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?;
                }
            }
            Ok(())
        })
    }
}

impl LinkReceiver for Receiver {
    fn recv(&mut self, _: usize) -> BoxFuture<'_, io::Result<Option<Bytes>>> {
        Box::pin(async move {
            let Some((at, takes, bytes)) = self.0.recv().await else { return Ok(None) };
            tokio::time::sleep_until(at).await;
            for _ in 0..takes.as_millis() / 10 {
                self.1();
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            Ok(Some(bytes))
        })
    }

    fn on_partial_frame(&mut self, notify: Box<dyn Fn() + Send + Sync>) {
        self.1 = notify;
    }
}
