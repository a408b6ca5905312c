//! The load: sessions that execute one operation after another, and their latencies.
//!
//! Nothing here knows Confman: `tests/bench` compiles this file too, to put the same load on another system.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use hdrhistogram::Histogram;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Values are cut out of this many random bytes. A smaller pool would repeat itself within a block of a store, which
/// could compress it.
const POOL_BYTES: usize = 1 << 20;
/// The pause after a failed operation, so that a node that refuses everything is not asked in a tight loop.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(10);
/// Longer latencies are counted as this one, in microseconds: an hour.
const LATENCY_MAX: u64 = 3_600_000_000;

/// One connection to the system under test. An error is its reason in a few words: errors are counted by reason.
pub trait Session {
    async fn get(&mut self, key: u64) -> Result<(), String>;
    async fn put(&mut self, key: u64, value: &str) -> Result<(), String>;
    /// Lists the keys around this one.
    async fn list(&mut self, key: u64) -> Result<(), String>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Operation {
    Get,
    Put,
    List,
}

/// What each session does.
#[derive(Clone, Debug)]
pub struct Mix {
    /// Of 100 operations, the number of writes.
    pub writes: u32,
    /// Of 100 operations, the number of lists. The rest are reads of one entry.
    pub lists: u32,
    pub keys: u64,
    pub value_bytes: usize,
    pub timeout: Duration,
    /// The time between two operations of a session. By default, the next one follows the last one at once.
    pub interval: Option<Duration>,
}

impl Mix {
    fn next(&self, rng: &mut StdRng) -> Operation {
        match rng.random_range(0..100) {
            n if n < self.writes => Operation::Put,
            n if n < self.writes + self.lists => Operation::List,
            _ => Operation::Get,
        }
    }
}

/// Random text for values.
pub struct Values {
    pool: String,
    value_bytes: usize,
}

impl Values {
    pub fn new(value_bytes: usize) -> Values {
        // Neither JSON nor a URL escapes them.
        const LETTERS: &[u8; 64] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_";
        let mut bytes = vec![0_u8; POOL_BYTES + value_bytes];
        StdRng::seed_from_u64(0).fill(&mut bytes[..]);
        let pool = bytes.iter().map(|byte| char::from(LETTERS[usize::from(byte % 64)])).collect();
        Values { pool, value_bytes }
    }

    pub fn next(&self, rng: &mut StdRng) -> &str {
        let at = rng.random_range(0..POOL_BYTES);
        &self.pool[at..at + self.value_bytes]
    }
}

/// The latencies of operations that began while it was measured.
pub struct Latencies {
    /// Successful operations, in microseconds.
    histogram: Histogram<u64>,
    /// Failed operations by reason.
    errors: BTreeMap<String, u64>,
    last_success: Instant,
    longest_pause: Duration,
}

/// Latencies as text and JSON show them.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    pub count: u64,
    pub per_second: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub p999_ms: f64,
    pub max_ms: f64,
    /// The longest time without a successful operation of this kind.
    pub longest_pause_ms: f64,
    /// Failed operations by reason.
    pub errors: BTreeMap<String, u64>,
}

/// Runs all sessions until `end`. Measures the operations that begin after `begin`.
pub async fn run<S: Session + 'static>(
    sessions: Vec<S>,
    mix: Mix,
    begin: Instant,
    end: Instant,
) -> BTreeMap<Operation, Latencies> {
    let values = Values::new(mix.value_bytes);
    let shared = Rc::new(Shared { mix, values, begin, end, operations: RefCell::default() });
    let tasks = LocalSet::new();
    for (number, session) in sessions.into_iter().enumerate() {
        tasks.spawn_local(work(session, shared.clone(), StdRng::seed_from_u64(number as u64)));
    }
    // Also waits for the operations that are still in progress at the end: the slowest ones must not be missing.
    tasks.await;
    let mut operations = shared.operations.take();
    operations.values_mut().for_each(|latencies| latencies.end(end));
    operations
}

struct Shared {
    mix: Mix,
    values: Values,
    begin: Instant,
    end: Instant,
    operations: RefCell<BTreeMap<Operation, Latencies>>,
}

async fn work(mut session: impl Session, shared: Rc<Shared>, mut rng: StdRng) {
    let Shared { mix, values, begin, end, operations } = &*shared;
    let mut now = Instant::now();
    // The sessions do not all begin at the same time.
    let mut due = now + mix.interval.unwrap_or_default().mul_f64(rng.random());
    while now < *end {
        if let Some(interval) = mix.interval {
            if now < due {
                sleep_until(due).await;
                now = Instant::now();
            } else {
                // Late: the last operation took longer than the interval. The wait is a part of the latency.
                now = due;
            }
            due += interval;
        }
        let operation = mix.next(&mut rng);
        let key = rng.random_range(0..mix.keys);
        let execute = async {
            match operation {
                Operation::Get => session.get(key).await,
                Operation::Put => session.put(key, values.next(&mut rng)).await,
                Operation::List => session.list(key).await,
            }
        };
        let result = timeout(mix.timeout, execute).await.unwrap_or_else(|_| Err("timeout".to_owned()));
        let (began, failed) = (now, result.is_err());
        now = Instant::now();
        if began >= *begin {
            let mut operations = operations.borrow_mut();
            operations.entry(operation).or_insert_with(|| Latencies::new(*begin)).record(began, now, result);
        }
        if failed {
            sleep(PAUSE_AFTER_ERROR).await;
            now = Instant::now();
        }
    }
}

