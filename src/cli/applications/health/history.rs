//! Judges an application by the results of its health checks.
//!
//! An outage is a series of failures after a success. An application that keeps being restarted has many short ones:
//! its check flaps.

use std::time::Duration;

use tokio::time::Instant;

/// This many failures in a row are a rejection.
const FAILURES_MAX: u32 = 3;
/// This many outages of a canary are a rejection.
const OUTAGES_MAX: usize = 3;
/// An older outage does not count.
const OUTAGE_AGE_MAX: Duration = Duration::from_secs(300);
/// After two outages, a canary waits for a third one: for twice the time between them, up to this limit.
const OUTAGE_WAIT_MAX: Duration = Duration::from_secs(30);

pub(super) enum Verdict {
    Healthy,
    Unknown,
    Failed(String),
}

pub(super) struct History {
    grace: Duration,
    /// When the application got its values.
    began: Instant,
    is_up: bool,
    failures: u32,
    /// When the recent outages on these values began.
    outages: Vec<Instant>,
    /// When the check last flapped on published values.
    flapped_at: Option<Instant>,
}

impl History {
    pub fn new(grace: Duration, now: Instant) -> History {
        History { grace, began: now, is_up: false, failures: 0, outages: Vec::new(), flapped_at: None }
    }

    /// The application gets other values.
    pub fn restart(&mut self, now: Instant) {
        let flapped_at = self.flapped_at.filter(|at| now - *at < OUTAGE_AGE_MAX);
        *self = History { flapped_at, ..History::new(self.grace, now) };
    }

    pub fn add(&mut self, checked: Result<(), String>, is_canary: bool, now: Instant) -> Verdict {
        let was_up = std::mem::replace(&mut self.is_up, checked.is_ok());
        self.outages.retain(|at| now - *at < OUTAGE_AGE_MAX);
        let blames_overlay = is_canary && self.flapped_at.is_none();
        let Err(error) = checked else {
            self.failures = 0;
            return if blames_overlay && self.expects_outage(now) { Verdict::Unknown } else { Verdict::Healthy };
        };
        self.failures = self.failures.saturating_add(1);
        if was_up {
            self.outages.push(now);
        }
        // A success does not end the grace period: it may be that of the old process, before a reload.
        if now - self.began < self.grace {
            return Verdict::Unknown;
        }
        if !is_canary && self.outages.len() > 1 {
            self.flapped_at = Some(now);
        }
        if self.failures >= FAILURES_MAX {
            Verdict::Failed(error)
        } else if blames_overlay && self.outages.len() >= OUTAGES_MAX {
            Verdict::Failed(format!("the application went down {} times: {error}", self.outages.len()))
        } else {
            Verdict::Unknown
        }
    }

    fn expects_outage(&self, now: Instant) -> bool {
        let [.., before, last] = self.outages[..] else { return false };
        now - last < OUTAGE_WAIT_MAX.min(2 * (last - before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One check each second: `+` succeeds, and `-` fails. An overlay begins at `|`.
    fn verdicts(grace_s: u64, checks: &str) -> String {
        let mut now = Instant::now();
        let mut history = History::new(Duration::from_secs(grace_s), now);
        let mut is_canary = false;
        let judge = |check| {
            now += Duration::from_secs(1);
            if check == '|' {
                is_canary = true;
                history.restart(now);
                return check;
            }
            match history.add(if check == '+' { Ok(()) } else { Err(String::new()) }, is_canary, now) {
                Verdict::Healthy => '+',
                Verdict::Unknown => '?',
                Verdict::Failed(_) => 'F',
            }
        };
        checks.chars().map(judge).collect()
    }

    #[test]
    fn three_failures_reject_only_after_the_grace_period() {
        assert_eq!(verdicts(0, "+--+---+"), "+??+??F+");
        assert_eq!(verdicts(8, "|++----+++"), "|++????+++");
        assert_eq!(verdicts(8, "|++------"), "|++?????F");
    }

    #[test]
    fn a_flapping_check_rejects_an_overlay_unless_it_has_flapped_before() {
        assert_eq!(verdicts(0, "|++-++-++-"), "|++?++???F");
        assert_eq!(verdicts(8, "|+-+-+-+-"), "|+?+????F");
        assert_eq!(verdicts(0, "|+-+-+++++"), "|+?+????++");
        assert_eq!(verdicts(0, "+-+-+-|+-+-+-"), "+?+?+?|+?+?+?");
    }
}
