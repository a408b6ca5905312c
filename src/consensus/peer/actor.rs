use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{GroupId, HeardTime, Level, Monotonic, NodeId};
use confman_core::config::Secret;
use confman_core::host::{Host, Rng, SharedRng, TaskHandle};
use confman_core::metrics::{Durations, Metrics};
use rand::Rng as _;

use super::clocks::MajorityClock;
use super::frame::{BODY_BYTES_MAX, FrameKind};
use super::handshake::{Credentials, Nonce, Remote};
use super::incoming::{self, Sessions};
use super::outgoing::Outgoing;
use super::quality::{Qualities, Transfers};
use super::refusals::LastRefusals;
use super::{
    Frame, FrameError, Identity, Lane, PeerError, PeerGuard, PeerRefusal, PeerService, PeerTarget, Refusal, RefusalCode,
};

/// Calls other nodes and accepts their calls. Cheap to clone. All links are closed when the last clone is dropped.
#[derive(Clone)]
pub struct PeerHandle(Arc<Registry>);

/// The state that all links share. Each lock covers one look-up, which a frame could not afford as a message.
pub(super) struct Context {
    pub host: Host,
    pub identity: Identity,
    secret: Option<Secret>,
    pub guard: Arc<dyn PeerGuard>,
    pub service: Arc<dyn PeerService>,
    pub refusals: LastRefusals,
    pub sessions: Sessions,
    pub heard: HeardTime,
    clock: Arc<MajorityClock>,
    pub qualities: Qualities,
    links: Mutex<BTreeMap<(NodeId, Lane), Weak<Outgoing>>>,
    /// The number of handshakes with each node, and the protocol version of the last one.
    handshakes: Mutex<BTreeMap<NodeId, (u64, Level)>>,
    round_trips: Arc<RoundTrips>,
    rng: SharedRng,
}

/// How long heartbeats take, by the node that answers them. Only a leader sends heartbeats.
type RoundTrips = Mutex<BTreeMap<NodeId, Arc<Durations>>>;

impl Context {
    pub fn round_trips(&self, node: NodeId) -> Arc<Durations> {
        self.round_trips.lock().unwrap_or_else(PoisonError::into_inner).entry(node).or_default().clone()
    }

    pub fn with_rng<T>(&self, draw: impl FnOnce(&mut Rng) -> T) -> T {
        draw(&mut self.rng.lock())
    }

    /// The credentials for the next handshake.
    pub fn credentials(&self) -> Credentials {
        let (identity, secret) = (self.identity.clone(), self.secret.clone());
        Credentials { identity, secret, versions: self.guard.versions() }
    }

    /// Decodes a frame, and notes its log time.
    pub async fn decode(&self, bytes: Bytes) -> Result<Frame, FrameError> {
        let heard = self.heard.clone();
        self.host.compute(bytes.len(), move || Frame::decode_with(bytes, |time| heard.raise(time))).await
    }

    pub fn nonce(&self) -> Nonce {
        let mut nonce = Nonce::default();
        self.with_rng(|rng| rng.fill_bytes(&mut nonce));
        nonce
    }

    /// Records the result of a handshake, whichever node began it.
    pub fn handshake_done(&self, remote: Remote) {
        let mut handshakes = self.handshakes.lock().unwrap_or_else(PoisonError::into_inner);
        let before = handshakes.get(&remote.node).map_or(0, |(count, _)| *count);
        handshakes.insert(remote.node, (before + 1, Level(remote.version)));
    }

    /// The peer has connected, so it is running: pending backoffs end. Otherwise a restarted node could not be reached
    /// until the longest backoff is over.
    pub fn peer_connected(&self, node: NodeId) {
        let links = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        for link in [Lane::Control, Lane::Append, Lane::Bulk].iter().filter_map(|lane| links.get(&(node, *lane))) {
            if let Some(link) = link.upgrade() {
                link.end_backoff();
            }
        }
    }
}

