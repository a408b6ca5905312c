//! What a watcher gets.

use std::ops::Range;

use bytes::Bytes;
use confman_core::base::LogId;
use confman_core::model::{Key, Namespace};

use super::Filter;
use crate::keys::KeyChange;

/// The changes of one revision, encoded as events.
#[derive(Debug)]
pub struct Revision {
    pub id: LogId,
    /// The events, separated by commas. All watchers share these bytes.
    pub(super) json: Bytes,
    pub(super) events: Vec<EventRange>,
    /// The namespace whose parents it has changed.
    pub(super) reparented: Option<Namespace>,
}

#[derive(Debug)]
pub(super) struct EventRange {
    pub(super) namespace: Namespace,
    pub(super) key: Key,
    /// They contain no secret.
    pub(super) bytes: Range<usize>,
    /// Present if the entry is or was a secret.
    pub(super) secret: Option<Box<KeyChange>>,
}

/// See [`Revision::each`].
pub enum Event<'a> {
    Encoded(Bytes),
    /// What a watcher sees of it depends on its rights.
    Secret(&'a KeyChange),
}

impl Revision {
    /// The events that match the filter, each with its key.
    pub fn each<'a>(&'a self, filter: &'a Filter) -> impl Iterator<Item = (&'a Key, Event<'a>)> {
        self.events.iter().filter(|event| filter.matches(&event.namespace, &event.key)).map(|event| {
            let encoded = || Event::Encoded(self.json.slice(event.bytes.clone()));
            (&event.key, event.secret.as_deref().map_or_else(encoded, Event::Secret))
        })
    }

    /// What it has changed. A namespace without a key has other parents.
    pub fn names(&self) -> impl Iterator<Item = (&Namespace, Option<&Key>)> {
        let entries = self.events.iter().map(|event| (&event.namespace, Some(&event.key)));
        entries.chain(self.reparented.iter().map(|namespace| (namespace, None)))
    }

    /// The changes of entries that are or were secrets.
    pub(crate) fn secrets(&self) -> impl Iterator<Item = &KeyChange> {
        self.events.iter().filter_map(|event| event.secret.as_deref())
    }

    pub fn has_secrets(&self) -> bool {
        self.secrets().next().is_some()
    }

    /// Whether it has changed the parents of a namespace.
    pub fn is_of_parents(&self) -> bool {
        self.reparented.is_some()
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = &Namespace> {
        self.events.iter().map(|event| &event.namespace).chain(&self.reparented)
    }

    /// The events that match the filter, separated by commas. The pieces are to be concatenated.
    pub fn events(&self, filter: &Filter) -> Vec<Bytes> {
        let mut runs: Vec<Range<usize>> = Vec::new();
        for event in self.events.iter().filter(|event| filter.matches(&event.namespace, &event.key)) {
            match runs.last_mut() {
                // It starts right after the comma.
                Some(run) if run.end + 1 == event.bytes.start => run.end = event.bytes.end,
                _ => runs.push(event.bytes.clone()),
            }
        }
        let mut pieces = Vec::with_capacity(runs.len() * 2);
        for run in runs {
            if !pieces.is_empty() {
                pieces.push(Bytes::from_static(b","));
            }
            pieces.push(self.json.slice(run));
        }
        pieces
    }

    pub(super) fn bytes(&self) -> usize {
        self.json.len() + self.secrets().map(KeyChange::value_bytes).sum::<usize>()
    }

    pub(super) fn matches(&self, filter: &Filter) -> bool {
        self.events.iter().any(|event| filter.matches(&event.namespace, &event.key))
            || self
                .reparented
                .as_ref()
                .zip(filter.lineage.as_ref())
                .is_some_and(|(it, lineage)| lineage.is_empty() || lineage.contains(it))
    }
}
