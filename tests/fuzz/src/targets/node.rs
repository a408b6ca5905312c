//! A node's API and HTTP surface, with fakes of the layers below. The fakes record how they are called.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn, ready};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerError, PeerTarget};
use confman_consensus::raft::{
    ChangeError, Changed, Member, MembershipRequest, ProposeError, RaftRole, RaftStatus, ReadIndexError,
};
use confman_core::base::{GroupId, Level, LogId, LogIndex, Monotonic, NodeId, StorageId, WallTime};
use confman_core::config::{ApiKey, FollowerWrites, RequestConfig, Role};
use confman_core::host::{
    BoxFuture, Clock, Direction, Entropy, Host, KeyRange, Lifeline, Link, PeerNet, Rng, Row, Spawn, Store, StoreError,
    StoreView, Stores, TaskHandle, Work, Workers,
};
use confman_core::metrics::Metrics;
use confman_core::model::{
    Applied, Command, Content, CursorKey, Entry, Key, KeyState, Namespace, NamespaceRecord, NamespaceState, Op,
    OpResult, Outcome, QuotaState, Requester, Usage, ValueType,
};
use confman_server::http::{HttpState, Options};
use confman_service::features::{ServiceParts, Services};
use confman_service::replica::{ApiHandle, Backend, Consensus, Identity, Peers, State, Vault};
use confman_storage::apply::ApplyStatus;
use confman_storage::audit::AuditHandle;
use confman_storage::keys::meta::Summary;
use confman_storage::keys::{ApiKeys, Space, StateView, config, namespaces, space_of, terms};
use futures_util::{StreamExt, stream};
use rand::SeedableRng;
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::disk::Disk;

pub const ADMIN: &str = "cm_admin_secret_0000";
pub const READER: &str = "cm_reader_secret_000";
const APPLIED: LogId = LogId::new(5, 7);

/// The environment of a node. Time advances only when all tasks wait, and tasks only run during `Outside::run`.
#[derive(Clone, Default)]
pub struct Outside(Arc<Inner>);

#[derive(Default)]
struct Inner {
    now: Mutex<Duration>,
    sleepers: Mutex<BTreeSet<Duration>>,
    tasks: Mutex<Vec<Option<BoxFuture<'static, ()>>>>,
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::SeqCst);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().expect("nothing panics holding it")
}

impl Outside {
    /// Ends all tasks. Otherwise nothing is freed, because the tasks hold the host and the host holds the tasks.
    pub fn end(&self) {
        let tasks = std::mem::take(&mut *lock(&self.0.tasks));
        drop(tasks);
    }

    /// Runs `main` to completion, and spawned tasks alongside it.
    fn run<T>(&self, main: impl Future<Output = T>) -> T {
        let mut main = std::pin::pin!(main);
        let woken = Arc::new(Woken(AtomicBool::new(false)));
        let waker = Waker::from(woken.clone());
        let mut cx = Context::from_waker(&waker);
        loop {
            woken.0.store(false, Ordering::SeqCst);
            if let Poll::Ready(done) = main.as_mut().poll(&mut cx) {
                return done;
            }
            let mut at = 0;
            while at < lock(&self.0.tasks).len() {
                // The task is taken out while it is polled, because it may spawn others.
                let task = lock(&self.0.tasks)[at].take();
                if let Some(mut task) = task {
                    if task.as_mut().poll(&mut cx).is_pending() {
                        lock(&self.0.tasks)[at] = Some(task);
                    } else {
                        woken.0.store(true, Ordering::SeqCst);
                    }
                }
                at += 1;
            }
            lock(&self.0.tasks).retain(Option::is_some);
            if !woken.0.load(Ordering::SeqCst) {
                let next = lock(&self.0.sleepers).pop_first();
                *lock(&self.0.now) = next.expect("all tasks wait, and none for time: a deadlock");
            }
        }
    }
}

/// A host without files; see [`Disk`] for some.
pub fn host(outside: &Outside) -> Host {
    let outside = Arc::new(outside.clone());
    Host {
        clock: outside.clone(),
        spawn: outside.clone(),
        workers: outside.clone(),
        entropy: outside.clone(),
        files: Arc::new(Disk::default()),
        stores: outside.clone(),
        peers: outside.clone(),
        lifeline: outside,
    }
}

