//! Detects a run that makes no progress. It counts work and virtual time, so the result is the same on each machine.
//!
//! A loop that calls nothing of its host has no events to count. The watchdog finds it through [`current_poll`].

use std::cell::{Cell, RefCell};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::task::{Poll, Waker};
use std::time::Duration;

use super::cause::Caused;
use super::{elapsed, within};
use crate::host::meter::Cost;
use crate::world::current_node;

/// Tasks spin if this many polls follow each other without a wait. Whole runs rarely have as many.
const POLLS_MAX: u64 = 500_000;
/// madsim advances the time by less than this after each poll.
const POLL_NS: u64 = 100;
/// A task spins if it reads clocks and stores this often in one poll.
const CALLS_MAX: u64 = 2_000_000;

/// A run spins if it does this much [work](Cost::work) between two of its [steps](step), besides that of a large
/// cluster that only waits.
const STEP_WORK_MAX: u64 = 1_500_000;
const IDLE_WORK_PER_S: u64 = 15_000;
/// The polls of each task are counted for the report, from this much before that limit on.
const SAMPLED_WORK: u64 = 50_000;
/// The report names so many of the busiest tasks.
const TASKS_TOLD: usize = 6;

static CURRENT_POLL: Mutex<(u64, &str)> = Mutex::new((0, MAIN_TASK));
const MAIN_TASK: &str = "run";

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
    /// The work before the current step, its beginning, and the polls of each task in its last part.
    earlier_work: Cell<u64>,
    step_began: Cell<Duration>,
    sample: RefCell<BTreeMap<String, u64>>,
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
    fn running_task(&self) -> String {
        let place = current_node().map_or("the simulator".to_owned(), |(node, _)| format!("node {node}"));
        format!("task `{}` of {place}", self.task.get())
    }

    fn halt(&self, what: String) {
        self.spin.borrow_mut().get_or_insert(what);
        self.watcher.borrow().iter().for_each(Waker::wake_by_ref);
    }

    /// Finds tasks that keep each other busy while time passes, such as two nodes that repeat a request.
    fn check_step(&self) {
        let work = Cost::work() - self.earlier_work.get();
        // Most polls need no look at the clock.
        if work + SAMPLED_WORK <= STEP_WORK_MAX {
            return;
        }
        let work = work.saturating_sub((elapsed() - self.step_began.get()).as_secs() * IDLE_WORK_PER_S);
        *self.sample.borrow_mut().entry(self.running_task()).or_default() += 1;
        if work > STEP_WORK_MAX {
            let mut tasks = Vec::from_iter(self.sample.take());
            tasks.sort_by_key(|(_, polls)| Reverse(*polls));
            let mut what = "the nodes stay busy, and the run does not reach its next step. The last polls:".to_owned();
            for (task, polls) in tasks.iter().take(TASKS_TOLD) {
                what += &format!("\n    {polls} of {task}");
            }
            self.halt(what);
        }
    }

    fn begin_poll(&self, task: &'static str) {
        self.task.set(task);
        self.calls.set(0);
        *CURRENT_POLL.lock().expect("no panic under this lock") = (Cost::Polls.total(), task);
        self.check_step();
        self.polls.update(|polls| polls + 1);
        if self.polls.get() < POLLS_MAX {
            return;
        }
        self.polls.set(0);
        let took = elapsed() - self.since.replace(elapsed());
        if took <= Duration::from_nanos(POLLS_MAX * POLL_NS) {
            let task = self.running_task();
            self.halt(format!("{task} runs after {POLLS_MAX} polls, between which some task was always ready"));
        }
    }
}

/// Runs the main task of a run for at most `limit` of virtual time. Its timer also ends a deadlock of all tasks. After
/// a spin, no other task of this thread runs again.
pub async fn watch<T>(limit: Duration, work: impl Future<Output = T>) -> Result<T, Hang> {
    let mut work = Box::pin(Caused::new(work).named(MAIN_TASK));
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

/// The run makes progress: it begins a phase, a scene, or an operation of its workload.
pub fn step() {
    COUNTS.with(|counts| {
        counts.earlier_work.set(Cost::work());
        counts.step_began.set(elapsed());
        counts.sample.take();
    });
}

/// The number and the task of the latest poll, for another thread. `None` for the main task, which runs the model.
pub fn current_poll() -> Option<(u64, &'static str)> {
    Some(*CURRENT_POLL.lock().expect("no panic under this lock")).filter(|(_, task)| *task != MAIN_TASK)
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
            counts.halt(format!("{} reads clocks and stores {CALLS_MAX} times without a wait", counts.running_task()));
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
    fn work_between_short_waits_spins_unless_the_run_takes_steps() {
        async fn work(after_each: fn()) {
            loop {
                sleep(Duration::from_millis(1)).await;
                Cost::Searches.add(STEP_WORK_MAX as usize / 500);
                after_each();
            }
        }
        let ended = watched(|| beside(work(|| ())));
        assert!(matches!(&ended, Err(Hang::Spins(what)) if what.contains("of task `busy`")), "{ended:?}");
        assert_eq!(watched(|| beside(work(step))), Ok(()));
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
