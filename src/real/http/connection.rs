use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CONNECTION, EXPECT, HOST};
use axum::http::{HeaderValue, Method, Request, Response, Version};
use confman_core::base::WallTime;
use confman_core::config::HttpConfig;
use confman_core::host::{AnyVisitor, CertificateExpiry, CertificateNames};
use futures_util::FutureExt;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, watch};
use tokio::time::Sleep;
use tower::Service;

use super::connection_state::{ConnectionState, Evictable, EvictionReason, ResponseBody, Stage, Timeouts, reserve_for};
use super::connection_table::{ConnectionTable, TableEntry};
use super::memory_budget::Budget;
use super::refusal;
use super::server_problem::{
    self, HEADER_TIMEOUT, HEADER_TOO_LARGE, INVALID_HOST_HEADER, MALFORMED_REQUEST, RESPONSE_MEMORY_EXHAUSTED,
    ServerProblem, TLS_REQUIRED, TOO_MANY_CONNECTIONS,
};
use super::socket::{MeasuredStream, Socket, Stream};
use crate::tls::{PortTls, begins_with_tls, end_of_chain, names_of};

/// Maximum size of the request line and the headers. Longer ones get 431.
const HEADER_BYTES_MAX: usize = 32 << 10;
/// Maximum size of the buffers of a connection, in each direction.
const BUFFER_BYTES_MAX: usize = 64 << 10;

/// Memory limit for all request bodies: enough for 32 of maximum size.
const BODIES_BYTES_MAX: usize = 256 << 20;
/// Memory limit for all responses that clients have not read yet. Further reads are refused.
const RESPONSES_BYTES_MAX: usize = 256 << 20;
/// If less than this of a request body was not read, it is discarded, and the connection can be reused.
const DISCARDED_BODY_BYTES_MAX: usize = 64 << 10;
/// How long to wait for the rest of such a body.
const DISCARDED_BODY_TIMEOUT: Duration = Duration::from_millis(100);

/// The phases of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd)]
pub(super) enum Phase {
    Running,
    /// Running requests may finish.
    Stopping,
    Stopped,
}

/// What all connections share.
#[derive(Clone)]
pub(super) struct Connections<S> {
    service: S,
    timeouts: Timeouts,
    pub table: Arc<ConnectionTable>,
    request_budget: Budget,
    response_budget: Budget,
    long_lived: Arc<Semaphore>,
    phase: watch::Receiver<Phase>,
    hyper: http1::Builder,
    pub tls: Option<PortTls>,
}

/// A connection that is ready for requests.
struct Opened {
    stream: Box<dyn Stream>,
    /// The certificate of the client, if it has sent one.
    certificate: Option<(CertificateNames, CertificateExpiry)>,
}

