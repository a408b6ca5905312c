use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::Body;
use axum::http::Response;
use bytes::Bytes;
use confman_core::config::HttpConfig;
use confman_core::host::{PartBytes, Visitor};
use futures_util::task::AtomicWaker;
use hyper::body::{Body as HttpBody, Frame, Incoming, SizeHint};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, Sleep};

use super::memory_budget::{Budget, Reservation};
use super::server_problem::{BODY_TIMEOUT, REQUEST_MEMORY_EXHAUSTED, ServerProblem};

/// Responses up to this size do not count for the memory limit of all responses.
const SMALL_RESPONSE_BYTES: usize = 64 << 10;

/// How much of a pending response a client must read within `http.bodyTimeout`.
const READ_BYTES_MIN: usize = 16 << 10;
/// The same for a long-lived response: slow watches could delay others.
const READ_BY_WATCH_BYTES_MIN: usize = 256 << 10;

/// How long a client may take for each stage.
#[derive(Clone, Copy)]
pub(super) struct Timeouts {
    pub header: Duration,
    pub idle: Duration,
    pub body: Duration,
}

impl Timeouts {
    pub fn new(config: &HttpConfig) -> Timeouts {
        Timeouts { header: config.header_timeout, idle: config.idle_timeout, body: config.body_timeout }
    }
}

/// What a connection is doing, and since when. The task that serves the connection uses it for timeouts and evictions.
pub(super) struct ConnectionState {
    timeouts: Timeouts,
    inner: Mutex<Inner>,
    /// The connection should be evicted.
    eviction_requested: AtomicBool,
    /// Wakes the task that serves the connection.
    waker: AtomicWaker,
    /// Limits the number of long-lived responses of all connections.
    long_lived: Arc<Semaphore>,
}

/// A connection that can be evicted, because it waits for its client. Smaller values are evicted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Evictable {
    pub reason: EvictionReason,
    pub since: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EvictionReason {
    /// The last response was sent.
    Finished,
    /// The client has not sent its first request in time.
    NoRequest,
    /// The connection has been idle for a long time.
    LongIdle,
    /// The client has stopped reading a response.
    Stalled,
    /// The connection is new. If it is evicted, the client still gets a response that says why.
    New,
    /// The connection is idle. Its client may be sending a request right now, and would not learn its outcome.
    Idle,
}

/// The time within which the first request normally arrives.
const FIRST_REQUEST_WITHIN: Duration = Duration::from_millis(500);
/// The time after which an idle connection counts as rarely used.
const LONG_IDLE_AFTER: Duration = Duration::from_secs(5);
/// The time without reading after which a response counts as stalled.
const STALLED_AFTER: Duration = Duration::from_secs(1);

struct Inner {
    stage: Stage,
    since: Instant,
    /// Whether it has received a request before.
    had_request: bool,
    /// Replaces the response of the router, because the request body could not be read completely.
    body_problem: Option<&'static ServerProblem>,
    /// The part of the request body that the router did not read.
    unread_body: Option<Incoming>,
    /// Memory for the part that the router has read, until the end of the request.
    request_memory: Option<Reservation>,
    /// The last response was sent.
    is_finished: bool,
    /// The current response is the last one, and the client is still sending its request.
    ignores_rest: bool,
    /// Set while the client reads nothing of a pending response: since when.
    stalled: Option<Instant>,
    /// Set while the client has to read more of a response: since when, and how much it has read since.
    slow_read: Option<(Instant, usize)>,
    /// Set during a long-lived response.
    long_lived: Option<OwnedSemaphorePermit>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// Receiving the headers of a request, or waiting for the first request.
    Header,
    /// From the end of the headers to the end of the response.
    Request,
    /// Between requests.
    Idle,
}

impl ConnectionState {
    pub fn new(timeouts: Timeouts, long_lived: Arc<Semaphore>) -> Arc<ConnectionState> {
        let inner = Inner {
            stage: Stage::Header,
            since: Instant::now(),
            had_request: false,
            body_problem: None,
            unread_body: None,
            request_memory: None,
            is_finished: false,
            ignores_rest: false,
            stalled: None,
            slow_read: None,
            long_lived: None,
        };
        let (inner, waker) = (Mutex::new(inner), AtomicWaker::new());
        Arc::new(ConnectionState { timeouts, inner, eviction_requested: AtomicBool::new(false), waker, long_lived })
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no code that holds this lock can panic")
    }

