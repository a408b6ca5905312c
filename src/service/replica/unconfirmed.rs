//! Finds the unconfirmed change requests that a write disarms: a revert fails if one of its entries has changed.
//!
//! Each write asks, so the entries are kept in memory. They are read again only after a step of a change request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use confman_core::base::{LogId, LogIndex};
use confman_core::host::StoreError;
use confman_core::model::{ChangeRequest, ChangeState, Key, Namespace, OpenChange, Record, Resource, TxnOp, View};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use crate::replica::{ApiHandle, ReadError};

/// The write of one entry. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct EntryWrite {
    pub namespace: Namespace,
    pub key: Key,
    pub is_delete: bool,
}

impl From<&TxnOp> for EntryWrite {
    fn from(op: &TxnOp) -> EntryWrite {
        let (namespace, key) = op.name();
        EntryWrite { namespace: namespace.clone(), key: key.clone(), is_delete: matches!(op, TxnOp::Delete { .. }) }
    }
}

/// An open change request with a timer.
struct TimedChange {
    id: String,
    revision: LogId,
    published: Option<LogIndex>,
    /// The entries that its revert restores, and whether it has deleted each. Empty unless it is unconfirmed.
    entries: BTreeMap<Namespace, BTreeMap<Key, bool>>,
}

impl TimedChange {
    fn of(record: Record) -> TimedChange {
        let change: ChangeRequest = record.body();
        let mut entries = BTreeMap::<Namespace, BTreeMap<Key, bool>>::new();
        if change.state == ChangeState::Unconfirmed {
            for left in change.left() {
                entries.entry(left.namespace).or_default().insert(left.key, left.revision.is_none());
            }
        }
        let published = change.published.map(|(revision, _)| revision.index);
        TimedChange { id: record.id.name, revision: record.revision, published, entries }
    }

    fn is_disarmed_by(&self, write: &EntryWrite) -> bool {
        let has_deleted = self.entries.get(&write.namespace).and_then(|keys| keys.get(&write.key));
        has_deleted.is_some_and(|has_deleted| !(*has_deleted && write.is_delete))
    }
}

/// The last index that was made. The lock covers only the exchange of the pointer: any write may find the index out of
/// date, and none should wait for an actor to replace it.
#[derive(Default)]
pub(crate) struct UnconfirmedCache(Mutex<Arc<UnconfirmedIndex>>);

impl UnconfirmedCache {
    fn lock(&self) -> MutexGuard<'_, Arc<UnconfirmedIndex>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

/// The change requests with timers in one state.
#[derive(Default)]
struct UnconfirmedIndex {
    /// See [`StateView::open_changes_tag`].
    tag: Option<Arc<()>>,
    by_id: BTreeMap<String, Arc<TimedChange>>,
    by_namespace: BTreeMap<Namespace, Vec<Arc<TimedChange>>>,
}

impl UnconfirmedIndex {
    fn is_of(&self, view: &StateView) -> bool {
        self.tag.as_ref().zip(view.open_changes_tag()).is_some_and(|(own, other)| Arc::ptr_eq(own, other))
    }

    /// The index of another state. It reads only the change requests that differ.
    fn updated(&self, view: &StateView) -> Result<UnconfirmedIndex, StoreError> {
        let state = model_view(view);
        let mut index = UnconfirmedIndex { tag: view.open_changes_tag().cloned(), ..UnconfirmedIndex::default() };
        for open in state.resources(OpenChange::KIND.byte, usize::MAX)? {
            if open.body::<OpenChange>().timer.is_none_or(|timer| timer.is_of_rollout()) {
                continue;
            }
            let change = match self.by_id.get(&open.id.name) {
                Some(known) if known.revision == open.revision => known.clone(),
                _ => match state.resource(ChangeRequest::KIND.byte, &open.id.name)? {
                    Some(record) => Arc::new(TimedChange::of(record)),
                    None => continue,
                },
            };
            for namespace in change.entries.keys() {
                index.by_namespace.entry(namespace.clone()).or_default().push(change.clone());
            }
            index.by_id.insert(open.id.name, change);
        }
        Ok(index)
    }

    fn warnings(&self, writes: &[EntryWrite], written_at: Option<LogIndex>) -> Vec<String> {
        let mut by_id = BTreeMap::new();
        for write in writes {
            for change in self.by_namespace.get(&write.namespace).into_iter().flatten() {
                let is_earlier = written_at.is_none() || change.published < written_at;
                if is_earlier && change.is_disarmed_by(write) {
                    by_id.entry(&change.id).or_insert_with(|| warning(&change.id, write));
                }
            }
        }
        by_id.into_values().collect()
    }

    /// Like [`Self::warnings`], without the change requests of which the writes replace all entries.
    fn blocked(&self, writes: &[EntryWrite]) -> Vec<String> {
        let mut disarmed = BTreeMap::new();
        for write in writes {
            let changes = self.by_namespace.get(&write.namespace).into_iter().flatten();
            disarmed.extend(changes.filter(|change| change.is_disarmed_by(write)).map(|change| (&change.id, change)));
        }
        if disarmed.is_empty() {
            return Vec::new();
        }
        let written: BTreeSet<_> = writes.iter().map(|write| (&write.namespace, &write.key)).collect();
        disarmed.retain(|_, change| {
            change.entries.iter().any(|(namespace, keys)| keys.keys().any(|key| !written.contains(&(namespace, key))))
        });
        let warning = |id| {
            format!(
                "the other entries of the unconfirmed change {id} would never be reverted. Revert or confirm it first"
            )
        };
        disarmed.into_keys().map(warning).collect()
    }
}

/// It fits a dry run and the write itself. The name of the entry comes last, because a long warning is cut off.
fn warning(id: &str, EntryWrite { namespace, key, .. }: &EntryWrite) -> String {
    format!(
        "this disarms the revert of the unconfirmed change {id}: none of its entries is reverted after a write to \
         {namespace}/-/{key}"
    )
}

impl ApiHandle {
    /// A warning for each change request that these writes disarm. Without `written_at`, they have not been made yet.
    pub(crate) async fn disarmed_reverts(
        &self,
        writes: &[EntryWrite],
        written_at: Option<LogIndex>,
    ) -> Result<Vec<String>, ReadError> {
        Ok(self.current_unconfirmed_index().await?.warnings(writes, written_at))
    }

    /// A warning for each change request of which a part would stay after these writes, and could not be reverted.
    pub(crate) async fn blocked_reverts(&self, writes: &[EntryWrite]) -> Result<Vec<String>, ReadError> {
        Ok(self.current_unconfirmed_index().await?.blocked(writes))
    }

    async fn current_unconfirmed_index(&self) -> Result<Arc<UnconfirmedIndex>, ReadError> {
        let view = self.view_for_warnings()?;
        let mut index = self.shared.unconfirmed.lock().clone();
        if !index.is_of(&view) {
            index = Arc::new(self.look(&view, move |view| Ok(index.updated(view)?)).await?);
            *self.shared.unconfirmed.lock() = index.clone();
        }
        Ok(index)
    }
}