/// The outgoing links. Their tasks have the context but not the registry, so it is dropped with the last handle. Each
/// call looks its link up, under a lock.
struct Registry {
    context: Arc<Context>,
    links: Mutex<BTreeMap<(NodeId, Lane), Arc<Outgoing>>>,
    accepting: Option<TaskHandle>,
}

impl Drop for Registry {
    fn drop(&mut self) {
        if let Some(accepting) = self.accepting.take() {
            accepting.abort();
        }
        self.context.sessions.close();
    }
}

impl PeerHandle {
    /// Starts to accept links from other nodes. Links to other nodes are opened when they are first called.
    pub fn start(
        host: &Host,
        identity: Identity,
        secret: Option<Secret>,
        guard: Arc<dyn PeerGuard>,
        service: Arc<dyn PeerService>,
        heard: HeardTime,
    ) -> PeerHandle {
        let context = Arc::new(Context {
            host: host.clone(),
            clock: Arc::new(MajorityClock::new(identity.node, host.clock.clone())),
            identity,
            secret,
            guard,
            service,
            refusals: LastRefusals::default(),
            sessions: Sessions::default(),
            heard,
            qualities: Qualities::default(),
            links: Mutex::default(),
            handshakes: Mutex::default(),
            round_trips: Arc::default(),
            rng: SharedRng::new(host.entropy.fork("peer")),
        });
        let accepting = Some(host.spawn("peer-accept", incoming::accept(context.clone())));
        PeerHandle(Arc::new(Registry { context, links: Mutex::default(), accepting }))
    }

    /// Sends a request to another node and waits for the response until `deadline`. Except on [`Lane::Control`] and for
    /// forwarded writes, the time that the network needs is added: round trips, and transfers that still advance.
    ///
    /// The request may be executed after the deadline, and more than once if its kind is idempotent. The errors of
    /// [`PeerError`] say whether it may have been executed. A node cannot call itself.
    pub async fn call(
        &self,
        to: &PeerTarget,
        lane: Lane,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
        deadline: Monotonic,
    ) -> Result<Bytes, PeerError> {
        if to.node == self.0.context.identity.node {
            let message = format!("node {} cannot call itself", to.node);
            return Err(PeerError::Refused(Refusal::new(RefusalCode::SelfConnection, message)));
        }
        if body.len() > BODY_BYTES_MAX {
            let what = format!("a request of {} bytes, more than {BODY_BYTES_MAX}", body.len());
            return Err(PeerError::Unreachable(what));
        }
        // All groups share the links, and group 0 has the current addresses.
        let in_main = || if group == GroupId::MAIN { None } else { self.0.context.guard.address_of(to.node) };
        let link = match self.0.context.guard.moved_to(to.node).or_else(in_main) {
            Some(address) => self.link(&PeerTarget { node: to.node, address }, lane),
            None => self.link(to, lane),
        };
        link.call(group, kind, body, deadline).await
    }

    /// Sends a request to a node at this address, even if other calls to it use a different address.
    pub async fn call_at(&self, to: &PeerTarget, kind: FrameKind, deadline: Monotonic) -> Result<Bytes, PeerError> {
        // A separate link, which is closed after the response. Its lane has no urgent requests.
        let link = Outgoing::start(&self.0.context, to, Lane::Bulk);
        link.call(GroupId::MAIN, kind, Bytes::new(), deadline).await
    }

    /// Handles a changed membership: closes the links of nodes that the guard no longer admits, and those to nodes that
    /// are not in `members`. Calls in progress can still finish.
    pub fn members_changed(&self, members: &BTreeSet<NodeId>) {
        self.0.context.sessions.recheck(&*self.0.context.guard);
        self.0.context.qualities.retain(members);
        let mut links = self.0.links.lock().unwrap_or_else(PoisonError::into_inner);
        links.retain(|(node, _), _| members.contains(node));
        let mut known = self.0.context.links.lock().unwrap_or_else(PoisonError::into_inner);
        known.retain(|(node, _), _| members.contains(node));
        self.0
            .context
            .round_trips
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .retain(|node, _| members.contains(node));
    }

