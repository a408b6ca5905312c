use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::{ENTRY_JSON_BYTES, NAMESPACE_JSON_BYTES, ROWS_PASSED};
use confman_core::base::{GroupId, Level, LogId, LogIndex, Term, WallTime, json_bytes};
use confman_core::host::{Direction, Row, StoreError, StoreView};
use confman_core::model::{
    AuditEvent, ChainHash, Content, ContentFilter, Entry, Erasure, EventId, Grants, Key, KeyState, Labels, Namespace,
    NamespaceRecord, NamespaceState, QuotaState, Registry, Resource, Role,
};
use serde::{Deserialize, Serialize};

use super::ahead::ReadAhead;
use super::audit::Position;
use super::conceal::Searches;
use super::current::{Closed, Layered, MemoryOnly};
use super::meta::{self, Summary};
use super::{
    ApiKeys, CurrentRows, RowError, Space, Steps, audit, config, history, lists, namespace_history, namespaces, quotas,
    resources, terms,
};

/// The state at one revision. All reads of a view are consistent, whatever is applied in the meantime. Cheap to clone.
///
/// Reads are short and bounded, and may wait for the disk: see [`StateView::read_in_memory`].
#[derive(Clone)]
pub struct StateView {
    pub(super) group: GroupId,
    /// Reads from memory first, and then from the store.
    view: Arc<dyn StoreView>,
    state: Arc<State>,
}

/// What all clones of a view share.
struct State {
    store_name: String,
    stored: Arc<dyn StoreView>,
    summary: Summary,
    current: Option<CurrentRows>,
    api_keys: ApiKeys,
    searches: Searches,
}

/// Returns a view of the current state, for readers that do not depend on the Apply actor.
pub type Views = Arc<dyn Fn() -> StateView + Send + Sync>;

/// Which entries a list contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Selection<'a> {
    pub namespace: &'a Namespace,
    /// The prefix of the keys.
    pub prefix: &'a str,
    /// The type and the labels of the entries.
    pub content: &'a ContentFilter,
    /// Whether it includes what the namespace inherits: see [`StateView::read_effective_list`].
    pub is_effective: bool,
}

/// A page of a list of entries, in byte order of their keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListPage {
    pub entries: Vec<Entry>,
    /// If there may be more entries, they are after this key, which is not necessarily in the list.
    pub next: Option<Key>,
    /// The maximum length of the entries as JSON.
    pub bytes: usize,
    /// The same for the next entry, if one was found and did not fit.
    pub next_bytes: Option<usize>,
}

/// A page of the list of namespaces, in byte order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespacePage {
    pub namespaces: Vec<NamespaceState>,
    /// Whether there are more namespaces.
    pub more: bool,
}

impl StateView {
    /// Opens the state in these rows. `store_name` is for errors.
    pub fn open(group: GroupId, store_name: &str, rows: Arc<dyn StoreView>) -> Result<StateView, StoreError> {
        let row = rows.get(&meta::summary_key(group))?;
        let summary = row.map_or(Ok(Summary::default()), |row| meta::decode_summary(&row));
        let summary = summary.map_err(|e| e.in_store(store_name))?;
        let api_keys = ApiKeys::load(group, store_name, &*rows)?;
        Ok(StateView::new(group, store_name, rows, summary, None, api_keys))
    }

    /// Like [`StateView::open`], if the summary and the API keys of the rows are known. `current` contains the current
    /// rows.
    pub fn new(
        group: GroupId,
        store_name: &str,
        stored: Arc<dyn StoreView>,
        summary: Summary,
        current: Option<CurrentRows>,
        api_keys: ApiKeys,
    ) -> StateView {
        let view = match &current {
            Some(current) => Arc::new(Layered { current: current.clone(), on_disk: stored.clone() }),
            None => stored.clone(),
        };
        let searches = Searches::default();
        let state = State { store_name: store_name.to_owned(), stored, summary, current, api_keys, searches };
        StateView { group, view, state: Arc::new(state) }
    }

    /// The same state without its store. Reads that need the store fail with `closed`.
    pub fn without_store(&self, closed: StoreError) -> StateView {
        let State { store_name, summary, current, api_keys, .. } = &*self.state;
        let stored = Arc::new(Closed(closed));
        StateView::new(self.group, store_name, stored, summary.clone(), current.clone(), api_keys.clone())
    }

