//! The API actor.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::raft::{Changed, MembershipRequest, Steps};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogIndex, Monotonic, NodeId};
use confman_core::config::{RequestConfig, Unencrypted};
use confman_core::host::{BoxFuture, Host};
use confman_core::metrics::Durations;
use confman_core::model::{Applied, Write};
use confman_storage::keys::ReferrerIndex;
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::backend::Backend;
use super::backup::BACKUPS_MAX;
use super::prepare::schemas::SchemaChecks;
use super::rolling::RollingChanges;
use super::unconfirmed::UnconfirmedCache;
use super::vault::Vault;
use super::write::forward::{self, ForwardReply, ForwardRequest};
use super::write::log_time::LogTime;
use super::write::trace::{TraceExport, Tracer};
use super::write::{Done, LeaderRequest, OnFollower, Operation, WriteError, WritePath};

limits! {
    /// The reads of polls that can use a thread at the same time. The other threads remain for people and the leader.
    POLL_READS_MAX: usize = 2;
    /// The size of the actor's inbox. The actor never waits for a single request, so this has to cover the burst of
    /// one scheduling delay. `in_flight_max` bounds the requests that wait for the leader.
    API_INBOX_MAX: usize = 1024;
    /// How long a membership change may take. It queries nodes, writes two entries, and may wait for a node to catch
    /// up.
    MEMBERS_TIMEOUT: Duration = Duration::from_secs(20);
}

/// The identity of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster's name.
    pub cluster: String,
    pub node: NodeId,
    pub group: GroupId,
    /// The version of this node.
    pub version: String,
    /// The newest format level that it reads.
    pub newest_level: Level,
    pub unencrypted: Unencrypted,
}

/// The handle of the API actor. Cheap to clone.
#[derive(Clone)]
pub struct ApiHandle {
    inbox: mpsc::Sender<Msg>,
    pub(crate) shared: Arc<Shared>,
}

/// What all handles of a replica have in common: its settings, the layers below it, its limits, and caches of its state.
pub(crate) struct Shared {
    pub host: Host,
    pub identity: Identity,
    pub backend: Backend,
    pub write_timeout: Duration,
    pub read_timeout: Duration,
    pub write_times: Durations,
    pub tracer: Arc<Tracer>,
    pub log_time: LogTime,
    /// The turns of backups.
    pub backups: Arc<Semaphore>,
    /// See [`ApiHandle::look_for_poll`].
    pub poll_reads: Semaphore,
    /// The schemas of descendants that only warn.
    pub advice: Arc<SchemaChecks>,
    /// The entries that refer to others, for the warnings of a write. A reader holds the lock while it brings the index
    /// up to date on another thread, so that this work is done once.
    pub referrers: Arc<tokio::sync::Mutex<ReferrerIndex>>,
    pub unconfirmed: UnconfirmedCache,
    pub rolling: Arc<RollingChanges>,
}

type Reply = oneshot::Sender<Result<Done, WriteError>>;

enum Msg {
    Send { request: Box<LeaderRequest<Operation>>, deadline: Monotonic, reply: Reply },
    Stop { stopped: oneshot::Sender<()> },
}

impl ApiHandle {
    /// Starts the actor. `traces` is `None` if the node exports none.
    pub fn start(
        host: &Host,
        config: &RequestConfig,
        identity: Identity,
        backend: Backend,
        traces: Option<TraceExport>,
    ) -> ApiHandle {
        let (inbox, messages) = mpsc::channel(API_INBOX_MAX.get());
        let in_flight_max = config.in_flight_max.max(1);
        if traces.is_some() {
            backend.consensus.follow_replication();
        }
        let tracer = Arc::new(Tracer::new(host, traces));
        let write_path = Arc::new(WritePath::new(host.clone(), identity.clone(), backend.clone(), tracer.clone()));
        let log_time = LogTime::start(write_path.clone());
        let actor = Actor { write_path, in_flight_max, in_flight: FuturesUnordered::new(), stopping: Vec::new() };
        host.spawn("api", actor.run(messages));
        let shared = Arc::new(Shared {
            host: host.clone(),
            identity,
            backend,
            write_timeout: config.write_timeout,
            read_timeout: config.read_timeout,
            write_times: Durations::default(),
            tracer,
            log_time,
            backups: Arc::new(Semaphore::new(BACKUPS_MAX.get())),
            poll_reads: Semaphore::new(POLL_READS_MAX.get()),
            advice: Arc::default(),
            referrers: Arc::default(),
            unconfirmed: UnconfirmedCache::default(),
            rolling: Arc::default(),
        });
        ApiHandle { inbox, shared }
    }

