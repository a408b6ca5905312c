//! The last entries of the log, decoded.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

use confman_core::base::limits::RECENT_ENTRIES_BYTES;

use super::types::RaftEntry;

/// What an entry needs in memory besides its encoded length, in bytes.
const ENTRY_BYTES: usize = 512;

/// Keeps the entries that were appended last. Each of them is read soon: to apply it, and by a leader also to send it
/// to each follower. openraft's own tasks share this cache, so it has a lock.
#[derive(Default)]
pub(super) struct RecentEntries(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    /// Without gaps.
    entries: VecDeque<Recent>,
    bytes: usize,
}

struct Recent {
    entry: RaftEntry,
    /// Its encoded length.
    length: usize,
}

impl RecentEntries {
    /// Adds new entries with their encoded lengths. They replace all entries from the first new one on.
    pub fn append(&self, new: impl IntoIterator<Item = (RaftEntry, usize)>) {
        let (mut held, mut appended) = (self.lock(), 0);
        for (entry, length) in new {
            appended += 1;
            let index = entry.log_id.index;
            held.truncate_from(index);
            if held.entries.back().is_some_and(|last| last.entry.log_id.index + 1 != index) {
                held.remove_first(usize::MAX);
            }
            held.bytes += length + ENTRY_BYTES;
            held.entries.push_back(Recent { entry, length });
        }
        while held.bytes > RECENT_ENTRIES_BYTES.get() && held.entries.len() > appended {
            held.remove_first(1);
        }
    }

    pub fn truncate_from(&self, index: u64) {
        self.lock().truncate_from(index);
    }

    /// Removes the entries before `index`.
    pub fn purge_before(&self, index: u64) {
        let mut held = self.lock();
        let count = held.entries.partition_point(|recent| recent.entry.log_id.index < index);
        held.remove_first(count);
    }

    /// The entries from `from` up to but excluding `to`: at most `bytes_max` encoded bytes, but at least one entry.
    /// `None` if the first one is not in memory.
    pub fn read(&self, from: u64, to: u64, bytes_max: usize) -> Option<Vec<RaftEntry>> {
        let held = self.lock();
        let first = held.entries.front()?.entry.log_id.index;
        let at = usize::try_from(from.checked_sub(first)?).ok()?;
        let mut bytes = 0;
        let mut found = Vec::new();
        for recent in held.entries.range(at.min(held.entries.len())..) {
            bytes += recent.length;
            if recent.entry.log_id.index >= to || (bytes > bytes_max && !found.is_empty()) {
                break;
            }
            found.push(recent.entry.clone());
        }
        (!found.is_empty()).then_some(found)
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().expect("no code that holds this lock can panic")
    }
}

impl Entries {
    fn truncate_from(&mut self, index: u64) {
        while let Some(last) = self.entries.pop_back_if(|last| last.entry.log_id.index >= index) {
            self.bytes -= last.length + ENTRY_BYTES;
        }
    }

    fn remove_first(&mut self, count: usize) {
        for removed in self.entries.drain(..count.min(self.entries.len())) {
            self.bytes -= removed.length + ENTRY_BYTES;
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::super::types::{Payload, raft_log_id};
    use super::*;

    fn entries(term: u64, indexes: std::ops::Range<u64>) -> Vec<(RaftEntry, usize)> {
        let entry = |index| RaftEntry { log_id: raft_log_id(LogId::new(term, index)), payload: Payload::Blank };
        indexes.map(|index| (entry(index), 10)).collect()
    }

    /// The term and the index of each entry that is read.
    fn read(recent: &RecentEntries, from: u64, to: u64, bytes_max: usize) -> Option<Vec<(u64, u64)>> {
        let found = recent.read(from, to, bytes_max)?;
        Some(found.iter().map(|entry| (*entry.log_id.leader_id, entry.log_id.index)).collect())
    }

    #[test]
    fn reads_return_only_entries_that_are_still_in_the_log() {
        let recent = RecentEntries::default();
        assert_eq!(read(&recent, 0, 9, 99), None);
        recent.append(entries(1, 5..10));
        assert_eq!(read(&recent, 4, 7, 99), None);
        assert_eq!(read(&recent, 5, 7, 99), Some(vec![(1, 5), (1, 6)]));
        assert_eq!(read(&recent, 8, 20, 99), Some(vec![(1, 8), (1, 9)]));
        assert_eq!(read(&recent, 10, 20, 99), None);
        // At least one, even if it is longer than the limit.
        assert_eq!(read(&recent, 5, 10, 1), Some(vec![(1, 5)]));
        assert_eq!(read(&recent, 5, 10, 29), Some(vec![(1, 5), (1, 6)]));

        recent.truncate_from(8);
        assert_eq!(read(&recent, 8, 20, 99), None);
        recent.append(entries(2, 8..9));
        recent.append(entries(3, 7..8));
        assert_eq!(read(&recent, 6, 20, 99), Some(vec![(1, 6), (3, 7)]));
        recent.purge_before(7);
        assert_eq!(read(&recent, 6, 20, 99), None);
        assert_eq!(read(&recent, 7, 20, 99), Some(vec![(3, 7)]));

        // After a snapshot was installed, the log continues after it.
        recent.append(entries(3, 20..22));
        assert_eq!(read(&recent, 7, 99, 99), None);
        assert_eq!(read(&recent, 20, 99, 99), Some(vec![(3, 20), (3, 21)]));
    }

    #[test]
    fn the_oldest_entries_leave_first() {
        let recent = RecentEntries::default();
        let fitting = (RECENT_ENTRIES_BYTES.get() / (10 + ENTRY_BYTES)) as u64;
        recent.append(entries(1, 0..fitting));
        assert_eq!(read(&recent, 0, 1, 99), Some(vec![(1, 0)]));
        recent.append(entries(1, fitting..fitting + 2));
        assert_eq!(read(&recent, 1, 2, 99), None);
        assert_eq!(read(&recent, 2, 3, 99), Some(vec![(1, 2)]));
        recent.purge_before(u64::MAX);
        assert_eq!(recent.lock().bytes, 0);
    }
}
