//! Detects a run that makes no progress. It counts work and virtual time, so the result is the same on each machine.
//!
//! A task that never returns from a poll and never reads a clock or a store is not detected here. Only the watchdog on
//! real time stops it.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::task::{Poll, Waker};
use std::time::Duration;

use super::cause::Caused;
use super::{elapsed, within};
use crate::world::current_node;

/// Tasks spin if this many polls follow each other without a wait. Whole runs rarely have as many.
const POLLS_MAX: u64 = 500_000;
/// madsim advances the time by less than this after each poll.
const POLL_NS: u64 = 100;
/// A task spins if it reads clocks and stores this often in one poll.
const CALLS_MAX: u64 = 2_000_000;

/// Why a run did not end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hang {
    /// The limit of virtual time has passed. The text says what the run last waited for.
    Waits(String),
    /// The text says which task spins.
    Spins(String),
}

/// The payload with which a poll that does not end is unwound.
struct Unwound;

/// What is counted while a run is watched.
#[derive(Default)]
struct Counts {
    is_watched: Cell<bool>,
    polls: Cell<u64>,
    /// The time at which `polls` was 0.
    since: Cell<Duration>,
    /// The calls in the current poll, and the name of its task.
    calls: Cell<u64>,
    task: Cell<&'static str>,
    /// The place in the source of the first sleep that the main task has waited for in its last poll.
    sleep: Cell<Option<&'static Location<'static>>>,
    /// The first task that was found to spin. From then on, no task runs.
    spin: RefCell<Option<String>>,
    watcher: RefCell<Option<Waker>>,
}

thread_local! {
    static COUNTS: Counts = Counts::default();
}

impl Counts {
    fn halt(&self, what: &str) {
        let place = current_node().map_or("the simulator".to_owned(), |(node, _)| format!("node {node}"));
        self.spin.borrow_mut().get_or_insert(format!("task `{}` of {place} {what}", self.task.get()));
        self.watcher.borrow().iter().for_each(Waker::wake_by_ref);
    }

    fn begin_poll(&self, task: &'static str) {
        self.task.set(task);
        self.calls.set(0);
        self.polls.update(|polls| polls + 1);
        if self.polls.get() < POLLS_MAX {
            return;
        }
        self.polls.set(0);
        let took = elapsed() - self.since.replace(elapsed());
        if took <= Duration::from_nanos(POLLS_MAX * POLL_NS) {
            self.halt(&format!("runs after {POLLS_MAX} polls, between which some task was always ready"));
        }
    }
}

/// Runs the main task of a run for at most `limit` of virtual time. Its timer also ends a deadlock of all tasks. After
/// a spin, no other task of this thread runs again.
pub async fn watch<T>(limit: Duration, work: impl Future<Output = T>) -> Result<T, Hang> {
    let mut work = Box::pin(Caused::new(work).named("run"));
    let mut last_sleep = None;
    COUNTS.with(|counts| {
        counts.is_watched.set(true);
        counts.since.set(elapsed());
    });
    let watched = std::future::poll_fn(|cx| {
        COUNTS.with(|counts| {
            counts.watcher.borrow_mut().get_or_insert_with(|| cx.waker().clone());
            counts.sleep.set(None);
            let polled = work.as_mut().poll(cx);
            last_sleep = counts.sleep.get();
            match counts.spin.borrow().clone() {
                Some(what) => Poll::Ready(Err(Hang::Spins(what))),
                None => polled.map(Ok),
            }
        })
    });
    let ended = within(limit, watched).await;
    // A destructor must not run in a node that spins, or take a lock that an unwound poll has poisoned.
    let Some(Ok(done)) = ended else {
        std::mem::forget(work);
        let wait = last_sleep.map_or("another task, without a timeout".to_owned(), |at| format!("the timer at {at}"));
        return ended.unwrap_or(Err(Hang::Waits(wait)));
    };
    Ok(done)
}

/// Polls a task, unless a spin has halted the run.
pub(super) fn poll<T>(task: &'static str, poll: impl FnOnce() -> Poll<T>) -> Poll<T> {
    let is_halted = COUNTS.with(|counts| {
        if counts.is_watched.get() {
            counts.begin_poll(task);
        }
        counts.spin.borrow().is_some()
    });
    if is_halted {
        return Poll::Pending;
    }
    match catch_unwind(AssertUnwindSafe(poll)) {
        Ok(polled) => polled,
        Err(payload) if payload.is::<Unwound>() => Poll::Pending,
        Err(payload) => resume_unwind(payload),
    }
}

/// Whether this is the payload of a poll that was unwound because it spins.
pub(super) fn is_unwound(payload: &(dyn std::any::Any + Send)) -> bool {
    payload.is::<Unwound>()
}

/// The running task waits for a sleep that was created at this place.
pub(super) fn sleeps_at(place: &'static Location<'static>) {
    COUNTS.with(|counts| counts.sleep.update(|first| first.or(Some(place))));
}

/// The running task reads a clock or a store. Call it without holding a lock, because it unwinds a task that spins.
pub fn count_call() {
    let spins = COUNTS.with(|counts| {
        counts.calls.update(|calls| calls + 1);
        let spins = counts.calls.get() == CALLS_MAX && counts.is_watched.get();
        if spins {
            counts.halt(&format!("reads clocks and stores {CALLS_MAX} times without a wait"));
        }
        spins
    });
    if spins {
        resume_unwind(Box::new(Unwound));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::{Guarded, sleep};

    /// Each run has its own thread, because a spin halts all tasks of a thread.
    fn watched<F: Future<Output = ()> + 'static>(work: fn() -> F) -> Result<(), Hang> {
        let run = move || {
            let runtime = madsim::runtime::Runtime::new();
            let ended = runtime.block_on(async move { watch(Duration::from_secs(600), work()).await });
            std::mem::forget(runtime);
            ended
        };
        std::thread::spawn(run).join().unwrap()
    }

    async fn beside(task: impl Future<Output = ()> + Send + 'static) {
        madsim::task::spawn(Caused::new(Guarded::new(task)).named("busy"));
        sleep(Duration::from_secs(1)).await;
    }

    #[test]
    fn a_deadlock_and_an_endless_wait_are_hangs() {
        let deadlock = watched(std::future::pending::<()>);
        assert_eq!(deadlock, Err(Hang::Waits("another task, without a timeout".to_owned())));
        let endless = watched(|| async {
            loop {
                sleep(Duration::from_secs(1)).await;
            }
        });
        assert!(matches!(&endless, Err(Hang::Waits(what)) if what.contains("progress.rs")), "{endless:?}");
    }

    #[test]
    fn a_task_that_wakes_itself_spins() {
        let ended = watched(|| {
            beside(std::future::poll_fn(|cx| {
                cx.waker().wake_by_ref();
                Poll::Pending
            }))
        });
        assert!(matches!(&ended, Err(Hang::Spins(what)) if what.contains("`busy`")), "{ended:?}");
    }

    #[test]
    fn a_poll_that_does_not_end_spins() {
        let ended = watched(|| {
            beside(async {
                loop {
                    count_call();
                }
            })
        });
        assert!(
            matches!(&ended, Err(Hang::Spins(what)) if what.contains("`busy` of the simulator reads")),
            "{ended:?}"
        );
    }

    #[test]
    fn many_polls_between_short_waits_are_progress() {
        let ended = watched(|| async {
            for _ in 0..POLLS_MAX + 10 {
                sleep(Duration::from_micros(1)).await;
                count_call();
            }
        });
        assert_eq!(ended, Ok(()));
    }
}
