//! Which namespaces each revision set or deleted, not counting changes of their entries: `index, namespace` to what can
//! be removed once the history floor reaches the revision.

use bytes::Bytes;
use confman_core::base::{GroupId, LogIndex};
use confman_core::host::KeyRange;
use confman_core::model::Namespace;

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::Space;
use super::superseded::Superseded;

const FORMAT: u8 = 1;

/// The row's key.
pub fn key(group: GroupId, index: LogIndex, namespace: &Namespace) -> Bytes {
    of_index(group, index).name(namespace.as_str()).done()
}

/// The rows of the revisions `first` to `last`, both included.
pub fn range(group: GroupId, first: LogIndex, last: LogIndex) -> KeyRange {
    KeyRange { start: of_index(group, first).done(), end: of_index(group, last.next()).done() }
}

fn of_index(group: GroupId, index: LogIndex) -> KeyWriter {
    KeyWriter::new(Space::NamespaceChanges, group).u64(index.0)
}

/// The row's value.
pub fn encode(superseded: Superseded) -> Bytes {
    record::encode(FORMAT, &superseded)
}

/// The index and the namespace in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<(LogIndex, Namespace), RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::NamespaceChanges, group, row_key)?;
        let fields = (LogIndex(reader.u64()?), reader.namespace()?);
        reader.end().map(|()| fields)
    };
    read().ok_or_else(|| RowError::key(Space::NamespaceChanges))
}

/// Decodes what the change superseded.
pub fn decode(value: &[u8]) -> Result<Superseded, RowError> {
    record::decode(Space::NamespaceChanges, FORMAT, value)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::keys::key::strategies;

    proptest! {
        #[test]
        fn a_row_reads_back(
            path in strategies::namespace(),
            index in any::<u64>(),
            (replaced, bytes, is_tombstone) in any::<(Option<u64>, u64, bool)>(),
        ) {
            let row_key = key(GroupId(1), LogIndex(index), &path);
            prop_assert_eq!(decode_key(GroupId(1), &row_key), Ok((LogIndex(index), path)));
            let superseded = Superseded { replaced: replaced.map(LogIndex), bytes, is_tombstone };
            prop_assert_eq!(decode(&encode(superseded)), Ok(superseded));
        }

        #[test]
        fn a_range_has_the_rows_of_its_revisions(
            path in strategies::namespace(),
            index in 0..9u64,
            (first, last) in (0..9u64, 0..9u64),
        ) {
            let row = key(GroupId(1), LogIndex(index), &path);
            let range = range(GroupId(1), LogIndex(first), LogIndex(last));
            prop_assert_eq!(range.start <= row && row < range.end, first <= index && index <= last);
        }
    }
}
