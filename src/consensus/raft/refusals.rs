//! A full follower refuses committed entries until it has more space. So its leader does not keep sending them.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use openraft::AsyncRuntime;
use openraft::errors::{NetworkError, RPCError};

use super::network::{CallResult, Client};
use super::reserve::{REFUSAL, shortage_of};
use super::types::AppendResponse;

limits! {
    /// After this time the entries are sent in any case. The follower may have got a smaller reserve.
    RESEND_AFTER: Duration = Duration::from_secs(60);
}

#[derive(Clone, Copy)]
struct Shortage {
    at: Monotonic,
    free_bytes: u64,
}

/// Whether a follower has refused the last large append for lack of space. Appends overlap, so it has a lock.
#[derive(Default)]
pub(super) struct LastRefusal(Mutex<Option<Shortage>>);

impl LastRefusal {
    fn lock(&self) -> MutexGuard<'_, Option<Shortage>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

/// Sends a large append that begins with a committed entry, unless the follower would refuse it again.
pub(super) async fn append<R: AsyncRuntime>(client: &Client<R>, body: Bytes) -> CallResult<AppendResponse, R> {
    let shortage = || shortage_of(&client.host, &client.peers, &client.target, client.group);
    let last = client.last_refusal.lock().filter(|last| client.host.clock.now().since(last.at) < RESEND_AFTER.get());
    if let Some(last) = last
        && shortage().await.is_some_and(|free_bytes| free_bytes <= last.free_bytes)
    {
        return Err(NetworkError::from_string(REFUSAL).into());
    }
    let response = client.append(body).await;
    // Any error of the follower may be a refusal, so it is asked for its space.
    let free_bytes = if matches!(response, Err(RPCError::Network(_))) { shortage().await } else { None };
    *client.last_refusal.lock() = free_bytes.map(|free_bytes| Shortage { at: client.host.clock.now(), free_bytes });
    response
}
