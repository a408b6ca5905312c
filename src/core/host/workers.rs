use tokio::sync::oneshot;

use super::Host;
use crate::base::limits::COMPUTE_HERE_BYTES;

/// Kinds of work. Each has its own threads, so that none waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// Applying log entries to the store. One job at a time for each store.
    Apply,
    /// Reading the store, for clients and for the node itself.
    Read,
    /// Long computations in memory. Such a job never waits for a disk.
    Compute,
}

/// Threads for work that may wait for the store's disk, or that computes for long. The tasks that respond to heartbeats
/// do neither.
pub trait Workers: Send + Sync {
    /// Queues a job.
    fn submit(&self, work: Work, job: Box<dyn FnOnce() + Send>);
}

impl Host {
    /// Runs a computation over this many bytes: at once if that is fast, and otherwise on another thread.
    pub async fn compute<T: Send + 'static>(&self, bytes: usize, job: impl FnOnce() -> T + Send + 'static) -> T {
        if bytes <= COMPUTE_HERE_BYTES.get() { job() } else { self.offload(Work::Compute, job).await }
    }

    /// Runs `job` on another thread. The job is dropped if its caller is gone before it starts.
    pub async fn offload<T: Send + 'static>(&self, work: Work, job: impl FnOnce() -> T + Send + 'static) -> T {
        let (done, outcome) = oneshot::channel();
        self.workers.submit(
            work,
            Box::new(move || {
                if !done.is_closed() {
                    // The caller may be gone in the meantime.
                    drop(done.send(job()));
                }
            }),
        );
        // A panic in a job stops the node. In a test, it also fails the caller.
        outcome.await.expect("the job ran to its end")
    }
}
