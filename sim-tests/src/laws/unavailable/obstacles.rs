//! What has kept a node, or the leaders that it needs, from serving a request.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use confman_core::base::GroupId;

use super::samples::{Members, Sample};
use super::{Circumstances, Failure, SAMPLED_WITHIN};

/// The time after an election in which each replica learns of the leader, and has its state confirmed.
const AFTER_ELECTION: Duration = Duration::from_millis(1_500);
/// A leader that hands over refuses writes before the next term begins.
const BEFORE_ELECTION: Duration = Duration::from_secs(1);
/// A replica lags if it lacks an entry that another one has applied this long ago.
const LAG: Duration = Duration::from_secs(1);

/// The surroundings of one request.
pub(super) struct Obstacles<'a> {
    pub run: &'a Circumstances,
    pub failure: &'a Failure,
    /// For how long a fault counts after its end.
    pub aftermath: Duration,
}

impl Obstacles<'_> {
    fn times(&self, before: Duration) -> Range<Duration> {
        self.failure.began.saturating_sub(before)..self.failure.ended + SAMPLED_WITHIN
    }

    /// The samples around the request. The first start of the cluster has no aftermath.
    fn samples(&self, before: Duration, after: Duration) -> &[Sample] {
        let times = self.times(before);
        let formed = self.run.samples.formed.unwrap_or_default().min(self.failure.began);
        self.run.samples.during(times.start.max(formed)..times.end + after)
    }

    fn recent(&self) -> &[Sample] {
        self.samples(self.aftermath, Duration::ZERO)
    }

    fn current(&self) -> &[Sample] {
        self.samples(Duration::ZERO, Duration::ZERO)
    }

    /// An obstacle in the node itself.
    pub fn of_node(&self) -> Option<&'static str> {
        let node = self.failure.node;
        if self.failure.is_stopping || !self.has_replica(GroupId::MAIN) {
            return Some("failures of a node that starts, stops or is not a member");
        }
        let mut states = self.recent().iter().filter_map(|it| it.node(node));
        states.any(|it| it.has_fault).then_some("failures of a node with a fault")
    }

    /// Whether the node had a replica in service during the whole request.
    pub fn has_replica(&self, group: GroupId) -> bool {
        self.current().iter().all(|it| it.is_in_service(self.failure.node, group))
    }

    /// Whether the node had an entry during the whole request.
    pub fn has_applied(&self, group: GroupId, index: u64) -> bool {
        self.current().iter().all(|it| it.applied(self.failure.node, group) >= index)
    }

    /// An obstacle between the node and the majorities of these groups, or all their members.
    pub fn of_groups(&self, groups: &BTreeSet<GroupId>, asks_all: bool) -> Option<&'static str> {
        // The nodes that serve the request in another group also need group 0, so that comes last.
        let mut involved = BTreeSet::from([self.failure.node]);
        for &group in groups.iter().rev() {
            let Some((leader, members)) = self.steady_leader(group) else {
                return Some("failures during an election, a split or a change of members");
            };
            let is_local = self.current().iter().any(|it| it.replica(self.failure.node, group).is_some());
            let mut needed = BTreeSet::from([leader]);
            if group == GroupId::MAIN {
                needed.extend(&involved);
            } else if is_local {
                needed.insert(self.failure.node);
            }
            if asks_all || !is_local {
                needed.extend(&members.all);
            }
            let follows = |node: &u64| self.works(*node, group) && self.is_linked(*node, leader);
            let serves =
                |node: &u64| members.all.contains(node) && follows(node) && self.is_linked(*node, self.failure.node);
            if !needed.iter().all(serves) {
                return Some("failures for lack of a leader or another needed node");
            }
            if members.voters.iter().filter(|node| follows(node)).count() * 2 <= members.voters.len() {
                return Some("failures for lack of a majority");
            }
            involved.extend(needed);
        }
        None
    }

    /// Whether a fault has limited the space of the node, of a leader of these groups, or of a voter that one needs.
    pub fn lacks_space(&self, groups: &BTreeSet<GroupId>) -> bool {
        let leads = |node| self.current().iter().any(|it| groups.iter().any(|group| it.is_followed(node, *group)));
        let states = self.recent().iter().flat_map(|it| &it.nodes);
        let full = BTreeSet::from_iter(states.filter(|it| it.lacks_space).map(|it| it.node));
        full.iter().any(|&node| leads(node) || (node == self.failure.node && !self.failure.is_write))
            || groups.iter().any(|group| self.needs_one_of(&full, *group))
    }

    /// Whether a group may lack a majority without these nodes.
    fn needs_one_of(&self, nodes: &BTreeSet<u64>, group: GroupId) -> bool {
        let Some((leader, members)) = self.steady_leader(group) else { return !nodes.is_empty() };
        let others = members.voters.difference(nodes);
        let healthy = others.filter(|node| self.works(**node, group) && self.is_linked(**node, leader));
        !members.voters.is_disjoint(nodes) && healthy.count() * 2 <= members.voters.len()
    }

    /// Whether the node did not lead a group, and could take `target` for its leader.
    pub fn may_redirect(&self, group: GroupId, target: u64) -> bool {
        let node = self.failure.node;
        let leads = |sample: &Sample, node| sample.leader(group).is_some_and(|it| it.node == node);
        if target == node || self.current().iter().all(|it| leads(it, node)) {
            return false;
        }
        // No sample shows a handover if both nodes stop a moment after it.
        let have_stopped = |sample: &Sample| sample.node(node).is_none() && sample.node(target).is_none();
        if self.current().iter().any(|it| leads(it, target) || have_stopped(it)) || self.has_missed_a_term(group) {
            return true;
        }
        let past = self.run.samples.during(self.times(Duration::MAX));
        let may_be_outdated = self.of_node().or_else(|| self.of_groups(&[group].into(), false)).is_some();
        may_be_outdated && past.iter().rev().any(|it| it.is_followed(target, group))
    }

    /// Whether a term of the request has ended, and no sample shows its leader.
    fn has_missed_a_term(&self, group: GroupId) -> bool {
        let samples = self.current();
        let terms = Vec::from_iter(samples.iter().filter_map(|it| it.group(group).map(|it| it.term).max()));
        let has_leader =
            |term| samples.iter().flat_map(|it| it.group(group)).any(|it| it.term == term && it.leader.is_some());
        terms.windows(2).any(|pair| (pair[0]..pair[1]).any(|term| !has_leader(term)))
    }

    /// `None` if the term or the members have changed around the request. An election ends with the first commit of its
    /// leader, which may need many round trips to find the ends of the other logs.
    fn steady_leader(&self, group: GroupId) -> Option<(u64, &Members)> {
        let samples = self.samples(AFTER_ELECTION, BEFORE_ELECTION);
        let first = samples[0].leader(group).filter(|it| it.applied_term == it.term)?;
        let stays = |sample: &Sample| {
            sample.leader(group).is_some_and(|it| it.term == first.term && it.members == first.members)
        };
        samples.iter().all(stays).then_some((first.node, first.members.as_ref()?))
    }

    /// Whether a replica has had no fault and no restart, and does not lag.
    fn works(&self, node: u64, group: GroupId) -> bool {
        let recent = self.recent();
        let Some(first) = recent[0].node(node).filter(|it| !it.has_fault) else { return false };
        let samples = &self.run.samples;
        let keeps_up =
            |at: Duration| samples.at(at).applied(node, group) >= samples.at(at.saturating_sub(LAG)).head(group);
        recent.iter().all(|it| it.node(node) == Some(first))
            && self.current().iter().all(|it| it.is_in_service(node, group))
            && keeps_up(self.failure.began)
            && keeps_up(self.failure.ended)
    }

    fn is_linked(&self, one: u64, other: u64) -> bool {
        !self.run.disturbed.between(one, other, &self.times(self.aftermath))
    }
}
