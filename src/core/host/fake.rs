//! A host in memory for unit tests. It uses tokio's tasks and its time, which the test can pause. Its files lose data
//! in a power loss like a real disk, and its stores lose commits like a real engine. Peers are unreachable.

mod counting;
mod files;
mod stores;

use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub use counting::{CountingView, Reads};
pub use files::{FakeFiles, SECTOR};
use futures_util::FutureExt;
use rand::SeedableRng;
pub use stores::FakeStores;

use super::{BoxFuture, Clock, Entropy, Host, Lifeline, Link, PeerNet, Rng, Spawn, TaskHandle, Work, Workers};
use crate::base::{Monotonic, WallTime};

/// A host whose files, stores, clock and lifeline are accessible to the test.
pub struct FakeHost {
    pub host: Host,
    pub files: Arc<FakeFiles>,
    pub stores: Arc<FakeStores>,
    pub clock: Arc<FakeClock>,
    pub lifeline: Arc<FakeLifeline>,
    tasks: Arc<FakeSpawn>,
}

/// Creates a host. Must be called within a tokio runtime.
pub fn host() -> FakeHost {
    bundle(Arc::new(FakeFiles::new()), Arc::new(FakeStores::new()))
}

impl FakeHost {
    /// The same host with other random numbers, for several hosts that talk to each other.
    pub fn seeded(mut self, seed: u64) -> FakeHost {
        self.host.entropy = Arc::new(FakeEntropy(seed));
        self
    }

    /// Ends all tasks and invalidates all open files. `rng` decides which unsynced data survives.
    pub fn power_loss(&self, rng: &mut Rng) -> FakeHost {
        self.tasks.abort_all();
        bundle(self.files.power_loss(rng), self.stores.power_loss(rng))
    }

    /// Ends all tasks and invalidates all open files, as if the process was killed. Everything that was written
    /// survives.
    pub fn kill(&self) -> FakeHost {
        self.tasks.abort_all();
        bundle(self.files.kill(), self.stores.clone())
    }

    /// The reason of a fatal error, if there was one.
    pub fn fatal_reason(&self) -> Option<String> {
        self.lifeline.reason()
    }
}

fn bundle(files: Arc<FakeFiles>, stores: Arc<FakeStores>) -> FakeHost {
    let clock = Arc::new(FakeClock::new());
    let lifeline = Arc::new(FakeLifeline::default());
    let tasks = Arc::new(FakeSpawn { lifeline: lifeline.clone(), aborts: Mutex::new(Vec::new()) });
    let host = Host {
        clock: clock.clone(),
        spawn: tasks.clone(),
        workers: Arc::new(AtOnce),
        entropy: Arc::new(FakeEntropy(7)),
        files: files.clone(),
        stores: stores.clone(),
        peers: Arc::new(NoPeers),
        lifeline: lifeline.clone(),
    };
    FakeHost { host, files, stores, clock, lifeline, tasks }
}

/// Tokio's time. The wall clock starts at a fixed time, and can be set.
pub struct FakeClock {
    start: tokio::time::Instant,
    wall_start: Mutex<WallTime>,
}

impl FakeClock {
    fn new() -> FakeClock {
        FakeClock { start: tokio::time::Instant::now(), wall_start: Mutex::new(WallTime(1_700_000_000_000)) }
    }

    /// Sets the wall clock to `at`.
    pub fn set_wall(&self, at: WallTime) {
        let elapsed = self.start.elapsed().as_millis() as u64;
        *self.wall_start.lock().expect("no panic under this lock") = WallTime(at.0.saturating_sub(elapsed));
    }
}

impl Clock for FakeClock {
    fn now(&self) -> Monotonic {
        Monotonic(self.start.elapsed())
    }

    fn wall(&self) -> WallTime {
        self.wall_start.lock().expect("no panic under this lock").after(self.start.elapsed())
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        let left = at.since(self.now());
        Box::pin(async move {
            if left > Duration::ZERO {
                tokio::time::sleep(left).await;
            }
        })
    }
}

struct FakeSpawn {
    lifeline: Arc<FakeLifeline>,
    aborts: Mutex<Vec<tokio::task::AbortHandle>>,
}

impl FakeSpawn {
    fn abort_all(&self) {
        for task in self.aborts.lock().expect("no panic under this lock").drain(..) {
            task.abort();
        }
    }
}

impl Spawn for FakeSpawn {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        let lifeline = self.lifeline.clone();
        let running = tokio::spawn(async move {
            if AssertUnwindSafe(task).catch_unwind().await.is_err() {
                lifeline.fatal(&format!("task {name} panicked"));
            }
        });
        let abort = running.abort_handle();
        self.aborts.lock().expect("no panic under this lock").push(abort.clone());
        TaskHandle::new(move || abort.abort())
    }
}

/// Runs each job immediately, on the thread that submits it.
pub struct AtOnce;

impl Workers for AtOnce {
    fn submit(&self, _: Work, job: Box<dyn FnOnce() + Send>) {
        job();
    }
}

/// Stores the reason of the first fatal error.
#[derive(Default)]
pub struct FakeLifeline(Mutex<Option<String>>);

impl FakeLifeline {
    pub fn reason(&self) -> Option<String> {
        self.0.lock().expect("no panic under this lock").clone()
    }
}

impl Lifeline for FakeLifeline {
    fn fatal(&self, reason: &str) {
        self.0.lock().expect("no panic under this lock").get_or_insert_with(|| reason.to_owned());
    }
}

/// Random numbers from a seed.
pub struct FakeEntropy(pub u64);

impl Entropy for FakeEntropy {
    fn fork(&self, label: &'static str) -> Rng {
        Rng::seed_from_u64(label.bytes().fold(self.0, |seed, b| seed.wrapping_mul(31).wrapping_add(u64::from(b))))
    }
}

/// A network without reachable nodes.
pub struct NoPeers;

impl PeerNet for NoPeers {
    fn connect(&self, _addr: &str) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(std::future::ready(Err(io::ErrorKind::ConnectionRefused.into())))
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(std::future::pending())
    }
}
