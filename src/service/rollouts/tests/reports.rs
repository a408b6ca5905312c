//! Which reports a node keeps, and how those of several nodes are merged.

use confman_core::base::NodeId;
use futures_util::future::join_all;

use super::*;
use crate::rollouts::collected::NodeReports;
use crate::rollouts::report::ProcessKey;
use crate::rollouts::report_actor::{Arrival, ReportHandle};
use crate::rollouts::store::{ReportQuery, ReportStore};
use crate::testing::World;

fn process(number: usize, process: usize) -> ProcessKey {
    ProcessKey { instance: instance(number), process: process.to_string() }
}

fn numbered(sequence: u64) -> Report {
    Report { sequence, ..running(0) }
}

fn of_mebibytes(size: usize) -> Report {
    Report { seen: Some("x".repeat(size << 20)), ..running(0) }
}

fn sequences(store: &ReportStore, after: Option<InstanceKey>, limit: usize) -> Vec<u64> {
    let query = ReportQuery { namespaces: [shop()].into(), after, limit };
    store.select(&query, at(0)).iter().map(|(_, report)| report.sequence).collect()
}

fn response(node: u64, uptime: u64, reports: Vec<(ProcessKey, Report)>) -> (NodeId, Option<NodeReports>) {
    (NodeId(node), Some(NodeReports { uptime: seconds(uptime), reports }))
}

#[test]
fn a_late_report_does_not_replace_a_newer_one_and_pages_keep_processes_together() {
    let mut store = ReportStore::default();
    for (number, worker, sequence) in [(0, 1, 5), (0, 1, 4), (0, 2, 6), (1, 1, 7), (2, 1, 8)] {
        store.add(process(number, worker), numbered(sequence), rights(), at(0));
    }
    let mut elsewhere = process(3, 1);
    elsewhere.instance.namespace = namespace("shop/eu");
    store.add(elsewhere, numbered(9), rights(), at(0));
    assert_eq!(sequences(&store, None, 1), [5, 6]);
    assert_eq!(sequences(&store, Some(instance(0)), 1), [7]);
    assert_eq!(sequences(&store, Some(instance(1)), 9), [8]);
}

#[test]
fn a_principal_at_its_limit_leaves_room_for_others_and_loses_its_silent_reports_first() {
    let mut store = ReportStore::default();
    for worker in 0..90 {
        store.add(process(0, worker), of_mebibytes(1), rights(), at(0));
    }
    let mut quiet = process(0, 1);
    quiet.instance.id.principal = "quiet".into();
    store.add(quiet, of_mebibytes(1), rights(), at(0));
    assert_eq!(sequences(&store, None, 9).len(), 72);
    assert_eq!(store.counts(at(0)).dropped, 19);
    store.expire(at(31));
    assert_eq!(sequences(&store, None, 9).len(), 1);
    store.expire(at(601));
    assert!(store.is_empty());
}

#[test]
fn a_dropped_report_takes_the_previous_one_of_its_process_with_it() {
    let mut store = ReportStore::default();
    store.add(process(0, 1), running(0), rights(), at(0));
    store.add(process(0, 1), of_mebibytes(81), rights(), at(1));
    assert!(store.is_empty());
}

#[test]
fn the_highest_sequence_number_wins_and_then_the_latest_arrival() {
    let winner = aged(5, numbered(2));
    for loser in [numbered(1), aged(6, numbered(2))] {
        for order in [[&winner, &loser], [&loser, &winner]] {
            let responses =
                (1..).zip(order).map(|(node, report)| response(node, 9, vec![(process(0, 1), report.clone())]));
            let merged = CollectedReports::merge(responses.collect(), 9);
            let ages: Vec<_> = merged.processes(&instance(0)).reports().map(|report| report.age).collect();
            assert_eq!(ages, [winner.age]);
        }
    }
}

