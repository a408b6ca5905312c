use std::io;
use std::sync::Arc;

use confman_core::host::{Lifeline, Work, Workers};

use super::pool::{Pool, Strand};
use super::priority::Priority;

/// Each Raft group uses one at a time. A group whose store waits for the disk must not delay the others.
const APPLY_THREADS: usize = 8;
/// Number of reads that can wait for the disk at the same time. All of them may be waiting for the same sync.
const READ_THREADS: usize = 4;
/// More threads would slow down the tasks that answer heartbeats.
const COMPUTE_THREADS: usize = 2;

/// [`Workers`]: a pool of threads for each kind of work.
pub(super) struct Threads {
    apply: Arc<Pool>,
    read: Arc<Pool>,
    compute: Arc<Pool>,
}

impl Threads {
    pub fn start(lifeline: &Arc<dyn Lifeline>) -> io::Result<Threads> {
        let start = |name, threads, priority| Pool::start(name, threads, priority, lifeline.clone());
        Ok(Threads {
            apply: start("apply", APPLY_THREADS, Priority::Normal)?,
            // Large reads, snapshots and checks must not delay small requests.
            read: start("read", READ_THREADS, Priority::Low)?,
            compute: start("compute", COMPUTE_THREADS, Priority::Low)?,
        })
    }
}

impl Workers for Threads {
    fn submit(&self, work: Work, job: Box<dyn FnOnce() + Send>) {
        let pool = match work {
            Work::Apply => &self.apply,
            Work::Read => &self.read,
            Work::Compute => &self.compute,
        };
        // The order of these jobs does not matter, so each gets its own strand.
        Strand::new(pool).submit(job);
    }
}
