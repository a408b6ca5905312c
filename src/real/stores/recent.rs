//! The rows of the last commits, in memory.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::ops::Range;
use std::sync::Arc;

use confman_core::base::{PackedRows, RowRef};
use confman_core::host::{Batch, Direction, KeyRange};
use xxhash_rust::xxh3::xxh3_64;

/// The number of runs that are merged into one. With more, a row is copied less often, and a read searches more runs.
const MERGED_RUNS: usize = 6;
/// Runs of this size are not merged any more, because a commit would take too long.
const RUN_BYTES: usize = 256 << 10;
/// Larger commits become several runs.
const RUN_BYTES_MAX: usize = 8 << 20;

/// The changes of the last commits. A row without a value is a removal. A copy shares the rows, so that each commit can
/// publish one.
#[derive(Clone, Default)]
pub struct RecentRows {
    /// The oldest changes first. Each run overrides the ones before it.
    runs: Vec<Arc<Run>>,
    /// The number of runs that are being written to a table. They do not change any more.
    frozen: usize,
}

/// The changes of consecutive commits.
struct Run {
    rows: PackedRows,
    keys: Filter,
    /// How often its rows were merged.
    merges: u32,
}

impl RecentRows {
    /// Adds a commit, and frees each part of it once that is copied. A transaction can move 512 MiB to the history.
    pub fn add_batch(&mut self, mut batch: Batch) {
        while !batch.puts_and_removals.is_empty() {
            let mut bytes = 0;
            let rows = batch.puts_and_removals.iter().take_while(|(key, value)| {
                bytes += key.len() + value.as_ref().map_or(0, |value| value.len());
                bytes <= RUN_BYTES_MAX
            });
            let count = rows.count().max(1);
            let rest = batch.puts_and_removals.split_off(count);
            self.add(&batch.sorted(|_| true));
            batch.puts_and_removals = rest;
        }
    }

    /// Adds changes. Their keys are sorted and unique.
    pub fn add(&mut self, changes: &[RowRef<'_>]) {
        self.runs.extend(PackedRows::split(changes, RUN_BYTES_MAX).map(|rows| Run::new(rows, 0)));
        while let Some(last) = self.runs[self.frozen..].last_chunk::<MERGED_RUNS>()
            && last.iter().all(|run| run.merges == last[0].merges && run.rows.bytes() < RUN_BYTES)
        {
            let mut rows = Vec::with_capacity(last.iter().map(|run| run.rows.count()).sum());
            rows.extend(Changes::all(last));
            let merged = Run::new(PackedRows::new(&rows), last[0].merges + 1);
            self.runs.truncate(self.runs.len() - MERGED_RUNS);
            self.runs.push(merged);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// The memory of the rows that are not being written to a table.
    pub fn bytes(&self) -> usize {
        self.runs[self.frozen..].iter().map(|run| run.rows.bytes()).sum()
    }

    /// Keeps all current rows unchanged until they are in a table. Returns them.
    pub fn freeze(&mut self) -> RecentRows {
        self.frozen = self.runs.len();
        self.clone()
    }

    /// The table is complete, so its rows are no longer needed here.
    pub fn remove_frozen(&mut self) {
        self.runs.drain(..self.frozen);
        self.frozen = 0;
    }

    /// The value of a key. `None` if no recent commit has changed it.
    pub fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        let hash = xxh3_64(key);
        let mut runs = self.runs.iter().rev().filter(|run| run.keys.may_have(hash));
        runs.find_map(|run| run.rows.find(key).map(|position| run.rows.value(position)))
    }

    /// All changes, in the order of their keys.
    pub fn all(&self) -> Changes<'_> {
        Changes::all(&self.runs)
    }

    /// The changes within a range.
    pub fn range(&self, range: &KeyRange, direction: Direction) -> Changes<'_> {
        Changes::new(&self.runs, direction, |rows| rows.positions(&range.start, &range.end))
    }
}

impl Run {
    fn new(rows: PackedRows, merges: u32) -> Arc<Run> {
        Arc::new(Run { keys: Filter::new(&rows), rows, merges })
    }
}

/// A Bloom filter: excludes about 99 % of the keys that a run does not have, without a search.
struct Filter(Vec<u64>);

impl Filter {
    fn new(rows: &PackedRows) -> Filter {
        // 16 to 32 bits for each key.
        let mut words = vec![0; (rows.count() / 4 + 1).next_power_of_two()];
        let mask = words.len() - 1;
        for (key, _) in rows.rows() {
            let hash = xxh3_64(key);
            words[hash as usize & mask] |= Filter::bits(hash);
        }
        Filter(words)
    }

    fn may_have(&self, hash: u64) -> bool {
        let bits = Filter::bits(hash);
        self.0[hash as usize & (self.0.len() - 1)] & bits == bits
    }

    /// Two bits, from the end of the hash that does not choose the word.
    fn bits(hash: u64) -> u64 {
        1 << (hash >> 58) | 1 << (hash >> 52 & 63)
    }
}

/// An iterator over the changes of several runs, with the last change of each key.
pub struct Changes<'a>(BinaryHeap<Cursor<'a>>);

/// The next row of a run. The greatest cursor has the next change.
struct Cursor<'a> {
    row: RowRef<'a>,
    rows: &'a PackedRows,
    remaining: Range<usize>,
    /// Greater for newer runs.
    number: usize,
    direction: Direction,
}

