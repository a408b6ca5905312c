//! What a replica has measured of its own storage and of its followers, for operators.

use std::time::Duration;

use super::RaftHandle;
use crate::base::NodeId;

/// The times of the calls of a disk or a store.
#[derive(Clone, Copy)]
pub struct CallTimes {
    /// The time of the current call so far.
    pub waiting: Duration,
    pub usual: Duration,
}

impl RaftHandle {
    #[doc(hidden)]
    pub fn log_times(&self) -> CallTimes {
        let now = self.host.clock.now();
        CallTimes { waiting: now.since(self.wal.busy_since().unwrap_or(now)), usual: self.wal.syncs().usual(now) }
    }

    #[doc(hidden)]
    pub fn store_times(&self) -> CallTimes {
        let now = self.host.clock.now();
        CallTimes { waiting: self.network.store.wait(now), usual: self.network.store.usual(now) }
    }

    #[doc(hidden)]
    pub fn store_hangs(&self) -> bool {
        self.network.store.hangs(self.host.clock.now())
    }

    /// The followers that have lost entries which they had acknowledged.
    #[doc(hidden)]
    pub fn rolled_back(&self) -> Vec<NodeId> {
        self.network.rollbacks.nodes(self.host.clock.now())
    }
}