impl Clock for Outside {
    fn now(&self) -> Monotonic {
        Monotonic(*lock(&self.0.now))
    }

    fn wall(&self) -> WallTime {
        WallTime(1_700_000_000_000)
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        let outside = self.clone();
        Box::pin(poll_fn(move |_| {
            if outside.now() >= at {
                return Poll::Ready(());
            }
            lock(&outside.0.sleepers).insert(at.0);
            Poll::Pending
        }))
    }
}

impl Spawn for Outside {
    fn spawn(&self, _: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        lock(&self.0.tasks).push(Some(task));
        TaskHandle::new(|| {})
    }
}

impl Workers for Outside {
    fn submit(&self, _: Work, job: Box<dyn FnOnce() + Send>) {
        job();
    }
}

impl Entropy for Outside {
    fn fork(&self, label: &'static str) -> Rng {
        Rng::seed_from_u64(label.len() as u64)
    }
}

impl Lifeline for Outside {
    fn fatal(&self, reason: &str) {
        panic!("the node stops: {reason}");
    }
}

fn no_store<T: Send + 'static>() -> BoxFuture<'static, Result<T, StoreError>> {
    Box::pin(ready(Err(StoreError::new("none", "there are none"))))
}

impl Stores for Outside {
    fn open(&self, _: &str) -> BoxFuture<'static, Result<Arc<dyn Store>, StoreError>> {
        no_store()
    }

    fn remove(&self, _: &str) -> BoxFuture<'static, Result<(), StoreError>> {
        no_store()
    }

    fn list(&self) -> BoxFuture<'static, Result<Vec<String>, StoreError>> {
        no_store()
    }
}

impl PeerNet for Outside {
    fn connect(&self, _: &str) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(ready(Err(io::ErrorKind::Unsupported.into())))
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(std::future::pending())
    }
}

/// A record of the calls to the layers below.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<Asked>>);

#[derive(Clone, Default)]
struct Asked {
    proposed: Vec<Op>,
    names: Vec<(Namespace, Option<Key>)>,
}

impl Seen {
    /// The operations that were proposed since the last call.
    pub fn proposed(&self) -> Vec<Op> {
        std::mem::take(&mut lock(&self.0).proposed)
    }

    /// The names that were looked up since the last call.
    pub fn names(&self) -> Vec<(Namespace, Option<Key>)> {
        std::mem::take(&mut lock(&self.0).names)
    }

    /// Clears the record, for example after an input that failed.
    pub fn forget(&self) {
        *lock(&self.0) = Asked::default();
    }

    /// Records a name once, even if a list is read in several steps.
    fn name(&self, namespace: &Namespace, key: Option<&Key>) {
        let (names, name) = (&mut lock(&self.0).names, (namespace.clone(), key.cloned()));
        if names.last() != Some(&name) {
            names.push(name);
        }
    }
}

/// The leader of a cluster of one node, with a record of its calls.
pub struct FakeNode {
    outside: Outside,
    pub services: Arc<Services>,
    pub seen: Seen,
}

impl FakeNode {
    pub fn new() -> FakeNode {
        let (outside, seen) = (Outside::default(), Seen::default());
        let (host, layers) = (host(&outside), Arc::new(Layers(seen.clone())));
        let views = layers.clone();
        let backend = Backend {
            consensus: layers.clone(),
            status: watch::channel(status()).1,
            state: layers.clone(),
            audit: AuditHandle::start(&host, GroupId::MAIN, Arc::new(move || views.view())),
            open_backup: Arc::new(|| Box::pin(ready(Ok((APPLIED, stream::empty().boxed()))))),
            open_backup_at: Arc::new(|_| Box::pin(ready(Ok((APPLIED, stream::empty().boxed()))))),
            vault: Arc::new(Vault::new(host.clone(), layers.clone(), Default::default())),
            parent: None,
            peers: layers,
        };
        let config = RequestConfig {
            write_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_secs(5),
            follower_writes: FollowerWrites::Auto,
            in_flight_max: 100,
            per_second_max: 0,
        };
        let identity = Identity {
            cluster: "test".to_owned(),
            node: NodeId(1),
            group: GroupId::MAIN,
            version: "0.1.0".to_owned(),
            newest_level: confman_core::base::Level::NEWEST,
            unencrypted: Default::default(),
        };
        let api = ApiHandle::start(&host, &config, identity, backend, None);
        let ServiceParts { services, reports, own_requests, .. } =
            Services::build(api, Default::default(), Default::default());
        host.spawn("reports", reports.run());
        host.spawn("own-requests", services.clone().serve_own(own_requests));
        FakeNode { outside, services, seen }
    }

