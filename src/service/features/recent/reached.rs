//! The writes that have reached the instances of a selection, newest first.
//!
//! Hundreds of namespaces can fail on one write to their base, so the writes of each namespace are read only once.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::mentions::mentioned_keys;
use confman_core::model::{AuditEvent, Key, KeyState, Namespace};

use super::scope::{Scope, writes_entry};
use super::walk::{Place, States, Visit, Walk};
use crate::rollouts::Followed;

limits! {
    REVISIONS_AT_ONCE: usize = 8;
    /// How many references of a rejected value are followed.
    REFERENCES_MAX: usize = 1000;
}

/// The newest revisions of each namespace, without what it inherits.
pub(super) struct OwnWrites<'a> {
    states: &'a States,
    by_namespace: BTreeMap<Namespace, Newest>,
}

#[derive(Default)]
struct Newest {
    visits: Vec<Visit>,
    is_complete: bool,
}

impl<'a> OwnWrites<'a> {
    pub fn new(states: &'a States) -> OwnWrites<'a> {
        OwnWrites { states, by_namespace: BTreeMap::new() }
    }

    fn nth(&mut self, namespace: &Namespace, n: usize) -> Result<Option<&Visit>, StoreError> {
        let known = self.by_namespace.entry(namespace.clone()).or_default();
        if n >= known.visits.len() && !known.is_complete {
            let scope = Scope::only(&self.states.own, namespace, false)?;
            let mut walk = Walk::new(self.states, &scope, known.visits.last().map(|visit| visit.place))?;
            // Of most namespaces, only the newest revision is needed.
            let wanted = n + (2 * n + 1).min(REVISIONS_AT_ONCE.get());
            while known.visits.len() < wanted && !known.is_complete {
                let visit = walk.step()?;
                known.is_complete = visit.is_none();
                known.visits.extend(visit);
            }
        }
        Ok(known.visits.get(n))
    }
}

pub(super) struct Reached<'a, 'w> {
    writes: &'w mut OwnWrites<'a>,
    followed: &'w Followed,
    /// The namespace and its ancestors, the winning one first. Each has the number of its revisions so far.
    sources: Vec<(Namespace, usize)>,
}

impl<'a, 'w> Reached<'a, 'w> {
    pub fn new(writes: &'w mut OwnWrites<'a>, followed: &'w Followed) -> Result<Reached<'a, 'w>, StoreError> {
        let lineage = writes.states.own.lineage(&followed.namespace, None)?;
        let mut sources: Vec<_> =
            lineage.into_iter().flat_map(|lineage| lineage.namespaces).map(|source| (source, 0)).collect();
        if !followed.is_effective && !followed.resolves {
            sources.truncate(1);
        }
        Ok(Reached { writes, followed, sources })
    }

    /// A key, and those from which the instances resolved its value after a revision. They need not exist.
    pub fn sources_of(&self, key: &str, after: Place) -> Result<BTreeSet<Key>, StoreError> {
        let view = &self.writes.states.own;
        let mut unread: Vec<_> = Key::parse(key).into_iter().collect();
        let mut keys: BTreeSet<_> = unread.iter().cloned().collect();
        if !self.followed.resolves {
            return Ok(keys);
        }
        let at = view.floor().map_or(after.revision.index, |floor| floor.index.max(after.revision.index));
        let Some(lineage) = view.lineage(&self.followed.namespace, Some(at))? else { return Ok(keys) };
        while let Some(key) = unread.pop() {
            let Some(entry) = view.read_effective_entry(&lineage, &key)? else { continue };
            for target in mentioned_keys(&entry.content.value).flat_map(Key::parse) {
                if keys.len() <= REFERENCES_MAX.get() && keys.insert(target.clone()) {
                    unread.push(target);
                }
            }
        }
        Ok(keys)
    }

    /// The next revision, with those of its events that have changed the values of the selection. It may have none.
    pub fn step(&mut self) -> Result<Option<Visit>, StoreError> {
        let mut newest = None::<Place>;
        for (source, passed) in &self.sources {
            newest = newest.max(self.writes.nth(source, *passed)?.map(|visit| visit.place));
        }
        let Some(place) = newest else { return Ok(None) };
        let view = &self.writes.states.own;
        let mut events = Vec::new();
        for depth in 0..self.sources.len() {
            let (nearer, [(source, passed), ..]) = self.sources.split_at_mut(depth) else { break };
            let Some(visit) = self.writes.nth(source, *passed)?.filter(|visit| visit.place == place) else { continue };
            *passed += 1;
            'events: for event in visit.events.iter().filter(|event| changes_values(self.followed, event)) {
                for (namespace, _) in nearer.iter() {
                    if let Some(key) = &event.key
                        && let Some(KeyState::Live(_)) = view.read_key_state_at(namespace, key, place.revision.index)?
                    {
                        continue 'events;
                    }
                }
                events.push(event.clone());
            }
        }
        Ok(Some(Visit { place, events }))
    }
}

fn changes_values(followed: &Followed, event: &AuditEvent) -> bool {
    match &event.key {
        Some(_) if !writes_entry(event) || event.old_digest == event.new_digest => false,
        Some(key) => followed.resolves || key.as_str().starts_with(&followed.prefix),
        None => event.is_of_parents() && (followed.resolves || followed.is_effective),
    }
}
