//! The REST server: HTTP/1.1 with hyper, with limits so that no client can use up the resources of others.
//!
//! A client has `header_timeout` for the TLS handshake, the same time again to send the headers of a request, and
//! `body_timeout` for its body. A connection may be idle for `idle_timeout`, and must read part of a response every
//! `body_timeout`. There are at most `connections_max` connections. If a new client connects, the connection that has
//! been idle the longest is evicted; if none is idle, the new client gets `overloaded`. The memory for all request
//! bodies together is limited, and so is that for all responses. How long a request may take after it was read is up to
//! the API.
//!
//! | file | contents |
//! |---|---|
//! | here | accepts connections, and shuts down |
//! | `connection.rs` | serves one connection |
//! | `connection_state.rs` | what a connection is doing, and its deadlines |
//! | `socket.rs` | what hyper reads from and writes to |
//! | `connection_table.rs` | all connections, and which of them to evict |
//! | `memory_budget.rs` | the memory limits |
//! | `server_problem.rs` | the problems that the server reports itself |
//! | `refusal.rs` | closes connections so that the client can read the response |
//! | `watchdog.rs` | notices when clients cannot connect |

mod connection;
mod connection_state;
mod connection_table;
mod memory_budget;
mod refusal;
mod server_problem;
mod socket;
mod watchdog;

use std::convert::Infallible;
use std::future::Future;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, Response};
use confman_core::config::HttpConfig;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tower::Service;

use self::connection::{Connections, Phase};
use self::connection_table::ConnectionTable;
pub use self::watchdog::Watchdog;
use super::listen::{ACCEPT_PAUSE, one_connection_failed};
use super::sockets::tune;
use super::tls::PortTls;

/// How long running requests may take after a shutdown has started.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
/// After this time without data, TCP keep-alive checks whether the client is still there.
const KEEPALIVE_AFTER: Duration = Duration::from_secs(30);
/// How long a new connection waits until another one is evicted.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of refused clients that get a response at the same time. Further ones are disconnected without a
/// response.
const REFUSALS_MAX: usize = 64;

/// Serves `service`, like a router of axum, on `listener` until `shutdown` completes. Then accepts no more connections,
/// waits up to 10 s for running requests, and returns. `service` is always ready. `tls` is opened from `config.tls`.
/// `watchdog` is told what it accepts.
pub async fn serve_http<S>(
    listener: TcpListener,
    service: S,
    config: &HttpConfig,
    tls: Option<PortTls>,
    watchdog: &Watchdog,
    shutdown: impl Future<Output = ()>,
) where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future: Send>,
    S: Clone + Send + Sync + 'static,
{
    let (phase, _) = watch::channel(Phase::Running);
    // Every connection has a sender. When all senders are dropped, all connections are closed.
    let (open, mut all_closed) = mpsc::channel::<()>(1);
    let connections = Connections::new(service, config, tls, phase.subscribe());
    let slots = Arc::new(Semaphore::new(config.connections_max));
    let refusals = Arc::new(Semaphore::new(REFUSALS_MAX));
    let mut shutdown = pin!(shutdown);
    while let Some((stream, remote)) = accept(&listener, &connections.table, watchdog, shutdown.as_mut()).await {
        let watchdog = watchdog.clone();
        if watchdog.is_probe(remote) {
            tokio::spawn(async move { watchdog.note_connection() });
            continue;
        }
        if let Err(error) = tune(&stream, KEEPALIVE_AFTER) {
            tracing::debug!(%error, "a new client connection failed");
            continue;
        }
        let (connections, open) = (connections.clone(), open.clone());
        let slot = match slots.clone().try_acquire_owned() {
            Ok(slot) => Some(slot),
            Err(_) => {
                tokio::time::timeout(EVICTION_TIMEOUT, evict_one(&slots, &connections.table)).await.ok().flatten()
            }
        };
        if let Some(slot) = slot {
            let served = connections.serve(stream);
            tokio::spawn(async move {
                watchdog.note_connection();
                served.await;
                drop((slot, open));
            });
        } else if let Ok(slot) = refusals.clone().try_acquire_owned() {
            tokio::spawn(async move {
                watchdog.note_connection();
                refusal::refuse(stream, connections.tls).await;
                drop((slot, open));
            });
        }
    }
    // The listener is closed first, so that new clients fail at once and use another node.
    drop((listener, open));
    phase.send_replace(Phase::Stopping);
    if tokio::time::timeout(SHUTDOWN_TIMEOUT, all_closed.recv()).await.is_err() {
        let seconds = SHUTDOWN_TIMEOUT.as_secs();
        tracing::warn!("closing connections whose requests are still running {seconds} s after the shutdown started");
        phase.send_replace(Phase::Stopped);
        let _ = all_closed.recv().await;
    }
}

