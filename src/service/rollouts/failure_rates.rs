//! Decides whether canaries fail more requests than they would on published values.
//!
//! Instances are assigned to a rollout, and requests are not. So a test on pooled requests would blame the change for a
//! sick host or a burst. Each canary is expected to fail as in its own past, plus the rise among the other instances (G7), and
//! the excess must last for several windows. ADR 006 has the measured effect of these constants.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::model::{InstanceId, PastFailures};

use super::history::Requests;

limits! {
    /// The canaries are judged by this many windows. Three bad ones show harm (B7). A shorter burst is ignored.
    WINDOWS: usize = 5;
    BAD_WINDOWS_MIN: usize = 3;
    /// A window stays open until it has this many requests, or is bad. So a quiet service shows its harm too (B7).
    REQUESTS_MIN: u64 = 50;
    /// A bad window has this many failures, and exceeds the expected number by this many standard deviations. A sick
    /// host with few requests has neither (G6).
    FAILURES_MIN: u64 = 3;
}

const DEVIATIONS_MIN: f64 = 2.5;
/// Its rate also exceeds twice the expected one by the first margin, or the expected one by the second. A
/// busy host varies by more than chance (G6), and twice the rate of a sick one would hide harm (B7).
const MARGIN_MIN: f64 = 0.01;
const MARGIN_MAX: f64 = 0.12;
/// A smaller fall among the other instances may be the end of a burst on one of them.
const RECOVERY_MIN: f64 = 0.1;
/// The unit of [`PastFailures`].
const PER: f64 = 10_000.0;

/// The requests of one namespace.
#[derive(Default)]
pub(super) struct Windows {
    opened_at: Option<Monotonic>,
    of_canaries: BTreeMap<InstanceId, CanaryRequests>,
    of_others: BTreeMap<InstanceId, Requests>,
    /// The last known rate of the other instances. A stage of 100 % has none of them.
    rate_of_others: Option<f64>,
    /// The number of requests that this rate is from.
    requests_of_others: u64,
    /// The newest window is first.
    closed: VecDeque<Window>,
}

#[derive(Default)]
struct CanaryRequests {
    requests: Requests,
    past: Option<PastFailures>,
}

/// Requests of canaries, and the number of failures that they would have had on published values.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sample {
    pub requests: Requests,
    pub expected: f64,
}

#[derive(Default)]
struct Window {
    sample: Sample,
    /// Whether it is bad also without the worst of several canaries, which may have a burst (G6).
    is_broad: bool,
    /// The canaries that are bad by themselves.
    culprits: BTreeSet<InstanceId>,
}

pub(super) enum Finding {
    Normal,
    /// The next windows will tell.
    Suspect(Sample),
    /// `culprits` is empty if the requests are bad only together.
    Harmful {
        sample: Sample,
        culprits: BTreeSet<InstanceId>,
    },
}

/// The length of a window in a stage with this time.
pub(super) fn length(bake: Option<Duration>) -> Duration {
    bake.map_or(Duration::from_secs(15), |bake| (bake / 10).clamp(Duration::from_secs(10), Duration::from_secs(30)))
}

/// The past of a canary. `None` if it has too few requests to show a sick host.
pub(super) fn past(own: Requests, of_others: Requests) -> Option<PastFailures> {
    // A short past may lie within an outage of all instances, and would then look like that of a sick host (B7).
    let may_be_outage = own.total() < 2 * REQUESTS_MIN.get() && of_others.rate() > RECOVERY_MIN;
    let rate = if may_be_outage { likely_max(own).min(of_others.rate()) } else { likely_max(own) };
    let past = PastFailures { own: (rate * PER) as u16, of_others: (of_others.rate() * PER) as u16 };
    (own.total() >= 10 || own.failed > 0).then_some(past)
}

/// The sum for some instances. The worst of three or more is left out, so that a sick one hides nothing (B7).
pub(super) fn typical(instances: impl Iterator<Item = Requests>) -> Requests {
    let all: Vec<_> = instances.filter(|requests| requests.total() > 0).collect();
    let sum: Requests = all.iter().copied().sum();
    let excess = |requests: &Requests| requests.failed as f64 - sum.rate() * requests.total() as f64;
    match all.iter().max_by(|a, b| excess(a).total_cmp(&excess(b))) {
        Some(worst) if all.len() >= 3 => sum.since(*worst),
        _ => sum,
    }
}

/// The rate plus one standard deviation: the upper end of Wilson's score interval.
fn likely_max(requests: Requests) -> f64 {
    let failed = requests.failed as f64;
    let spread = (failed * (1.0 - requests.rate()) + 0.25).sqrt();
    (failed + 0.5 + spread) / (requests.total() as f64 + 1.0)
}

