//! Asks a replica of a group: that of this node, or else one on another node, preferably the leader.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select, try_join_all};
use futures_util::{TryFutureExt, TryStreamExt};
use serde::de::DeserializeOwned;

use super::replica::{GroupRequest, Inquiry, Question, Reply};
use super::streams::ByteStream;
use super::{Groups, Readied, Wanted};
use crate::api::replica::write::forward;
use crate::api::{Freshness, LeaderRequest, PeerError, ReadError, WriteError};
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, NodeId};
use crate::model::{Applied, Write};
use crate::peer::{FrameKind, PeerTarget};

limits! {
    /// How long a request looks for a replica. The start of a group takes less than this.
    SEARCH_MAX: Duration = Duration::from_millis(1500);
    SEARCH_PAUSE: Duration = Duration::from_millis(10);
    /// While an answer is late, its node must show at this interval that it is alive.
    PING_INTERVAL: Duration = Duration::from_secs(1);
    /// A verification reads a whole audit log.
    VERIFY_TIMEOUT: Duration = Duration::from_secs(3600);
}

/// A question without an answer.
enum Unanswered {
    /// No replica has begun to execute it.
    NoReplica,
    Failed(ReadError),
}

impl Groups {
    /// The last applied entry of a replica that is new enough.
    pub(crate) async fn head(&self, group: GroupId, wanted: &Wanted) -> Result<LogId, ReadError> {
        self.ask(group, wanted, Question::Head).await
    }

    /// Has a replica execute an HTTP request that reads.
    pub async fn relay(&self, group: GroupId, request: Bytes, timeout: Option<Duration>) -> Result<Bytes, ReadError> {
        self.ask(group, &Wanted { timeout, ..Wanted::default() }, Question::Relay(request)).await
    }

    /// How far a node is with its first replica of a group. `None` if it does not respond.
    pub async fn readied(&self, node: NodeId, group: GroupId) -> Option<Readied> {
        self.call(node, group, GroupRequest::Readied, PING_INTERVAL.get()).await.ok()
    }

