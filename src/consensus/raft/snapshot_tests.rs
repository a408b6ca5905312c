//! Snapshots with full disks, of damaged stores, and sent between nodes.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::APPEND_BYTES;
use confman_core::base::{GroupId, LogId, LogIndex, NodeId, RequestId, StorageId, WallTime};
use confman_core::host::fake::{self, FakeHost};
use confman_core::host::{BoxFuture, Direction};
use confman_core::model::{Command, Content, Key, Namespace, Op, ValueType};
use confman_storage::apply::{ApplyEntry, ApplyError, ApplyHandle, ApplyPayload, ApplySettings};
use confman_storage::log::{LogEntry, SnapshotFile, SnapshotMeta, Snapshots, Wal, WalSettings};
use futures_util::FutureExt;
use openraft::RaftSnapshotBuilder;
use openraft::network::{RaftNetworkFactory, RaftNetworkV2};
use openraft::storage::RaftStateMachine;
use openraft_rt_tokio::TokioRuntime;

use super::network::{ChunkResponse, Network, SnapshotChunk};
use super::server::RaftServer;
use super::state_machine::{StateMachine, apply_entry, apply_log, as_raft_snapshot};
use super::test_cluster::raft_settings;
use super::types::{Payload, RaftEntry, StoredMembership, Vote, raft_log_id};
use super::{GroupStorage, RaftHandle, codec};
use crate::peer::{FrameKind, Identity, PeerClaim, PeerGuard, PeerHandle, PeerService, Refusal, RefusalCode};

const GROUP: GroupId = GroupId::MAIN;
const RESERVE: u64 = 8 << 20;

async fn storage(fake: &FakeHost) -> GroupStorage {
    let apply = ApplyHandle::start(&fake.host, GROUP, ApplySettings::OF_TESTS, Default::default()).await.unwrap();
    let snapshots = Snapshots::open(&fake.host, GROUP).await.unwrap();
    let settings = WalSettings { segment_bytes: 8 << 10, reserve_bytes: 0 };
    let wal = Wal::open(&fake.host, GROUP, settings, None).await.unwrap();
    GroupStorage { wal, apply, snapshots }
}

fn machine(fake: &FakeHost, storage: &GroupStorage) -> StateMachine<TokioRuntime> {
    StateMachine::new(fake.host.clone(), RESERVE, storage.clone())
}

fn name() -> (Namespace, Key) {
    (Namespace::parse("n").unwrap(), Key::parse("k").unwrap())
}

/// A membership, and `writes` writes of a kilobyte each.
fn entries(writes: u64) -> Vec<ApplyEntry> {
    let nobody = codec::encode(&StoredMembership::default());
    let write = |index: u64| {
        let (namespace, key) = name();
        let value = format!("{index:01024}");
        let command = Command {
            stamp: WallTime(index),
            actor: "ann".into(),
            request_id: RequestId::parse("r").unwrap(),
            write: Op::Set { namespace, key, content: Content::new(value, ValueType::String) }.into(),
        };
        ApplyPayload::Command(command.into())
    };
    let payload = |index| if index == 0 { ApplyPayload::Membership(nobody.clone()) } else { write(index) };
    (0..=writes).map(|index| ApplyEntry { id: LogId::new(1, index), payload: payload(index) }).collect()
}

/// Applies [`entries`] and appends them to the log.
async fn fill(storage: &GroupStorage, writes: u64) {
    let entries = entries(writes);
    let logged = entries.iter().map(|entry| LogEntry { id: entry.id, payload: Bytes::from_static(b"any") }).collect();
    storage.wal.append(logged, Box::new(|synced| synced.unwrap()));
    storage.apply.apply_batch(entries).await.unwrap();
}

