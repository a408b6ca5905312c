//! Runs the production node in the simulator.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use bytes::Bytes;
use confman_consensus::peer::{Frame, FrameKind, FrameRole};
use confman_consensus::raft::{Member, RaftRole, RaftStatus, Standing, Types, Vote, log_id_of};
use confman_core::base::{GroupId, LogId, LogIndex, Monotonic, NodeId};
use confman_core::config::{ApiKey, NodeConfig};
use confman_core::host::{BoxFuture, Clock, Direction, Host, KeyRange, Row, Span, Traces};
use confman_core::metrics::Metrics;
use confman_core::model::{ChangeRequest, ClosedChange, Command, Resource};
use confman_server::http::Entrance;
use confman_server::node::{Node, Startup};
use confman_service::replica::Freshness;
use confman_service::routing::Locator;
use confman_service::secrets::{MasterKey, MasterKeys};
use confman_storage::keys::{Space, StateView, changes, namespace_changes, resources};
use openraft::EntryPayload;
use openraft::alias::LogIdOf;
use openraft::raft::{AppendEntriesRequest, VoteResponse};
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use crate::cluster::{NodeFactory, Outside, ReadIndex, SimNode};
use crate::confidential;
use crate::host::net::{FrameTap, Place};
use crate::host::workers::at_work;
use crate::laws::durable::frames::{AppendResponse, Frames, VoteRequest};
use crate::laws::votes::VoteTap;
use crate::laws::{plain_text, rollouts, sizes};
use crate::observation::{KeptHistory, Membership, Observation};
use crate::runtime::MadRuntime;
use crate::schedule::{Point, Schedule};

/// Longer messages are not searched for memberships. Those with a membership are short, because it is sent at once.
const MEMBERSHIP_BYTES_MAX: usize = 16 << 10;
/// The body of the request for the ids of the master keys of a node, which precedes the first secret.
const MASTER_KEYS_REQUEST: &[u8] = &[4, 6];
/// The start of the request for the rights of the instances of a node, which the check of a new secret sends.
const FOLLOWERS_REQUEST: &[u8] = &[4, 11];

/// The master keys with these numbers. A node starts with number 0.
pub fn master_keys(numbers: &[u8]) -> MasterKeys {
    let lines = Vec::from_iter(numbers.iter().map(|number| MasterKey::new([7 + number; 32]).line()));
    MasterKeys::parse(&lines.join("\n")).expect("these are the lines of keys")
}

/// Starts Confman nodes.
pub struct RealNodes;

impl NodeFactory for RealNodes {
    fn start(
        &self,
        host: Host,
        outside: Outside,
        mut config: NodeConfig,
        schedule: &Schedule,
        entrance: oneshot::Sender<Entrance>,
    ) -> BoxFuture<'static, Result<Arc<dyn SimNode>, String>> {
        let knobs = &schedule.knobs;
        let waits = &mut config.rollouts;
        for (name, wait) in [("rollouts.leaderWait", &mut waits.leader), ("rollouts.nodeWait", &mut waits.node)] {
            if knobs.setting(name).is_none() && !schedule.disturbs_fleets() {
                *wait = rollouts::WAIT;
            }
        }
        Box::pin(async move {
            let clock = host.clock.clone();
            let collector = Arc::new(Collector::default());
            let startup = Startup::new(&host, config.storage.reserve_bytes).with_traces(collector.clone());
            let startup = startup.with_receivers(outside.receivers);
            let issuers = config.issuers.iter().map(|issuer| (issuer.clone(), outside.issuer.clone()));
            let startup = startup.with_issuers(issuers.collect());
            let startup = startup.with_master_keys(master_keys(&[0]));
            entrance.send(startup.service()).ok();
            let node =
                Node::start::<MadRuntime>(host, config.clone(), &startup).await.map_err(|error| error.to_string())?;
            let (node, metrics, last_report) = (Arc::new(node), startup.metrics().clone(), Mutex::default());
            let router = Router::new().fallback_service(startup.service());
            Ok(Arc::new(RealNode { node, router, clock, config, metrics, collector, last_report }) as Arc<dyn SimNode>)
        })
    }

    fn vote_tap(&self, votes: VoteTap) -> Option<Arc<dyn FrameTap>> {
        let frames = Frames::new(votes.laws().clone());
        Some(Arc::new(Tap { votes, frames }))
    }
}

