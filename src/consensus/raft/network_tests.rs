//! Clusters on slow, thin and partial networks, with the default timeouts.

use std::time::Duration;

use confman_core::base::limits::BUSY_APPENDS;
use confman_core::model::Op;
use futures_util::future::{join, join_all};
use tokio::time::{Instant, sleep, timeout};

use super::test_cluster::{TestCluster, TestNode, default_config};
use super::{RaftRole, Staleness};
use crate::peer::FrameKind;

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

async fn start(size: u64, round_trip_ms: u64) -> TestCluster {
    let cluster = TestCluster::start_with(size, ms(round_trip_ms) / 2, default_config()).await;
    sleep(ms(4_000)).await;
    cluster
}

/// Waits until one of the nodes has committed a write.
async fn one_writes<'a>(nodes: &[&'a TestNode], within_ms: u64) -> &'a TestNode {
    let began = Instant::now();
    loop {
        for node in nodes {
            if node.propose(Op::Tick).await.is_ok() {
                return node;
            }
        }
        assert!(began.elapsed() < ms(within_ms), "no write for {within_ms} ms");
        sleep(ms(10)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_takes_one_round_trip_also_beside_others() {
    let cluster = start(3, 200).await;
    let leader = cluster.leader().await;
    for clients in [1, 2, 64] {
        let client = async |number: u64| {
            sleep(ms(number * 137 % 200)).await;
            for _ in 0..4 {
                let began = Instant::now();
                leader.write("v").await;
                assert!(began.elapsed() <= ms(220), "{:?} with {clients} clients", began.elapsed());
            }
        };
        join_all((0..clients).map(client)).await;
    }
    for node in &cluster.nodes {
        node.raft.read_index(node.deadline(700)).await.unwrap();
        assert_eq!((node.raft.age().staleness, node.raft.status().leader_changes), (Staleness::Current, 1));
    }
}

/// The response to the second write is on its way when the commit of the first causes a notice.
#[tokio::test(start_paused = true)]
async fn a_response_confirms_no_read_that_began_after_its_request() {
    for read_at in [160, 190, 210, 240] {
        let cluster = start(3, 200).await;
        let leader = cluster.leader().await;
        let writes = join_all([0, 30, 50].map(async |at| {
            sleep(ms(at)).await;
            leader.write("v").await
        }));
        let read = async {
            sleep(ms(read_at - 1)).await;
            cluster.others(leader.id).iter().for_each(|other| cluster.net.cut(leader.id, other.id));
            sleep(ms(1)).await;
            leader.raft.read_index(leader.deadline(600)).await
        };
        assert!(join(writes, read).await.1.is_err(), "at {read_at} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn a_series_of_writes_needs_one_append_for_each_write_and_follower() {
    let cluster = TestCluster::start(3, Duration::ZERO).await;
    let leader = cluster.leader().await;
    let mut appends = Vec::new();
    for _ in 0..BUSY_APPENDS.get() + 20 {
        leader.write("v").await;
        appends.push(cluster.net.requests(FrameKind::Append));
    }
    let [before, .., after] = appends.last_chunk::<11>().unwrap();
    assert_eq!(after - before, 20);
    sleep(ms(3)).await;
    assert!(cluster.nodes.iter().all(|node| node.apply.status() == leader.apply.status()), "the last notice is sent");
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_reaches_a_minority_lets_the_others_elect() {
    let cluster = start(5, 2).await;
    let leader = cluster.leader().await;
    let others = cluster.others(leader.id);
    cluster.net.cut_off(others[0].id);
    others[2..].iter().for_each(|other| cluster.net.cut(leader.id, other.id));
    one_writes(&others[1..], 6_000).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_entries_do_not_pass_gives_way_and_becomes_stale() {
    let cluster = start(3, 2).await;
    let old = cluster.leader().await;
    cluster.net.limit_frames(old.id, 1_400);
    timeout(ms(100), old.write(&"x".repeat(3_000))).await.unwrap_err();
    let new = one_writes(&cluster.others(old.id), 9_000).await;
    new.write(&"y".repeat(3_000)).await;
    let term = new.raft.status().term;
    sleep(ms(10_000)).await;
    assert_eq!((new.raft.status().term, old.raft.status().leader), (term, Some(new.id)));
    assert_eq!(old.raft.age().staleness, Staleness::Stalled, "heartbeats prove nothing");
    assert!(old.raft.age().time >= ms(10_000));
}

#[tokio::test(start_paused = true)]
async fn a_leader_leads_on_if_no_other_can() {
    let cluster = start(3, 2).await;
    let leader = cluster.leader().await;
    let (others, term) = (cluster.others(leader.id), leader.raft.status().term);
    cluster.net.cut_off(others[0].id);
    cluster.net.limit_frames(leader.id, 1_400);
    timeout(ms(4_500), leader.write(&"x".repeat(3_000))).await.unwrap_err();
    sleep(ms(1_000)).await;
    cluster.net.limit_frames(leader.id, usize::MAX);
    one_writes(&[leader], 6_000).await;
    assert_eq!((leader.raft.status().role, leader.raft.status().term), (RaftRole::Leader, term));
}

#[tokio::test(start_paused = true)]
async fn entries_that_take_longer_than_any_deadline_are_sent_once() {
    let cluster = start(3, 20).await;
    let leader = cluster.leader().await;
    let far = cluster.others(leader.id)[0];
    cluster.net.limit_rate(far.id, 30_000);
    let before = cluster.net.bytes_to(far.id);
    leader.write(&"x".repeat(300_000)).await;
    let last = leader.write(&"y".repeat(300_000)).await;
    for _ in 0..4 {
        sleep(ms(4_500)).await;
        assert_eq!(far.raft.age().staleness, Staleness::CatchingUp);
    }
    sleep(ms(4_000)).await;
    assert_eq!((far.apply.status().applied, far.raft.age().staleness), (Some(last), Staleness::Current));
    assert!(cluster.net.bytes_to(far.id) - before < 700_000);
}
