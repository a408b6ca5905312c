//! Audit events about the cluster itself. They change no row.

use serde::{Deserialize, Serialize};

use super::resource::decode;
use super::{Action, Key, Op, Policy, Resource, ResourceKind, Scope};
use crate::base::Level;

/// Something that an operator has done to the cluster. Group 0 appends it to its audit log, and stores no record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterEvent {
    pub action: ClusterAction,
    /// The id of the node that the event is about.
    pub key: Option<Key>,
    pub detail: String,
}

/// The kind of a [`ClusterEvent`]. The order is a stored format, and that of the names in its `KIND`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterAction {
    BackupDownload,
    MemberAdd,
    MemberPromote,
    MemberRemove,
    MemberReplace,
    MemberMove,
}

impl Resource for ClusterEvent {
    const KIND: ResourceKind = ResourceKind {
        byte: 16,
        noun: "cluster event",
        scope: Scope::Cluster,
        actions: &["backup.download", "member.add", "member.promote", "member.remove", "member.replace", "member.move"],
        level: Level::EVIDENCE,
        ..Policy::KIND
    };
}

impl ClusterEvent {
    /// The event that an operation records, if it records one.
    pub fn of(op: &Op) -> Option<ClusterEvent> {
        match op {
            Op::Resource(op) if op.id.kind == ClusterEvent::KIND.byte => decode(&op.set.as_ref()?.1),
            _ => None,
        }
    }
}

impl From<ClusterAction> for Action {
    fn from(action: ClusterAction) -> Action {
        Action::Resource { kind: ClusterEvent::KIND.byte, verb: action as u8 }
    }
}

impl From<ClusterEvent> for Op {
    fn from(event: ClusterEvent) -> Op {
        Op::set_resource(Action::from(event.action).as_str(), None, &event)
    }
}
