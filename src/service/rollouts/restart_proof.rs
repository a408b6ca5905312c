//! Keeps a change unpublished until a canary has run the keys that need a restart.
//!
//! A canary can leave for its restart and never return. The healthy ones may not read those keys at all.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::{InstanceId, Namespace};

use super::cohort::Cohorts;
use super::examiner::{CanaryHealth, Examined, Examiner};
use super::takeover::has_made_way;

/// What a leader has seen of the restarts of one attempt. Its successor learns it again from the reports and records.
#[derive(Default)]
pub(super) struct RestartProof {
    /// The canaries that have needed a restart.
    waiters: BTreeMap<Namespace, BTreeSet<InstanceId>>,
    is_found: bool,
}

impl RestartProof {
    pub fn observe(&mut self, cohorts: &Cohorts<'_>, examiner: &Examiner<'_>) {
        let has_waited = |examined: &&Examined<'_>| {
            has_made_way(&examined.record)
                || examined.processes.reports().any(|report| report.awaits_restart(examiner.rollout()))
        };
        let rollout_age = examiner.ago(examiner.attempt.started_at);
        for (namespace, cohort) in cohorts {
            if self.is_found {
                return;
            }
            for examined in cohort.canaries.iter().filter(has_waited) {
                self.waiters.entry((*namespace).clone()).or_default().insert(examined.canary.key.id.clone());
            }
            let Some(waiters) = self.waiters.get(*namespace) else { continue };
            // A deployment gives the restarted instance a new name.
            let has_restarted = |examined: &Examined<'_>| {
                waiters.contains(&examined.canary.key.id) || examined.processes.started_ago() < rollout_age
            };
            self.is_found = cohort
                .canaries
                .iter()
                .any(|examined| examined.health == CanaryHealth::Healthy && has_restarted(examined));
        }
    }

    pub fn is_missing(&self) -> bool {
        !self.is_found && !self.waiters.is_empty()
    }
}
