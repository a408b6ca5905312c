use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

/// The hash of a row. The state hash is the wrapping sum of the hashes of all rows outside of the meta space. A sum can
/// be updated with each change without reading other rows, and does not depend on their order.
///
/// It detects accidental damage, not attacks: XXH3 is not cryptographic.
pub fn row_hash(key: &[u8], value: &[u8]) -> u128 {
    xxh3_128_with_seed(value, xxh3_64(key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exchanging_two_values_changes_the_sum() {
        let sum = |rows: [(&[u8], &[u8]); 2]| rows.iter().fold(0u128, |sum, (k, v)| sum.wrapping_add(row_hash(k, v)));
        assert_ne!(sum([(b"a", b"1"), (b"b", b"2")]), sum([(b"a", b"2"), (b"b", b"1")]));
        assert_eq!(sum([(b"a", b"1"), (b"b", b"2")]), sum([(b"b", b"2"), (b"a", b"1")]));
    }

    /// Nodes compare this hash, and snapshots contain it, so it must never change.
    #[test]
    fn the_hash_of_a_row_does_not_change() {
        assert_eq!(format!("{:032x}", row_hash(b"key", b"value")), "e84582f5c8fe2c1351ad8f295ea71283");
    }
}