    pub fn run<T>(&self, work: impl Future<Output = T>) -> T {
        self.outside.run(work)
    }

    /// The HTTP router, with an API key for each role.
    pub fn router(&self) -> axum::Router {
        let key = |name: &str, secret: &str, role| ApiKey {
            name: name.to_owned(),
            secrets: Vec::new(),
            principal: format!("{name}@test"),
            role,
            sha256: Sha256::digest(secret).into(),
        };
        let keys = vec![key("admin", ADMIN, Role::Admin), key("reader", READER, Role::Reader)];
        let host = host(&self.outside);
        let state = HttpState::serving(&host, self.services.clone(), keys, Options::default(), Metrics::default());
        confman_server::http::router(state)
    }
}

impl Drop for FakeNode {
    fn drop(&mut self) {
        self.outside.end();
    }
}

/// The layers below the API. Every entry exists, and every proposal is applied.
#[derive(Clone)]
struct Layers(Seen);

fn entry(namespace: Namespace, key: Key) -> Entry {
    Entry {
        namespace,
        key,
        content: Content::new("value", ValueType::String),
        version: 1,
        revision: APPLIED,
        created_at: WallTime(0),
        updated_at: WallTime(0),
        updated_by: "admin@test".to_owned(),
    }
}

fn namespace_state(path: Namespace) -> NamespaceState {
    let (description, owner) = (String::new(), "admin@test".to_owned());
    NamespaceState {
        path,
        description,
        owner,
        created_at: WallTime(0),
        revision: APPLIED,
        entries: 1,
        parents: Vec::new(),
    }
}

fn status() -> RaftStatus {
    let (peer, url) = ("10.0.0.1:7500".to_owned(), "http://n1:7400".to_owned());
    RaftStatus {
        node: NodeId(1),
        role: RaftRole::Leader,
        term: APPLIED.term,
        leader: Some(NodeId(1)),
        last_log: Some(APPLIED),
        committed: Some(APPLIED),
        applied: Some(APPLIED),
        members: Arc::new(BTreeMap::from([(NodeId(1), Member { peer, url, storage: StorageId(1) })])),
        voters: Arc::new(vec![NodeId(1)]),
        members_at: Some(APPLIED),
        caught_up: true,
        ..RaftStatus::default()
    }
}

impl Consensus for Layers {
    fn propose(&self, command: Command, _: Monotonic) -> BoxFuture<'static, Result<Applied, ProposeError>> {
        let op = command.write.op;
        let outcome = match op.clone() {
            Op::Set { namespace, key, .. } => Outcome::Set { entry: entry(namespace, key), created: true },
            Op::SetNamespace { namespace, .. } => {
                Outcome::NamespaceSet { namespace: namespace_state(namespace), created: true }
            }
            Op::Settings(settings) => {
                Outcome::NamespaceSet { namespace: namespace_state(settings.namespace), created: true }
            }
            Op::Delete { .. } => Outcome::Deleted,
            Op::Rollback { .. } => Outcome::NoSuchRevision,
            Op::DeleteNamespace { .. } => Outcome::NamespaceNotEmpty,
            Op::Txn(txn) => Outcome::Txn { results: txn.ops().iter().map(|_| OpResult::Deleted).collect() },
            Op::CreateApiKey(_) => Outcome::ApiKeyExists,
            Op::RotateApiKey { .. } | Op::RevokeApiKey { .. } | Op::DeleteQuota { .. } => Outcome::Absent,
            Op::Group(_) | Op::Inherit { .. } => Outcome::GroupRefused("this node has one group".to_owned()),
            Op::SetQuota { prefix, limits } => Outcome::QuotaSet(Box::new(QuotaState {
                prefix,
                limits,
                used: Usage::default(),
                updated_at: WallTime(0),
                updated_by: "boss".to_owned(),
                revision: APPLIED,
            })),
            Op::Bootstrap { .. } | Op::Trim { .. } | Op::Tick | Op::RaiseLevel { .. } => Outcome::None,
            // This node has no resources.
            _ => Outcome::Absent,
        };
        lock(&self.0.0).proposed.push(op);
        Box::pin(ready(Ok(Applied { revision: APPLIED, outcome })))
    }

    fn change_members(
        &self,
        _: Requester,
        _: MembershipRequest,
        _: Monotonic,
    ) -> BoxFuture<'static, Result<Changed, ChangeError>> {
        Box::pin(ready(Err(ChangeError::Conflict("it is a test".to_owned()))))
    }

    fn read_index(&self, _: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        Box::pin(ready(Ok(APPLIED)))
    }

    fn committed(&self, _: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        Box::pin(ready(Ok(APPLIED)))
    }
}