    /// The identity of this node.
    pub fn identity(&self) -> &Identity {
        &self.shared.identity
    }

    /// Executes a write. Returns `Ok` once the entry is committed and applied by this node. The write continues even
    /// if the caller drops the future.
    pub async fn write(&self, request: LeaderRequest<impl Into<Arc<Write>>>) -> Result<Applied, WriteError> {
        let request = request.map(|write| Operation::Write(write.into()));
        let began = self.shared.host.clock.now();
        let done = self.send(request, self.shared.write_timeout).await;
        self.measure_write(began, &done);
        match done? {
            Done::Written(applied) => Ok(applied),
            // The reply does not match the request.
            Done::MembersChanged(_) => Err(WriteError::OutcomeUnknown),
        }
    }

    /// Records the duration of a write. The client sends a redirected write to the leader, which measures it.
    pub(crate) fn measure_write<T>(&self, began: Monotonic, done: &Result<T, WriteError>) {
        if !matches!(done, Err(WriteError::NotLeader { .. })) {
            self.shared.write_times.record(self.shared.host.clock.now().since(began));
        }
    }

    /// Changes the cluster's members, or transfers leadership. Any node accepts the request, as for a write.
    pub async fn change_members(&self, request: LeaderRequest<MembershipRequest>) -> Result<Changed, WriteError> {
        match self.send(request.map(Operation::ChangeMembers), MEMBERS_TIMEOUT.get()).await? {
            Done::MembersChanged(changed) => Ok(changed),
            Done::Written(_) => Err(WriteError::OutcomeUnknown),
        }
    }

    /// The keys of this node.
    pub fn vault(&self) -> &Arc<Vault> {
        &self.shared.backend.vault
    }

    pub fn tracer(&self) -> &Tracer {
        &self.shared.tracer
    }

    /// The times at which a recent entry passed each step to this node's state. `None` if the entry is not recent.
    pub fn steps(&self, index: LogIndex) -> Option<Steps> {
        self.shared.backend.consensus.steps(index)
    }

    async fn send(&self, request: LeaderRequest<Operation>, timeout: Duration) -> Result<Done, WriteError> {
        let deadline = self.shared.host.clock.now().after(timeout);
        let (reply, answer) = oneshot::channel();
        match self.inbox.try_send(Msg::Send { request: Box::new(request), deadline, reply }) {
            Ok(()) => {}
            Err(mpsc::error::TrySendError::Full(_)) => return Err(WriteError::Overloaded),
            Err(mpsc::error::TrySendError::Closed(_)) => return Err(WriteError::Stopping),
        }
        // The actor replies to every message, unless it ends with the node.
        answer.await.unwrap_or(Err(WriteError::OutcomeUnknown))
    }

    /// Serves a request that another node's API actor forwarded.
    pub async fn handle_forward(&self, body: Bytes) -> Bytes {
        let request = self.shared.host.compute(body.len(), move || forward::decode_request(&body));
        let reply = match request.await {
            Err(reason) => ForwardReply::Refused(reason),
            Ok((ForwardRequest { operation, actor, request_id, wait_ms }, trace)) => {
                let longest = match &operation {
                    Operation::Write(_) => self.shared.write_timeout,
                    Operation::ChangeMembers(_) => MEMBERS_TIMEOUT.get(),
                };
                let timeout = longest.min(Duration::from_millis(wait_ms));
                let request = LeaderRequest { operation, actor, request_id, on_follower: OnFollower::Refuse, trace };
                match self.send(request, timeout).await {
                    Ok(done) => ForwardReply::Done(done),
                    Err(WriteError::NotLeader { .. } | WriteError::NoLeader) => ForwardReply::NotLeader,
                    Err(WriteError::OutcomeUnknown) => ForwardReply::OutcomeUnknown,
                    Err(WriteError::Overloaded) => ForwardReply::Overloaded,
                    Err(WriteError::StorageFull { free_bytes }) => ForwardReply::StorageFull { free_bytes },
                    Err(WriteError::Stopping) => ForwardReply::Stopping,
                    Err(WriteError::UpgradeInProgress) => ForwardReply::UpgradeInProgress,
                    Err(WriteError::Forceable(refusal)) => ForwardReply::Forceable(refusal),
                    Err(WriteError::Conflict(why)) => ForwardReply::Conflict(why),
                    Err(WriteError::NoSuchMember(node)) => ForwardReply::NoSuchMember(node),
                }
            }
        };
        forward::encode(&reply)
    }

