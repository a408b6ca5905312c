mod view;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, LogIndex};
use confman_core::host::{Batch, Direction, KeyRange, Row, StoreError, StoreView};
use confman_core::model::{
    self, Applied, Change, Effects, Erasure, IdempotencyKey, KeyState, NamespaceRecord, Phase, Receipt, ReceiptPlace,
    Record, Resource, View,
};

use super::hash::row_hash;
use super::{ApplyEntry, ApplyPayload};
use crate::keys::meta::{self, Summary};
use crate::keys::{
    StateView, Superseded, api_keys, audit, changes, config, dedup, history, history_bytes, lists, namespace_changes,
    namespace_history, namespaces, quotas, resources, series, terms,
};

limits! {
    /// The number of rows that are read at a time while a usage is counted, or resources are listed.
    pub(super) ROWS_COUNTED_AT_ONCE: usize = 64;
    /// A batch of more rows does not keep larger ones that it only reads. A transaction can compare 512 MiB.
    SMALL_BATCH_ROWS: usize = 64;
    KEPT_ROW_BYTES_MAX: usize = 64 << 10;
}

/// The state during a batch: the store, overlaid with the rows that the batch has changed so far. Each entry sees the
/// changes of the entries before it.
pub(super) struct Overlay<'a> {
    pub(super) group: GroupId,
    pub(super) store_name: &'a str,
    pub(super) store: &'a dyn StoreView,
    /// The rows that this batch has written, and most that it has read. The model reads through `&self`, so this needs
    /// interior mutability.
    pub(super) rows: RefCell<BTreeMap<Bytes, OverlayRow>>,
    pub(super) summary: Summary,
    membership: Option<(LogId, Bytes)>,
    /// The new row with the format of the store, if it changes.
    format: Option<Bytes>,
    /// If this is set, it collects the entries of the group that a split prepares.
    pub(super) inherited: Option<Vec<ApplyEntry>>,
}

/// A row in the overlay.
pub(super) enum OverlayRow {
    /// The row in the store.
    Read(Option<Bytes>),
    /// The row after the batch. The stored value is not kept in memory, because trimming removes many large rows.
    Written { stored: Option<RowDigest>, now: Option<Bytes> },
}

/// The hash and the size of a row that is replaced.
#[derive(Clone, Copy)]
pub(super) struct RowDigest {
    hash: u128,
    history_bytes: u64,
}

impl RowDigest {
    fn new(group: GroupId, key: &[u8], value: &[u8]) -> RowDigest {
        RowDigest { hash: row_hash(key, value), history_bytes: history_bytes(group, key, value) }
    }
}

impl OverlayRow {
    pub fn now(&self) -> &Option<Bytes> {
        match self {
            OverlayRow::Read(now) | OverlayRow::Written { now, .. } => now,
        }
    }
}

/// The result of a batch.
pub(super) struct Finished {
    pub batch: Batch,
    pub summary: Summary,
    /// The last membership in the batch.
    pub membership: Option<(LogId, Bytes)>,
}

