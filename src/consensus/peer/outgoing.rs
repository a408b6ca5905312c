use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{HELLO_BYTES_MAX, limits};
use confman_core::base::{GroupId, Monotonic, NodeId};
use confman_core::host::{Link, LinkSender};
use confman_core::metrics::Durations;
use futures_util::future::{Either, select};
use tokio::sync::mpsc;

use super::actor::Context;
use super::backoff::Backoff;
use super::calls::{CallResult, Calls, GiveUp};
use super::frame::{Frame, FrameKind, FrameRole};
use super::handshake::{Claims, Initiator, Step};
use super::{Caller, Lane, PeerError, PeerTarget, Refusal, progress};

limits! {
    /// The time limit for connecting, besides its round trips. A call does not wait longer for a connection that hangs.
    CONNECT_MAX: Duration = Duration::from_secs(1);
    /// The same for the handshake. A lost frame costs this much.
    HANDSHAKE_MAX: Duration = Duration::from_secs(1);
    /// The round trip may be unknown, or have grown. So one in this many failed attempts to connect...
    PATIENT_ATTEMPT: u32 = 4;
    /// ...allows for a round trip of this length.
    PATIENT_ROUND_TRIP: Duration = Duration::from_secs(1);
}

/// An outgoing link to a peer at a certain address, for one lane.
///
/// Its task opens the link when there is something to send, and opens it again after a failure. When this is dropped
/// and the last call has ended, the task ends and closes the link.
pub(super) struct Outgoing {
    context: Arc<Context>,
    node: NodeId,
    lane: Lane,
    pub address: String,
    calls: Arc<Calls>,
    /// How long heartbeats take. `None` if this lane has none.
    heartbeats: Option<Arc<Durations>>,
    /// Signals that a call was queued. One signal is enough for all of them, so the capacity is 1.
    wake: mpsc::Sender<()>,
    /// Signals that the link is dead. The capacity is 1 for the same reason.
    dead_signal: mpsc::Sender<()>,
}

/// A call in progress. Removes the call when its future is dropped.
struct Pending<'a> {
    calls: &'a Calls,
    call: u64,
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        self.calls.forget(self.call);
    }
}

impl Outgoing {
    pub fn start(context: &Arc<Context>, to: &PeerTarget, lane: Lane) -> Outgoing {
        let (wake, work) = mpsc::channel(1);
        let (dead_signal, dead) = mpsc::channel(1);
        let calls = Arc::new(Calls::new());
        let actor = Actor {
            context: context.clone(),
            to: to.clone(),
            lane,
            calls: calls.clone(),
            work,
            dead,
            backoff: Backoff::default(),
            alarm: None,
        };
        context.host.spawn("peer-link", actor.run());
        let heartbeats = (lane == Lane::Control).then(|| context.round_trips(to.node));
        let PeerTarget { node, address } = to.clone();
        Outgoing { context: context.clone(), node, lane, address, calls, heartbeats, wake, dead_signal }
    }

    /// The peer is running again: the next call does not have to wait for the end of the backoff.
    pub fn end_backoff(&self) {
        self.calls.end_backoff();
    }

    /// Sends a request and waits for the response.
    pub async fn call(&self, group: GroupId, kind: FrameKind, body: Bytes, deadline: Monotonic) -> CallResult {
        let host = &self.context.host;
        let now = host.clock.now();
        if now >= deadline {
            return Err(PeerError::Unreachable("the deadline passed before the call".to_owned()));
        }
        let (call, mut result) = self.calls.enqueue(now, group, kind, body)?;
        let _pending = Pending { calls: &self.calls, call };
        // If the channel is full, a signal is already waiting.
        let _ = self.wake.try_send(());
        let mut until = deadline;
        let round_trip = loop {
            if let Some(response) = host.until(until, &mut result).await {
                if matches!(response, Ok(Ok(_))) {
                    self.measure(kind, now);
                }
                return response
                    .unwrap_or_else(|_| Err(PeerError::Broken("the task of the link has ended".to_owned())));
            }
            // It takes up to four round trips to open a link.
            let round_trip = self.context.qualities.round_trip(self.node);
            until = self.calls.last_progress(call).max(now).after(deadline.since(now)).after(round_trip * 4);
            // The deadline of a forwarded write is that of its client.
            if self.lane == Lane::Control || kind == FrameKind::Forward || until <= host.clock.now() {
                break round_trip;
            }
        };
        match self.calls.give_up(host.clock.now(), call, round_trip) {
            GiveUp::NotSent => Err(PeerError::Unreachable(format!("no link to {} before the deadline", self.address))),
            GiveUp::MaybeSent { link_is_dead } => {
                if (self.lane, kind) == (Lane::Bulk, FrameKind::Forward) {
                    self.context.qualities.failed(self.node, host.clock.now());
                }
                if link_is_dead {
                    let _ = self.dead_signal.try_send(());
                }
                Err(PeerError::TimedOut)
            }
            GiveUp::Completed => result.try_recv().unwrap_or(Err(PeerError::TimedOut)),
        }
    }

