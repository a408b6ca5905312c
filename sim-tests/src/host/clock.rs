//! The clocks of a node. They are consistent with each other, but differ from those of other nodes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::{Monotonic, WallTime};
use confman_core::host::{BoxFuture, Clock};

use crate::runtime::progress::count_call;
use crate::runtime::{elapsed, sleep_until};

/// The deviation of the clocks of a machine.
#[derive(Debug, Default)]
pub struct ClockSkew(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// Offsets of the wall clock in milliseconds, by cause.
    steps_ms: BTreeMap<u64, i64>,
    /// Differences in the speed of the clocks in parts per million, by cause. Positive values make them faster.
    drifts_ppm: BTreeMap<u64, i64>,
    /// The time of the last change of the drift: true time, and time of the machine.
    since: (Duration, Duration),
    /// See [`ClockSkew::latest`].
    latest: WallTime,
    /// The largest sum of the offsets so far.
    steps_ms_max: i64,
    /// The lowest one.
    steps_ms_min: i64,
    /// The time that the clocks had gained while they were fast, at the last change of the drift.
    gained: Duration,
}

/// The wall clock at the start of a simulation: 2026-01-01 00:00:00 UTC.
const WALL_AT_BEGINNING_MS: i64 = 1_767_225_600_000;

/// The time of a clock that is right.
pub fn true_wall() -> WallTime {
    true_wall_at(elapsed())
}

/// The same at a time of the run.
pub fn true_wall_at(time: Duration) -> WallTime {
    WallTime(WALL_AT_BEGINNING_MS as u64).after(time)
}

impl ClockSkew {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// The latest time that the wall clock has shown to anybody.
    pub fn latest(&self) -> WallTime {
        self.lock().latest
    }

    /// The furthest that offsets have set the wall clock ahead so far.
    pub fn furthest_step(&self) -> Duration {
        Duration::from_millis(self.lock().steps_ms_max.unsigned_abs())
    }

    /// All time that the clocks have gained while they were fast.
    pub fn gained(&self) -> Duration {
        self.lock().gained_until(elapsed())
    }

    /// By how much drifts can have changed a time that this machine has measured.
    pub fn largest_drift(&self) -> Duration {
        let inner = self.lock();
        let gained = inner.gained_until(elapsed());
        let lost = (elapsed() + gained).saturating_sub(inner.local(elapsed()));
        gained + lost
    }

    /// The furthest that offsets and drifts can have left the wall clock behind so far.
    pub fn largest_lag(&self) -> Duration {
        let lost = self.largest_drift() - self.gained();
        lost + Duration::from_millis(self.lock().steps_ms_min.unsigned_abs())
    }

    /// The largest drift with the offsets of its wall clock.
    pub fn largest_error(&self) -> Duration {
        let drift = self.largest_drift();
        let inner = self.lock();
        drift + Duration::from_millis(inner.steps_ms_max.abs_diff(inner.steps_ms_min))
    }

    /// Whether the clocks have an offset or a drift now.
    pub fn is_disturbed(&self) -> bool {
        let inner = self.lock();
        !inner.steps_ms.is_empty() || !inner.drifts_ppm.is_empty()
    }

    /// Adds an offset to the wall clock, until [`mend`](Self::mend) is called with the same cause.
    pub fn step(&self, cause: u64, ms: i64) {
        self.lock().change_steps(|steps| _ = steps.insert(cause, ms));
    }

    /// Makes the clocks faster or slower, until [`mend`](Self::mend) is called with the same cause.
    pub fn drift(&self, cause: u64, ppm: i64) {
        self.lock().change_rate(|drifts| _ = drifts.insert(cause, ppm));
    }

    /// Removes the disturbances of this cause. Time that was gained or lost by a drift is not corrected.
    pub fn mend(&self, cause: u64) {
        let mut inner = self.lock();
        inner.change_steps(|steps| _ = steps.remove(&cause));
        inner.change_rate(|drifts| _ = drifts.remove(&cause));
    }
}

impl Inner {
    /// The progress of the machine's clocks per million units of true time. It is always positive.
    fn rate(&self) -> i128 {
        (1_000_000 + i128::from(self.drifts_ppm.values().sum::<i64>())).max(1_000)
    }

