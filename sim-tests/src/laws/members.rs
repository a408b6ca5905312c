use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;

use super::Laws;
use crate::observation::Observation;

/// The members of the cluster are those that operators have requested. Nobody joins or leaves without a request, and a
/// change that was reported as done is not undone. A refused removal has no effect, also later. A learner becomes a
/// voter only on request, and a voter never becomes a learner: whoever leaves is no longer a member.
///
/// Confman's own law. Operators are promised this: "Changing the cluster" in the guide on operation, and "Retries" in
/// the one on failures.
#[derive(Default)]
pub struct AskedFor {
    first: BTreeSet<u64>,
    came: BTreeSet<u64>,
    /// For each node, the number of requests that may have removed it, or may still do so.
    went: BTreeMap<u64, u32>,
    done: Vec<(Asked, LogId)>,
    /// The first committed membership that each node was seen to vote in.
    voted: BTreeMap<u64, LogId>,
}

pub const NAME: &str = "the members are those that were requested";

/// A requested change of the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Asked {
    Add { node: u64 },
    Remove { node: u64 },
    Replace { old: u64, node: u64 },
    Promote { node: u64 },
    Lead { node: u64 },
}

impl Asked {
    fn comes(self) -> Option<u64> {
        match self {
            Asked::Add { node } | Asked::Replace { node, .. } | Asked::Promote { node } => Some(node),
            Asked::Remove { .. } | Asked::Lead { .. } => None,
        }
    }

    fn goes(self) -> Option<u64> {
        match self {
            Asked::Remove { node } | Asked::Replace { old: node, .. } => Some(node),
            Asked::Add { .. } | Asked::Promote { .. } | Asked::Lead { .. } => None,
        }
    }
}

impl AskedFor {
    pub fn observe(&mut self, node: u64, seen: &Observation) -> Result<(), String> {
        let membership = &seen.membership;
        let Some(at) = membership.at.filter(|_| !self.first.is_empty()) else { return Ok(()) };
        if membership.committed {
            for voter in &membership.voters {
                let first = self.voted.entry(*voter).or_insert(at);
                *first = at.min(*first);
            }
        }
        let members = membership.members();
        let may_be_gone = |id: u64| self.went.get(&id).is_some_and(|requests| *requests > 0);
        let wrong = |what: String| Err(format!("node {node} has a membership, of {at}, {what}"));
        if let Some(stranger) = members.iter().find(|id| !self.first.contains(id) && !self.came.contains(id)) {
            return wrong(format!("with node {stranger}, which nobody added"));
        }
        let mut staying = self.first.iter().copied().filter(|id| !may_be_gone(*id));
        if let Some(gone) = staying.find(|id| !membership.voters.contains(id)) {
            return wrong(format!("in which node {gone} does not vote, which nobody removed"));
        }
        // An entry of a later term may be in a log that lacks the committed one, until a leader replaces it.
        let follows = |voted: &LogId| *voted < at && (membership.committed || voted.term == at.term);
        let has_voted = |id: &u64| self.voted.get(id).is_some_and(follows);
        if let Some(learner) = membership.learners.iter().copied().find(has_voted) {
            return wrong(format!("in which node {learner} only learns, and it voted before"));
        }
        for (asked, done) in self.done.iter().filter(|(_, done)| at >= *done) {
            if let Some(id) = asked.comes().filter(|id| !may_be_gone(*id) && !membership.voters.contains(id)) {
                return wrong(format!("in which node {id} does not vote, and {asked:?} was done at {done}"));
            }
            if let Some(id) = asked.goes().filter(|id| members.contains(id)) {
                return wrong(format!("with node {id}, and {asked:?} was done at {done}"));
            }
        }
        Ok(())
    }
}

impl Laws {
    /// Sets the initial members of the cluster.
    pub fn first_members(&self, nodes: BTreeSet<u64>) {
        self.lock().members.first = nodes;
    }

    /// An operator has requested a change.
    pub fn change_asked(&self, asked: Asked) {
        let members = &mut self.lock().members;
        members.came.extend(asked.comes());
        if let Some(node) = asked.goes() {
            *members.went.entry(node).or_default() += 1;
        }
    }

