//! Bulk writes yield to small ones. While both arrive, a bulk write is followed by a pause of 1.5 times its duration, in
//! which the nodes write their tables. Without small writes there are no pauses.
//!
//! Bulk writes wait for each other on the leader, so a small write waits for one of them at most. A publish or a rollback counts
//! with the stored values that it writes.

use std::sync::Mutex;
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;

limits! {
    /// The size of the values of a bulk write.
    BYTES_MIN: usize = 64 << 10;
    /// The longest pause, and how long a small write counts as recent.
    PAUSE_MAX: Duration = Duration::from_millis(250);
}

/// Each write in progress updates these times, under a lock that covers nothing else.
#[derive(Default)]
pub(crate) struct Pacing(Mutex<Times>);

#[derive(Default)]
struct Times {
    small_until: Monotonic,
    pause_until: Monotonic,
}

impl Pacing {
    fn with<T>(&self, access: impl FnOnce(&mut Times) -> T) -> T {
        access(&mut self.0.lock().expect("no holder of this lock can panic"))
    }

    /// Until when a write of this size has to wait.
    pub fn pause(&self, bytes: usize, now: Monotonic) -> Option<Monotonic> {
        self.with(|times| {
            if bytes < BYTES_MIN.get() {
                times.small_until = now.after(PAUSE_MAX.get());
                return None;
            }
            Some(times.pause_until.min(times.small_until)).filter(|until| *until > now)
        })
    }

    pub fn ended(&self, bytes: usize, began: Monotonic, now: Monotonic) {
        if bytes >= BYTES_MIN.get() {
            self.with(|times| times.pause_until = now.after((now.since(began) * 3 / 2).min(PAUSE_MAX.get())));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_bulk_write_beside_small_ones_waits() {
        let pacing = Pacing::default();
        let bulk = BYTES_MIN.get();
        let at = |ms| Monotonic(Duration::from_millis(ms));
        pacing.ended(bulk, at(0), at(30));
        assert_eq!(pacing.pause(bulk, at(31)), None);
        assert_eq!(pacing.pause(1, at(32)), None);
        assert_eq!(pacing.pause(bulk, at(33)), Some(at(75)));
        assert_eq!(pacing.pause(bulk, at(75)), None);
        pacing.ended(bulk, at(75), at(5_000));
        assert_eq!(pacing.pause(1, at(5_100)), None);
        assert_eq!(pacing.pause(bulk, at(5_101)), Some(at(5_250)));
    }
}
