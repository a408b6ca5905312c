//! Notices when the async runtime does not run: its threads are blocked, or the process gets no processor. Heartbeats
//! stop for that time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use confman_core::metrics::Metrics;

const TIMER_INTERVAL: Duration = Duration::from_millis(50);

/// A timer that is later than this counts.
const LATE_MAX: Duration = Duration::from_millis(100);

/// An overloaded machine must not fill the log.
const LOG_PAUSE: Duration = Duration::from_secs(10);

/// Measures how late a timer is on the current runtime, for as long as that runs.
pub fn watch_runtime(metrics: &Metrics) {
    let totals = Arc::new([AtomicU64::new(0), AtomicU64::new(0)]);
    let reported = totals.clone();
    metrics.register(move |report| {
        let [times, ms] = reported.each_ref().map(|total| total.load(Ordering::Relaxed) as f64);
        report.counter("confman_runtime_blocked", "Times that the node did not run for more than 100 ms.", times)?;
        report.counter("confman_runtime_blocked_seconds", "The sum of these times.", ms / 1000.0)
    });
    tokio::spawn(async move {
        let ([times, ms], mut logged_at) = (&*totals, None::<Instant>);
        let mut last = Instant::now();
        loop {
            tokio::time::sleep(TIMER_INTERVAL).await;
            let now = Instant::now();
            let late = (now - std::mem::replace(&mut last, now)).saturating_sub(TIMER_INTERVAL);
            if late <= LATE_MAX {
                continue;
            }
            let blocked_ms = late.as_millis() as u64;
            times.fetch_add(1, Ordering::Relaxed);
            ms.fetch_add(blocked_ms, Ordering::Relaxed);
            if logged_at.is_none_or(|at| now - at >= LOG_PAUSE) {
                logged_at = Some(now);
                tracing::warn!(blocked_ms, "the runtime was blocked: the node sent and answered no heartbeats");
            }
        }
    });
}
