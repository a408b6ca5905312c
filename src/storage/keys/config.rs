//! The current state of every key: `namespace, key` to entry or tombstone.
//!
//! The value contains no names, because the key has them. It is moved to [`super::history`] unchanged when it is
//! superseded, so a value is stored only once.

use bytes::Bytes;
use confman_core::base::{GroupId, LogId, WallTime};
use confman_core::host::KeyRange;
use confman_core::model::{Entry, Key, KeyState, Kind, Namespace, Tombstone};
use serde::{Deserialize, Serialize};

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::Space;

const FORMAT: u8 = 1;

/// A [`KeyState`] without its names.
#[derive(Serialize, Deserialize)]
pub(super) enum Record<'a> {
    #[serde(borrow)]
    Live(LiveRecord<'a>),
    Deleted {
        revision: LogId,
        deleted_at: WallTime,
        deleted_by: &'a str,
    },
}

#[derive(Serialize, Deserialize)]
pub(super) struct LiveRecord<'a> {
    revision: LogId,
    version: u64,
    created_at: WallTime,
    updated_at: WallTime,
    updated_by: &'a str,
    kind: Kind,
    value: &'a str,
}

/// The row's key.
pub fn key(group: GroupId, namespace: &Namespace, key: &Key) -> Bytes {
    KeyWriter::new(Space::Config, group).name(namespace.as_str()).name(key.as_str()).done()
}

/// The rows of a namespace whose keys begin with `prefix` and are greater than `after`.
pub fn range(group: GroupId, namespace: &Namespace, prefix: &str, after: Option<&Key>) -> KeyRange {
    let within = || KeyWriter::new(Space::Config, group).name(namespace.as_str());
    let mut range = within().name_prefix(prefix).range_under();
    if let Some(after) = after {
        range.start = range.start.max(within().after_name(after.as_str()).done());
    }
    range
}

/// The rows of a namespace, and those of all namespaces below it.
pub fn ranges_with_below(group: GroupId, prefix: &Namespace) -> [KeyRange; 2] {
    let below = KeyWriter::new(Space::Config, group).name_prefix(&format!("{prefix}/")).range_under();
    [range(group, prefix, "", None), below]
}

/// The row's value.
pub fn encode_state(state: &KeyState) -> Bytes {
    let record = match state {
        KeyState::Live(entry) => Record::Live(LiveRecord {
            revision: entry.revision,
            version: entry.version,
            created_at: entry.created_at,
            updated_at: entry.updated_at,
            updated_by: &entry.updated_by,
            kind: Kind::of(&entry.content),
            value: &entry.content.value,
        }),
        KeyState::Deleted(tombstone) => Record::Deleted {
            revision: tombstone.revision,
            deleted_at: tombstone.deleted_at,
            deleted_by: &tombstone.deleted_by,
        },
    };
    record::encode(FORMAT, &record)
}

/// The names in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<(Namespace, Key), RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Config, group, row_key)?;
        let names = (reader.namespace()?, reader.key()?);
        reader.end().map(|()| names)
    };
    read().ok_or_else(|| RowError::key(Space::Config))
}

/// The key in the key of a row of this namespace.
pub fn decode_key_in(group: GroupId, namespace: &Namespace, row_key: &[u8]) -> Result<Key, RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Config, group, row_key)?;
        let key = (reader.text()? == namespace.as_str()).then(|| reader.key())??;
        reader.end().map(|()| key)
    };
    read().ok_or_else(|| RowError::key(Space::Config))
}

/// Decodes the state of a key with these names.
pub fn decode_state(namespace: Namespace, key: Key, value: &[u8]) -> Result<KeyState, RowError> {
    decode_in(Space::Config, namespace, key, value)
}