/// Damages the newest value in the store.
async fn rot(fake: &FakeHost, storage: &GroupStorage) {
    let (_, view, range) = storage.apply.snapshot_view().unwrap();
    let rows = view.scan(&range, usize::MAX, Direction::Forward).unwrap();
    let (key, _) = rows.into_iter().rev().find(|(_, value)| value.len() > 1024).unwrap();
    fake.stores.rot("state-0-1", key, Some(Bytes::from_static(b"rot")));
}

async fn build(machine: &mut StateMachine<TokioRuntime>) -> std::io::Result<SnapshotFile> {
    let mut builder = machine.get_snapshot_builder().await;
    builder.build_snapshot().await.map(|built| built.snapshot)
}

/// A snapshot file of another node.
async fn of_another_node(writes: u64) -> (FakeHost, SnapshotFile) {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, writes).await;
    let file = build(&mut machine(&fake, &storage)).await.unwrap();
    (fake, file)
}

#[tokio::test(start_paused = true)]
async fn building_waits_while_the_disk_is_full() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 9).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    fake.files.set_free_bytes(RESERVE / 8 - 1);
    let mut machine = machine(&fake, &storage);
    let building = tokio::spawn(async move { build(&mut machine).await.map(|file| file.meta().last) });
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert!(!building.is_finished() && storage.snapshots.current().is_none());
    fake.files.set_free_bytes(1 << 30);
    assert_eq!(building.await.unwrap().unwrap(), LogId::new(1, 9));
}

#[tokio::test(start_paused = true)]
async fn building_is_retried_after_it_has_filled_the_disk() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 9).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    fake.files.set_free_bytes(3000);
    let mut machine = StateMachine::<TokioRuntime>::new(fake.host.clone(), 0, storage.clone());
    let building = tokio::spawn(async move { build(&mut machine).await.map(|file| file.meta().last) });
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert!(!building.is_finished(), "an error ends consensus on this node");
    fake.files.set_free_bytes(1 << 30);
    assert_eq!(building.await.unwrap().unwrap(), LogId::new(1, 9));
}

#[tokio::test(start_paused = true)]
async fn building_waits_while_the_store_is_reopened() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 9).await;
    let blank = |index| vec![ApplyEntry { id: LogId::new(1, index), payload: ApplyPayload::Blank }];
    fake.stores.fail_commits(1);
    assert!(matches!(storage.apply.apply_batch(blank(10)).await, Err(ApplyError::NotCommitted(_))));
    // Like an engine that lost its last commits: the state that readers saw is not there yet.
    fake.stores.lose_commits("state-0-1", 1);
    let held = storage.apply.reopen().await.unwrap();
    assert_ne!(held, Some(LogId::new(1, 9)));
    let mut machine = machine(&fake, &storage);
    let building = tokio::spawn(async move { build(&mut machine).await.map(|file| file.meta().last) });
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(!building.is_finished(), "an error ends consensus on this node");
    storage.apply.apply_batch(entries(9)).await.unwrap();
    assert_eq!(building.await.unwrap().unwrap(), LogId::new(1, 9));
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_has_the_membership_that_a_reopened_store_has_replayed() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 3).await;
    let (_, rows, range) = storage.apply.snapshot_view().unwrap();
    let meta = SnapshotMeta { last: LogId::new(1, 3), membership: storage.apply.membership().unwrap().1 };
    let older = storage.snapshots.build(meta, rows, range).await.unwrap();
    let entry = |index, payload| vec![ApplyEntry { id: LogId::new(1, index), payload }];
    let newer = Bytes::from_static(b"newer");
    let later = || [entry(4, ApplyPayload::Membership(newer.clone())), entry(5, ApplyPayload::Blank)];
    for batch in later() {
        storage.apply.apply_batch(batch).await.unwrap();
    }

    fake.stores.lose_commits("state-0-1", 3);
    assert_eq!(storage.apply.reopen().await.unwrap(), None);
    machine(&fake, &storage).install_rows(&older, &Arc::default()).await.unwrap();
    for batch in later() {
        storage.apply.apply_batch(batch).await.unwrap();
    }
    assert_eq!(storage.apply.snapshot_view().unwrap().0.membership, newer);
}

