//! Removes the earlier values of an entry from all rows that have them: history, change requests and receipts.

use std::collections::BTreeSet;

use bytes::Bytes;
use confman_core::base::{LogId, sha256};
use confman_core::host::{KeyRange, StoreError};
use confman_core::model::{
    ChangeRequest, ChangeState, Content, Entry, Erasure, Key, KeyState, Namespace, Record, Resource, StoredOutcome,
    View, encode_resource,
};

use super::overlay::Overlay;
use crate::keys::{RowError, Space, Steps, audit, changes, config, dedup, history, resources};

/// Decides which copies of a value go.
struct Eraser<'a> {
    name: (&'a Namespace, &'a Key),
    /// The revision of the current value, which stays.
    current: Option<LogId>,
    /// The hashes of the values that it has erased.
    erased: BTreeSet<[u8; 32]>,
}

impl Eraser<'_> {
    fn content(&mut self, content: &mut Content, revision: LogId) {
        if Some(revision) != self.current {
            self.erased.insert(sha256(&[content.value.as_bytes()]));
            content.erase(revision);
        }
    }

    fn entry(&mut self, entry: &mut Entry) {
        if (&entry.namespace, &entry.key) == self.name {
            self.content(&mut entry.content, entry.revision);
        }
    }

    /// With `may_be_published`, a proposed value stays unless it is an earlier one.
    fn change(&mut self, change: &mut ChangeRequest, may_be_published: bool) {
        change.base.iter_mut().flatten().for_each(|entry| self.entry(entry));
        for (namespace, key, content) in change.draft.txn.contents_mut() {
            let is_earlier = || change.reverts.is_some() || self.erased.contains(&sha256(&[content.value.as_bytes()]));
            if (namespace, key) == self.name && (!may_be_published || is_earlier()) {
                self.content(content, change.published.unwrap_or_default().0);
            }
        }
    }
}

impl Overlay<'_> {
    pub(super) fn erase(&mut self, Erasure { namespace, key }: &Erasure) -> Result<(), StoreError> {
        let current = self.key(namespace, key)?.map(|state| state.revision());
        let mut eraser = Eraser { name: (namespace, key), current, erased: BTreeSet::new() };
        for row_key in self.keys_in(history::range(self.group, namespace, key), |_| Ok(true))? {
            let mut state = self.decoded(&row_key, |row| history::decode_state(namespace.clone(), key.clone(), row))?;
            if let KeyState::Live(entry) = &mut state {
                eraser.entry(entry);
                self.write(row_key, Some(config::encode_state(&state)))?;
            }
        }
        for row_key in self.changes_of(namespace, key)? {
            let record = self.decoded(&row_key, resources::decode)?;
            let mut change: ChangeRequest = record.body();
            let replaced = change.last_edits.iter_mut().flat_map(|edits| &mut edits.replaced);
            replaced.filter(|(name, _)| (&name.0, &name.1) == eraser.name).for_each(|(_, was)| was.hide());
            let is_pending = change.state.is_pending();
            eraser.change(&mut change, is_pending);
            self.write(row_key, Some(resources::encode(&Record { body: encode_resource(&change), ..record })))?;
        }
        self.erase_receipts(&mut eraser)
    }

    fn erase_receipts(&mut self, eraser: &mut Eraser<'_>) -> Result<(), StoreError> {
        let has_values = |row: &[u8]| {
            Ok(matches!(
                dedup::decode_receipt(row)?.result,
                StoredOutcome::RolledBack { .. } | StoredOutcome::Reviewed { .. }
            ))
        };
        for row_key in self.keys_in(Space::Dedup.range(self.group), has_values)? {
            let before = self.decoded(&row_key, dedup::decode_receipt)?;
            let mut receipt = before.clone();
            match &mut receipt.result {
                StoredOutcome::RolledBack { content, .. } if self.may_have_written(before.revision, eraser.name)? => {
                    eraser.content(content, before.revision)
                }
                StoredOutcome::Reviewed { change: shown, .. } => {
                    shown
                        .moved
                        .iter_mut()
                        .filter_map(|moved| moved.live.as_mut())
                        .for_each(|entry| eraser.entry(entry));
                    shown.inherited.iter_mut().flatten().for_each(|entry| eraser.entry(entry));
                    eraser.change(&mut shown.change, false);
                }
                _ => {}
            }
            if receipt != before {
                self.write(row_key, Some(dedup::encode_receipt(&receipt)))?;
            }
        }
        Ok(())
    }

    /// The receipt of a rollback does not name its entry. After a split, nothing else in this group may do so.
    fn may_have_written(&self, rollback: LogId, (namespace, key): (&Namespace, &Key)) -> Result<bool, StoreError> {
        if let Some(row) = self.peek(&changes::key(self.group, rollback.index, 0))? {
            return Ok(changes::decode(&row).map_err(|e| self.unreadable(e))? == (namespace.clone(), key.clone()));
        }
        let Some(row) = self.peek(&audit::key(self.group, (rollback.index, 0)))? else { return Ok(true) };
        let first = audit::decode((rollback.index, 0), &row).map_err(|e| self.unreadable(e))?;
        // It may have created the namespace first.
        Ok(first.namespace.as_ref() == Some(namespace) && first.key.is_none_or(|written| written == *key))
    }

    /// The rows of the change requests with an operation on an entry, oldest first.
    pub(super) fn changes_of(&self, namespace: &Namespace, key: &Key) -> Result<BTreeSet<Bytes>, StoreError> {
        self.keys_in(resources::range(self.group, ChangeRequest::KIND.byte), |row| {
            let record = resources::decode(row)?;
            let has_op =
                || record.body::<ChangeRequest>().draft.txn.ops().iter().any(|op| op.name() == (namespace, key));
            Ok(record.namespaces.contains(namespace) && has_op())
        })
    }

    pub(super) fn id_and_state(&self, change_row: &[u8]) -> Result<(String, ChangeState), StoreError> {
        let record = self.decoded(change_row, resources::decode)?;
        Ok((record.id.name.clone(), record.body::<ChangeRequest>().state))
    }

    /// The keys of the wanted rows, as of now in the batch.
    fn keys_in(
        &self,
        range: KeyRange,
        is_wanted: impl Fn(&[u8]) -> Result<bool, RowError>,
    ) -> Result<BTreeSet<Bytes>, StoreError> {
        let (own, mut found) = (self.rows.borrow(), BTreeSet::new());
        let mut look = |key: &Bytes, row: &Bytes| {
            found.extend(is_wanted(row).map_err(|e| self.unreadable(e))?.then(|| key.clone()));
            Ok::<_, StoreError>(())
        };
        for (key, row) in own.range(range.start.clone()..range.end.clone()) {
            row.now().iter().try_for_each(|row| look(key, row))?;
        }
        let mut steps = Steps::new(range);
        while !steps.is_done() {
            let rows = steps.next(self.store, usize::MAX)?;
            rows.iter().filter(|(key, _)| !own.contains_key(key)).try_for_each(|(key, row)| look(key, row))?;
        }
        Ok(found)
    }

    fn decoded<T>(&self, key: &[u8], decode: impl FnOnce(&[u8]) -> Result<T, RowError>) -> Result<T, StoreError> {
        decode(&self.peek(key)?.expect("the row was just found")).map_err(|e| self.unreadable(e))
    }
}
