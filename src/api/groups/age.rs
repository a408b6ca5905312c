//! The age of what this node shows of each group.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Groups;
use crate::api::{Age, Staleness};
use crate::base::GroupId;
use crate::base::limits::limits;
use crate::config::RaftConfig;

limits! {
    /// How often the node looks for groups that have stalled.
    CHECK_INTERVAL: Duration = Duration::from_millis(500);
}

impl Groups {
    /// The age of the replica on this node. Without one, a bound for the age of the last answer of another node.
    pub(crate) fn age(&self, group: GroupId) -> Age {
        if group == GroupId::MAIN {
            return self.main.age();
        }
        match self.local(group) {
            Some(replica) => replica.age(),
            None if self.with_row(group, |row| row.is_cut_off) => self.remote_age(group),
            None => Age::default(),
        }
    }

    /// A replica names its leader only while it is current, and a node shows no older state than it has seen.
    fn remote_age(&self, group: GroupId) -> Age {
        let limit = self.main.shared.backend.consensus.config().map_or(Duration::ZERO, RaftConfig::stale_after);
        let time = self.host().clock.now().since(self.with_row(group, |row| row.led_at));
        let staleness = if time > limit { Staleness::Stalled } else { Staleness::Unconfirmed };
        Age { staleness, time: time + limit }
    }

    /// Another node has answered, and named no leader.
    pub(super) fn note_stale_answer(&self, group: GroupId) {
        let answer = (self.host().clock.now(), self.remote_age(group));
        self.with_row(group, |row| row.stale_answer = Some(answer));
    }

    pub(crate) fn is_stalled(&self, group: GroupId) -> bool {
        self.age(group).staleness == Staleness::Stalled
    }

    /// Whether neither this node nor any that it has asked lately is current in a further group.
    pub(super) fn is_out_of_reach(&self, group: GroupId) -> bool {
        group != GroupId::MAIN && self.is_stalled(group) && self.remote_age(group).staleness == Staleness::Stalled
    }

    /// Runs a read of these groups, and also returns the age of the oldest one.
    pub(crate) async fn with_age<T>(&self, groups: &[GroupId], read: impl Future<Output = T>) -> (T, Age) {
        // A replica may catch up after it was read.
        let before = Age::oldest(groups.iter().filter_map(|group| self.local(*group)).map(|replica| replica.age()));
        let (began, found) = (self.host().clock.now(), read.await);
        let remote = groups.iter().filter(|group| **group != GroupId::MAIN);
        let answers = remote.filter_map(|group| self.with_row(*group, |row| row.stale_answer));
        (found, Age::oldest(answers.filter(|(at, _)| *at >= began).map(|(_, age)| age).chain([before])))
    }

    /// Ends the watches of groups that stall, logs such groups and slow links, and drops old reports of instances. Runs
    /// as long as the node.
    pub(crate) async fn watch_health(self) {
        let (host, mut known, mut was_slow) = (self.host(), BTreeSet::new(), false);
        loop {
            host.clock.sleep_until(host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
            self.table().rollouts.expire(host.clock.now());
            // A node that waits to be added has no data.
            if !self.main.is_initialized() {
                continue;
            }
            let stalled = BTreeSet::from_iter(self.registry().ids().filter(|group| self.is_stalled(*group)));
            for group in stalled.difference(&known) {
                tracing::warn!(stale_group = group.0, "this node gets no changes: its data is stale");
            }
            for group in known.difference(&stalled) {
                tracing::info!(stale_group = group.0, "this node gets changes again");
            }
            if !stalled.is_subset(&known) {
                self.table().split_or_stall.notify_waiters();
            }
            known = stalled;
            let slow = self.main.slow_link(&[(self.main.identity().node, self.main.health())].into());
            if let (false, Some(warning)) = (std::mem::replace(&mut was_slow, slow.is_some()), slow) {
                tracing::warn!("{}", warning.detail);
            }
        }
    }
}