    /// The newest format level that this node and `node` both supported in their last handshake. `None` if they have
    /// had none since this node started.
    pub fn common_level(&self, node: NodeId) -> Option<Level> {
        self.0.context.handshakes.lock().unwrap_or_else(PoisonError::into_inner).get(&node).map(|(_, level)| *level)
    }

    /// How often this node and `node` have connected since this node started, in either direction.
    pub(crate) fn handshakes_with(&self, node: NodeId) -> u64 {
        let handshakes = self.0.context.handshakes.lock().unwrap_or_else(PoisonError::into_inner);
        handshakes.get(&node).map_or(0, |(count, _)| *count)
    }

    /// The measured round trip to a node, for deadlines. Zero if it is unknown.
    pub(crate) fn round_trip(&self, node: NodeId) -> Duration {
        self.0.context.qualities.round_trip(node)
    }

    /// The steady round trips to the nodes that respond.
    pub fn round_trips(&self) -> BTreeMap<NodeId, Duration> {
        self.0.context.qualities.round_trips(self.0.context.host.clock.now())
    }

    /// Whether a node answers the pings.
    pub fn is_in_contact(&self, node: NodeId) -> bool {
        self.0.context.qualities.is_in_contact(node, self.0.context.host.clock.now())
    }

    pub fn unstable_links(&self) -> Vec<NodeId> {
        self.0.context.qualities.unstable(self.0.context.host.clock.now())
    }

    pub fn transfers(&self, node: NodeId) -> Transfers {
        self.0.context.qualities.transfers(node)
    }

    /// The clock of this node, corrected by those of the voters.
    pub fn clock(&self) -> &Arc<MajorityClock> {
        &self.0.context.clock
    }

    /// The log time that frames carry. Each frame that arrives raises it.
    pub fn heard(&self) -> &HeardTime {
        &self.0.context.heard
    }

    /// Adds what the links to other nodes measure.
    pub fn register(&self, metrics: &Metrics) {
        let round_trips = self.0.context.round_trips.clone();
        metrics.register(move |report| {
            let round_trips = round_trips.lock().unwrap_or_else(PoisonError::into_inner);
            let help = "Time until another node answers a heartbeat of this leader.";
            let by_peer = round_trips.iter().map(|(node, times)| ([("peer", node.0)], &**times));
            report.all_durations("confman_peer_round_trip_seconds", help, by_peer)
        });
    }

    /// Forgets the links to a node. The next call tries to connect immediately, even after failed attempts.
    pub fn forget(&self, node: NodeId) {
        self.0.links.lock().unwrap_or_else(PoisonError::into_inner).retain(|(to, _), _| *to != node);
        self.0.context.links.lock().unwrap_or_else(PoisonError::into_inner).retain(|(to, _), _| *to != node);
    }

    /// The last refused handshake of each peer, sorted. Peers that were admitted later are not included.
    pub fn refusals(&self) -> Vec<PeerRefusal> {
        self.0.context.refusals.all()
    }

    /// The link to a node. A new address gets a new link; the old one is closed after its last call.
    fn link(&self, to: &PeerTarget, lane: Lane) -> Arc<Outgoing> {
        let mut links = self.0.links.lock().unwrap_or_else(PoisonError::into_inner);
        match links.get(&(to.node, lane)) {
            Some(link) if link.address == to.address => link.clone(),
            _ => {
                let link = Arc::new(Outgoing::start(&self.0.context, to, lane));
                links.insert((to.node, lane), link.clone());
                let mut known = self.0.context.links.lock().unwrap_or_else(PoisonError::into_inner);
                known.insert((to.node, lane), Arc::downgrade(&link));
                link
            }
        }
    }
}