    pub fn enter(&self, stage: Stage) {
        let mut inner = self.inner();
        inner.stage = stage;
        inner.since = Instant::now();
        inner.had_request |= stage == Stage::Request;
        inner.request_memory = None;
        inner.long_lived = None;
    }

    /// Why the connection can be evicted. `None` if it is busy.
    pub fn evictable(&self) -> Option<Evictable> {
        let inner = self.inner();
        if let Some(since) = inner.stalled.filter(|_| !inner.is_finished) {
            return (since.elapsed() > STALLED_AFTER).then_some(Evictable { reason: EvictionReason::Stalled, since });
        }
        let elapsed = inner.since.elapsed();
        let reason = match inner.had_request {
            _ if inner.is_finished => EvictionReason::Finished,
            true if elapsed > LONG_IDLE_AFTER => EvictionReason::LongIdle,
            true => EvictionReason::Idle,
            false if elapsed > FIRST_REQUEST_WITHIN => EvictionReason::NoRequest,
            false => EvictionReason::New,
        };
        (inner.stage != Stage::Request).then_some(Evictable { reason, since: inner.since })
    }

    /// Requests the eviction of the connection. It is cancelled if the connection becomes busy before that.
    pub fn request_eviction(&self) {
        self.eviction_requested.store(true, Ordering::Release);
        self.waker.wake();
    }

    #[cfg(test)]
    pub fn is_eviction_requested(&self) -> bool {
        self.eviction_requested.load(Ordering::Acquire)
    }

    /// Completes when an eviction was requested. Returns why the connection can be evicted, or `None` if it is busy
    /// again.
    pub fn poll_eviction(&self, cx: &mut Context<'_>) -> Poll<Option<Evictable>> {
        self.waker.register(cx.waker());
        if !self.eviction_requested.swap(false, Ordering::AcqRel) {
            return Poll::Pending;
        }
        Poll::Ready(self.evictable())
    }

    pub fn stage(&self) -> Stage {
        self.inner().stage
    }

    /// Whether the client still has to read sent data.
    pub fn has_unread_output(&self) -> bool {
        self.inner().slow_read.is_some()
    }

    /// Whether the request ends when the client disconnects.
    pub fn ends_with_client(&self) -> bool {
        self.inner().long_lived.is_some()
    }

    /// Records that the client has to read more, or how much data it has taken.
    pub fn wrote(&self, outcome: &Poll<io::Result<usize>>) {
        let mut inner = self.inner();
        match outcome {
            Poll::Pending => {
                let since = *inner.stalled.get_or_insert_with(Instant::now);
                inner.slow_read.get_or_insert((since, 0));
            }
            Poll::Ready(written) => {
                inner.stalled = None;
                let written = written.as_ref().copied().unwrap_or_default();
                // hyper drops the body of a response, which ends the request, before it has sent all of it.
                if written > 0 && inner.stage == Stage::Idle {
                    inner.since = Instant::now();
                }
                let bytes_min = if inner.long_lived.is_some() { READ_BY_WATCH_BYTES_MIN } else { READ_BYTES_MIN };
                // After the client has read enough, a new interval starts.
                inner.slow_read =
                    inner.slow_read.map(|(since, read)| (since, read + written)).filter(|(_, read)| *read < bytes_min);
            }
        }
    }

    /// Records that the client has taken all data.
    pub fn wrote_all(&self) {
        self.inner().slow_read = None;
    }

    /// When the connection times out if nothing happens until then.
    pub fn deadline(&self) -> Option<Instant> {
        let inner = self.inner();
        let stage_deadline = match inner.stage {
            Stage::Header => inner.since.checked_add(self.timeouts.header),
            // The client is still reading the last response.
            Stage::Idle if inner.slow_read.is_some() => None,
            Stage::Idle => inner.since.checked_add(self.timeouts.idle),
            Stage::Request => None,
        };
        let read_deadline = inner.slow_read.and_then(|(since, _)| since.checked_add(self.timeouts.body));
        stage_deadline.into_iter().chain(read_deadline).min()
    }

