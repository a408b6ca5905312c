use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId, WallTime};

/// The timer of a change request does not fire because of one wrong clock. After the faults, each timer that is due
/// fires. The model checks that log time has reached a timer, and what the timer does.
///
/// Source: "Changes" in the guide on changes, policies and hooks.
pub const NAME: &str = "a timer fires when the clocks have reached its time";

/// How late it was at most when the entries of each group were applied.
#[derive(Clone, Default)]
pub struct Timeline(BTreeMap<GroupId, Vec<(u64, WallTime)>>);

impl Timeline {
    /// An entry is applied, and no majority has read a later time than `passed` from its clocks yet.
    pub fn observe(&mut self, applied: LogId, passed: WallTime) {
        let known = self.0.entry(applied.group()).or_default();
        if known.last().is_none_or(|(index, _)| *index < applied.index.0) {
            known.push((applied.index.0, passed));
        }
    }

    /// A timer with this time has fired at an entry.
    pub fn check(&self, at: LogId, due: WallTime) -> Result<(), String> {
        match self.0.get(&at.group()).into_iter().flatten().find(|(index, _)| *index >= at.index.0) {
            Some((_, passed)) if *passed < due => {
                Err(format!("a timer for {due} has fired at {at}, when the clocks of a majority had at most {passed}"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_that_is_ahead_of_the_clocks_is_seen() {
        let mut timeline = Timeline::default();
        for (index, passed) in [(3, 100), (7, 200), (7, 900)] {
            timeline.observe(LogId::new(1, index), WallTime(passed));
        }
        timeline.check(LogId::new(1, 5), WallTime(200)).unwrap();
        assert!(timeline.check(LogId::new(1, 7), WallTime(201)).is_err());
    }
}
