//! Tests whether more requests have failed than chance explains.

use confman_core::base::limits::limits;

use super::history::Requests;

limits! {
    /// A bad sample has this many failures, and exceeds the expected number by this many standard deviations. A sick
    /// host with few requests has neither (G6).
    FAILURES_MIN: u64 = 3;
}

const DEVIATIONS_MIN: f64 = 2.5;
/// Its rate also exceeds twice the expected one by the first margin, or the expected one by the second. A
/// busy host varies by more than chance (G6), and twice the rate of a sick one would hide harm (B7).
const MARGIN_MIN: f64 = 0.01;
const MARGIN_MAX: f64 = 0.12;

/// Some requests, and the number of failures that was expected among them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sample {
    pub requests: Requests,
    pub expected: f64,
}

impl Sample {
    pub fn expected_rate(self) -> f64 {
        self.expected / self.requests.total().max(1) as f64
    }

    pub fn is_bad(self) -> bool {
        let expected = self.expected_rate();
        let deviation = (self.expected * (1.0 - expected)).max(0.0).sqrt();
        self.requests.failed >= FAILURES_MIN.get()
            && self.requests.rate() > expected + (expected + MARGIN_MIN).min(MARGIN_MAX)
            && self.excess() > DEVIATIONS_MIN * deviation
    }

    pub fn excess(self) -> f64 {
        self.requests.failed as f64 - self.expected
    }

    pub fn plus(self, other: Sample) -> Sample {
        Sample { requests: self.requests + other.requests, expected: self.expected + other.expected }
    }

    pub fn minus(self, part: Sample) -> Sample {
        Sample { requests: self.requests.since(part.requests), expected: self.expected - part.expected }
    }
}

/// Whether clearly more of the requests have failed than of the usual ones.
pub(super) fn exceeds(requests: Requests, usual: Requests) -> bool {
    Sample { requests, expected: likely_max(usual) * requests.total() as f64 }.is_bad()
}

/// The rate plus one standard deviation: the upper end of Wilson's score interval.
pub(super) fn likely_max(requests: Requests) -> f64 {
    let failed = requests.failed as f64;
    let spread = (failed * (1.0 - requests.rate()) + 0.25).sqrt();
    (failed + 0.5 + spread) / (requests.total() as f64 + 1.0)
}
