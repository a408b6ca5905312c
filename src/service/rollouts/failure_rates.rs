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
use super::outage::Outage;

limits! {
    /// The canaries are judged by this many windows. Three bad ones show harm (B7). A shorter burst is ignored.
    WINDOWS: usize = 5;
    BAD_WINDOWS_MIN: usize = 3;
    /// A window stays open until it has this many requests, or is bad. So a quiet service shows its harm too (B7).
    pub(super) REQUESTS_MIN: u64 = 50;
    /// A bad window has this many failures, and exceeds the expected number by this many standard deviations. A sick
    /// host with few requests has neither (G6).
    FAILURES_MIN: u64 = 3;
    /// The rate of the other instances holds for this many windows without their requests. They may be restarting during
    /// an outage (G7), but one that is over must not excuse the canaries (B7).
    BLIND_WINDOWS_MAX: u32 = 2;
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
    /// The number of windows that have closed since that was measured.
    rate_age: u32,
    outage: Outage,
    /// The newest window is first.
    closed: VecDeque<Window>,
}

/// The requests of a namespace on published values.
#[derive(Default)]
pub(super) struct Usual {
    pub requests: Requests,
    /// An instance, and the share of its requests that fails only there.
    pub sickest: Option<(InstanceId, f64)>,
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

/// The past of a canary. `None` if it has few requests, and they show no sick host. Their rate is so uncertain that it
/// would excuse harm (B7).
pub(super) fn past(own: Requests, of_others: Requests) -> Option<PastFailures> {
    let past = PastFailures { own: (likely_max(own) * PER) as u16, of_others: (of_others.rate() * PER) as u16 };
    (own.total() >= REQUESTS_MIN.get() || exceeds(own, of_others)).then_some(past)
}

/// Whether clearly more of the requests have failed than of the usual ones.
pub(super) fn exceeds(requests: Requests, usual: Requests) -> bool {
    Sample { requests, expected: likely_max(usual) * requests.total() as f64 }.is_bad()
}

/// A field of [`PastFailures`], from 0 to 1.
pub(super) fn rate(recorded: u16) -> f64 {
    f64::from(recorded) / PER
}

impl Usual {
    /// The sum for some instances. Neither a host that was sick nor one that breaks now may hide harm (B7). So the first
    /// one counts without its own failures, and the worst of three or more is left out.
    pub fn typical<'a>(&self, instances: impl Iterator<Item = (&'a InstanceId, Requests)>) -> Requests {
        let served = instances.filter(|(_, requests)| requests.total() > 0);
        let all: Vec<_> = served.map(|(id, requests)| self.without_sickness(id, requests)).collect();
        let sum: Requests = all.iter().copied().sum();
        let excess = |requests: &Requests| requests.failed as f64 - sum.rate() * requests.total() as f64;
        match all.iter().max_by(|a, b| excess(a).total_cmp(&excess(b))) {
            Some(worst) if all.len() >= 3 => sum.since(*worst),
            _ => sum,
        }
    }

    fn without_sickness(&self, id: &InstanceId, requests: Requests) -> Requests {
        let Some((_, share)) = self.sickest.as_ref().filter(|(sickest, _)| sickest == id) else { return requests };
        let own = ((share * requests.total() as f64) as u64).min(requests.failed);
        Requests { ok: requests.ok + own, failed: requests.failed - own }
    }
}

/// The rate plus one standard deviation: the upper end of Wilson's score interval.
pub(super) fn likely_max(requests: Requests) -> f64 {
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
        self.outage.add(id, requests);
    }

    /// Whether the open window has nothing in it yet.
    pub fn is_new(&self) -> bool {
        self.of_canaries.is_empty() && self.of_others.is_empty()
    }

    /// The requests of the canaries in the open window, and in the one before it.
    pub fn recent_of_canaries(&self) -> Requests {
        self.canaries() + self.closed.front().map_or(Requests::default(), |window| window.sample.requests)
    }

    pub fn judge(&mut self, now: Monotonic, length: Duration, usual: &Usual) -> Finding {
        self.outage.observe(usual, now);
        let others = self.others(usual);
        // The rate of a few requests is so uncertain that it would excuse busy canaries (B7).
        let are_enough = others.total() >= (self.canaries().total() / 2).clamp(1, 2 * REQUESTS_MIN.get());
        if are_enough || exceeds(others, usual.requests) {
            self.rate_of_others = Some(likely_max(others));
            self.rate_age = 0;
        }
        let open = self.open_window(usual);
        let mut recent = open.sample;
        let is_long_enough = now.since(*self.opened_at.get_or_insert(now)) >= length;
        // While no canary serves, an outage of the others must not stay in the open window (B7).
        let is_unused = self.of_canaries.is_empty();
        if is_long_enough && (recent.requests.total() >= REQUESTS_MIN.get() || recent.is_bad() || is_unused) {
            if self.rate_age > 0 {
                self.outage.end_if_recovered(recent.requests);
            }
            self.rate_age += 1;
            if self.rate_age > BLIND_WINDOWS_MAX.get() {
                self.rate_of_others = self.outage.rate();
            }
            if !is_unused {
                self.closed.push_front(open);
                self.closed.truncate(WINDOWS.get());
            }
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

    fn canaries(&self) -> Requests {
        self.of_canaries.values().map(|canary| canary.requests).sum()
    }

    /// The requests of the other instances in the open window.
    pub fn others(&self, usual: &Usual) -> Requests {
        usual.typical(self.of_others.iter().map(|(id, requests)| (id, *requests)))
    }

    fn open_window(&self, usual: &Usual) -> Window {
        let mut window = Window::default();
        let mut worst = Sample::default();
        for (id, canary) in &self.of_canaries {
            let rate = self.expected_rate(canary.past, usual.requests);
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
        // A canary without a past has that of the other instances.
        let (own, before) = match past.or_else(|| self::past(usual, usual)) {
            Some(past) => (rate(past.own), rate(past.of_others)),
            None => (usual.rate(), usual.rate()),
        };
        let Some(of_others) = self.rate_of_others else { return own };
        let rise = of_others - before;
        // An outage in the past of all instances explains nothing once the others have recovered (B7).
        if rise < -RECOVERY_MIN {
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
