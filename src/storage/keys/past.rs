use confman_core::base::limits::{ENTRY_JSON_BYTES, ROWS_PASSED};
use confman_core::base::{LogId, LogIndex, WallTime, json_bytes};
use confman_core::host::{Direction, KeyRange, StoreError};
use confman_core::model::{Entry, Key, KeyState, Namespace};
use serde::{Deserialize, Serialize};

use super::view::{StateView, entry_bytes};
use super::{RowError, Steps, audit, config, history};

/// A page of the history of a key, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HistoryPage {
    pub states: Vec<KeyState>,
    /// Whether there are older states.
    pub more: bool,
}

/// A key whose value differs between two revisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub key: Key,
    pub before: Option<Entry>,
    pub after: Option<Entry>,
}

impl Difference {
    /// `None` if both are absent, or if both exist and do not `differ`.
    pub fn between(
        before: Option<Entry>,
        after: Option<Entry>,
        differ: impl Fn(&Entry, &Entry) -> bool,
    ) -> Option<Difference> {
        let key = match (&before, &after) {
            (Some(before), Some(after)) if !differ(before, after) => return None,
            _ => before.as_ref().or(after.as_ref())?.key.clone(),
        };
        Some(Difference { key, before, after })
    }

    /// Whether value, type or labels differ. Each write of a secret has another encrypted form.
    pub fn in_content(one: &Entry, other: &Entry) -> bool {
        // One of two reads may have concealed the same entry.
        one.content != other.content && (&one.namespace, one.revision) != (&other.namespace, other.revision)
    }

    /// Its maximum length as JSON. A patch is not longer than the value.
    pub fn bytes(&self) -> usize {
        let patch = self.after.as_ref().map_or(0, |entry| entry.content.value.len());
        self.key.as_str().len()
            + patch
            + [&self.before, &self.after].into_iter().flatten().map(entry_bytes).sum::<usize>()
    }
}

/// A page of differences, in byte order of the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiffPage {
    pub differences: Vec<Difference>,
    /// If there may be more differences, they are after this key.
    pub next: Option<Key>,
}

