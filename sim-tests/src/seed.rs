//! Independent random streams from one seed, so that removing a fault from a run does not change the rest.

use rand::SeedableRng;
use rand::rngs::StdRng;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The random stream for a seed and a label. The same arguments always return the same stream.
pub fn stream(seed: u64, label: &str) -> StdRng {
    let mut key = [0u8; 32];
    for (i, part) in key.as_chunks_mut().0.iter_mut().enumerate() {
        let hash = xxh3_64_with_seed(label.as_bytes(), seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ i as u64);
        *part = hash.to_le_bytes();
    }
    StdRng::from_seed(key)
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;

    #[test]
    fn streams_repeat_and_differ_by_seed_and_label() {
        let first = |seed, label| stream(seed, label).random::<u64>();
        assert_eq!(first(1, "disk"), first(1, "disk"));
        assert_ne!(first(1, "disk"), first(2, "disk"));
        assert_ne!(first(1, "disk"), first(1, "network"));
    }
}
