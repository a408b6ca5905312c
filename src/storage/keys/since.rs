use confman_core::base::limits::{CHANGES_PASSED, limits};
use confman_core::base::{LogId, LogIndex};
use confman_core::host::StoreError;
use confman_core::model::{Entry, Key, KeyState, Namespace};
use serde::{Deserialize, Serialize};

use super::changes;
use super::past::state_bytes;
use super::view::{StateView, entry_bytes};

limits! {
    /// The maximum length of all entries that one revision replaced, as JSON.
    REPLACED_BYTES_MAX: usize = 16 << 20;
}

/// The change of one key by one revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyChange {
    /// Its number within the revision.
    pub n: u32,
    /// The replaced entry. Also `None` if it is larger than its share of `REPLACED_BYTES_MAX`.
    pub before: Option<Entry>,
    pub after: KeyState,
}

impl KeyChange {
    pub(super) const OF_PARENTS: u32 = u32::MAX;

    /// Whether it only marks that the parents of its namespace have changed. See [`StateView::read_changed_with_parents`].
    pub fn is_of_parents(&self) -> bool {
        self.n == KeyChange::OF_PARENTS
    }

    /// The entries before and after it.
    pub fn entries(&self) -> [Option<&Entry>; 2] {
        [self.before.as_ref(), if let KeyState::Live(entry) = &self.after { Some(entry) } else { None }]
    }

    /// The length of their values.
    pub fn value_bytes(&self) -> usize {
        self.entries().into_iter().flatten().map(|entry| entry.content.value.len()).sum()
    }

    /// The names of the changed key.
    pub fn name(&self) -> (&Namespace, &Key) {
        match &self.after {
            KeyState::Live(entry) => (&entry.namespace, &entry.key),
            KeyState::Deleted(gone) => (&gone.namespace, &gone.key),
        }
    }
}

/// The changes of one revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    pub revision: LogId,
    /// In the order of the operations in the request.
    pub changes: Vec<KeyChange>,
}

/// A page of the changes since a revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedPage {
    /// Complete revisions, oldest first. Revisions without a wanted change are left out.
    pub revisions: Vec<Changed>,
    /// The page contains all wanted changes up to here.
    pub upto: LogId,
}

impl StateView {
    /// The changes after `after` of the keys that are `wanted`. The page ends early if the changes would exceed
    /// `bytes_max` of JSON (but contains at least one revision, if there is one), or if there are too many other rows
    /// between them. `after` must not be below the history floor.
    pub fn read_changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<ChangedPage, StoreError> {
        let mut steps = super::Steps::new(changes::range_after(self.group, after));
        let mut page = ChangedPage { revisions: Vec::new(), upto: self.applied().unwrap_or_default() };
        let (mut current, mut keys, mut bytes, mut passed) = (None, Vec::new(), 0, 0);
        loop {
            let rows = steps.next(self.raw(), usize::MAX)?;
            for (row_key, row) in &rows {
                let (index, n) = changes::decode_key(self.group, row_key).map_err(|e| self.unreadable(e))?;
                if let Some(before) = current.filter(|before| *before != index) {
                    bytes += self.take_revision(before, std::mem::take(&mut keys), wanted, &mut page)?;
                    if bytes >= bytes_max || passed >= CHANGES_PASSED.get() {
                        let term = self.term_at(before)?.expect("a recorded change was applied");
                        page.upto = LogId { term, index: before };
                        return Ok(page);
                    }
                }
                current = Some(index);
                passed += 1;
                keys.push((n, changes::decode(row).map_err(|e| self.unreadable(e))?));
            }
            if rows.is_empty() {
                if let Some(last) = current {
                    self.take_revision(last, keys, wanted, &mut page)?;
                }
                return Ok(page);
            }
        }
    }

    /// Adds a revision to the page, if any of its changes is wanted. Returns its length.
    fn take_revision(
        &self,
        at: LogIndex,
        keys: Vec<(u32, (Namespace, Key))>,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        page: &mut ChangedPage,
    ) -> Result<usize, StoreError> {
        // The share depends on the number of all changes, wanted or not, so that all clients get the same event.
        let share = REPLACED_BYTES_MAX.get() / keys.len().max(1);
        let (mut changes, mut revision, mut bytes) = (Vec::new(), None, 0);
        for (n, (namespace, key)) in keys.iter().filter(|(_, (namespace, key))| wanted(namespace, key)) {
            let after = self.read_key_state_at(namespace, key, at)?.filter(|state| state.revision().index == at);
            let missing = || format!("revision {at} changed {namespace} {key}, but the resulting state is missing");
            let after = after.ok_or_else(|| StoreError::new(self.store_name(), missing()))?;
            let before = match at.0.checked_sub(1) {
                Some(before) => self.read_key_state_at(namespace, key, LogIndex(before))?.and_then(KeyState::live),
                None => None,
            };
            let before = before.filter(|entry| entry_bytes(entry) <= share);
            bytes += state_bytes(&after) + before.as_ref().map_or(0, entry_bytes);
            revision = Some(after.revision());
            changes.push(KeyChange { n: *n, before, after });
        }
        page.revisions.extend(revision.map(|revision| Changed { revision, changes }));
        Ok(bytes)
    }
}
