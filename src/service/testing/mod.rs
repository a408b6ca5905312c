//! A single-threaded host with virtual time, and fakes of the layers below the API actor.

mod state;

use std::collections::{BTreeMap, VecDeque};
use std::future::{Future, pending, poll_fn, ready};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerError, PeerTarget};
use confman_consensus::raft::{
    Age, ChangeError, Changed, Member, MembershipRequest, ProposeError, RaftRole, RaftStatus, ReadIndexError,
};
use confman_core::base::{GroupId, Level, LogId, Monotonic, NodeId, StorageId, Term, WallTime};
use confman_core::config::{FollowerWrites, RequestConfig};
use confman_core::host::{BoxFuture, Clock, Entropy, Host, Lifeline, Rng, Spawn, TaskHandle, fake};
use confman_core::model::{Applied, Command, Requester};
use confman_storage::audit::AuditHandle;
use futures_util::{StreamExt, stream};
use rand::SeedableRng;
use tokio::sync::watch;

pub use self::state::FakeState;
use crate::features::{ServiceOptions, ServiceParts, Services};
use crate::replica::actor::{ApiHandle, Identity};
use crate::replica::backend::{Backend, Consensus, OpenBackup, Peers, State};
use crate::replica::{ReadError, Vault};
use crate::secrets::MasterKeys;

/// Longer than any test. Some tasks of a node set timers forever, so time advances even in a deadlock.
const DEADLOCK: Duration = Duration::from_secs(24 * 3600);
/// The log time at which the fakes start.
pub const LOG_TIME: WallTime = WallTime(1_700_000_000_123);

/// Virtual time and tasks. Time advances only when no task can run.
#[derive(Clone, Default)]
pub struct World(Arc<WorldInner>);

#[derive(Default)]
struct WorldInner {
    now: Mutex<Duration>,
    sleepers: Mutex<BTreeMap<Duration, Vec<Waker>>>,
    tasks: Mutex<Vec<Option<BoxFuture<'static, ()>>>>,
}

struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::SeqCst);
    }
}

impl World {
    pub fn new() -> World {
        World::default()
    }

    /// Runs `main` to completion, and spawned tasks alongside it.
    pub fn run<T>(&self, main: impl Future<Output = T>) -> T {
        let mut main = std::pin::pin!(main);
        let flag = Arc::new(Flag(AtomicBool::new(false)));
        let waker = Waker::from(flag.clone());
        let mut cx = Context::from_waker(&waker);
        loop {
            flag.0.store(false, Ordering::SeqCst);
            if let Poll::Ready(done) = main.as_mut().poll(&mut cx) {
                return done;
            }
            let mut at = 0;
            while at < self.0.tasks.lock().unwrap().len() {
                // The task is taken out while it is polled, because it may spawn others.
                let task = self.0.tasks.lock().unwrap()[at].take();
                if let Some(mut task) = task {
                    if task.as_mut().poll(&mut cx).is_pending() {
                        self.0.tasks.lock().unwrap()[at] = Some(task);
                    } else {
                        flag.0.store(true, Ordering::SeqCst);
                    }
                }
                at += 1;
            }
            if !flag.0.load(Ordering::SeqCst) {
                let (next, wakers) =
                    self.0.sleepers.lock().unwrap().pop_first().expect("all tasks wait, and none for time");
                assert!(next < DEADLOCK, "nothing but timers: a deadlock");
                *self.0.now.lock().unwrap() = next;
                wakers.into_iter().for_each(Waker::wake);
            }
        }
    }

    /// Time since the start.
    pub fn elapsed(&self) -> Duration {
        *self.0.now.lock().unwrap()
    }

    pub fn host(&self) -> Host {
        let world = Arc::new(self.clone());
        Host {
            clock: world.clone(),
            spawn: world.clone(),
            workers: Arc::new(fake::AtOnce),
            entropy: world.clone(),
            files: Arc::new(fake::FakeFiles::new()),
            stores: Arc::new(fake::FakeStores::new()),
            peers: Arc::new(fake::NoPeers),
            lifeline: world,
        }
    }

    /// A node with fakes below it, in a cluster of three. Node 1 leads in term 5.
    pub fn node(&self, id: u64) -> FakeNode {
        self.node_with(id, 100)
    }

    /// Like [`World::node`], but with at most `in_flight_max` writes in flight.
    pub fn node_with(&self, id: u64, in_flight_max: usize) -> FakeNode {
        self.replica(id, GroupId::MAIN, in_flight_max, None)
    }