    /// Reads only from memory. Returns `None` if the disk is needed. The caller then has to read from the view itself,
    /// on a thread that may wait for the disk.
    pub fn read_in_memory<T>(&self, read: impl FnOnce(&StateView) -> T) -> Option<T> {
        let memory = Arc::new(MemoryOnly::new(self.state.current.clone()?));
        let outcome = read(&StateView { group: self.group, view: memory.clone(), state: self.state.clone() });
        (!memory.missed()).then_some(outcome)
    }

    /// False if the rows in memory show that there is no resource of this kind.
    pub fn may_have<R: Resource>(&self) -> bool {
        self.state.current.as_ref().is_none_or(|rows| rows.has_any(&resources::range(self.group, R::KIND.byte)))
    }

    /// Two views that return the same pointer have the same open change requests. `None` without rows in memory.
    pub fn open_changes_tag(&self) -> Option<&Arc<()>> {
        self.state.current.as_ref().map(|rows| &rows.open_changes_tag)
    }

    /// The same state, for one read of the history of many keys, or of many audit events, in this order.
    pub fn reading_ahead(&self, direction: Direction) -> StateView {
        StateView { view: Arc::new(ReadAhead::new(self.view.clone(), self.group, direction)), ..self.clone() }
    }

    /// The name of the store, for errors.
    pub fn store_name(&self) -> &str {
        &self.state.store_name
    }

    /// The last log entry in this state.
    pub fn applied(&self) -> Option<LogId> {
        self.state.summary.applied
    }

    /// The log time of this state.
    pub fn log_time(&self) -> WallTime {
        self.state.summary.log_time
    }

    /// The history floor: the state at this revision and at all later ones is kept. `None` if all history is kept.
    pub fn floor(&self) -> Option<LogId> {
        self.state.summary.floor
    }

    /// The size of all rows that only exist for history, in bytes.
    pub fn history_bytes(&self) -> u64 {
        self.state.summary.history_bytes
    }

    /// The sum of the hashes of all rows, except the metadata.
    pub fn state_hash(&self) -> u128 {
        self.state.summary.state_hash
    }

    /// The hash of the last audit event.
    pub fn audit_head(&self) -> ChainHash {
        self.state.summary.audit_head
    }

    /// The format level of the cluster.
    pub fn level(&self) -> Level {
        self.state.summary.level
    }

    pub fn group(&self) -> GroupId {
        self.group
    }

    pub fn registry(&self) -> &Arc<Registry> {
        &self.state.summary.registry
    }

    /// Whether this group has the namespace. Group 0 keeps the rows of other groups for some time after their splits.
    pub fn owns(&self, namespace: &Namespace) -> bool {
        self.registry().routes.group_of(namespace) == self.group
    }

    /// The number of audit events.
    pub fn audit_events(&self) -> u64 {
        self.state.summary.audit_events
    }

    /// The replicated secret that authenticates cursors. `None` until the first leader has created one.
    pub fn cursor_key(&self) -> Option<[u8; 32]> {
        self.state.summary.cursor_key.map(|key| key.0)
    }

    /// The API keys of the cluster. Reading them never needs the disk.
    pub fn api_keys(&self) -> &ApiKeys {
        &self.state.api_keys
    }

    /// A key's current entry.
    pub fn read_entry(&self, namespace: &Namespace, key: &Key) -> Result<Option<Entry>, StoreError> {
        Ok(self.read_key_state(namespace, key)?.and_then(KeyState::live))
    }

    /// A key's current entry or tombstone.
    pub fn read_key_state(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, StoreError> {
        let row = self.view.get(&config::key(self.group, namespace, key))?;
        row.map(|row| config::decode_state(namespace.clone(), key.clone(), &row).map_err(|e| self.unreadable(e)))
            .transpose()
    }

    /// A key's state at the revision with this index, if history still has it. If the entry has been a secret since, a
    /// plain value counts as sealed too.
    pub fn read_key_state_at(
        &self,
        namespace: &Namespace,
        key: &Key,
        at: LogIndex,
    ) -> Result<Option<KeyState>, StoreError> {
        match self.read_key_state(namespace, key)? {
            Some(state) if state.revision().index > at => self.superseded_at(&state, at),
            state => Ok(state),
        }
    }

    /// The state of a key that a revision has written, if history still has it. That needs no search, so it costs less
    /// than [`StateView::read_key_state_at`].
    pub fn read_key_state_of(
        &self,
        namespace: &Namespace,
        key: &Key,
        revision: LogIndex,
    ) -> Result<Option<KeyState>, StoreError> {
        match self.read_key_state(namespace, key)? {
            Some(state) if state.revision().index > revision => {
                let row = self.view.get(&history::key(self.group, namespace, key, revision))?;
                row.map(|row| self.superseded(&state, &row)).transpose()
            }
            state => Ok(state.filter(|state| state.revision().index == revision)),
        }
    }

    /// The revision of the last erasure in this group.
    pub fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        let row = self.view.get(&resources::key(self.group, Erasure::KIND.byte, Erasure::NAME))?;
        row.map(|row| resources::decode(&row).map(|record| record.revision).map_err(|e| self.unreadable(e))).transpose()
    }