impl<S> Connections<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future: Send>,
    S: Clone + Send + Sync + 'static,
{
    pub fn new(service: S, config: &HttpConfig, tls: Option<PortTls>, phase: watch::Receiver<Phase>) -> Connections<S> {
        let mut hyper = http1::Builder::new();
        // The timeout of hyper does not distinguish between receiving headers and being idle; `ConnectionState` does.
        // `half_close`: a client that has closed its sending side still gets the response.
        hyper
            .header_read_timeout(None)
            .half_close(true)
            .max_header_size(HEADER_BYTES_MAX)
            .max_buf_size(BUFFER_BYTES_MAX);
        let (request_budget, response_budget) = (Budget::new(BODIES_BYTES_MAX), Budget::new(RESPONSES_BYTES_MAX));
        // The remaining connections are reserved for short requests.
        let long_lived = Arc::new(Semaphore::new((config.connections_max * 9).div_ceil(10)));
        let (timeouts, table) = (Timeouts::new(config), Arc::default());
        Connections { service, timeouts, table, request_budget, response_budget, long_lived, phase, hyper, tls }
    }

    /// Serves one connection until it ends. It is added to the table immediately, not only when its task runs first.
    pub fn serve(self, stream: TcpStream) -> impl Future<Output = ()> + Send {
        let state = ConnectionState::new(self.timeouts, self.long_lived.clone());
        let entry = self.table.add(&state);
        self.run(stream, state, entry)
    }

    async fn run(self, stream: TcpStream, state: Arc<ConnectionState>, entry: TableEntry) {
        // Boxed, so that a connection does not keep the memory for a handshake.
        let opened = Box::pin(self.open(stream, &state, &entry)).await;
        let Some(Opened { stream, certificate }) = opened else { return };
        let handler = Arc::new(RequestHandler {
            service: self.service,
            state: state.clone(),
            certificate,
            request_budget: self.request_budget,
            response_budget: self.response_budget,
        });
        let service = service_fn(move |request| handler.clone().handle(request));
        let socket = Socket::new(stream, state.clone());
        let stream = socket.shared();
        let mut connection = self.hyper.serve_connection(TokioIo::new(socket), service);
        let mut deadline = Deadline { state: &state, sleep: None };
        let mut current = Phase::Running;
        let mut next_phase = Box::pin(phase_after(self.phase.clone(), current));
        let mut is_listening = false;
        let end = std::future::poll_fn(|cx| {
            // Each poll of the phase takes a lock that all connections share.
            let must_poll = !std::mem::replace(&mut is_listening, true) || self.phase.has_changed().unwrap_or(true);
            while must_poll && let Poll::Ready(phase) = next_phase.as_mut().poll(cx) {
                if phase == Phase::Stopped {
                    return Poll::Ready(End::ShutDown);
                }
                Pin::new(&mut connection).graceful_shutdown();
                current = phase;
                next_phase.set(phase_after(self.phase.clone(), current));
            }
            if let Poll::Ready(outcome) = Pin::new(&mut connection).poll(cx) {
                return Poll::Ready(End::Completed(outcome));
            }
            if state.ends_with_client() && stream.has_disconnected(cx) {
                return Poll::Ready(End::ClientGone);
            }
            if let Poll::Ready(evictable) = entry.poll_eviction(cx) {
                return Poll::Ready(End::Evicted(evictable));
            }
            deadline.poll(cx).map(|()| End::TimedOut)
        })
        .await;
        match end {
            End::Completed(Ok(())) if state.ignores_rest_of_request() => {
                let stream = connection.into_parts().io.into_inner().release();
                unless_evicted(&state, &entry, refusal::linger(stream)).await;
            }
            End::Completed(Ok(())) => {}
            End::Completed(Err(error)) => {
                tracing::debug!(%error, "a client connection failed");
                if error.is_parse() {
                    let problem = if error.is_parse_too_large() { &HEADER_TOO_LARGE } else { &MALFORMED_REQUEST };
                    let stream = connection.into_parts().io.into_inner().release();
                    unless_evicted(&state, &entry, refusal::reject(stream, problem)).await;
                }
            }
            End::Evicted(evictable) => {
                tracing::debug!("a client connection was evicted");
                if matches!(evictable.reason, EvictionReason::NoRequest | EvictionReason::New) {
                    // Only before the first request: later, the client could take it for the response to its next
                    // request.
                    write_now(connection.into_parts().io.into_inner().release(), &TOO_MANY_CONNECTIONS);
                }
            }
            End::ClientGone => tracing::debug!("the client of a long-lived response has disconnected"),
            End::ShutDown => tracing::debug!("a client connection was closed by the shutdown"),
            End::TimedOut => {
                let stage = state.stage();
                tracing::debug!(?stage, "a client connection timed out");
                if stage == Stage::Header && !state.has_unread_output() {
                    write_now(connection.into_parts().io.into_inner().release(), &HEADER_TIMEOUT);
                }
            }
        }
    }
}

impl<S> Connections<S> {
    /// Performs the TLS handshake. `None` if it fails, takes too long, or the connection is evicted.
    async fn open(&self, stream: TcpStream, state: &Arc<ConnectionState>, entry: &TableEntry) -> Option<Opened> {
        let Some(tls) = &self.tls else { return Some(without_tls(stream, state)) };
        let mut deadline = Deadline { state, sleep: None };
        let mut shutdown = std::pin::pin!(phase_after(self.phase.clone(), Phase::Running));
        let mut opening = std::pin::pin!(open_with(tls, stream, state));
        let opened = std::future::poll_fn(|cx| {
            if shutdown.as_mut().poll(cx).is_ready() || entry.poll_eviction(cx).is_ready() {
                return Poll::Ready(None);
            }
            if let Poll::Ready(opened) = opening.as_mut().poll(cx) {
                return Poll::Ready(Some(opened));
            }
            deadline.poll(cx).map(|()| None)
        })
        .await;
        match opened {
            Some(Ok(Ok(opened))) => {
                // The headers have their own timeout.
                state.enter(Stage::Header);
                return Some(opened);
            }
            Some(Ok(Err(stream))) => unless_evicted(state, entry, refusal::reject(stream, &TLS_REQUIRED)).await,
            Some(Err(error)) => tracing::debug!(%error, "the TLS handshake with a client failed"),
            None => tracing::debug!("a client connection was closed before the end of its TLS handshake"),
        }
        None
    }
}

fn without_tls(stream: TcpStream, state: &Arc<ConnectionState>) -> Opened {
    Opened { stream: Box::new(MeasuredStream { stream, state: state.clone() }), certificate: None }
}

/// Returns the bare stream if the client does not use TLS, and has to.
async fn open_with(
    tls: &PortTls,
    stream: TcpStream,
    state: &Arc<ConnectionState>,
) -> std::io::Result<Result<Opened, TcpStream>> {
    if !begins_with_tls(&stream).await? {
        return Ok(if tls.is_required() { Err(stream) } else { Ok(without_tls(stream, state)) });
    }
    let stream = tls.accept(MeasuredStream { stream, state: state.clone() }).await?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| {
        let (names, end): (Arc<[String]>, _) = (names_of(chain.first()?).into(), end_of_chain(chain)?);
        tls.saw_client(names.clone(), end);
        // The last second is included (RFC 5280, section 4.1.2.5).
        let last_ms = u64::try_from(end.unix_timestamp()).ok()? * 1000 + 999;
        Some((CertificateNames(names), CertificateExpiry(WallTime(last_ms))))
    });
    Ok(Ok(Opened { stream: Box::new(stream), certificate }))
}

