//! Removes history below the floor.
//!
//! The rows of changes are a queue. Each one identifies the rows that are no longer needed when the floor has reached
//! it: the state that the change replaced, and the tombstone that it created. The newest state of each key at the floor
//! therefore remains, and the cost of a step depends only on what it removes.

use confman_core::base::limits::{TRIMMED_BYTES_MAX, TRIMMED_CHANGES};
use confman_core::base::{LogId, LogIndex};
use confman_core::host::{KeyRange, Row, StoreError};

use super::overlay::Overlay;
use crate::keys::{
    RowError, Superseded, changes, config, history, lists, namespace_changes, namespace_history, namespaces,
};

/// What a command may still remove.
struct Budget {
    changes: usize,
    bytes: usize,
}

/// Removes the rows that a change has superseded. Returns the index of the change and the removed bytes.
type TrimRow<T> = fn(&mut T, &Row) -> Result<(LogIndex, usize), StoreError>;

impl Overlay<'_> {
    /// Sets the floor, and removes the next rows below it.
    pub(super) fn trim(&mut self, floor: LogId) -> Result<(), StoreError> {
        self.summary.floor = Some(floor);
        let (group, floor) = (self.group, floor.index);
        let mut budget = Budget { changes: TRIMMED_CHANGES.get(), bytes: TRIMMED_BYTES_MAX };
        let from = self.summary.trimmed.changes;
        if from <= floor {
            let rows = changes::range(group, from, floor);
            self.summary.trimmed.changes = self.trim_rows(&rows, (from, floor), &mut budget, Self::trim_entry)?;
        }
        let from = self.summary.trimmed.namespace_changes;
        if from <= floor {
            let rows = namespace_changes::range(group, from, floor);
            self.summary.trimmed.namespace_changes =
                self.trim_rows(&rows, (from, floor), &mut budget, Self::trim_namespace)?;
        }
        Ok(())
    }

    /// Removes the first changes in the range, with the rows that they have superseded. Returns the index of the next
    /// change to remove.
    fn trim_rows(
        &mut self,
        range: &KeyRange,
        (from, to): (LogIndex, LogIndex),
        budget: &mut Budget,
        trim_row: TrimRow<Self>,
    ) -> Result<LogIndex, StoreError> {
        let rows = self.scan(range, budget.changes)?;
        let is_all = rows.len() < budget.changes;
        let mut reached = from;
        for row in rows {
            if budget.bytes == 0 {
                return Ok(reached);
            }
            let (index, bytes) = trim_row(self, &row)?;
            self.remove(row.0)?;
            reached = index;
            budget.changes -= 1;
            budget.bytes = budget.bytes.saturating_sub(bytes);
        }
        Ok(if is_all { to.next() } else { reached })
    }

    /// Removes the rows that a change of an entry has superseded. Returns its index and the removed bytes.
    fn trim_entry(&mut self, (row_key, row): &Row) -> Result<(LogIndex, usize), StoreError> {
        let group = self.group;
        let (index, _) = changes::decode_key(group, row_key).map_err(|e| self.unreadable(e))?;
        let (namespace, key, superseded) = changes::decode_whole(row).map_err(|e| self.unreadable(e))?;
        let Superseded { replaced, is_tombstone, .. } = superseded;
        let mut bytes = 0;
        if let Some(replaced) = replaced {
            bytes += self.remove(history::key(group, &namespace, &key, replaced))?;
        }
        if is_tombstone {
            let past = history::key(group, &namespace, &key, index);
            // If the tombstone was not superseded itself, it is the current state.
            let is_past = self.peek(&past)?.is_some();
            bytes += self.remove(if is_past { past } else { config::key(group, &namespace, &key) })?;
        }
        Ok((index, bytes))
    }

    /// Like [`Self::trim_entry`], for a change of a namespace.
    fn trim_namespace(&mut self, (row_key, row): &Row) -> Result<(LogIndex, usize), StoreError> {
        let group = self.group;
        let (index, namespace) = namespace_changes::decode_key(group, row_key).map_err(|e| self.unreadable(e))?;
        let Superseded { replaced, is_tombstone, .. } =
            namespace_changes::decode(row).map_err(|e| self.unreadable(e))?;
        let mut bytes = 0;
        if let Some(replaced) = replaced {
            bytes += self.remove(namespace_history::key(group, &namespace, replaced))?;
        }
        if is_tombstone {
            let past = namespace_history::key(group, &namespace, index);
            if self.peek(&past)?.is_some() {
                bytes += self.remove(past)?;
            } else {
                bytes += self.remove(namespaces::key(group, &namespace))?;
                // A deleted namespace was empty, so its list is the same as if it had never existed.
                bytes += self.remove(lists::key(group, Some(&namespace)))?;
            }
        }
        Ok((index, bytes))
    }

    pub(super) fn unreadable(&self, row: RowError) -> StoreError {
        row.in_store(self.store_name)
    }
}
