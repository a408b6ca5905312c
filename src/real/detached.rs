//! Calls of the system that may never return: look-ups of names, and reads of files outside the data directory.
//!
//! Each has a thread of its own. So it occupies no pool, and the process can end without it.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;
use std::{io, thread};

use tokio::sync::watch;
use tokio::time::Instant;

/// A call counts as stuck after this time.
pub const STUCK_AFTER: Duration = Duration::from_secs(5);

/// A call that runs, or has ended.
#[derive(Clone)]
pub struct Detached<T>(watch::Receiver<Option<T>>);

impl<T: Clone + Send + Sync + 'static> Detached<T> {
    pub fn start(call: impl FnOnce() -> T + Send + 'static) -> Detached<T> {
        let (sender, result) = watch::channel(None);
        // Without a thread, the sender is dropped, and `result` reports that.
        let _ = thread::Builder::new().name("detached".to_owned()).spawn(move || drop(sender.send(Some(call()))));
        Detached(result)
    }

    pub async fn result(mut self) -> io::Result<T> {
        let result = self.0.wait_for(Option::is_some).await.ok().and_then(|result| (*result).clone());
        result.ok_or_else(|| io::Error::other("cannot run another thread"))
    }

    fn is_running(&self) -> bool {
        self.0.has_changed().is_ok() && self.0.borrow().is_none()
    }
}

/// A call that is made again and again. All callers share the attempt that runs.
///
/// A stuck attempt may stay stuck after a repair, so a new one replaces it. Each gets twice the time of the one before:
/// a fault of a whole day leaves 15 threads.
pub(super) struct Repeated<T>(Mutex<Option<Attempt<T>>>);

struct Attempt<T> {
    call: Detached<T>,
    began: Instant,
    patience: Duration,
}

impl<T> Default for Repeated<T> {
    fn default() -> Repeated<T> {
        Repeated(Mutex::new(None))
    }
}

impl<T: Clone + Send + Sync + 'static> Repeated<T> {
    pub fn join_or_start(&self, call: impl FnOnce() -> T + Send + 'static) -> Detached<T> {
        let mut last = self.last();
        let patience = match last.as_ref().filter(|last| last.call.is_running()) {
            Some(running) if running.began.elapsed() < running.patience => return running.call.clone(),
            Some(stuck) => stuck.patience * 2,
            None => STUCK_AFTER,
        };
        last.insert(Attempt { call: Detached::start(call), began: Instant::now(), patience }).call.clone()
    }

    /// Makes the next caller start a new attempt.
    #[cfg(feature = "node")]
    pub fn abandon(&self) {
        *self.last() = None;
    }

    pub fn is_running(&self) -> bool {
        self.last().as_ref().is_some_and(|last| last.call.is_running())
    }

    fn last(&self) -> MutexGuard<'_, Option<Attempt<T>>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_call_that_hangs_for_an_hour_takes_ten_threads_and_then_works_again() {
        let repeated = Repeated::default();
        let mut gates = Vec::new();
        for _ in 0..3600 {
            let (gate, closed) = mpsc::channel::<()>();
            repeated.join_or_start(move || closed.iter().count());
            // The call of a caller that has joined another one is dropped.
            if gate.send(()).is_ok() {
                gates.push(gate);
            }
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!(gates.len(), 10);
        let joined = repeated.join_or_start(|| 7);
        drop(gates);
        assert_eq!(joined.result().await.unwrap(), 1);
        assert_eq!(repeated.join_or_start(|| 7).result().await.unwrap(), 7);
    }
}
