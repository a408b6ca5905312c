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
//! | `mod` | what a watcher asks for |
//! | `revision`, `source` | what it gets, and where the changes come from |
//! | `recent` | the newest changes, and which watchers to wake |
//! | `hub` | the task that reads the newest changes; how watches start and end |
//! | `watcher` | a single watcher |

mod hub;
mod recent;
mod revision;
mod source;
#[cfg(test)]
mod tests;
mod watcher;

use std::sync::Arc;

use confman_core::base::{GroupId, LogId};
use confman_core::host::StoreError;
use confman_core::model::{Grants, Key, Namespace, Role};
pub use hub::Hub;
pub use revision::{Event, Revision};
use serde::{Deserialize, Serialize};
pub use source::{Since, Source};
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
