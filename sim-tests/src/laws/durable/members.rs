use std::collections::BTreeMap;

use super::log::Event;

/// The sets of voters of a membership. It needs a majority of each set.
type Sets = Vec<Vec<u64>>;

/// The voters, from the membership entries in the durable log of each machine.
#[derive(Default)]
pub struct Members {
    logs: BTreeMap<u64, Named>,
    /// The first voters of a group other than group 0, which are not in its log.
    pub first: Option<Vec<u64>>,
}

/// The memberships in the log of one machine.
#[derive(Default)]
struct Named {
    /// By the index of the entry.
    by_index: BTreeMap<u64, Sets>,
    last: u64,
    /// A snapshot replaced the entries up to here. Their memberships are unknown.
    gap: Option<u64>,
}

/// Voters change by joint consensus: two successive memberships in a log have a set of voters in common. So two
/// majorities can never decide independently.
///
/// Source: Ongaro and Ousterhout, 2014, section 6.
pub const NAME: &str = "voters change by joint consensus";

impl Members {
    /// Applies a change of a durable log. Fails if a new membership has no set in common with the previous one.
    pub fn observe(&mut self, node: u64, event: &Event) -> Result<(), String> {
        let named = self.logs.entry(node).or_default();
        match event {
            Event::Appended { id, voters, .. } => {
                named.last = id.index.0;
                let Some(voters) = voters else { return Ok(()) };
                let before = named.before(id.index.0).map(|(index, sets)| (index, sets.clone()));
                named.by_index.insert(id.index.0, voters.clone());
                match before {
                    Some((index, before)) if !before.iter().any(|set| voters.contains(set)) => Err(format!(
                        "node {node}'s log has the voters {voters:?} at {id}, and those before it, at {index}, are \
                         {before:?}"
                    )),
                    _ => Ok(()),
                }
            }
            Event::Truncated(gone) => {
                if let Some(first) = gone.first() {
                    named.by_index.split_off(&first.index.0);
                    named.last = first.index.0.saturating_sub(1);
                }
                Ok(())
            }
            Event::Purged(upto) => {
                if upto.index.0 > named.last {
                    (named.gap, named.last) = (Some(upto.index.0), upto.index.0);
                }
                Ok(())
            }
            Event::Voted { .. } | Event::Committed { .. } => Ok(()),
        }
    }

    /// The replica on a node has ended.
    pub fn forget(&mut self, node: u64) {
        self.logs.remove(&node);
    }

    /// The voters of the membership at this index that did not vote in the previous one.
    pub fn new_voters(&self, node: u64, index: u64) -> Vec<u64> {
        let Some(named) = self.logs.get(&node) else { return Vec::new() };
        let (Some(now), Some((_, before))) = (named.by_index.get(&index), named.before(index)) else {
            return Vec::new();
        };
        let mut new: Vec<u64> = now.iter().flatten().copied().collect();
        new.retain(|voter| !before.iter().flatten().any(|known| known == voter));
        new.sort_unstable();
        new.dedup();
        new
    }

    /// Whether the nodes `these` are a quorum for an entry at this index: of the voters at that index, or of later
    /// voters. A leader uses a new membership as soon as it is in its log (Ongaro's dissertation, section 4.1). The
    /// voters come from the logs of the nodes `by`, or from all logs if those contain no membership.
    ///
    /// After a joint membership is committed, its leader uses only the new voters, before any disk has the entry with
    /// them.
    pub fn are_quorum(&self, index: u64, these: &[u64], by: &[u64]) -> bool {
        let logs: Vec<&Named> = self
            .logs
            .iter()
            .filter(|(node, named)| by.contains(node) && !named.by_index.is_empty())
            .map(|(_, it)| it)
            .collect();
        let logs = if logs.is_empty() { self.logs.values().collect() } else { logs };
        let has_none = |named: &Named| named.by_index.range(..=index).next().is_none();
        let is_of_first = self.first.as_ref().is_some_and(|first| is_majority(first, these));
        if is_of_first && self.logs.iter().any(|(node, named)| by.contains(node) && has_none(named)) {
            return true;
        }
        logs.into_iter().any(|named| {
            let then = named.by_index.range(..=index).next_back();
            let later = named.by_index.range(index.saturating_add(1)..);
            then.into_iter().chain(later).any(|(at, sets)| {
                let goal_alone = || match &sets[..] {
                    [_, goal] => is_majority(goal, these) && self.is_held_by_majorities(*at, sets),
                    _ => false,
                };
                sets.iter().all(|voters| is_majority(voters, these)) || goal_alone()
            })
        })
    }

