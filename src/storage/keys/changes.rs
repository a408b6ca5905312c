//! What each revision changed: `index, n` to namespace and key, and to what can be removed once the history floor
//! reaches the revision.

use bytes::Bytes;
use confman_core::base::{GroupId, LogIndex};
use confman_core::host::KeyRange;
use confman_core::model::{Key, Namespace};

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::Space;
use super::superseded::Superseded;

const FORMAT: u8 = 1;

/// The row's key: the `n`th change of the revision with this index.
pub fn key(group: GroupId, index: LogIndex, n: u32) -> Bytes {
    KeyWriter::new(Space::Changes, group).u64(index.0).u32(n).done()
}

/// The changes of all revisions after the one with this index.
pub fn range_after(group: GroupId, after: LogIndex) -> KeyRange {
    let mut range = Space::Changes.range(group);
    match after.0.checked_add(1) {
        Some(next) => range.start = key(group, LogIndex(next), 0),
        None => range.start = range.end.clone(),
    }
    range
}

/// The rows of the revisions `first` to `last`, both included.
pub fn range(group: GroupId, first: LogIndex, last: LogIndex) -> KeyRange {
    KeyRange { start: key(group, first, 0), end: key(group, last.next(), 0) }
}

/// The row's value.
pub fn encode(namespace: &Namespace, key: &Key, superseded: Superseded) -> Bytes {
    record::encode(FORMAT, &(namespace, key, superseded))
}

/// The index and number in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<(LogIndex, u32), RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Changes, group, row_key)?;
        let fields = (LogIndex(reader.u64()?), reader.u32()?);
        reader.end().map(|()| fields)
    };
    read().ok_or_else(|| RowError::key(Space::Changes))
}

/// The key that was changed.
pub fn decode(value: &[u8]) -> Result<(Namespace, Key), RowError> {
    let (namespace, key, _) = decode_whole(value)?;
    Ok((namespace, key))
}

/// The key that was changed, and what that superseded.
pub fn decode_whole(value: &[u8]) -> Result<(Namespace, Key, Superseded), RowError> {
    record::decode(Space::Changes, FORMAT, value)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::keys::key::strategies;

    proptest! {
        #[test]
        fn a_row_reads_back(
            names in (strategies::namespace(), strategies::key()),
            at in any::<(u64, u32)>(),
            (replaced, bytes, is_tombstone) in any::<(Option<u64>, u64, bool)>(),
        ) {
            let row_key = key(GroupId(1), LogIndex(at.0), at.1);
            prop_assert_eq!(decode_key(GroupId(1), &row_key), Ok((LogIndex(at.0), at.1)));
            let superseded = Superseded { replaced: replaced.map(LogIndex), bytes, is_tombstone };
            let row = encode(&names.0, &names.1, superseded);
            prop_assert_eq!(decode_whole(&row), Ok((names.0.clone(), names.1.clone(), superseded)));
            prop_assert_eq!(decode(&row), Ok(names));
        }

        #[test]
        fn the_order_of_rows_is_the_order_of_changes(a in any::<(u64, u32)>(), b in any::<(u64, u32)>()) {
            let row = |(index, n)| key(GroupId(1), LogIndex(index), n);
            prop_assert_eq!(row(a).cmp(&row(b)), a.cmp(&b));
            let range = range_after(GroupId(1), LogIndex(a.0));
            prop_assert_eq!(range.start <= row(b) && row(b) < range.end, b.0 > a.0);
        }
    }
}
