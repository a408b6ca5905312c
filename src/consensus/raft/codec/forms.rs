//! The stored and sent form of each Raft message and record, with conversions from and to openraft's types.
//!
//! The order of fields and variants is the format and never changes. A new [`Level`] either appends variants, which
//! only commands of that level use, or gets a separate form.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{Level, LogId, NodeId};
use confman_core::model::Command;
use openraft::entry::RaftEntry as _;
use openraft::raft::{
    AppendEntriesRequest, TransferLeaderError, TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AsyncRuntime, EntryPayload};
use serde::{Deserialize, Serialize};

use super::{Coded, Plain, read, write};
use crate::raft::health::StorageState;
use crate::raft::network::{ChunkResponse, SnapshotChunk};
use crate::raft::read_index::{ReadIndexRequest, ReadIndexResponse};
use crate::raft::status::Member;
use crate::raft::types::{self, AppendResponse, LeaderId, Payload, RaftEntry, Types, log_id_of, raft_log_id};

impl Plain for StorageState {}
impl Plain for SnapshotChunk {}
impl Plain for ChunkResponse {}
impl Plain for ReadIndexRequest {}
impl Plain for ReadIndexResponse {}

macro_rules! forms {
    ($([$($generic:tt)*] $of:ty => $form:ty;)*) => {$(
        impl $($generic)* Coded for $of {
            fn encode(&self) -> Bytes {
                write(Level::FIRST, &<$form>::from(self))
            }

            fn decode(bytes: &[u8]) -> io::Result<Self> {
                read::<$form>(bytes)?.try_into().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
            }
        }
    )*};
}

