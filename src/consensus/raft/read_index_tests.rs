//! Read indexes in clusters in virtual time.

use std::time::Duration;

use bytes::Bytes;
use confman_core::base::LogId;
use futures_util::future::join_all;

use super::read_index::{PEER_ROUNDS_MAX, READERS_MAX, ReadIndexRequest, ReadIndexResponse};
use super::test_cluster::{TestCluster, TestNode};
use super::{MemberChange, MembershipRequest, ReadIndexError, codec};
use crate::peer::FrameKind;

/// The delay of a frame.
const DELAY: Duration = Duration::from_millis(10);

async fn read(node: &TestNode, within_ms: u64) -> Result<LogId, ReadIndexError> {
    node.raft.read_index(node.deadline(within_ms)).await
}

/// Sends the request of another node.
async fn ask(node: &TestNode, wait_ms: u64) -> ReadIndexResponse {
    let body = codec::encode(&ReadIndexRequest { wait_ms });
    codec::decode(&node.server.handle(FrameKind::ReadIndex, body).await.unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn on_every_node_a_read_index_covers_acknowledged_writes_and_is_applied() {
    let cluster = TestCluster::start(3, DELAY).await;
    let leader = cluster.leader().await;
    for n in 0..20 {
        let written = leader.write(&n.to_string()).await;
        for node in &cluster.nodes {
            let at = read(node, 1_000).await.unwrap();
            assert!(at >= written, "{at} does not cover {written}, which was acknowledged earlier");
            let applied = node.apply.view().applied();
            assert!(applied >= Some(at), "the read index is {at}, but {applied:?} is applied");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_single_node_is_a_quorum() {
    let cluster = TestCluster::start(1, DELAY).await;
    let written = cluster.nodes[0].write("v").await;
    assert_eq!(read(&cluster.nodes[0], 100).await, Ok(written));
}

#[tokio::test(start_paused = true)]
async fn reads_go_on_while_the_last_other_voter_is_removed() {
    let cluster = TestCluster::start(2, DELAY).await;
    let leader = cluster.leader().await;
    leader.write("v").await;
    let other = cluster.nodes.iter().find(|node| node.id != leader.id).unwrap();
    let request = MembershipRequest { change: MemberChange::Remove { node: other.id }, force: false };
    let reads = async {
        // A round is running at each step of the change.
        tokio::time::sleep(DELAY).await;
        for _ in 0..50 {
            read(leader, 50).await.unwrap();
        }
    };
    tokio::join!(leader.raft.change_membership(request, leader.deadline(10_000)), reads).0.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_isolated_leader_returns_no_read_index() {
    let cluster = TestCluster::start(3, DELAY).await;
    let old = cluster.leader().await;
    old.write("v").await;
    cluster.net.cut_off(old.id);
    for within_ms in [1, 20, 500, 2_000] {
        let asked = tokio::time::Instant::now();
        assert_eq!(read(old, within_ms).await, Err(ReadIndexError::NoLeader), "within {within_ms} ms");
        assert!(asked.elapsed() <= Duration::from_millis(within_ms + 2), "not within its deadline");
    }
    // The others have elected a new leader by now. It acknowledges writes that the old one does not know.
    let new = cluster.leader().await;
    assert_ne!(new.id, old.id);
    let written = new.write("w").await;
    assert_eq!(read(old, 500).await, Err(ReadIndexError::NoLeader));
    for node in cluster.others(old.id) {
        assert!(read(node, 2_000).await.unwrap() >= written);
    }
    // A waiting read is served as soon as that is possible.
    let (healed, served) = tokio::join!(
        async {
            tokio::time::sleep(Duration::from_millis(200)).await;
            cluster.net.heal();
        },
        read(old, 10_000)
    );
    assert!((healed, served.unwrap()).1 >= written);
}

#[tokio::test(start_paused = true)]
async fn a_reader_waits_for_the_next_leader() {
    let cluster = TestCluster::start(3, DELAY).await;
    let old = cluster.leader().await;
    let written = old.write("v").await;
    cluster.net.cut_off(old.id);
    for node in cluster.others(old.id) {
        let at = read(node, 10_000).await.unwrap();
        assert!(at > written && at.term > written.term, "{at} is from the old leader");
    }
}

#[tokio::test(start_paused = true)]
async fn a_read_waits_for_others_only_while_many_clients_read() {
    let cluster = TestCluster::start(1, DELAY).await;
    let node = &cluster.nodes[0];
    node.write("v").await;
    let wait_of = async |reads: usize| {
        let asked = tokio::time::Instant::now();
        assert!(join_all((0..reads).map(|_| read(node, 100))).await.iter().all(Result::is_ok));
        asked.elapsed().as_millis()
    };
    assert_eq!([wait_of(1).await, wait_of(64).await, wait_of(32).await], [0; 3]);
    assert!((1..=3).contains(&wait_of(1).await));
    for _ in 0..20 {
        wait_of(1).await;
    }
    assert_eq!(wait_of(1).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_thousand_reads_share_a_few_rounds() {
    let cluster = TestCluster::start(3, DELAY).await;
    let leader = cluster.leader().await;
    leader.write("v").await;
    for node in [leader, cluster.others(leader.id)[0]] {
        // The first request opens the connection.
        read(node, 1_000).await.unwrap();
        let before = (cluster.net.requests(FrameKind::ReadIndex), cluster.net.requests(FrameKind::Append));
        let asked = tokio::time::Instant::now();
        let all = join_all((0..1_000).map(|_| read(node, 5_000))).await;
        assert!(all.iter().all(Result::is_ok));
        let asks = cluster.net.requests(FrameKind::ReadIndex) - before.0;
        let heartbeats = cluster.net.requests(FrameKind::Append) - before.1;
        assert!(asks <= 2, "{asks} requests for a thousand reads");
        // Two rounds of two heartbeats each, and the regular ones.
        assert!(heartbeats <= 12, "{heartbeats} heartbeats for a thousand reads");
        // For each round a request, a heartbeat and both responses, after a heartbeat that was already on its way.
        assert!(asked.elapsed() < DELAY * (2 * 6 + 1), "{:?}", asked.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn a_read_requested_during_a_round_waits_for_the_next_one() {
    let cluster = TestCluster::start(3, DELAY).await;
    let leader = cluster.leader().await;
    leader.write("v").await;
    // A heartbeat and its response.
    let round = DELAY * 2;
    let timed = async |after: Duration| {
        tokio::time::sleep(after).await;
        let asked = tokio::time::Instant::now();
        read(leader, 1_000).await.unwrap();
        asked.elapsed()
    };
    let (first, second) = tokio::join!(timed(Duration::ZERO), timed(round / 4));
    assert!(first >= round, "{first:?}");
    assert!(round / 4 + second >= first + round, "after {second:?} it got the index of the earlier round");
}

#[tokio::test(start_paused = true)]
async fn a_follower_refuses_requests_of_other_nodes_and_forwards_nothing() {
    let cluster = TestCluster::start(3, DELAY).await;
    let leader = cluster.leader().await;
    let written = leader.write("v").await;
    let before = cluster.net.requests(FrameKind::ReadIndex);
    for node in cluster.others(leader.id) {
        assert_eq!(ask(node, 1_000).await, ReadIndexResponse::NotLeader);
    }
    assert_eq!(cluster.net.requests(FrameKind::ReadIndex), before);
    assert!(matches!(ask(leader, 1_000).await, ReadIndexResponse::At(at) if at >= written));
    cluster.net.cut_off(leader.id);
    for wait_ms in [0, 10, u64::MAX] {
        assert_eq!(ask(leader, wait_ms).await, ReadIndexResponse::NoQuorum);
    }
    for junk in [Bytes::new(), Bytes::from_static(b"\x63\x01"), Bytes::from(vec![3; 1 << 20])] {
        assert!(leader.server.handle(FrameKind::ReadIndex, junk).await.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn too_many_reads_are_refused_immediately_and_cancelled_ones_free_their_place() {
    let cluster = TestCluster::start(3, DELAY).await;
    let node = cluster.leader().await;
    cluster.net.cut_off(node.id);
    for _ in 0..2 {
        let mut waiting: Vec<_> = (0..READERS_MAX.get()).map(|_| Box::pin(read(node, 60_000))).collect();
        for reader in &mut waiting {
            assert!(futures_util::poll!(reader.as_mut()).is_pending());
        }
        assert_eq!(read(node, 60_000).await, Err(ReadIndexError::Overloaded));
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(read(node, 60_000).await, Err(ReadIndexError::Overloaded));
        drop(waiting);
        assert_eq!(read(node, 10).await, Err(ReadIndexError::NoLeader), "there is room");
    }
    let mut asking: Vec<_> = (0..PEER_ROUNDS_MAX.get()).map(|_| Box::pin(ask(node, 60_000))).collect();
    for peer in &mut asking {
        assert!(futures_util::poll!(peer.as_mut()).is_pending());
    }
    assert_eq!(ask(node, 60_000).await, ReadIndexResponse::Overloaded);
}

#[tokio::test(start_paused = true)]
async fn a_node_reports_that_it_has_not_applied_the_index() {
    let cluster = TestCluster::start(3, DELAY).await;
    let leader = cluster.leader().await;
    leader.write("v").await;
    let stuck = cluster.others(leader.id)[0];
    tokio::time::sleep(Duration::from_secs(1)).await;
    stuck.fake.files.set_free_bytes(0);
    let written = leader.write(&"w".repeat(20_000)).await;
    assert_eq!(read(stuck, 2_000).await, Err(ReadIndexError::NotApplied { at: written }));
    let (served, ()) = tokio::join!(read(stuck, 10_000), async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        stuck.fake.files.set_free_bytes(1 << 30);
    });
    assert!(served.unwrap() >= written);
}