    /// The entries with keys greater than `after`, either the current ones or those at the revision with the index
    /// `at`: at most `limit`, and fewer if they would exceed `bytes_max` of JSON (but at least one, if there is one),
    /// or if there are too many other rows between them.
    pub fn read_list(
        &self,
        of: Selection<'_>,
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
        at: Option<LogIndex>,
    ) -> Result<ListPage, StoreError> {
        let at = at.unwrap_or(LogIndex(u64::MAX));
        let mut steps = Steps::new(config::range(self.group, of.namespace, of.prefix, after));
        let (mut entries, mut bytes, mut passed): (Vec<Entry>, _, _) = (Vec::new(), 0, 0);
        let past = self.reading_ahead(Direction::Forward);
        loop {
            // One more than needed, to know whether there are more, and as many as were skipped so far, so that the
            // steps grow.
            let rows = steps.next(&*self.view, (limit + 1 - entries.len()).max(passed))?;
            let Some((last, _)) = rows.last() else {
                return Ok(ListPage { entries, next: None, bytes, next_bytes: None });
            };
            for (row_key, row) in &rows {
                // A key that was never set has no row, and a deleted key has a tombstone. So there is a current row for
                // every key that ever existed.
                let listed = past.listed(of.namespace, row_key, row, at)?;
                let Some(entry) = listed.filter(|entry| of.content.selects(&entry.content)) else {
                    passed += 1;
                    continue;
                };
                let length = entry_bytes(&entry);
                if let Some(before) = entries.last()
                    && (entries.len() == limit || bytes + length > bytes_max)
                {
                    let next = Some(before.key.clone());
                    return Ok(ListPage { entries, next, bytes, next_bytes: Some(length) });
                }
                bytes += length;
                entries.push(entry);
            }
            if passed >= ROWS_PASSED.get() {
                let key = config::decode_key_in(self.group, of.namespace, last).map_err(|e| self.unreadable(e))?;
                return Ok(ListPage { entries, next: Some(key), bytes, next_bytes: None });
            }
        }
    }

    /// The entry at `at` for a row of the current state of a namespace.
    pub(super) fn listed(
        &self,
        namespace: &Namespace,
        row_key: &[u8],
        row: &[u8],
        at: LogIndex,
    ) -> Result<Option<Entry>, StoreError> {
        let key = config::decode_key_in(self.group, namespace, row_key).map_err(|e| self.unreadable(e))?;
        let state = config::decode_state(namespace.clone(), key, row).map_err(|e| self.unreadable(e))?;
        if state.revision().index <= at {
            return Ok(state.live());
        }
        Ok(self.superseded_at(&state, at)?.and_then(KeyState::live))
    }

    /// The newest superseded state of a key at the revision with this index.
    pub(super) fn superseded_at(&self, current: &KeyState, at: LogIndex) -> Result<Option<KeyState>, StoreError> {
        let (namespace, key) = name_of(current);
        let mut range = history::range(self.group, namespace, key);
        if let Some(next) = at.0.checked_add(1) {
            range.end = history::key(self.group, namespace, key, LogIndex(next));
        }
        let row = self.view.scan(&range, 1, Direction::Backward)?.pop();
        row.map(|(_, row)| self.superseded(current, &row)).transpose()
    }

    /// Decodes an earlier state of a key. All reads of the past but the history of a key get their entries here.
    fn superseded(&self, current: &KeyState, row: &[u8]) -> Result<KeyState, StoreError> {
        let (namespace, key) = name_of(current);
        let mut state = history::decode_state(namespace.clone(), key.clone(), row).map_err(|e| self.unreadable(e))?;
        self.conceal(current, &mut state)?;
        Ok(state)
    }

    pub(super) fn searches(&self) -> &Searches {
        &self.state.searches
    }

