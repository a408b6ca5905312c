//! The reads and rows of the store that contain entries.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::{LogId, LogIndex};
use crate::host::StoreError;
use crate::keys::{self as latest, Detail, Lineage, RowError, Scope, Selection, StateView};
use crate::model::{Key, Namespace, Tombstone};
use crate::released::convert::{Convert, twin_structs};
use crate::released::model::{Entry, KeyState, Receipt};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListPage {
    pub entries: Vec<Entry>,
    pub next: Option<Key>,
    pub bytes: usize,
    pub next_bytes: Option<usize>,
}

twin_structs!(ListPage { entries: convert, next, bytes, next_bytes });

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HistoryPage {
    pub states: Vec<KeyState>,
    pub more: bool,
}

twin_structs!(HistoryPage { states: convert, more });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub key: Key,
    pub before: Option<Entry>,
    pub after: Option<Entry>,
}

twin_structs!(Difference { key, before: convert, after: convert });

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiffPage {
    pub differences: Vec<Difference>,
    pub next: Option<Key>,
}

twin_structs!(DiffPage { differences: convert, next });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyChange {
    pub n: u32,
    pub before: Option<Entry>,
    pub after: KeyState,
}

twin_structs!(KeyChange { n, before: convert, after: convert });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    pub revision: LogId,
    pub changes: Vec<KeyChange>,
}

twin_structs!(Changed { revision, changes: convert });

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedPage {
    pub revisions: Vec<Changed>,
    pub upto: LogId,
}

twin_structs!(ChangedPage { revisions: convert, upto });

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Branch {
    pub changed: LogIndex,
    pub entries: Vec<(Namespace, Entry)>,
    pub ancestors: BTreeSet<Namespace>,
    pub bytes: usize,
}

twin_structs!(Branch { changed, entries: convert, ancestors, bytes } added { indexes });

impl Difference {
    pub fn between(
        before: Option<Entry>,
        after: Option<Entry>,
        differ: fn(&Entry, &Entry) -> bool,
    ) -> Option<Difference> {
        latest::Difference::between(before.convert(), after.convert(), |one, other| {
            differ(&one.converted(), &other.converted())
        })
        .convert()
    }

    pub fn in_content(one: &Entry, other: &Entry) -> bool {
        latest::Difference::in_content(&one.converted(), &other.converted())
    }

    pub fn bytes(&self) -> usize {
        self.converted().bytes()
    }
}

impl KeyChange {
    pub fn is_of_parents(&self) -> bool {
        self.converted().is_of_parents()
    }

    pub fn entries(&self) -> [Option<&Entry>; 2] {
        [self.before.as_ref(), if let KeyState::Live(entry) = &self.after { Some(entry) } else { None }]
    }

    pub fn value_bytes(&self) -> usize {
        self.converted().value_bytes()
    }

    pub fn name(&self) -> (&Namespace, &Key) {
        let (KeyState::Live(Entry { namespace, key, .. }) | KeyState::Deleted(Tombstone { namespace, key, .. })) =
            &self.after;
        (namespace, key)
    }
}

impl StateView {
    pub fn entry(&self, namespace: &Namespace, key: &Key) -> Result<Option<Entry>, StoreError> {
        Ok(self.read_entry(namespace, key)?.convert())
    }

    pub fn key_state(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, StoreError> {
        Ok(self.read_key_state(namespace, key)?.convert())
    }

    pub fn key_state_at(&self, namespace: &Namespace, key: &Key, at: LogIndex) -> Result<Option<KeyState>, StoreError> {
        Ok(self.read_key_state_at(namespace, key, at)?.convert())
    }

    pub fn list(
        &self,
        selection: Selection<'_>,
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
        at: Option<LogIndex>,
    ) -> Result<ListPage, StoreError> {
        Ok(self.read_list(selection, after, limit, bytes_max, at)?.convert())
    }

    pub fn history(
        &self,
        namespace: &Namespace,
        key: &Key,
        before: Option<LogIndex>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<HistoryPage, StoreError> {
        Ok(self.read_history(namespace, key, before, limit, bytes_max)?.convert())
    }

    pub fn diff(
        &self,
        namespace: &Namespace,
        between: (LogIndex, LogIndex),
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<DiffPage, StoreError> {
        Ok(self.read_diff(namespace, between, after, limit, bytes_max)?.convert())
    }

    pub fn branch(&self, scope: &Scope, detail: Detail) -> Result<Branch, StoreError> {
        Ok(self.read_branch(scope, detail)?.convert())
    }

    pub fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<ChangedPage, StoreError> {
        Ok(self.read_changed_since(after, wanted, bytes_max)?.convert())
    }

    pub fn changed_with_parents(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<ChangedPage, StoreError> {
        Ok(self.read_changed_with_parents(after, wanted, bytes_max)?.convert())
    }

    pub fn effective_entry(&self, lineage: &Lineage, key: &Key) -> Result<Option<Entry>, StoreError> {
        Ok(self.read_effective_entry(lineage, key)?.convert())
    }

    pub fn effective_list(
        &self,
        lineage: &Lineage,
        selection: Selection<'_>,
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<ListPage, StoreError> {
        Ok(self.read_effective_list(lineage, selection, after, limit, bytes_max)?.convert())
    }

    pub fn effective_diff(
        &self,
        between: (&Lineage, &Lineage),
        keys: (&str, Option<&Key>),
        limits: (usize, usize),
        differ: fn(&Entry, &Entry) -> bool,
    ) -> Result<DiffPage, StoreError> {
        Ok(self
            .read_effective_diff(between, keys, limits, |one, other| differ(&one.converted(), &other.converted()))?
            .convert())
    }
}

pub mod config {
    use super::*;
    use crate::keys::config::{decode_state, encode_state};

    pub fn encode(state: &KeyState) -> Bytes {
        encode_state(&state.converted())
    }

    pub fn decode(namespace: Namespace, key: Key, value: &[u8]) -> Result<KeyState, RowError> {
        Ok(decode_state(namespace, key, value)?.convert())
    }
}

pub mod history {
    use super::*;
    use crate::keys::history::decode_state;

    pub fn decode(namespace: Namespace, key: Key, value: &[u8]) -> Result<KeyState, RowError> {
        Ok(decode_state(namespace, key, value)?.convert())
    }
}

pub mod dedup {
    use super::*;
    use crate::keys::dedup::{decode_receipt, encode_receipt};

    pub fn encode(receipt: &Receipt) -> Bytes {
        encode_receipt(&receipt.converted())
    }

    pub fn decode(value: &[u8]) -> Result<Receipt, RowError> {
        Ok(decode_receipt(value)?.convert())
    }
}