struct RealNode {
    node: Arc<Node>,
    /// With the service that a real node gives to its listener.
    router: Router,
    clock: Arc<dyn Clock>,
    config: NodeConfig,
    metrics: Metrics,
    collector: Arc<Collector>,
    last_report: Mutex<LastReport>,
}

#[derive(Default)]
struct LastReport {
    snapshot: Option<LogId>,
    follows: bool,
    must_purge: bool,
}

impl LastReport {
    fn must_purge(&mut self, raft: &RaftStatus) -> bool {
        let follows = raft.role == RaftRole::Follower;
        let must_purge = if raft.snapshot == self.snapshot { self.must_purge } else { follows && self.follows };
        *self = LastReport { snapshot: raft.snapshot, follows, must_purge };
        must_purge
    }
}

#[derive(Default)]
struct Collector(Mutex<Vec<Span>>);

impl Traces for Collector {
    fn export(&self, spans: Vec<Span>, _: Monotonic) {
        self.0.lock().expect("no panic under this lock").extend(spans);
    }
}

impl SimNode for RealNode {
    fn router(&self) -> Router {
        self.router.clone()
    }

    fn observe(&self) -> Observation {
        let (raft, apply) = (self.node.raft.status(), self.node.apply.status());
        Observation {
            term: raft.term.0,
            leads: raft.role == RaftRole::Leader,
            role: role_name(raft.role),
            leader: raft.leader.map(|leader| leader.0),
            last_log: raft.last_log,
            snapshot: raft.snapshot,
            purged: raft.purged,
            must_purge: self.last_report.lock().expect("no panic under this lock").must_purge(&raft),
            committed: raft.committed,
            applied: apply.applied,
            state_hash: apply.state_hash,
            audit_head: apply.audit_head,
            membership: membership(&raft),
            outside: raft.standing != Standing::Member,
            level: self.node.apply.view().level(),
            reads: self.config.storage.newest,
            ready: matches!(self.node.services().main().ready(), confman_service::replica::Readiness::Ready { .. }),
            has_secrets: self.node.apply.view().cursor_key().is_some(),
            log_time: apply.log_time.max(self.node.peers.heard().get()),
        }
    }

    fn read_index(&self, group: GroupId, patience: Duration) -> BoxFuture<'static, Result<ReadIndex, String>> {
        let node = self.node.clone();
        let deadline = self.clock.now().after(patience);
        Box::pin(async move {
            if group == GroupId::MAIN {
                let index = node.raft.read_index(deadline).await.map_err(|error| error.to_string())?;
                return Ok(ReadIndex { index, applied: node.apply.status().applied });
            }
            // Other replicas do not show their read index, only the state after the wait for it.
            let (replica, apply) = node.services().groups.local(group).zip(node.apply_of(group)).ok_or("no replica")?;
            let freshness = Freshness { linearizable: true, timeout: Some(patience), ..Freshness::default() };
            replica.fresh(&freshness).await.map_err(|error| format!("{error:?}"))?;
            let applied = apply.view().applied();
            Ok(ReadIndex { index: applied.unwrap_or_default(), applied })
        })
    }

    fn propose(&self, command: Command, patience: Duration) -> BoxFuture<'static, Result<LogId, String>> {
        let proposal = self.node.raft.propose_command(command, self.clock.now().after(patience));
        Box::pin(async move { proposal.await.map(|applied| applied.revision).map_err(|error| error.to_string()) })
    }

    fn stop(&self) -> BoxFuture<'static, ()> {
        let node = self.node.clone();
        Box::pin(async move { node.stop().await })
    }

    fn members(&self) -> Arc<BTreeMap<NodeId, Member>> {
        self.node.raft.status().members
    }

    fn groups(&self) -> Option<Arc<Locator>> {
        Some(self.node.services().groups.clone())
    }

    fn rows(&self, group: GroupId) -> Option<Vec<Row>> {
        let view = self.node.apply_of(group)?.view();
        let scan = |space: Space| view.raw().scan(&space.range(group), usize::MAX, Direction::Forward).ok();
        Some(at_work(|| Space::ALL.into_iter().map(scan).collect::<Option<Vec<_>>>())?.concat())
    }

    fn metrics(&self) -> String {
        self.metrics.text()
    }

    fn spans(&self) -> Vec<Span> {
        self.collector.0.lock().expect("no panic under this lock").clone()
    }

    fn reload_keys(&self, keys: Vec<ApiKey>) {
        self.node.reload_access(&NodeConfig { api_keys: keys, ..self.config.clone() });
    }

    fn reload_master_keys(&self, keys: MasterKeys) {
        self.node.reload_master_keys(keys);
    }

    fn history(&self, group: GroupId, from: u64) -> Option<KeptHistory> {
        let view = self.node.apply_of(group)?.view();
        let applied = view.applied()?;
        let added = at_work(|| added(&view, group, LogIndex(from), applied.index))?;
        Some(KeptHistory { applied, floor: view.floor(), bytes: view.history_bytes(), added })
    }
}

