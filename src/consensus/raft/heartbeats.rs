//! The timer of heartbeats.
//!
//! It replaces that of openraft, so that the leaders on a node send theirs at the same instants, and share writes to the
//! network.
//!
//! In a cluster with several groups, a leader whose log does not grow omits every second heartbeat, if its lease still
//! covers two of the others.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_core::config::RaftConfig;
use confman_core::host::Host;
use openraft::AsyncRuntime;
use tokio::sync::watch;

use super::state_machine::StateMachine;
use super::{RaftRole, RaftStatus, Types};

/// Runs until consensus stops.
pub(super) async fn run<R: AsyncRuntime>(
    host: Host,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    config: RaftConfig,
    mut status: watch::Receiver<RaftStatus>,
    has_groups: Arc<AtomicBool>,
) {
    let mut last_log = None;
    while status.wait_for(|status| status.role == RaftRole::Leader).await.is_ok() {
        let newest = status.borrow().last_log;
        let is_idle = std::mem::replace(&mut last_log, newest) == newest;
        if raft.trigger().heartbeat().await.is_err() {
            return;
        }
        let may_omit = has_groups.load(Ordering::Relaxed) && config.heartbeat * 4 <= config.election_timeout_max;
        let interval = if is_idle && may_omit { config.heartbeat * 2 } else { config.heartbeat };
        host.clock.sleep_until(host.clock.now().next_multiple(interval)).await;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use confman_core::base::NodeId;
    use confman_core::config::RaftConfig;
    use tokio::time::{Instant, sleep};

    use super::super::test_cluster::{TestCluster, raft_settings};
    use crate::peer::FrameKind;

    /// The election timeouts are 300 to 600 ms.
    async fn start(heartbeat_ms: u64) -> TestCluster {
        let config = RaftConfig { heartbeat: Duration::from_millis(heartbeat_ms), ..raft_settings(NodeId(1)).raft };
        let cluster = TestCluster::start_with(3, Duration::from_millis(1), config).await;
        for node in &cluster.nodes {
            node.raft.share_heartbeats().await;
        }
        sleep(Duration::from_secs(1)).await;
        cluster
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_leader_omits_half_of_the_heartbeats_if_its_lease_covers_four() {
        for (heartbeat_ms, expected) in [(50, 60), (150, 20), (200, 30)] {
            let cluster = start(heartbeat_ms).await;
            let (term, before) = (cluster.leader().await.raft.status().term, cluster.net.requests(FrameKind::Append));
            sleep(Duration::from_secs(3)).await;
            let heartbeats = cluster.net.requests(FrameKind::Append) - before;
            // Once a second, each replica has a round of heartbeats confirm its age.
            assert!(
                (expected - 2..=expected + 18).contains(&heartbeats),
                "{heartbeats} heartbeats to two followers, not {expected}"
            );
            assert!(cluster.nodes.iter().all(|node| node.raft.status().term == term));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_leader_is_replaced_within_the_election_timeouts() {
        let cluster = start(50).await;
        let (old, began) = (cluster.leader().await.id, Instant::now());
        cluster.net.cut_off(old);
        while cluster.leader().await.id == old {
            assert!(began.elapsed() < Duration::from_millis(1_350), "no leader after the lease and a timeout");
            sleep(Duration::from_millis(10)).await;
        }
    }
}
