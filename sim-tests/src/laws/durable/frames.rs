use std::collections::BTreeMap;
use std::sync::Mutex;

use bytes::Bytes;
use confman_consensus::peer::{Frame, FrameKind, FrameRole};
use confman_consensus::raft::{Types, Vote, log_id_of};
use confman_core::base::LogId;
use openraft::raft::{AppendEntriesRequest, VoteResponse};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::host::net::Place;
use crate::laws::Laws;
use crate::runtime::MadRuntime;

/// The maximum number of pending requests. Beyond it, the oldest is dropped, and its response is not checked.
const ASKED_MAX: usize = 10_000;

/// The response to an append, as it is sent.
#[derive(Deserialize)]
pub enum AppendResponse {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

/// The beginning of a request for a vote, as it is sent.
#[derive(Deserialize)]
pub struct VoteRequest {
    pub vote: Vote,
}

/// Reports the votes, acknowledgments and commits in the frames that nodes send.
pub struct Frames {
    laws: Laws,
    /// The entries that a successful response acknowledges, by link and call.
    asked: Mutex<BTreeMap<(u64, u64), Asked>>,
}

/// An append request of the leader of this term, whose entries end at `upto`.
struct Asked {
    term: u64,
    upto: LogId,
}

impl Frames {
    pub fn new(laws: Laws) -> Frames {
        Frames { laws, asked: Mutex::default() }
    }

    /// A node sends a frame.
    pub fn sent(&self, link: u64, from: Place, frame: &Bytes) {
        // Handshakes have another form.
        let Ok(Frame { kind, role, call, body, .. }) = Frame::decode(frame.clone()) else { return };
        let vote_leaves = |vote: Vote| self.laws.vote_leaves(from, vote.leader_id.term, vote.leader_id.voted_for.0);
        match (kind, role) {
            (FrameKind::Append, FrameRole::Request) => self.append(from, (link, call), &body),
            (FrameKind::Append, FrameRole::Response) => self.append_answer(from, (link, call), &body),
            // A candidate has voted for itself.
            (FrameKind::Vote, FrameRole::Request) => vote_leaves(read::<VoteRequest>(&body).vote),
            (FrameKind::Vote, FrameRole::Response) => {
                let response: VoteResponse<Types<MadRuntime>> = read(&body);
                if response.vote_granted {
                    vote_leaves(response.vote);
                }
            }
            _ => {}
        }
    }

    fn append(&self, leader: Place, call: (u64, u64), body: &Bytes) {
        let request: AppendEntriesRequest<Types<MadRuntime>> = read(body);
        let term = request.vote.leader_id.term;
        let last = request.entries.last().map(|entry| &entry.log_id).or(request.prev_log_id.as_ref());
        if let Some(last) = last {
            let mut asked = self.asked.lock().expect("no panic under this lock");
            asked.insert(call, Asked { term, upto: log_id_of(last) });
            if asked.len() > ASKED_MAX {
                asked.pop_first();
            }
        }
        if let Some(committed) = &request.leader_commit {
            self.laws.commit_told(leader, term, log_id_of(committed));
        }
    }

    fn append_answer(&self, follower: Place, call: (u64, u64), body: &Bytes) {
        let Some(asked) = self.asked.lock().expect("no panic under this lock").remove(&call) else { return };
        let upto = match read(body) {
            AppendResponse::Success => Some(asked.upto),
            AppendResponse::PartialSuccess(upto) => upto,
            AppendResponse::Conflict | AppendResponse::HigherVote(_) => None,
        };
        if let Some(upto) = upto {
            self.laws.append_acknowledged(follower, asked.term, upto);
        }
    }
}

/// The first byte is the version of the encoding. The node itself checks it.
fn read<T: DeserializeOwned>(body: &Bytes) -> T {
    postcard::from_bytes(&body[1..]).expect("the laws know the encoding of votes and appends")
}
