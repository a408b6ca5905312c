use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::{Direction, KeyRange, Row, StoreError};
use confman_core::model::{ClosedChange, Resource};

use super::{RowError, Space, StateView, changes, namespace_changes, resources, space_of};

limits! {
    /// The number of changes of each kind that one call reads. This takes some milliseconds.
    CHANGES_MAX: usize = 2048;
}

/// Decodes the index of a change, and the number of bytes that are freed when it is removed.
type Read = fn(&StateView, &Row) -> Result<(LogIndex, u64), RowError>;

/// What a row adds to the size of the history. The small row of a closed change request counts for the whole of it.
pub fn history_bytes(group: GroupId, key: &[u8], value: &[u8]) -> u64 {
    match space_of(group, key) {
        Some(space) if space.is_history() => (key.len() + value.len()) as u64,
        Some(Space::Resources) if key.starts_with(&resources::range(group, ClosedChange::KIND.byte).start) => {
            closed_change(value).map_or(0, |(_, bytes)| bytes)
        }
        _ => 0,
    }
}

fn closed_change(row: &[u8]) -> Result<(LogIndex, u64), RowError> {
    let record = resources::decode(row)?;
    let is_closed = record.id.kind == ClosedChange::KIND.byte;
    Ok((record.revision.index, if is_closed { record.body::<ClosedChange>().bytes } else { 0 }))
}

impl StateView {
    /// The lowest floor that frees `bytes` of history, or a lower one on the way there. `None` if nothing changed above
    /// the current floor.
    pub fn floor_that_frees(&self, bytes: u64) -> Result<Option<LogId>, StoreError> {
        let Some((first, mut last)) = self.above_floor() else { return Ok(None) };
        let mut all = Vec::new();
        for (range, read) in self.kinds(first, last) {
            let rows = self.raw().scan(&range, CHANGES_MAX.get(), Direction::Forward)?;
            let is_whole = rows.len() < CHANGES_MAX.get();
            for row in &rows {
                all.push(read(self, row).map_err(|e| self.unreadable(e))?);
            }
            if let Some((end, _)) = all.last().filter(|_| !is_whole) {
                last = last.min(*end);
            }
        }
        all.retain(|(index, _)| *index <= last);
        all.sort_unstable();
        let mut freed = 0;
        let first_enough = all.iter().find(|(_, size)| {
            freed += size;
            freed >= bytes
        });
        first_enough.or(all.last()).map(|(index, _)| self.revision(*index)).transpose()
    }

    /// The last revision that changed anything, if it is above the floor and at or before `upto`.
    pub fn last_change(&self, upto: LogIndex) -> Result<Option<LogId>, StoreError> {
        let Some((first, last)) = self.above_floor().filter(|(first, _)| *first <= upto) else { return Ok(None) };
        let mut found = None;
        for (range, read) in self.kinds(first, last.min(upto)) {
            if let Some(row) = self.raw().scan(&range, 1, Direction::Backward)?.first() {
                found = found.max(Some(read(self, row).map_err(|e| self.unreadable(e))?.0));
            }
        }
        found.map(|index| self.revision(index)).transpose()
    }

    fn above_floor(&self) -> Option<(LogIndex, LogIndex)> {
        let first = self.floor().map_or(LogIndex(0), |floor| floor.index.next());
        self.applied().map(|applied| (first, applied.index)).filter(|(first, last)| first <= last)
    }

    fn kinds(&self, first: LogIndex, last: LogIndex) -> [(KeyRange, Read); 3] {
        let of_entries: Read = |view, (row_key, row)| {
            let size = (row_key.len() + row.len()) as u64;
            Ok((changes::decode_key(view.group, row_key)?.0, size + changes::decode_whole(row)?.2.bytes))
        };
        let of_namespaces: Read = |view, (row_key, row)| {
            let size = (row_key.len() + row.len()) as u64;
            Ok((namespace_changes::decode_key(view.group, row_key)?.0, size + namespace_changes::decode(row)?.bytes))
        };
        let group = self.group;
        // Those below the floor count too, until they are removed.
        let mut closed = resources::range(group, ClosedChange::KIND.byte);
        closed.end = resources::key(group, ClosedChange::KIND.byte, &format!("{:020}", last.next().0));
        [
            (changes::range(group, first, last), of_entries),
            (namespace_changes::range(group, first, last), of_namespaces),
            (closed, |_, (_, row)| closed_change(row)),
        ]
    }

    fn revision(&self, index: LogIndex) -> Result<LogId, StoreError> {
        let term = self.term_at(index)?.expect("the terms of all applied entries are kept");
        Ok(LogId { term, index })
    }
}
