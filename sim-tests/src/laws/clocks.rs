use std::time::Duration;

use confman_core::base::WallTime;

/// A clock that runs ahead moves the time of the log ahead by about a minute at most, whoever leads. Otherwise API keys
/// would expire too early, and times would stay wrong for as long as the clock was ahead.
///
/// Source: "Wrong clock" in the guide on failures; ARCHITECTURE.md, "Log time".
pub const NAME: &str = "log time does not follow a clock that runs ahead";

/// Log time is never further ahead than the clocks of a majority of the voters have been, also after a restart.
///
/// Source: the same.
pub const MAJORITY: &str = "log time stays within the clocks of a majority";

/// The time of a change is not before its request, unless a clock has been behind.
///
/// Source: the same.
pub const PRESENT: &str = "log time keeps up with the clocks";

/// Clocks agree within a second and a round trip, which counts up to three seconds. Ticks and backups add a little.
const TOLERANCE: Duration = Duration::from_secs(5);
/// Faults can keep a node from reading the clocks of the others for this long after its start.
pub const READ_WITHIN: Duration = Duration::from_secs(30);
/// That of a timestamp.
const PRECISION: Duration = Duration::from_millis(2);
/// A minute, and some tolerance.
const AHEAD_MAX: Duration = Duration::from_secs(75);

/// Checks the log time before and after clocks were set ahead. `passed` is the true time between them.
pub fn check(before: WallTime, after: WallTime, passed: Duration) -> Result<(), String> {
    // While clocks are ahead, log time may advance twice as fast as the true time.
    if after <= before.after(passed * 2 + AHEAD_MAX) {
        return Ok(());
    }
    Err(format!("after clocks were set ahead, log time went from {before} to {after} in {passed:?}"))
}

/// Checks [`PRESENT`] for a change that was requested at the true time `asked`. `lag` is the furthest that any clock has
/// been behind, and `None` if all clocks have been right.
pub fn check_present(time: WallTime, asked: WallTime, lag: Option<Duration>) -> Result<(), String> {
    let allowed = lag.map_or(PRECISION, |lag| lag + TOLERANCE);
    if time.after(allowed) >= asked {
        return Ok(());
    }
    Err(format!("a write of {asked} has the time {time}, and the clocks explain only {allowed:?}"))
}

/// Checks [`MAJORITY`].
#[derive(Default)]
pub struct Majority {
    /// The furthest that a majority of any set of voters has been ahead.
    ahead: Duration,
}

impl Majority {
    /// Records how far the clock of each voter has been set ahead so far.
    pub fn observe(&mut self, mut steps: Vec<Duration>) {
        steps.sort_unstable_by(|one, other| other.cmp(one));
        self.ahead = self.ahead.max(steps.get(steps.len() / 2).copied().unwrap_or_default());
    }

    /// `gained` is the time that all fast clocks have gained: a node continues the clocks of others with its own.
    pub fn check(&self, log_time: WallTime, now: WallTime, gained: Duration) -> Result<(), String> {
        if log_time <= now.after(self.ahead + gained + TOLERANCE) {
            return Ok(());
        }
        Err(format!("log time is {log_time} at {now}, and no majority was more than {:?} ahead", self.ahead))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_clock_of_three_allows_nothing_and_two_do() {
        let (minute, right) = (Duration::from_secs(60), Duration::ZERO);
        let mut law = Majority::default();
        law.observe(vec![right, minute, right]);
        assert!(law.check(WallTime(60_000), WallTime(0), right).is_err());
        law.observe(vec![minute, minute, right]);
        law.check(WallTime(60_000), WallTime(0), right).unwrap();
    }

    #[test]
    fn only_a_clock_that_was_behind_explains_an_early_time() {
        check_present(WallTime(10_000), WallTime(70_000), Some(Duration::from_secs(60))).unwrap();
        assert!(check_present(WallTime(69_900), WallTime(70_000), None).is_err());
    }

    #[test]
    fn an_hour_is_too_much_and_a_minute_is_not() {
        let hours = |hours: u64| WallTime(hours * 3_600_000);
        check(hours(1), hours(1).after(Duration::from_secs(62)), Duration::from_secs(1)).unwrap();
        assert!(check(hours(1), hours(2), Duration::from_secs(1)).is_err());
    }
}
