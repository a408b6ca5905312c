use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// Time since a fixed moment of this process. Only differences are meaningful.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Monotonic(pub Duration);

impl Monotonic {
    /// The time `by` after this one.
    pub fn after(self, by: Duration) -> Monotonic {
        Monotonic(self.0.saturating_add(by))
    }

    /// The first later time that is a multiple of `interval`. Timers that use it share their wake-ups.
    pub fn next_multiple(self, interval: Duration) -> Monotonic {
        self.after(interval - Duration::from_nanos((self.0.as_nanos() % interval.as_nanos()) as u64))
    }

    /// The time since `earlier`. Zero if `earlier` is later than this.
    pub fn since(self, earlier: Monotonic) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

/// Milliseconds since 1970-01-01 UTC, according to a clock that may be wrong: see log time in ARCHITECTURE.md.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WallTime(pub u64);

impl WallTime {
    /// The time `by` after this one.
    pub fn after(self, by: Duration) -> WallTime {
        WallTime(self.0.saturating_add(by.as_millis() as u64))
    }

    /// The time `by` before this one, but not before 1970.
    pub fn before(self, by: Duration) -> WallTime {
        WallTime(self.0.saturating_sub(by.as_millis() as u64))
    }

    /// RFC 3339, UTC, milliseconds.
    pub(super) fn text(self) -> [u8; 24] {
        let seconds = i64::try_from(self.0 / 1000).ok().and_then(|at| OffsetDateTime::from_unix_timestamp(at).ok());
        let Some(at) = seconds else { return *b"9999-12-31T23:59:59.999Z" };
        // Every entry of a list has two times, and general formatting would take an eighth of the time of a list.
        let mut text = *b"0000-00-00T00:00:00.000Z";
        let mut put = |place: std::ops::Range<usize>, mut number: u32| {
            for digit in text[place].iter_mut().rev() {
                *digit = b'0' + (number % 10) as u8;
                number /= 10;
            }
        };
        let (year, month, day) = at.to_calendar_date();
        put(0..4, year.unsigned_abs());
        put(5..7, u8::from(month).into());
        put(8..10, day.into());
        put(11..13, at.hour().into());
        put(14..16, at.minute().into());
        put(17..19, at.second().into());
        put(20..23, (self.0 % 1000) as u32);
        text
    }

    /// Parses RFC 3339. Times before 1970 become the start of 1970.
    pub fn parse(text: &str) -> Option<WallTime> {
        let at = OffsetDateTime::parse(text, &Rfc3339).ok()?;
        Some(WallTime(u64::try_from(at.unix_timestamp_nanos() / 1_000_000).unwrap_or(0)))
    }
}

/// Log time in milliseconds without its jumps: the time between two commands counts as a quarter of an hour at most. It
/// determines when data expires, so that a wrong clock on any node does not delete data too early.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SteadyTime(pub u64);

impl SteadyTime {
    /// A longer pause or jump counts as this much.
    const STEP_MAX: Duration = Duration::from_secs(15 * 60);

    /// The steady time after log time went from `before` to `now`.
    pub fn next(self, before: WallTime, now: WallTime) -> SteadyTime {
        let step = now.0.saturating_sub(before.0).min(Self::STEP_MAX.as_millis() as u64);
        SteadyTime(self.0.saturating_add(step))
    }

    /// The time `by` after this one.
    pub fn after(self, by: Duration) -> SteadyTime {
        SteadyTime(self.0.saturating_add(by.as_millis() as u64))
    }
}

/// The highest log time that a node has heard of, from any group: its hybrid logical clock (Kulkarni and others, 2014).
/// Zero while the cluster has one group. Clones share the value.
#[derive(Clone, Debug, Default)]
pub struct HeardTime(Arc<AtomicU64>);

impl HeardTime {
    pub fn get(&self) -> WallTime {
        WallTime(self.0.load(Ordering::Acquire))
    }

    /// Has no effect if the time is not later.
    pub fn raise(&self, to: WallTime) {
        if to > self.get() {
            self.0.fetch_max(to.0, Ordering::AcqRel);
        }
    }
}

impl fmt::Display for WallTime {
    /// RFC 3339, UTC, milliseconds.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::str::from_utf8(&self.text()).expect("digits are ASCII"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wall_time_prints_milliseconds_and_reads_them_back() {
        let at = WallTime(1_700_000_000_123);
        assert_eq!(at.to_string(), "2023-11-14T22:13:20.123Z");
        assert_eq!(WallTime::parse(&at.to_string()), Some(at));
        for (at, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_827_696_007, "2000-02-29T12:34:56.007Z"),
            (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
            (253_402_300_800_000, "9999-12-31T23:59:59.999Z"),
            (u64::MAX, "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(WallTime(at).to_string(), text);
        }
        assert_eq!(WallTime::parse("2023-11-14"), None);
        assert_eq!(WallTime::parse("1969-07-20T20:17:40Z"), Some(WallTime(0)));
    }

    #[test]
    fn steady_time_follows_log_time_without_its_jumps() {
        let (quarter, day) = (15 * 60_000, 24 * 60 * 60_000);
        let next = |before, now| SteadyTime(7).next(WallTime(before), WallTime(now));
        assert_eq!(next(100, 100), SteadyTime(7));
        assert_eq!(next(100, 100 + quarter), SteadyTime(7 + quarter));
        assert_eq!(next(100, 100 + day), SteadyTime(7 + quarter));
        assert_eq!(next(100, 50), SteadyTime(7));
    }
}
