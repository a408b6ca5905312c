//! The index of the audit log by series: `series, index` to the term of that revision. A split leaves it with the log.

use bytes::Bytes;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::{Direction, StoreError};
use confman_core::model::SeriesId;

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::{Space, StateView};

const FORMAT: u8 = 1;

/// The key and the value of the row.
pub fn row(group: GroupId, series: SeriesId, revision: LogId) -> (Bytes, Bytes) {
    let key = KeyWriter::new(Space::Series, group).u64(series.0).u64(revision.index.0).done();
    (key, record::encode(FORMAT, &revision.term))
}

pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<(SeriesId, LogIndex), RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Series, group, row_key)?;
        let fields = (SeriesId(reader.u64()?), LogIndex(reader.u64()?));
        reader.end().map(|()| fields)
    };
    read().ok_or_else(|| RowError::key(Space::Series))
}

pub fn decode(group: GroupId, row_key: &[u8], value: &[u8]) -> Result<(SeriesId, LogId), RowError> {
    let (series, index) = decode_key(group, row_key)?;
    Ok((series, LogId { term: record::decode(Space::Series, FORMAT, value)?, index }))
}

impl StateView {
    /// The first revisions of a series in the log of this group, oldest first.
    pub fn revisions_of(&self, series: SeriesId, limit: usize) -> Result<Vec<LogId>, StoreError> {
        let range = KeyWriter::new(Space::Series, self.group).u64(series.0).range_under();
        let mut revisions = Vec::new();
        for (row_key, value) in self.raw().scan(&range, limit, Direction::Forward)? {
            let (_, revision) = decode(self.group, &row_key, &value).map_err(|error| self.unreadable(error))?;
            revisions.push(revision);
        }
        Ok(revisions)
    }
}