#[tokio::test(start_paused = true)]
async fn installing_is_retried_if_the_new_store_stops_accepting_commits() {
    let (_other, sent) = of_another_node(9).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    let mut receiver = storage.snapshots.receive(sent.meta().clone()).await.unwrap();
    receiver.write(0, sent.read_chunk(0, sent.bytes() as usize).await.unwrap()).await.unwrap();
    let snapshot = as_raft_snapshot::<TokioRuntime>(receiver.finish().await.unwrap()).unwrap();
    fake.stores.fail_commits(2);
    machine(&fake, &storage).install_snapshot(&snapshot.meta, snapshot.snapshot).await.unwrap();
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 9)));
}

#[tokio::test(start_paused = true)]
async fn no_snapshot_is_built_from_a_damaged_store() {
    for has_one in [false, true] {
        let fake = fake::host();
        let storage = storage(&fake).await;
        fill(&storage, 3).await;
        let mut machine = machine(&fake, &storage);
        if has_one {
            build(&mut machine).await.unwrap();
            let blank = ApplyEntry { id: LogId::new(1, 4), payload: ApplyPayload::Blank };
            storage.apply.apply_batch(vec![blank]).await.unwrap();
        }
        rot(&fake, &storage).await;
        let built = build(&mut machine).await.map(|file| file.meta().last);
        assert_eq!(built.ok(), has_one.then_some(LogId::new(1, 3)), "only the existing snapshot is valid");
        // An error ends the process at once.
        assert!(storage.apply.status().alarm.is_some());
        assert!(machine.try_create_snapshot_builder(false).await.is_none());
        storage.apply.stop().await;
        let next = ApplyHandle::start(&fake.host, GROUP, ApplySettings::OF_TESTS, Default::default()).await.unwrap();
        assert_eq!(next.status().applied, None, "the next start rebuilds the state");
    }
}

#[tokio::test(start_paused = true)]
async fn applying_waits_while_the_disk_is_full() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 3).await;
    let next = LogId::new(1, 4);
    let payload = codec::encode(&Payload::Blank);
    storage.wal.append(vec![LogEntry { id: next, payload: payload.clone() }], Box::new(|synced| synced.unwrap()));
    tokio::time::sleep(Duration::from_secs(1)).await;
    fake.files.set_free_bytes(RESERVE / 8 - 1);
    let mut machine = machine(&fake, &storage);
    let entry = codec::raft_entry(LogEntry { id: next, payload }).unwrap();
    let applying = tokio::spawn(async move { machine.apply(futures_util::stream::iter([Ok((entry, None))])).await });
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 3)));
    fake.files.set_free_bytes(1 << 30);
    applying.await.unwrap().unwrap();
    assert_eq!(storage.apply.status().applied, Some(next));
}

#[tokio::test(start_paused = true)]
async fn installing_waits_while_the_disk_is_full_and_sets_an_invalid_snapshot_aside() {
    let (_other, sent) = of_another_node(9).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    let mut receiver = storage.snapshots.receive(sent.meta().clone()).await.unwrap();
    receiver.write(0, sent.read_chunk(0, sent.bytes() as usize).await.unwrap()).await.unwrap();
    let received = receiver.finish().await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    fake.files.set_free_bytes(RESERVE / 8 + sent.bytes() - 1);
    let mut machine = machine(&fake, &storage);
    let snapshot = as_raft_snapshot::<TokioRuntime>(received).unwrap();
    let installing =
        tokio::spawn(
            async move { machine.install_snapshot(&snapshot.meta, snapshot.snapshot).await.map(|()| machine) },
        );
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(storage.apply.status().applied, None);
    fake.files.set_free_bytes(1 << 30);
    let mut machine = installing.await.unwrap().unwrap();
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 9)));

    // Its checksums are valid, but its rows do not match its state hash.
    let other = fake::host();
    let lying = self::storage(&other).await;
    fill(&lying, 12).await;
    rot(&other, &lying).await;
    let (parts, _, range) = lying.apply.snapshot_view().unwrap();
    let meta = confman_storage::log::SnapshotMeta { last: parts.last, membership: parts.membership };
    let raw = lying.apply.view().stored();
    let sent = lying.snapshots.build(meta, raw, range).await.unwrap();
    let mut receiver = storage.snapshots.receive(sent.meta().clone()).await.unwrap();
    receiver.write(0, sent.read_chunk(0, sent.bytes() as usize).await.unwrap()).await.unwrap();
    let snapshot = as_raft_snapshot::<TokioRuntime>(receiver.finish().await.unwrap()).unwrap();
    assert!(machine.install_snapshot(&snapshot.meta, snapshot.snapshot).await.is_err());
    assert!(fake.files.names().contains(&"snapshot/0-1-12.snap.bad".to_owned()), "the next start does not use it");
}