    /// To be called after the headers of a request. The request ends when the body from
    /// [`ConnectionState::response_body`] is dropped.
    pub fn start_request(self: &Arc<Self>, body: Incoming, budget: &Budget) -> Body {
        self.enter(Stage::Request);
        let mut inner = self.inner();
        inner.body_problem = None;
        inner.unread_body = None;
        drop(inner);
        if body.is_end_stream() {
            return Body::empty();
        }
        let deadline = Instant::now().checked_add(self.timeouts.body);
        self.inner().request_memory = Some(budget.reserve_nothing());
        Body::new(RequestBody { body: Some(body), deadline, sleep: None, state: self.clone() })
    }

    /// Reserves memory for more of the request body. Returns false if all request bodies together need too much.
    fn reserve_for_request(&self, bytes: usize) -> bool {
        self.inner().request_memory.as_mut().is_none_or(|memory| memory.grow(bytes))
    }

    /// The problem that replaces the response, if the request body could not be read completely.
    pub fn body_problem(&self) -> Option<&'static ServerProblem> {
        self.inner().body_problem
    }

    /// Takes the part of the request body that the router did not read.
    pub fn unread_body(&self) -> Option<Incoming> {
        self.inner().unread_body.take()
    }

    /// To be called after the last response. The connection stays open only until the client has read it.
    pub fn finish(&self) {
        self.enter(Stage::Idle);
        self.inner().is_finished = true;
    }

    /// The rest of the request will not be read.
    pub fn ignore_rest_of_request(&self) {
        self.inner().ignores_rest = true;
    }

    pub fn ignores_rest_of_request(&self) -> bool {
        self.inner().ignores_rest
    }

    /// Wraps the body of a response. `reservation` is the memory for its unsent part.
    pub fn response_body(self: &Arc<Self>, body: Body, reservation: Option<Reservation>) -> ResponseBody {
        ResponseBody { body, reservation: reservation.map(Arc::new), state: self.clone() }
    }
}

impl Visitor for ConnectionState {
    fn stay(&self) -> bool {
        let slot = self.long_lived.clone().try_acquire_owned().ok();
        let granted = slot.is_some();
        self.inner().long_lived = slot;
        granted
    }
}

/// Reserves memory for the body of a response. `None` if the budget is exceeded; `Some(None)` if the body is small.
pub(super) fn reserve_for(response: &Response<Body>, budget: &Budget) -> Option<Option<Reservation>> {
    let part = response.extensions().get().map_or(0, |PartBytes(bytes)| *bytes);
    let bytes = response.size_hint().exact().map_or(part, |bytes| usize::try_from(bytes).unwrap_or(usize::MAX));
    if bytes <= SMALL_RESPONSE_BYTES {
        return Some(None);
    }
    let mut reservation = budget.reserve_nothing();
    reservation.grow(bytes).then_some(Some(reservation))
}

/// The body of a request. Reading it fails after a timeout, or if all request bodies together need too much memory.
struct RequestBody {
    /// `None` after its end.
    body: Option<Incoming>,
    deadline: Option<Instant>,
    /// Created only when the body is not there yet: most arrive together with the headers.
    sleep: Option<Pin<Box<Sleep>>>,
    state: Arc<ConnectionState>,
}

impl RequestBody {
    fn fail(&self, problem: &'static ServerProblem) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.state.inner().body_problem = Some(problem);
        Poll::Ready(Some(Err(axum::Error::new(io::Error::other(problem.detail)))))
    }
}

impl HttpBody for RequestBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = &mut *self;
        let Some(body) = &mut this.body else { return Poll::Ready(None) };
        if let Poll::Ready(frame) = Pin::new(body).poll_frame(cx) {
            if let Some(Ok(frame)) = &frame
                && let Some(data) = frame.data_ref()
                && !this.state.reserve_for_request(data.len())
            {
                return this.fail(&REQUEST_MEMORY_EXHAUSTED);
            }
            if frame.is_none() {
                // `Incoming::is_end_stream` is never true for a chunked body.
                this.body = None;
            }
            return Poll::Ready(frame.map(|frame| frame.map_err(axum::Error::new)));
        }
        let Some(deadline) = this.deadline else { return Poll::Pending };
        let sleep = this.sleep.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(deadline)));
        ready!(sleep.as_mut().poll(cx));
        this.fail(&BODY_TIMEOUT)
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(Incoming::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.body.as_ref().map_or_else(SizeHint::default, Incoming::size_hint)
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.state.inner().unread_body = self.body.take().filter(|body| !body.is_end_stream());
    }
}