    pub(in crate::api) async fn ask<T: DeserializeOwned + Send + 'static>(
        &self,
        group: GroupId,
        wanted: &Wanted,
        question: Question,
    ) -> Result<T, ReadError> {
        self.decode(self.open(group, wanted, question).await?).await.ok_or(ReadError::GroupUnavailable(group))
    }

    /// Asks several groups about a time that the cluster has chosen. A group reaches that time if it has a leader.
    pub(super) async fn ask_all<T: DeserializeOwned + Send + 'static>(
        &self,
        groups: &[GroupId],
        wanted: &Wanted,
        question: &Question,
    ) -> Result<Vec<T>, ReadError> {
        let ask = |group| {
            self.ask(group, wanted, question.clone()).map_err(move |error| match error {
                ReadError::BehindTime { .. } => ReadError::GroupUnavailable(group),
                other => other,
            })
        };
        try_join_all(groups.iter().copied().map(ask)).await
    }

    pub(super) async fn open(
        &self,
        group: GroupId,
        wanted: &Wanted,
        question: Question,
    ) -> Result<ByteStream, ReadError> {
        let Freshness { min_version, linearizable, timeout, .. } = wanted.of(group);
        let is_first = self.local(group).is_none() && !self.with_row(group, |row| row.knows_seen);
        // A backup must be possible without a quorum.
        let is_backup = matches!(question, Question::Backup);
        let (linearizable, seen) = (linearizable || (is_first && !is_backup), self.note_seen(group, None));
        let ask = |question, seen| {
            self.search(group, Arc::new(Inquiry { question, min_versions: [min_version, seen], linearizable, timeout }))
        };
        let answer = match ask(question, seen).await {
            // The replicas that are left may never learn that the newest entry that this node has shown is committed.
            Err(Unanswered::Failed(ReadError::VersionNotReached(_))) if is_backup && seen > min_version => {
                Box::pin(ask(Question::Backup, None)).await
            }
            answer => answer,
        };
        let answer = answer.map_err(|unanswered| match unanswered {
            Unanswered::NoReplica => ReadError::GroupUnavailable(group),
            Unanswered::Failed(error) => error,
        })?;
        if linearizable {
            self.set_knows_seen(group);
        }
        Ok(answer)
    }

    pub(super) async fn write_remote(
        &self,
        group: GroupId,
        request: LeaderRequest<Arc<Write>>,
    ) -> Result<Applied, WriteError> {
        let inquiry =
            Inquiry { question: Question::Write(request), min_versions: [None; 2], linearizable: false, timeout: None };
        match self.search(group, Arc::new(inquiry)).await {
            Ok(answer) => self.decode(answer).await.unwrap_or(Err(WriteError::OutcomeUnknown)),
            Err(Unanswered::NoReplica) => Err(WriteError::NoLeader),
            Err(Unanswered::Failed(_)) => Err(WriteError::OutcomeUnknown),
        }
    }

    pub(in crate::api) async fn decode<T: DeserializeOwned + Send + 'static>(&self, answer: ByteStream) -> Option<T> {
        let pieces: Vec<Bytes> = answer.try_collect().await.ok()?;
        self.host().compute(pieces.iter().map(Bytes::len).sum(), move || forward::decode(&pieces.concat()).ok()).await
    }

    /// Asks one node after the other. A write that may have been executed is not repeated.
    async fn search(&self, group: GroupId, inquiry: Arc<Inquiry>) -> Result<ByteStream, Unanswered> {
        let give_up = self.host().clock.now().after(SEARCH_MAX.get());
        let timeout = inquiry.timeout.unwrap_or(Duration::MAX).min(self.main.shared.read_timeout);
        let read_deadline = give_up.max(self.host().clock.now().after(timeout));
        let is_write = matches!(inquiry.question, Question::Write(_));
        let is_of_watch = matches!(inquiry.question, Question::Advanced(_));
        let mut asked = 0;
        loop {
            if let Some(replica) = self.local(group).filter(|_| !is_of_watch || !self.is_cut_off(group)) {
                return self.answer(&replica, &inquiry).await.map_err(Unanswered::Failed);
            }
            let hosts = self.hosts(group);
            if hosts.is_empty() || (asked >= hosts.len() && self.host().clock.now() >= give_up) {
                return Err(Unanswered::NoReplica);
            }
            let contact = self.with_row(group, |row| row.contact);
            let position = hosts.iter().position(|host| Some(*host) == contact).unwrap_or_default();
            let (node, next) = (hosts[position], hosts[(position + 1) % hosts.len()]);
            let reply = self.ask_node(node, group, inquiry.clone()).await;
            let leader = reply.as_ref().ok().and_then(|reply| reply.as_ref()?.leader);
            self.with_row(group, |row| {
                (row.contact, row.is_cut_off) = (leader.or(Some(next)), leader.is_none());
                row.led_at = leader.map_or(row.led_at, |_| self.host().clock.now());
            });
            match reply {
                Ok(Some(Reply { first: Err(ReadError::Stopping | ReadError::StoreClosed), .. })) if !is_write => {}
                Ok(Some(Reply { applied, first, .. })) => {
                    self.note_seen(group, applied);
                    if leader.is_none() {
                        self.note_stale_answer(group);
                    }
                    return first.map(|first| self.pull(node, group, first)).map_err(Unanswered::Failed);
                }
                Err(error) if is_write && !error.is_not_executed() => {
                    return Err(Unanswered::Failed(ReadError::GroupUnavailable(group)));
                }
                // Each node that is silent costs seconds. The next read begins with the node after this one.
                Err(_) if !is_write && self.host().clock.now() >= read_deadline => return Err(Unanswered::NoReplica),
                Ok(None) | Err(_) => {}
            }
            asked += 1;
            if asked.is_multiple_of(hosts.len()) {
                self.host().sleep(SEARCH_PAUSE.get() * (asked / hosts.len()) as u32).await;
            }
        }
    }

    /// The nodes that may have a replica.
    fn hosts(&self, group: GroupId) -> Vec<NodeId> {
        let registry = self.registry();
        registry.groups.get(&group).map_or_else(Vec::new, |it| it.members.voters.union(&it.target).copied().collect())
    }

    /// Waits for a reply as long as the question may take, unless the node ceases to respond.
    async fn ask_node(&self, node: NodeId, group: GroupId, inquiry: Arc<Inquiry>) -> Result<Option<Reply>, PeerError> {
        let longest = match inquiry.question {
            Question::Write(_) => self.main.shared.write_timeout,
            Question::Verify => VERIFY_TIMEOUT.get(),
            _ => self.main.shared.read_timeout,
        };
        let reply = self.call(node, group, GroupRequest::Ask(inquiry), longest + PING_INTERVAL.get());
        let is_lost = async {
            self.host().sleep(PING_INTERVAL.get()).await;
            while self.readied(node, group).await.is_some() {
                self.host().sleep(PING_INTERVAL.get()).await;
            }
        };
        match select(pin!(reply), pin!(is_lost)).await {
            Either::Left((reply, _)) => reply,
            Either::Right(_) => Err(PeerError::TimedOut),
        }
    }

    /// Sends a request to a node, which may be this one.
    pub(in crate::api) async fn call<T: DeserializeOwned>(
        &self,
        node: NodeId,
        group: GroupId,
        request: GroupRequest,
        timeout: Duration,
    ) -> Result<T, PeerError> {
        let (backend, body) = (&self.main.shared.backend, forward::encode(&request));
        let response = if node == self.main.identity().node {
            self.handle(group, body).await.map_err(PeerError::Remote)?
        } else {
            let address = backend.status.borrow().members.get(&node).map(|member| member.peer.clone());
            let address = address.ok_or_else(|| PeerError::Unreachable(format!("node {node} is not a member")))?;
            let deadline = self.host().clock.now().after(timeout);
            backend.peers.call(PeerTarget { node, address }, group, FrameKind::Group, body, deadline).await?
        };
        forward::decode(&response).map_err(PeerError::Remote)
    }
}
