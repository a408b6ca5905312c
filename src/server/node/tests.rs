//! A complete node without others, in virtual time.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{RequestId, WallTime};
use confman_core::config;
use confman_core::host::Clock;
use confman_core::host::fake::{self, FakeHost};
use confman_core::model::{
    Condition, Content, Entry, Fingerprint, IdempotencyKey, Key, Namespace, Once, Op, Outcome, ValueType, Write,
};
use confman_service::replica::{LeaderRequest, OnFollower, Readiness};
use openraft_rt_tokio::TokioRuntime;

use super::{Node, StartError, Startup, finish_and_transfer};

const CONFIG: &str = r#"
cluster = "alone"
node = 1
dataDir = "data"
[storage]
segmentBytes = "64KiB"
[[members]]
id = 1
peer = "127.0.0.1:7500"
url = "http://127.0.0.1:7400"
[[auth.apiKeys]]
name = "admin"
principal = "admin"
role = "admin"
key = "a-key-for-tests-alone"
"#;

/// Starts a node, without waiting until it serves requests.
pub(crate) async fn try_start(fake: &FakeHost) -> Result<Node, StartError> {
    try_start_with(fake, "").await
}

/// Starts a node with additional settings.
async fn try_start_with(fake: &FakeHost, settings: &str) -> Result<Node, StartError> {
    let text = format!("{CONFIG}{settings}");
    let config = config::parse(Path::new("node.toml"), &text, &|path: &Path| std::fs::read_to_string(path))
        .expect("a configuration");
    let startup = Startup::new(&fake.host, config.storage.reserve_bytes);
    Node::start::<TokioRuntime>(fake.host.clone(), config, &startup).await
}

pub(crate) async fn start(fake: &FakeHost) -> Node {
    start_with(fake, "").await
}

/// With few heartbeats, simulated minutes pass quickly.
pub(super) const FEW_HEARTBEATS: &str =
    "[raft]\nheartbeat = \"1s\"\nelectionTimeoutMin = \"2s\"\nelectionTimeoutMax = \"4s\"\n";

pub(super) async fn start_with(fake: &FakeHost, settings: &str) -> Node {
    let node = try_start_with(fake, settings).await.expect("it starts");
    let give_up = fake.host.clock.now().after(Duration::from_secs(60));
    while !matches!(node.services.main().ready(), Readiness::Ready { .. }) {
        let (status, died) = (node.raft.status(), fake.fatal_reason());
        assert!(fake.host.clock.now() < give_up, "it is not ready: {status:?} {died:?}");
        fake.host.sleep(Duration::from_millis(10)).await;
    }
    node
}

/// Sets an entry, and returns its time.
async fn set(node: &Node) -> WallTime {
    set_value(node, "v").await.updated_at
}

pub(crate) async fn set_value(node: &Node, value: &str) -> Entry {
    let op = Op::Set {
        namespace: Namespace::parse("a").expect("a namespace"),
        key: Key::parse("k").expect("a key"),
        content: Content::new(value, ValueType::String),
    };
    let request_id = RequestId::parse("r").expect("a request id");
    // Each write has its own key, so that there are receipts.
    let key =
        IdempotencyKey::parse(&format!("after-{:?}", node.apply.status().applied).replace(' ', "")).expect("a key");
    let condition = Condition::default();
    let once = Some(Box::new(Once { key, fingerprint: Fingerprint::of_request(&op, &condition) }));
    let operation = Write { condition, once, ..op.into() };
    let actor = "admin".to_owned();
    let request = LeaderRequest { operation, actor, request_id, on_follower: OnFollower::Forward, trace: None };
    let Outcome::Set { entry, .. } = node.services.main().write(request).await.expect("it writes").outcome else {
        panic!("a set has the outcome of a set");
    };
    entry
}

#[tokio::test(start_paused = true)]
async fn the_time_of_a_write_is_correct_after_idle_minutes_and_after_a_night() {
    let fake = fake::host();
    let node = start_with(&fake, FEW_HEARTBEATS).await;
    assert_eq!(set(&node).await, fake.clock.wall());
    // This is longer than a clock may be ahead.
    fake.host.sleep(Duration::from_secs(70)).await;
    assert_eq!(set(&node).await, fake.clock.wall());
    drop(node);

    let after_the_night = fake.kill();
    after_the_night.clock.set_wall(fake.clock.wall().after(Duration::from_secs(8 * 3600)));
    let node = start(&after_the_night).await;
    assert_eq!(set(&node).await, after_the_night.clock.wall());
    assert_eq!(after_the_night.fatal_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn a_stopping_leader_soon_transfers_the_leadership_and_still_finishes_its_requests() {
    let host = fake::host().host;
    for (finish_ms, transferred_ms, stopped_ms) in [(20, 20, 120), (19_500, 1000, 19_500)] {
        let began = host.clock.now();
        let elapsed_ms = || host.clock.now().since(began).as_millis();
        let mut transferred = 0;
        let transfer = async {
            transferred = elapsed_ms();
            host.sleep(Duration::from_millis(100)).await;
        };
        finish_and_transfer(&host, host.sleep(Duration::from_millis(finish_ms)), transfer).await;
        assert_eq!((transferred, elapsed_ms()), (transferred_ms, stopped_ms));
    }
}

#[tokio::test(start_paused = true)]
async fn a_clock_that_jumps_ahead_is_capped() {
    let fake = fake::host();
    let node = start(&fake).await;
    let before = set(&node).await;
    fake.host.sleep(Duration::from_secs(10)).await;
    fake.clock.set_wall(before.after(Duration::from_secs(1_000_000)));
    let capped = before.after(Duration::from_secs(70)).0;
    let stamped = set(&node).await.0;
    assert!((capped..capped + 1000).contains(&stamped), "{stamped}, {capped}");
}

/// A cycle of `Arc`s would keep the features alive without any task.
#[tokio::test(start_paused = true)]
async fn a_node_is_freed_when_its_tasks_have_ended() {
    let fake = fake::host();
    let node = start(&fake).await;
    set(&node).await;
    let features = Arc::downgrade(&node.services);
    let groups = Arc::downgrade(&node.services.groups);
    drop(node);
    assert!(features.upgrade().is_some());
    let next = fake.kill();
    next.host.sleep(Duration::from_secs(1)).await;
    assert_eq!((features.strong_count(), groups.strong_count()), (0, 0));
}
