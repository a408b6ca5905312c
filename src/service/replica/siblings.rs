//! What the replica of group 0 needs of the other groups. The layers above provide it.

use std::sync::Arc;

use confman_core::base::{GroupId, LogIndex};
use confman_core::host::BoxFuture;
use confman_storage::watch::{Ended, Filter, Since};

use crate::replica::ApiHandle;

/// The groups that were split from group 0.
pub(crate) trait Siblings: Send + Sync {
    /// Their replicas on this node.
    fn replicas(&self) -> Vec<ApiHandle>;
    /// The replica that this node uses for its own clients.
    fn local(&self, group: GroupId) -> Option<ApiHandle>;
    /// The changes in the log of group 0, including those whose rows have moved to other groups since.
    fn changes_before_splits(&self, after: LogIndex, filter: Filter) -> BoxFuture<'_, Result<Since, Ended>>;
}

impl ApiHandle {
    /// `None` in another group than group 0.
    pub(super) fn siblings(&self) -> Option<Arc<dyn Siblings>> {
        self.shared.siblings.get()?.upgrade()
    }

    pub(super) fn other_replicas(&self) -> Vec<ApiHandle> {
        self.siblings().map(|siblings| siblings.replicas()).unwrap_or_default()
    }

    /// The replicas on this node, with that of group 0.
    pub(crate) fn all_replicas(&self) -> impl Iterator<Item = ApiHandle> {
        self.other_replicas().into_iter().chain([self.clone()])
    }
}
