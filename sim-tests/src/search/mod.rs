//! Searches like a coverage-guided fuzzer: keeps each schedule that reaches something new, and varies and joins those.
//!
//! This module runs nothing itself. A run is drawn from the results of all runs but the last [`LAG`], so the search does
//! not depend on how many run at once, or on which ends first.

mod pool;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::{Mutex, mpsc};

pub use pool::Pool;
use rand::RngExt;

use crate::schedule::{Feature, Schedule, generate_with, vary, vary_in_cluster};
use crate::seed::stream;

/// Also the most runs at once.
const LAG: usize = 32;
/// The percentage of the runs that come from a new seed, or directly from the original.
const FRESH_PERCENT: u32 = 30;

/// What a run has reached.
pub struct Reached {
    /// Empty for a run that has failed: its variations would only repeat the failure.
    pub coverage: Vec<u64>,
    pub work: u64,
}

/// See the module.
pub struct Search<'a> {
    pub seed: u64,
    pub forced: &'a [Feature],
    /// The first runs.
    pub corpus: &'a [Schedule],
    /// If there is one, all other runs are its variations, with the same cluster.
    pub original: Option<&'a Schedule>,
    /// Including those of the corpus.
    pub runs: usize,
    pub jobs: usize,
}

impl Search<'_> {
    /// `run` is called on several threads, and ends the search with `None`. `take` gets the results in their order.
    pub fn run<T: Send>(
        &self,
        run: impl Fn(&Schedule) -> Option<T> + Sync,
        mut take: impl FnMut(&Schedule, T, &Pool) -> Reached,
    ) -> Pool {
        let (ask, asked) = mpsc::channel::<(Schedule, mpsc::Sender<(Schedule, T)>)>();
        let (asked, mut pool, mut waiting) = (Mutex::new(asked), Pool::default(), VecDeque::new());
        let next = || asked.lock().expect("no panic under this lock").recv();
        std::thread::scope(|scope| {
            for _ in 0..self.jobs.clamp(1, LAG) {
                scope.spawn(|| {
                    while let Ok((schedule, tell)) = next() {
                        // An earlier run may have ended the search.
                        run(&schedule).and_then(|result| tell.send((schedule, result)).ok());
                    }
                });
            }
            loop {
                for number in pool.runs() + waiting.len()..self.runs.min(pool.runs() + LAG) {
                    let (tell, told) = mpsc::channel();
                    ask.send((self.draw(number, &pool), tell)).expect("the receiver outlives the scope");
                    waiting.push_back(told);
                }
                let Some((schedule, result)) = waiting.pop_front().and_then(|told| told.recv().ok()) else { break };
                let reached = take(&schedule, result, &pool);
                pool.add(schedule, reached);
            }
            drop(ask);
        });
        pool
    }

    fn draw(&self, number: usize, pool: &Pool) -> Schedule {
        let rng = &mut stream(self.seed, &format!("search/{number}"));
        if let Some(first) = self.corpus.get(number) {
            return first.clone();
        }
        if let Some(original) = self.original {
            let is_fresh = rng.random_ratio(FRESH_PERCENT, 100);
            let kept = if is_fresh { None } else { pool.choose(rng) };
            return vary_in_cluster(kept.unwrap_or(original), rng);
        }
        let varied = match (pool.choose(rng), pool.choose(rng)) {
            (Some(parent), Some(other)) if !rng.random_ratio(FRESH_PERCENT, 100) => Some(vary(parent, other, rng)),
            _ => None,
        };
        let varied = varied.filter(|varied| self.forced.iter().all(|feature| feature.is_in(varied)));
        varied.unwrap_or_else(|| generate_with(rng.random::<u32>().into(), self.forced))
    }
}
