//! What has become of each entry that was on a disk. No law needs this: it shows which rare outcomes a run has had.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{GroupId, LogId};

use super::log::Event;
use crate::coverage::rare::Fate;
use crate::laws::Laws;

/// The entries of one group.
#[derive(Default)]
pub struct Fates {
    entries: BTreeMap<LogId, Fate>,
    /// By term.
    leaders: BTreeMap<u64, u64>,
}

impl Fates {
    /// A node has sent an append as the leader of a term.
    pub fn leads(&mut self, node: u64, term: u64) {
        self.leaders.insert(term, node);
    }

    pub fn observe(&mut self, at: Duration, node: u64, event: &Event) {
        match event {
            Event::Appended { id, logged, .. } => {
                let new = || Fate { id: *id, does: logged.does.clone(), seen: at, ..Fate::default() };
                self.entries.entry(*id).or_insert_with(new);
            }
            Event::Truncated(gone) => {
                for id in gone.iter().filter(|id| self.leaders.get(&id.term.0) == Some(&node)) {
                    self.entries.entry(*id).and_modify(|fate| fate.is_discarded = true);
                }
            }
            Event::Voted { .. } | Event::Purged(_) | Event::Committed { .. } => {}
        }
    }
}

impl Laws {
    /// Whether the leader that has appended an entry has truncated it.
    pub fn is_discarded(&self, id: LogId) -> bool {
        self.lock().durable.of(id.group()).fates.entries.get(&id).is_some_and(|fate| fate.is_discarded)
    }

    /// All entries of a run whose groups end with these.
    pub fn fates(&self, heads: &BTreeMap<GroupId, LogId>) -> Vec<Fate> {
        let mut all = Vec::new();
        for (group, head) in heads {
            let mut inner = self.lock();
            let state = inner.durable.of(*group);
            // The model reports a log that cannot be read.
            let committed = state.committed_up_to(*head).unwrap_or_default();
            let committed = BTreeSet::from_iter(committed.into_iter().map(|(id, _)| id));
            all.extend(state.fates.entries.values().map(|fate| Fate {
                leader: state.fates.leaders.get(&fate.id.term.0).copied(),
                is_committed: committed.contains(&fate.id),
                ..fate.clone()
            }));
        }
        all
    }
}