impl<'a> Overlay<'a> {
    pub fn new(group: GroupId, store_name: &'a str, store: &'a dyn StoreView, summary: Summary) -> Overlay<'a> {
        // The first commit of a store adds its format.
        let format = summary.applied.is_none().then(|| meta::format_row(Level::FIRST, ""));
        Overlay {
            group,
            store_name,
            store,
            rows: RefCell::default(),
            summary,
            membership: None,
            format,
            inherited: None,
        }
    }

    /// Applies the next log entry.
    pub fn apply(&mut self, entry: ApplyEntry) -> Result<Applied, StoreError> {
        let at = entry.id;
        let expected = self.summary.applied.map_or(LogIndex(0), |last| last.index.next());
        // If an entry was applied twice or skipped, this node would have a state that no other node has.
        assert!(at.index == expected, "apply expected index {expected}, but got {at}");
        let effects = match &entry.payload {
            ApplyPayload::Command(command) => model::apply(self, at, command)?,
            ApplyPayload::Membership(membership) => model::apply_membership(self, at, membership)?,
            ApplyPayload::Blank => model::apply_unchanged(self, at),
        };
        let preparing = self.summary.registry.split.as_ref().filter(|split| split.phase == Phase::Preparing);
        if let (Some(inherited), Some(split)) = (&mut self.inherited, preparing) {
            let payload = match &entry.payload {
                ApplyPayload::Command(_) => ApplyPayload::Command(Arc::new(effects.inherited(split))),
                other => other.clone(),
            };
            inherited.push(ApplyEntry { id: at, payload });
        }
        let applied = self.absorb(at, effects)?;
        if let ApplyPayload::Membership(membership) = entry.payload {
            self.membership = Some((at, membership));
        }
        self.summary.applied = Some(at);
        Ok(applied)
    }

    /// Returns the rows to commit, ordered by key, and the new summary. Calls `changed` with the difference of each
    /// row's hash.
    pub fn finish(self, mut changed: impl FnMut(&[u8], u128)) -> Finished {
        let Overlay { group, rows, mut summary, membership, format, .. } = self;
        let mut batch = Batch::default();
        for (key, row) in rows.into_inner() {
            let OverlayRow::Written { stored, now } = row else { continue };
            let digest = now.as_ref().map(|value| RowDigest::new(group, &key, value));
            let hash = |row: &Option<RowDigest>| row.as_ref().map_or(0, |row| row.hash);
            let delta = hash(&digest).wrapping_sub(hash(&stored));
            summary.state_hash = summary.state_hash.wrapping_add(delta);
            changed(&key, delta);
            let bytes = |row: &Option<RowDigest>| row.as_ref().map_or(0, |row| row.history_bytes);
            summary.history_bytes = summary.history_bytes - bytes(&stored) + bytes(&digest);
            match now {
                Some(value) => batch.put(key, value),
                None if stored.is_some() => batch.remove(key),
                None => {}
            }
        }
        if let Some((at, membership)) = &membership {
            batch.put(meta::membership_key(group), meta::encode_membership(*at, membership));
        }
        if let Some(format) = format {
            batch.put(meta::format_key(group), format);
        }
        batch.put(meta::summary_key(group), meta::encode_summary(&summary));
        Finished { batch, summary, membership }
    }

    /// Adds the effects of an entry to the batch.
    fn absorb(&mut self, at: LogId, effects: Effects) -> Result<Applied, StoreError> {
        let group = self.group;
        for change in effects.changes {
            match change {
                Change::Key { n, state, replaces } => self.replace(n, &state, replaces)?,
                Change::Namespace { record, replaces } => self.replace_namespace(at, &record, replaces)?,
                Change::Term { first, term } => self.write_new(terms::key(group, first), terms::encode(term)),
                Change::CursorKey(key) => self.summary.cursor_key = Some(key),
                Change::Level { level, by } => {
                    self.summary.level = level;
                    self.format = Some(meta::format_row(level, &by));
                }
                Change::Receipt { principal, key, receipt } => self.store_receipt(principal, key, &receipt)?,
                Change::Forget(place) => self.remove_receipt(&place)?,
                Change::ApiKey(key) => self.write(api_keys::key(group, &key.name), Some(api_keys::encode(&key)))?,
                Change::RevokeApiKey(name) => self.write(api_keys::key(group, &name), None)?,
                Change::Quota(quota) => self.write(quotas::key(group, &quota.prefix), Some(quotas::encode(&quota)))?,
                Change::DeleteQuota(prefix) => self.write(quotas::key(group, &prefix), None)?,
                Change::Trim { floor } => self.trim(floor)?,
                Change::Registry(registry) => self.summary.registry = registry,
                Change::Sweep => self.sweep()?,
                Change::Resource(record) => {
                    if record.id.kind == Erasure::KIND.byte {
                        self.erase(&record.body())?;
                    }
                    self.write(
                        resources::key(group, record.id.kind, &record.id.name),
                        Some(resources::encode(&record)),
                    )?;
                }
                Change::DeleteResource(id) => self.write(resources::key(group, id.kind, &id.name), None)?,
            }
        }
        for event in &effects.events {
            let at = audit::position(event.id);
            self.write_new(audit::key(group, at), audit::encode(event));
            if let Some(namespace) = &event.namespace {
                self.write_new(audit::namespace_key(group, namespace, at), audit::namespace_value());
            }
            self.summary.audit_head = event.hash;
            self.summary.audit_events += 1;
        }
        if let Some((id, event)) = effects.events.iter().find_map(|event| Some((event.series()?, event))) {
            let (key, value) = series::row(group, id, event.id.revision);
            self.write_new(key, value);
        }
        self.summary.log_time = effects.log_time;
        self.summary.steady_time = effects.steady_time;
        self.summary.receipts_from = effects.receipts_from;
        Ok(Applied { revision: effects.revision, outcome: effects.outcome })
    }

    /// Replaces the state of a key. The old row moves to the history unchanged.
    fn replace(&mut self, n: u32, state: &KeyState, replaces: Option<LogId>) -> Result<(), StoreError> {
        let (namespace, key) = match state {
            KeyState::Live(entry) => (&entry.namespace, &entry.key),
            KeyState::Deleted(tombstone) => (&tombstone.namespace, &tombstone.key),
        };
        let row_key = config::key(self.group, namespace, key);
        let mut bytes = 0;
        if let Some(replaced) = replaces {
            let old = self.peek(&row_key)?.expect("the model has just read the state that it replaces");
            let past = history::key(self.group, namespace, key, replaced.index);
            bytes = (past.len() + old.len()) as u64;
            self.write_new(past, old);
        }
        let is_tombstone = matches!(state, KeyState::Deleted(_));
        let superseded = Superseded { replaced: replaces.map(|replaced| replaced.index), bytes, is_tombstone };
        let change = changes::encode(namespace, key, superseded);
        self.write_new(changes::key(self.group, state.revision().index, n), change);
        self.write(lists::key(self.group, Some(namespace)), Some(lists::encode(state.revision())))?;
        self.write(row_key, Some(config::encode_state(state)))
    }

    /// Like [`Self::replace`], for a namespace. If only its number of entries changes, no row moves.
    fn replace_namespace(
        &mut self,
        at: LogId,
        record: &NamespaceRecord,
        replaces: Option<LogId>,
    ) -> Result<(), StoreError> {
        let row_key = namespaces::key(self.group, record.path());
        let mut bytes = 0;
        if let Some(replaced) = replaces {
            let old = self.peek(&row_key)?.expect("the model has just read the state that it replaces");
            let past = namespace_history::key(self.group, record.path(), replaced.index);
            bytes = (past.len() + old.len()) as u64;
            self.write_new(past, old);
        }
        if record.revision() == at {
            // With several groups, the ETag of this list is made from its content.
            if self.group == GroupId::MAIN {
                self.write(lists::key(self.group, None), Some(lists::encode(at)))?;
            }
            let is_tombstone = matches!(record, NamespaceRecord::Deleted { .. });
            let superseded = Superseded { replaced: replaces.map(|replaced| replaced.index), bytes, is_tombstone };
            let key = namespace_changes::key(self.group, at.index, record.path());
            self.write_new(key, namespace_changes::encode(superseded));
        }
        self.write(row_key, Some(namespaces::encode(record)))
    }

    /// Stores a receipt, and a row that orders receipts by time.
    fn store_receipt(&mut self, principal: String, key: IdempotencyKey, receipt: &Receipt) -> Result<(), StoreError> {
        self.write(dedup::key(self.group, &principal, &key), Some(dedup::encode_receipt(receipt)))?;
        let place = ReceiptPlace { since: receipt.since, revision: receipt.revision, principal, key };
        self.write_new(dedup::place_key(self.group, place.since, place.revision.index), dedup::encode_place(&place));
        Ok(())
    }

    fn remove_receipt(&mut self, place: &ReceiptPlace) -> Result<(), StoreError> {
        self.write(dedup::key(self.group, &place.principal, &place.key), None)?;
        self.write(dedup::place_key(self.group, place.since, place.revision.index), None)
    }

    /// `None` for a resource that a split has moved to another group.
    fn own_record(&self, row: &[u8]) -> Result<Option<Record>, StoreError> {
        let record = resources::decode(row).map_err(|e| e.in_store(self.store_name))?;
        Ok(Some(record).filter(|record| record.id.group(&self.summary.registry.routes) == self.group))
    }

    fn read(&self, key: Bytes) -> Result<Option<Bytes>, StoreError> {
        let mut rows = self.rows.borrow_mut();
        let is_small = rows.len() < SMALL_BATCH_ROWS.get();
        match rows.entry(key) {
            Entry::Occupied(row) => Ok(row.get().now().clone()),
            Entry::Vacant(place) => {
                let stored = self.store.get(place.key())?;
                if is_small || stored.as_ref().is_none_or(|row| row.len() <= KEPT_ROW_BYTES_MAX.get()) {
                    place.insert(OverlayRow::Read(stored.clone()));
                }
                Ok(stored)
            }
        }
    }

    /// A row as of now in the batch. Does not add it to the overlay, so that [`Self::write_new`] can still write it.
    pub(super) fn peek(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        match self.rows.borrow().get(key) {
            Some(row) => Ok(row.now().clone()),
            None => self.store.get(key),
        }
    }

    pub(super) fn write(&mut self, key: Bytes, value: Option<Bytes>) -> Result<(), StoreError> {
        self.replace_row(key, value).map(|_| ())
    }

    /// Removes a row if it exists. Returns its size.
    pub(super) fn remove(&mut self, key: Bytes) -> Result<usize, StoreError> {
        self.replace_row(key, None)
    }

    /// Removes a row that [`Self::scan`] has returned, without reading it again.
    pub(super) fn remove_scanned(&mut self, (key, value): Row) -> Result<(), StoreError> {
        self.rows.get_mut().entry(key.clone()).or_insert(OverlayRow::Read(Some(value)));
        self.write(key, None)
    }

    /// Returns the size that the row had before, in the store or in the batch. It does not depend on how the log is
    /// divided into batches.
    fn replace_row(&mut self, key: Bytes, value: Option<Bytes>) -> Result<usize, StoreError> {
        let mut entry = match self.rows.get_mut().entry(key) {
            Entry::Occupied(entry) => entry,
            Entry::Vacant(entry) => {
                let stored = self.store.get(entry.key())?;
                entry.insert_entry(OverlayRow::Read(stored))
            }
        };
        let bytes = entry.get().now().as_ref().map_or(0, |now| entry.key().len() + now.len());
        let stored = match entry.get() {
            OverlayRow::Read(stored) => stored.as_ref().map(|stored| RowDigest::new(self.group, entry.key(), stored)),
            OverlayRow::Written { stored, .. } => *stored,
        };
        entry.insert(OverlayRow::Written { stored, now: value });
        Ok(bytes)
    }

    /// The first `limit` rows of a range, as of now in the batch.
    pub(super) fn scan(&self, range: &KeyRange, limit: usize) -> Result<Vec<Row>, StoreError> {
        let rows = self.rows.borrow();
        let own = || {
            rows.range(range.start.clone()..range.end.clone()).filter_map(|(key, row)| match row {
                OverlayRow::Written { now, .. } => Some((key, now)),
                OverlayRow::Read(_) => None,
            })
        };
        // The batch may have removed rows that the store still returns.
        let removed = own().filter(|(_, now)| now.is_none()).count();
        let stored = self.store.scan(range, limit + removed, Direction::Forward)?;
        if own().next().is_none() {
            return Ok(stored);
        }
        let mut found: BTreeMap<Bytes, Bytes> = stored.into_iter().collect();
        for (key, now) in own() {
            match now {
                Some(value) => found.insert(key.clone(), value.clone()),
                None => found.remove(key),
            };
        }
        Ok(found.into_iter().take(limit).collect())
    }

    /// The first row of a range, as of now in the batch. Unlike [`Self::scan`], it does not visit the later rows.
    fn first_row(&self, mut range: KeyRange) -> Result<Option<Row>, StoreError> {
        let rows = self.rows.borrow();
        while range.start < range.end {
            let stored = self.store.scan(&range, 1, Direction::Forward)?.pop();
            let own = rows
                .range(range.start.clone()..range.end.clone())
                .take_while(|(key, _)| stored.as_ref().is_none_or(|(first, _)| *key <= first))
                .find(|(_, row)| matches!(row, OverlayRow::Written { .. }));
            let Some((key, row)) = own else { return Ok(stored) };
            match row.now() {
                Some(value) => return Ok(Some((key.clone(), value.clone()))),
                None => range.start = [&key[..], &[0]].concat().into(),
            }
        }
        Ok(None)
    }

    /// Writes a row whose key contains the index of the entry, so it cannot exist yet.
    fn write_new(&mut self, key: Bytes, value: Bytes) {
        let before = self.rows.get_mut().insert(key, OverlayRow::Written { stored: None, now: Some(value) });
        assert!(before.is_none(), "a row of a new revision already exists");
    }
}

/// A state as the model sees it.
pub fn model_view(state: &StateView) -> impl View<Error = StoreError> + use<'_> {
    Overlay::new(state.group(), state.store_name(), state.raw(), state.summary().clone())
}

/// Applies one entry to a store, for tests of code that reads the state.
#[cfg(any(test, feature = "testing"))]
pub fn apply_one(store: &dyn confman_core::host::Store, summary: &mut Summary, entry: ApplyEntry) -> Applied {
    let view = store.view();
    let mut overlay = Overlay::new(GroupId::MAIN, "test", &*view, summary.clone());
    let applied = overlay.apply(entry).expect("the store can be read");
    let finished = overlay.finish(|_, _| {});
    drop(view);
    store.commit(finished.batch).expect("the store takes commits");
    *summary = finished.summary;
    applied
}
