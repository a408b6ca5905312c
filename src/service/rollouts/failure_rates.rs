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
use super::sample::{Sample, exceeds, likely_max};
use super::usual::Usual;

limits! {
    /// The canaries are judged by this many windows. Three bad ones show harm (B7). A shorter burst is ignored.
    WINDOWS: usize = 5;
    BAD_WINDOWS_MIN: usize = 3;
    /// A window stays open until it has this many requests, or is bad. So a quiet service shows its harm too (B7).
    pub(super) REQUESTS_MIN: u64 = 50;
    /// The rate of the other instances holds for this many windows without their requests. They may be restarting during
    /// an outage (G7), but one that is over must not excuse the canaries (B7).
    BLIND_WINDOWS_MAX: u32 = 2;
}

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
    blind_windows: u32,
    outage: Outage,
    /// The newest window is first.
    closed: VecDeque<Window>,
}

#[derive(Default)]
struct CanaryRequests {
    requests: Requests,
    past: Option<PastFailures>,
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

/// A field of [`PastFailures`], from 0 to 1.
pub(super) fn rate(recorded: u16) -> f64 {
    f64::from(recorded) / PER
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
        // It is kept only when the window closes. Until then, the canaries may get more requests.
        let measured = (are_enough || exceeds(others, usual.requests)).then(|| likely_max(others));
        let open = self.open_window(usual, measured.or(self.rate_of_others));
        let mut recent = open.sample;
        let is_long_enough = now.since(*self.opened_at.get_or_insert(now)) >= length;
        // While no canary serves, an outage of the others must not stay in the open window (B7).
        let is_unused = self.of_canaries.is_empty();
        if is_long_enough && (recent.requests.total() >= REQUESTS_MIN.get() || recent.is_bad() || is_unused) {
            self.keep_rate_of_others(measured, recent.requests);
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

    fn keep_rate_of_others(&mut self, measured: Option<f64>, of_canaries: Requests) {
        if measured.is_some() {
            self.rate_of_others = measured;
            self.blind_windows = 0;
            return;
        }
        self.outage.end_if_recovered(of_canaries);
        self.blind_windows += 1;
        if self.blind_windows >= BLIND_WINDOWS_MAX.get() {
            self.rate_of_others = self.outage.rate();
        }
    }

    fn canaries(&self) -> Requests {
        self.of_canaries.values().map(|canary| canary.requests).sum()
    }

    /// The requests of the other instances in the open window.
    pub fn others(&self, usual: &Usual) -> Requests {
        usual.typical(self.of_others.iter().map(|(id, requests)| (id, *requests)))
    }

    fn open_window(&self, usual: &Usual, rate_of_others: Option<f64>) -> Window {
        let mut window = Window::default();
        let mut worst = Sample::default();
        for (id, canary) in &self.of_canaries {
            let rate = expected_rate(canary.past, usual.requests, rate_of_others);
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
}

/// The share of requests that a canary would fail on published values.
fn expected_rate(past: Option<PastFailures>, usual: Requests, rate_of_others: Option<f64>) -> f64 {
    // A canary without a past has that of the other instances.
    let (own, before) = match past.or_else(|| self::past(usual, usual)) {
        Some(past) => (rate(past.own), rate(past.of_others)),
        None => (usual.rate(), usual.rate()),
    };
    let Some(of_others) = rate_of_others else { return own };
    let rise = of_others - before;
    // An outage in the past of all instances explains nothing once the others have recovered (B7).
    if rise < -RECOVERY_MIN {
        return (own + rise).max(of_others.min(own));
    }
    (own + rise.max(0.0)).min(1.0)
}
