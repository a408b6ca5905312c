//! Where the changes come from.

use confman_core::base::{Level, LogId, LogIndex};
use confman_core::host::{BoxFuture, StoreError};
use confman_core::model::{Key, Namespace};
use serde::{Deserialize, Serialize};

use super::{Ended, Filter};
use crate::keys::ChangedPage;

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
    /// The format level, which decides which earlier values are concealed.
    fn level(&self) -> Level {
        Level::FIRST
    }
    /// Up to which index the applied changes may be of entries that other groups or nodes have. The hub does not learn
    /// in time that those were erased, or have become secrets.
    fn elsewhere_upto(&self, _applied: LogIndex) -> Option<LogIndex> {
        None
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