/// The body of a response. hyper drops it after it has read all of it, which ends the request.
pub(super) struct ResponseBody {
    body: Body,
    reservation: Option<Arc<Reservation>>,
    state: Arc<ConnectionState>,
}

/// A part of a response that keeps its memory reserved until it was sent.
struct Counted {
    bytes: Bytes,
    _reservation: Arc<Reservation>,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl HttpBody for ResponseBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        let Some(reservation) = &self.reservation else { return Poll::Ready(frame) };
        // A later part of a list may be larger than the first one.
        let bytes = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref()).map_or(0, Bytes::len);
        let Some(reservation) = reservation.at_least(bytes) else {
            return Poll::Ready(Some(Err(axum::Error::new(io::Error::from(io::ErrorKind::OutOfMemory)))));
        };
        // hyper drops the data of a frame after it was sent, but the body much earlier.
        let counted = |bytes| Bytes::from_owner(Counted { bytes, _reservation: reservation });
        Poll::Ready(frame.map(|frame| frame.map(|frame| frame.map_data(counted))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        self.state.enter(Stage::Idle);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(timeout: Duration) -> Arc<ConnectionState> {
        let timeouts = Timeouts { header: timeout * 9, idle: timeout * 9, body: timeout };
        let state = ConnectionState::new(timeouts, Arc::new(Semaphore::new(1)));
        state.enter(Stage::Request);
        state
    }

    #[tokio::test]
    async fn a_client_that_reads_too_slowly_times_out() {
        let state = state(Duration::from_secs(10));
        assert_eq!(state.deadline(), None);
        let started_at = Instant::now();
        state.wrote(&Poll::Pending);
        let deadline = state.deadline().expect("data is pending");
        assert!(deadline >= started_at + Duration::from_secs(10));
        for _ in 0..3 {
            state.wrote(&Poll::Ready(Ok(5000)));
            state.wrote(&Poll::Pending);
            assert_eq!(state.deadline(), Some(deadline));
        }
        // It has read enough: a new interval starts with the next pending data.
        state.wrote(&Poll::Ready(Ok(5000)));
        assert_eq!(state.deadline(), None);
        // The same applies when there is no more pending data.
        state.wrote(&Poll::Pending);
        assert!(state.has_unread_output());
        state.wrote_all();
        assert!(state.deadline().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_idle_after_its_client_has_read_the_response() {
        let state = state(Duration::from_secs(10));
        state.enter(Stage::Idle);
        for _ in 0..20 {
            state.wrote(&Poll::Pending);
            assert_eq!(state.deadline(), Some(Instant::now() + Duration::from_secs(10)));
            tokio::time::advance(Duration::from_secs(9)).await;
            state.wrote(&Poll::Ready(Ok(READ_BYTES_MIN)));
        }
        assert_eq!(state.deadline(), Some(Instant::now() + Duration::from_secs(90)));
    }

    #[tokio::test]
    async fn the_slot_of_a_long_lived_response_is_released_at_its_end() {
        let one = state(Duration::from_secs(1));
        let other = ConnectionState::new(one.timeouts, one.long_lived.clone());
        assert!(!one.ends_with_client() && one.stay() && one.ends_with_client());
        assert!(!other.stay() && !other.ends_with_client());
        one.enter(Stage::Idle);
        assert!(!one.ends_with_client() && other.stay());
    }

    #[tokio::test]
    async fn the_parts_of_a_response_count_against_the_budget() {
        use http_body_util::BodyExt;

        let (part, budget) = (SMALL_RESPONSE_BYTES + 1, Budget::new(4 * SMALL_RESPONSE_BYTES));
        let parts = [part, 2 * part, 4 * part].map(|bytes| io::Result::Ok(vec![0; bytes]));
        let mut response = Response::new(Body::from_stream(futures_util::stream::iter(parts)));
        response.extensions_mut().insert(PartBytes(part));
        let reservation = reserve_for(&response, &budget).unwrap();
        let mut body = state(Duration::from_secs(1)).response_body(response.into_body(), reservation);
        for fits in [true, true, false] {
            assert_eq!(body.frame().await.unwrap().is_ok(), fits);
        }
    }
}