    /// The current state of a namespace.
    pub fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceState>, StoreError> {
        let row = self.view.get(&namespaces::key(self.group, namespace))?;
        let record = row.map(|row| namespaces::decode(namespace.clone(), &row).map_err(|e| self.unreadable(e)));
        Ok(record.transpose()?.and_then(NamespaceRecord::live))
    }

    /// The quota that was set for exactly this namespace.
    pub fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, StoreError> {
        let row = self.view.get(&quotas::key(self.group, prefix))?;
        row.map(|row| quotas::decode(&row).map_err(|e| self.unreadable(e))).transpose()
    }

    /// All quotas of namespaces that `grants` allow to read.
    pub fn quotas(&self, grants: &Grants) -> Result<Vec<QuotaState>, StoreError> {
        let (mut steps, mut found) = (Steps::new(Space::Quotas.range(self.group)), Vec::new());
        while !steps.is_done() {
            for (_, row) in steps.next(&*self.view, usize::MAX)? {
                let quota = quotas::decode(&row).map_err(|e| self.unreadable(e))?;
                if self.owns(&quota.prefix) {
                    found.extend(Some(quota).filter(|quota| grants.allow(Role::Reader, &quota.prefix)));
                }
            }
        }
        Ok(found)
    }

    /// The namespaces that begin with `prefix`, that `grants` allow to read, and that are greater than `after`, either
    /// the current ones or those at the revision with the index `at`: at most `limit`, and fewer if they would exceed
    /// `bytes_max` of JSON (but at least one, if there is one). The number of entries in a namespace does not belong to
    /// a particular revision.
    pub fn namespaces(
        &self,
        (prefix, grants): (&str, &Grants),
        after: Option<&Namespace>,
        limit: usize,
        bytes_max: usize,
        at: Option<LogIndex>,
    ) -> Result<NamespacePage, StoreError> {
        let at = at.unwrap_or(LogIndex(u64::MAX));
        let (mut namespaces, mut bytes, mut passed) = (Vec::new(), 0, 0);
        for range in namespaces::granted_ranges(self.group, grants, namespaces::range(self.group, prefix, after)) {
            let mut steps = Steps::new(range);
            while !steps.is_done() {
                for (row_key, row) in &steps.next(&*self.view, (limit + 1 - namespaces.len()).max(passed))? {
                    let listed = self.listed_namespace(row_key, row, at)?.filter(|listed| self.owns(&listed.path));
                    let Some(namespace) = listed.filter(|listed| grants.allow(Role::Reader, &listed.path)) else {
                        passed += 1;
                        continue;
                    };
                    bytes += namespace_bytes(&namespace);
                    if namespaces.len() == limit || (bytes > bytes_max && !namespaces.is_empty()) {
                        return Ok(NamespacePage { namespaces, more: true });
                    }
                    namespaces.push(namespace);
                }
            }
        }
        Ok(NamespacePage { namespaces, more: false })
    }

    /// The namespace at `at` for a row of the current state.
    pub(super) fn listed_namespace(
        &self,
        row_key: &[u8],
        row: &[u8],
        at: LogIndex,
    ) -> Result<Option<NamespaceState>, StoreError> {
        let path = namespaces::decode_key(self.group, row_key).map_err(|e| self.unreadable(e))?;
        let record = namespaces::decode(path, row).map_err(|e| self.unreadable(e))?;
        if record.revision().index <= at {
            return Ok(record.live());
        }
        let path = record.path();
        let mut range = namespace_history::range(self.group, path);
        if let Some(next) = at.0.checked_add(1) {
            range.end = namespace_history::key(self.group, path, LogIndex(next));
        }
        let row = self.view.scan(&range, 1, Direction::Backward)?.pop();
        let decode = |(_, row): Row| namespace_history::decode(path.clone(), &row);
        let record = row.map(|row| decode(row).map_err(|e| self.unreadable(e))).transpose()?;
        Ok(record.and_then(NamespaceRecord::live))
    }

    /// The revision that last changed the list of a namespace's entries, or the list of namespaces. `None` if it never
    /// changed.
    pub fn list_changed(&self, namespace: Option<&Namespace>) -> Result<Option<LogId>, StoreError> {
        let row = self.view.get(&lists::key(self.group, namespace))?;
        row.map(|row| lists::decode(&row).map_err(|e| self.unreadable(e))).transpose()
    }

