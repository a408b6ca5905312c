//! Finds out whether an entry has been a secret after a revision. Its plain values up to there then read like secrets.
//!
//! A secret stays one until it is deleted. So the search ends at the first state that a plain entry has had since its
//! creation, and only an entry that was deleted in between needs more than one row.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, LogIndex};
use confman_core::host::{Direction, KeyRange, Row, StoreError};
use confman_core::model::{Entry, Key, KeyState, Namespace};

use super::{StateView, history};

limits! {
    /// The maximum number of rows that are read at once. Each can have a megabyte.
    STEP_ROWS_MAX: usize = 16;
    /// A view remembers the result of a search that has read more rows.
    LONG_SEARCH_ROWS: usize = 64;
}

/// A search in the history of one key.
pub(crate) struct SecretSearch<'a> {
    pub group: GroupId,
    /// For errors.
    pub store_name: &'a str,
    pub current: &'a KeyState,
}

/// The results of the long searches in one view. Without them, a page of the events of a key that is deleted again and
/// again would take quadratic time. Readers share the view, hence the lock.
#[derive(Default)]
pub(super) struct Searches(Mutex<BTreeMap<(Namespace, Key), Known>>);

/// What the searches have found out about one key.
#[derive(Clone, Copy)]
struct Known {
    /// A revision that has written a secret, or 0.
    secret_at: LogIndex,
    /// No later revision has written a secret.
    plain_after: LogIndex,
}

impl Searches {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(Namespace, Key), Known>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

fn is_secret(entry: &Entry) -> bool {
    entry.content.is_sealed && !entry.content.is_erased()
}

impl SecretSearch<'_> {
    /// The first revision after `after` and up to `upto` that has written a secret, or else the current one if it has.
    /// `scan` returns the first rows of a range.
    pub fn run(
        &self,
        after: LogIndex,
        upto: LogIndex,
        mut scan: impl FnMut(&KeyRange, usize) -> Result<Vec<Row>, StoreError>,
    ) -> Result<Option<LogId>, StoreError> {
        match self.current {
            current if current.revision().index <= after => return Ok(None),
            KeyState::Live(entry) if is_secret(entry) => return Ok(Some(entry.revision)),
            _ => {}
        }
        let (namespace, key) = super::view::name_of(self.current);
        let row_after = |index: LogIndex| history::key(self.group, namespace, key, index.next());
        let mut range = KeyRange { start: row_after(after), end: row_after(upto) };
        let mut limit = 1;
        while range.start < range.end {
            let rows = scan(&range, limit)?;
            for (_, row) in &rows {
                let state = history::decode_state(namespace.clone(), key.clone(), row);
                let state = state.map_err(|error| error.in_store(self.store_name))?;
                range.start = row_after(state.revision().index);
                match state {
                    KeyState::Live(entry) if is_secret(&entry) => return Ok(Some(entry.revision)),
                    KeyState::Live(entry) if self.is_after_last_creation(&entry) => return Ok(None),
                    _ => {}
                }
            }
            if rows.len() < limit {
                break;
            }
            limit = STEP_ROWS_MAX.get().min(limit * 4);
        }
        Ok(None)
    }

    /// Whether the key has definitely not been deleted since this state. Log time never goes back.
    fn is_after_last_creation(&self, earlier: &Entry) -> bool {
        matches!(self.current, KeyState::Live(entry) if entry.created_at < earlier.updated_at)
    }
}

impl StateView {
    /// Conceals the states in a page of the history of a key.
    pub fn conceal_history(&self, states: &mut [KeyState]) -> Result<(), StoreError> {
        let Some((namespace, key)) = states.first().map(super::view::name_of) else { return Ok(()) };
        if self.level() < Level::PRIVATE_PAST {
            return Ok(());
        }
        let Some(current) = self.read_key_state(namespace, key)? else { return Ok(()) };
        states.iter_mut().try_for_each(|state| self.conceal(&current, state))
    }

    /// Conceals an earlier state of a key, if it is plain and the key has been a secret since.
    pub(super) fn conceal(&self, current: &KeyState, earlier: &mut KeyState) -> Result<(), StoreError> {
        let KeyState::Live(old) = earlier else { return Ok(()) };
        if old.content.is_sealed || self.level() < Level::TEAMS {
            return Ok(());
        }
        let is_secret_now = matches!(current, KeyState::Live(entry) if is_secret(entry));
        if is_secret_now || (self.level() >= Level::PRIVATE_PAST && self.had_secret_since(current, old)?) {
            old.content.conceal();
        }
        Ok(())
    }

    /// Whether a secret lies between an earlier state of a key and the current one, which is no secret.
    fn had_secret_since(&self, current: &KeyState, old: &Entry) -> Result<bool, StoreError> {
        let search = SecretSearch { group: self.group, store_name: self.store_name(), current };
        let after = old.revision.index;
        if after == current.revision().index || search.is_after_last_creation(old) || self.is_last_in_history(old)? {
            return Ok(false);
        }
        let name = (old.namespace.clone(), old.key.clone());
        let unsearched = Known { secret_at: LogIndex(0), plain_after: current.revision().index };
        let mut known = self.searches().lock().get(&name).copied().unwrap_or(unsearched);
        if after < known.secret_at {
            return Ok(true);
        }
        let mut rows_read = 0;
        let found = search.run(after, known.plain_after, |range, limit| {
            self.raw().scan(range, limit, Direction::Forward).inspect(|rows| rows_read += rows.len())
        })?;
        match found {
            Some(secret) => known.secret_at = secret.index,
            None => known.plain_after = known.plain_after.min(after),
        }
        if rows_read > LONG_SEARCH_ROWS.get() {
            self.searches().lock().insert(name, known);
        }
        Ok(found.is_some())
    }

    /// This is the usual case, and a view that reads ahead has the row already.
    fn is_last_in_history(&self, Entry { namespace, key, revision, .. }: &Entry) -> Result<bool, StoreError> {
        let last = self.raw().scan(&history::range(self.group, namespace, key), 1, Direction::Backward)?.pop();
        Ok(last.is_some_and(|(row_key, _)| row_key == history::key(self.group, namespace, key, revision.index)))
    }
}
