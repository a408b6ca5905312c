//! The bytes of each version. Logs and stores of released clusters contain version 3: its bytes never change.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{LogId, NodeId, RequestId, StorageId, WallTime};
use confman_core::model::{Command, Content, Key, Namespace, Op, ValueType};
use openraft::raft::TransferLeaderError;
use openraft_rt_tokio::TokioRuntime;

use super::*;
use crate::raft::network::{ChunkResponse, SnapshotChunk};
use crate::raft::read_index::{ReadIndexRequest, ReadIndexResponse};
use crate::raft::status::Member;
use crate::raft::types::{AppendResponse, LeaderId, Membership, StoredMembership, Types, Vote};

type AppendRequest = openraft::raft::AppendEntriesRequest<Types<TokioRuntime>>;
type VoteRequest = openraft::raft::VoteRequest<Types<TokioRuntime>>;
type VoteResponse = openraft::raft::VoteResponse<Types<TokioRuntime>>;
type TransferRequest = openraft::raft::TransferLeaderRequest<Types<TokioRuntime>>;
type TransferResponse = openraft::raft::TransferLeaderResponse<Types<TokioRuntime>>;

fn vote() -> Vote {
    Vote { leader_id: LeaderId { term: 300, voted_for: NodeId(2) }, committed: true }
}

fn membership() -> Membership {
    let member = |id: u64| Member { peer: format!("p{id}"), url: format!("u{id}"), storage: StorageId(id.into()) };
    let voters = vec![BTreeSet::from([NodeId(1)]), BTreeSet::from([NodeId(1), NodeId(2)])];
    Membership::new(voters, BTreeMap::from([(NodeId(1), member(1)), (NodeId(2), member(2))])).expect("each has a node")
}

fn command(op: Op) -> Payload {
    let request_id = RequestId::parse("r").expect("visible characters");
    let command = Command { stamp: WallTime(7), actor: "ann".to_owned(), request_id, write: op.into() };
    EntryPayload::Normal(command.into())
}

fn set() -> Payload {
    command(Op::Set {
        namespace: Namespace::parse("a/b").expect("a namespace"),
        key: Key::parse("k").expect("a key"),
        content: Content::new("v", ValueType::Json),
    })
}

/// Checks both directions: the value encodes to these bytes, and they decode to the value.
fn check<T: Coded>(value: &T, bytes: &str) {
    assert_eq!(hex::encode(encode(value)), bytes);
    let read: T = decode(&hex::decode(bytes).expect("hexadecimal digits")).expect("its own bytes");
    assert_eq!(encode(&read), encode(value));
}

#[test]
fn stored_bytes_do_not_change() {
    let id = raft_log_id(LogId::new(2, 200));
    check(&vote(), "03ac02010201");
    check(&StoredMembership::new(Some(id), membership()), "030102c8010201010201020201027031027531010202703202753202");
    check(&StoredMembership::default(), "03000000");
    check(&Payload::Blank, "0300");
    check(&Payload::Membership(membership()), "03020201010201020201027031027531010202703202753202");
    check(&set(), "03010703616e6e01720003612f62016b017603000000");
    check(&command(Op::Tick), "03010703616e6e017208000000");
    check(
        &command(Op::RaiseLevel { level: Level(2), by: "0.2.0".to_owned() }),
        "04010703616e6e0172090205302e322e30000000",
    );
}

#[test]
fn sent_bytes_do_not_change() {
    let id = |index| raft_log_id(LogId::new(2, index));
    let entries = vec![RaftEntry::new(id(3), Payload::Blank), RaftEntry::new(id(4), set())];
    let append = AppendRequest { vote: vote(), prev_log_id: Some(id(2)), entries, leader_commit: Some(id(1)) };
    check(&append, "03ac02010201010202020203000204010703616e6e01720003612f62016b017603000000010201");
    check(&AppendResponse::Success, "0300");
    check(&AppendResponse::PartialSuccess(Some(id(3))), "0301010203");
    check(&AppendResponse::Conflict, "0302");
    check(&AppendResponse::HigherVote(vote()), "0303ac02010201");
    let mut request = VoteRequest::new(vote(), Some(id(5)));
    request.leadership_transfer_from = Some(vote());
    check(&request, "03ac0201020101020501");
    check(&VoteResponse { vote: vote(), vote_granted: true, last_log_id: None }, "03ac020102010100");
    check(&TransferRequest::new(vote(), NodeId(3), Some(id(9))), "03ac0201020103010209");
    check(&TransferResponse::Ok(()), "0300");
    check(
        &TransferResponse::Err(TransferLeaderError::VoteChanged { expected: vote(), actual: vote() }),
        "030100ac02010201ac02010201",
    );
    check(
        &TransferResponse::Err(TransferLeaderError::LogNotFlushed { expected: Some(id(9)), actual: None }),
        "03010101020900",
    );
    let bytes = |text: &'static str| Bytes::from_static(text.as_bytes());
    let (vote, membership, data) = (bytes("v"), bytes("m"), bytes("data"));
    check(
        &SnapshotChunk { vote, last: LogId::new(2, 9), membership, offset: 1, total: 300, data },
        "0301760209016d01ac020464617461",
    );
    check(&ChunkResponse::Continue { from: 5 }, "030005");
    check(&ChunkResponse::Done { vote: bytes("v") }, "03010176");
    check(&ReadIndexRequest { wait_ms: 300 }, "03ac02");
    check(&ReadIndexResponse::At(LogId::new(2, 9)), "03000209");
    check(&ReadIndexResponse::Overloaded, "0303");
}

#[test]
fn a_newer_format_is_refused_with_advice() {
    let mut newer = encode(&vote()).to_vec();
    newer[0] = Level(Level::NEWEST.0 + 1).version(FIRST_VERSION);
    assert!(decode::<Vote>(&newer).unwrap_err().to_string().contains("upgrade this node"));
    for unknown in [&[][..], &[0], &[FIRST_VERSION - 1, 0]] {
        assert!(decode::<Vote>(unknown).is_err(), "{unknown:?}");
    }
}
