use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::host::Rng;
use rand::RngExt;

limits! {
    /// The pause after the first failed attempt, without jitter.
    BACKOFF_MIN: Duration = Duration::from_millis(50);
    /// The longest pause, and so the time after which a restarted peer is found at the latest.
    BACKOFF_MAX: Duration = Duration::from_secs(2);
}

/// The pauses between failed attempts to connect to a peer. They double, and have jitter, so that several nodes do not
/// connect to a restarted peer at the same time.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    failures: u32,
}

impl Backoff {
    /// Records a failed attempt and returns the pause after it.
    pub fn pause_after_failure(&mut self, rng: &mut Rng) -> Duration {
        // Limited to avoid an overflow.
        let doubled = BACKOFF_MIN.get().saturating_mul(1 << self.failures.min(16)).min(BACKOFF_MAX.get());
        self.failures = self.failures.saturating_add(1);
        doubled.mul_f64(rng.random_range(0.75..=1.0))
    }

    /// The failed attempts since the last success.
    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// Records a success.
    pub fn succeeded(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn pauses_double_up_to_a_limit_and_start_again_after_success() {
        let mut rng = Rng::seed_from_u64(1);
        let mut backoff = Backoff::default();
        let mut expected = BACKOFF_MIN.get();
        for _ in 0..40 {
            let pause = backoff.pause_after_failure(&mut rng);
            assert!(pause <= expected && pause >= expected.mul_f64(0.75), "{pause:?} for {expected:?}");
            expected = (expected * 2).min(BACKOFF_MAX.get());
        }
        backoff.succeeded();
        assert!(backoff.pause_after_failure(&mut rng) <= BACKOFF_MIN.get());
    }
}
