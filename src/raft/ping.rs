//! Pings: they measure the round trips between all members, keep their links open for the next election, and tell a
//! leader in trouble whether others would do better.
//!
//! A ping is a probe with a body. Versions before 0.4.0 answer it like any probe.

use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;

use super::{RaftStatus, Standing};
use crate::base::limits::limits;
use crate::base::{GroupId, Monotonic};
use crate::host::Host;
use crate::log::Wal;
use crate::peer::{FrameKind, Lane, PeerError, PeerHandle, PeerTarget};

limits! {
    INTERVAL: Duration = Duration::from_secs(1);
    DEADLINE: Duration = Duration::from_secs(3);
    /// The size of a large ping and of its response: more than a jumbo frame.
    LARGE_BYTES: usize = 10_000;
    LARGE_DEADLINE: Duration = Duration::from_secs(1);
    /// A node is unfit while a write to its log has taken this long.
    DISK_WAIT_MAX: Duration = Duration::from_millis(200);
}

const PING: &[u8] = b"?";
const FIT: &[u8] = b"+";
const UNFIT: &[u8] = b"-";

/// Whether a replica could accept writes as the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fitness {
    Unfit,
    /// It runs an older version.
    Unknown,
    Fit,
}

/// Whether the body of a probe is that of a ping, which [`RaftServer`](super::RaftServer) answers.
pub(crate) fn is_ping(body: &[u8]) -> bool {
    body.starts_with(PING)
}

/// The response to a ping.
pub(super) fn answer(ping: Bytes, status: &RaftStatus, wal: &Wal, now: Monotonic) -> Bytes {
    if ping != PING {
        return ping;
    }
    let hangs = wal.busy_since().is_some_and(|since| now.since(since) >= DISK_WAIT_MAX.get());
    Bytes::from_static(if hangs || status.storage_full { UNFIT } else { FIT })
}

/// `None` if the node does not respond.
pub(super) async fn ping(peers: &PeerHandle, to: &PeerTarget, group: GroupId, deadline: Monotonic) -> Option<Fitness> {
    match peers.call(to, Lane::Control, group, FrameKind::Probe, Bytes::from_static(PING), deadline).await.as_deref() {
        Ok(FIT) => Some(Fitness::Fit),
        Ok(UNFIT) | Err(PeerError::Remote(_)) => Some(Fitness::Unfit),
        Ok(_) => Some(Fitness::Unknown),
        Err(_) => None,
    }
}

/// Whether large frames pass to a node and back.
pub(super) async fn large_frames_pass(host: &Host, peers: &PeerHandle, to: &PeerTarget) -> bool {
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

/// Pings the other members of group 0, for as long as the node runs.
pub(super) async fn run(host: Host, peers: PeerHandle, status: watch::Receiver<RaftStatus>) {
    let mut pings = FuturesUnordered::new();
    while status.has_changed().is_ok() {
        let next = host.clock.now().next_multiple(INTERVAL.get());
        host.until(next, pings.by_ref().count()).await;
        host.clock.sleep_until(next).await;
        let RaftStatus { node: own, members, standing, .. } = status.borrow().clone();
        for (&node, member) in members.iter().filter(|(node, _)| **node != own && standing == Standing::Member) {
            let (peers, to) = (&peers, PeerTarget { node, address: member.peer.clone() });
            let deadline = host.clock.now().after(DEADLINE.get());
            pings.push(async move { ping(peers, &to, GroupId::MAIN, deadline).await });
        }
    }
}