impl State for Layers {
    fn status(&self) -> ApplyStatus {
        ApplyStatus { applied: Some(APPLIED), ..ApplyStatus::default() }
    }

    fn view(&self) -> StateView {
        let (log_time, cursor_key) = (WallTime(1_700_000_000_000), Some(CursorKey([9; 32])));
        let summary =
            Summary { applied: Some(APPLIED), log_time, cursor_key, level: Level::NEWEST, ..Summary::default() };
        StateView::new(GroupId::MAIN, "fake", Arc::new(self.clone()), summary, None, ApiKeys::default())
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        Box::pin(ready(index <= APPLIED.index))
    }

    fn wait_log_time(&self, _: WallTime) -> BoxFuture<'static, bool> {
        Box::pin(ready(false))
    }
}

impl StoreView for Layers {
    /// Every entry and every namespace exists.
    fn get(&self, row_key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Ok(match space_of(GroupId::MAIN, row_key) {
            Some(Space::Config) => {
                let (namespace, key) = config::decode_key(GroupId::MAIN, row_key).expect("a key of ours");
                self.0.name(&namespace, Some(&key));
                Some(config::encode_state(&KeyState::Live(entry(namespace, key))))
            }
            Some(Space::Namespaces) => {
                let namespace = namespaces::decode_key(GroupId::MAIN, row_key).expect("a key of ours");
                self.0.name(&namespace, None);
                Some(namespaces::encode(&NamespaceRecord::Live(namespace_state(namespace))))
            }
            _ => None,
        })
    }

    /// There are two namespaces, each with two entries. All log entries have the same term.
    fn scan(&self, range: &KeyRange, limit: usize, _: Direction) -> Result<Vec<Row>, StoreError> {
        let namespace = || {
            let name = range.start[5..].split(|byte| *byte == 0).next().expect("a name and its end");
            let namespace = std::str::from_utf8(name).ok().and_then(|name| Namespace::parse(name).ok());
            let namespace = namespace.expect("a range of ours");
            self.0.name(&namespace, None);
            namespace
        };
        let mut rows: Vec<Row> = match space_of(GroupId::MAIN, &range.start) {
            Some(Space::Config) => {
                let namespace = namespace();
                let row = |key| {
                    let key = Key::parse(key).expect("a key");
                    let row_key = config::key(GroupId::MAIN, &namespace, &key);
                    (row_key, config::encode_state(&KeyState::Live(entry(namespace.clone(), key))))
                };
                vec![row("k"), row("l")]
            }
            Some(Space::Namespaces) => {
                let row = |name| {
                    let namespace = Namespace::parse(name).expect("a namespace");
                    let row_key = namespaces::key(GroupId::MAIN, &namespace);
                    (row_key, namespaces::encode(&NamespaceRecord::Live(namespace_state(namespace))))
                };
                vec![row("a"), row("b")]
            }
            Some(Space::Terms) => vec![(terms::key(GroupId::MAIN, LogIndex(0)), terms::encode(APPLIED.term))],
            Some(Space::AuditByNamespace) => {
                namespace();
                Vec::new()
            }
            _ => Vec::new(),
        };
        rows.retain(|(key, _)| range.start <= *key && *key < range.end);
        rows.truncate(limit);
        Ok(rows)
    }
}

impl Peers for Layers {
    fn call(
        &self,
        _: PeerTarget,
        _: GroupId,
        _: FrameKind,
        _: Bytes,
        _: Monotonic,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        Box::pin(ready(Err(PeerError::Unreachable("there is no other node".to_owned()))))
    }
}