#[test]
fn a_merge_keeps_the_first_instances_and_names_the_missing_nodes() {
    let responses = vec![
        response(1, 7, vec![(process(0, 1), running(0)), (process(2, 1), running(0))]),
        (NodeId(2), None),
        response(3, 90, vec![(process(0, 2), running(0)), (process(1, 1), running(0))]),
    ];
    let merged = CollectedReports::merge(responses, 2);
    assert_eq!([0, 1, 2].map(|number| merged.processes(&instance(number)).reports().count()), [2, 1, 0]);
    assert_eq!(merged.uptime_min, seconds(7));
    assert_eq!(Vec::from_iter(merged.unreachable), [NodeId(2)]);
}

#[test]
fn only_a_crash_on_values_that_never_ran_keeps_counting() {
    let never_ran = Report { end: Some(End::Crash), ..aged(60, rejecting(None, "pool")) };
    assert!(never_ran.has_crashed());
    assert!(Report { applied: None, ..never_ran.clone() }.has_crashed());
    assert!(!Report { applied: on_version("published").applied, ..never_ran }.has_crashed());
}

#[test]
fn failed_requests_belong_to_old_values_only_if_the_process_had_no_others() {
    use crate::rollouts::course::Held;
    let report = |sequence: u64, seen: u64, applied: u64, failed: u64| {
        let revision = Some(LogId::new(1, applied));
        let applied = Some(Running { tag: applied.to_string(), revision, rollout: None, time: Duration::ZERO });
        let details = Details { requests: Requests { ok: 0, failed }, ..Details::default() };
        Report { sequence, seen: Some(seen.to_string()), applied, details, ..running(0) }
    };
    let blamed = |old: Report, new: Report| {
        let mut store = ReportStore::default();
        store.add(process(0, 1), old, rights(), at(0));
        store.add(process(0, 1), new, rights(), at(4));
        let (_, last) = store.select(&ReportQuery::all([shop()].into()), at(4)).remove(0);
        last.course.streak.expect("requests have failed").spell.held
    };
    let [old, new] = [7, 8].map(|index| Held::Running(LogId::new(1, index)));
    assert_eq!(blamed(report(1, 7, 7, 0), report(2, 8, 8, 20)), old);
    assert_eq!(blamed(report(1, 7, 7, 0), report(2, 8, 8, 2)), new);
    assert_eq!(blamed(report(1, 8, 7, 0), report(2, 8, 8, 20)), new);
    assert_eq!(blamed(report(1, 7, 7, 0), report(3, 8, 8, 20)), new);
}

fn arrival(key: ProcessKey, report: Report) -> Arrival {
    Arrival { key, report, rights: rights(), at: at(0) }
}

fn start_actor(world: &World) -> ReportHandle {
    let (reports, actor) = ReportHandle::new();
    world.host().spawn("reports", actor.run());
    reports
}

#[test]
fn a_snapshot_has_each_accepted_report_and_no_later_one() {
    let world = World::new();
    let reports = start_actor(&world);
    // These are more than fit into the queue and the inbox together.
    world.run(join_all((0..3_000).map(|number| reports.add(arrival(process(number, 1), numbered(1))))));
    let before = world.run(reports.snapshot());
    world.run(reports.add(arrival(process(0, 1), numbered(2))));
    world.run(reports.forget(process(1, 1)));
    let after = world.run(reports.snapshot());
    assert_eq!(sequences(&before, None, usize::MAX), [1; 3_000]);
    assert_eq!((sequences(&after, None, 1), sequences(&after, None, usize::MAX).len()), (vec![2], 2_999));
}

#[test]
fn the_successor_of_a_crashed_process_gets_no_overlay_although_that_report_is_still_queued() {
    let world = World::new();
    let reports = start_actor(&world);
    let rollout = first_stage().rollout;
    assert!(world.run(reports.give(process(0, 1), rollout)));
    world.run(reports.add(arrival(process(0, 1), ended(End::Crash))));
    assert!(!world.run(reports.give(process(0, 2), rollout)));
    assert!(world.run(reports.give(process(1, 1), rollout)));
}
