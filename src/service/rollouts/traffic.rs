//! Turns the counters in the reports of one namespace into the requests of each round.

use std::collections::BTreeMap;

use confman_core::base::{LogId, Monotonic};
use confman_core::model::InstanceId;

use super::cohort::Cohort;
use super::collected::Processes;
use super::examiner::Examiner;
use super::failure_rates::{self, Finding, Windows};
use super::history::Requests;
use super::pasts::{Pasts, Recent};
use super::pick::PUNCTUAL_WITHIN;
use super::report::Report;
use super::store::KEPT_FOR;

/// What a leader has counted during one attempt.
#[derive(Default)]
pub(super) struct Traffic {
    counted: BTreeMap<InstanceId, BTreeMap<String, Counted>>,
    windows: Windows,
    pasts: Pasts,
    /// When a canary has last reported requests.
    served_at: Option<Monotonic>,
}

/// The counters of a process at an earlier round.
struct Counted {
    requests: Requests,
    was_on_overlay: bool,
    at: Monotonic,
}

impl Traffic {
    /// Counts a round, and records the past of new canaries. Also returns the number of new requests on the overlay.
    pub fn observe(&mut self, cohort: &mut Cohort<'_>, examiner: &Examiner<'_>, now: Monotonic) -> (Finding, u64) {
        let rollout = examiner.rollout();
        let is_new_window = self.windows.is_new();
        for (key, processes) in &cohort.others {
            let requests = self.count(&key.id, processes, None, now);
            if requests.total() > 0 {
                self.windows.add_other(&key.id, requests);
            }
        }
        let do_canaries_serve = self.served_at.is_some_and(|at| now.since(at) <= PUNCTUAL_WITHIN.get());
        let of_canaries = if do_canaries_serve { self.windows.recent_of_canaries() } else { Requests::default() };
        let recent = Recent { of_others: self.windows.others(&self.pasts.usual), of_canaries, is_new_window };
        self.pasts.observe(cohort, &recent, now);
        let mut total = Requests::default();
        for examined in &mut cohort.canaries {
            let id = &examined.canary.key.id;
            let requests = self.count(id, examined.processes, Some(rollout), now);
            if examined.canary.record.retirement.is_some() {
                continue;
            }
            let record = &mut examined.record;
            // The past is complete with the first report of the overlay. Only the node of that report has it.
            if examined.processes.reports().any(|report| report.rollout() == Some(rollout)) {
                record.past = record.past.or_else(|| self.pasts.of(id, examined.processes, now));
            }
            if requests.total() > 0 {
                self.windows.add_canary(id, requests, record.past);
                self.served_at = Some(now);
                total += requests;
            }
        }
        self.counted.retain(|_, processes| {
            processes.retain(|_, counted| now.since(counted.at) <= KEPT_FOR.get());
            !processes.is_empty()
        });
        (self.windows.judge(now, failure_rates::length(examiner.attempt.bake()), &self.pasts.usual), total.total())
    }

    /// Begins again, after the canaries that failed have got the published values.
    pub fn clear_windows(&mut self) {
        self.windows = Windows::default();
    }

    /// The requests of an instance since the last round. For a canary, only those on the overlay.
    fn count(&mut self, id: &InstanceId, processes: &Processes, overlay: Option<LogId>, now: Monotonic) -> Requests {
        let mut sum = Requests::default();
        for (process, report) in processes.named().filter(|(_, report)| report.details.requests.total() > 0) {
            let before = self.counted.get_mut(id).and_then(|processes| processes.get_mut(process));
            // Such a process runs neither the published values nor the overlay.
            if !report.needs_restart() {
                sum += new_requests(report, before.as_deref(), overlay);
            }
            let is_on_overlay = overlay.is_some() && report.rollout() == overlay && !report.needs_restart();
            let after = Counted { requests: report.details.requests, was_on_overlay: is_on_overlay, at: now };
            match before {
                // An older report shows while the node with the newest one is away.
                Some(before) if before.requests.total() > after.requests.total() => {}
                Some(before) => *before = after,
                None => drop(self.counted.entry(id.clone()).or_default().insert(process.clone(), after)),
            }
        }
        sum
    }
}

fn new_requests(report: &Report, before: Option<&Counted>, overlay: Option<LogId>) -> Requests {
    match before {
        Some(before) if overlay.is_none() || before.was_on_overlay => report.details.requests.since(before.requests),
        _ if overlay.is_some() && report.rollout() == overlay => report.history.on_overlay,
        _ => Requests::default(),
    }
}
