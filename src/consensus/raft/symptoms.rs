//! What a replica has measured of its own storage and of its followers, for operators.

use std::time::Duration;

use confman_core::base::{AlarmName, LocalAlarm, NodeId};

use super::{Impairments, RaftHandle};

/// The times of the calls of a disk or a store.
#[derive(Clone, Copy)]
pub struct CallTimes {
    /// The time of the current call so far.
    pub waiting: Duration,
    pub usual: Duration,
}

impl RaftHandle {
    pub fn log_times(&self) -> CallTimes {
        let now = self.host.clock.now();
        CallTimes { waiting: now.since(self.wal.busy_since().unwrap_or(now)), usual: self.wal.syncs().usual(now) }
    }

    pub fn store_times(&self) -> CallTimes {
        let now = self.host.clock.now();
        CallTimes { waiting: self.network.store.wait(now), usual: self.network.store.usual(now) }
    }

    pub fn store_hangs(&self) -> bool {
        self.network.store.hangs(self.host.clock.now())
    }

    /// Tells a leader why it should hand over. It must be repeated each second.
    pub fn report_impairments(&self, impairments: Impairments) {
        self.network.succession.lock().impairments = Some((self.host.clock.now(), impairments));
    }

    /// The alarm of a leader that keeps its role in spite of an impairment, because earlier handovers have not helped.
    pub fn postponed_handover(&self) -> Option<LocalAlarm> {
        let (until, impairment, node) = self.network.succession.lock().postponed?;
        let detail = format!(
            "leads although it {impairment}, because node {node} could not lead a short time ago. It tries again at ever \
             longer intervals. Repair either node, or use `confman cluster transfer`"
        );
        (self.host.clock.now() < until).then(|| LocalAlarm::new(AlarmName::HandoverPostponed, detail))
    }

    /// The followers that have lost entries which they had acknowledged.
    pub fn rolled_back(&self) -> Vec<NodeId> {
        self.network.rollbacks.nodes(self.host.clock.now())
    }
}