    /// An operator was told that the cluster did not make the requested change. A new node may be a learner
    /// nevertheless, but nobody was removed.
    pub fn change_refused(&self, asked: Asked) {
        let members = &mut self.lock().members;
        if let Some(node) = asked.goes()
            && let Some(requests) = members.went.get_mut(&node)
        {
            *requests = requests.saturating_sub(1);
        }
    }

    /// An operator was told that a change is done, with the log entry `at`.
    pub fn change_done(&self, asked: Asked, at: LogId) {
        self.lock().members.done.push((asked, at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observation::Membership;

    fn seen(index: u64, voters: &[u64], learners: &[u64]) -> Observation {
        let (voters, learners) = (voters.iter().copied().collect(), learners.iter().copied().collect());
        let membership = Membership { at: Some(LogId::new(1, index)), voters, learners, ..Membership::default() };
        Observation { membership, ..Observation::default() }
    }

    fn committed(index: u64, voters: &[u64], learners: &[u64]) -> Observation {
        let seen = seen(index, voters, learners);
        Observation { membership: Membership { committed: true, ..seen.membership }, ..Observation::default() }
    }

    fn of_three() -> Laws {
        let laws = Laws::default();
        laws.first_members(BTreeSet::from([1, 2, 3]));
        laws
    }

    fn holds(laws: &Laws, seen: &Observation) -> bool {
        laws.lock().members.observe(1, seen).is_ok()
    }

    #[test]
    fn who_comes_and_goes_unasked_is_seen() {
        let laws = of_three();
        let holds = |seen: &Observation| holds(&laws, seen);
        assert!(holds(&seen(1, &[1, 2, 3], &[])) && holds(&Observation::default()));
        assert!(!holds(&seen(2, &[1, 2, 3, 4], &[])) && !holds(&seen(2, &[1, 2, 3], &[4])));
        assert!(!holds(&seen(2, &[1, 2], &[])) && !holds(&seen(2, &[1, 2], &[3])));
        laws.change_asked(Asked::Add { node: 4 });
        assert!(holds(&seen(2, &[1, 2, 3], &[4])) && holds(&seen(3, &[1, 2, 3, 4], &[])));
        laws.change_done(Asked::Add { node: 4 }, LogId::new(1, 3));
        assert!(holds(&seen(2, &[1, 2, 3], &[4])) && !holds(&seen(3, &[1, 2, 3], &[4])));
        laws.change_asked(Asked::Remove { node: 4 });
        assert!(holds(&seen(5, &[1, 2, 3], &[])) && holds(&seen(4, &[1, 2, 3, 4], &[])));
        laws.change_done(Asked::Remove { node: 4 }, LogId::new(1, 5));
        assert!(holds(&seen(4, &[1, 2, 3, 4], &[])) && !holds(&seen(6, &[1, 2, 3, 4], &[])));
    }

    #[test]
    fn a_removal_that_was_refused_and_happens_is_seen() {
        let laws = of_three();
        let remove = Asked::Remove { node: 3 };
        laws.change_asked(remove);
        assert!(holds(&laws, &seen(2, &[1, 2], &[])), "it is under way");
        laws.change_refused(remove);
        assert!(!holds(&laws, &seen(2, &[1, 2], &[])) && holds(&laws, &seen(1, &[1, 2, 3], &[])));
        laws.change_asked(remove);
        laws.change_asked(remove);
        laws.change_refused(remove);
        assert!(holds(&laws, &seen(2, &[1, 2], &[])), "the other request may have done it");
    }

    #[test]
    fn a_voter_that_becomes_a_learner_is_seen() {
        let laws = of_three();
        laws.change_asked(Asked::Remove { node: 3 });
        laws.change_asked(Asked::Add { node: 4 });
        assert!(holds(&laws, &committed(3, &[1, 2, 3], &[4])));
        assert!(holds(&laws, &seen(5, &[1, 2, 3, 4], &[])), "it may never be committed");
        assert!(holds(&laws, &committed(6, &[1, 2, 3], &[4])));
        assert!(!holds(&laws, &seen(7, &[1, 2], &[3, 4])));
        assert!(holds(&laws, &seen(7, &[1, 2], &[4])));
    }
}
