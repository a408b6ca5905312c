use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::NodeId;
use confman_core::base::limits::{HELLO_BYTES_MAX, LINK_REQUESTS, limits};
use confman_core::host::{Link, LinkSender, TaskHandle};
use futures_util::future::{Either, select};
use tokio::sync::{Semaphore, mpsc};

use super::actor::Context;
use super::calls::MESSAGE_BYTES_MAX;
use super::frame::{BODY_BYTES_MAX, Frame, FrameRole};
use super::handshake::{Acceptor, Remote, Step, refusal_in};
use super::load::{Load, Permit};
use super::{Caller, Lane, PeerGuard, Refusal, RepeatWindow, progress, text};

limits! {
    /// The time for a caller to complete the handshake, besides the round trip to the farthest peer.
    HANDSHAKE_MAX: Duration = Duration::from_secs(2);
    /// The maximum number of links in the handshake. It limits the memory that unauthenticated callers can use,
    /// together with [`HELLO_BYTES_MAX`].
    HANDSHAKES_MAX: usize = 64;
    /// The pause after a failed accept, for example without free file descriptors.
    ACCEPT_PAUSE: Duration = Duration::from_millis(200);
    /// The responses that are sent together.
    RESPONSES_PER_SEND_MAX: usize = 128;
}

/// The incoming links after their handshake, one for each peer and lane. If a peer opens a new link, it has abandoned
/// the previous one, and this node may not know it. Each link has a task, so the table has a lock.
#[derive(Default)]
pub(super) struct Sessions(Mutex<SessionTable>);

#[derive(Default)]
struct SessionTable {
    closed: bool,
    next: u64,
    open: BTreeMap<(NodeId, Lane), Session>,
}

struct Session {
    serial: u64,
    remote: Remote,
    task: TaskHandle,
}

impl Sessions {
    fn start(&self, context: &Arc<Context>, remote: Remote, link: Link) {
        // A session removes itself when it ends. The table is locked, so this cannot happen before the session is in
        // it.
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if table.closed {
            return;
        }
        table.next += 1;
        let serial = table.next;
        let session = serve(context.clone(), remote, link, serial);
        let task = context.host.spawn("peer-session", session);
        if let Some(before) = table.open.insert((remote.node, remote.lane), Session { serial, remote, task }) {
            before.task.abort();
        }
    }

    fn ended(&self, remote: Remote, serial: u64) {
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (remote.node, remote.lane);
        if table.open.get(&key).is_some_and(|open| open.serial == serial) {
            table.open.remove(&key);
        }
    }

    /// Ends the sessions of nodes that the guard no longer admits.
    pub fn recheck(&self, guard: &dyn PeerGuard) {
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for (key, session) in std::mem::take(&mut table.open) {
            let Err(refusal) = guard.admit(&session.remote.claim(None)) else {
                table.open.insert(key, session);
                continue;
            };
            let Remote { node, lane, .. } = session.remote;
            tracing::info!(peer = %node, ?lane, code = %refusal.code, "closed the link of a peer: {}", refusal.message);
            session.task.abort();
        }
    }

    /// Ends all sessions and prevents new ones.
    pub fn close(&self) {
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        table.closed = true;
        for session in std::mem::take(&mut table.open).into_values() {
            session.task.abort();
        }
    }
}

/// Accepts links until the task is aborted.
pub(super) async fn accept(context: Arc<Context>) {
    let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX.get()));
    loop {
        match context.host.peers.accept().await {
            Ok(link) => match handshakes.clone().try_acquire_owned() {
                Ok(permit) => {
                    let context_of_task = context.clone();
                    context.host.spawn("peer-handshake", async move {
                        authenticate(&context_of_task, link).await;
                        drop(permit);
                    });
                }
                Err(_) => tracing::debug!(remote = %link.remote, "too many links in the handshake: closed one"),
            },
            Err(error) => {
                tracing::warn!("cannot accept a link from another node: {error}");
                context.host.sleep(ACCEPT_PAUSE.get()).await;
            }
        }
    }
}

/// Authenticates the caller and starts its session.
async fn authenticate(context: &Arc<Context>, mut link: Link) {
    let now = context.host.clock.now();
    let end =
        now.after(HANDSHAKE_MAX.get() + context.qualities.round_trips(now).into_values().max().unwrap_or_default());
    match context.host.until(end, perform_handshake(context, &mut link)).await {
        Some(Ok(remote)) => {
            context.refusals.clear(remote.node, Caller::Them);
            tracing::debug!(peer = %remote.node, lane = ?remote.lane, remote = %link.remote, "a peer has connected");
            context.handshake_done(remote);
            context.peer_connected(remote.node);
            context.sessions.start(context, remote, link);
        }
        Some(Err(what)) => tracing::debug!(remote = %link.remote, "a link ended during the handshake: {what}"),
        None => tracing::debug!(remote = %link.remote, "the handshake took too long: closed the link"),
    }
}

async fn perform_handshake(context: &Context, link: &mut Link) -> Result<Remote, String> {
    let mut acceptor = Acceptor::new(context.credentials(), context.nonce());
    loop {
        let Some(bytes) = link.receiver.recv(HELLO_BYTES_MAX).await.map_err(|e| e.to_string())? else {
            return Err("closed by the other node".to_owned());
        };
        match acceptor.on_frame(&bytes, &*context.guard) {
            Step::Ignore => {}
            Step::Send(bytes) => link.sender.send(vec![bytes]).await.map_err(|e| e.to_string())?,
            Step::Open { remote, send } => {
                if let Some(bytes) = send {
                    link.sender.send(vec![bytes]).await.map_err(|e| e.to_string())?;
                }
                return Ok(remote);
            }
            Step::Refuse { refusal, send } => {
                refused(context, acceptor.claimed(), &link.remote, &refusal, "refused a caller");
                // Sending may fail. The link is closed in any case.
                let _ = link.sender.send(vec![send]).await;
                return Err(refusal.to_string());
            }
            Step::Refused(refusal) => {
                refused(context, acceptor.claimed(), &link.remote, &refusal, "a caller refused this node");
                return Err(refusal.to_string());
            }
        }
    }
}

