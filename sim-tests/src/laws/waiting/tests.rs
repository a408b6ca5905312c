use std::ops::Range;

use super::*;

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Node 1 leads three nodes, which apply entry 5 after ten seconds. Some cannot work at these times.
fn cluster(faulty: &[u64], during: Range<u64>) -> Abilities {
    let mut replicas = Replicas::default();
    for now in (0..=15_000).step_by(10) {
        for node in (1..=3).filter(|node| !faulty.contains(node) || !during.contains(&now)) {
            let applied = LogId::new(1, if now < 10_000 { 4 } else { 5 });
            let is_cut_off = node == 3 && now == 9_500;
            let leads = (node == 1).then(|| Leadership { term: 1, voters: [1, 2, 3].into() });
            replicas.observe(ms(now), node, Progress { applied, leads, is_cut_off, ..Progress::default() });
        }
    }
    Abilities { replicas, frame: ms(10), calm_from: Duration::MAX, ..Abilities::default() }
}

/// Whether a response to a request from the ninth second is late. `None` if the law cannot say.
fn is_late(abilities: &Abilities, node: u64, needs: &Needs, until: u64) -> Option<bool> {
    let wait = Wait { node, began: ms(9_000), since: ms(9_000), until: ms(until) };
    abilities.judge(wait, needs).map_or(Some(true), |kind| kind.map(|_| false))
}

fn entry(index: u64) -> Needs {
    Needs::default().with(LogId::new(1, index))
}

fn leader() -> Needs {
    Needs { leaders: vec![GroupId::MAIN], ..Needs::default() }
}

#[test]
fn a_response_is_late_only_after_the_node_had_its_entry_and_could_work() {
    let alone = cluster(&[1, 3], 0..20_000);
    assert_eq!(is_late(&alone, 2, &entry(5), 10_040), Some(false));
    assert_eq!(is_late(&alone, 2, &entry(5), 10_060), Some(true));
    assert_eq!(is_late(&alone, 2, &entry(6), 14_000), None);
    assert_eq!(is_late(&cluster(&[2], 10_100..10_900), 2, &entry(5), 10_940), Some(false));
}

#[test]
fn a_watch_of_all_namespaces_can_wait_for_other_nodes_once_its_replica_was_cut_off() {
    let (cluster, of_all) = (cluster(&[], 0..0), Needs { avoids_cut_off: true, ..entry(5) });
    assert_eq!([2, 3].map(|node| is_late(&cluster, node, &of_all, 10_060)), [Some(true), None]);
    assert_eq!(is_late(&cluster, 3, &entry(5), 10_060), Some(true));
}

#[test]
fn a_fault_of_a_minority_is_no_reason_to_wait_for_the_leader() {
    assert_eq!(is_late(&cluster(&[3], 0..20_000), 2, &leader(), 9_900), Some(false));
    assert_eq!(is_late(&cluster(&[3], 0..20_000), 2, &leader(), 10_100), Some(true));
    assert_eq!(is_late(&cluster(&[2, 3], 0..20_000), 1, &leader(), 14_000), None);
    assert_eq!(is_late(&cluster(&[1], 0..6_000), 2, &leader(), 14_000), None);

    let mut cut = cluster(&[], 0..0);
    cut.disturbed.begin(1, [[3].into(), [1].into()], true, ms(2_000));
    assert_eq!([2, 3].map(|node| is_late(&cut, node, &leader(), 14_000)), [Some(true), None]);
    cut.disturbed.end(1, ms(4_000));
    assert_eq!(is_late(&cut, 3, &leader(), 14_000), Some(true));
}

#[test]
fn a_request_to_all_members_may_wait_for_any_of_them() {
    let of_all = Needs { members: vec![1, 2, 3], ..leader() };
    assert_eq!(is_late(&cluster(&[], 0..0), 2, &of_all, 10_100), Some(true));
    assert_eq!(is_late(&cluster(&[3], 0..6_000), 2, &of_all, 10_100), None);
}

#[test]
fn a_leader_of_an_older_term_does_not_count() {
    let mut cluster = cluster(&[2], 0..20_000);
    for now in (0..=15_000).step_by(10) {
        let progress = Progress { applied: LogId::new(2, 9), ..Progress::default() };
        cluster.replicas.observe(ms(now), 2, progress);
    }
    assert_eq!([2, 3].map(|node| is_late(&cluster, node, &leader(), 14_000)), [None, Some(true)]);
}

#[test]
fn the_time_for_one_response_of_the_leader_depends_on_the_network() {
    let (cluster, once) = (cluster(&[], 0..0), Needs { asks_once: true, ..leader() });
    assert_eq!([9_250, 9_270].map(|at| is_late(&cluster, 2, &once, at)), [Some(false), Some(true)]);
}

#[test]
fn a_busy_disk_excuses_only_a_wait_for_the_leader() {
    let mut cluster = cluster(&[2], 0..20_000);
    for now in (0..=15_000).step_by(10) {
        let busy_for = ms(now.clamp(9_000, 9_200) - 9_000);
        cluster.replicas.observe(ms(now), 2, Progress { applied: LogId::new(1, 4), busy_for, ..Progress::default() });
    }
    let once = Needs { asks_once: true, ..leader() };
    assert_eq!([9_450, 9_470].map(|at| is_late(&cluster, 2, &once, at)), [Some(false), Some(true)]);
    assert_eq!(is_late(&cluster, 2, &entry(4), 9_060), Some(true));
}

#[test]
fn only_a_node_without_a_replica_has_more_time_for_each_question() {
    let (mut cluster, group) = (cluster(&[], 0..0), GroupId(1));
    for (now, node) in (0..=15_000).step_by(10).flat_map(|now| [(now, 1), (now, 2)]) {
        let applied = LogId::new(group.base_term().0 + 1, 4);
        let leads = (node == 1).then(|| Leadership { term: applied.term.0, voters: [1, 2].into() });
        cluster.replicas.observe(ms(now), node, Progress { applied, leads, ..Progress::default() });
    }
    // One is too early, and two travel at the same time.
    for (at, node) in [8_000, 9_100, 9_105, 9_500].into_iter().flat_map(|at| [(at, 2), (at, 3)]) {
        cluster.questions.sent(node, group, ms(at));
    }
    let needs = Needs { leaders: vec![group], ..Needs::default() };
    assert_eq!([10_040, 10_050].map(|at| is_late(&cluster, 3, &needs, at)), [Some(false), Some(true)]);
    assert_eq!(is_late(&cluster, 2, &needs, 10_010), Some(true));
}

#[test]
fn a_leader_needs_no_majority_to_answer_a_write_that_it_has_applied() {
    let write = Needs { proposed: Some(LogId::new(1, 5)), ..leader() }.with(LogId::new(1, 5));
    assert_eq!(is_late(&cluster(&[2, 3], 0..20_000), 1, &write, 10_060), Some(true));
    assert_eq!([10_900, 11_100].map(|at| is_late(&cluster(&[], 0..0), 2, &write, at)), [Some(false), Some(true)]);
}