    /// Refuses new requests, and returns once all requests in flight have ended. Each of them ends by its deadline.
    pub async fn stop(&self) {
        let (stopped, done) = oneshot::channel();
        if self.inbox.send(Msg::Stop { stopped }).await.is_ok() {
            // An error means that the actor has already ended.
            let _ = done.await;
        }
    }
}

struct Actor {
    write_path: Arc<WritePath>,
    in_flight_max: usize,
    /// They run in the task of the actor, so that the results of a batch wake one task.
    in_flight: FuturesUnordered<BoxFuture<'static, ()>>,
    stopping: Vec<oneshot::Sender<()>>,
}

enum Next {
    Ended,
    Message(Msg),
    HandlesGone,
}

impl Actor {
    async fn run(mut self, mut messages: mpsc::Receiver<Msg>) {
        let mut handles_gone = false;
        loop {
            let over = handles_gone || !self.stopping.is_empty();
            if over && self.in_flight.is_empty() {
                break;
            }
            // Finish old requests before accepting new ones.
            let next = poll_fn(|cx| {
                if let Poll::Ready(Some(())) = self.in_flight.poll_next_unpin(cx) {
                    return Poll::Ready(Next::Ended);
                }
                if handles_gone {
                    return Poll::Pending;
                }
                // `poll_recv` returns nothing once the requests in flight have used up tokio's budget for this task.
                if let Ok(message) = messages.try_recv() {
                    return Poll::Ready(Next::Message(message));
                }
                messages.poll_recv(cx).map(|message| message.map_or(Next::HandlesGone, Next::Message))
            });
            match next.await {
                Next::Ended => {}
                Next::Message(Msg::Send { request, deadline, reply }) => self.begin(*request, deadline, reply),
                Next::Message(Msg::Stop { stopped }) => self.stopping.push(stopped),
                Next::HandlesGone => handles_gone = true,
            }
        }
        // Requests that came in after the last check were not executed.
        messages.close();
        while let Ok(message) = messages.try_recv() {
            match message {
                Msg::Send { reply, .. } => answer(reply, Err(WriteError::Stopping)),
                Msg::Stop { stopped } => self.stopping.push(stopped),
            }
        }
        for stopped in self.stopping {
            let _ = stopped.send(());
        }
    }

    fn begin(&mut self, request: LeaderRequest<Operation>, deadline: Monotonic, reply: Reply) {
        if !self.stopping.is_empty() {
            return answer(reply, Err(WriteError::Stopping));
        }
        if self.in_flight.len() >= self.in_flight_max {
            return answer(reply, Err(WriteError::Overloaded));
        }
        let write_path = self.write_path.clone();
        self.in_flight.push(Box::pin(async move { answer(reply, write_path.send(&request, deadline).await) }));
    }
}

/// Sends a reply. The result is dropped if the client no longer waits.
fn answer(reply: Reply, result: Result<Done, WriteError>) {
    let _ = reply.send(result);
}

#[cfg(test)]
mod tests {
    use confman_core::base::RequestId;
    use confman_core::model::{Content, Key, Namespace, Op, ValueType};

    use super::*;
    use crate::testing::World;

    #[test]
    fn a_redirect_does_not_count_as_a_write() {
        let world = World::new();
        for (id, writes) in [(1, 1), (2, 0)] {
            let node = world.node(id);
            let set = Op::Set {
                namespace: Namespace::parse("a").expect("a namespace"),
                key: Key::parse("k").expect("a key"),
                content: Content::new("v", ValueType::String),
            };
            let request = LeaderRequest {
                operation: Write::from(set),
                actor: "dev".to_owned(),
                request_id: RequestId::default(),
                on_follower: OnFollower::Redirect,
                trace: None,
            };
            let api = node.api.clone();
            let result = world.run(async move { api.write(request).await });
            assert_eq!(matches!(result, Err(WriteError::NotLeader { .. })), writes == 0, "{result:?}");
            assert_eq!(node.api.shared.write_times.count(), writes);
        }
    }
}
