//! Whether a replica can serve clients, and what it reports about itself.

use confman_consensus::raft::{RaftRole, RaftStatus, Staleness, Standing};
use confman_core::base::{GroupId, Level, LogId, LogIndex, NodeId, Term};
use serde::{Deserialize, Serialize};

use super::actor::ApiHandle;

/// The state of one Raft group on one node. It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    pub group: GroupId,
    /// Never [`RaftRole::Stopped`].
    pub role: RaftRole,
    pub term: Term,
    pub leader: Option<NodeId>,
    pub last_log: Option<LogIndex>,
    pub committed: Option<LogId>,
    pub applied: Option<LogId>,
    pub snapshot: Option<LogId>,
    pub purged: Option<LogId>,
    /// The hash of the state at `applied`.
    pub state_hash: u128,
    /// Set if the state is damaged, and therefore not served. Says what to do.
    pub alarm: Option<String>,
    pub caught_up: bool,
}

/// Whether this node can serve clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Readiness {
    Ready {
        leader_url: String,
    },
    /// The node has not caught up since it started, or its cluster is new and not initialized yet.
    NotCaughtUp,
    /// The cluster is below [`Level::OLDEST_SERVED`].
    Outdated(Level),
    /// The node's state is damaged.
    Damaged,
    /// The node knows no leader, or is stale and gets nothing from it.
    NoLeader,
    /// The node is not a member of the cluster. `detail` says what to do.
    NotAMember {
        detail: &'static str,
    },
}

const REMOVED: &str = "this node was removed from the cluster, and its data is stale: stop it. To bring the machine \
    back, give it an empty data directory and a new id, and add it";
const NOT_ADDED: &str = "this node is empty, but the cluster already exists: add it with `confman cluster add`, or \
                         use it to replace a lost node with `confman cluster replace`; its log has the full command";
const COPIED: &str = "this node runs on a copy of a data directory whose node went on without it, at the address that \
    the cluster knows: stop it. A node that is to move is stopped first, and moves with the directory as it is then; \
    one that is to be added begins with an empty directory and an id of its own";

/// What to do about a node that is not a member. `None` for a member.
pub(crate) fn stands_outside(standing: Standing) -> Option<&'static str> {
    match standing {
        Standing::Member => None,
        Standing::NotAdded => Some(NOT_ADDED),
        Standing::Copied => Some(COPIED),
        Standing::Removed { .. } => Some(REMOVED),
    }
}

impl ApiHandle {
    /// Whether this node has caught up after its start, knows a leader, and is current or makes progress.
    pub fn ready(&self) -> Readiness {
        let status = self.shared.backend.status.borrow();
        if let Some(detail) = stands_outside(status.standing) {
            return Readiness::NotAMember { detail };
        }
        match status.leader_member() {
            _ if self.shared.backend.state.status().alarm.is_some() => Readiness::Damaged,
            // A node that replays an old log passes through its levels.
            Some(_) if !status.caught_up => Readiness::NotCaughtUp,
            _ if let Some(level) = self.outdated_level() => Readiness::Outdated(level),
            _ if !status.caught_up => Readiness::NotCaughtUp,
            Some(_) if !self.is_initialized() => Readiness::NotCaughtUp,
            Some((_, member)) => match self.age().staleness {
                Staleness::Stalled => Readiness::NoLeader,
                Staleness::Current | Staleness::CatchingUp => Readiness::Ready { leader_url: member.url.clone() },
                _ => Readiness::NotCaughtUp,
            },
            None => Readiness::NoLeader,
        }
    }

    /// Whether this node has the secrets of the cluster. A new cluster creates them once its format level is settled.
    pub fn is_initialized(&self) -> bool {
        self.shared.backend.state.view().cursor_key().is_some()
    }

    /// Whether the replica has the newest level that this node reads.
    pub fn has_newest_level(&self) -> bool {
        self.level() >= self.identity().newest_level
    }

    /// The level of this replica, if it is too old to serve clients. A cluster that is still forming has none yet.
    pub fn outdated_level(&self) -> Option<Level> {
        let view = self.shared.backend.state.view();
        (view.level() < Level::OLDEST_SERVED && view.cursor_key().is_some()).then(|| view.level())
    }

    /// This node's view of its Raft group and the members.
    pub fn members(&self) -> RaftStatus {
        self.shared.backend.status.borrow().clone()
    }

    /// The state of this replica, for operators and for other nodes.
    pub fn report(&self) -> GroupReport {
        let raft = self.members();
        // The hash and the applied id must match. So both come from the state, and not from Raft's status.
        let state = self.shared.backend.state.status();
        GroupReport {
            group: self.shared.identity.group,
            role: if raft.role == RaftRole::Stopped { RaftRole::Learner } else { raft.role },
            term: raft.term,
            leader: raft.leader,
            last_log: raft.last_log.map(|last| last.index),
            committed: raft.committed,
            applied: state.applied,
            snapshot: raft.snapshot,
            purged: raft.purged,
            state_hash: state.state_hash,
            alarm: state.alarm,
            caught_up: raft.caught_up,
        }
    }
}
