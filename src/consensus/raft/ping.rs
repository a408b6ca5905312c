//! Pings tell a leader in trouble whether others would do better.
//!
//! A ping is a probe with a body. Versions before 0.4.0 answer it like any probe.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;

use super::codec;
use super::health::{Health, SLOW_SYNC};
use crate::base::limits::limits;
use crate::base::{GroupId, Monotonic};
use crate::host::Host;
use crate::peer::{FrameKind, Lane, PeerError, PeerHandle, PeerTarget};

limits! {
    /// The size of a large ping and of its response: more than a jumbo frame.
    LARGE_BYTES: usize = 10_000;
    LARGE_DEADLINE: Duration = Duration::from_secs(1);
}

const PING: &[u8] = b"?";
/// Asks for the [`Health`]. Version 0.4.0 sends it back, like any longer ping.
const HEALTH: &[u8] = b"?h";
/// Asks whether the replica has given way a short time ago. Older versions respond with other bytes than [`DECLINES`].
pub(super) const WILL_LEAD: &[u8] = b"?l";
const DECLINES: &[u8] = b"!l";
const FIT: &[u8] = b"+";
const UNFIT: &[u8] = b"-";

/// What a replica says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pong {
    /// The node has no replica, or runs version 0.4.0 and cannot accept writes.
    Unfit,
    /// It runs version 0.4.0, which says nothing about its store.
    Fit,
    /// It runs a version before 0.4.0.
    Unknown,
    Health(Health),
}

/// Whether the body of a probe is that of a ping, which [`RaftServer`](super::RaftServer) answers.
pub fn is_ping(body: &[u8]) -> bool {
    body.starts_with(PING)
}

/// The response to a ping.
pub(super) fn answer(ping: Bytes, health: Health) -> Bytes {
    let waits = Duration::from_millis(health.log_wait_ms.into()) >= SLOW_SYNC.get();
    match &*ping {
        HEALTH => codec::encode(&health),
        PING if waits || health.is_full => Bytes::from_static(UNFIT),
        PING => Bytes::from_static(FIT),
        _ => ping,
    }
}

/// `None` if the node does not respond.
pub(super) async fn ping(peers: &PeerHandle, to: &PeerTarget, group: GroupId, deadline: Monotonic) -> Option<Pong> {
    let call = |body| peers.call(to, Lane::Control, group, FrameKind::Probe, Bytes::from_static(body), deadline);
    let mut response = call(HEALTH).await;
    if matches!(response.as_deref(), Ok(HEALTH)) {
        response = call(PING).await;
    }
    match response.as_deref() {
        Ok(FIT) => Some(Pong::Fit),
        Ok(UNFIT) | Err(PeerError::Remote(_)) => Some(Pong::Unfit),
        Ok(body) => Some(codec::decode(body).map_or(Pong::Unknown, Pong::Health)),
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
