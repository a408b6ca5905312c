//! What the model must know of the machines, to check what is only in their memory.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use confman_core::base::WallTime;

/// A node without a fault does work that needs no other node within this time.
pub(super) const PROMPT: Duration = Duration::from_millis(50);

/// Whether the first node could ask the second one, or itself, during all of a time. False if that is unknown.
pub type CouldAsk<'a> = &'a dyn Fn(u64, u64, Range<Duration>) -> bool;

/// The processes and the clocks of a run.
#[derive(Default)]
pub struct Machines {
    /// When the processes of each node started.
    pub boots: BTreeMap<u64, Vec<Duration>>,
    /// By how much a time that a node has measured can be wrong.
    pub drift: Duration,
    /// By how much a wall clock can be wrong.
    pub clock_error: Duration,
    /// By how much a wall clock can be behind.
    pub clock_lag: Duration,
    /// No clock has been ahead of one that showed this at the start of the run.
    pub latest_start: WallTime,
}

impl Machines {
    /// Whether a node has lost its memory between two times.
    pub fn has_restarted(&self, node: u64, after: Duration, until: Duration) -> bool {
        self.boots.get(&node).into_iter().flatten().any(|at| after < *at && *at <= until)
    }
}