struct Nobody;

impl PeerGuard for Nobody {
    fn admit(&self, _: &PeerClaim<'_>) -> Result<(), Refusal> {
        Err(Refusal::new(RefusalCode::NotAdmitted, "nobody"))
    }
}

impl PeerService for Nobody {
    fn handle(&self, _: NodeId, _: GroupId, _: FrameKind, _: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        Box::pin(std::future::ready(Err("nobody".into())))
    }
}

/// A node without a cluster.
async fn fresh_node(fake: &FakeHost, storage: &GroupStorage) -> (RaftHandle, RaftServer) {
    let identity = Identity { cluster: "c".into(), node: NodeId(1), storage: StorageId(1) };
    let peers = PeerHandle::start(&fake.host, identity, None, Arc::new(Nobody), Arc::new(Nobody), Default::default());
    super::start::<TokioRuntime>(&fake.host, raft_settings(NodeId(1)), storage.clone(), peers).await.unwrap()
}

async fn chunk(sent: &SnapshotFile, offset: u64, len: usize) -> Bytes {
    chunk_of_term(3, sent, offset, len).await
}

async fn chunk_of_term(term: u64, sent: &SnapshotFile, offset: u64, len: usize) -> Bytes {
    let vote: Vote = openraft::Vote::new_committed(term, NodeId(2));
    codec::encode(&SnapshotChunk {
        vote: codec::encode(&vote),
        last: sent.meta().last,
        membership: sent.meta().membership.clone(),
        offset,
        total: sent.bytes(),
        data: sent.read_chunk(offset, len).await.unwrap(),
    })
}

async fn send(server: &RaftServer, chunk: Bytes) -> Result<ChunkResponse, String> {
    let response = server.handle(FrameKind::SnapshotChunk, chunk).await?;
    Ok(codec::decode(&response).unwrap())
}

#[tokio::test]
async fn the_snapshot_of_a_former_leader_is_not_kept() {
    let ((_one, older), (_other, newer)) = (of_another_node(10).await, of_another_node(20).await);
    let fake = fake::host();
    let storage = storage(&fake).await;
    let (_handle, server) = fresh_node(&fake, &storage).await;
    for (term, sent) in [(3, &older), (2, &newer)] {
        let response = send(&server, chunk_of_term(term, sent, 0, 1 << 20).await).await;
        assert!(matches!(response, Ok(ChunkResponse::Done { .. })));
    }
    assert_eq!(storage.snapshots.current().unwrap().meta().last, LogId::new(1, 10));
    assert_eq!(fake.files.names().iter().filter(|name| name.ends_with(".tmp")).count(), 0);
}

#[tokio::test]
async fn a_build_reports_no_entry_that_is_not_applied() {
    let (_other, sent) = of_another_node(20).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    fill(&storage, 9).await;
    let mut receiver = storage.snapshots.receive(sent.meta().clone()).await.unwrap();
    receiver.write(0, sent.read_chunk(0, 1 << 20).await.unwrap()).await.unwrap();
    storage.snapshots.install(receiver.finish().await.unwrap()).await.unwrap();
    let built = machine(&fake, &storage).get_snapshot_builder().await.build_snapshot().await.unwrap();
    assert_eq!(built.meta.last_log_id.map(|last| last.index), Some(9));
}