    /// Records what a response shows about the network.
    fn measure(&self, kind: FrameKind, queued: Monotonic) {
        let (Context { host, qualities, .. }, node) = (&*self.context, self.node);
        match (kind, &self.heartbeats) {
            (FrameKind::Append, Some(heartbeats)) => heartbeats.record(host.clock.now().since(queued)),
            // Unlike a heartbeat, a probe waits for no disk.
            (FrameKind::Probe, Some(_)) => qualities.sample(node, queued.max(self.calls.opened()), host.clock.now()),
            (FrameKind::SnapshotChunk, _) => qualities.advanced_to(node, host.clock.now()),
            _ => {}
        }
    }
}

struct Actor {
    context: Arc<Context>,
    to: PeerTarget,
    lane: Lane,
    calls: Arc<Calls>,
    work: mpsc::Receiver<()>,
    dead: mpsc::Receiver<()>,
    backoff: Backoff,
    /// The last logged problem with connecting to the peer. `None` while it is connected.
    alarm: Option<String>,
}

impl Actor {
    async fn run(mut self) {
        while self.wait_for_work().await {
            let due = self.context.host.clock.now().after(CONNECT_MAX.get());
            match self.open().await {
                Ok(link) => {
                    let (why, was_useful) = self.use_link(link).await;
                    self.calls.link_lost(&why);
                    if self.work.is_closed() {
                        // Every waiting caller has a handle, so there are none.
                        return;
                    }
                    tracing::info!(peer = %self.to.node, lane = ?self.lane, "the link to a peer ended: {why}");
                    if was_useful {
                        // The peer was reachable a moment ago, so the next call may connect immediately.
                        self.backoff.succeeded();
                    } else {
                        self.back_off(PeerError::Unreachable(why), self.context.host.clock.now());
                    }
                }
                // The extra time of a patient attempt is a part of the pause.
                Err(error) => self.back_off(error, due.min(self.context.host.clock.now())),
            }
        }
    }

    /// Waits until a call is queued. Returns `false` if no more calls are possible.
    async fn wait_for_work(&mut self) -> bool {
        while !self.calls.has_queued() {
            if self.work.recv().await.is_none() {
                return false;
            }
        }
        true
    }

    fn back_off(&mut self, error: PeerError, from: Monotonic) {
        let what = error.to_string();
        if self.alarm.as_ref() != Some(&what) {
            // Refusals are logged separately.
            if !matches!(error, PeerError::Refused(_)) {
                tracing::warn!(peer = %self.to.node, address = %self.to.address, lane = ?self.lane, "{what}");
            }
            self.alarm = Some(what);
        }
        let pause = self.context.with_rng(|rng| self.backoff.pause_after_failure(rng));
        self.calls.fail_until(from.after(pause), error);
    }

    async fn open(&mut self) -> Result<Link, PeerError> {
        let host = &self.context.host;
        let PeerTarget { node, address } = &self.to;
        let mut round_trip = self.context.qualities.round_trip(*node);
        if (self.backoff.failures() + 1).is_multiple_of(PATIENT_ATTEMPT.get()) {
            round_trip = round_trip.max(PATIENT_ROUND_TRIP.get());
        }
        let began = host.clock.now();
        let connected = host.until(began.after(CONNECT_MAX.get() + round_trip * 2), host.peers.connect(address)).await;
        let mut link = match connected {
            Some(Ok(link)) => link,
            Some(Err(error)) => return Err(PeerError::Unreachable(format!("connecting to {address}: {error}"))),
            None => return Err(PeerError::Unreachable(format!("connecting to {address} took too long"))),
        };
        let round_trip = round_trip.max(host.clock.now().since(began));
        let end = host.clock.now().after(HANDSHAKE_MAX.get() + round_trip * 2);
        host.until(end, self.perform_handshake(&mut link))
            .await
            .unwrap_or_else(|| Err(PeerError::Unreachable(format!("the handshake with {address} took too long"))))?;
        self.calls.link_opened(host.clock.now());
        self.context.refusals.clear(*node, Caller::Us);
        tracing::info!(peer = %node, %address, lane = ?self.lane, "connected to a peer");
        self.alarm = None;
        Ok(link)
    }

