use std::collections::BTreeMap;

use confman::base::{LogId, WallTime};
use rand::RngExt;
use rand::rngs::StdRng;

use super::{Became, Changed, Moment, Name, Outcome, Request, Shown, Was};
use crate::schedule::Past;

/// The maximum number of states of an entry that a client remembers.
const STATES_MAX: usize = 4;

/// The knowledge of a client from responses, on which its next requests depend.
#[derive(Default)]
pub(super) struct Memory {
    /// The newest revision that any node had applied.
    newest: Option<LogId>,
    /// The last known revision of each entry. `None` if it was absent.
    now: BTreeMap<Name, Option<LogId>>,
    /// Past states of entries, with their revisions.
    states: BTreeMap<Name, Vec<(LogId, Was)>>,
    revisions: Vec<LogId>,
    times: Vec<WallTime>,
}

impl Memory {
    pub fn newest(&self) -> Option<LogId> {
        self.newest
    }

    /// The revision of the entry, or `Some(None)` if it was absent. `None` if nothing is known.
    pub fn now(&self, name: &Name) -> Option<Option<LogId>> {
        self.now.get(name).copied()
    }

    /// A past state of an entry. If none is known, and sometimes otherwise, it is a revision that no entry has.
    pub fn state(&self, name: &Name, rng: &mut StdRng) -> (LogId, Was) {
        let known = self.states.get(name).map_or(&[][..], |states| states);
        match rng.random_range(0..=2 * known.len()) {
            0 => (LogId::new(1, 1), Was::Nothing),
            chosen => known[(chosen - 1) / 2].clone(),
        }
    }

    /// A time or revision from a response: the last one, or a random one.
    pub fn moment(&self, past: Past, rng: &mut StdRng) -> Option<Moment> {
        let last = rng.random_ratio(1, 10);
        let chosen = |known: usize, rng: &mut StdRng| match known {
            0 => None,
            known if last => Some(known - 1),
            known => Some(rng.random_range(0..known)),
        };
        match past {
            Past::Revision => chosen(self.revisions.len(), rng).map(|n| Moment::Revision(self.revisions[n])),
            // The exact time of a change, or the millisecond before it.
            Past::Time => chosen(self.times.len(), rng)
                .map(|n| Moment::Time(WallTime(self.times[n].0 - u64::from(rng.random_bool(0.3))))),
        }
    }

    /// Remembers the outcome of a request.
    pub fn told(&mut self, request: &Request, outcome: &Outcome) {
        if let Some(applied) = outcome.applied() {
            self.revisions.push(applied);
            self.newest = self.newest.max(Some(applied));
        }
        let set = |value: &String| Was::Set(value.clone());
        match (request, outcome) {
            (
                Request::Set { name, value } | Request::RollBack { name, was: Was::Set(value), .. },
                Outcome::Set { revision, .. },
            ) => self.became(name, *revision, set(value)),
            (_, Outcome::Deleted { revision }) => {
                request.name().into_iter().for_each(|name| self.became(name, *revision, Was::Deleted));
            }
            (Request::Txn { changes, .. }, Outcome::Committed { revision, results }) => {
                for (change, result) in changes.iter().zip(results) {
                    match (result, &change.value) {
                        (Changed::Set { .. }, Some(value)) => self.became(&change.name, *revision, set(value)),
                        (Changed::Deleted, _) => self.became(&change.name, *revision, Was::Deleted),
                        _ => self.is(&change.name, None),
                    }
                }
            }
            (_, Outcome::NotCommitted { failed, .. }) => {
                failed.iter().for_each(|unlike| self.is(&unlike.name, unlike.current));
            }
            (Request::Delete { name } | Request::Get { name, at: None }, Outcome::Absent { .. }) => self.is(name, None),
            (_, Outcome::Failed { current, .. }) => {
                request.name().into_iter().for_each(|name| self.is(name, *current));
            }
            (Request::Get { at, .. }, Outcome::Found { entry, .. }) => {
                self.shown(entry);
                if at.is_none() {
                    self.is(&entry.name, Some(entry.revision));
                }
            }
            (_, Outcome::Listed { items, .. }) => items.first().into_iter().for_each(|entry| self.shown(entry)),
            (Request::History { name, .. }, Outcome::Remembered { states, .. }) => {
                for Became { revision, to } in states.iter().take(STATES_MAX) {
                    match to {
                        Some(entry) => self.shown(entry),
                        None => self.was(name, *revision, Was::Deleted),
                    }
                }
            }
            _ => {}
        }
    }

    fn shown(&mut self, entry: &Shown) {
        self.times.extend(WallTime::parse(&entry.updated));
        self.was(&entry.name, entry.revision, Was::Set(entry.value.clone()));
    }

    fn became(&mut self, name: &Name, revision: LogId, state: Was) {
        self.is(name, (state != Was::Deleted).then_some(revision));
        self.was(name, revision, state);
    }

    fn is(&mut self, name: &Name, at: Option<LogId>) {
        self.now.insert(name.clone(), at);
    }

    fn was(&mut self, name: &Name, revision: LogId, state: Was) {
        let states = self.states.entry(name.clone()).or_default();
        if states.iter().all(|(known, _)| *known != revision) {
            states.push((revision, state));
            if states.len() > STATES_MAX {
                // Do not always remove the oldest state, so that some are kept for long.
                states.remove(revision.index.0 as usize % STATES_MAX);
            }
        }
    }
}
