//! Replaces the package of this name. openraft counts the sizes of its batches and the duration of its steps with it,
//! and shows them only on request, which Confman never makes. But the original computes tables for its percentiles when
//! it is used first, and keeps them in memory: 26 MB.
//!
//! It has only what openraft uses. `Cargo.toml` of the workspace puts it in place of the original.

use std::fmt;
use std::marker::PhantomData;

/// Bucket 0 is for 0, and bucket `n` for the numbers with `n` bits.
const BUCKETS: usize = u64::BITS as usize + 1;

/// Counts numbers by their size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Histogram<T = ()> {
    counts: [u64; BUCKETS],
    /// The original can keep data about each period of time. openraft does not use this.
    periods: PhantomData<T>,
}

impl Histogram {
    #[expect(clippy::new_without_default, reason = "openraft calls only this")]
    pub fn new() -> Histogram {
        Histogram { counts: [0; BUCKETS], periods: PhantomData }
    }

    pub fn record(&mut self, number: u64) {
        self.record_n(number, 1);
    }

    /// Counts a number `times` times.
    pub fn record_n(&mut self, number: u64, times: u64) {
        self.counts[(u64::BITS - number.leading_zeros()) as usize] += times;
    }

    pub fn percentile_stats(&self) -> PercentileStats {
        let samples = self.counts.iter().sum();
        let at = |permille| self.percentile(samples, permille);
        PercentileStats {
            samples,
            p0_1: at(1),
            p1: at(10),
            p5: at(50),
            p10: at(100),
            p50: at(500),
            p90: at(900),
            p99: at(990),
            p99_9: at(999),
        }
    }

    /// At least `permille` of all numbers are not greater than the result, which is the greatest number of a bucket.
    fn percentile(&self, samples: u64, permille: u64) -> u64 {
        let wanted = (u128::from(samples) * u128::from(permille)).div_ceil(1000);
        let mut passed = 0;
        for (bits, count) in self.counts.iter().enumerate() {
            passed += u128::from(*count);
            if passed >= wanted {
                return u64::MAX.checked_shr(u64::BITS - bits as u32).unwrap_or(0);
            }
        }
        u64::MAX
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PercentileStats {
    pub samples: u64,
    pub p0_1: u64,
    pub p1: u64,
    pub p5: u64,
    pub p10: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PercentileStats { samples, p50, p90, p99, p99_9, .. } = self;
        write!(f, "{samples} samples, 50 % up to {p50}, 90 % up to {p90}, 99 % up to {p99}, 99.9 % up to {p99_9}")
    }
}

/// Named histograms. openraft draws them only with its feature `runtime-stats`, which Confman does not use.
#[derive(Clone, Debug, Default)]
pub struct AsciiChart(Vec<(String, Histogram)>);

impl AsciiChart {
    pub fn new() -> AsciiChart {
        AsciiChart::default()
    }

    #[must_use]
    pub fn add(mut self, name: &str, histogram: Histogram) -> AsciiChart {
        self.0.push((name.to_owned(), histogram));
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_the_ends_of_buckets() {
        let mut histogram = Histogram::new();
        let empty = histogram.percentile_stats();
        assert_eq!((empty.samples, empty.p0_1, empty.p99_9), (0, 0, 0));
        histogram.record(0);
        histogram.record_n(5, 98);
        histogram.record(u64::MAX);
        let stats = histogram.percentile_stats();
        assert_eq!((stats.samples, stats.p1, stats.p5, stats.p99, stats.p99_9), (100, 0, 7, 7, u64::MAX));
        assert_eq!(
            stats.to_string(),
            "100 samples, 50 % up to 7, 90 % up to 7, 99 % up to 7, 99.9 % up to 18446744073709551615"
        );
    }
}
