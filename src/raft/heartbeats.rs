//! The timers of Raft in a cluster with several groups.
//!
//! The tick of openraft wakes each replica five times per heartbeat, at a phase of its own. That would be most of the
//! cost of an idle group. A tick only sends heartbeats and starts elections. So it runs only while an election may come,
//! and the leaders on a node send their heartbeats at the same instants, which lets them share writes to the network.

use std::sync::Arc;

use openraft::AsyncRuntime;
use tokio::sync::watch;

use super::publish::LeaderContact;
use super::state_machine::StateMachine;
use super::{RaftRole, RaftStatus, Types};
use crate::config::RaftConfig;
use crate::host::Host;

/// Runs until consensus stops.
pub(super) async fn run<R: AsyncRuntime>(
    host: Host,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    config: RaftConfig,
    status: watch::Receiver<RaftStatus>,
    leader_contact: Arc<LeaderContact>,
) {
    loop {
        let (role, now) = (status.borrow().role, host.clock.now());
        // An election also waits for the lease of the leader, which is longer than the pause of this loop.
        let is_led = role == RaftRole::Leader || leader_contact.is_recent(config.election_timeout_min, now);
        raft.runtime_config().tick(!is_led);
        if role == RaftRole::Stopped || (role == RaftRole::Leader && raft.trigger().heartbeat().await.is_err()) {
            return;
        }
        host.clock.sleep_until(host.clock.now().next_multiple(config.heartbeat)).await;
    }
}
