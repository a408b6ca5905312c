//! Sorted rows in one allocation.

use std::ops::Range;

use bytes::Bytes;

/// A key with a value, or without one.
pub type RowRef<'a> = (&'a [u8], Option<&'a [u8]>);

/// Each row has two offsets of four bytes: the start of its key, and the start of its value.
const OFFSETS_BYTES: usize = 8;
/// Set in the offset of a value if the row has no value.
const NO_VALUE: u32 = 1 << 31;

/// Immutable rows in the order of their keys. A clone shares the memory.
///
/// With an allocation for each key and value, most of the time of a search or a copy is spent on cache misses.
#[derive(Clone)]
pub struct PackedRows {
    /// The offsets of all rows and of their end, then all keys, then all values.
    bytes: Bytes,
    count: usize,
}

impl PackedRows {
    /// Copies rows whose keys are sorted and unique. They must be smaller than 2 GiB together.
    pub fn new(rows: &[RowRef<'_>]) -> PackedRows {
        debug_assert!(rows.is_sorted_by(|one, next| one.0 < next.0), "the keys are sorted and unique");
        let length = OFFSETS_BYTES + rows.iter().map(row_bytes).sum::<usize>();
        assert!(length < NO_VALUE as usize, "{length} bytes of rows are too many for their offsets");
        let mut bytes = Vec::with_capacity(length);
        let mut key_at = (rows.len() + 1) * OFFSETS_BYTES;
        let mut value_at = key_at + rows.iter().map(|(key, _)| key.len()).sum::<usize>();
        for (key, value) in rows.iter().chain([&(&[][..], None)]) {
            bytes.extend_from_slice(&(key_at as u32).to_ne_bytes());
            bytes.extend_from_slice(&(value_at as u32 | value.map_or(NO_VALUE, |_| 0)).to_ne_bytes());
            key_at += key.len();
            value_at += value.map_or(0, <[u8]>::len);
        }
        rows.iter().for_each(|(key, _)| bytes.extend_from_slice(key));
        rows.iter().filter_map(|(_, value)| *value).for_each(|value| bytes.extend_from_slice(value));
        PackedRows { bytes: bytes.into(), count: rows.len() }
    }

    /// Copies rows into parts of similar size. Without its last row, each part is smaller than `bytes_max`.
    pub fn split(mut rows: &[RowRef<'_>], bytes_max: usize) -> impl Iterator<Item = PackedRows> {
        let total: usize = rows.iter().map(row_bytes).sum();
        let part_bytes = total.div_ceil(total.div_ceil(bytes_max).max(1));
        std::iter::from_fn(move || {
            let (mut count, mut bytes) = (0, 0);
            while count < rows.len() && bytes < part_bytes {
                bytes += row_bytes(&rows[count]);
                count += 1;
            }
            rows.split_off(..count).filter(|part| !part.is_empty()).map(PackedRows::new)
        })
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The size in memory.
    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    #[inline]
    pub fn key(&self, position: usize) -> &[u8] {
        let at = position * OFFSETS_BYTES;
        &self.bytes[self.offset(at) as usize..self.offset(at + OFFSETS_BYTES) as usize]
    }

    #[inline]
    pub fn value(&self, position: usize) -> Option<&[u8]> {
        let at = position * OFFSETS_BYTES + OFFSETS_BYTES / 2;
        let (start, end) = (self.offset(at), self.offset(at + OFFSETS_BYTES) & !NO_VALUE);
        (start & NO_VALUE == 0).then(|| &self.bytes[start as usize..end as usize])
    }

    /// All rows.
    pub fn rows(&self) -> impl Iterator<Item = RowRef<'_>> {
        (0..self.count).map(|position| (self.key(position), self.value(position)))
    }

    /// The position of the row with this key.
    pub fn find(&self, key: &[u8]) -> Option<usize> {
        Some(self.count_before(key)).filter(|position| *position < self.count && self.key(*position) == key)
    }

    /// The positions of the keys from `start` up to but excluding `end`.
    pub fn positions(&self, start: &[u8], end: &[u8]) -> Range<usize> {
        self.count_before(start)..self.count_before(end)
    }

    /// A key or a value of these rows, without a copy. It keeps all of the rows in memory.
    pub fn share(&self, part: &[u8]) -> Bytes {
        self.bytes.slice_ref(part)
    }

    /// The number of rows whose keys are less than this one.
    pub fn count_before(&self, key: &[u8]) -> usize {
        let (mut low, mut high) = (0, self.count);
        while low < high {
            let middle = low.midpoint(high);
            if self.key(middle) < key { low = middle + 1 } else { high = middle }
        }
        low
    }

    #[inline]
    fn offset(&self, at: usize) -> u32 {
        u32::from_ne_bytes(*self.bytes[at..].first_chunk().expect("the position is that of a row"))
    }
}

fn row_bytes((key, value): &RowRef<'_>) -> usize {
    OFFSETS_BYTES + key.len() + value.map_or(0, <[u8]>::len)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROWS: [RowRef<'_>; 4] = [(b"a", Some(b"1")), (b"ab", None), (b"b", Some(b"")), (b"d", Some(b"22"))];

    #[test]
    fn an_empty_value_differs_from_no_value() {
        let packed = PackedRows::new(&ROWS);
        assert!(packed.rows().eq(ROWS));
        assert_eq!(
            [&b""[..], b"ab", b"c", b"d", b"e"].map(|key| packed.find(key)),
            [None, Some(1), None, Some(3), None]
        );
        assert_eq!(packed.positions(b"ab", b"d"), 1..3);
    }

    #[test]
    fn parts_have_all_rows_and_similar_sizes() {
        for (bytes_max, counts) in [(1, &[1, 1, 1, 1][..]), (39, &[2, 2]), (40, &[4])] {
            let parts: Vec<_> = PackedRows::split(&ROWS, bytes_max).collect();
            assert_eq!(parts.iter().map(PackedRows::count).collect::<Vec<_>>(), counts);
            assert!(parts.iter().flat_map(PackedRows::rows).eq(ROWS));
        }
        assert_eq!(PackedRows::split(&[], 10).count(), 0);
    }
}