impl Latencies {
    /// For a measurement that begins then.
    pub fn new(begin: Instant) -> Latencies {
        let histogram = Histogram::new_with_bounds(1, LATENCY_MAX, 3).expect("valid bounds, and three digits");
        Latencies { histogram, errors: BTreeMap::new(), last_success: begin, longest_pause: Duration::ZERO }
    }

    pub fn record(&mut self, began: Instant, ended: Instant, result: Result<(), String>) {
        match result {
            Ok(()) => {
                self.histogram.saturating_record((ended - began).as_micros() as u64);
                self.longest_pause = self.longest_pause.max(ended.saturating_duration_since(self.last_success));
                self.last_success = ended;
            }
            Err(reason) => *self.errors.entry(reason).or_default() += 1,
        }
    }

    /// The measurement ends then. A pause at its end counts too.
    pub fn end(&mut self, end: Instant) {
        self.longest_pause = self.longest_pause.max(end.saturating_duration_since(self.last_success));
    }

    pub fn summary(&self, duration: Duration) -> Summary {
        let histogram = &self.histogram;
        let quantile = |quantile| histogram.value_at_quantile(quantile) as f64 / 1000.0;
        Summary {
            count: histogram.len(),
            per_second: rounded(histogram.len() as f64 / duration.as_secs_f64()),
            p50_ms: quantile(0.5),
            p99_ms: quantile(0.99),
            p999_ms: quantile(0.999),
            max_ms: histogram.max() as f64 / 1000.0,
            longest_pause_ms: rounded(self.longest_pause.as_secs_f64() * 1000.0),
            errors: self.errors.clone(),
        }
    }
}

/// Rounds to one decimal place.
pub fn rounded(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes 2 ms for a read, and fails with every write.
    struct Fake;

    impl Session for Fake {
        async fn get(&mut self, key: u64) -> Result<(), String> {
            assert!(key < 10);
            sleep(Duration::from_millis(2)).await;
            Ok(())
        }

        async fn put(&mut self, _: u64, value: &str) -> Result<(), String> {
            Err(format!("{} bytes refused", value.len()))
        }

        async fn list(&mut self, _: u64) -> Result<(), String> {
            std::future::pending().await
        }
    }

    async fn measured(writes: u32, lists: u32, interval: Option<Duration>) -> BTreeMap<Operation, Summary> {
        let mix = Mix { writes, lists, keys: 10, value_bytes: 7, timeout: Duration::from_millis(50), interval };
        let begin = Instant::now() + Duration::from_millis(100);
        let duration = Duration::from_secs(1);
        let operations = run(vec![Fake, Fake], mix, begin, begin + duration).await;
        operations.iter().map(|(operation, latencies)| (*operation, latencies.summary(duration))).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn counts_rates_and_latencies() {
        let operations = measured(0, 0, None).await;
        assert_eq!(operations.keys().collect::<Vec<_>>(), [&Operation::Get]);
        let Summary { count, per_second, p50_ms, max_ms, longest_pause_ms, errors, .. } = &operations[&Operation::Get];
        // The clock of the runtime has milliseconds.
        assert!((600..=1002).contains(count), "{count}");
        assert_eq!(*per_second, *count as f64);
        assert!((2.0..=3.1).contains(p50_ms) && max_ms >= p50_ms, "{p50_ms} {max_ms}");
        assert!(*longest_pause_ms < 5.0 && errors.is_empty(), "{longest_pause_ms} {errors:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn failures_are_counted_by_reason_and_not_repeated_at_once() {
        let refused = &measured(100, 0, None).await[&Operation::Put];
        assert_eq!((refused.count, refused.longest_pause_ms), (0, 1000.0));
        let count = refused.errors["7 bytes refused"];
        assert!((150..=202).contains(&count), "two sessions, with pauses of 10 ms: {count}");
        let slow = &measured(0, 100, None).await[&Operation::List];
        assert!((20..=40).contains(&slow.errors["timeout"]), "{:?}", slow.errors);
    }

    #[tokio::test(start_paused = true)]
    async fn a_rate_is_kept_and_waiting_counts() {
        let kept = &measured(0, 0, Some(Duration::from_millis(20))).await[&Operation::Get];
        assert!((98..=102).contains(&kept.count) && kept.max_ms < 5.0, "two sessions, every 20 ms: {kept:?}");
        let exceeded = &measured(0, 0, Some(Duration::from_millis(1))).await[&Operation::Get];
        assert!(exceeded.max_ms > 500.0, "{exceeded:?}");
    }
}