#[tokio::test]
async fn repeated_late_and_concurrent_chunks_lead_to_one_installation() {
    let (_other, sent) = of_another_node(20).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    let (_handle, server) = fresh_node(&fake, &storage).await;
    let half = sent.bytes() / 2;
    let (first, rest) = (chunk(&sent, 0, half as usize).await, chunk(&sent, half, 1 << 20).await);

    assert!(
        matches!(send(&server, rest.clone()).await, Ok(ChunkResponse::Continue { from: 0 })),
        "the first chunk is missing"
    );
    for again in ["", "again"] {
        let response = send(&server, first.clone()).await;
        assert!(matches!(response, Ok(ChunkResponse::Continue { from }) if from == half), "{again}");
    }
    // While the last chunk is being installed, a repetition of it does not wait.
    let (done, repeated) = tokio::join!(send(&server, rest.clone()), send(&server, rest.clone()));
    assert!(matches!(done, Ok(ChunkResponse::Done { .. })));
    assert!(repeated.is_err());
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 20)));
    // The response was lost and the leader starts again: nothing is received twice.
    for late in [rest, first] {
        assert!(matches!(send(&server, late).await, Ok(ChunkResponse::Done { .. })));
    }
    assert_eq!(fake.files.names().iter().filter(|name| name.ends_with(".tmp")).count(), 0);
    assert_eq!(fake.fatal_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn receiving_waits_while_the_disk_is_full_and_starts_again_after_it_has_filled_the_disk() {
    let (_other, sent) = of_another_node(20).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    let (_handle, server) = fresh_node(&fake, &storage).await;
    let half = sent.bytes() / 2;
    let (first, rest) = (chunk(&sent, 0, half as usize).await, chunk(&sent, half, 1 << 20).await);
    let received = || {
        let names = fake.files.names().into_iter().filter(|name| name.starts_with("snapshot/"));
        names.map(|name| fake.files.contents(&name).unwrap().len() as u64).sum::<u64>()
    };
    tokio::time::sleep(Duration::from_secs(1)).await;

    // The store needs as much as the file.
    fake.files.set_free_bytes(2 * sent.bytes() - 1);
    let waiting = tokio::spawn(server.handle(FrameKind::SnapshotChunk, first.clone()));
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert!(!waiting.is_finished() && received() == 0);
    assert!(send(&server, first.clone()).await.is_err(), "the leader tries again later");
    fake.files.set_free_bytes(2 * sent.bytes());
    tokio::time::timeout(Duration::from_secs(30), waiting).await.unwrap().unwrap().unwrap();
    assert_eq!(received(), half);

    // Another program fills the disk.
    fake.files.set_free_bytes(10);
    assert!(send(&server, rest.clone()).await.is_err());
    assert!(matches!(send(&server, rest.clone()).await, Ok(ChunkResponse::Continue { from: 0 })));
    let waiting = tokio::spawn(server.handle(FrameKind::SnapshotChunk, first));
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert!(!waiting.is_finished() && received() == 0, "the partial file is removed");
    fake.files.set_free_bytes(1 << 30);
    waiting.await.unwrap().unwrap();
    assert!(matches!(send(&server, rest).await, Ok(ChunkResponse::Done { .. })));
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 20)));
    assert_eq!(fake.fatal_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_damaged_on_the_sender_stops_the_sender() {
    for rotten in [false, true] {
        let (fake, file) = of_another_node(9).await;
        let path = "snapshot/0-1-9.snap";
        let mut bytes = fake.files.contents(path).unwrap();
        let at = bytes.len() / 2;
        bytes[at] ^= u8::from(rotten);
        fake.files.set_contents(path, bytes);
        let identity = Identity { cluster: "c".into(), node: NodeId(1), storage: StorageId(1) };
        let peers =
            PeerHandle::start(&fake.host, identity, None, Arc::new(Nobody), Arc::new(Nobody), Default::default());
        let mut network = Arc::new(Network {
            host: fake.host.clone(),
            node: NodeId(1),
            group: GROUP,
            peers,
            wal: storage(&fake::host()).await.wal,
            config: super::test_cluster::default_config(),
            silence: Arc::default(),
            rivals: Arc::default(),
            abstention: Arc::default(),
            leader_contact: Arc::default(),
            store: Arc::default(),
            succession: Default::default(),
            slow_disks: Default::default(),
            rollbacks: Default::default(),
            purges: Default::default(),
        });
        let member = super::Member::default();
        let mut client =
            RaftNetworkFactory::<super::Types<TokioRuntime>>::new_client(&mut network, NodeId(2), &member).await;
        let vote: Vote = openraft::Vote::new_committed(3, NodeId(1));
        let snapshot = as_raft_snapshot::<TokioRuntime>(file).unwrap();
        let option = openraft::network::RPCOption::new(Duration::from_secs(1));
        let sent = client.full_snapshot(vote, snapshot, std::future::pending(), option).await;
        assert!(sent.is_err(), "there is no receiver");
        let reason = fake.fatal_reason();
        assert_eq!(reason.is_some(), rotten, "{reason:?}");
        assert!(
            reason.is_none_or(|said| said.contains(path) && said.contains("offset") && said.contains("Start the node"))
        );
    }
}

fn append(prev: Option<u64>, entries: Vec<(u64, usize)>) -> Bytes {
    append_of_term(3, prev, entries, None)
}

/// The leader of term 3 sends entries of this term, each with its index and the size of its value.
fn append_of_term(term: u64, prev: Option<u64>, entries: Vec<(u64, usize)>, committed: Option<u64>) -> Bytes {
    let id = |index| raft_log_id(LogId::new(term, index));
    let (namespace, key) = name();
    let entry = |(index, bytes): (u64, usize)| {
        let op = Op::Set {
            namespace: namespace.clone(),
            key: key.clone(),
            content: Content::new("v".repeat(bytes), ValueType::String),
        };
        let request_id = RequestId::parse("r").unwrap();
        let command = Command { stamp: WallTime(1), actor: "ann".into(), request_id, write: op.into() };
        let payload = codec::encode(&Payload::Normal(command.into()));
        codec::raft_entry(LogEntry { id: LogId::new(term, index), payload }).unwrap()
    };
    let request: openraft::raft::AppendEntriesRequest<super::Types<TokioRuntime>> =
        openraft::raft::AppendEntriesRequest {
            vote: openraft::Vote::new_committed(3, NodeId(2)),
            prev_log_id: prev.map(id),
            entries: entries.into_iter().map(entry).collect(),
            leader_commit: committed.map(id),
        };
    codec::encode(&request)
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_has_the_entries_of_a_snapshot_applies_the_later_ones() {
    let (_other, sent) = of_another_node(10).await;
    let fake = fake::host();
    let storage = storage(&fake).await;
    let (_handle, server) = fresh_node(&fake, &storage).await;
    let entries = (0..=15).map(|index| (index, 1)).collect();
    server.handle(FrameKind::Append, append_of_term(1, None, entries, None)).await.unwrap();
    // The leader has not got the response, and has purged its log since.
    assert!(matches!(send(&server, chunk(&sent, 0, 1 << 20).await).await, Ok(ChunkResponse::Done { .. })));
    server.handle(FrameKind::Append, append_of_term(1, Some(15), Vec::new(), Some(15))).await.unwrap();
    tokio::time::sleep(Duration::from_secs(60)).await;
    assert_eq!(storage.apply.status().applied, Some(LogId::new(1, 15)));
    assert_eq!(fake.fatal_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn a_restarted_follower_grants_pre_votes_until_it_hears_from_its_leader() {
    type Types = super::Types<TokioRuntime>;
    let fake = fake::host();
    let storage = storage(&fake).await;
    storage.wal.save_vote(codec::encode(&Vote::new_committed(3, NodeId(2)))).await.unwrap();
    let (_handle, server) = fresh_node(&fake, &storage).await;
    let grants = async || {
        let request = openraft::raft::VoteRequest::<Types>::new(Vote::new(4, NodeId(3)), None);
        let response = server.handle(FrameKind::PreVote, codec::encode(&request)).await.unwrap();
        codec::decode::<openraft::raft::VoteResponse<Types>>(&response).unwrap().vote_granted
    };
    assert!(grants().await);
    server.handle(FrameKind::Append, append(None, Vec::new())).await.unwrap();
    assert!(!grants().await);
}

#[tokio::test(start_paused = true)]
async fn a_follower_with_a_full_disk_waits_and_still_knows_its_leader() {
    let fake = fake::host();
    let storage = storage(&fake).await;
    let (handle, server) = fresh_node(&fake, &storage).await;
    server.handle(FrameKind::Append, append(None, vec![(0, 1)])).await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    fake.files.set_free_bytes(0);
    let stalled = tokio::spawn(server.handle(FrameKind::Append, append(Some(0), vec![(1, 9000)])));
    for _ in 0..100 {
        tokio::time::sleep(Duration::from_millis(50)).await;
        tokio::spawn(server.handle(FrameKind::Append, append(Some(1), vec![])));
    }
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(!stalled.is_finished());
    assert_eq!(handle.status().leader, Some(NodeId(2)));
    assert_eq!(storage.wal.synced(), Some(LogId::new(3, 0)), "the entry is not durable yet");
    fake.files.set_free_bytes(1 << 30);
    stalled.await.unwrap().unwrap();
    assert_eq!(storage.wal.synced(), Some(LogId::new(3, 1)));
    assert_eq!(fake.fatal_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn a_replay_goes_on_from_a_snapshot_if_the_log_is_purged_meanwhile() {
    let (fake, other) = (fake::host(), fake::host());
    let old = storage(&fake).await;
    let rebuilt = GroupStorage { apply: storage(&other).await.apply, ..old.clone() };
    // Each command fills a read of the log.
    let entry = |index: u64| {
        let (namespace, key) = (Namespace::parse("n").unwrap(), Key::parse(&index.to_string()).unwrap());
        let op = Op::Set { namespace, key, content: Content::new("x".repeat(APPEND_BYTES.get()), ValueType::String) };
        let request_id = RequestId::parse("r").unwrap();
        let command = Command { stamp: WallTime(0), actor: "ann".into(), request_id, write: op.into() };
        let payload =
            if index == 0 { Payload::Membership(Default::default()) } else { Payload::Normal(command.into()) };
        RaftEntry { log_id: raft_log_id(LogId::new(1, index)), payload }
    };
    old.wal.append((0..=5).map(|index| codec::log_entry(&entry(index))).collect(), Box::new(Result::unwrap));
    old.wal.wait_synced(LogIndex(5)).await.unwrap();
    old.apply.apply_batch((0..=4).map(entry).map(apply_entry).collect()).await.unwrap();

    let mut replay = pin!(apply_log::<TokioRuntime>(&other.host, &rebuilt, LogIndex(5)));
    while rebuilt.apply.status().applied.is_none() {
        assert!(replay.as_mut().now_or_never().is_none());
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    build(&mut machine(&fake, &old)).await.unwrap();
    old.wal.purge(LogId::new(1, 4)).await.unwrap();
    assert!(rebuilt.apply.status().applied < Some(LogId::new(1, 3)));
    replay.await.unwrap();
    old.apply.apply_batch(vec![apply_entry(entry(5))]).await.unwrap();
    assert_eq!(rebuilt.apply.view().summary(), old.apply.view().summary());
}