impl StateView {
    /// The states of a key before `before`, including the current one, newest first: at most `limit`, and fewer if they
    /// would exceed `bytes_max` of JSON, but at least one if there is one. The history ends with the state at the
    /// floor, however far trimming has progressed. Secrets are not concealed yet: see [`StateView::conceal_history`].
    pub fn read_history(
        &self,
        namespace: &Namespace,
        key: &Key,
        before: Option<LogIndex>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<HistoryPage, StoreError> {
        if before.zip(self.floor()).is_some_and(|(before, floor)| before <= floor.index) {
            return Ok(HistoryPage::default());
        }
        let mut range = history::range(self.group, namespace, key);
        if let Some(before) = before {
            range.end = history::key(self.group, namespace, key, before);
        }
        let mut steps = Steps::backward(range);
        let current = self.read_key_state(namespace, key)?;
        let mut found: Vec<KeyState> =
            current.into_iter().filter(|state| before.is_none_or(|before| state.revision().index < before)).collect();
        let (mut states, mut bytes) = (Vec::new(), 0);
        loop {
            for state in found {
                let is_oldest = self.floor().is_some_and(|floor| state.revision().index <= floor.index);
                if is_oldest && matches!(state, KeyState::Deleted(_)) {
                    return Ok(HistoryPage { states, more: false });
                }
                bytes += state_bytes(&state);
                if states.len() == limit || (bytes > bytes_max && !states.is_empty()) {
                    return Ok(HistoryPage { states, more: true });
                }
                states.push(state);
                if is_oldest {
                    return Ok(HistoryPage { states, more: false });
                }
            }
            let rows = steps.next(self.raw(), limit + 1 - states.len())?;
            if rows.is_empty() {
                return Ok(HistoryPage { states, more: false });
            }
            let decode = |(_, row): &(_, bytes::Bytes)| history::decode_state(namespace.clone(), key.clone(), row);
            found = rows.iter().map(decode).collect::<Result<_, RowError>>().map_err(|e| self.unreadable(e))?;
        }
    }

    /// The keys of a namespace after `after` whose type or value differs between two revisions: at most `limit`, and
    /// fewer if they would exceed `bytes_max` of JSON, or if there are too many other keys between them.
    pub fn read_diff(
        &self,
        namespace: &Namespace,
        (from, to): (LogIndex, LogIndex),
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<DiffPage, StoreError> {
        let mut steps = Steps::new(config::range(self.group, namespace, "", after));
        let (mut differences, mut bytes, mut passed): (Vec<Difference>, _, _) = (Vec::new(), 0, 0);
        let past = self.reading_ahead(Direction::Forward);
        loop {
            let rows = steps.next(self.raw(), (limit + 1 - differences.len()).max(passed))?;
            let Some((last, _)) = rows.last() else {
                return Ok(DiffPage { differences, next: None });
            };
            for (row_key, row) in &rows {
                let Some(difference) = past.difference(row_key, row, from, to)? else {
                    passed += 1;
                    continue;
                };
                bytes += difference.bytes();
                if let Some(before) = differences.last()
                    && (differences.len() == limit || bytes > bytes_max)
                {
                    let next = Some(before.key.clone());
                    return Ok(DiffPage { differences, next });
                }
                differences.push(difference);
            }
            if passed >= ROWS_PASSED.get() {
                let (_, key) = config::decode_key(self.group, last).map_err(|e| self.unreadable(e))?;
                return Ok(DiffPage { differences, next: Some(key) });
            }
        }
    }

    /// The difference between two revisions for a row of the current state, if there is one.
    fn difference(
        &self,
        row_key: &[u8],
        row: &[u8],
        from: LogIndex,
        to: LogIndex,
    ) -> Result<Option<Difference>, StoreError> {
        let (namespace, key) = config::decode_key(self.group, row_key).map_err(|e| self.unreadable(e))?;
        let state = config::decode_state(namespace, key, row).map_err(|e| self.unreadable(e))?;
        if state.revision().index <= from.min(to) {
            return Ok(None);
        }
        let at = |at: LogIndex| -> Result<Option<Entry>, StoreError> {
            if state.revision().index <= at {
                return Ok(state.clone().live());
            }
            Ok(self.superseded_at(&state, at)?.and_then(KeyState::live))
        };
        Ok(Difference::between(at(from)?, at(to)?, Difference::in_content))
    }

    /// The last revision that changed anything at or before a time. `None` if all changes are later. The result is the
    /// same on every node, and does not change once log time has passed that time.
    pub fn revision_at(&self, time: WallTime) -> Result<Option<LogId>, StoreError> {
        // Every change of the state has an audit event, and their times never decrease from index to index. All events
        // below index `low` are at or before the time, and all events from `high` on are later.
        let (mut low, mut high) = (0, self.applied().map_or(0, |applied| applied.index.0 + 1));
        let mut found = None;
        while low < high {
            let middle = low + (high - low) / 2;
            match self.audit_from(LogIndex(middle))? {
                Some((revision, timestamp)) if timestamp <= time => {
                    low = revision.index.0 + 1;
                    found = Some(revision);
                }
                _ => high = middle,
            }
        }
        Ok(found)
    }

    /// The first audit event at this index or a later one.
    fn audit_from(&self, index: LogIndex) -> Result<Option<(LogId, WallTime)>, StoreError> {
        let range = KeyRange { start: audit::key(self.group, (index, 0)), ..audit::range_after(self.group, None) };
        let row = self.raw().scan(&range, 1, Direction::Forward)?.pop();
        let event = row.map(|(key, row)| audit::decode_key(self.group, &key).and_then(|at| audit::decode(at, &row)));
        let event = event.transpose().map_err(|e| self.unreadable(e))?;
        Ok(event.map(|event| (event.id.revision, event.timestamp)))
    }
}

/// The maximum length of a state as JSON.
pub(super) fn state_bytes(state: &KeyState) -> usize {
    match state {
        KeyState::Live(entry) => entry_bytes(entry),
        KeyState::Deleted(gone) => {
            let names = gone.namespace.as_str().len() + gone.key.as_str().len();
            ENTRY_JSON_BYTES + names + json_bytes(&gone.deleted_by)
        }
    }
}
