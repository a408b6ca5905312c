use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::host::{Entropy, Rng};
use rand::SeedableRng;
use sha2::{Digest, Sha256};

/// Random numbers from a seed of the operating system.
pub struct SystemEntropy {
    seed: [u8; 32],
    forks: AtomicU64,
}

impl SystemEntropy {
    /// Draws the seed.
    pub fn draw() -> io::Result<SystemEntropy> {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).map_err(|error| io::Error::other(format!("cannot get random bytes: {error}")))?;
        Ok(SystemEntropy { seed, forks: AtomicU64::new(0) })
    }
}

impl Entropy for SystemEntropy {
    fn fork(&self, label: &'static str) -> Rng {
        // The count makes streams with the same label different.
        let count = self.forks.fetch_add(1, Ordering::Relaxed);
        let digest = Sha256::new().chain_update(self.seed).chain_update(count.to_le_bytes()).chain_update(label);
        Rng::from_seed(digest.finalize().into())
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;

    #[test]
    fn all_streams_differ() {
        let (one, other) = (SystemEntropy::draw().unwrap(), SystemEntropy::draw().unwrap());
        let drawn = [one.fork("a"), one.fork("a"), one.fork("b"), other.fork("a")].map(|mut rng| rng.random::<u128>());
        for (at, number) in drawn.iter().enumerate() {
            assert!(!drawn[..at].contains(number), "{drawn:?}");
        }
    }
}
