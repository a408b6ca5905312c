//! Times as people type them: `1h`, `today 19:16`, `2027-01-02 19:16`.
//!
//! Each option that takes a time has one of these value parsers. They return RFC 3339, which nodes of all versions accept.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use confman_core::base::{VersionVector, WallTime};
use confman_real::time_zone;
use time::macros::format_description;
use time::{Date, OffsetDateTime, PrimitiveDateTime, Time};

const DAY_SECONDS: i64 = 86_400;

/// A revision, or a time that has passed. A bare `19:16` is a revision. The command decides what an empty text means.
pub(crate) fn revision_or_time(text: &str) -> Result<String, String> {
    if text.is_empty() || text.parse::<VersionVector>().is_ok() {
        return Ok(text.to_owned());
    }
    past(text).map_err(|why| format!("{why}. A revision is like 5:42"))
}

/// A time that has passed. `1h` is an hour ago.
pub(crate) fn past(text: &str) -> Result<String, String> {
    LocalClock::of_system().parse(text, Tense::Past)
}

/// Like [`past`], for the end of a period, which may be in the future.
pub(crate) fn end_of_period(text: &str) -> Result<String, String> {
    LocalClock::of_system().parse(text, Tense::Any)
}

/// A time in the future. `1h` is in an hour.
pub(crate) fn future(text: &str) -> Result<String, String> {
    LocalClock::of_system().parse(text, Tense::Future)
}

/// Like [`future`], and accepts an empty text.
pub(crate) fn future_or_empty(text: &str) -> Result<String, String> {
    if text.is_empty() { Ok(String::new()) } else { future(text) }
}

/// Parses `6:05` or `19:16:30`.
pub(crate) fn time_of_day(text: &str) -> Option<Time> {
    Time::parse(text, format_description!(version = 2, "[hour padding:none]:[minute][optional [:[second]]]")).ok()
}

/// The times that an option accepts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tense {
    Past,
    Future,
    Any,
}

impl Tense {
    fn other_day(self) -> &'static str {
        if self == Tense::Future { "tomorrow" } else { "yesterday" }
    }

    fn expectation(self) -> String {
        let day = self.other_day();
        format!("expected a time like 1h, 'today 19:16', '{day} 19:16', '2027-01-02 19:16' or 2027-01-02T19:16:00Z")
    }
}

struct LocalClock {
    now: WallTime,
    /// See [`time_zone::offset_at`].
    offset_at: fn(i64) -> i64,
}

impl LocalClock {
    fn of_system() -> LocalClock {
        let now = WallTime(0).after(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default());
        LocalClock { now, offset_at: time_zone::offset_at }
    }

    fn parse(&self, text: &str, tense: Tense) -> Result<String, String> {
        // Such a time can be from the clock of the cluster, so only the cluster knows whether it has passed.
        if WallTime::parse(text).is_some() {
            return Ok(text.to_owned());
        }
        let words = Vec::from_iter(text.split_whitespace()).join(" ").to_lowercase();
        if time_of_day(&words).is_some() {
            return Err(format!("a time needs its day: write 'today {words}' or '{} {words}'", tense.other_day()));
        }
        let time = match self.relative(&words, tense) {
            Some(time) => time,
            None => self.in_utc(self.local(&words).ok_or_else(|| tense.expectation())?)?,
        };
        let fault = match tense {
            Tense::Past if time > self.now => "is in the future",
            Tense::Future if time < self.now => "has passed",
            _ => return Ok(time.to_string()),
        };
        match words.strip_prefix("today") {
            Some(rest) => Err(format!("{time} {fault}: you may mean '{}{rest}'", tense.other_day())),
            None => Err(format!("{time} {fault}")),
        }
    }

    /// Parses `now`, `1h`, `1h ago` or `in 1h`.
    fn relative(&self, words: &str, tense: Tense) -> Option<WallTime> {
        if words == "now" {
            Some(self.now)
        } else if let Some(length) = words.strip_suffix(" ago") {
            Some(self.now.before(duration(length)?))
        } else if let Some(length) = words.strip_prefix("in ") {
            Some(self.now.after(duration(length)?))
        } else if tense == Tense::Future {
            Some(self.now.after(duration(words)?))
        } else {
            Some(self.now.before(duration(words)?))
        }
    }

