//! The rows of group 0 that a split moves to a new group.

use std::collections::BTreeSet;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::{Row, StoreError};
use confman_core::model::{Namespace, Routes, Split};

use super::key::{KeyReader, KeyWriter};
use super::{
    RowError, Space, StateView, Steps, changes, dedup, lists, namespace_changes, namespaces, resources, space_of, terms,
};

const MAIN: GroupId = GroupId::MAIN;
limits! {
    /// The number of transactions that a [`SplitPreview`] names.
    TRANSACTIONS_NAMED_MAX: usize = 100;
}

/// The spaces whose rows move with their namespace, in the order of their keys. The audit log stays.
pub const MOVED: [Space; 9] = [
    Space::Config,
    Space::History,
    Space::Changes,
    Space::Namespaces,
    Space::NamespaceHistory,
    Space::Lists,
    Space::NamespaceChanges,
    Space::Quotas,
    Space::Resources,
];
// A space that is missing there would lose its rows in a split.
const _: () = {
    let (mut all, mut moved) = (0, 0);
    while all < Space::ALL.len() {
        if Space::ALL[all].is_moved() {
            assert!(MOVED[moved] as u8 == Space::ALL[all] as u8);
            moved += 1;
        }
        all += 1;
    }
    assert!(moved == MOVED.len());
};
/// The spaces whose rows both groups have after a split.
pub const SHARED: [Space; 3] = [Space::Dedup, Space::Terms, Space::DedupByTime];

/// The namespace of a row in one of the spaces [`MOVED`]. `None` for the list of namespaces, and resources of the cluster.
pub fn namespace_of(space: Space, (key, value): &Row) -> Result<Option<Namespace>, RowError> {
    match space {
        Space::Changes => Ok(Some(changes::decode(value)?.0)),
        Space::NamespaceChanges => Ok(Some(namespace_changes::decode_key(MAIN, key)?.1)),
        Space::Resources => Ok(resources::decode(value)?.id.home),
        Space::Lists => lists::decode_key(MAIN, key),
        _ => {
            let namespace = KeyReader::new(space, MAIN, key).and_then(|mut fields| fields.namespace());
            namespace.map(Some).ok_or_else(|| RowError::key(space))
        }
    }
}

/// The first key after all rows of a namespace, if the space is ordered by namespace.
pub fn after_namespace(space: Space, namespace: &Namespace) -> Option<Bytes> {
    let is_ordered = !matches!(space, Space::Changes | Space::NamespaceChanges | Space::Resources);
    is_ordered.then(|| KeyWriter::new(space, MAIN).after_name(namespace.as_str()).done())
}

/// A row of group 0 as the new group has it at the entry `upto`. `None` if that group does not have it.
pub fn inherited(split: &Split, upto: LogIndex, row: Row) -> Result<Option<Row>, RowError> {
    let (key, value) = &row;
    let is_inherited = match space_of(MAIN, key) {
        Some(Space::Dedup) => dedup::decode_receipt(value)?.revision.index <= upto,
        Some(Space::DedupByTime) => dedup::decode_place(MAIN, key, value)?.revision.index <= upto,
        Some(Space::Terms) => terms::decode_key(MAIN, key)? <= upto,
        Some(space) if MOVED.contains(&space) => {
            namespace_of(space, &row)?.is_some_and(|namespace| split.routes.group_of(&namespace) == split.group)
        }
        _ => false,
    };
    Ok(is_inherited.then(|| ([&key[..1], &split.group.0.to_be_bytes(), &key[5..]].concat().into(), value.clone())))
}

/// What a split would move.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SplitPreview {
    pub namespaces: u64,
    pub entries: u64,
    /// The number of transactions in the kept history that changed entries on both sides.
    pub transactions: u64,
    /// The newest of them, with their namespaces.
    pub newest: Vec<(LogId, BTreeSet<Namespace>)>,
}

impl StateView {
    /// What `group` would get from group 0 with these routes. Reads all changes in the kept history.
    pub fn preview_split(&self, routes: &Routes, group: GroupId) -> Result<SplitPreview, StoreError> {
        let moves = |namespace: &Namespace| routes.group_of(namespace) == group;
        let mut preview = SplitPreview::default();
        let mut steps = Steps::new(Space::Namespaces.range(MAIN));
        while !steps.is_done() {
            for (key, value) in steps.next(self.raw(), usize::MAX)? {
                let record = namespaces::decode_key(MAIN, &key).and_then(|path| namespaces::decode(path, &value));
                if let Some(state) = record.map_err(|e| self.unreadable(e))?.live().filter(|state| moves(&state.path)) {
                    preview.namespaces += 1;
                    preview.entries += state.entries;
                }
            }
        }
        let mut count = |index: LogIndex, changed: BTreeSet<Namespace>| {
            if changed.len() > 1 && changed.iter().any(moves) && !changed.iter().all(moves) {
                preview.transactions += 1;
                if preview.newest.len() < TRANSACTIONS_NAMED_MAX.get() {
                    preview.newest.push((LogId { term: self.term_at(index)?.unwrap_or_default(), index }, changed));
                }
            }
            Ok::<(), StoreError>(())
        };
        let mut steps = Steps::backward(changes::range_after(MAIN, self.floor().unwrap_or_default().index));
        let (mut current, mut changed) = (LogIndex(0), BTreeSet::new());
        while !steps.is_done() {
            for (key, value) in steps.next(self.raw(), usize::MAX)? {
                let (index, _) = changes::decode_key(MAIN, &key).map_err(|e| self.unreadable(e))?;
                if index != current {
                    count(std::mem::replace(&mut current, index), std::mem::take(&mut changed))?;
                }
                changed.insert(changes::decode(&value).map_err(|e| self.unreadable(e))?.0);
            }
        }
        count(current, changed)?;
        Ok(preview)
    }
}