    /// The same in any group. Its keyring is in `main`, or else in its own state.
    pub fn replica(&self, id: u64, group: GroupId, in_flight_max: usize, main: Option<&FakeState>) -> FakeNode {
        let host = self.host();
        let state = FakeState::new();
        let consensus = Arc::new(FakeConsensus::new(id, state.clone()));
        let peers = Arc::new(FakePeers::default());
        let views = state.clone();
        let backend = Backend {
            consensus: consensus.clone(),
            status: consensus.status.subscribe(),
            state: Arc::new(state.clone()),
            audit: AuditHandle::start(&host, GroupId::MAIN, Arc::new(move || views.view())),
            open_backup: backup_of(&state),
            open_backup_at: Arc::new(|_| Box::pin(ready(Err(ReadError::Overloaded)))),
            peers: peers.clone(),
            vault: Arc::new(Vault::new(host.clone(), Arc::new(main.unwrap_or(&state).clone()), MasterKeys::default())),
            parent: None,
        };
        let config = RequestConfig {
            write_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_secs(5),
            follower_writes: FollowerWrites::Auto,
            in_flight_max,
            per_second_max: 0,
        };
        let identity = Identity {
            cluster: "test".to_owned(),
            node: NodeId(id),
            group,
            version: "0.1.0".to_owned(),
            newest_level: Level::NEWEST,
            unencrypted: Default::default(),
        };
        let api = ApiHandle::start(&host, &config, identity, backend, None);
        let ServiceParts { services, health, reports, own_requests, .. } =
            Services::build(api.clone(), Default::default(), ServiceOptions::default());
        host.spawn("health", health.run());
        host.spawn("reports", reports.run());
        host.spawn("own-requests", services.clone().serve_own(own_requests));
        FakeNode { services, api, host, consensus, state, peers }
    }
}

impl Clock for World {
    fn now(&self) -> Monotonic {
        Monotonic(self.elapsed())
    }

    fn wall(&self) -> WallTime {
        LOG_TIME.after(self.elapsed())
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        let world = self.clone();
        Box::pin(poll_fn(move |cx| {
            if world.elapsed() >= at.0 {
                return Poll::Ready(());
            }
            world.0.sleepers.lock().unwrap().entry(at.0).or_default().push(cx.waker().clone());
            Poll::Pending
        }))
    }
}

impl Spawn for World {
    fn spawn(&self, _: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.tasks.lock().unwrap().push(Some(task));
        TaskHandle::new(|| {})
    }
}

impl Entropy for World {
    fn fork(&self, label: &'static str) -> Rng {
        Rng::seed_from_u64(label.len() as u64)
    }
}

impl Lifeline for World {
    fn fatal(&self, reason: &str) {
        panic!("{reason}");
    }
}

/// An API actor, and the fakes below it.
pub struct FakeNode {
    pub api: ApiHandle,
    pub services: Arc<Services>,
    pub host: Host,
    pub consensus: Arc<FakeConsensus>,
    pub state: FakeState,
    pub peers: Arc<FakePeers>,
}

/// The membership record of node `id`.
pub fn member(id: u64) -> Member {
    Member { peer: format!("10.0.0.{id}:7500"), url: format!("http://n{id}:7400"), storage: StorageId(u128::from(id)) }
}

/// A backup in three pieces.
fn backup_of(state: &FakeState) -> OpenBackup {
    let state = state.clone();
    Arc::new(move || {
        let pieces = stream::iter(["begin ", "middle ", "end"].map(|piece| Ok(Bytes::from(piece))));
        Box::pin(ready(Ok((state.applied().expect("a first entry"), pieces.boxed()))))
    })
}

/// The result of a proposal that is not applied.
pub enum Scripted {
    Fail(ProposeError),
    Hang,
}

/// Applies proposals at once, unless scripted otherwise.
pub struct FakeConsensus {
    status: watch::Sender<RaftStatus>,
    script: Mutex<VecDeque<Scripted>>,
    change_script: Mutex<VecDeque<Result<Changed, ChangeError>>>,
    /// The membership changes that were requested.
    pub changes: Mutex<Vec<MembershipRequest>>,
    /// The result of a read index round. Defaults to the last applied entry.
    confirms: Mutex<Option<Result<LogId, ReadIndexError>>>,
    /// The number of read index rounds that were requested.
    pub rounds: Mutex<usize>,
    pub age: Mutex<Age>,
    state: FakeState,
}

