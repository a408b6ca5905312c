//! Tracks the causes of events. Every task has the number of the event that caused it, and passes it on to the tasks
//! that it spawns or wakes. So the cause of an event is known across channels, locks and actors, without changes in
//! the code of the node.
//!
//! The idea is from Fay and Dapper ("causality by propagation"). In an asynchronous program, all causality within a
//! process passes through the waker.

use std::cell::Cell;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Wake, Waker};

use super::progress;
use crate::host::meter::Cost;

thread_local! {
    /// The number of the event that caused the running code, plus one. 0 if there is none.
    static CURRENT: Cell<u64> = const { Cell::new(0) };
}

/// The event that caused the running code.
pub fn current() -> Option<u64> {
    CURRENT.get().checked_sub(1)
}

/// Sets the event that caused the code that runs next.
pub fn follow(event: u64) {
    CURRENT.set(event + 1);
}

/// Runs `work` without a cause, for example a planned fault of the schedule.
pub fn unprompted<T>(work: impl FnOnce() -> T) -> T {
    let before = CURRENT.replace(0);
    let done = work();
    CURRENT.set(before);
    done
}

/// Runs `work`. Its events do not become the cause of the code after it.
pub fn aside<T>(work: impl FnOnce() -> T) -> T {
    let before = CURRENT.get();
    let done = work();
    CURRENT.set(before);
    done
}

/// A task that tracks its cause. It must be the outermost wrapper of every task of a run.
pub struct Caused<F> {
    work: F,
    name: &'static str,
    last: u64,
    slot: Arc<Slot>,
    waker: Waker,
}

#[derive(Default)]
struct Slot {
    /// The latest event that woke the task. 0 if a timer or nothing woke it.
    woken_by: AtomicU64,
    /// The waker of the task, which never changes.
    task: OnceLock<Waker>,
}

impl Wake for Slot {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.woken_by.fetch_max(CURRENT.get(), Ordering::Relaxed);
        if let Some(task) = self.task.get() {
            task.wake_by_ref();
        }
    }
}

impl<F> Caused<F> {
    /// Creates a task that the running code causes.
    pub fn new(work: F) -> Caused<F> {
        let slot = Arc::new(Slot::default());
        Caused { work, name: "unnamed", last: CURRENT.get(), waker: Waker::from(slot.clone()), slot }
    }

    /// Sets the name by which the task is reported if it spins.
    pub fn named(self, name: &'static str) -> Caused<F> {
        Caused { name, ..self }
    }
}

impl<F: Future> Future for Caused<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        // SAFETY: `work` is pinned together with `self` and never moved out; the other fields are `Unpin`.
        let this = unsafe { self.get_unchecked_mut() };
        Cost::Polls.add(1);
        this.slot.task.get_or_init(|| cx.waker().clone());
        let woken_by = this.slot.woken_by.swap(0, Ordering::Relaxed);
        let before = CURRENT.replace(if woken_by == 0 { this.last } else { woken_by });
        // SAFETY: see above.
        let work = unsafe { Pin::new_unchecked(&mut this.work) };
        let polled = progress::poll(this.name, || work.poll(&mut Context::from_waker(&this.waker)));
        this.last = CURRENT.replace(before);
        polled
    }
}

/// Starts a task of the simulator, whose first cause is the current event.
pub fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> madsim::task::JoinHandle<T> {
    madsim::task::spawn(Caused::new(work))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::sync::mpsc;

    use super::*;
    use crate::runtime::sleep;

    #[test]
    fn a_cause_goes_with_spawning_waking_and_timers() {
        let running = async {
            let (tell, mut told) = mpsc::channel::<()>(1);
            let receiver = madsim::task::spawn(Caused::new(async move {
                follow(1);
                sleep(Duration::from_millis(5)).await;
                let after_timer = current();
                told.recv().await;
                (after_timer, current())
            }));
            let sender = madsim::task::spawn(Caused::new(async move {
                assert_eq!(current(), None);
                sleep(Duration::from_millis(10)).await;
                follow(7);
                let child = madsim::task::spawn(Caused::new(async { current() }));
                assert_eq!(unprompted(current), None);
                tell.send(()).await.unwrap();
                child.await.unwrap()
            }));
            // This task does not track its cause, so event 9 remains current. No timer may pass it on to the others.
            follow(9);
            assert_eq!(receiver.await.unwrap(), (Some(1), Some(7)));
            assert_eq!(sender.await.unwrap(), Some(7));
            assert_eq!(current(), Some(9));
        };
        unprompted(|| madsim::runtime::Runtime::new().block_on(running));
    }
}
