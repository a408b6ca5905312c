//! An ordered map of rows in memory, whose versions share the blocks that did not change.

use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;

use imbl::OrdMap;

use crate::base::limits::MEMORY_BLOCK_BYTES;
use crate::base::{PackedRows, RowRef};
use crate::host::KeyRange;

/// The memory for a block in addition to its rows and its key: three allocations, and its share of the tree.
const BLOCK_OVERHEAD_BYTES: usize = 192;

/// A key, and what becomes of its row: `None` removes it, and `Some(None)` keeps the key without a value.
pub(super) type Change<'a> = (&'a [u8], Option<Option<&'a [u8]>>);

/// Cheap to clone. A change copies the blocks that it touches.
#[derive(Clone, Default)]
pub(super) struct RowMap {
    /// By their last keys. No block is empty.
    blocks: OrdMap<Arc<[u8]>, PackedRows>,
    bytes: usize,
}

impl RowMap {
    /// The approximate memory usage.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The block with the row of a key, and the position of the row in it.
    pub fn find(&self, key: &[u8]) -> Option<(&PackedRows, usize)> {
        let (_, block) = self.blocks.get_next(key)?;
        Some((block, block.find(key)?))
    }

    /// Like [`RowMap::find`], for all rows of a range that is not empty.
    pub fn range(&self, KeyRange { start, end }: &KeyRange) -> impl DoubleEndedIterator<Item = (&PackedRows, usize)> {
        let ending_within = self.blocks.range::<_, [u8]>((Included(&start[..]), Excluded(&end[..])));
        let blocks = ending_within.chain(self.blocks.get_next(&end[..]));
        blocks.flat_map(|(_, block)| block.positions(start, end).map(move |position| (block, position)))
    }

    /// Applies changes whose keys are sorted and unique.
    pub fn change(&mut self, mut changes: &[Change<'_>]) {
        while let Some((first, _)) = changes.first() {
            let (block, count) = match self.blocks.get_next(*first) {
                Some((last, block)) => (Some(block), changes.iter().take_while(|(key, _)| **key <= **last).count()),
                None => (self.blocks.get_max().map(|(_, block)| block), changes.len()),
            };
            let (own, later) = changes.split_at(count);
            self.replace(block.cloned(), own);
            changes = later;
        }
    }

    /// Replaces a block with as many as its rows need after the changes.
    fn replace(&mut self, old: Option<PackedRows>, changes: &[Change<'_>]) {
        let mut rows: Vec<RowRef<'_>> = Vec::with_capacity(old.as_ref().map_or(0, PackedRows::count) + changes.len());
        let mut old_rows = old.iter().flat_map(PackedRows::rows).peekable();
        for (key, change) in changes {
            rows.extend(std::iter::from_fn(|| old_rows.next_if(|(old_key, _)| old_key < key)));
            old_rows.next_if(|(old_key, _)| old_key == key);
            rows.extend(change.map(|value| (*key, value)));
        }
        rows.extend(old_rows);
        if let Some(old) = &old {
            self.bytes -= block_bytes(old);
            // Otherwise the last new block replaces it.
            if rows.last().is_none_or(|(key, _)| *key != last_key(old)) {
                self.blocks.remove(last_key(old));
            }
        }
        for block in PackedRows::split(&rows, MEMORY_BLOCK_BYTES.get()) {
            self.bytes += block_bytes(&block);
            self.blocks.insert(last_key(&block).into(), block);
        }
    }
}

fn last_key(block: &PackedRows) -> &[u8] {
    block.key(block.count() - 1)
}

fn block_bytes(block: &PackedRows) -> usize {
    BLOCK_OVERHEAD_BYTES + last_key(block).len() + block.bytes()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand::{RngExt, SeedableRng};

    use super::*;
    use crate::host::Rng;

    type Rows = BTreeMap<[u8; 2], Option<Vec<u8>>>;

    fn assert_range(map: &RowMap, rows: &Rows, start: u16, end: u16) {
        let (start, end) = (start.to_be_bytes(), end.to_be_bytes());
        let range = KeyRange { start: start.to_vec().into(), end: end.to_vec().into() };
        let found = || map.range(&range).map(|(block, at)| (block.key(at), block.value(at)));
        let expected = || rows.range(start..end).map(|(key, value)| (&key[..], value.as_deref()));
        assert!(found().eq(expected()) && found().rev().eq(expected().rev()), "{range:?}");
        assert_eq!(map.find(&start).map(|(block, at)| block.value(at)), rows.get(&start).map(Option::as_deref));
    }

    #[test]
    fn each_version_has_its_rows_while_the_map_grows_and_shrinks() {
        let mut rng = Rng::seed_from_u64(1);
        let (mut map, mut rows, mut versions) = (RowMap::default(), Rows::new(), Vec::new());
        for round in 0..1_200 {
            let mut commit = BTreeMap::new();
            for _ in 0..rng.random_range(1..20) {
                let value = rng.random_bool(0.9).then(|| vec![round as u8; rng.random_range(0..1_000)]);
                let is_kept = rng.random_bool(if round < 600 { 0.9 } else { 0.05 });
                commit.insert(rng.random_range(1..1_500_u16).to_be_bytes(), is_kept.then_some(value));
            }
            map.change(&Vec::from_iter(commit.iter().map(|(key, row)| (&key[..], row.as_ref().map(Option::as_deref)))));
            for (key, change) in commit {
                rows.remove(&key);
                rows.extend(change.map(|value| (key, value)));
            }
            for _ in 0..5 {
                let start = rng.random_range(0..1_510);
                assert_range(&map, &rows, start, start + rng.random_range(1..30));
            }
            versions.extend((round % 100 == 0).then(|| (map.clone(), rows.clone())));
        }
        versions.iter().for_each(|(map, rows)| assert_range(map, rows, 0, u16::MAX));
        map.change(&Vec::from_iter(rows.keys().map(|key| (&key[..], None))));
        assert_eq!((map.bytes(), map.blocks.len()), (0, 0));
    }
}