/// Sends a response as far as that is possible without waiting: the client is probably gone.
fn write_now(mut stream: impl AsyncWrite + Unpin, problem: &ServerProblem) {
    let bytes = problem.bytes();
    let writing = async {
        stream.write_all(&bytes).await?;
        stream.shutdown().await
    };
    let _ = writing.now_or_never();
}

enum End {
    Completed(hyper::Result<()>),
    Evicted(Evictable),
    TimedOut,
    /// The client of a long-lived response has disconnected.
    ClientGone,
    ShutDown,
}

/// Runs the last step of a connection, unless it is evicted.
async fn unless_evicted(state: &ConnectionState, entry: &TableEntry, last: impl Future<Output = ()>) {
    state.finish();
    let mut last = std::pin::pin!(last);
    std::future::poll_fn(|cx| match entry.poll_eviction(cx) {
        Poll::Ready(_) => Poll::Ready(()),
        Poll::Pending => last.as_mut().poll(cx),
    })
    .await;
}

/// Completes when the server is in a later phase than `current`.
async fn phase_after(mut phase: watch::Receiver<Phase>, current: Phase) -> Phase {
    // Without a sender, the server is gone.
    phase.wait_for(|phase| *phase > current).await.map_or(Phase::Stopped, |phase| *phase)
}

/// Completes when the connection times out.
struct Deadline<'a> {
    state: &'a ConnectionState,
    sleep: Option<Pin<Box<Sleep>>>,
}

impl Deadline<'_> {
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let Some(at) = self.state.deadline() else { return Poll::Pending };
            let sleep = self.sleep.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(at)));
            // A timer that is too early is not changed until it fires, because every request moves the deadline.
            if sleep.deadline() > at {
                sleep.as_mut().reset(at);
            }
            if sleep.as_mut().poll(cx).is_pending() {
                return Poll::Pending;
            }
            if sleep.deadline() >= at {
                return Poll::Ready(());
            }
            sleep.as_mut().reset(at);
        }
    }
}

/// Handles the requests of one connection.
struct RequestHandler<S> {
    service: S,
    state: Arc<ConnectionState>,
    certificate: Option<(CertificateNames, CertificateExpiry)>,
    request_budget: Budget,
    response_budget: Budget,
}

impl<S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone> RequestHandler<S> {
    async fn handle(self: Arc<Self>, request: Request<Incoming>) -> Result<Response<ResponseBody>, Infallible> {
        let (mut head, body) = request.into_parts();
        let uri = head.uri.clone();
        let own_response = |problem: &ServerProblem, id| problem.response(uri.path(), id).map(Body::from);
        let is_read = matches!(head.method, Method::GET | Method::HEAD);
        let expects_continue = head.headers.contains_key(EXPECT);
        let has_valid_host = head.version != Version::HTTP_11 || head.headers.get_all(HOST).iter().count() == 1;
        let body = self.state.start_request(body, &self.request_budget);
        let mut response = if has_valid_host {
            head.extensions.insert(AnyVisitor(self.state.clone()));
            if let Some((names, expiry)) = self.certificate.clone() {
                head.extensions.insert(names);
                head.extensions.insert(expiry);
            }
            self.service.clone().call(Request::from_parts(head, body)).await?
        } else {
            // Required by RFC 9112, section 3.2. hyper does not check it.
            drop(body);
            own_response(&INVALID_HOST_HEADER, None)
        };
        if let Some(problem) = self.state.body_problem() {
            response = own_response(problem, server_problem::request_id(response.headers()));
        }
        let reservation = match reserve_for(&response, &self.response_budget) {
            Some(reservation) => reservation,
            // The outcome of a write is always reported, also if the response is large.
            None if !is_read => None,
            None => {
                response = own_response(&RESPONSE_MEMORY_EXHAUSTED, server_problem::request_id(response.headers()));
                None
            }
        };
        if let Some(rest) = self.state.unread_body()
            && (expects_continue || !discard_body(rest).await)
        {
            // The unread rest of the body would be parsed as the next request.
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            self.state.ignore_rest_of_request();
        }
        Ok(response.map(|body| self.state.response_body(body, reservation)))
    }
}

/// Discards the rest of a request body, if it is small. Returns whether the end was reached.
async fn discard_body(mut body: Incoming) -> bool {
    let mut bytes = 0;
    let reading = async {
        while bytes <= DISCARDED_BODY_BYTES_MAX && body.size_hint().lower() <= DISCARDED_BODY_BYTES_MAX as u64 {
            match body.frame().await {
                None => return true,
                Some(Ok(frame)) => bytes += frame.data_ref().map_or(0, bytes::Bytes::len),
                Some(Err(_)) => return false,
            }
        }
        false
    };
    tokio::time::timeout(DISCARDED_BODY_TIMEOUT, reading).await.unwrap_or(false)
}