/// A refused caller without a node id is logged only at the debug level. Otherwise anyone could fill the log.
fn refused(context: &Context, claimed: Option<NodeId>, remote: &str, refusal: &Refusal, what: &str) {
    let Some(node) = claimed else {
        tracing::debug!(%remote, code = %refusal.code, "{what}: {}", refusal.message);
        return;
    };
    if context.refusals.record(node, Caller::Them, refusal, context.host.clock.now()) {
        tracing::warn!(claims = %node, %remote, code = %refusal.code, "{what}: {}", refusal.message);
    }
}

/// A session: reads requests, executes each in its own task, and sends the responses.
async fn serve(context: Arc<Context>, remote: Remote, link: Link, serial: u64) {
    let Link { mut sender, receiver, remote: address } = link;
    // There is room for the responses to all requests of both classes that can be in progress (see `load.rs`).
    let (responses, outbox) = mpsc::channel(2 * LINK_REQUESTS.get());
    let (shared, notices) = (context.clone(), responses.clone());
    let receiver = progress::Receiver::new(receiver, context.host.clock.clone(), move |now| {
        shared.qualities.advanced_from(remote.node, now);
        // If there is no space, responses are on their way.
        let _ = notices.try_send((progress::notice(), None));
    });
    let reads = pin!(read_requests(&context, remote, &address, receiver, responses));
    let writes = pin!(write_responses(&mut *sender, outbox));
    let why = match select(reads, writes).await {
        Either::Left((why, _)) | Either::Right((why, _)) => why,
    };
    tracing::debug!(peer = %remote.node, lane = ?remote.lane, remote = %address, "the link of a peer ended: {why}");
    context.sessions.ended(remote, serial);
}

/// An encoded response, with the permit that the request has until the response is sent.
type Outbound = (Bytes, Option<Permit>);

async fn read_requests(
    context: &Context,
    remote: Remote,
    address: &str,
    mut receiver: progress::Receiver,
    responses: mpsc::Sender<Outbound>,
) -> String {
    let load = Load::default();
    let mut executed_once = RepeatWindow::default();
    loop {
        let bytes = match receiver.recv().await {
            Ok(Some(bytes)) => bytes,
            Ok(None) => return "closed by the other node".to_owned(),
            Err(error) => return error.to_string(),
        };
        if Frame::is_handshake(&bytes) {
            // A late repetition, or the caller's guard has refused this node after all.
            if let Some(refusal) = refusal_in(&bytes) {
                refused(context, Some(remote.node), address, &refusal, "a caller refused this node");
                return refusal.to_string();
            }
            continue;
        }
        let request = match context.decode(bytes).await {
            Ok(frame) if frame.role == FrameRole::Request => frame,
            Ok(_) => return broken_protocol(remote, address, "a response on a link without requests"),
            Err(error) => return broken_protocol(remote, address, &error.to_string()),
        };
        if !request.kind.is_idempotent() && !executed_once.is_new(request.call) {
            continue;
        }
        let Some(permit) = load.admit(request.kind, request.body.len()) else {
            let reply = message(&request, FrameRole::Rejection, "the peer is too busy");
            // If there is no space for the rejection either, the caller waits until its deadline.
            let _ = responses.try_send((reply.encode(), None));
            continue;
        };
        execute(context, remote.node, request, permit, responses.clone());
    }
}

fn broken_protocol(remote: Remote, address: &str, what: &str) -> String {
    tracing::warn!(peer = %remote.node, remote = %address, "closed the link of a peer after a protocol error: {what}");
    what.to_owned()
}

fn execute(context: &Context, from: NodeId, request: Frame, mut permit: Permit, responses: mpsc::Sender<Outbound>) {
    let Frame { kind, group, call, .. } = request;
    let work = context.service.handle(from, group, kind, request.body.clone());
    let heard = context.heard.clone();
    context.host.spawn("peer-request", async move {
        let reply = match work.await {
            Ok(body) if body.len() > BODY_BYTES_MAX => {
                message(&request, FrameRole::Failure, &format!("the response of {} bytes is too large", body.len()))
            }
            Ok(body) => Frame { kind, role: FrameRole::Response, call, group, body },
            Err(what) => message(&request, FrameRole::Failure, &what),
        };
        // Frees the request before the response is encoded.
        drop(request);
        let bytes = reply.encode_at(heard.get());
        permit.executed(bytes.len());
        // If the link is closed, nobody waits for the response.
        let _ = responses.send((bytes, Some(permit))).await;
    });
}

fn message(request: &Frame, role: FrameRole, what: &str) -> Frame {
    let body = text::one_line(what, MESSAGE_BYTES_MAX).into();
    Frame { kind: request.kind, role, call: request.call, group: request.group, body }
}

async fn write_responses(sender: &mut dyn LinkSender, mut outbox: mpsc::Receiver<Outbound>) -> String {
    let mut batch = Vec::with_capacity(RESPONSES_PER_SEND_MAX.get());
    loop {
        if outbox.recv_many(&mut batch, RESPONSES_PER_SEND_MAX.get()).await == 0 {
            return "there are no more requests".to_owned();
        }
        let (frames, permits): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
        if let Err(error) = sender.send(frames).await {
            return error.to_string();
        }
        drop(permits);
    }
}
