//! What the replicas of the groups report.

use std::collections::{BTreeMap, BTreeSet};

use confman_consensus::raft::RaftRole;
use confman_core::base::{GroupId, LogId};
use confman_core::model::Registry;
use confman_service::replica::GroupReport;

use super::{ABSTAINS, BORN_ONCE, ONE_GROUP, UNNOTICED};
use crate::laws::{Laws, leaders, progress, state};
use crate::observation::Observation;
use crate::runtime::elapsed;

/// The replicas of all groups other than group 0.
#[derive(Default)]
pub struct Replicas {
    states: BTreeMap<GroupId, state::EqualState>,
    /// The newest entry that a node has applied in a group, in any of its processes and replicas.
    applied: BTreeMap<(u64, GroupId), LogId>,
    /// The votes since the last reports.
    votes: BTreeSet<(u64, GroupId)>,
    /// The voters of each group at its switch.
    first_voters: BTreeMap<GroupId, BTreeSet<u64>>,
    born: BTreeSet<GroupId>,
    may_ask_for_keys: bool,
    has_rollouts: bool,
    pub may_split: bool,
}

impl Laws {
    /// An operator is about to ask for a split.
    pub fn split_asked(&self) {
        self.lock().replicas.may_split = true;
    }

    /// Whether a split was requested.
    pub fn may_split(&self) -> bool {
        self.lock().replicas.may_split
    }

    /// A client asks for a rotation of the keyring. For that, a node asks group 0 on all members.
    pub fn rotation_asked(&self) {
        self.lock().replicas.may_ask_for_keys = true;
    }

    /// The run has rollouts. For those, a node asks all members for their reports.
    pub fn expect_rollouts(&self) {
        self.lock().replicas.has_rollouts = true;
    }

    /// A node has sent a frame that only groups need. `is_question` if it is only one to group 0.
    pub fn frame_of_groups(&self, node: u64, content: &str, is_question: bool) {
        let is_for_keys = is_question && self.lock().replicas.may_ask_for_keys;
        let is_census = is_question && self.lock().replicas.has_rollouts;
        if !is_for_keys && !is_census && !self.may_split() {
            self.judge(
                elapsed(),
                UNNOTICED,
                Err(format!("node {node} sends a frame that {content}, as only clusters with several groups do")),
            );
        }
    }

    /// A node has sent a vote in a group, for itself or for another node.
    pub fn group_vote(&self, node: u64, group: GroupId) {
        self.lock().replicas.votes.insert((node, group));
    }

    /// Forgets the votes of replicas that have not reported since. They have ended.
    pub fn forget_group_votes(&self) {
        self.lock().replicas.votes.clear();
    }

    /// Checks the report of a replica. `birth` is known if its node has applied the switch.
    pub fn observe_replica(&self, node: u64, report: &GroupReport, birth: Option<LogId>) {
        let GroupReport { group, term, applied, committed, state_hash, last_log, .. } = *report;
        // Consensus has not reported yet.
        if term.0 == 0 {
            return;
        }
        let seen = Observation {
            term: term.0,
            leads: report.role == RaftRole::Leader,
            applied,
            committed,
            state_hash,
            last_log: last_log.map(|index| LogId { term, index }),
            ..Observation::default()
        };
        let inner = &mut *self.lock();
        let replicas = &mut inner.replicas;
        let had = replicas.applied.entry((node, group)).or_default();
        let needed = birth.unwrap_or_default().max(*had);
        let voted_early = replicas.votes.remove(&(node, group)) && last_log < Some(needed.index);
        let fail = |is_broken: bool, law, what: std::fmt::Arguments<'_>| {
            (law, if is_broken { Err(format!("node {node} in group {group} {what}")) } else { Ok(()) })
        };
        let states = replicas.states.entry(group).or_default();
        let checked = [
            fail(voted_early, ABSTAINS, format_args!("has voted with a log up to {last_log:?}, which lacks {needed}")),
            fail(term < had.term, progress::NAME, format_args!("is in term {term} after it had applied {had}")),
            fail(
                LogId { term, ..needed }.group() != group,
                ONE_GROUP,
                format_args!("is in term {term} of another group"),
            ),
            (leaders::NAME, inner.leaders.observe(node, &seen)),
            (state::NAME, states.observe(node, &seen).map_err(|what| format!("group {group}: {what}"))),
        ];
        *had = applied.unwrap_or_default().max(*had);
        for (law, checked) in checked {
            inner.check(elapsed(), law, checked, &[]);
        }
        let judged = inner.durable.of(group).observe(node, &seen);
        inner.check_all(elapsed(), &crate::laws::durable::OF_STATES, judged, &[]);
    }

    /// Checks the registry of a node against the log lines of the nodes that have made a group.
    pub fn observe_births(&self, registry: &Registry, births: &[(u64, String)]) {
        let inner = &mut *self.lock();
        for (group, state) in &registry.groups {
            let Replicas { first_voters, born, applied, .. } = &mut inner.replicas;
            let voters =
                first_voters.entry(*group).or_insert_with(|| state.members.voters.iter().map(|node| node.0).collect());
            inner.durable.of(*group).begins_with(voters);
            if !registry.is_born(*group) || !born.insert(*group) {
                continue;
            }
            let birth = format!("={}", state.birth);
            let has_made = |node: &&u64| {
                applied.contains_key(&(**node, *group))
                    || births.iter().any(|(by, line)| by == *node && line.ends_with(&birth))
            };
            let made = Vec::from_iter(voters.iter().filter(has_made));
            let judged = if made.len() > voters.len() / 2 {
                Ok(())
            } else {
                Err(format!("group {group} counts as born, but of its voters {voters:?} only {made:?} have made it"))
            };
            inner.check(elapsed(), BORN_ONCE, judged, &[]);
        }
        if let Some((last, earlier)) = births.split_last()
            && earlier.contains(last)
        {
            inner.check(
                elapsed(),
                BORN_ONCE,
                Err(format!("node {} says for the second time: {}", last.0, last.1)),
                &[],
            );
        }
    }
}
