use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, Thread};

use confman_core::base::limits::THREAD_STACK_BYTES;
use confman_core::host::{BoxFuture, Lifeline};
use tokio::sync::oneshot;

use super::lifeline::panic_message;
use super::priority::Priority;

/// Maximum number of jobs of one strand that a thread runs before it switches to the next strand, so that a busy strand
/// does not starve the others.
const JOBS_PER_TURN: usize = 32;

type Job = Box<dyn FnOnce() + Send>;

/// A pool of threads for blocking work: files and stores.
///
/// They are separate from the threads of the async runtime, so that a slow disk never blocks the tasks that answer
/// heartbeats. The threads end when the last [`Strand`] is dropped and all jobs are done.
pub(super) struct Pool {
    shared: Arc<Shared>,
}

struct Shared {
    waiting: Mutex<Waiting>,
    lifeline: Arc<dyn Lifeline>,
}

#[derive(Default)]
struct Waiting {
    /// Strands with jobs that no thread is running, in the order in which they were added.
    strands: VecDeque<Arc<Strand>>,
    /// Threads without a job. The last one gets the next job: its memory is still in the caches of the processor, and
    /// threads that never run need none.
    idle: Vec<Thread>,
    closed: bool,
}

impl Pool {
    /// Starts `threads` threads, named `name` with a number. A job that panics stops the node through `lifeline`.
    pub fn start(name: &str, threads: usize, priority: Priority, lifeline: Arc<dyn Lifeline>) -> io::Result<Arc<Pool>> {
        let shared = Arc::new(Shared { waiting: Mutex::default(), lifeline });
        // Created first: if a thread cannot be started, dropping the pool stops the others.
        let pool = Arc::new(Pool { shared: shared.clone() });
        for number in 0..threads {
            let shared = shared.clone();
            thread::Builder::new().name(format!("{name}-{number}")).stack_size(THREAD_STACK_BYTES).spawn(
                move || {
                    priority.apply();
                    shared.work();
                },
            )?;
        }
        Ok(pool)
    }

    fn schedule(&self, strand: Arc<Strand>) {
        let mut waiting = self.shared.waiting();
        waiting.strands.push_back(strand);
        let idle = waiting.idle.pop();
        drop(waiting);
        if let Some(thread) = idle {
            thread.unpark();
        }
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        let mut waiting = self.shared.waiting();
        waiting.closed = true;
        waiting.idle.iter().for_each(Thread::unpark);
    }
}

impl Shared {
    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("no code that holds this lock can panic")
    }

    fn next(&self) -> Option<Arc<Strand>> {
        let mut waiting = self.waiting();
        loop {
            if let Some(strand) = waiting.strands.pop_front() {
                return Some(strand);
            }
            if waiting.closed {
                return None;
            }
            let own = thread::current();
            waiting.idle.push(own.clone());
            drop(waiting);
            thread::park();
            waiting = self.waiting();
            // `park` can also return without a reason.
            waiting.idle.retain(|thread| thread.id() != own.id());
        }
    }

    fn work(&self) {
        while let Some(strand) = self.next() {
            if strand.take_turn(&*self.lifeline) {
                strand.pool.schedule(strand.clone());
            }
        }
    }
}

/// A queue of jobs that run one after another, in order, on any thread of the pool.
pub(super) struct Strand {
    pool: Arc<Pool>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Job>,
    /// Whether a thread is running this strand, or it waits in the pool. Never both, and never twice.
    is_scheduled: bool,
}

/// The job panicked. The node is stopping.
#[derive(Debug)]
pub(super) struct JobLost;

impl From<JobLost> for io::Error {
    fn from(_: JobLost) -> io::Error {
        io::Error::other("the thread that did this work panicked")
    }
}

impl Strand {
    pub fn new(pool: &Arc<Pool>) -> Arc<Strand> {
        Arc::new(Strand { pool: pool.clone(), queue: Mutex::default() })
    }

