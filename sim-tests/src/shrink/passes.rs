use std::collections::BTreeSet;

use super::ddmin::ddmin;
use super::search::Search;
use super::{Failure, causes, liveness, simpler};
use crate::host::net::Lost;
use crate::schedule::{Fault, Operation, Schedule};

/// A violation is detected a little later than it happens.
const AFTER_VIOLATION_MS: u64 = 200;

/// Runs all passes, the most effective ones first, until a round removes nothing.
pub fn all(search: &mut Search<'_>, failure: Option<&Failure>) {
    if let Some(failure) = failure.filter(|failure| !failure.causes.is_empty()) {
        search.pass("the writes on which the response depends");
        search.take_first(&simpler::fewer_scenes(&search.best));
        search.list_what_was_drawn();
        search.take_first(&causes::slices(&search.best, failure));
    }
    if let Some(Failure { at_ms, fired, .. }) = failure {
        search.pass("what never happened, or came after the violation");
        search.take_first(&simpler::what_happened(&search.best, at_ms + AFTER_VIOLATION_MS, fired));
    }
    search.pass("scenes, watchers and applications");
    search.descend(simpler::fewer_scenes);
    search.descend(simpler::fewer_bystanders);
    search.pass("splits and moves");
    search.descend(simpler::fewer_group_steps);
    search.pass("time");
    search.descend(simpler::shorter);
    search.pass("faults");
    faults(search);
    search.pass("clients");
    clients(search);
    // Removing operations is more important than restoring normal settings, which is tried later.
    search.pass("settings that need fewer operations");
    search.take_first(&simpler::sooner(&search.best));
    while !search.time_up() {
        let before = search.best.clone();
        round(search);
        if search.best == before {
            if search.thorough {
                return;
            }
            search.thorough = true;
        }
    }
}

fn round(search: &mut Search<'_>) {
    search.pass("time");
    search.descend(simpler::shorter);
    search.pass("splits and moves");
    search.descend(simpler::fewer_group_steps);
    search.pass("lasting faults");
    search.descend(liveness::simpler);
    search.pass("nodes");
    search.descend(simpler::fewer_nodes);
    search.pass("faults");
    faults(search);
    search.pass("clients");
    clients(search);
    search.pass("operations");
    operations(search);
    search.pass("lost messages");
    lost_messages(search);
    search.pass("idle time");
    search.descend(simpler::without_gaps);
    search.pass("scenes, watchers and applications");
    search.descend(simpler::fewer_scenes);
    search.descend(simpler::fewer_bystanders);
    search.pass("each fault");
    search.descend(simpler::simpler_faults);
    search.pass("settings");
    search.descend(simpler::calmer_settings);
    search.pass("client numbers and options");
    search.descend(simpler::renumbered_clients);
    search.descend(simpler::plainer_operations);
}

fn faults(search: &mut Search<'_>) {
    let all = search.best.faults.clone();
    let with = |best: &Schedule, faults: &[Fault]| Schedule { faults: faults.to_vec(), ..best.clone() };
    ddmin(all, |candidates| take_first(search, candidates, with));
}

/// Removes clients: first drawing clients, and then, after their operations were listed, all that are not needed.
fn clients(search: &mut Search<'_>) {
    if search.best.workload.operations.is_none() {
        search.descend(simpler::fewer_drawing_clients);
        search.list_what_was_drawn();
    }
    kinds(search);
    let Some(all) = search.best.workload.operations.clone() else { return };
    let with = |best: &Schedule, clients: &[u64]| {
        let kept = all.iter().filter(|operation| clients.contains(&operation.client));
        simpler::with_operations(best, kept.cloned().collect())
    };
    ddmin(simpler::clients(&search.best), |candidates| take_first(search, candidates, with));
}

/// Most failures need only a few kinds of requests.
fn kinds(search: &mut Search<'_>) {
    let Some(all) = search.best.workload.operations.clone() else { return };
    let with = |best: &Schedule, kinds: &[&str]| {
        simpler::with_operations(best, all.iter().filter(|it| kinds.contains(&&*it.kind)).cloned().collect())
    };
    // Nearly all of them need sets.
    let mut others = BTreeSet::from_iter(all.iter().map(|it| it.kind.as_str()));
    others.remove("set");
    ddmin(Vec::from_iter(others), |all| take_first(search, all, |best, kinds| with(best, &[kinds, &["set"]].concat())));
}

fn operations(search: &mut Search<'_>) {
    let Some(all) = search.best.workload.operations.clone() else { return };
    let with = |best: &Schedule, operations: &[Operation]| simpler::with_operations(best, operations.to_vec());
    ddmin(all, |candidates| take_first(search, candidates, with));
}

fn lost_messages(search: &mut Search<'_>) {
    let Some(all) = search.best.lost.clone() else { return };
    let with = |best: &Schedule, lost: &[Lost]| Schedule { lost: Some(lost.to_vec()), ..best.clone() };
    ddmin(all, |candidates| take_first(search, candidates, with));
}

fn take_first<T>(
    search: &mut Search<'_>,
    candidates: &[Vec<T>],
    with: impl Fn(&Schedule, &[T]) -> Schedule,
) -> Option<usize> {
    let candidates: Vec<Schedule> = candidates.iter().map(|items| with(&search.best, items)).collect();
    search.take_first(&candidates)
}
