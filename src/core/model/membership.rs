//! The audit events of changes of the members.
//!
//! They are derived from the log entry that changes the members, so no failure can separate the two. That entry cannot
//! say who has asked for it. So the leader puts a [`Requester`] into the log just before it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{ClusterAction, ClusterEvent, Key, Resource, ResourceKind};
use crate::base::{LogId, NodeId, RequestId, StorageId};

/// Who has asked for the next change of the members. The change removes this record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requester {
    pub actor: String,
    pub request_id: RequestId,
}

impl Requester {
    /// The name of its record.
    pub const NAME: &'static str = "members";

    /// The cluster itself.
    pub fn cluster() -> Requester {
        Requester::without_request("confman")
    }

    /// For a change that began just before the end of an upgrade, when it could not be recorded yet.
    pub(super) fn unknown() -> Requester {
        Requester::without_request("unknown")
    }

    fn without_request(actor: &str) -> Requester {
        Requester { actor: actor.to_owned(), request_id: RequestId::parse("-").expect("it is a visible character") }
    }
}

impl Resource for Requester {
    const KIND: ResourceKind = ResourceKind { byte: 17, noun: "requester", actions: &[], ..ClusterEvent::KIND };
}

/// A membership, as `raft/codec/forms.rs` stores it.
#[derive(Deserialize)]
pub(super) struct Membership {
    _at: Option<LogId>,
    /// One set, or the old and the new one in a joint membership.
    voters: Vec<BTreeSet<NodeId>>,
    nodes: BTreeMap<NodeId, Addresses>,
}

#[derive(Deserialize)]
struct Addresses {
    peer: String,
    url: String,
    _storage: StorageId,
}

impl Membership {
    pub fn decode(stored: &[u8]) -> Option<Membership> {
        let (_version, body) = stored.split_first()?;
        postcard::from_bytes(body).ok()
    }

    /// The events of the change from `before` to this membership. A change of voters has them at its second entry.
    pub fn events_since(&self, before: &Membership) -> Vec<ClusterEvent> {
        let ([voters], Some(old_voters)) = (&self.voters[..], before.voters.first()) else { return Vec::new() };
        let mut events = Vec::new();
        for (node, now) in &self.nodes {
            let now = now.describe();
            match before.nodes.get(node).map(Addresses::describe) {
                None => events.push(event(ClusterAction::MemberAdd, *node, now)),
                Some(old) if old != now => {
                    events.push(event(ClusterAction::MemberMove, *node, format!("{now}; before: {old}")));
                }
                Some(_) => {}
            }
        }
        let mut promoted = self.nodes.iter().filter(|(node, _)| voters.contains(node) && !old_voters.contains(node));
        for (node, old) in before.nodes.iter().filter(|(node, _)| !self.nodes.contains_key(node)) {
            let old = old.describe();
            events.push(match promoted.next() {
                Some((new, _)) => event(ClusterAction::MemberReplace, *node, format!("{old}; replaced by node {new}")),
                None => event(ClusterAction::MemberRemove, *node, old),
            });
        }
        events.extend(promoted.map(|(node, now)| event(ClusterAction::MemberPromote, *node, now.describe())));
        events
    }
}

impl Addresses {
    fn describe(&self) -> String {
        format!("peer {}, url {}", self.peer, self.url)
    }
}

fn event(action: ClusterAction, node: NodeId, detail: String) -> ClusterEvent {
    let key = Key::parse(&node.to_string()).expect("a number is a valid key");
    ClusterEvent { action, key: Some(key), detail }
}