impl FakeConsensus {
    fn new(id: u64, state: FakeState) -> FakeConsensus {
        let at = state.applied();
        let status = RaftStatus {
            node: NodeId(id),
            role: if id == 1 { RaftRole::Leader } else { RaftRole::Follower },
            term: Term(5),
            leader: Some(NodeId(1)),
            last_log: at,
            committed: at,
            applied: at,
            members: Arc::new((1..=3).map(|id| (NodeId(id), member(id))).collect()),
            voters: Arc::new((1..=3).map(NodeId).collect()),
            members_at: at,
            caught_up: true,
            ..RaftStatus::default()
        };
        FakeConsensus {
            status: watch::Sender::new(status),
            script: Mutex::default(),
            change_script: Mutex::default(),
            changes: Mutex::default(),
            confirms: Mutex::default(),
            rounds: Mutex::default(),
            age: Mutex::default(),
            state,
        }
    }

    pub fn change(&self, change: impl FnOnce(&mut RaftStatus)) {
        self.status.send_modify(change);
    }

    /// Sets the results of the next proposals.
    pub fn script(&self, steps: impl IntoIterator<Item = Scripted>) {
        self.script.lock().unwrap().extend(steps);
    }

    /// Sets the results of the next membership changes.
    pub fn script_changes(&self, outcomes: impl IntoIterator<Item = Result<Changed, ChangeError>>) {
        self.change_script.lock().unwrap().extend(outcomes);
    }

    /// Sets the result of all later read index rounds.
    pub fn confirm(&self, says: Result<LogId, ReadIndexError>) {
        *self.confirms.lock().unwrap() = Some(says);
    }
}

impl Consensus for FakeConsensus {
    fn age(&self) -> Age {
        *self.age.lock().unwrap()
    }

    fn propose(&self, command: Command, _: Monotonic) -> BoxFuture<'static, Result<Applied, ProposeError>> {
        match self.script.lock().unwrap().pop_front() {
            Some(Scripted::Fail(error)) => Box::pin(ready(Err(error))),
            Some(Scripted::Hang) => Box::pin(pending()),
            None => Box::pin(ready(Ok(self.state.apply(command.write, command.actor, command.request_id)))),
        }
    }

    fn change_members(
        &self,
        _: Requester,
        request: MembershipRequest,
        _: Monotonic,
    ) -> BoxFuture<'static, Result<Changed, ChangeError>> {
        self.changes.lock().unwrap().push(request);
        let scripted = self.change_script.lock().unwrap().pop_front();
        Box::pin(ready(scripted.unwrap_or_else(|| Ok(Changed { at: self.state.applied(), pending: false }))))
    }

    fn read_index(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        self.committed(deadline)
    }

    fn committed(&self, _: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        *self.rounds.lock().unwrap() += 1;
        let scripted = self.confirms.lock().unwrap().clone();
        Box::pin(ready(scripted.unwrap_or_else(|| Ok(self.state.applied().expect("a first entry")))))
    }
}

/// Returns the scripted reply. Without one, calls the connected node, or fails as unreachable.
#[derive(Default)]
pub struct FakePeers {
    connected: Mutex<BTreeMap<NodeId, Arc<Services>>>,
    answers: Mutex<BTreeMap<NodeId, Option<Result<Bytes, PeerError>>>>,
}

impl FakePeers {
    /// Sends all calls to `node` to `other`.
    pub fn connect(&self, node: u64, other: &FakeNode) {
        self.connected.lock().unwrap().insert(NodeId(node), other.services.clone());
    }

    /// Makes all calls to `node` return `answer`.
    pub fn answer(&self, node: u64, answer: Result<Bytes, PeerError>) {
        self.answers.lock().unwrap().insert(NodeId(node), Some(answer));
    }

    /// Makes all calls to `node` hang.
    pub fn hang(&self, node: u64) {
        self.answers.lock().unwrap().insert(NodeId(node), None);
    }

    /// Removes the script of calls to `node`.
    pub fn heal(&self, node: u64) {
        self.answers.lock().unwrap().remove(&NodeId(node));
    }
}

impl Peers for FakePeers {
    fn call(
        &self,
        to: PeerTarget,
        _: GroupId,
        kind: FrameKind,
        body: Bytes,
        _: Monotonic,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        assert_eq!(to.address, member(to.node.0).peer);
        match self.answers.lock().unwrap().get(&to.node) {
            Some(Some(answer)) => return Box::pin(ready(answer.clone())),
            Some(None) => return Box::pin(pending()),
            None => {}
        }
        let Some(services) = self.connected.lock().unwrap().get(&to.node).cloned() else {
            return Box::pin(ready(Err(PeerError::Unreachable("connection refused".to_owned()))));
        };
        Box::pin(async move { services.handle_at(services.main(), kind, body).await.map_err(PeerError::Remote) })
    }
}