/// The length of the value in a row. `None` for a tombstone.
pub fn value_bytes(row: &[u8]) -> Result<Option<usize>, RowError> {
    /// A [`Record`] whose texts are not checked. The tuples add nothing to its encoding.
    #[derive(Deserialize)]
    enum Unchecked<'a> {
        Live((LogId, u64, WallTime, WallTime, &'a [u8], Kind), &'a [u8]),
        Deleted((LogId, WallTime), &'a [u8]),
    }
    Ok(match record::decode(Space::Config, FORMAT, row)? {
        Unchecked::Live(_before, value) => Some(value.len()),
        Unchecked::Deleted(_before, _by) => None,
    })
}

/// Like [`decode_state`], for a value in any space.
pub(super) fn decode_in(space: Space, namespace: Namespace, key: Key, value: &[u8]) -> Result<KeyState, RowError> {
    Ok(match record::decode(space, FORMAT, value)? {
        Record::Live(live) => KeyState::Live(Entry {
            namespace,
            key,
            content: live.kind.with(live.value.to_owned()),
            version: live.version,
            revision: live.revision,
            created_at: live.created_at,
            updated_at: live.updated_at,
            updated_by: live.updated_by.to_owned(),
        }),
        Record::Deleted { revision, deleted_at, deleted_by } => {
            let deleted_by = deleted_by.to_owned();
            KeyState::Deleted(Tombstone { namespace, key, revision, deleted_at, deleted_by })
        }
    })
}

#[cfg(test)]
pub(super) mod tests {
    use confman_core::model::testing::content;
    use proptest::prelude::*;

    use super::*;
    use crate::keys::key::strategies;

    pub fn log_id() -> impl Strategy<Value = LogId> {
        (any::<u64>(), any::<u64>()).prop_map(|(term, index)| LogId::new(term, index))
    }

    pub fn state() -> impl Strategy<Value = KeyState> {
        let names = (strategies::namespace(), strategies::key());
        (names, content(), any::<String>(), log_id(), any::<(u64, u64, u64, bool)>()).prop_map(
            |((namespace, key), content, by, revision, (version, created, updated, live))| {
                if live {
                    KeyState::Live(Entry {
                        namespace,
                        key,
                        content,
                        version,
                        revision,
                        created_at: WallTime(created),
                        updated_at: WallTime(updated),
                        updated_by: by,
                    })
                } else {
                    let deleted_at = WallTime(updated);
                    KeyState::Deleted(Tombstone { namespace, key, revision, deleted_at, deleted_by: by })
                }
            },
        )
    }

    pub fn names_of(state: &KeyState) -> (Namespace, Key) {
        match state {
            KeyState::Live(entry) => (entry.namespace.clone(), entry.key.clone()),
            KeyState::Deleted(tombstone) => (tombstone.namespace.clone(), tombstone.key.clone()),
        }
    }

    proptest! {
        #[test]
        fn a_row_reads_back(state in state(), group in any::<u32>()) {
            let (namespace, name) = names_of(&state);
            let row_key = key(GroupId(group), &namespace, &name);
            prop_assert_eq!(decode_key(GroupId(group), &row_key), Ok((namespace.clone(), name.clone())));
            prop_assert!(decode_key(GroupId(group.wrapping_add(1)), &row_key).is_err());
            prop_assert_eq!(decode_key_in(GroupId(group), &namespace, &row_key), Ok(name.clone()));
            let other = Namespace::parse(&format!("{namespace}x")).unwrap();
            prop_assert!(decode_key_in(GroupId(group), &other, &row_key).is_err());
            prop_assert_eq!(decode_state(namespace, name, &encode_state(&state)), Ok(state));
        }

        #[test]
        fn the_order_of_rows_is_the_order_of_names(
            a in (strategies::namespace(), strategies::key()),
            b in (strategies::namespace(), strategies::key()),
        ) {
            let (row_a, row_b) = (key(GroupId(1), &a.0, &a.1), key(GroupId(1), &b.0, &b.1));
            prop_assert_eq!(row_a.cmp(&row_b), a.cmp(&b));
            prop_assert!(a == b || !row_a.starts_with(&row_b));
        }

        #[test]
        fn a_range_contains_the_matching_keys(
            row in (strategies::namespace(), strategies::key()),
            namespace in strategies::namespace(),
            prefix in "[ab/\0]{0,2}",
            after in proptest::option::of(strategies::key()),
        ) {
            let range = range(GroupId(1), &namespace, &prefix, after.as_ref());
            let row_key = key(GroupId(1), &row.0, &row.1);
            let wanted = row.0 == namespace
                && row.1.as_str().starts_with(&prefix)
                && after.is_none_or(|after| row.1 > after);
            prop_assert_eq!(range.start <= row_key && row_key < range.end, wanted);
        }
    }
}
