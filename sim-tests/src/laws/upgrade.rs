use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::Level;

use super::Laws;
use crate::observation::Observation;

/// After all nodes run the new version and an operator requests it, every node uses the new formats.
pub const NAME: &str = "an upgraded cluster uses its new formats";

/// The cluster uses the new formats only after every member has run the new version for `upgrade.finishAfter`, or when
/// an operator finishes the upgrade. Until then, each member can return to the old version.
///
/// Source: the guide on upgrades.
pub const EARLY: &str = "an upgrade waits for the last member";

/// How much longer than observed a process may have run.
const SEEN_LATE: Duration = Duration::from_millis(100);

/// How long the members of an upgrade have run the new version.
#[derive(Default)]
pub struct NotTooEarly {
    /// The setting `upgrade.finishAfter` of all nodes. `None` if the upgrade may finish at any time, or is finished.
    finish_after: Option<Duration>,
    /// The nodes that started with the old version.
    first: BTreeSet<u64>,
    /// The longest time that a process of the new version ran, by node.
    ran: BTreeMap<u64, Duration>,
}

impl NotTooEarly {
    /// Checks the report of a node, whose process has run for this time. `gained` is the most time that a fast clock has
    /// gained.
    pub fn observe(
        &mut self,
        node: u64,
        running: Duration,
        gained: Duration,
        seen: &Observation,
    ) -> Result<(), String> {
        let Some(finish_after) = self.finish_after else { return Ok(()) };
        if seen.reads == Level::NEWEST {
            let ran = self.ran.entry(node).or_default();
            *ran = running.max(*ran);
        }
        if seen.level < Level::NEWEST {
            return Ok(());
        }
        self.finish_after = None;
        // Nodes that were added later may be newer than the decision of the leader.
        let members = seen.membership.members();
        let ran = self.first.intersection(&members).map(|node| (self.ran.get(node).copied().unwrap_or_default(), node));
        match ran.min() {
            Some((ran, last)) if ran + SEEN_LATE + gained < finish_after => Err(format!(
                "node {node} uses the new formats, and node {last} has run the new version for {ran:?} at the most, \
                 not for {finish_after:?}"
            )),
            _ => Ok(()),
        }
    }
}

/// Checks for how long a node expects the upgrade to wait. A member, whose clocks are right, was started `ago`.
pub fn check_wait(told: Duration, finish_after: Duration, ago: Duration) -> Result<(), String> {
    if told + ago + SEEN_LATE >= finish_after && told <= finish_after {
        return Ok(());
    }
    Err(format!("the upgrade waits for {told:?}, and a member was started {ago:?} ago, not {finish_after:?}"))
}

impl Laws {
    /// The cluster starts with the old version on these nodes, and with this setting `upgrade.finishAfter`.
    pub fn upgrade_begins(&self, first: BTreeSet<u64>, finish_after: Duration) {
        self.lock().upgrade = NotTooEarly { finish_after: Some(finish_after), first, ran: BTreeMap::new() };
    }

    /// An operator requests the end of the upgrade.
    pub fn upgrade_may_finish(&self) {
        self.lock().upgrade.finish_after = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observation::Membership;

    fn seen(level: Level, members: &[u64]) -> Observation {
        let membership = Membership { voters: members.iter().copied().collect(), ..Membership::default() };
        Observation { membership, level, reads: Level::NEWEST, ..Observation::default() }
    }

    /// The judgment of an upgrade that finishes after these nodes have run the new version for some seconds.
    fn finishes(ran: &[(u64, u64)], members: &[u64]) -> Result<(), String> {
        let (first, finish_after) = (BTreeSet::from([1, 2, 3]), Some(Duration::from_secs(30)));
        let mut law = NotTooEarly { finish_after, first, ran: BTreeMap::new() };
        for (node, seconds) in ran {
            law.observe(*node, Duration::from_secs(*seconds), Duration::ZERO, &seen(Level::OLDEST_SERVED, members))
                .unwrap();
        }
        law.observe(1, Duration::ZERO, Duration::ZERO, &seen(Level::NEWEST, members))
    }

    #[test]
    fn the_last_member_counts() {
        finishes(&[(1, 90), (2, 30), (3, 31)], &[1, 2, 3]).unwrap();
        finishes(&[(1, 90), (2, 30), (2, 1), (3, 31)], &[1, 2, 3]).unwrap();
        assert!(finishes(&[(1, 90), (2, 60), (3, 29)], &[1, 2, 3]).is_err());
        assert!(finishes(&[(1, 90), (2, 60)], &[1, 2, 3]).is_err());
        finishes(&[(1, 90), (2, 60), (4, 1)], &[1, 2, 4]).unwrap();
    }

    #[test]
    fn an_upgrade_that_would_end_too_early_or_too_late_is_seen() {
        let seconds = Duration::from_secs;
        check_wait(seconds(28), seconds(30), seconds(2)).unwrap();
        assert!(check_wait(seconds(10), seconds(30), seconds(2)).is_err());
        assert!(check_wait(seconds(31), seconds(30), seconds(2)).is_err());
    }
}
