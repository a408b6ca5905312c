use std::collections::BTreeSet;

use super::*;

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Node 1 leads three nodes that have applied entry 4. `change` gets the second and the sample of each time.
fn cluster(change: impl Fn(u64, &mut Sample)) -> Circumstances {
    let all = BTreeSet::from([1, 2, 3]);
    let mut run = Circumstances::default();
    for second in 0..30 {
        let mut sample = Sample::default();
        for &node in &all {
            sample.nodes.push(NodeState { node, ..NodeState::default() });
            sample.replicas.push(ReplicaState {
                node,
                group: GroupId::MAIN,
                is_in_service: true,
                term: 2,
                leader: Some(1),
                applied: 4,
                applied_term: 2,
                members: Some(Members { voters: all.clone(), all: all.clone() }),
            });
        }
        change(second, &mut sample);
        run.samples.add(Duration::from_secs(second), sample);
    }
    run
}

fn healthy() -> Circumstances {
    cluster(|_, _| {})
}

/// The link between node 2 and the leader is cut until this time.
fn cut_until(end_ms: u64) -> Circumstances {
    let mut run = healthy();
    run.disturbed.begin(1, [[1].into(), [2].into()], true, ms(1_000));
    run.disturbed.end(1, ms(end_ms));
    run
}

/// Node 3 leads until this second.
fn elected_at(election: u64) -> Circumstances {
    cluster(|second, sample| {
        for replica in sample.replicas.iter_mut().filter(|_| second < election) {
            replica.term = 1;
            replica.leader = Some(3);
        }
    })
}

/// A write that node 2 refuses at once, after twenty seconds.
fn write(status: u16, slug: &str) -> Failure {
    let at = ms(20_000);
    let limits = Failure { timeout: ms(300), room: 48, ..Failure::default() };
    Failure { node: 2, began: at, ended: at, is_write: true, status, slug: slug.to_owned(), ..limits }
}

fn leader() -> Demand {
    Demand { leaders: [GroupId::MAIN].into(), ..Demand::default() }
}

/// `None` if the law cannot say.
fn has_cause(run: &Circumstances, failure: &Failure, demand: &Demand) -> Option<bool> {
    match run.judge(failure, demand) {
        Finding::Cause(_) => Some(true),
        Finding::Undecided => None,
        Finding::Groundless(_) => Some(false),
    }
}

#[test]
fn a_write_fails_only_near_a_fault_or_an_election() {
    for failure in [write(503, "no-leader"), write(503, "overloaded"), write(504, "outcome-unknown")] {
        let judged = |run| has_cause(&run, &failure, &leader());
        assert_eq!(judged(healthy()), Some(false));
        assert_eq!([19_000, 12_000, 2_000].map(cut_until).map(judged), [Some(true), None, Some(false)]);
        assert_eq!([20, 15].map(elected_at).map(judged), [Some(true), Some(false)]);
    }
}

#[test]
fn neither_the_word_of_the_node_nor_a_fault_of_a_minority_is_a_cause() {
    let judged = |run, node| has_cause(&run, &Failure { node, ..write(503, "no-leader") }, &leader());
    assert_eq!(judged(cluster(|_, it| it.replicas[1].leader = None), 2), Some(false));
    assert_eq!(judged(cluster(|_, it| it.nodes[2].has_fault = true), 2), Some(false));
    assert_eq!(judged(cluster(|_, it| it.nodes[0].has_fault = true), 2), Some(true));
    assert_eq!(judged(cluster(|_, it| it.nodes.truncate(1)), 1), Some(true));
}

#[test]
fn a_node_that_is_cut_off_refuses_a_read_only_after_a_wait_for_its_version() {
    let judged = |index, took_ms: u64| {
        let read = Failure { is_write: false, ended: ms(20_000 + took_ms), ..write(503, "version-not-reached") };
        has_cause(&cut_until(30_000), &read, &Demand { entries: [(GroupId::MAIN, index)].into(), ..Demand::default() })
    };
    assert_eq!([judged(5, 300), judged(5, 100), judged(4, 0)], [Some(true), Some(false), Some(false)]);
}