/// Compares two keys in the order in which a scan returns them.
pub fn order(direction: Direction, one: &[u8], other: &[u8]) -> Ordering {
    match direction {
        Direction::Forward => one.cmp(other),
        Direction::Backward => other.cmp(one),
    }
}

impl<'a> Changes<'a> {
    fn all(runs: &'a [Arc<Run>]) -> Changes<'a> {
        Changes::new(runs, Direction::Forward, |rows| 0..rows.count())
    }

    fn new(runs: &'a [Arc<Run>], direction: Direction, positions: impl Fn(&PackedRows) -> Range<usize>) -> Changes<'a> {
        let cursors = runs.iter().map(|run| &run.rows).enumerate().filter_map(|(number, rows)| {
            let mut cursor = Cursor { row: (&[], None), rows, remaining: positions(rows), number, direction };
            cursor.advance().then_some(cursor)
        });
        Changes(cursors.collect())
    }
}

impl<'a> Iterator for Changes<'a> {
    type Item = RowRef<'a>;

    fn next(&mut self) -> Option<RowRef<'a>> {
        let found = self.0.peek()?.row;
        while let Some(mut cursor) = self.0.peek_mut().filter(|cursor| cursor.row.0 == found.0) {
            if !cursor.advance() {
                PeekMut::pop(cursor);
            }
        }
        Some(found)
    }
}

impl Cursor<'_> {
    /// Returns whether there was another row.
    fn advance(&mut self) -> bool {
        let next = match self.direction {
            Direction::Forward => self.remaining.next(),
            Direction::Backward => self.remaining.next_back(),
        };
        let Some(position) = next else { return false };
        self.row = (self.rows.key(position), self.rows.value(position));
        true
    }
}

impl Ord for Cursor<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        order(self.direction, other.row.0, self.row.0).then(self.number.cmp(&other.number))
    }
}

impl PartialOrd for Cursor<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Cursor<'_> {}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use confman_core::host::Rng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn key(number: u16) -> Bytes {
        Bytes::copy_from_slice(&number.to_be_bytes())
    }

    fn row<'a>((key, value): (&'a Bytes, &'a Option<Bytes>)) -> RowRef<'a> {
        (key, value.as_deref())
    }

    #[test]
    fn the_last_change_wins_across_the_parts_of_a_large_commit() {
        let large = Bytes::from(vec![7; RUN_BYTES_MAX]);
        let rows = [("b", Some("old".into())), ("a", Some(large)), ("b", Some("new".into())), ("a", None)];
        let mut recent = RecentRows::default();
        recent.add_batch(Batch { puts_and_removals: rows.map(|(key, value)| (key.into(), value)).to_vec() });
        assert_eq!(Vec::from_iter(recent.all()), [(&b"a"[..], None), (&b"b"[..], Some(&b"new"[..]))]);
    }

    /// Random commits, of which some are moved to a table in the meantime.
    #[test]
    fn all_reads_show_the_last_change_of_each_key() {
        let mut rng = Rng::seed_from_u64(1);
        let (mut recent, mut expected) = (RecentRows::default(), BTreeMap::new());
        let mut frozen: Option<BTreeMap<Bytes, Option<Bytes>>> = None;
        for number in 0..600_u32 {
            let mut commit = BTreeMap::new();
            for _ in 0..rng.random_range(1..20) {
                let value = rng.random_bool(0.7).then(|| Bytes::copy_from_slice(&number.to_be_bytes()));
                commit.insert(key(rng.random_range(0..500)), value);
            }
            expected.extend(commit.clone());
            recent.add(&Vec::from_iter(commit.iter().map(row)));
            match (rng.random_range(0..100), &frozen) {
                (0, None) => {
                    let rows = recent.freeze();
                    assert!(rows.all().eq(expected.iter().map(row)));
                    frozen = Some(std::mem::take(&mut expected));
                }
                (1, Some(_)) => {
                    recent.remove_frozen();
                    frozen = None;
                }
                _ => {}
            }
            let now: BTreeMap<_, _> = frozen.iter().flatten().chain(&expected).collect();
            assert!(recent.runs.len() < 6 * MERGED_RUNS, "{} runs", recent.runs.len());
            let probe = key(rng.random_range(0..600));
            assert_eq!(recent.get(&probe), now.get(&probe).map(|value| value.as_deref()));
            let range = KeyRange { start: key(rng.random_range(0..500)), end: key(rng.random_range(0..500)) };
            let within = now.iter().filter(|(key, _)| range.start <= ***key && ***key < range.end);
            let within: Vec<_> = within.map(|(key, value)| row((key, value))).collect();
            let found = |direction| recent.range(&range, direction);
            assert!(found(Direction::Forward).eq(within.iter().copied()));
            assert!(found(Direction::Backward).eq(within.iter().rev().copied()));
        }
    }

    #[test]
    fn the_memory_counts_only_the_last_change_of_a_key() {
        let mut recent = RecentRows::default();
        let rows = [(&b"key"[..], Some(&b"value"[..]))];
        (0..MERGED_RUNS.pow(3)).for_each(|_| recent.add(&rows));
        assert_eq!(recent.bytes(), PackedRows::new(&rows).bytes());
        recent.freeze();
        assert_eq!(recent.bytes(), 0);
    }
}
