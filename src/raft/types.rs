use std::cmp::Ordering;
use std::marker::PhantomData;
use std::sync::Arc;

use openraft::impls::{BoxedErrorSource, InlineBatch, leader_id_std};
use openraft::raft::responder::Responder;
use openraft::{AsyncRuntime, OptionalSend, RaftTypeConfig};

use super::status::Member;
use crate::base::{LogId, NodeId};
use crate::log::SnapshotFile;
use crate::model::{Applied, Command};

/// openraft's type configuration. With standard leader ids there is at most one leader per term. A committed log id is
/// thus a term and an index, which is what a version token contains.
pub struct Types<R>(PhantomData<fn() -> R>);

impl<R: AsyncRuntime> RaftTypeConfig for Types<R> {
    type D = Arc<Command>;
    type R = Applied;
    type NodeId = NodeId;
    type Node = Member;
    type Term = u64;
    type LeaderId = LeaderId;
    type Vote = Vote;
    type Payload = Payload;
    type Entry = RaftEntry;
    type AsyncRuntime = R;
    type Responder<T: OptionalSend + 'static> = Reply<T>;
    type Batch<T: OptionalSend + 'static> = InlineBatch<T>;
    type ErrorSource = BoxedErrorSource;
}

// openraft's types for this configuration. None of them depends on the runtime.
pub(super) type LeaderId = leader_id_std::LeaderId<u64, NodeId>;
type CommittedLeaderId = <LeaderId as openraft::vote::RaftLeaderId>::Committed;
pub type Vote = openraft::Vote<LeaderId>;
pub(super) type RaftLogId = openraft::LogId<CommittedLeaderId>;
pub(super) type Payload = openraft::EntryPayload<Arc<Command>, NodeId, Member>;
pub(super) type RaftEntry = openraft::Entry<CommittedLeaderId, Payload>;
pub(super) type Membership = openraft::Membership<NodeId, Member>;
pub(super) type StoredMembership = openraft::StoredMembership<CommittedLeaderId, NodeId, Member>;

pub(super) type RaftSnapshotMeta<R> = openraft::alias::SnapshotMetaOf<Types<R>>;
pub(super) type RaftSnapshot<R> = openraft::alias::SnapshotOf<Types<R>, SnapshotFile>;

/// Converts openraft's log id to ours.
pub fn log_id_of(id: &RaftLogId) -> LogId {
    LogId::new(*id.leader_id, id.index)
}

/// Converts our log id to openraft's.
pub(super) fn raft_log_id(id: LogId) -> RaftLogId {
    RaftLogId::new_term_index(id.term.0, id.index.0)
}

/// Receives the result of a proposal. If openraft loses the proposal, this is dropped without a call, and the outcome
/// is unknown.
pub struct Reply<T>(Box<dyn FnOnce(T) + Send>);

impl<T> Reply<T> {
    pub(super) fn new(response: impl FnOnce(T) + Send + 'static) -> Reply<T> {
        Reply(Box::new(response))
    }
}

impl<C: RaftTypeConfig, T: OptionalSend + 'static> Responder<C, T> for Reply<T> {
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}

// Derived implementations would require the same traits of `R`, which only the marker uses.
impl<R> Clone for Types<R> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<R> Copy for Types<R> {}
impl<R> Default for Types<R> {
    fn default() -> Self {
        Types(PhantomData)
    }
}
impl<R> std::fmt::Debug for Types<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Types")
    }
}
impl<R> PartialEq for Types<R> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<R> Eq for Types<R> {}
impl<R> PartialOrd for Types<R> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<R> Ord for Types<R> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}