forms! {
    [] types::Vote => VoteForm;
    [] types::StoredMembership => StoredMembershipForm;
    [<R: AsyncRuntime>] VoteRequest<Types<R>> => VoteRequestForm;
    [<R: AsyncRuntime>] VoteResponse<Types<R>> => VoteResponseForm;
    [] AppendResponse => AppendResponseForm;
    [<R: AsyncRuntime>] TransferLeaderRequest<Types<R>> => TransferRequestForm;
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct VoteForm {
    term: u64,
    /// Always `Some`.
    node: Option<NodeId>,
    committed: bool,
}

impl From<&types::Vote> for VoteForm {
    fn from(vote: &types::Vote) -> VoteForm {
        let LeaderId { term, voted_for } = vote.leader_id;
        VoteForm { term, node: Some(voted_for), committed: vote.committed }
    }
}

impl From<VoteForm> for types::Vote {
    fn from(form: VoteForm) -> types::Vote {
        let leader_id = LeaderId { term: form.term, voted_for: form.node.unwrap_or_default() };
        types::Vote { leader_id, committed: form.committed }
    }
}

#[derive(Serialize, Deserialize)]
struct MembershipForm {
    /// One set of voters, or two in a joint membership.
    voters: Vec<BTreeSet<NodeId>>,
    nodes: BTreeMap<NodeId, Member>,
}

impl From<&types::Membership> for MembershipForm {
    fn from(membership: &types::Membership) -> MembershipForm {
        let nodes = membership.nodes().map(|(id, member)| (*id, member.clone())).collect();
        MembershipForm { voters: membership.get_joint_config().clone(), nodes }
    }
}

impl TryFrom<MembershipForm> for types::Membership {
    type Error = String;

    fn try_from(form: MembershipForm) -> Result<types::Membership, String> {
        types::Membership::new(form.voters, form.nodes).map_err(|error| error.to_string())
    }
}

#[derive(Serialize, Deserialize)]
struct StoredMembershipForm {
    at: Option<LogId>,
    membership: MembershipForm,
}

impl From<&types::StoredMembership> for StoredMembershipForm {
    fn from(stored: &types::StoredMembership) -> StoredMembershipForm {
        StoredMembershipForm { at: stored.log_id().as_ref().map(log_id_of), membership: stored.membership().into() }
    }
}

impl TryFrom<StoredMembershipForm> for types::StoredMembership {
    type Error = String;

    fn try_from(form: StoredMembershipForm) -> Result<types::StoredMembership, String> {
        Ok(types::StoredMembership::new(form.at.map(raft_log_id), form.membership.try_into()?))
    }
}

/// The content of a log entry. `C` is the command, which is borrowed for writing.
#[derive(Serialize, Deserialize)]
enum PayloadForm<C> {
    Blank,
    Command(C),
    Membership(MembershipForm),
}

impl PayloadForm<&Command> {
    /// The lowest level whose nodes can read this.
    fn level(&self) -> Level {
        match self {
            PayloadForm::Command(command) => command.write.level(),
            PayloadForm::Blank | PayloadForm::Membership(_) => Level::FIRST,
        }
    }
}

impl<'a> From<&'a Payload> for PayloadForm<&'a Command> {
    fn from(payload: &'a Payload) -> PayloadForm<&'a Command> {
        match payload {
            EntryPayload::Blank => PayloadForm::Blank,
            EntryPayload::Normal(command) => PayloadForm::Command(&**command),
            EntryPayload::Membership(membership) => PayloadForm::Membership(membership.into()),
        }
    }
}

impl TryFrom<PayloadForm<Command>> for Payload {
    type Error = String;

    fn try_from(form: PayloadForm<Command>) -> Result<Payload, String> {
        Ok(match form {
            PayloadForm::Blank => EntryPayload::Blank,
            PayloadForm::Command(command) => EntryPayload::Normal(Arc::new(command)),
            PayloadForm::Membership(membership) => EntryPayload::Membership(membership.try_into()?),
        })
    }
}

impl Coded for Payload {
    fn encode(&self) -> Bytes {
        let form = PayloadForm::from(self);
        write(form.level(), &form)
    }

    fn decode(bytes: &[u8]) -> io::Result<Payload> {
        read::<PayloadForm<Command>>(bytes)?.try_into().map_err(invalid)
    }
}

#[derive(Serialize, Deserialize)]
struct AppendRequestForm<C> {
    vote: VoteForm,
    previous: Option<LogId>,
    entries: Vec<(LogId, PayloadForm<C>)>,
    committed: Option<LogId>,
}

impl<R: AsyncRuntime> Coded for AppendEntriesRequest<Types<R>> {
    fn encode(&self) -> Bytes {
        let entries = self.entries.iter().map(|entry| (log_id_of(&entry.log_id), PayloadForm::from(&entry.payload)));
        let form = AppendRequestForm {
            vote: (&self.vote).into(),
            previous: self.prev_log_id.as_ref().map(log_id_of),
            entries: entries.collect(),
            committed: self.leader_commit.as_ref().map(log_id_of),
        };
        let level = form.entries.iter().map(|(_, payload)| payload.level()).max();
        write(level.unwrap_or_default(), &form)
    }

    fn decode(bytes: &[u8]) -> io::Result<Self> {
        let form: AppendRequestForm<Command> = read(bytes)?;
        let entry = |(id, payload): (LogId, PayloadForm<Command>)| {
            Ok(RaftEntry::new(raft_log_id(id), payload.try_into().map_err(invalid)?))
        };
        Ok(AppendEntriesRequest {
            vote: form.vote.into(),
            prev_log_id: form.previous.map(raft_log_id),
            entries: form.entries.into_iter().map(entry).collect::<io::Result<_>>()?,
            leader_commit: form.committed.map(raft_log_id),
        })
    }
}

fn invalid(error: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[derive(Serialize, Deserialize)]
enum AppendResponseForm {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(VoteForm),
}

impl From<&AppendResponse> for AppendResponseForm {
    fn from(response: &AppendResponse) -> AppendResponseForm {
        match response {
            AppendResponse::Success => AppendResponseForm::Success,
            AppendResponse::PartialSuccess(upto) => AppendResponseForm::PartialSuccess(upto.as_ref().map(log_id_of)),
            AppendResponse::Conflict => AppendResponseForm::Conflict,
            AppendResponse::HigherVote(vote) => AppendResponseForm::HigherVote(vote.into()),
        }
    }
}

impl From<AppendResponseForm> for AppendResponse {
    fn from(form: AppendResponseForm) -> AppendResponse {
        match form {
            AppendResponseForm::Success => AppendResponse::Success,
            AppendResponseForm::PartialSuccess(upto) => AppendResponse::PartialSuccess(upto.map(raft_log_id)),
            AppendResponseForm::Conflict => AppendResponse::Conflict,
            AppendResponseForm::HigherVote(vote) => AppendResponse::HigherVote(vote.into()),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct VoteRequestForm {
    vote: VoteForm,
    last_log: Option<LogId>,
    is_transfer: bool,
}

impl<R: AsyncRuntime> From<&VoteRequest<Types<R>>> for VoteRequestForm {
    fn from(request: &VoteRequest<Types<R>>) -> VoteRequestForm {
        VoteRequestForm {
            vote: (&request.vote).into(),
            last_log: request.last_log_id.as_ref().map(log_id_of),
            is_transfer: request.leadership_transfer_from.is_some(),
        }
    }
}

impl<R: AsyncRuntime> From<VoteRequestForm> for VoteRequest<Types<R>> {
    fn from(form: VoteRequestForm) -> VoteRequest<Types<R>> {
        let mut request = VoteRequest::new(form.vote.into(), form.last_log.map(raft_log_id));
        // A transfer comes from the leader of the term before. The voter knows which node that is.
        let from = VoteForm { term: form.vote.term.saturating_sub(1), node: None, committed: true };
        request.leadership_transfer_from = form.is_transfer.then(|| from.into());
        request
    }
}

#[derive(Serialize, Deserialize)]
struct VoteResponseForm {
    vote: VoteForm,
    granted: bool,
    last_log: Option<LogId>,
}

impl<R: AsyncRuntime> From<&VoteResponse<Types<R>>> for VoteResponseForm {
    fn from(response: &VoteResponse<Types<R>>) -> VoteResponseForm {
        VoteResponseForm {
            vote: (&response.vote).into(),
            granted: response.vote_granted,
            last_log: response.last_log_id.as_ref().map(log_id_of),
        }
    }
}

impl<R: AsyncRuntime> From<VoteResponseForm> for VoteResponse<Types<R>> {
    fn from(form: VoteResponseForm) -> VoteResponse<Types<R>> {
        VoteResponse { vote: form.vote.into(), vote_granted: form.granted, last_log_id: form.last_log.map(raft_log_id) }
    }
}

#[derive(Serialize, Deserialize)]
struct TransferRequestForm {
    from: VoteForm,
    to: NodeId,
    last_log: Option<LogId>,
}

impl<R: AsyncRuntime> From<&TransferLeaderRequest<Types<R>>> for TransferRequestForm {
    fn from(request: &TransferLeaderRequest<Types<R>>) -> TransferRequestForm {
        TransferRequestForm {
            from: request.from_leader().into(),
            to: *request.to_node_id(),
            last_log: request.last_log_id().map(log_id_of),
        }
    }
}

impl<R: AsyncRuntime> From<TransferRequestForm> for TransferLeaderRequest<Types<R>> {
    fn from(form: TransferRequestForm) -> TransferLeaderRequest<Types<R>> {
        TransferLeaderRequest::new(form.from.into(), form.to, form.last_log.map(raft_log_id))
    }
}

#[derive(Serialize, Deserialize)]
enum TransferRefusalForm {
    VoteChanged { expected: VoteForm, actual: VoteForm },
    LogNotFlushed { expected: Option<LogId>, actual: Option<LogId> },
}

impl<R: AsyncRuntime> Coded for TransferLeaderResponse<Types<R>> {
    fn encode(&self) -> Bytes {
        let refusal = |error: &TransferLeaderError<Types<R>>| match error {
            TransferLeaderError::VoteChanged { expected, actual } => {
                TransferRefusalForm::VoteChanged { expected: expected.into(), actual: actual.into() }
            }
            TransferLeaderError::LogNotFlushed { expected, actual } => TransferRefusalForm::LogNotFlushed {
                expected: expected.as_ref().map(log_id_of),
                actual: actual.as_ref().map(log_id_of),
            },
        };
        write(Level::FIRST, &self.as_ref().copied().map_err(refusal))
    }

    fn decode(bytes: &[u8]) -> io::Result<Self> {
        let form: Result<(), TransferRefusalForm> = read(bytes)?;
        Ok(form.map_err(|refusal| match refusal {
            TransferRefusalForm::VoteChanged { expected, actual } => {
                TransferLeaderError::VoteChanged { expected: expected.into(), actual: actual.into() }
            }
            TransferRefusalForm::LogNotFlushed { expected, actual } => TransferLeaderError::LogNotFlushed {
                expected: expected.map(raft_log_id),
                actual: actual.map(raft_log_id),
            },
        }))
    }
}

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;

    use super::*;
    use crate::raft::probe::ProbeResponse;

    #[test]
    fn bytes() {
        Pins::verify("raft", |pins| {
            pins.check::<VoteForm>("Vote");
            pins.check::<StoredMembershipForm>("StoredMembership");
            pins.check::<PayloadForm<Command>>("Payload");
            pins.check::<AppendRequestForm<Command>>("AppendRequest");
            pins.check::<AppendResponseForm>("AppendResponse");
            pins.check::<VoteRequestForm>("VoteRequest");
            pins.check::<VoteResponseForm>("VoteResponse");
            pins.check::<TransferRequestForm>("TransferRequest");
            pins.check::<StorageState>("Health");
            pins.check::<SnapshotChunk>("SnapshotChunk");
            pins.check::<ChunkResponse>("ChunkResponse");
            pins.check::<ReadIndexRequest>("ReadIndexRequest");
            pins.check::<ReadIndexResponse>("ReadIndexResponse");
            pins.check::<Result<(), TransferRefusalForm>>("TransferResponse");
            pins.check::<ProbeResponse>("ProbeResponse");
            pins.check_codec("LogEntry", &mut |bytes, observed| {
                let payload = <Payload as Coded>::decode(bytes).map_err(|error| error.to_string())?;
                observed.fact("level", &PayloadForm::from(&payload).level());
                Ok(payload.encode().to_vec())
            });
        });
    }
}