#[test]
fn only_a_follower_redirects_and_only_to_a_leader() {
    let is_allowed = |run, node, target| {
        has_cause(&run, &Failure { node, target: Some(target), ..write(307, "not-leader") }, &leader()).unwrap()
    };
    assert!(is_allowed(healthy(), 2, 1));
    assert!(is_allowed(elected_at(19), 2, 3));
    assert!(!is_allowed(elected_at(19), 1, 3));
    assert!(!is_allowed(elected_at(5), 2, 3));
    assert!(!is_allowed(cut_until(30_000), 2, 3));
}

#[test]
fn a_lack_of_room_or_space_must_be_real() {
    let crowded = |rivals| has_cause(&healthy(), &write(503, "overloaded"), &Demand { rivals, ..leader() });
    assert_eq!([64, 5].map(crowded), [Some(true), Some(false)]);
    let full = |position: usize, until| {
        let run = cluster(|second, it| it.nodes[position].lacks_space = second < until);
        has_cause(&run, &write(507, "storage-full"), &leader())
    };
    assert_eq!([full(0, 30), full(0, 5), full(1, 30)], [Some(true), Some(false), Some(false)]);
    let full_followers = cluster(|_, it| it.nodes[1..].iter_mut().for_each(|node| node.lacks_space = true));
    assert_eq!(has_cause(&full_followers, &write(507, "storage-full"), &leader()), Some(true));
}

#[test]
fn members_are_reachable_only_without_faults_and_elections() {
    let runs = [healthy(), cut_until(19_000), elected_at(20)];
    assert_eq!(runs.map(|run| run.reachable(ms(20_000)..ms(21_000)).len()), [3, 0, 0]);
}

#[test]
fn an_election_does_not_explain_every_slug() {
    let demand = Demand { entries: [(GroupId::MAIN, 0)].into(), ..leader() };
    let judged = |failure: Failure| has_cause(&elected_at(20), &failure, &demand);
    assert_eq!(judged(write(503, "not-a-member")), Some(false));
    assert_eq!(judged(write(503, "version-not-reached")), Some(false));
    assert_eq!(judged(Failure { ended: ms(20_300), ..write(503, "version-not-reached") }), Some(true));
    for is_stopping in [false, true] {
        assert_eq!(judged(Failure { is_stopping, blames_stop: true, ..write(503, "overloaded") }), Some(is_stopping));
    }
    let poll = Demand { is_read: true, ..leader() };
    assert_eq!(has_cause(&elected_at(20), &write(504, "outcome-unknown"), &poll), Some(false));
}

#[test]
fn a_node_with_a_fault_blames_only_what_a_read_needs() {
    let run = cluster(|_, it| it.nodes[1].has_fault = true);
    let judged = |slug: &str, index| {
        let demand = Demand { entries: [(GroupId::MAIN, index)].into(), ..Demand::default() };
        has_cause(&run, &Failure { is_write: false, ..write(503, slug) }, &demand)
    };
    assert_eq!(judged("overloaded", 4), Some(true));
    assert_eq!(judged("no-leader", 4), Some(false));
    assert_eq!(judged("version-not-reached", 4), Some(false));
    assert_eq!(judged("version-not-reached", 5), Some(true));
}

#[test]
fn a_verification_is_refused_only_during_another_one_on_its_node() {
    let failure = Failure { is_write: false, is_verification: true, ..write(503, "overloaded") };
    let judged = |node, end_ms| {
        let run = Circumstances { verifications: vec![(node, ms(19_000)..ms(end_ms))], ..healthy() };
        has_cause(&run, &failure, &leader())
    };
    assert_eq!([judged(2, 21_000), judged(3, 21_000), judged(2, 19_500)], [Some(true), Some(false), Some(false)]);
}
