//! Counts the instances that a write would reach, for each policy that requires stages.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::model::Namespace;
use serde::{Deserialize, Serialize};

use super::collected::CollectedReports;
use super::published_failures::{Condition, assess};
use super::status::Targets;

/// The policies that require stages in a namespace. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Guard {
    pub prefixes: BTreeSet<Namespace>,
    /// Only their instances count. Empty for all.
    pub principals: BTreeSet<String>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Counts {
    /// It includes the silent ones.
    pub instances: u64,
    pub failing: u64,
    pub healthy: u64,
    /// Whether a process may have run values from before the revision that was asked for.
    pub has_earlier_process: bool,
}

#[derive(Default)]
pub(crate) struct FleetCounts {
    pub all: Counts,
    /// The keys are the prefixes of the policies that have instances.
    pub by_policy: BTreeMap<Namespace, Counts>,
}

impl Counts {
    fn add(&mut self, other: Counts) {
        self.instances += other.instances;
        self.failing += other.failing;
        self.healthy += other.healthy;
        self.has_earlier_process |= other.has_earlier_process;
    }
}

pub(super) fn count(
    collected: &CollectedReports,
    targets: &Targets,
    guards: &BTreeMap<Namespace, Guard>,
    revision: Option<LogId>,
) -> FleetCounts {
    let mut counts = FleetCounts::default();
    for instance in assess(collected, targets).into_iter().flatten() {
        let Some(Guard { prefixes, principals }) = guards.get(&instance.key.namespace) else { continue };
        if !principals.is_empty() && !principals.contains(&instance.key.id.principal) {
            continue;
        }
        let mut courses = instance.processes.reports().map(|report| report.course);
        let own = Counts {
            instances: u64::from(!matches!(instance.condition, Condition::Gone)),
            failing: u64::from(matches!(instance.condition, Condition::Failing(..))),
            healthy: u64::from(matches!(instance.condition, Condition::Healthy)),
            has_earlier_process: courses.any(|course| revision.is_none_or(|revision| course.may_precede(revision))),
        };
        counts.all.add(own);
        for prefix in prefixes {
            counts.by_policy.entry(prefix.clone()).or_default().add(own);
        }
    }
    counts.by_policy.retain(|_, counts| counts.instances > 0);
    counts
}
