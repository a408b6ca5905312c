//! Reads the clocks of the other members once a second. These pings also measure the round trips, and keep the links
//! open for the next election.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, WallTime};
use confman_core::host::Host;
use futures_util::StreamExt;
use futures_util::future::{pending, select};
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;

use super::{RaftStatus, Standing};
use crate::peer::{ClockReading, FrameKind, Lane, PeerHandle, PeerTarget};

limits! {
    INTERVAL: Duration = Duration::from_secs(1);
    DEADLINE: Duration = Duration::from_secs(3);
}

/// The body of the ping.
pub(super) const REQUEST: &[u8] = b"?t";

/// The response: the request, followed by the time of this machine.
pub(super) fn response(wall: WallTime) -> Bytes {
    [REQUEST, &wall.0.to_be_bytes()].concat().into()
}

fn time_in_response(body: &[u8]) -> Option<WallTime> {
    let time = body.strip_prefix(REQUEST)?.try_into().ok()?;
    Some(WallTime(u64::from_be_bytes(time)))
}

async fn read_clock(host: &Host, peers: &PeerHandle, to: &PeerTarget) -> Option<ClockReading> {
    let sent = host.clock.now();
    let deadline = sent.after(DEADLINE.get());
    let call = peers.call(to, Lane::Control, GroupId::MAIN, FrameKind::Probe, Bytes::from_static(REQUEST), deadline);
    let wall = time_in_response(&call.await.ok()?)?;
    let received = host.clock.now();
    // This process may have been paused. Such a reading would agree with too many clocks.
    (received <= deadline).then_some(ClockReading { wall, sent, received })
}

/// Follows the members of group 0, for as long as the node runs.
pub(super) async fn run(host: Host, peers: PeerHandle, mut status: watch::Receiver<RaftStatus>) {
    let (host, peers) = (&host, &peers);
    let clock = peers.clock();
    let mut pings = FuturesUnordered::new();
    let mut next = host.clock.now().next_multiple(INTERVAL.get());
    while status.has_changed().is_ok() {
        let RaftStatus { node: own, members, voters, standing, leader, .. } = status.borrow_and_update().clone();
        clock.set_voters(voters.iter().copied().collect(), |node| members.contains_key(node));
        let now = host.clock.now();
        // The first writes after a start wait for the readings.
        let is_urgent = leader.is_some() && !clock.is_known();
        if now >= next || is_urgent {
            next = now.next_multiple(INTERVAL.get());
            for (&node, member) in members.iter().filter(|(node, _)| **node != own && standing == Standing::Member) {
                let to = PeerTarget { node, address: member.peer.clone() };
                pings.push(async move {
                    if let Some(reading) = read_clock(host, peers, &to).await {
                        clock.record(node, reading);
                    }
                });
            }
        }
        let receive = async {
            pings.by_ref().count().await;
            pending::<()>().await;
        };
        host.until(next, select(pin!(receive), pin!(status.changed()))).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_response_has_the_time_after_the_request() {
        assert_eq!(response(WallTime(300)), &b"?t\0\0\0\0\0\0\x01\x2c"[..]);
        assert_eq!(time_in_response(&response(WallTime(300))), Some(WallTime(300)));
        assert_eq!(time_in_response(REQUEST), None);
    }
}
