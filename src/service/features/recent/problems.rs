//! Words the problems of instances.

use confman_core::base::LogId;
use confman_core::wire::{EntryName, RecentProblem, RecentRevert};

use super::explain::{Advice, Explanation};
use super::row::Row;
use crate::rollouts::{Failure, FailureKind, Restarts};

/// `all` are the failures that the explanation was asked for.
pub(super) fn show(explanation: Explanation, all: &[Failure]) -> RecentProblem {
    let failures: Vec<_> = explanation.failures.iter().map(|n| &all[*n]).collect();
    let sum = |of: fn(&Failure) -> u64| failures.iter().map(|failure| of(failure)).sum::<u64>();
    let Failure { evidence, details, .. } = failures[0];
    let failing = sum(|failure| failure.failing);
    let (kind, verb) = match (evidence.kind, failing) {
        (FailureKind::Rejecting, 1) => ("rejecting", "rejects its values"),
        (FailureKind::Rejecting, _) => ("rejecting", "reject their values"),
        (FailureKind::Crashing, 1) => ("crashing", "has crashed"),
        (FailureKind::Crashing, _) => ("crashing", "have crashed"),
        (FailureKind::FailingRequests, 1) => ("failing-requests", "fails nearly all its requests"),
        (FailureKind::FailingRequests, _) => ("failing-requests", "fail nearly all their requests"),
    };
    let instances = sum(|failure| failure.instances);
    let noun = if instances == 1 { "instance" } else { "instances" };
    let place = if failures.len() > 1 { format!(" in {} namespaces", failures.len()) } else { String::new() };
    let mut parts = vec![format!("{failing} of {instances} {noun}{place} {verb}")];
    if explanation.writes.is_empty() && failures.iter().all(|failure| failure.is_down) {
        parts[0] += if failing == 1 { ", and has not come back" } else { ", and have not come back" };
    }
    parts.extend_from_slice(details);

    let mut others: Vec<_> =
        failures[1..].iter().map(|failure| failure.evidence.followed.namespace.to_string()).collect();
    others.sort_unstable();
    let writes: Vec<_> = explanation.writes.into_iter().map(|row| Row::from(row).show(None)).collect();
    let is_of_series = writes.first().is_some_and(|write| write.series.is_some());
    RecentProblem {
        kind: kind.to_owned(),
        namespace: evidence.followed.namespace.to_string(),
        others,
        message: parts.join(": "),
        change: None,
        after: writes.first().filter(|_| explanation.follows_first).cloned(),
        since: Some(evidence.since.to_string()),
        failing: Some(failing),
        healthy: Some(sum(|failure| failure.healthy)),
        writes,
        revert: explanation.advice.map(|advice| revert(advice, is_of_series)),
        keys: Vec::new(),
    }
}

pub(super) fn of_restarts(keys: Vec<String>, Restarts { namespaces, waiting, instances }: &Restarts) -> RecentProblem {
    let noun = if *instances == 1 { "instance" } else { "instances" };
    let place = if namespaces.len() > 1 { format!(" in {} namespaces", namespaces.len()) } else { String::new() };
    let verb = if *waiting == 1 { "needs" } else { "need" };
    RecentProblem {
        kind: "needs-restart".to_owned(),
        namespace: namespaces[0].to_string(),
        others: namespaces[1..].iter().map(ToString::to_string).collect(),
        message: format!("{waiting} of {instances} {noun}{place} {verb} a restart: {}", keys.join(", ")),
        keys,
        ..RecentProblem::default()
    }
}

fn revert(Advice { revisions, has_secrets, secrets }: Advice, series: bool) -> RecentRevert {
    let mut names = Vec::new();
    for (namespace, key) in secrets {
        names.push(EntryName { namespace: namespace.to_string(), key: key.to_string() });
    }
    RecentRevert { revisions: revisions.iter().map(LogId::to_string).collect(), series, has_secrets, secrets: names }
}
