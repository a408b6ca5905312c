//! One request and its response, with a deadline that follows progress.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::Monotonic;
use confman_core::host::{Clock, Connection, SendError, until};
use http::{Request, Response};

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Fewer bytes are no progress: the headers of a request, or a response that only trickles.
const PROGRESS_BYTES_MIN: u64 = 4096;

/// Returns `None` at the deadline. Time in which bytes have moved postpones it, and sets `has_progress`.
pub(super) async fn transfer(
    clock: &dyn Clock,
    connection: &mut dyn Connection,
    request: Request<Bytes>,
    mut deadline: Monotonic,
    has_progress: &AtomicBool,
) -> Option<Result<Response<Bytes>, SendError>> {
    let Some(counter) = connection.byte_counter() else {
        return until(clock, deadline, connection.send(request)).await;
    };
    let (mut counted, mut counted_at) = (counter.load(Ordering::Relaxed), clock.now());
    let mut response = connection.send(request);
    loop {
        if let Some(outcome) = until(clock, clock.now().after(CHECK_INTERVAL).min(deadline), &mut response).await {
            return Some(outcome);
        }
        let (bytes, now) = (counter.load(Ordering::Relaxed), clock.now());
        if bytes >= counted + PROGRESS_BYTES_MIN {
            deadline = deadline.after(now.since(counted_at));
            (counted, counted_at) = (bytes, now);
            has_progress.store(true, Ordering::Relaxed);
        }
        if now >= deadline {
            return None;
        }
    }
}
