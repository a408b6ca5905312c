//! How many requests the instances of one namespace usually fail on published values.
//!
//! A sick host keeps failing, and an outage ends. So the past of an instance must not contain an outage, or it would excuse
//! a bad value afterwards (B7). The leader copies the pasts at the start of each window, and stops that during an outage.

use std::collections::BTreeMap;

use confman_core::base::Monotonic;
use confman_core::model::{InstanceId, PastFailures};

use super::cohort::Cohort;
use super::collected::Processes;
use super::failure_rates::{self, REQUESTS_MIN};
use super::history::{PAST_REQUESTS_MIN, Requests};
use super::refill::JOB_MAX;
use super::sample::exceeds;
use super::store::KEPT_FOR;
use super::usual::Usual;

#[derive(Default)]
pub(super) struct Pasts {
    /// A copy outlasts the reports, which are lost with their node (G1).
    copies: BTreeMap<InstanceId, CopiedPast>,
    pub usual: Usual,
    /// The first round of this leader.
    began_at: Option<Monotonic>,
    /// The last sign of a recent outage. The reports still contain its failures.
    outage_at: Option<Monotonic>,
}

/// The latest requests of a namespace.
pub(super) struct Recent {
    pub of_others: Requests,
    /// Empty if the canaries have stopped serving.
    pub of_canaries: Requests,
    pub is_new_window: bool,
}

struct CopiedPast {
    requests: Requests,
    at: Monotonic,
}

impl Pasts {
    /// Notices an outage, and copies the pasts that are due.
    pub fn observe(&mut self, cohort: &Cohort<'_>, recent: &Recent, now: Monotonic) {
        // A new leader may hear of a sick host late, and must not take that for an outage (B7).
        let observed_for = now.since(*self.began_at.get_or_insert(now));
        let is_missing = |(id, processes): &Instance<'_>| {
            !self.copies.contains_key(id) && processes.past().total() > 0 && processes.started_ago() > observed_for
        };
        let missing: Vec<_> = others(cohort).chain(canaries(cohort)).filter(is_missing).collect();
        if !missing.is_empty() {
            self.copy(missing.into_iter(), cohort, now);
        }

        // The past of an instance that has ended is from another time than that of a new canary.
        let running = || others(cohort).filter(|(_, processes)| processes.running().next().is_some());
        let new_canaries = cohort.canaries.iter().filter(|canary| canary.has_place() && canary.record.past.is_none());
        let new_canaries = new_canaries.map(|examined| (&examined.canary.key.id, examined.processes));
        // An outage soon shows in the pasts of young instances. Those of old ones are too long for that.
        let pasts = self.typical(running().chain(new_canaries));
        let is_raised = |requests| exceeds(requests, self.usual.requests);
        let do_others_fail = is_raised(pasts) || is_raised(recent.of_others);
        // An outage hits the canaries too. If they are well, a new instance is sick (G6).
        let are_canaries_well = recent.of_canaries.total() >= REQUESTS_MIN.get() && !is_raised(recent.of_canaries);
        if do_others_fail && !are_canaries_well {
            self.outage_at = Some(now);
        }
        self.outage_at.take_if(|at| now.since(*at) > KEPT_FOR.get());
        if !recent.is_new_window || self.outage_at.is_some() {
            return;
        }

        self.copies.retain(|_, past| now.since(past.at) <= KEPT_FOR.get());
        // An outage is noticed some seconds late, and those can be most of the past of a new instance (B7).
        let is_old = |(_, processes): &Instance<'_>| processes.started_ago() >= observed_for.min(JOB_MAX.get());
        self.copy(others(cohort).chain(canaries(cohort)).filter(is_old), cohort, now);
        let of_others = self.typical(running());
        let requests = if of_others.total() > 0 { of_others } else { self.typical(canaries(cohort)) };
        // After a deployment, the first few requests may be from an outage that they are too few to show (B7).
        if requests.total() >= self.usual.requests.total().min(PAST_REQUESTS_MIN.get()) {
            self.usual.requests = requests;
        }
    }

    /// The past of a new canary. After an outage, a young one gets that of the other instances.
    pub fn of(&self, id: &InstanceId, processes: &Processes, now: Monotonic) -> Option<PastFailures> {
        let has_had_outage = self.outage_at.is_some_and(|at| now.since(at) <= processes.started_ago());
        let before_outage = || self.copies.get(id).map_or(self.usual.requests, |past| past.requests);
        let own = if has_had_outage { before_outage() } else { processes.past() };
        failure_rates::past(own, self.usual.requests)
    }

    fn typical<'a>(&self, instances: impl Iterator<Item = Instance<'a>>) -> Requests {
        self.usual.typical(instances.map(|(id, processes)| (id, processes.past())))
    }

    fn copy<'a>(&mut self, instances: impl Iterator<Item = Instance<'a>>, cohort: &Cohort<'_>, now: Monotonic) {
        for (id, processes) in instances.filter(|(_, processes)| processes.past().total() > 0) {
            self.copies.insert(id.clone(), CopiedPast { requests: processes.past(), at: now });
        }
        self.usual.sickest = self.sickest(cohort);
    }

    /// The instance that fails most, and its lead over the next one. Canaries count also after they have left.
    fn sickest(&self, cohort: &Cohort<'_>) -> Option<(InstanceId, f64)> {
        let copies = self.copies.iter().filter(|(_, past)| past.requests.total() >= REQUESTS_MIN.get());
        let mut rates: BTreeMap<_, _> = copies.map(|(id, past)| (id, past.requests.rate())).collect();
        for examined in &cohort.canaries {
            if let Some(past) = examined.record.past {
                rates.entry(&examined.canary.key.id).or_insert(failure_rates::rate(past.own));
            }
        }
        let mut rates: Vec<_> = rates.into_iter().collect();
        rates.sort_by(|(_, a), (_, b)| a.total_cmp(b));
        let [.., (_, next), (id, worst)] = rates[..] else { return None };
        Some((id.clone(), worst - next))
    }
}

type Instance<'a> = (&'a InstanceId, &'a Processes);

fn others<'a>(cohort: &'a Cohort<'_>) -> impl Iterator<Item = Instance<'a>> {
    cohort.others.iter().map(|(key, processes)| (&key.id, *processes))
}

fn canaries<'a>(cohort: &'a Cohort<'_>) -> impl Iterator<Item = Instance<'a>> {
    cohort.canaries.iter().map(|examined| (&examined.canary.key.id, examined.processes))
}
