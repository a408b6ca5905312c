//! Everything outside the process, as traits: clock, tasks, randomness, files, stores, peers.
//!
//! In production a node gets the real host (`real/`), and in the simulator a seeded one. The node cannot tell the
//! difference. Nothing above this module reads a clock, sleeps, spawns a task, opens a file or a socket, or draws
//! random numbers, except through a [`Host`].
//!
//! | trait | purpose |
//! |---|---|
//! | `Clock` | monotonic time, wall time, sleeping |
//! | `Spawn` | tasks; a panic in one stops the node |
//! | `Entropy` | independent random streams from one root |
//! | `Files`, `File` | reads, writes, syncs, renames; the doc comments define what survives a power loss |
//! | `Workers` | threads for work that waits for the store or takes long |
//! | `Stores`, `Store`, `StoreView` | ordered rows, atomic commits without sync, consistent views |
//! | `PeerNet`, `Link` | connections between nodes that deliver a frame completely or not at all |
//! | `Receivers` | HTTP requests to the receivers of hooks |
//! | `Lifeline` | stops the node |
//! | `Traces` | exports traces |
//! | `CacheFile` | the last good configuration of a client |
//! | `Transport`, `Connection` | HTTP for clients; an error says whether the request may have been sent |
//!
//! File operations take virtual time in the simulator, so a node can crash between a write and its sync.

pub mod contract;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "only tests use it")]
pub mod fake;

mod cache;
#[cfg(feature = "node")]
mod disk_work;
mod files;
mod net;
#[cfg(feature = "node")]
mod pace;
mod receivers;
mod store;
mod traces;
mod transport;
mod until;
mod visitor;
mod workers;

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

pub use cache::CacheFile;
#[cfg(feature = "node")]
pub use disk_work::DiskWork;
pub use files::{File, Files};
pub use net::{Link, LinkReceiver, LinkSender, PeerNet};
#[cfg(feature = "node")]
pub use pace::Pace;
use rand::rngs::StdRng;
pub use receivers::Receivers;
pub use store::{Batch, Direction, KeyRange, Row, Store, StoreError, StoreView, Stores};
pub use traces::{Span, SpanKind, Traces};
pub use transport::{ClientHost, Connection, InstanceName, SendError, Transport};
pub use until::until;
pub use visitor::{AnyVisitor, CertificateExpiry, CertificateNames, PartBytes, Visitor};
pub use workers::{Work, Workers};

use crate::base::{Monotonic, WallTime};

/// A boxed future that may move between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A stream of random numbers. Every stream of a node descends from one [`Entropy`].
pub type Rng = StdRng;

/// A stream that many tasks draw from. A draw takes less time than a message would, so it has a lock.
pub struct SharedRng(Mutex<Rng>);

impl SharedRng {
    pub fn new(rng: Rng) -> SharedRng {
        SharedRng(Mutex::new(rng))
    }

    pub fn lock(&self) -> MutexGuard<'_, Rng> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

/// Time as this node knows it.
pub trait Clock: Send + Sync {
    /// Elapsed time that never goes back.
    fn now(&self) -> Monotonic;
    /// The time of the wall clock. It may jump, and may differ from that of other nodes.
    fn wall(&self) -> WallTime;
    /// The time of this machine alone. Within a node, [`Clock::wall`] is corrected by the clocks of the other nodes.
    fn uncorrected_wall(&self) -> WallTime {
        self.wall()
    }

    /// Whether `wall` is so early only because the clocks of some voters are unknown: no majority is within the margin.
    fn is_held_back(&self, _margin: Duration) -> bool {
        false
    }
    /// Completes at `at` or soon after. Completes at once if `at` has passed.
    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()>;
}

/// Starts tasks. A task that panics stops the node ([`Host::fatal`]).
pub trait Spawn: Send + Sync {
    /// Starts `task` at once. `name` appears in logs and traces.
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle;
}

/// A running task. It continues if the handle is dropped.
pub struct TaskHandle(Box<dyn FnOnce() + Send + Sync>);

impl TaskHandle {
    /// A handle that ends its task by calling `abort`.
    pub fn new(abort: impl FnOnce() + Send + Sync + 'static) -> TaskHandle {
        TaskHandle(Box::new(abort))
    }

    /// Ends the task at its next await.
    pub fn abort(self) {
        (self.0)();
    }
}

/// The source of all randomness.
pub trait Entropy: Send + Sync {
    /// An independent stream. In a simulation the same seed and the same order of forks give the same streams.
    fn fork(&self, label: &'static str) -> Rng;
}

/// Stops the node after a fatal error: a broken invariant, a failed sync, a panic.
pub trait Lifeline: Send + Sync {
    /// Reports the reason and stops the node. This returns, so that the caller can clean up, but nothing that the
    /// caller does afterwards may be observable.
    fn fatal(&self, reason: &str);
}

/// Everything that a node needs from outside.
#[derive(Clone)]
pub struct Host {
    pub clock: Arc<dyn Clock>,
    pub spawn: Arc<dyn Spawn>,
    pub workers: Arc<dyn Workers>,
    pub entropy: Arc<dyn Entropy>,
    pub files: Arc<dyn Files>,
    pub stores: Arc<dyn Stores>,
    pub peers: Arc<dyn PeerNet>,
    pub lifeline: Arc<dyn Lifeline>,
}

impl Host {
    /// Starts a task.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) -> TaskHandle {
        self.spawn.spawn(name, Box::pin(task))
    }

    /// Sleeps for `by`.
    pub fn sleep(&self, by: Duration) -> BoxFuture<'static, ()> {
        self.clock.sleep_until(self.clock.now().after(by))
    }

    /// Runs `work` until `deadline`. Returns `None` if it has not completed by then.
    pub fn until<T>(
        &self,
        deadline: Monotonic,
        work: impl Future<Output = T> + Send,
    ) -> impl Future<Output = Option<T>> + Send {
        until(&*self.clock, deadline, work)
    }

    /// See [`Lifeline::fatal`].
    pub fn fatal(&self, reason: &str) {
        self.lifeline.fatal(reason);
    }
}