    /// The term of the log at a committed index. `None` after the last applied index.
    pub fn term_at(&self, index: LogIndex) -> Result<Option<Term>, StoreError> {
        if self.applied().is_none_or(|applied| index > applied.index) {
            return Ok(None);
        }
        let row = self.view.scan(&terms::range_upto(self.group, index), 1, Direction::Backward)?.pop();
        row.map(|(_, row)| terms::decode(&row).map_err(|e| self.unreadable(e))).transpose()
    }

    /// At most `limit` audit events before `before`, newest first, of one namespace or of all.
    pub fn audit_before(
        &self,
        namespace: Option<&Namespace>,
        before: Option<EventId>,
        limit: usize,
    ) -> Result<Vec<AuditEvent>, StoreError> {
        let before = before.map(audit::position);
        let Some(namespace) = namespace else {
            let rows = self.view.scan(&audit::range_before(self.group, before), limit, Direction::Backward)?;
            return rows.into_iter().map(|row| self.event(row)).collect();
        };
        let range = audit::namespace_range_before(self.group, namespace, before);
        let rows = self.view.scan(&range, limit, Direction::Backward)?;
        rows.iter().map(|(row_key, _)| self.indexed_event(row_key)).collect()
    }

    /// At most `limit` audit events after a position, oldest first.
    pub fn audit_after(&self, after: Option<Position>, limit: usize) -> Result<Vec<AuditEvent>, StoreError> {
        let rows = self.view.scan(&audit::range_after(self.group, after), limit, Direction::Forward)?;
        rows.into_iter().map(|row| self.event(row)).collect()
    }

    pub(super) fn event(&self, (key, row): Row) -> Result<AuditEvent, StoreError> {
        let position = audit::decode_key(self.group, &key);
        position.and_then(|at| audit::decode(at, &row)).map_err(|e| self.unreadable(e))
    }

    fn indexed_event(&self, index_key: &[u8]) -> Result<AuditEvent, StoreError> {
        let (_, at) = audit::decode_namespace_key(self.group, index_key).map_err(|e| self.unreadable(e))?;
        let missing = || format!("the audit index refers to event {}:{}, which is missing", at.0, at.1);
        let row = self.view.get(&audit::key(self.group, at))?;
        let row = row.ok_or_else(|| StoreError::new(self.store_name(), missing()))?;
        audit::decode(at, &row).map_err(|e| self.unreadable(e))
    }

    /// The summary of the state.
    pub fn summary(&self) -> &Summary {
        &self.state.summary
    }

    /// The last applied membership, in the encoding of the consensus layer, and the log entry that contained it.
    pub fn membership(&self) -> Result<Option<(LogId, Bytes)>, StoreError> {
        let row = self.view.get(&meta::membership_key(self.group))?;
        row.map(|row| meta::decode_membership(&row).map_err(|e| self.unreadable(e))).transpose()
    }

    /// The raw rows.
    pub fn raw(&self) -> &dyn StoreView {
        &*self.view
    }

    /// The rows in the store. Unlike the view, this keeps no old version of the rows in memory when it is held for
    /// long. Not for [`StateView::read_in_memory`].
    pub fn stored(&self) -> Arc<dyn StoreView> {
        self.state.stored.clone()
    }

    pub(super) fn unreadable(&self, row: RowError) -> StoreError {
        row.in_store(self.store_name())
    }
}

pub(super) fn name_of(state: &KeyState) -> (&Namespace, &Key) {
    match state {
        KeyState::Live(entry) => (&entry.namespace, &entry.key),
        KeyState::Deleted(tombstone) => (&tombstone.namespace, &tombstone.key),
    }
}

/// The maximum length of an entry as JSON.
pub(super) fn entry_bytes(entry: &Entry) -> usize {
    let names = entry.namespace.as_str().len() + entry.key.as_str().len();
    let Content { value, labels, .. } = &entry.content;
    // In addition to its texts, a label has quotes, a colon and a comma.
    let labels = labels.iter().flat_map(Labels::iter).map(|(name, value)| 6 + name.len() + json_bytes(value));
    ENTRY_JSON_BYTES + names + json_bytes(&entry.updated_by) + json_bytes(value) + labels.sum::<usize>()
}

/// The maximum length of a namespace as JSON.
pub fn namespace_bytes(namespace: &NamespaceState) -> usize {
    NAMESPACE_JSON_BYTES
        + namespace.path.as_str().len()
        + json_bytes(&namespace.owner)
        + json_bytes(&namespace.description)
        + namespace.parents.iter().map(|parent| parent.as_str().len() + 16).sum::<usize>()
}