    async fn perform_handshake(&self, link: &mut Link) -> Result<(), PeerError> {
        let failed = |what: String| PeerError::Unreachable(format!("the handshake with {}: {what}", self.to.address));
        let guard = &*self.context.guard;
        let (credentials, nonce) = (self.context.credentials(), self.context.nonce());
        let claims = Claims { members_at: guard.members_at(), addresses: guard.addresses() };
        let (mut initiator, hello) = Initiator::start(credentials, self.to.node, self.lane, nonce, claims);
        link.sender.send(vec![hello]).await.map_err(|e| failed(e.to_string()))?;
        let mut hello_sent = Some(self.context.host.clock.now());
        loop {
            let received = link.receiver.recv(HELLO_BYTES_MAX).await.map_err(|e| failed(e.to_string()))?;
            let Some(bytes) = received else {
                return Err(failed("the other node closed the link".to_owned()));
            };
            if let Some(sent) = hello_sent.take() {
                self.context.qualities.sample(self.to.node, sent, self.context.host.clock.now());
            }
            match initiator.on_frame(&bytes, guard) {
                Step::Ignore => {}
                Step::Send(bytes) => link.sender.send(vec![bytes]).await.map_err(|e| failed(e.to_string()))?,
                Step::Open { remote, send } => {
                    self.context.handshake_done(remote);
                    if let Some(bytes) = send {
                        link.sender.send(vec![bytes]).await.map_err(|e| failed(e.to_string()))?;
                    }
                    return Ok(());
                }
                Step::Refuse { refusal, send } => {
                    // Sending may fail. The link is closed in any case.
                    let _ = link.sender.send(vec![send]).await;
                    return Err(self.refused(refusal, "refused a called peer"));
                }
                Step::Refused(refusal) => {
                    guard.refused(self.to.node, &refusal);
                    return Err(self.refused(refusal, "a peer refused this node"));
                }
            }
        }
    }

    fn refused(&self, refusal: Refusal, what: &str) -> PeerError {
        let PeerTarget { node, address } = &self.to;
        if self.context.refusals.record(*node, Caller::Us, &refusal, self.context.host.clock.now()) {
            tracing::warn!(peer = %node, %address, code = %refusal.code, "{what}: {}", refusal.message);
        }
        PeerError::Refused(refusal)
    }

    /// Uses the link until it ends. Returns the reason, and whether any response was received.
    async fn use_link(&mut self, link: Link) -> (String, bool) {
        let Link { mut sender, receiver, .. } = link;
        let (calls, clock) = (self.calls.clone(), self.context.host.clock.clone());
        let receiver = progress::Receiver::new(receiver, clock, move |now| calls.frame_advanced(now));
        // Discards signals about earlier links.
        while self.dead.try_recv().is_ok() {}
        let mut was_useful = false;
        let why = {
            let reads = pin!(read_responses(receiver, self.to.node, &self.context, &self.calls, &mut was_useful));
            let writes = pin!(write_requests(&mut *sender, &self.context, &self.calls, &mut self.work));
            let dead = pin!(self.dead.recv());
            // Responses are handled before requests, so that the table of calls does not fill up.
            match select(reads, select(writes, dead)).await {
                Either::Left((why, _)) | Either::Right((Either::Left((why, _)), _)) => why,
                Either::Right((Either::Right((Some(()), _)), _)) => "several calls in a row got no response".to_owned(),
                Either::Right((Either::Right((None, _)), _)) => "no longer needed".to_owned(),
            }
        };
        (why, was_useful)
    }
}

async fn read_responses(
    mut receiver: progress::Receiver,
    node: NodeId,
    context: &Context,
    calls: &Calls,
    was_useful: &mut bool,
) -> String {
    loop {
        let bytes = match receiver.recv().await {
            Ok(Some(bytes)) => bytes,
            Ok(None) => return "closed by the other node".to_owned(),
            Err(error) => return error.to_string(),
        };
        if Frame::is_handshake(&bytes) {
            // A late repetition from the handshake.
            continue;
        }
        match context.decode(bytes).await {
            Ok(frame) if frame.role == FrameRole::Request => {
                return "protocol error: a request on a link that the other node did not open".to_owned();
            }
            Ok(frame) if progress::is_notice(&frame) => {
                calls.frame_advanced(context.host.clock.now());
                context.qualities.advanced_to(node, context.host.clock.now());
            }
            Ok(frame) => {
                *was_useful = true;
                calls.handle_response(context.host.clock.now(), frame);
            }
            Err(error) => return format!("protocol error: {error}"),
        }
    }
}

/// Sends all queued requests together. Requests that are queued in the meantime are sent next.
async fn write_requests(
    sender: &mut dyn LinkSender,
    context: &Context,
    calls: &Calls,
    work: &mut mpsc::Receiver<()>,
) -> String {
    loop {
        let frames = calls.take_batch();
        if frames.is_empty() {
            if work.recv().await.is_none() {
                return "no longer needed".to_owned();
            }
            continue;
        }
        let bytes = frames.iter().map(|frame| frame.body.len()).sum();
        let heard = context.heard.get();
        let frames =
            context.host.compute(bytes, move || frames.iter().map(|frame| frame.encode_at(heard)).collect()).await;
        if let Err(error) = sender.send(frames).await {
            return error.to_string();
        }
        calls.sent();
    }
}
