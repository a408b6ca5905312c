//! What the Apply actor shows to readers.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use bytes::Bytes;
use confman_core::base::{LogId, RaisedAlarms};
use confman_core::host::{KeyRange, StoreView};

use super::checked::CheckedView;
use super::open::OpenStore;
use super::{ApplyError, SnapshotMetaParts};
use crate::keys::{StateView, everything};

/// See [`ApplyHandle::snapshot_view`](super::ApplyHandle::snapshot_view).
pub type SnapshotView = (SnapshotMetaParts, Arc<dyn StoreView>, KeyRange);

/// State that handles read without a message. Replaced after each commit. The lock is held only for a moment.
pub(super) struct Published {
    pub state: StateView,
    /// `None` if the store is closed. Then `state` contains only what is in memory.
    pub store: Option<Arc<OpenStore>>,
    pub membership: Option<(LogId, Bytes)>,
    pub alarms: RaisedAlarms,
}

pub(super) fn lock(published: &Mutex<Published>) -> MutexGuard<'_, Published> {
    published.lock().expect("nothing panics while it holds this lock")
}

/// The state, and a view of it to build a snapshot from.
pub(super) fn snapshot_view(published: &Mutex<Published>) -> Result<(StateView, SnapshotView), ApplyError> {
    let (view, membership) = {
        let published = lock(published);
        if published.store.is_none() {
            return Err(ApplyError::Reopening);
        }
        (published.state.clone(), published.membership.clone())
    };
    let last = view.applied().ok_or(ApplyError::Empty)?;
    let (membership_at, membership) = membership.ok_or(ApplyError::Empty)?;
    let store = view.store_name().to_owned();
    let damage = Arc::new(OnceLock::new());
    let checked = CheckedView::new(view.group(), &view, damage.clone());
    Ok((view, (SnapshotMetaParts { last, membership_at, membership, store, damage }, Arc::new(checked), everything())))
}