    fn change_steps(&mut self, change: impl FnOnce(&mut BTreeMap<u64, i64>)) {
        change(&mut self.steps_ms);
        self.steps_ms_max = self.steps_ms_max.max(self.steps_ms.values().sum());
        self.steps_ms_min = self.steps_ms_min.min(self.steps_ms.values().sum());
    }

    fn gained_until(&self, now: Duration) -> Duration {
        let (true_since, local_since) = self.since;
        self.gained + (self.local(now) - local_since).saturating_sub(now.saturating_sub(true_since))
    }

    fn change_rate(&mut self, change: impl FnOnce(&mut BTreeMap<u64, i64>)) {
        let now = elapsed();
        self.gained = self.gained_until(now);
        self.since = (now, self.local(now));
        change(&mut self.drifts_ppm);
    }

    fn local(&self, true_time: Duration) -> Duration {
        let (true_since, local_since) = self.since;
        let nanos = true_time.saturating_sub(true_since).as_nanos() as i128 * self.rate() / 1_000_000;
        local_since + Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    fn true_time(&self, local: Duration) -> Duration {
        let (true_since, local_since) = self.since;
        let left = local.saturating_sub(local_since).as_nanos();
        let nanos = left.saturating_mul(1_000_000).div_ceil(self.rate() as u128);
        true_since.saturating_add(Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)))
    }
}

/// The [`Clock`] of a node.
pub struct SimClock(Arc<ClockSkew>);

impl SimClock {
    pub fn new(skew: Arc<ClockSkew>) -> SimClock {
        SimClock(skew)
    }
}

impl Clock for SimClock {
    fn now(&self) -> Monotonic {
        count_call();
        Monotonic(self.0.lock().local(elapsed()))
    }

    fn wall(&self) -> WallTime {
        count_call();
        let mut skew = self.0.lock();
        let since = skew.local(elapsed()).as_millis() as i64;
        let at = WALL_AT_BEGINNING_MS + since + skew.steps_ms.values().sum::<i64>();
        let now = WallTime(u64::try_from(at).unwrap_or(0));
        skew.latest = skew.latest.max(now);
        now
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        let skew = self.0.clone();
        Box::pin(async move {
            // If the drift changes during the sleep, this must not wake up too early.
            loop {
                let wake_at = skew.lock().true_time(at.0);
                sleep_until(wake_at).await;
                if skew.lock().local(elapsed()) >= at.0 {
                    return;
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drifting_clock_sleeps_by_its_own_time_and_a_step_moves_the_wall_alone() {
        madsim::runtime::Runtime::new().block_on(async {
            let skew = Arc::new(ClockSkew::default());
            skew.drift(1, 100_000);
            let clock = SimClock::new(skew.clone());
            clock.sleep_until(Monotonic(Duration::from_secs(11))).await;
            let took = elapsed();
            assert!(took >= Duration::from_millis(9_999) && took < Duration::from_millis(10_010), "{took:?}");
            assert!(clock.now() >= Monotonic(Duration::from_secs(11)));
            let (wall, now) = (clock.wall(), clock.now());
            skew.step(2, -5_000);
            assert_eq!(clock.wall(), WallTime(wall.0 - 5_000));
            assert_eq!(clock.now(), now);
            skew.mend(2);
            assert_eq!(clock.wall(), wall);
        });
    }

    #[test]
    fn a_drift_that_ends_takes_no_time_back_and_wakes_nobody_early() {
        madsim::runtime::Runtime::new().block_on(async {
            let skew = Arc::new(ClockSkew::default());
            let clock = SimClock::new(skew.clone());
            skew.drift(1, 500_000);
            clock.sleep_until(Monotonic(Duration::from_secs(15))).await;
            skew.mend(1);
            assert!(clock.now() >= Monotonic(Duration::from_secs(15)));
            let sleeps = clock.sleep_until(Monotonic(Duration::from_secs(25)));
            skew.drift(2, -500_000);
            sleeps.await;
            assert!(clock.now() >= Monotonic(Duration::from_secs(25)), "{:?}", clock.now());
            let took = elapsed();
            assert!((29..=31).contains(&took.as_secs()), "ten seconds fast, then twenty slow: {took:?}");
        });
    }
}
