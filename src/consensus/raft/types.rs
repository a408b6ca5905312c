use std::sync::Arc;

use confman_core::base::{LogId, NodeId};
use confman_core::model::{Applied, Command};
use confman_storage::log::SnapshotFile;
use openraft::impls::leader_id_std;
use openraft::raft::responder::Responder;
use openraft::raft::{AppendError, AppendResult};
use openraft::{AsyncRuntime, OptionalSend, RaftTypeConfig};

use super::status::Member;

super::type_config!(Command, Applied);

// openraft's types for this configuration. None of them depends on the runtime.
pub(crate) type LeaderId = leader_id_std::LeaderId<u64, NodeId>;
type CommittedLeaderId = <LeaderId as openraft::vote::RaftLeaderId>::Committed;
pub type Vote = openraft::Vote<LeaderId>;
pub(super) type RaftLogId = openraft::LogId<CommittedLeaderId>;
pub(crate) type PayloadOf<C> = openraft::EntryPayload<Arc<C>, Membership>;
pub(crate) type EntryOf<C> = openraft::Entry<CommittedLeaderId, PayloadOf<C>>;
pub(super) type Payload = PayloadOf<Command>;
pub(super) type RaftEntry = EntryOf<Command>;
pub(super) type Membership = openraft::Membership<NodeId, Member>;
pub(super) type StoredMembership = openraft::StoredMembership<CommittedLeaderId, Membership>;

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

/// The response to an append. Unlike openraft's result, it does not repeat the ids of the request.
#[derive(Clone, Copy)]
pub(super) enum AppendResponse {
    /// The log is durable up to the end of the request. It says nothing about later entries.
    Success,
    /// The log is durable up to this entry. No version sends it.
    PartialSuccess(Option<RaftLogId>),
    Conflict,
    HigherVote(Vote),
}

impl AppendResponse {
    pub fn of<R: AsyncRuntime>(result: &AppendResult<Types<R>>) -> AppendResponse {
        match result {
            Ok(_) => AppendResponse::Success,
            Err(AppendError::Conflict { .. }) => AppendResponse::Conflict,
            Err(AppendError::HigherVote(vote)) => AppendResponse::HigherVote(*vote),
        }
    }

    /// The result of a request with the entries after `prev`, up to `last`.
    pub fn result<R: AsyncRuntime>(self, prev: Option<RaftLogId>, last: Option<RaftLogId>) -> AppendResult<Types<R>> {
        match (self, prev) {
            (AppendResponse::Success, _) => Ok(last),
            (AppendResponse::PartialSuccess(upto), _) => Ok(upto),
            (AppendResponse::Conflict, Some(log_id)) => Err(AppendError::Conflict { log_id, hint: None }),
            // All logs agree on their empty beginning.
            (AppendResponse::Conflict, None) => Ok(None),
            (AppendResponse::HigherVote(vote), _) => Err(AppendError::HigherVote(vote)),
        }
    }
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
