//! The waits after elections and failures of nodes, and the deadline of a stage.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId, WallTime};
use confman_core::config::RolloutWaits;
use confman_core::model::Progress;

use super::collected::CollectedReports;
use super::pick::PUNCTUAL_WITHIN;

limits! {
    /// A shorter extension of a deadline is not worth a log entry.
    EXTENSION_MIN: Duration = Duration::from_millis(250);
    /// While the leader itself waits for instances or for more requests, it postpones the deadline in these steps (G2).
    POSTPONEMENT: Duration = Duration::from_secs(30);
    /// So these waits move the deadline of a stage by at most three minutes.
    POSTPONEMENTS_MAX: u32 = 6;
}

/// The election and the failures of nodes that a leader has seen. After each, instances need time to reconnect.
pub(super) struct Disruptions {
    elected_at: Monotonic,
    unreachable: BTreeSet<NodeId>,
    /// Until this time, instances may be moving between nodes.
    unsettled_until: Monotonic,
}

/// The times of one round of decisions.
pub(super) struct Timing {
    pub now: Monotonic,
    /// The time that the clocks of a majority have passed. `None` without a quorum.
    pub agreed: Option<WallTime>,
    /// The rest of the wait after an election.
    pub leader_wait: Duration,
    /// The rest of the wait after a node has failed or started.
    pub node_wait: Duration,
    /// The limit of such waits for one stage. A node that keeps failing must not hold it for ever.
    pub node_waits_max: Duration,
}

/// The deadline of a stage, as its leader has extended it.
#[derive(Default)]
pub(super) struct Deadline {
    pub at: Option<WallTime>,
    /// The end of the waits so far.
    pub held_until: Monotonic,
    /// The part of the waits that nodes have caused.
    node_waits: Duration,
    postponements: u32,
}

impl Disruptions {
    pub fn new(elected_at: Monotonic) -> Disruptions {
        Disruptions { elected_at, unreachable: BTreeSet::new(), unsettled_until: Monotonic::default() }
    }

    /// Records a round without rollouts. When the next one begins, the leader cannot know how long a node has been away.
    pub fn skip_round(&mut self) {
        self.unreachable.clear();
    }

    /// Records which nodes have responded in a round, and returns the times of that round.
    pub fn observe(
        &mut self,
        collected: &CollectedReports,
        waits: RolloutWaits,
        now: Monotonic,
        agreed: Option<WallTime>,
    ) -> Timing {
        let settled_for = if self.unreachable == collected.unreachable { collected.uptime_min } else { Duration::ZERO };
        self.unreachable.clone_from(&collected.unreachable);
        self.unsettled_until = self.unsettled_until.max(now.after(waits.node.saturating_sub(settled_for)));
        Timing {
            now,
            agreed,
            leader_wait: self.elected_at.after(waits.leader).since(now),
            node_wait: self.unsettled_until.since(now),
            node_waits_max: 4 * waits.node,
        }
    }
}

impl Deadline {
    pub fn has_passed(&self, now: WallTime) -> bool {
        self.at.is_some_and(|deadline| now > deadline)
    }

    /// A stage without a deadline gets none.
    pub fn raise(&mut self, to: WallTime) {
        self.at = self.at.map(|deadline| deadline.max(to));
    }

    pub fn postpone(&mut self, now: WallTime) {
        if self.has_passed(now) && self.postponements < POSTPONEMENTS_MAX.get() {
            self.postponements += 1;
            self.raise(now.after(POSTPONEMENT.get()));
        }
    }

    /// Adds the new waits to the deadline. A deadline that has passed during an outage counts from now.
    pub fn add_waits(&mut self, progress: &Progress, now: WallTime, timing: &Timing) {
        let held = self.held_until.since(timing.now);
        let for_leader = timing.leader_wait.saturating_sub(held);
        let for_nodes = timing.node_wait.saturating_sub(held + for_leader).min(timing.node_waits_max - self.node_waits);
        let extension = for_leader + for_nodes;
        self.at = self.at.max(progress.deadline);
        if extension < EXTENSION_MIN.get() {
            return;
        }
        self.held_until = timing.now.after(held + extension);
        self.node_waits += for_nodes;
        if let Some(deadline) = self.at {
            // The round after the wait may still have to pick.
            let from = if deadline < now { now.after(PUNCTUAL_WITHIN.get()) } else { deadline };
            self.at = Some(from.after(extension));
        }
    }
}