    /// Whether this membership is in enough logs to be committed.
    fn is_held_by_majorities(&self, index: u64, sets: &Sets) -> bool {
        let holds = |named: &Named| named.by_index.get(&index) == Some(sets);
        let holders: Vec<u64> = self.logs.iter().filter(|(_, named)| holds(named)).map(|(node, _)| *node).collect();
        sets.iter().all(|voters| is_majority(voters, &holders))
    }
}

fn is_majority(voters: &[u64], these: &[u64]) -> bool {
    voters.iter().filter(|voter| these.contains(voter)).count() > voters.len() / 2
}

impl Named {
    /// The previous membership, if the log still contains it.
    fn before(&self, index: u64) -> Option<(u64, &Sets)> {
        let (at, sets) = self.by_index.range(..index).next_back()?;
        self.gap.is_none_or(|gap| *at > gap).then_some((*at, sets))
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    fn append(term: u64, index: u64, voters: &[&[u64]]) -> Event {
        let voters = Some(voters.iter().map(|set| set.to_vec()).collect());
        Event::Appended { id: LogId::new(term, index), before: None, hash: 0, voters, logged: Default::default() }
    }

    #[test]
    fn a_majority_of_each_set_is_asked_for() {
        let mut members = Members::default();
        assert!(!members.are_quorum(5, &[1, 2, 3], &[1]), "nobody votes yet");
        members.observe(1, &append(0, 0, &[&[1, 2, 3, 4]])).unwrap();
        let holds = |members: &Members, index, these: &[u64]| members.are_quorum(index, these, &[1]);
        assert!(!holds(&members, 5, &[1, 2]) && holds(&members, 5, &[1, 2, 4]));
        assert!(!holds(&members, 5, &[1, 2, 5, 6]), "these do not vote");
        members.observe(1, &append(1, 9, &[&[1, 2, 3, 4], &[4, 5, 6]])).unwrap();
        assert!(!holds(&members, 9, &[1, 2, 3]) && !holds(&members, 9, &[4, 5, 6]));
        assert!(holds(&members, 9, &[1, 2, 3, 5, 6]));
        assert!(holds(&members, 5, &[1, 2, 3]), "who voted before may have counted it");
        assert_eq!(members.new_voters(1, 9), [5, 6]);
        for node in [2, 3, 4, 5] {
            assert!(!holds(&members, 9, &[4, 6]), "the joint membership is not committed yet");
            members.observe(node, &append(1, 9, &[&[1, 2, 3, 4], &[4, 5, 6]])).unwrap();
        }
        assert!(holds(&members, 9, &[4, 6]) && !holds(&members, 9, &[1, 2, 3]));
    }

    #[test]
    fn what_another_log_names_does_not_count() {
        let mut members = Members::default();
        for node in [1, 2] {
            members.observe(node, &append(0, 0, &[&[1, 2, 3]])).unwrap();
        }
        members.observe(2, &append(1, 5, &[&[1, 2, 3], &[2, 3, 4]])).unwrap();
        assert!(members.are_quorum(7, &[1, 3], &[1, 3]), "1 never had it");
        assert!(!members.are_quorum(7, &[1, 2], &[2]));
        members.observe(2, &Event::Truncated(vec![LogId::new(1, 5)])).unwrap();
        assert!(members.are_quorum(7, &[1, 2], &[2]));
    }

    #[test]
    fn a_change_in_one_step_is_seen() {
        let mut members = Members::default();
        members.observe(1, &append(0, 0, &[&[1, 2, 3]])).unwrap();
        members.observe(1, &append(1, 4, &[&[1, 2, 3], &[1, 2, 4]])).unwrap();
        members.observe(1, &append(1, 5, &[&[1, 2, 4]])).unwrap();
        assert!(members.observe(1, &append(1, 6, &[&[2, 4, 5]])).is_err());
        members.observe(2, &append(0, 0, &[&[1, 2, 3]])).unwrap();
        members.observe(2, &Event::Purged(LogId::new(1, 5))).unwrap();
        members.observe(2, &append(1, 6, &[&[1, 2, 4], &[2, 4, 5]])).unwrap();
    }
}
