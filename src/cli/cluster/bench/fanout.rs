//! How long a write takes until the last of many watchers knows it.
//!
//! Like `load.rs`, this file is also compiled by `tests/bench`.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::load::Latencies;

/// The time between two writes.
const INTERVAL: Duration = Duration::from_millis(100);
/// The pause before a watcher that failed connects again.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

/// A watch of one key, on a connection of its own.
pub trait Watcher {
    /// Connects if necessary, and returns when the watch has begun.
    async fn begin(&mut self) -> Result<(), String>;
    /// Waits for the next change.
    async fn next(&mut self) -> Result<(), String>;
}

/// All watchers.
pub struct Audience {
    tasks: LocalSet,
    told: Rc<Told>,
    watchers: usize,
    timeout: Duration,
}

#[derive(Default)]
struct Told {
    watching: Cell<usize>,
    /// The number of changes that watchers have received.
    changes: Cell<usize>,
    progress: Notify,
}

impl Audience {
    /// Starts all watches. Fails if they have not all begun in time.
    pub async fn gather<W: Watcher + 'static>(watchers: Vec<W>, limit: Duration) -> Result<Audience, String> {
        let audience =
            Audience { tasks: LocalSet::new(), told: Rc::default(), watchers: watchers.len(), timeout: limit };
        let last_error = Rc::new(Cell::new(String::new()));
        for watcher in watchers {
            audience.tasks.spawn_local(watch(watcher, audience.told.clone(), last_error.clone()));
        }
        let told = &audience.told;
        let begun = audience.tasks.run_until(timeout(limit, told.until(|| told.watching.get() == audience.watchers)));
        match begun.await {
            Ok(()) => Ok(audience),
            Err(_) => Err(format!(
                "only {} of {} watches have begun: {}",
                told.watching.get(),
                audience.watchers,
                last_error.take()
            )),
        }
    }

    /// Writes every 100 ms until `end`, and measures each time until all watchers know it, from `begin` on.
    pub async fn measure(
        self,
        mut write: impl AsyncFnMut() -> Result<(), String>,
        begin: Instant,
        end: Instant,
    ) -> Latencies {
        let mut latencies = Latencies::new(begin);
        let rounds = async {
            while Instant::now() < end {
                let began = Instant::now();
                self.told.changes.set(0);
                let result = match timeout(self.timeout, self.round(&mut write)).await {
                    Ok(result) => result,
                    Err(_) => Err("not all watchers received the change in time".to_owned()),
                };
                if began >= begin {
                    latencies.record(began, Instant::now(), result);
                }
                sleep_until(began + INTERVAL).await;
            }
        };
        self.tasks.run_until(rounds).await;
        latencies.end(end);
        latencies
    }

    async fn round(&self, write: &mut impl AsyncFnMut() -> Result<(), String>) -> Result<(), String> {
        write().await?;
        self.told.until(|| self.told.changes.get() >= self.watchers).await;
        Ok(())
    }
}

impl Told {
    async fn until(&self, is_done: impl Fn() -> bool) {
        while !is_done() {
            self.progress.notified().await;
        }
    }
}

async fn watch(mut watcher: impl Watcher, told: Rc<Told>, last_error: Rc<Cell<String>>) {
    loop {
        let result = match watcher.begin().await {
            Ok(()) => {
                told.watching.set(told.watching.get() + 1);
                told.progress.notify_one();
                let result = receive(&mut watcher, &told).await;
                told.watching.set(told.watching.get() - 1);
                result
            }
            Err(error) => Err(error),
        };
        if let Err(error) = result {
            last_error.set(error);
        }
        sleep(PAUSE_AFTER_ERROR).await;
    }
}

/// Counts changes until the watch breaks.
async fn receive(watcher: &mut impl Watcher, told: &Told) -> Result<(), String> {
    loop {
        watcher.next().await?;
        told.changes.set(told.changes.get() + 1);
        told.progress.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::broadcast;

    use super::*;

    struct Fake {
        changes: broadcast::Receiver<()>,
        delay: Duration,
        begins: bool,
    }

    impl Watcher for Fake {
        async fn begin(&mut self) -> Result<(), String> {
            if self.begins { Ok(()) } else { Err("refused".to_owned()) }
        }

        async fn next(&mut self) -> Result<(), String> {
            self.changes.recv().await.map_err(|error| error.to_string())?;
            sleep(self.delay).await;
            Ok(())
        }
    }

    fn watchers(changes: &broadcast::Sender<()>, delays: &[u64]) -> Vec<Fake> {
        let watcher = |ms: &u64| Fake { changes: changes.subscribe(), delay: Duration::from_millis(*ms), begins: true };
        delays.iter().map(watcher).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_watcher_counts() {
        let (changes, _) = broadcast::channel(8);
        let audience = Audience::gather(watchers(&changes, &[1, 30, 5]), Duration::from_secs(1)).await;
        let begin = Instant::now();
        let write = async || changes.send(()).map(drop).map_err(|error| error.to_string());
        let audience = audience.expect("all watches begin");
        let duration = Duration::from_secs(1);
        let summary = audience.measure(write, begin, begin + duration).await.summary(duration);
        assert!((9..=10).contains(&summary.count), "every 100 ms: {summary:?}");
        assert!((30.0..=32.0).contains(&summary.p50_ms), "{summary:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_watcher_that_cannot_begin_is_an_error() {
        let (changes, _) = broadcast::channel(8);
        let mut watchers = watchers(&changes, &[1, 1]);
        watchers[1].begins = false;
        let result = Audience::gather(watchers, Duration::from_secs(1)).await;
        assert_eq!(result.err().as_deref(), Some("only 1 of 2 watches have begun: refused"));
    }
}