impl Windows {
    pub fn add_canary(&mut self, id: &InstanceId, requests: Requests, past: Option<PastFailures>) {
        let canary = self.of_canaries.entry(id.clone()).or_default();
        canary.requests += requests;
        canary.past = past;
    }

    pub fn add_other(&mut self, id: &InstanceId, requests: Requests) {
        *self.of_others.entry(id.clone()).or_default() += requests;
    }

    /// `usual` is the past of the other instances. It stands in for a canary that has none.
    pub fn judge(&mut self, now: Monotonic, length: Duration, usual: Requests) -> Finding {
        let others = typical(self.of_others.values().copied());
        if others.total() >= 10 || others.failed > 0 {
            self.rate_of_others = Some(likely_max(others));
            self.requests_of_others = others.total();
        }
        let open = self.open_window(usual);
        let mut recent = open.sample;
        let is_long_enough = now.since(*self.opened_at.get_or_insert(now)) >= length;
        if is_long_enough && (recent.requests.total() >= REQUESTS_MIN.get() || recent.is_bad()) {
            // An outage that has ended for the canaries explains no later failures (B7).
            self.rate_of_others = self.rate_of_others.map(|rate| rate.min(likely_max(recent.requests) + MARGIN_MIN));
            // One failure among a few requests must not excuse the canaries for the rest of a stage of 100 % (B7).
            if self.of_others.is_empty() && self.requests_of_others < REQUESTS_MIN.get() {
                self.rate_of_others = None;
            }
            self.closed.push_front(open);
            self.closed.truncate(WINDOWS.get());
            self.opened_at = Some(now);
            self.of_canaries.clear();
            self.of_others.clear();
            recent = Sample::default();
        }

        let bad: Vec<_> = self.closed.iter().filter(|window| window.sample.is_bad()).collect();
        let sample = bad.iter().fold(Sample::default(), |sum, window| sum.plus(window.sample));
        if bad.len() == WINDOWS.get() || bad.iter().filter(|window| window.is_broad).count() >= BAD_WINDOWS_MIN.get() {
            let mut culprits: BTreeSet<_> = bad.iter().flat_map(|window| window.culprits.iter().cloned()).collect();
            culprits.retain(|id| bad.iter().filter(|window| window.culprits.contains(id)).count() > 1);
            return Finding::Harmful { sample, culprits };
        }
        let last_two = || self.closed.iter().take(2).map(|window| window.sample);
        let mut samples = last_two().take(1).chain([recent, last_two().fold(recent, Sample::plus)]);
        samples.find(|sample| sample.is_bad()).map_or(Finding::Normal, Finding::Suspect)
    }

    fn open_window(&self, usual: Requests) -> Window {
        let mut window = Window::default();
        let mut worst = Sample::default();
        for (id, canary) in &self.of_canaries {
            let rate = self.expected_rate(canary.past, usual);
            let sample = Sample { requests: canary.requests, expected: rate * canary.requests.total() as f64 };
            window.sample = window.sample.plus(sample);
            if sample.excess() > worst.excess() {
                worst = sample;
            }
            if sample.is_bad() {
                window.culprits.insert(id.clone());
            }
        }
        window.is_broad = self.of_canaries.len() == 1 || window.sample.minus(worst).is_bad();
        window
    }

    fn expected_rate(&self, past: Option<PastFailures>, usual: Requests) -> f64 {
        let of_others = self.rate_of_others.unwrap_or_default();
        let Some(past) = past else { return of_others.max(usual.rate()) };
        let own = f64::from(past.own) / PER;
        let rise = of_others - f64::from(past.of_others) / PER;
        // An outage in the past of all instances explains nothing once the others have recovered (B7).
        if rise < -RECOVERY_MIN && self.rate_of_others.is_some() && !self.of_others.is_empty() {
            return (own + rise).max(of_others.min(own));
        }
        (own + rise.max(0.0)).min(1.0)
    }
}

impl Sample {
    pub fn expected_rate(self) -> f64 {
        self.expected / self.requests.total().max(1) as f64
    }

    fn is_bad(self) -> bool {
        let expected = self.expected_rate();
        let deviation = (self.expected * (1.0 - expected)).max(0.0).sqrt();
        self.requests.failed >= FAILURES_MIN.get()
            && self.requests.rate() > expected + (expected + MARGIN_MIN).min(MARGIN_MAX)
            && self.excess() > DEVIATIONS_MIN * deviation
    }

    fn excess(self) -> f64 {
        self.requests.failed as f64 - self.expected
    }

    fn plus(self, other: Sample) -> Sample {
        Sample { requests: self.requests + other.requests, expected: self.expected + other.expected }
    }

    fn minus(self, part: Sample) -> Sample {
        Sample { requests: self.requests.since(part.requests), expected: self.expected - part.expected }
    }
}
