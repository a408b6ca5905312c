//! The contact to the replicas on other nodes, and the age of what this node shows of each group.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_consensus::raft::{Age, Staleness, Timing};
use confman_core::base::{GroupId, Monotonic, NodeId};
use confman_core::config::RaftConfig;

use super::locator::Locator;
use crate::replica::Readiness;

/// What this node has heard from the replicas of a group on other nodes.
#[derive(Default)]
struct Contact {
    /// Whether [`Locator::seen`] covers what the node showed before its start. Until then, reads from other nodes are
    /// linearizable.
    knows_seen: bool,
    /// The node to ask next.
    node: Option<NodeId>,
    /// Whether the last node that was asked failed, was stale, or knew no leader.
    is_cut_off: bool,
    /// The last time at which `is_cut_off` was found to be false.
    led_at: Monotonic,
    /// The time of the last response of such a node, and the age of that response.
    stale_answer: Option<(Monotonic, Age)>,
}

/// Knows which node to ask for each group, and how current this node is in it.
pub struct Contacts {
    groups: Arc<Locator>,
    /// A cache that each response updates, so it has a lock.
    contacts: Mutex<BTreeMap<GroupId, Contact>>,
}

impl Contacts {
    pub(crate) fn new(groups: &Arc<Locator>) -> Arc<Contacts> {
        Arc::new(Contacts { groups: groups.clone(), contacts: Mutex::default() })
    }

    fn with_contact<T>(&self, group: GroupId, access: impl FnOnce(&mut Contact) -> T) -> T {
        access(self.contacts.lock().expect("no holder of this lock can panic").entry(group).or_default())
    }

    /// The node to ask next.
    pub(super) fn contact(&self, group: GroupId) -> Option<NodeId> {
        self.with_contact(group, |row| row.node)
    }

    /// Records the outcome of a request to another node.
    pub(super) fn note_reply(&self, group: GroupId, ask_next: NodeId, has_leader: bool) {
        self.with_contact(group, |row| {
            row.node = Some(ask_next);
            row.is_cut_off = !has_leader;
            if has_leader {
                row.led_at = self.groups.host().clock.now();
            }
        });
    }

    pub(super) fn knows_seen(&self, group: GroupId) -> bool {
        self.with_contact(group, |row| row.knows_seen)
    }

    /// Records that this node has shown nothing of a group before its start that is newer than what it knows now.
    pub fn set_knows_seen(&self, group: GroupId) {
        self.with_contact(group, |row| {
            row.knows_seen = true;
            row.led_at = self.groups.host().clock.now();
        });
    }

    /// Whether this node may be missing changes of a group.
    pub(crate) fn is_cut_off(&self, group: GroupId) -> bool {
        match self.groups.local(group) {
            Some(replica) => replica.ready() == Readiness::NoLeader || replica.age().staleness == Staleness::Stalled,
            None => self.with_contact(group, |row| row.is_cut_off),
        }
    }

    /// The age of the replica on this node. Without one, a bound for the age of the last answer of another node.
    pub fn age(&self, group: GroupId) -> Age {
        if group == GroupId::MAIN {
            return self.groups.main().age();
        }
        match self.groups.local(group) {
            Some(replica) => replica.age(),
            None if self.with_contact(group, |row| row.is_cut_off) => self.remote_age(group),
            None => Age::default(),
        }
    }

    /// A replica names its leader only while it is current, and a node shows no older state than it has seen.
    fn remote_age(&self, group: GroupId) -> Age {
        let limit =
            self.groups.main().shared.backend.consensus.config().map_or(Duration::ZERO, RaftConfig::stale_after);
        let time = self.groups.host().clock.now().since(self.with_contact(group, |row| row.led_at));
        let staleness = if time > limit { Staleness::Stalled } else { Staleness::Unconfirmed };
        Age::new(staleness, time + limit)
    }

    /// Another node has answered, and named no leader.
    pub(super) fn note_stale_answer(&self, group: GroupId) {
        let answer = (self.groups.host().clock.now(), self.remote_age(group));
        self.with_contact(group, |row| row.stale_answer = Some(answer));
    }

    pub fn is_stalled(&self, group: GroupId) -> bool {
        self.age(group).staleness == Staleness::Stalled
    }

    /// Whether neither this node nor any that it has asked lately is current in a further group.
    pub(super) fn is_out_of_reach(&self, group: GroupId) -> bool {
        group != GroupId::MAIN && self.is_stalled(group) && self.remote_age(group).staleness == Staleness::Stalled
    }

    /// Runs a read of these groups, and also returns the age of the oldest one.
    pub async fn with_age<T>(&self, groups: &[GroupId], read: impl Future<Output = T>) -> (T, Age) {
        // A replica may catch up after it was read.
        let before =
            Age::oldest(groups.iter().filter_map(|group| self.groups.local(*group)).map(|replica| replica.age()));
        let began = self.groups.host().clock.now();
        let found = read.await;
        let remote = groups.iter().filter(|group| **group != GroupId::MAIN);
        let answers = remote.filter_map(|group| self.with_contact(*group, |row| row.stale_answer));
        (found, Age::oldest(answers.filter(|(at, _)| *at >= began).map(|(_, age)| age).chain([before])))
    }
}
