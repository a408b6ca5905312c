//! What the model reads from an overlay.

use std::collections::BTreeSet;

use bytes::Bytes;
use confman_core::base::{GroupId, Level, LogId, LogIndex, SteadyTime, Term, WallTime};
use confman_core::host::{Direction, KeyRange, StoreError};
use confman_core::model::{
    ApiKeyName, ApiKeyState, ChainHash, ChangeState, Counted, CursorKey, IdempotencyKey, Inheritance, Key, KeyState,
    Namespace, NamespaceRecord, QuotaState, Receipt, ReceiptPlace, Record, Registry, Resource, Usage, View,
};

use super::{Overlay, ROWS_COUNTED_AT_ONCE};
use crate::keys::{SecretSearch, api_keys, changes, config, dedup, history, meta, namespaces, quotas, resources};

impl View for Overlay<'_> {
    type Error = StoreError;

    fn key(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, StoreError> {
        let Some(row) = self.read(config::key(self.group, namespace, key))? else {
            return Ok(None);
        };
        let state = config::decode_state(namespace.clone(), key.clone(), &row);
        state.map(Some).map_err(|e| e.in_store(self.store_name))
    }

    fn key_at(&self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Option<KeyState>, StoreError> {
        let floor = self.summary.floor.map(|floor| floor.index).filter(|floor| revision.index <= *floor);
        // Below the floor, a tombstone counts as absent, whether it was removed or not.
        let is_kept =
            |state: &KeyState| state.revision() == revision && (floor.is_none() || matches!(state, KeyState::Live(_)));
        let current = self.key(namespace, key)?;
        if current.as_ref().is_some_and(|state| state.revision() == revision) {
            return Ok(current.filter(is_kept));
        }
        let row_key = history::key(self.group, namespace, key, revision.index);
        let Some(row) = self.peek(&row_key)? else {
            return Ok(None);
        };
        if let Some(floor) = floor {
            let later = |index: LogIndex| history::key(self.group, namespace, key, index.next());
            let next = KeyRange { start: later(revision.index), end: later(floor) };
            let is_superseded = current.is_some_and(|state| state.revision().index <= floor)
                || (next.start < next.end && !self.scan(&next, 1)?.is_empty());
            if is_superseded {
                return Ok(None);
            }
        }
        let state =
            history::decode_state(namespace.clone(), key.clone(), &row).map_err(|e| e.in_store(self.store_name))?;
        Ok(Some(state).filter(is_kept))
    }

    fn previous_state(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, StoreError> {
        let range = history::range(self.group, namespace, key);
        let stored = self.store.scan(&range, 1, Direction::Backward)?.pop().map(|(row_key, _)| row_key);
        let own = self
            .rows
            .borrow()
            .range(range.start..range.end)
            .rfind(|(_, row)| row.now().is_some())
            .map(|(row_key, _)| row_key.clone());
        // If the batch has trimmed the last row, no earlier one counts either.
        let Some(last) = stored.max(own) else { return Ok(None) };
        let Some(row) = self.peek(&last)? else { return Ok(None) };
        let state =
            history::decode_state(namespace.clone(), key.clone(), &row).map_err(|e| e.in_store(self.store_name))?;
        self.key_at(namespace, key, state.revision())
    }

    fn has_secret_after(&self, namespace: &Namespace, key: &Key, mut after: LogIndex) -> Result<bool, StoreError> {
        if self.summary.level < Level::PRIVATE_PAST {
            return Ok(false);
        }
        let Some(current) = self.key(namespace, key)? else { return Ok(false) };
        let search = SecretSearch { group: self.group, store_name: self.store_name, current: &current };
        while let Some(secret) = search.run(after, current.revision().index, |range, limit| self.scan(range, limit))? {
            // The result does not depend on how far trimming has progressed.
            if self.key_at(namespace, key, secret)?.is_some() {
                return Ok(true);
            }
            after = secret.index;
        }
        Ok(false)
    }

    fn next_key(
        &self,
        namespace: &Namespace,
        prefix: &str,
        after: Option<&Key>,
    ) -> Result<Option<KeyState>, StoreError> {
        let range = config::range(self.group, namespace, prefix, after);
        let Some((row_key, row)) = self.first_row(range)? else { return Ok(None) };
        let key = config::decode_key_in(self.group, namespace, &row_key).map_err(|e| self.unreadable(e))?;
        config::decode_state(namespace.clone(), key, &row).map(Some).map_err(|e| self.unreadable(e))
    }

    fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, StoreError> {
        let Some(row) = self.read(namespaces::key(self.group, namespace))? else {
            return Ok(None);
        };
        let state = namespaces::decode(namespace.clone(), &row);
        state.map(Some).map_err(|e| e.in_store(self.store_name))
    }

    fn api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, StoreError> {
        let row = self.read(api_keys::key(self.group, name))?;
        row.map(|row| api_keys::decode(&row).map_err(|e| e.in_store(self.store_name))).transpose()
    }

    fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, StoreError> {
        let row = self.read(quotas::key(self.group, prefix))?;
        row.map(|row| quotas::decode(&row).map_err(|e| e.in_store(self.store_name))).transpose()
    }

    fn usage(&self, prefix: &Namespace) -> Result<Usage, StoreError> {
        self.count(prefix)
    }

    fn usage_since(&self, prefix: &Namespace, counted: Counted) -> Result<Option<Usage>, StoreError> {
        self.count_since(prefix, counted)
    }

    fn floor(&self) -> Option<LogId> {
        self.summary.floor
    }

    fn log_time(&self) -> WallTime {
        self.summary.log_time
    }

    fn steady_time(&self) -> SteadyTime {
        self.summary.steady_time
    }

    fn audit_head(&self) -> ChainHash {
        self.summary.audit_head
    }

    fn last_term(&self) -> Option<Term> {
        self.summary.applied.map(|last| last.term)
    }

    fn cursor_key(&self) -> Option<CursorKey> {
        self.summary.cursor_key
    }

    fn level(&self) -> Level {
        self.summary.level
    }

    fn group(&self) -> GroupId {
        self.group
    }

    fn registry(&self) -> &Registry {
        &self.summary.registry
    }

    fn membership(&self) -> Result<Option<(LogId, Bytes)>, StoreError> {
        if self.membership.is_some() {
            return Ok(self.membership.clone());
        }
        let row = self.store.get(&meta::membership_key(self.group))?;
        row.map(|row| meta::decode_membership(&row).map_err(|e| e.in_store(self.store_name))).transpose()
    }

    fn receipt(&self, principal: &str, key: &IdempotencyKey) -> Result<Option<Receipt>, StoreError> {
        let row = self.read(dedup::key(self.group, principal, key))?;
        row.map(|row| dedup::decode_receipt(&row).map_err(|e| e.in_store(self.store_name))).transpose()
    }

    fn receipts_from(&self) -> Option<SteadyTime> {
        self.summary.receipts_from
    }

    fn oldest_receipts(&self, from: SteadyTime, limit: usize) -> Result<Vec<ReceiptPlace>, StoreError> {
        let rows = self.scan(&dedup::places_from(self.group, from), limit)?;
        let places = rows.iter().map(|(key, value)| dedup::decode_place(self.group, key, value));
        places.map(|place| place.map_err(|e| e.in_store(self.store_name))).collect()
    }

    fn resource(&self, kind: u8, name: &str) -> Result<Option<Record>, StoreError> {
        if self.summary.level < Level::REVIEWS {
            return Ok(None);
        }
        self.read(resources::key(self.group, kind, name))?.map_or(Ok(None), |row| self.own_record(&row))
    }

    fn resources_named(&self, kind: u8, prefix: &str, limit: usize) -> Result<Vec<Record>, StoreError> {
        let (mut range, mut found) = (resources::range_named(self.group, kind, prefix), Vec::new());
        while found.len() < limit {
            let rows = self.scan(&range, ROWS_COUNTED_AT_ONCE.get().min(limit - found.len()))?;
            let Some((last, _)) = rows.last() else { break };
            range.start = [&last[..], &[0]].concat().into();
            for (_, row) in &rows {
                found.extend(self.own_record(row)?);
            }
        }
        Ok(found)
    }

    fn inheritances_into(&self, prefix: &Namespace) -> Result<Vec<Record>, StoreError> {
        let mut children = Vec::from_iter(self.namespace(prefix)?);
        let mut range = namespaces::range(self.group, &format!("{prefix}/"), None);
        loop {
            let rows = self.scan(&range, ROWS_COUNTED_AT_ONCE.get())?;
            let Some((last, _)) = rows.last() else { break };
            range.start = [&last[..], &[0]].concat().into();
            for (row_key, row) in &rows {
                let child = namespaces::decode_key(self.group, row_key).and_then(|path| namespaces::decode(path, row));
                children.push(child.map_err(|e| self.unreadable(e))?);
            }
        }
        let mut names = BTreeSet::new();
        for child in children.into_iter().filter_map(NamespaceRecord::live) {
            names.extend(child.parents.iter().map(|parent| Inheritance::name(parent, &child.path)));
        }
        names.iter().filter_map(|name| self.resource(Inheritance::KIND.byte, name).transpose()).collect()
    }

    fn changed_after(&self, index: LogIndex, limit: usize) -> Result<Option<BTreeSet<(Namespace, Key)>>, StoreError> {
        if self.summary.floor.is_some_and(|floor| floor.index > index) {
            return Ok(None);
        }
        let rows = self.scan(&changes::range_after(self.group, index), limit + 1)?;
        let names = rows.iter().map(|(_, row)| changes::decode(row).map_err(|e| e.in_store(self.store_name)));
        (rows.len() <= limit).then(|| names.collect()).transpose()
    }

    fn proposals(&self, namespace: &Namespace, key: &Key) -> Result<Vec<(String, ChangeState)>, StoreError> {
        self.changes_of(namespace, key)?.iter().map(|row_key| self.id_and_state(row_key)).collect()
    }

    fn restored(&self) -> Option<LogIndex> {
        self.summary.restored
    }
}