/// The name of a role in the trace.
pub fn role_name(role: RaftRole) -> &'static str {
    match role {
        RaftRole::Learner => "learner",
        RaftRole::Follower => "follower",
        RaftRole::Candidate => "candidate",
        RaftRole::Leader => "leader",
        RaftRole::Stopped => "stopped",
    }
}

/// By how much each change from `first` to `last` has enlarged the history. `None` if the store cannot be read.
fn added(view: &StateView, group: GroupId, first: LogIndex, last: LogIndex) -> Option<Vec<(u64, u64)>> {
    let scan = |range: KeyRange| view.raw().scan(&range, usize::MAX, Direction::Forward).ok();
    let mut added = Vec::new();
    for (key, row) in scan(changes::range(group, first, last))? {
        let (_, _, superseded) = changes::decode_whole(&row).ok()?;
        added.push((changes::decode_key(group, &key).ok()?.0.0, (key.len() + row.len()) as u64 + superseded.bytes));
    }
    for (key, row) in scan(namespace_changes::range(group, first, last))? {
        let superseded = namespace_changes::decode(&row).ok()?;
        let index = namespace_changes::decode_key(group, &key).ok()?.0.0;
        added.push((index, (key.len() + row.len()) as u64 + superseded.bytes));
    }
    for (_, row) in scan(resources::range(group, ClosedChange::KIND.byte))? {
        let closed = resources::decode(&row).ok()?;
        if (first..=last).contains(&closed.revision.index) {
            let whole = resources::key(group, ChangeRequest::KIND.byte, &closed.body::<ClosedChange>().id);
            added.push((
                closed.revision.index.0,
                resources::decode(&view.raw().get(&whole).ok()??).ok()?.body.len() as u64,
            ));
        }
    }
    Some(added)
}

fn membership(raft: &RaftStatus) -> Membership {
    let voters: BTreeSet<u64> = raft.voters.iter().map(|id| id.0).collect();
    let learners = raft.members.keys().map(|id| id.0).filter(|id| !voters.contains(id)).collect();
    Membership { at: raft.members_at, committed: raft.members_committed, joint: raft.joint, voters, learners }
}

/// The beginning of an append request: the vote of the leader, the ID of the entry before the new ones, and their
/// number. The new entries follow, and may be long.
type AppendHead = (Vote, Option<LogIdOf<Types<MadRuntime>>>, u64);

/// Decodes a message or its beginning. The first byte is the version of the encoding. The node itself checks it.
fn read<T: DeserializeOwned>(body: &[u8]) -> Option<T> {
    postcard::take_from_bytes(body.get(1..)?).ok().map(|(message, _)| message)
}