    /// Parses a day with an optional time of day.
    fn local(&self, words: &str) -> Option<PrimitiveDateTime> {
        let is_date = words.starts_with(|c: char| c.is_ascii_digit());
        let (day, time) = words.split_once(|c| c == ' ' || (is_date && c == 't')).unwrap_or((words, "0:00"));
        let now = (self.now.0 / 1000).cast_signed();
        let today = OffsetDateTime::from_unix_timestamp(now + (self.offset_at)(now)).ok()?.date();
        let date = match day {
            "yesterday" => today.previous_day()?,
            "today" => today,
            "tomorrow" => today.next_day()?,
            _ => Date::parse(day, format_description!("[year]-[month]-[day]")).ok()?,
        };
        Some(date.with_time(time_of_day(time)?))
    }

    /// Fails for a time that daylight saving skips or repeats: a guess could be wrong by an hour.
    fn in_utc(&self, local: PrimitiveDateTime) -> Result<WallTime, String> {
        let local = local.assume_utc().unix_timestamp();
        let mut times = BTreeSet::new();
        for nearby in [local - DAY_SECONDS, local + DAY_SECONDS] {
            let offset = (self.offset_at)(nearby);
            let utc = local - offset;
            if (self.offset_at)(utc) == offset {
                times.insert(WallTime(u64::try_from(utc).unwrap_or(0) * 1000));
            }
        }
        match Vec::from_iter(times)[..] {
            [] => Err("this local time does not exist, because the clocks go forward".to_owned()),
            [time] => Ok(time),
            [first, second, ..] => {
                Err(format!("this local time occurs twice, because the clocks go back: write {first} or {second}"))
            }
        }
    }
}

/// Parses `90m`, `1h30m` or `2 hours`.
fn duration(words: &str) -> Option<Duration> {
    // Each number needs a unit: humantime would read `1 30m` as 130 minutes, and `0` as no time.
    let mut parts = words.split(' ').peekable();
    while let Some(part) = parts.next() {
        let is_unit_next = parts.peek().is_some_and(|next| next.starts_with(char::is_alphabetic));
        if part.ends_with(|c: char| c.is_ascii_digit()) && !is_unit_next {
            return None;
        }
    }
    Some(humantime::parse_duration(words).ok()?.min(Duration::from_millis(u64::MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In Berlin, at 00:30 on the day after the end of summer time.
    fn parse(text: &str, tense: Tense) -> Result<String, String> {
        let now = WallTime::parse("2026-10-25T23:30:00Z").expect("a time");
        let offset_at = |time: i64| if (1_774_746_000..1_792_890_000).contains(&time) { 7200 } else { 3600 };
        LocalClock { now, offset_at }.parse(text, tense)
    }

    #[test]
    fn days_are_local_and_each_time_has_its_own_offset() {
        for (text, tense, expected) in [
            ("1h", Tense::Past, "2026-10-25T22:30:00"),
            ("1h", Tense::Future, "2026-10-26T00:30:00"),
            ("1 hour 30m ago", Tense::Past, "2026-10-25T22:00:00"),
            ("in 1w", Tense::Any, "2026-11-01T23:30:00"),
            ("today", Tense::Past, "2026-10-25T23:00:00"),
            (" Today  0:10:05", Tense::Past, "2026-10-25T23:10:05"),
            ("yesterday 19:16", Tense::Past, "2026-10-25T18:16:00"),
            ("yesterday 01:16", Tense::Past, "2026-10-24T23:16:00"),
            ("tomorrow 6:00", Tense::Future, "2026-10-27T05:00:00"),
            ("2026-07-01T12:00", Tense::Past, "2026-07-01T10:00:00"),
            ("1.5h", Tense::Past, "2026-10-25T22:00:00"),
            ("1M", Tense::Past, "2026-10-25T23:29:00"),
            ("2 days", Tense::Past, "2026-10-23T23:30:00"),
            ("1 week 1min 1 sec 1000ms", Tense::Past, "2026-10-18T23:28:58"),
            ("9999999999999w", Tense::Past, "1970-01-01T00:00:00"),
        ] {
            assert_eq!(parse(text, tense), Ok(format!("{expected}.000Z")), "{text}");
        }
    }

    #[test]
    fn an_unclear_time_is_refused() {
        assert!(parse("today 23:50", Tense::Past).expect_err("the future").contains("'yesterday 23:50'"));
        assert!(parse("today 0:10", Tense::Future).expect_err("the past").contains("'tomorrow 0:10'"));
        for text in [
            "",
            "0",
            "5",
            "h",
            "1 2h",
            "99999999999999999999w",
            "today 24:00",
            "2026-02-30",
            "yesterday 2:30",
            "2026-03-29 2:30",
        ] {
            assert!(parse(text, Tense::Any).is_err(), "{text}");
        }
    }
}
