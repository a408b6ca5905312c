//! Shrinks a schedule to a smaller one that violates the same law and is easier to understand.
//!
//! This module runs nothing itself: a [`Trial`] returns whether a schedule violates the law. The search applies delta
//! debugging ([`ddmin`]) to the lists in a schedule (faults, clients, operations). It simplifies the rest in steps
//! ([`simpler`]): less time, fewer nodes, default settings. [`passes`] defines the order.
//!
//! Any change of a schedule can change the whole run. So each candidate is tried with several scheduler seeds. The one
//! that violates the law becomes part of the schedule.

mod causes;
mod ddmin;
mod liveness;
mod passes;
mod report;
mod search;
mod simpler;
mod size;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use report::report;
use search::Search;
pub use search::{Limits, Step};
pub use size::Size;

use crate::schedule::Schedule;

/// Runs schedules.
pub trait Trial: Sync {
    /// Whether the run violates the law.
    fn breaks(&self, schedule: &Schedule) -> bool;

    /// The same run with an explicit list of the operations that its clients drew, if it is available.
    fn listed(&self, schedule: &Schedule) -> Option<Schedule>;
}

/// How a run has violated the law.
pub struct Failure {
    /// Relative to the start of the faults.
    pub at_ms: u64,
    /// The faults that have started.
    pub fired: BTreeSet<u64>,
    /// The operations on which a wrong response depends, and then its own.
    pub causes: Vec<String>,
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq)]
pub struct Shrunk {
    pub schedule: Schedule,
    /// The number of schedules that were run.
    pub trials: u64,
    /// Whether nothing more can be removed. `false` if the time limit was reached.
    pub minimal: bool,
}

/// Returns the smallest schedule found that violates the same law as `from`, which must violate it. What
/// cannot be a cause of its `failure` is removed first.
pub fn shrink(
    from: Schedule,
    failure: Option<&Failure>,
    trial: &dyn Trial,
    limits: &Limits<'_>,
    watch: &mut dyn FnMut(&Step<'_>),
) -> Shrunk {
    let mut search = Search::new(from, trial, limits, watch);
    passes::all(&mut search, failure);
    search.end()
}
