//! How long the last calls of a disk or a store took.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::Clock;
use crate::base::Monotonic;
use crate::base::limits::limits;

limits! {
    /// The usual time is the median of this many calls, so a single late one does not count.
    CALLS: usize = 5;
    /// It is unknown if the last call has ended longer ago.
    AGE_MAX: Duration = Duration::from_secs(30);
}

/// Measures calls that follow each other.
#[derive(Default)]
pub struct Pace(Mutex<Calls>);

#[derive(Default)]
struct Calls {
    running_since: Option<Monotonic>,
    last_ended: Monotonic,
    /// Newest first.
    times: VecDeque<Duration>,
}

impl Pace {
    pub async fn measure<T>(&self, clock: &dyn Clock, call: impl Future<Output = T>) -> T {
        let began = clock.now();
        self.lock().running_since = Some(began);
        let done = call.await;
        self.record(began, clock.now());
        done
    }

    /// Records a call that has ended.
    pub fn record(&self, began: Monotonic, ended: Monotonic) {
        let mut calls = self.lock();
        calls.running_since = None;
        calls.last_ended = ended;
        calls.times.push_front(ended.since(began));
        calls.times.truncate(CALLS.get());
    }

    /// How long the current call of [`Pace::measure`] has taken so far. Zero if there is none.
    pub fn wait(&self, now: Monotonic) -> Duration {
        now.since(self.lock().running_since.unwrap_or(now))
    }

    /// The time of the last complete call, however long ago. Zero if there was none.
    pub fn last(&self) -> Duration {
        self.lock().times.front().copied().unwrap_or_default()
    }

    /// The usual time of a call. Zero if it is unknown.
    pub fn usual(&self, now: Monotonic) -> Duration {
        let calls = self.lock();
        if now.since(calls.last_ended) > AGE_MAX.get() {
            return Duration::ZERO;
        }
        let mut times = Vec::from(calls.times.clone());
        times.sort_unstable();
        times.into_iter().nth_back(CALLS.get() / 2).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Calls> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_time_ignores_single_calls_and_old_ones() {
        let pace = Pace::default();
        let at = |seconds| Monotonic(Duration::from_secs(seconds));
        let usual = [9, 0, 8, 7, 0, 0].map(|seconds| {
            pace.record(at(0), at(seconds));
            assert!(pace.usual(at(40)).is_zero());
            pace.usual(at(10)).as_secs()
        });
        assert_eq!(usual, [0, 0, 0, 7, 7, 0]);
    }
}
