//! Counts the canaries of a stage, and words the notice of an abort.
//!
//! A notice goes to hooks and the audit log. So it has no free text of a client, and no name from another namespace.

use std::collections::BTreeMap;

use confman_core::model::Fate;

use super::canaries::RolloutView;
use super::cohort::{Cohort, Cohorts};
use super::examiner::CanaryHealth;
use super::report::InstanceKey;
use super::sample::Sample;

#[derive(Default)]
pub(super) struct Tally {
    pub all: usize,
    /// The canaries that have a place in the share. The next five numbers are parts of it.
    pub placed: usize,
    healthy: usize,
    pub away: usize,
    failed: usize,
    needing_restart: usize,
    restarting: usize,
    fates: BTreeMap<Fate, usize>,
    /// Whether a namespace has canaries, and no healthy one. One whose only canary has just said goodbye does not count.
    lacks_namespace: bool,
    tolerate_percent: usize,
    /// Those of the namespaces that require stages. Each must pass by itself.
    bound: Vec<Tally>,
}

impl Tally {
    pub fn of(cohorts: &Cohorts<'_>, rollout: &RolloutView, tolerate_percent: u8) -> Tally {
        let empty = || Tally { tolerate_percent: tolerate_percent.into(), ..Tally::default() };
        let mut tally = empty();
        for (namespace, cohort) in cohorts {
            tally.add(cohort);
            if rollout.bound.contains_key(*namespace) {
                let mut own = empty();
                own.add(cohort);
                tally.bound.extend((own.placed > 0 && !is_leaving(cohort)).then_some(own));
            }
        }
        tally
    }

    fn add(&mut self, cohort: &Cohort<'_>) {
        let placed = cohort.canaries.iter().filter(|examined| examined.has_place()).count();
        let healthy = cohort.canaries.iter().filter(|examined| examined.health == CanaryHealth::Healthy).count();
        self.all += cohort.canaries.len();
        self.placed += placed;
        self.healthy += healthy;
        self.lacks_namespace |= placed > 0 && healthy == 0 && !is_leaving(cohort);
        for examined in &cohort.canaries {
            self.away += usize::from(examined.is_away());
            self.needing_restart += usize::from(examined.health == CanaryHealth::NeedsRestart);
            self.restarting += usize::from(examined.health == CanaryHealth::Restarting);
            self.failed += usize::from(examined.record.fate().is_some_and(Fate::is_failure));
            if let Some(fate) = last_fate(examined.health) {
                *self.fates.entry(fate).or_default() += 1;
            }
        }
    }

    pub fn passes(&self) -> bool {
        let staying = self.placed - self.away;
        let has_majority = 2 * self.healthy > self.placed;
        let is_tolerated = 100 * (staying - self.healthy) <= self.tolerate_percent * staying;
        // The others may not read the key at all, so they cannot stand in for a canary that waits.
        let awaits_restart = self.needing_restart > 0;
        has_majority && is_tolerated && !awaits_restart && !self.lacks_namespace && self.bound.iter().all(Tally::passes)
    }

    pub fn has_too_many_failures(&self) -> bool {
        self.exceeds_tolerance() || self.bound.iter().any(Tally::exceeds_tolerance)
    }

    /// A canary that has not run the change yet excuses no failure.
    fn exceeds_tolerance(&self) -> bool {
        100 * self.failed > self.tolerate_percent * (self.placed - self.needing_restart - self.restarting)
    }

    pub fn are_all_unaffected(&self) -> bool {
        self.fates.get(&Fate::Unaffected) == Some(&self.all)
    }

    pub fn describe_failures(&self) -> String {
        match self.bound.iter().find(|own| own.exceeds_tolerance() && !self.exceeds_tolerance()) {
            Some(own) => format!("{} of {} canaries of a namespace failed", own.failed, own.placed),
            None => format!("{} of {} canaries failed", self.failed, self.placed),
        }
    }

    pub fn describe_deadline(&self) -> String {
        let lacking = if self.healthy > 0 && self.lacks_namespace { ", and a namespace had none" } else { "" };
        let waiting = match self.needing_restart {
            0 => String::new(),
            count => format!(", and {count} still needed a restart"),
        };
        format!("{} of {} canaries were healthy at the deadline{lacking}{waiting}", self.healthy, self.all)
    }

    /// Appends what the canaries did, like `(2 crashed, 1 left)`.
    pub fn with_fates(&self, why: String) -> String {
        let describe = |(fate, count): (&Fate, &usize)| match fate {
            Fate::Restarted => format!("{count} left and restarted repeatedly"),
            Fate::FailedRequests => format!("{count} with failed requests"),
            Fate::Replaced => format!("{count} replaced by new instances"),
            _ => format!("{count} {}", fate.as_str()),
        };
        let fates: Vec<_> = self.fates.iter().map(describe).collect();
        if fates.is_empty() { why } else { format!("{why} ({})", fates.join(", ")) }
    }
}

/// Whether the only canary of a namespace has just said goodbye. Among many namespaces, that is always true of some.
fn is_leaving(cohort: &Cohort<'_>) -> bool {
    let mut placed = cohort.canaries.iter().filter(|examined| examined.has_place());
    placed.next().is_some_and(|only| only.health == CanaryHealth::Away) && placed.next().is_none()
}

/// The fate of a canary if its rollout ends now.
pub(super) fn last_fate(health: CanaryHealth) -> Option<Fate> {
    match health {
        CanaryHealth::Healthy | CanaryHealth::Unproven | CanaryHealth::NeedsRestart => None,
        CanaryHealth::Silent => Some(Fate::Vanished),
        CanaryHealth::Away | CanaryHealth::Restarting => Some(Fate::Left),
        CanaryHealth::Retired(fate) => Some(fate),
    }
}

pub(super) fn describe_requests(sample: Sample) -> String {
    format!(
        "{} of {} requests of the canaries failed, which is {:.1}%. Their past and the other instances explain {:.1}%",
        sample.requests.failed,
        sample.requests.total(),
        100.0 * sample.requests.rate(),
        100.0 * sample.expected_rate(),
    )
}

pub(super) fn describe_rejection(rollout: &RolloutView, canary: &InstanceKey, key: Option<&str>) -> String {
    let Some(only) = &rollout.only else { return "a canary rejected it".to_owned() };
    let name = &canary.id.name;
    let is_plain = name.len() <= 64 && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let what = key.filter(|key| only.keys.iter().any(|own| own.as_str() == *key)).unwrap_or("it");
    if only.namespace == canary.namespace && is_plain {
        format!("the canary {name} rejected {what}")
    } else {
        format!("a canary rejected {what}")
    }
}