    /// Adds `job` to the queue immediately. It runs even if the future is never polled, or is dropped.
    pub fn run<T: Send + 'static>(
        self: &Arc<Self>,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<'static, Result<T, JobLost>> {
        let (done, outcome) = oneshot::channel();
        self.submit(move || drop(done.send(job())));
        Box::pin(async move { outcome.await.map_err(|_| JobLost) })
    }

    /// Adds `job` to the queue, without waiting for its result.
    pub fn submit(self: &Arc<Self>, job: impl FnOnce() + Send + 'static) {
        let mut queue = self.queue();
        queue.jobs.push_back(Box::new(job));
        let was_scheduled = std::mem::replace(&mut queue.is_scheduled, true);
        drop(queue);
        if !was_scheduled {
            self.pool.schedule(self.clone());
        }
    }

    /// Runs some jobs. Returns whether there are more.
    fn take_turn(&self, lifeline: &dyn Lifeline) -> bool {
        for _ in 0..JOBS_PER_TURN {
            let job = {
                let mut queue = self.queue();
                let job = queue.jobs.pop_front();
                queue.is_scheduled = job.is_some();
                job
            };
            let Some(job) = job else { return false };
            if let Err(panic) = catch_unwind(AssertUnwindSafe(job)) {
                lifeline.fatal(&format!("a worker thread panicked: {}", panic_message(&*panic)));
            }
        }
        true
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().expect("no code that holds this lock can panic")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::super::lifeline::ProcessLifeline;
    use super::*;

    fn pool(threads: usize) -> Arc<Pool> {
        Pool::start("test", threads, Priority::Normal, Arc::new(ProcessLifeline::with_hook(|_| {}))).unwrap()
    }

    #[tokio::test]
    async fn jobs_of_one_strand_run_in_order_while_another_strand_is_stuck() {
        let pool = pool(2);
        let (stuck, free) = (Strand::new(&pool), Strand::new(&pool));
        let (release, gate) = std::sync::mpsc::channel::<()>();
        let stuck = stuck.run(move || gate.recv());
        let order = Arc::new(Mutex::new(Vec::new()));
        let mut last = None;
        for number in 0..200 {
            let order = order.clone();
            last = Some(free.run(move || order.lock().unwrap().push(number)));
        }
        last.unwrap().await.unwrap();
        assert_eq!(*order.lock().unwrap(), (0..200).collect::<Vec<_>>());
        release.send(()).unwrap();
        stuck.await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn the_thread_that_worked_last_gets_the_next_job() {
        let (pool, mut threads) = (pool(4), Vec::new());
        for _ in 0..8 {
            while pool.shared.waiting().idle.len() < 4 {
                thread::yield_now();
            }
            threads.push(Strand::new(&pool).run(|| thread::current().id()).await.unwrap());
        }
        threads.dedup();
        // A thread may also wake without a reason.
        assert!(threads.len() < 4, "{threads:?}");
    }

    #[tokio::test]
    async fn a_job_runs_after_its_future_and_its_strand_are_dropped() {
        let strand = Strand::new(&pool(1));
        let (ran, finished) = std::sync::mpsc::channel();
        let (release, gate) = std::sync::mpsc::channel();
        drop(strand.run(move || gate.recv()));
        drop(strand.run(move || ran.send(()).unwrap()));
        drop(strand);
        release.send(()).unwrap();
        finished.recv().unwrap();
    }

    #[tokio::test]
    async fn a_panic_stops_the_node_and_fails_the_job() {
        let fatal = Arc::new(AtomicUsize::new(0));
        let count = fatal.clone();
        let lifeline = ProcessLifeline::with_hook(move |reason| {
            assert!(reason.contains("on purpose"), "{reason}");
            count.fetch_add(1, Ordering::SeqCst);
        });
        let strand = Strand::new(&Pool::start("test", 1, Priority::Low, Arc::new(lifeline)).unwrap());
        assert!(strand.run(|| panic!("on purpose")).await.is_err());
        assert_eq!(strand.run(|| 7).await.unwrap(), 7);
        assert_eq!(fatal.load(Ordering::SeqCst), 1);
    }
}
