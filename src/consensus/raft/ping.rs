//! Pings tell a leader with a fault whether others would do better.
//!
//! A ping is a probe with a body.

use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Monotonic};
use confman_core::host::Host;
use futures_util::future::join_all;

use super::codec;
use super::health::StorageState;
use crate::peer::{FrameKind, Lane, PeerError, PeerHandle, PeerTarget};

limits! {
    /// The size of a large ping and of its response: more than a jumbo frame.
    LARGE_BYTES: usize = 10_000;
    LARGE_DEADLINE: Duration = Duration::from_secs(1);
}

const PING: &[u8] = b"?";
/// Asks for the [`StorageState`].
const HEALTH: &[u8] = b"?h";
/// Asks whether the replica has given way a short time ago.
pub(super) const WILL_LEAD: &[u8] = b"?l";
const DECLINES: &[u8] = b"!l";

/// What a replica says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pong {
    /// The node has no replica, or its response is invalid.
    Unfit,
    StorageState(StorageState),
}

/// Whether the body of a probe is that of a ping, which [`RaftServer`](super::RaftServer) answers.
pub fn is_ping(body: &[u8]) -> bool {
    body.starts_with(PING)
}

/// The response to a ping. A large one is sent back.
pub(super) fn answer(ping: Bytes, health: StorageState) -> Bytes {
    if ping == HEALTH { codec::encode(&health) } else { ping }
}

/// `None` if the node does not respond.
pub(super) async fn ping(peers: &PeerHandle, to: &PeerTarget, group: GroupId, deadline: Monotonic) -> Option<Pong> {
    match peers.call(to, Lane::Control, group, FrameKind::Probe, Bytes::from_static(HEALTH), deadline).await {
        Ok(body) => Some(codec::decode(&body).map_or(Pong::Unfit, Pong::StorageState)),
        Err(PeerError::Remote(_)) => Some(Pong::Unfit),
        Err(_) => None,
    }
}

/// The response to [`WILL_LEAD`].
pub(super) fn answer_will_lead(declines: bool) -> Bytes {
    Bytes::from_static(if declines { DECLINES } else { WILL_LEAD })
}

/// Whether a voter says that it should not lead now.
pub(super) async fn declines(peers: &PeerHandle, to: &PeerTarget, group: GroupId, deadline: Monotonic) -> bool {
    let response = peers.call(to, Lane::Control, group, FrameKind::Probe, Bytes::from_static(WILL_LEAD), deadline);
    matches!(response.await.as_deref(), Ok(DECLINES))
}

/// Whether large frames pass to a node and back.
pub async fn large_frames_pass(host: &Host, peers: &PeerHandle, to: &PeerTarget) -> bool {
    let body = Bytes::from(PING.repeat(LARGE_BYTES.get()));
    // If only this connection is dead, the timeouts of the first attempt replace it.
    for _ in 0..2 {
        let deadline = host.clock.now().after(LARGE_DEADLINE.get());
        let pings =
            [(); 3].map(|()| peers.call(to, Lane::Bulk, GroupId::MAIN, FrameKind::Probe, body.clone(), deadline));
        if join_all(pings).await.iter().any(Result::is_ok) {
            return true;
        }
        host.sleep(LARGE_DEADLINE.get() / 10).await;
    }
    false
}
