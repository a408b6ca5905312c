use std::io::ErrorKind;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join;

use crate::host::{Host, Link};

const FRAME_BYTES_MAX: usize = 1 << 20;
/// An undisturbed host completes any operation within this time.
const SOON: Duration = Duration::from_secs(10);
/// More than a connection can buffer while the other side does not read.
const TOO_MUCH: usize = 64 << 20;

/// Checks [`PeerNet`](crate::host::PeerNet) and [`Link`] between two hosts. The far one is at `address`, and nothing
/// listens at `nowhere`.
pub async fn links(near: &Host, far: &Host, address: &str, nowhere: &str) {
    let pair = || async {
        let (out, back) = join(near.peers.connect(address), far.peers.accept()).await;
        (out.expect("connect"), back.expect("accept"))
    };
    let refused = within(near, near.peers.connect(nowhere)).await.expect("a refused connection fails soon");
    assert_eq!(refused.err().map(|error| error.kind()), Some(ErrorKind::ConnectionRefused), "nothing listens there");
    both_ways_at_once(pair().await).await;
    one_way_ends_before_the_other(pair().await).await;
    a_cancelled_read_loses_nothing(near, pair().await).await;
    a_side_that_does_not_read_blocks_the_sender(near, pair().await).await;
    a_closed_link_ends_both_ways(near, pair().await).await;
}

async fn within<T>(host: &Host, work: impl Future<Output = T> + Send) -> Option<T> {
    host.until(host.clock.now().after(SOON), work).await
}

fn frame(number: usize, bytes: usize) -> Bytes {
    Bytes::from(vec![number as u8; bytes])
}

async fn next(link: &mut Link) -> Option<Bytes> {
    link.receiver.recv(FRAME_BYTES_MAX).await.expect("recv")
}

/// Sends more than either side can buffer, so that each must read while it sends.
async fn both_ways_at_once((mut near, mut far): (Link, Link)) {
    let sizes = [0, 1, 5, 1 << 20, 3, 70_000, 0, 400_000];
    let frames: Vec<Bytes> = (0..80).map(|number| frame(number, sizes[number % sizes.len()])).collect();
    let all = |link: Link| {
        let (Link { mut sender, mut receiver, .. }, frames) = (link, &frames);
        async move {
            let send = async {
                for some in frames.chunks(7) {
                    sender.send(some.to_vec()).await.expect("send");
                }
                sender
            };
            let read = async {
                for frame in frames {
                    let read = receiver.recv(FRAME_BYTES_MAX).await.expect("recv");
                    assert_eq!(read.as_ref(), Some(frame), "frames arrive whole and in order");
                }
                receiver
            };
            let (sender, receiver) = join(send, read).await;
            Link { sender, receiver, remote: String::new() }
        }
    };
    (near, far) = join(all(near), all(far)).await;
    drop(near.sender);
    assert_eq!(next(&mut far).await, None, "the end comes after the last frame");
}

async fn one_way_ends_before_the_other((near, mut far): (Link, Link)) {
    let Link { mut sender, mut receiver, .. } = near;
    sender.send(vec![frame(1, 10)]).await.expect("send");
    drop(sender);
    assert_eq!(next(&mut far).await, Some(frame(1, 10)), "what was sent before the end arrives");
    assert_eq!(next(&mut far).await, None, "a half that is dropped ends its direction");
    assert_eq!(next(&mut far).await, None, "it stays ended");
    for number in 2..5 {
        far.sender.send(vec![frame(number, 10)]).await.expect("the other direction still works");
        let read = receiver.recv(FRAME_BYTES_MAX).await.expect("recv");
        assert_eq!(read, Some(frame(number, 10)), "the other direction still works");
    }
}

async fn a_cancelled_read_loses_nothing(host: &Host, (mut near, mut far): (Link, Link)) {
    for number in 0..20 {
        let soon = host.clock.now().after(Duration::from_millis(1));
        let nothing = host.until(soon, far.receiver.recv(FRAME_BYTES_MAX)).await;
        assert!(nothing.is_none(), "nothing was sent");
        near.sender.send(vec![frame(number, 100_000)]).await.expect("send");
        // The read is cancelled at any moment of the arrival, possibly in the middle of the frame.
        let soon = host.clock.now().after(Duration::from_micros(number as u64 * 20));
        let read = match host.until(soon, far.receiver.recv(FRAME_BYTES_MAX)).await {
            Some(read) => read.expect("recv"),
            None => next(&mut far).await,
        };
        assert_eq!(read, Some(frame(number, 100_000)), "the next read returns the complete frame");
    }
}

async fn a_side_that_does_not_read_blocks_the_sender(host: &Host, (mut near, far): (Link, Link)) {
    let chunk = frame(7, FRAME_BYTES_MAX);
    let all = async {
        for _ in 0..TOO_MUCH / FRAME_BYTES_MAX {
            near.sender.send(vec![chunk.clone()]).await.expect("send");
        }
    };
    let soon = host.clock.now().after(Duration::from_millis(500));
    assert!(host.until(soon, all).await.is_none(), "64 MiB are not sent if the other side does not read");
    let error = near.sender.send(vec![frame(8, 1)]).await.expect_err("a cancelled send ends the link");
    assert_eq!(error.kind(), ErrorKind::BrokenPipe);
    drop(far);
}

async fn a_closed_link_ends_both_ways(host: &Host, (mut near, far): (Link, Link)) {
    drop(far);
    assert!(matches!(near.receiver.recv(FRAME_BYTES_MAX).await, Ok(None) | Err(_)), "the other side is gone");
    let sends = async { while near.sender.send(vec![frame(1, 1000)]).await.is_ok() {} };
    assert!(within(host, sends).await.is_some(), "a send on a closed link fails");
}
