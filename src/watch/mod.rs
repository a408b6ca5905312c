//! Watches: clients wait for changes.
//!
//! **A watcher has a position and a filter, and it pulls.** The position is a revision. The watcher gets the changes
//! after it, from the rows of changes that every node keeps. So there is no gap between old and new changes, a watcher
//! can continue from its position on any node, and the installation of a snapshot does not affect it.
//!
//! **The newest changes are also kept in memory** (`recent`), but only for speed: thousands of watchers must not read
//! the store for each write. A single task reads the new changes, as long as there are watchers. A watcher that is
//! further behind reads the store itself. Only one such watcher reads at a time, so that they do not delay the others.
//! Apply never waits for any of this.
//!
//! | file | contents |
//! |---|---|
//! | `mod` | what a watcher asks for, what it gets, and the source of the changes |
//! | `recent` | the newest changes, and which watchers to wake |
//! | `hub` | the task that reads the newest changes; how watches start and end |
//! | `watcher` | a single watcher |

mod hub;
mod recent;
#[cfg(test)]
mod tests;
mod watcher;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::{GroupId, LogId, LogIndex};
use crate::host::{BoxFuture, StoreError};
use crate::keys::{ChangedPage, KeyChange};
use crate::model::{Grants, Key, Namespace, Role};

pub use hub::Hub;
pub use watcher::{Step, Watcher};

/// Which changes a watcher gets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// `None` for all namespaces.
    pub namespace: Option<Namespace>,
    /// The prefix of the keys.
    pub prefix: String,
    /// The watcher gets changes only in namespaces that these allow to read. `None` for all.
    pub grants: Option<Arc<Grants>>,
    /// `namespace` and its ancestors. The watcher then gets their changes, and those of their parents. Other nodes are
    /// asked for all changes instead. Without a namespace it is empty, and the watcher gets all changes of parents.
    #[serde(skip)]
    pub lineage: Option<Arc<[Namespace]>>,
}

impl Filter {
    /// Empty for all namespaces.
    fn namespaces(&self) -> &[Namespace] {
        self.lineage.as_deref().unwrap_or(self.namespace.as_slice())
    }

    pub fn matches(&self, namespace: &Namespace, key: &Key) -> bool {
        (self.namespace.is_none() || self.namespaces().contains(namespace))
            && key.as_str().starts_with(&self.prefix)
            && self.grants.as_ref().is_none_or(|grants| grants.allow(Role::Reader, namespace))
    }
}

/// The changes of one revision, encoded as events.
#[derive(Debug)]
pub struct Revision {
    pub id: LogId,
    /// The events, separated by commas. All watchers share these bytes.
    json: Bytes,
    events: Vec<EventRange>,
    /// The namespace whose parents it has changed.
    reparented: Option<Namespace>,
}

#[derive(Debug)]
struct EventRange {
    namespace: Namespace,
    key: Key,
    /// They contain no secret.
    bytes: Range<usize>,
    /// Present if the entry is or was a secret.
    secret: Option<Box<KeyChange>>,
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

    pub fn has_secrets(&self) -> bool {
        self.events.iter().any(|event| event.secret.is_some())
    }

    /// Whether it has changed the parents of a namespace.
    pub fn is_of_parents(&self) -> bool {
        self.reparented.is_some()
    }

    fn namespaces(&self) -> impl Iterator<Item = &Namespace> {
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

    fn bytes(&self) -> usize {
        let secrets = self.events.iter().filter_map(|event| event.secret.as_ref());
        self.json.len() + secrets.map(|change| change.value_bytes()).sum::<usize>()
    }

    fn matches(&self, filter: &Filter) -> bool {
        self.events.iter().any(|event| filter.matches(&event.namespace, &event.key))
            || self
                .reparented
                .as_ref()
                .zip(filter.lineage.as_ref())
                .is_some_and(|(it, lineage)| lineage.is_empty() || lineage.contains(it))
    }
}

/// Encodes a change as an event: one JSON value without line breaks.
pub type EncodeEvent = fn(&KeyChange) -> Vec<u8>;

/// The state that is watched. Reading it may wait for the disk.
pub trait Source: Send + Sync {
    /// The changes after `after` of the keys that are `wanted`. It may end early, to stay within its limits.
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<Since, StoreError>;
    /// The log entry that comes this many entries before the last applied one, or the first entry.
    fn before_last(&self, entries: u64) -> Result<LogId, StoreError>;
    /// Returns true once `index` is applied, or false if it never will be.
    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool>;
    /// The revision of the last erasure.
    fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        Ok(None)
    }
    /// Gets the changes that [`Source::changed_since`] has reported as [`Since::Elsewhere`].
    fn fetch(&self, _after: LogIndex, _filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        Box::pin(std::future::ready(Ok(Since::Elsewhere)))
    }
}

/// See [`Source::changed_since`].
#[derive(Serialize, Deserialize)]
pub enum Since {
    Changed(ChangedPage),
    /// Other groups or other nodes have some of these changes: see [`Source::fetch`].
    Elsewhere,
    /// History before `oldest` is no longer kept.
    Compacted {
        oldest: LogId,
        current: LogId,
    },
}

/// Why a watch ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Ended {
    /// The position of the watcher is before `oldest`, and history before that is no longer kept.
    #[error("history before {oldest} is no longer kept")]
    Compacted { oldest: LogId, current: LogId },
    /// This node has ended all watches. The watcher can continue from the same position on another node.
    #[error("this node has ended its watches")]
    Stopped,
    /// No replica of this group responds.
    #[error("group {0} does not respond")]
    Unavailable(GroupId),
    /// The store failed.
    #[error("{0}")]
    Failed(StoreError),
}
