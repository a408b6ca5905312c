//! Worker threads of a simulated node, for jobs that wait for the store or compute for a long time.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use confman_core::host::{Spawn, Work, Workers};

use super::spawn::SimSpawn;
use super::store::Shelf;
use crate::runtime::{sleep, sleep_until};
use crate::world::Incarnation;

/// The time of a change of threads and a short job.
const JOB: Duration = Duration::from_micros(20);

thread_local! {
    static AT_WORK: Cell<bool> = const { Cell::new(false) };
}

/// The [`Workers`] of a node. Jobs take virtual time. Jobs that use the store wait while it writes its tables.
pub struct SimWorkers {
    process: Arc<Incarnation>,
    shelf: Shelf,
}

impl SimWorkers {
    pub fn new(process: Arc<Incarnation>, shelf: Shelf) -> SimWorkers {
        SimWorkers { process, shelf }
    }
}

impl Workers for SimWorkers {
    fn submit(&self, work: Work, job: Box<dyn FnOnce() + Send>) {
        let shelf = self.shelf.clone();
        let worker = async move {
            // A read may wait for the disk.
            sleep(JOB + if work == Work::Read { shelf.read_cost() } else { Duration::ZERO }).await;
            while let Some(free_at) = shelf.is_busy_until().filter(|_| work != Work::Compute) {
                sleep_until(free_at).await;
            }
            at_work(job);
        };
        drop(SimSpawn::new(self.process.clone()).spawn("worker", Box::pin(worker)));
    }
}

/// Runs a job as on a worker thread, which may wait for the store.
pub fn at_work<T>(job: impl FnOnce() -> T) -> T {
    struct Until(bool);
    impl Drop for Until {
        fn drop(&mut self) {
            AT_WORK.set(self.0);
        }
    }
    let _until = Until(AT_WORK.replace(true));
    job()
}

/// Panics if a task calls the store directly. With a real store it would wait for the disk, and delay heartbeats.
pub(super) fn assert_at_work() {
    assert!(AT_WORK.get(), "the store is called by a task that must not wait for the disk: see Host::offload");
}