/// Evicts a connection, and returns its slot. `None` if all connections are busy.
async fn evict_one(slots: &Arc<Semaphore>, table: &ConnectionTable) -> Option<OwnedSemaphorePermit> {
    let mut slot = pin!(slots.clone().acquire_owned());
    while table.request_eviction() {
        let mut cancelled = pin!(table.eviction_cancelled());
        let free = std::future::poll_fn(|cx| match slot.as_mut().poll(cx) {
            Poll::Ready(slot) => Poll::Ready(slot.ok()),
            Poll::Pending => cancelled.as_mut().poll(cx).map(|()| None),
        });
        if let Some(slot) = free.await {
            return Some(slot);
        }
    }
    None
}

/// The next connection; `None` once `shutdown` completes.
async fn accept(
    listener: &TcpListener,
    table: &ConnectionTable,
    watchdog: &Watchdog,
    mut shutdown: std::pin::Pin<&mut impl Future<Output = ()>>,
) -> Option<(TcpStream, SocketAddr)> {
    let mut is_reported = false;
    loop {
        let accepted = std::future::poll_fn(|cx| match shutdown.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(None),
            Poll::Pending => listener.poll_accept(cx).map(Some),
        });
        match accepted.await? {
            Ok(accepted) => return Some(accepted),
            Err(error) if one_connection_failed(&error) => {}
            Err(error) => {
                // An idle connection must not keep a descriptor that the log or a new client needs.
                if watchdog.note_error(&error) {
                    table.request_eviction();
                }
                if !std::mem::replace(&mut is_reported, true) {
                    tracing::warn!(%error, "cannot accept connections from clients; retrying");
                }
                let mut pause = pin!(tokio::time::sleep(ACCEPT_PAUSE));
                let paused = std::future::poll_fn(|cx| match shutdown.as_mut().poll(cx) {
                    Poll::Ready(()) => Poll::Ready(None),
                    Poll::Pending => pause.as_mut().poll(cx).map(Some),
                });
                paused.await?;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::connection_state::{ConnectionState, Stage, Timeouts};
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn if_an_eviction_is_cancelled_another_connection_is_evicted() {
        let timeout = Duration::from_secs(10);
        let table = Arc::new(ConnectionTable::default());
        let slots = Arc::new(Semaphore::new(2));
        let connection = || {
            let timeouts = Timeouts { header: timeout, idle: timeout, body: timeout };
            let state = ConnectionState::new(timeouts, slots.clone());
            (table.add(&state), state, slots.clone().try_acquire_owned().expect("a free slot"))
        };
        let (first, second) = (connection(), connection());
        let begun = tokio::time::Instant::now();
        let mut evicted = pin!(evict_one(&slots, &table));
        assert!(futures_util::poll!(&mut evicted).is_pending());
        first.1.enter(Stage::Request);
        assert!(futures_util::poll!(poll_fn(|cx| first.0.poll_eviction(cx))).is_pending(), "the eviction is cancelled");
        assert!(futures_util::poll!(&mut evicted).is_pending());
        poll_fn(|cx| second.0.poll_eviction(cx)).await;
        drop(second);
        let slot = evicted.await;
        assert!(slot.is_some());
        assert_eq!(begun.elapsed(), Duration::ZERO, "without waiting");
        // The first connection is busy.
        assert!(evict_one(&slots, &table).await.is_none());
    }
}
