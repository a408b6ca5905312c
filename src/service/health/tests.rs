//! Reports, and the alarms that compare them.

use bytes::Bytes;
use confman_consensus::peer::PeerError;
use confman_consensus::raft::RaftRole;
use confman_core::base::{AlarmName, GroupId, LogId, NodeId, Term, WallTime};
use confman_core::config::Unencrypted;

use super::actor::COMPARE_EVERY;
use super::mismatches::{key_sets_that_differ, state_mismatches};
use super::report::NodeConditions;
use super::*;
use crate::replica::GroupReport;
use crate::replica::write::forward;
use crate::testing::{World, member};

fn report(applied: Option<LogId>, state_hash: u128, key_set: u64) -> NodeReport {
    let group = GroupReport {
        group: GroupId::MAIN,
        role: RaftRole::Follower,
        term: Term(5),
        leader: Some(NodeId(1)),
        last_log: applied.map(|applied| applied.index),
        committed: applied,
        applied,
        snapshot: None,
        purged: None,
        state_hash,
        alarm: None,
        caught_up: true,
    };
    let history = HistoryLimits::default();
    NodeReport {
        version: "0.1.0".to_owned(),
        key_set,
        clock: WallTime(0),
        history,
        groups: vec![group],
        reads: Reads::default(),
        unencrypted: Unencrypted::default(),
    }
}

/// The response of a healthy node.
fn response_with(report: &NodeReport) -> Bytes {
    let conditions = NodeConditions::default();
    forward::encode(&(report, &conditions, &conditions.alarms))
}

fn view(node: u64, report: Result<NodeReport, String>) -> MemberView {
    MemberView { node: NodeId(node), member: member(node), voter: true, report: report.map_err(Into::into) }
}

/// The previous and the next release must use the same encoding.
#[test]
fn a_report_keeps_its_bytes() {
    let mut report = report(Some(LogId::new(2, 7)), 9, 3);
    let roles = [RaftRole::Leader, RaftRole::Follower, RaftRole::Candidate, RaftRole::Learner];
    let group = report.groups.remove(0);
    report.groups = roles.map(|role| GroupReport { role, ..group.clone() }).into();
    expect_test::expect!["0405302e312e30030000000400000501010107010207010207000009000100010501010107010207010207000009000100020501010107010207010207000009000100030501010107010207010207000009000101000000"].assert_eq(&hex::encode(forward::encode(&report)));
}

#[test]
fn states_are_compared_at_equal_applied_ids_only() {
    let at = Some(LogId::new(5, 42));
    let alike = [view(1, Ok(report(at, 7, 0))), view(2, Ok(report(at, 7, 0)))];
    assert!(state_mismatches(&alike).is_empty());
    let later = [view(1, Ok(report(at, 7, 0))), view(2, Ok(report(Some(LogId::new(5, 43)), 8, 0)))];
    assert!(state_mismatches(&later).is_empty());
    let empty = [view(1, Ok(report(None, 7, 0))), view(2, Ok(report(None, 8, 0)))];
    assert!(state_mismatches(&empty).is_empty());
    let differ = [view(1, Ok(report(at, 7, 0))), view(2, Err("down".to_owned())), view(3, Ok(report(at, 8, 0)))];
    let found = state_mismatches(&differ);
    let alarm = found.values().next().expect("nodes 1 and 3 differ");
    assert_eq!((found.len(), &alarm.nodes), (1, &vec![NodeId(1), NodeId(3)]));
    assert!(alarm.detail.contains("5:42"), "{}", alarm.detail);
}

#[test]
fn different_key_sets_are_noticed_among_those_who_answer() {
    let alike = [view(1, Ok(report(None, 0, 3))), view(2, Err("down".to_owned()))];
    assert_eq!(key_sets_that_differ(&alike), None);
    let differ = [view(1, Ok(report(None, 0, 4))), view(2, Ok(report(None, 0, 3)))];
    let alarm = key_sets_that_differ(&differ).expect("an alarm");
    assert_eq!(alarm.nodes, vec![NodeId(1), NodeId(2)]);
    let one_differs = [(1, 4), (2, 3), (3, 4)].map(|(node, key_set)| view(node, Ok(report(None, 0, key_set))));
    assert_eq!(key_sets_that_differ(&one_differs).expect("an alarm").nodes, [NodeId(2)]);
}

#[test]
fn a_leader_compares_states_unasked() {
    let world = World::new();
    let node = world.node(1);
    node.consensus.change(|status| status.role = RaftRole::Leader);
    node.state.set_hash(7);
    node.peers.answer(2, Ok(response_with(&report(node.state.applied(), 8, 0))));
    world.run(node.host.sleep(COMPARE_EVERY.get() * 2));
    assert_eq!(node.services.health.view().mismatches.len(), 1);
    assert!(node.services.health.view().comparison.alarms.iter().any(|alarm| alarm.nodes == [NodeId(1), NodeId(2)]));

    node.consensus.change(|status| status.role = RaftRole::Follower);
    world.run(node.host.sleep(COMPARE_EVERY.get() * 2));
    assert_eq!(node.services.health.view().mismatches.len(), 1);
    assert_eq!(node.services.health.view().comparison.alarms, []);
}

#[test]
fn overdue_changes_count_while_their_group_is_on_this_node() {
    let world = World::new();
    let node = world.node(1);
    let health = &node.services.health;
    let overdue = |id: &str| Overdue::from([(id.to_owned(), Obstacle::FullDisk)]);
    world.run(async {
        health.report_timers(GroupId::MAIN, TimerStatus { overdue: overdue("timer"), ..TimerStatus::default() }).await;
        health.report_rollouts(GroupId::MAIN, overdue("rollout")).await;
        health.report_rollouts(GroupId(1), overdue("elsewhere")).await;
        node.host.sleep(OVERDUE_AFTER.get()).await;
    });
    let conditions = health.conditions();
    assert_eq!(conditions.timers.overdue, ["rollout".to_owned(), "timer".to_owned()].into());
    assert!(conditions.has_any(&[AlarmName::ChangeOverdue]));

    world.run(async {
        health.report_timers(GroupId::MAIN, TimerStatus::default()).await;
        health.report_rollouts(GroupId::MAIN, Overdue::new()).await;
        node.host.sleep(OVERDUE_AFTER.get()).await;
    });
    assert_eq!(health.conditions(), NodeConditions::default());
}

#[test]
fn a_silent_member_is_named_and_an_alarm_stays() {
    let world = World::new();
    let node = world.node(1);
    node.state.set_hash(7);
    let mut theirs = report(node.state.applied(), 8, 0);
    theirs.clock = node.api.shared.host.clock.wall();
    node.peers.answer(2, Ok(response_with(&theirs)));
    node.peers.hang(3);
    let seen = world.run(node.services.health.cluster());
    assert_eq!(seen.members.len(), 3);
    assert_eq!(seen.members[2].report, Err("no answer within 500 ms".to_owned().into()));
    assert_eq!(seen.alarms.len(), 1);
    world.run(node.host.sleep(OVERDUE_AFTER.get()));

    theirs.groups[0].state_hash = 7;
    node.peers.answer(2, Ok(response_with(&theirs)));
    node.peers.answer(3, Err(PeerError::Unreachable("refused".to_owned())));
    let seen = world.run(node.services.health.cluster());
    assert_eq!(seen.alarms.len(), 1, "it stays until someone looked");
    assert_eq!(seen.members[2].report.as_ref().unwrap_err().to_string(), "the peer cannot be reached: refused");
}
