//! The events of its ancestors that a namespace has in its effective audit log, and for hooks.
//!
//! Source: the guide on environments. For events before the floor, the state at the floor decides. If a split has taken
//! an ancestor of that state away, nothing was inherited.

use std::time::Duration;

use confman_core::base::GroupId;

use super::logs::Logs;
use super::state::{Change, Cut, Id, State};

/// What a namespace has inherited, according to any replica that a request can have asked.
pub struct Inheritance<'a> {
    state: &'a State,
    logs: &'a Logs,
    descendant: &'a str,
    /// The floors that those replicas can have had.
    floors: Vec<u64>,
    /// An index of group 0 that the node has applied.
    applied: u64,
    /// The time of the response.
    ended: Duration,
}

impl<'a> Inheritance<'a> {
    /// `cut` is the state of the page.
    pub fn new(state: &'a State, logs: &'a Logs, descendant: &'a str, cut: &Cut, ended: Duration) -> Inheritance<'a> {
        let group = logs.owner(descendant);
        let applied = cut.index(GroupId::MAIN);
        // The replica of another group can be on another node, and lag.
        let oldest = if group == GroupId::MAIN { applied } else { applied.min(logs.birth(group)) };
        Inheritance { state, logs, descendant, floors: logs.floors(group, oldest, ended), applied, ended }
    }

    /// Whether the event of a change is inherited. `None` if that depends on the replica, and on when it was asked.
    pub fn has(&self, change: &Change) -> Option<bool> {
        let at = change.stamp.at;
        if self.logs.index_in(self.logs.owner(self.descendant), at).is_none() {
            return Some(false);
        }
        // An event has the old value too, so the descendant must have seen both.
        let mut states = Vec::from_iter(self.floors.iter().map(|floor| [0, 1].map(|n| (at.index.0 - n).max(*floor))));
        states.dedup();
        let mut verdicts = states.into_iter().map(|indexes| match indexes.map(|index| self.shows(change, index)) {
            [Some(false), _] | [_, Some(false)] => Some(false),
            [after, before] => after.and(before),
        });
        let first = verdicts.next().expect("there is a floor");
        first.filter(|_| verdicts.all(|other| other == first))
    }

    /// Whether the descendant gets the row of a change at an index. `None` if that depends on a split during the request.
    fn shows(&self, change: &Change, index: u64) -> Option<bool> {
        let key = match &change.id {
            Id::Entry((_, key)) => key,
            Id::Event(Some(key)) if change.action == "config.erase" => key,
            Id::Namespace(_) if change.notes.iter().any(|(member, _)| *member == "detail") => "",
            _ => return Some(false),
        };
        let cut = self.logs.cut(self.logs.owner(self.descendant), index);
        let sources = self.state.sources(self.descendant, &cut);
        let Some(place) = sources.iter().position(|source| *source == change.namespace) else { return Some(false) };
        if self.state.winner(&sources[..place], key, &cut).is_some() {
            return Some(false);
        }
        let splits = self.state.separating_splits(self.logs, self.descendant, &cut);
        if splits.iter().any(|group| self.logs.birth(*group) <= self.applied) {
            return Some(false);
        }
        splits.iter().all(|group| !self.logs.is_split_by(*group, self.ended)).then_some(true)
    }
}