/// Whether an append request has no entries.
fn is_heartbeat(body: &[u8]) -> bool {
    read::<AppendHead>(body).is_some_and(|(_, _, entries)| entries == 0)
}

struct Tap {
    votes: VoteTap,
    frames: Frames,
}

impl Tap {
    /// Reports a vote in a group other than group 0, at the moment when it is sent.
    fn check_group_vote(&self, from: Place, frame: &Bytes) {
        if frame.get(1) != Some(&(FrameKind::Vote as u8)) {
            return;
        }
        let Ok(Frame { role, group, body, .. }) = Frame::decode(frame.clone()) else { return };
        let grants = role == FrameRole::Response
            && read::<VoteResponse<Types<MadRuntime>>>(&body).is_some_and(|it| it.vote_granted);
        if group != GroupId::MAIN && (grants || role == FrameRole::Request) {
            self.votes.laws().group_vote(from, group);
        }
    }
}

impl FrameTap for Tap {
    fn what(&self, frame: &Bytes) -> &'static str {
        let Ok(Frame { kind, role, body, .. }) = Frame::decode(frame.clone()) else { return "handshake" };
        match (role, kind) {
            (FrameRole::Request, FrameKind::Append) if is_heartbeat(&body) => "heartbeat",
            (FrameRole::Request, FrameKind::Append) => "append",
            (FrameRole::Request, FrameKind::Vote) => "vote",
            (FrameRole::Request, FrameKind::PreVote) => "pre-vote",
            (FrameRole::Request, FrameKind::TransferLeader) => "transfer of leadership",
            (FrameRole::Request, FrameKind::ReadIndex) => "read index",
            (FrameRole::Request, FrameKind::SnapshotChunk) => "snapshot chunk",
            (FrameRole::Request, FrameKind::Forward) => "forward",
            (FrameRole::Request, FrameKind::Probe) => "probe",
            (FrameRole::Request, FrameKind::Status) => "status",
            (FrameRole::Request, FrameKind::Ticket) => "ticket",
            (FrameRole::Request, FrameKind::Group) => "question to a group",
            (FrameRole::Response, FrameKind::Append) => "answer to append",
            (FrameRole::Response, FrameKind::Vote) => "answer to vote",
            (FrameRole::Response, FrameKind::PreVote) => "answer to pre-vote",
            (FrameRole::Response, FrameKind::ReadIndex) => "answer to read index",
            (FrameRole::Response, FrameKind::SnapshotChunk) => "answer to snapshot chunk",
            (FrameRole::Response, FrameKind::Forward) => "answer to forward",
            (FrameRole::Response, _) => "answer",
            (FrameRole::Failure, _) => "failure",
            (FrameRole::Rejection, _) => "rejection",
        }
    }

    fn says(&self, frame: &Bytes) -> String {
        let Ok(Frame { kind, role, body, .. }) = Frame::decode(frame.clone()) else { return String::new() };
        let said = match (role, kind) {
            (FrameRole::Request, FrameKind::Append) => read::<AppendHead>(&body).map(|(vote, before, entries)| {
                let (term, first) = (vote.leader_id.term, before.map_or(0, |before| before.index + 1));
                match entries {
                    0 => format!("term {term}"),
                    1 => format!("term {term}, entry {first}"),
                    _ => format!("term {term}, entries {first} to {}", first + entries - 1),
                }
            }),
            (FrameRole::Response, FrameKind::Append) => read::<AppendResponse>(&body).map(|response| match response {
                AppendResponse::Success => "accepted".to_owned(),
                AppendResponse::PartialSuccess(_) => "accepted in part".to_owned(),
                AppendResponse::Conflict => "refused, the logs differ".to_owned(),
                AppendResponse::HigherVote(vote) => format!("refused, term {}", vote.leader_id.term),
            }),
            (FrameRole::Request, FrameKind::Vote | FrameKind::PreVote) => {
                let request = read::<VoteRequest>(&body);
                request.map(|request| format!("term {}", request.vote.leader_id.term))
            }
            (FrameRole::Response, FrameKind::Vote | FrameKind::PreVote) => {
                read::<VoteResponse<Types<MadRuntime>>>(&body).map(|response| {
                    let decision = if response.vote_granted { "granted" } else { "refused" };
                    format!("{decision}, term {}", response.vote.leader_id.term)
                })
            }
            _ => None,
        };
        said.unwrap_or_default()
    }

    fn entries(&self, frame: &Bytes) -> Vec<(LogId, String)> {
        let Ok(Frame { kind: FrameKind::Append, role: FrameRole::Request, body, .. }) = Frame::decode(frame.clone())
        else {
            return Vec::new();
        };
        let entries = read::<AppendEntriesRequest<Types<MadRuntime>>>(&body).into_iter().flat_map(|it| it.entries);
        let of_requests = entries.filter_map(|entry| match entry.payload {
            EntryPayload::Normal(command) => Some((log_id_of(&entry.log_id), command.request_id.to_string())),
            _ => None,
        });
        of_requests.collect()
    }

    fn frame(&self, from: Place, _to: Place, frame: &Bytes) {
        let Ok(Frame { kind: FrameKind::Vote, role, body, .. }) = Frame::decode(frame.clone()) else { return };
        // The first byte is the version of the encoding. The node itself checks it.
        let Some(message) = body.get(1..) else { return };
        let granted = match role {
            // A candidate has voted for itself.
            FrameRole::Request => {
                let request = postcard::from_bytes::<VoteRequest>(message);
                request.ok().map(|request| request.vote)
            }
            FrameRole::Response => {
                let answer = postcard::from_bytes::<VoteResponse<Types<MadRuntime>>>(message);
                answer.ok().filter(|answer| answer.vote_granted).map(|answer| answer.vote)
            }
            _ => None,
        };
        if let Some(vote) = granted {
            let candidate = vote.leader_id();
            self.votes.voted(from, candidate.term, candidate.voted_for.0);
        }
    }

    fn sent(&self, link: u64, from: Place, _to: Place, frame: &Bytes) -> Option<Point> {
        self.frames.sent(link, from, frame);
        if let exposed @ Err(_) = confidential::check(from, "a frame", frame) {
            self.votes.laws().judge(crate::runtime::elapsed(), plain_text::NAME, exposed);
        }
        self.check_group_vote(from, frame);
        let mut has_time = false;
        let Frame { kind, role, body, group, .. } = Frame::decode_with(frame.clone(), |_| has_time = true).ok()?;
        if has_time || group != GroupId::MAIN {
            let content = if has_time { "has a log time in its header" } else { "is for another group than 0" };
            self.votes.laws().frame_of_groups(from, content, false);
        } else if (kind, role) == (FrameKind::Group, FrameRole::Request)
            && body != MASTER_KEYS_REQUEST
            && !body.starts_with(FOLLOWERS_REQUEST)
        {
            // Only a node that has sent such a request gets a response of this kind.
            self.votes.laws().frame_of_groups(from, "asks another replica", true);
        }
        if (kind, role) == (FrameKind::Group, FrameRole::Request) {
            self.votes.laws().question(crate::runtime::elapsed(), from, group);
        }
        if (kind, role) != (FrameKind::Append, FrameRole::Request) {
            return None;
        }
        let entries = read::<AppendHead>(&body)?.2 as usize;
        if let large @ Err(_) = sizes::check_append(from, entries, body.len()) {
            self.votes.laws().judge(crate::runtime::elapsed(), sizes::NAME, large);
        }
        if body.len() > MEMBERSHIP_BYTES_MAX || entries == 0 {
            return None;
        }
        let request: AppendEntriesRequest<Types<MadRuntime>> = read(&body)?;
        let memberships = request.entries.iter().filter_map(|entry| match &entry.payload {
            EntryPayload::Membership(membership) => Some(membership),
            _ => None,
        });
        let is_joint = memberships.map(|membership| membership.get_joint_config().len() > 1).max()?;
        Some(if is_joint { Point::JointSent } else { Point::MembersSent })
    }
}
