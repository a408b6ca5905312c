use std::collections::BTreeMap;

use confman_consensus::peer::PeerError;
use confman_consensus::raft::MemberChange;
use confman_core::base::{GroupId, LogId};
use confman_core::model::{
    Content, Fingerprint, IdempotencyKey, Key, Keyring, Namespace, Once, Op, Outcome, ValueType,
};

use super::*;
use crate::secrets::{DataKeys, MasterKey, MasterKeys};
use crate::testing::{FakeNode, Scripted, World};

fn set() -> LeaderRequest<Write> {
    LeaderRequest {
        operation: Write::from(Op::Set {
            namespace: Namespace::parse("a").expect("a namespace"),
            key: Key::parse("k").expect("a key"),
            content: Content::new("v", ValueType::String),
        }),
        actor: "dev".to_owned(),
        request_id: RequestId::parse("r1").expect("a request id"),
        on_follower: OnFollower::Forward,
        trace: None,
    }
}

fn set_with_key() -> LeaderRequest<Write> {
    let mut request = set();
    let fingerprint = Fingerprint::of_request(&request.operation.op, &request.operation.condition);
    request.operation.once = Some(Box::new(Once { key: IdempotencyKey::parse("k").expect("a key"), fingerprint }));
    request
}

fn forceable() -> confman_consensus::raft::Forceable {
    confman_consensus::raft::Forceable { why: "no quorum".to_owned(), effect: "stops all writes".to_owned() }
}

#[test]
fn a_leader_counts_once_it_is_known_where_it_is() {
    let leader = NodeId(2);
    let mut status = RaftStatus { leader: Some(leader), term: Term(3), ..RaftStatus::default() };
    assert!(!names_another_leader(&status, None), "its address is not known: a writer would ask in a circle");
    status.members = Arc::new(BTreeMap::from([(leader, Member::default())]));
    assert!(names_another_leader(&status, None));
    assert!(!names_another_leader(&status, Some((Term(3), leader))), "it was tried");
    assert!(names_another_leader(&status, Some((Term(2), leader))), "it was elected again");
}

/// The result of one write, and its duration in milliseconds.
fn write(world: &World, node: &FakeNode, request: LeaderRequest<Write>) -> (Result<LogId, WriteError>, u128) {
    let api = node.api.clone();
    let before = world.elapsed();
    let result = world.run(async move { api.write(request).await });
    (result.map(|applied| applied.revision), (world.elapsed() - before).as_millis())
}

#[test]
fn the_leader_proposes_and_says_what_came_of_it() {
    let world = World::new();
    let node = world.node(1);
    assert_eq!(write(&world, &node, set()), (Ok(LogId::new(5, 1)), 0));
    for (from, to) in [
        (ProposeError::Overloaded, WriteError::Overloaded),
        (ProposeError::StorageFull { free_bytes: 1 }, WriteError::StorageFull { free_bytes: 1 }),
        (ProposeError::OutcomeUnknown, WriteError::OutcomeUnknown),
    ] {
        node.consensus.script([Scripted::Fail(from)]);
        assert_eq!(write(&world, &node, set()), (Err(to), 0));
    }
    node.consensus.script([Scripted::Hang]);
    assert_eq!(write(&world, &node, set()), (Err(WriteError::OutcomeUnknown), 5000));
}

#[test]
fn another_group_refuses_reads_below_the_oldest_served_level() {
    let node = World::new().replica(1, GroupId(1), 100, None);
    node.state.set_level(Level::EVIDENCE);
    assert!(matches!(node.api.readable(), Err(crate::replica::ReadError::NotCaughtUp { .. })));
    node.state.set_level(Level::OLDEST_SERVED);
    assert_eq!(node.api.readable(), Ok(()));
}

#[test]
fn a_leader_below_the_oldest_served_level_only_raises_it() {
    let world = World::new();
    let node = world.node(1);
    node.state.set_level(Level::EVIDENCE);
    assert_eq!(write(&world, &node, set()).0, Err(WriteError::NoLeader));
    let raise = set().map(|_| Write::from(Op::RaiseLevel { level: Level::OLDEST_SERVED, by: "0.6.0".to_owned() }));
    assert_eq!(write(&world, &node, raise).0, Ok(LogId::new(5, 1)));
    assert_eq!(write(&world, &node, set()).0, Ok(LogId::new(5, 2)));
}

#[test]
fn what_was_not_proposed_is_tried_again() {
    let world = World::new();
    let node = world.node(1);
    node.consensus.script([Scripted::Fail(ProposeError::NotLeader), Scripted::Fail(ProposeError::NotLeader)]);
    assert_eq!(write(&world, &node, set()), (Ok(LogId::new(5, 1)), 60));
}

#[test]
fn a_write_waits_a_while_for_a_leader_and_then_says_that_there_is_none() {
    let world = World::new();
    let node = world.node(2);
    node.consensus.change(|status| status.leader = None);
    assert_eq!(write(&world, &node, set()), (Err(WriteError::NoLeader), 1500));

    let api = node.api.clone();
    let consensus = node.consensus.clone();
    let clock = node.host.clone();
    node.host.spawn("election", async move {
        clock.sleep(Duration::from_millis(700)).await;
        consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
    });
    let result = world.run(async move { api.write(set()).await });
    assert!(result.is_ok(), "{result:?}");
}

#[test]
fn a_follower_redirects_or_forwards_and_answers_after_its_own_apply() {
    let world = World::new();
    let leader = world.node(1);
    let follower = world.node(2);
    follower.peers.connect(1, &leader);
    let redirect = LeaderRequest { on_follower: OnFollower::Redirect, ..set() };
    let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
    assert_eq!(write(&world, &follower, redirect), (Err(not_leader), 0));
    assert_eq!(leader.state.applied(), Some(LogId::new(5, 0)), "a redirect does nothing");

    let state = follower.state.clone();
    let clock = follower.host.clone();
    follower.host.spawn("replication", async move {
        clock.sleep(Duration::from_millis(30)).await;
        let LeaderRequest { operation, actor, request_id, .. } = set();
        state.apply(operation, actor, request_id);
    });
    assert_eq!(write(&world, &follower, set()), (Ok(LogId::new(5, 1)), 30));
    assert_eq!(leader.state.applied(), Some(LogId::new(5, 1)));

    // The leader executes the second write, but this node never applies it.
    assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 5000));
}

#[test]
fn a_forward_that_may_have_arrived_is_unknown_and_one_that_did_not_is_tried_again() {
    let world = World::new();
    let leader = world.node(1);
    let follower = world.node(2);
    follower.peers.connect(1, &leader);
    follower.peers.answer(1, Err(PeerError::Broken("broken".to_owned())));
    assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 0));
    follower.peers.answer(1, Ok(bytes::Bytes::from_static(b"\x63garbage")));
    assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 0));
    follower.peers.hang(1);
    assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 5000));
    follower.peers.answer(1, Err(PeerError::Unreachable("refused".to_owned())));
    assert_eq!(write(&world, &follower, set()), (Err(WriteError::NoLeader), 1500));

    let peers = follower.peers.clone();
    let state = follower.state.clone();
    let clock = follower.host.clone();
    follower.host.spawn("repair", async move {
        let LeaderRequest { operation, actor, request_id, .. } = set();
        state.apply(operation, actor, request_id);
        clock.sleep(Duration::from_millis(100)).await;
        peers.heal(1);
    });
    assert_eq!(write(&world, &follower, set()), (Ok(LogId::new(5, 1)), 140));
}

#[test]
fn the_leaders_errors_come_back_through_a_forward() {
    let world = World::new();
    let leader = world.node(1);
    let follower = world.node(2);
    follower.peers.connect(1, &leader);
    for (from, to) in [
        (ProposeError::Overloaded, WriteError::Overloaded),
        (ProposeError::StorageFull { free_bytes: 1 }, WriteError::StorageFull { free_bytes: 1 }),
        (ProposeError::OutcomeUnknown, WriteError::OutcomeUnknown),
    ] {
        leader.consensus.script([Scripted::Fail(from)]);
        assert_eq!(write(&world, &follower, set()), (Err(to), 0));
    }
    follower.peers.answer(1, Ok(forward::encode(&ForwardReply::Refused("newer".to_owned()))));
    let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
    assert_eq!(write(&world, &follower, set()), (Err(not_leader), 0));
}

#[test]
fn a_forwarded_write_goes_no_further() {
    let world = World::new();
    let second = world.node(2);
    let third = world.node(3);
    // Each of them believes that another node leads.
    second.consensus.change(|status| status.leader = Some(NodeId(3)));
    second.peers.connect(3, &third);
    third.peers.connect(1, &second);
    assert_eq!(write(&world, &second, set()), (Err(WriteError::NoLeader), 1500));
    let refused = world.run(async move { second.api.handle_forward(bytes::Bytes::from_static(b"\x02x")).await });
    assert!(matches!(forward::decode(&refused), Ok(ForwardReply::Refused(_))));
}

#[test]
fn no_more_than_the_bound_are_held_and_a_stop_lets_them_end() {
    let world = World::new();
    let node = world.node_with(1, 2);
    node.consensus.script([Scripted::Hang, Scripted::Hang]);
    let a = node.api.clone();
    let b = node.api.clone();
    let c = node.api.clone();
    let d = node.api.clone();
    let held = async move { futures_util::future::join(a.write(set()), b.write(set())).await };
    let third = async move {
        let refused = c.write(set()).await;
        let stop = d.stop();
        let late = d.write(set());
        (refused, futures_util::future::join(stop, late).await.1)
    };
    let ((first, second), (third, late)) = world.run(futures_util::future::join(held, third));
    assert_eq!(first, Err(WriteError::OutcomeUnknown));
    assert_eq!(second, Err(WriteError::OutcomeUnknown));
    assert_eq!(third, Err(WriteError::Overloaded));
    assert_eq!(late, Err(WriteError::Stopping));
    assert_eq!(write(&world, &node, set()), (Err(WriteError::Stopping), 0));
}

#[test]
fn absent_is_an_outcome_and_not_an_error() {
    let world = World::new();
    let node = world.node(1);
    let namespace = Namespace::parse("a").expect("a namespace");
    let key = Key::parse("k").expect("a key");
    let request = LeaderRequest { operation: Op::Delete { namespace, key }.into(), ..set() };
    let api = node.api.clone();
    let applied = world.run(async move { api.write(request).await }).expect("applied");
    assert_eq!(applied.outcome, Outcome::Absent);
}

fn remove(node: u64) -> LeaderRequest<MembershipRequest> {
    set().map(|_| MembershipRequest { change: MemberChange::Remove { node: NodeId(node) }, force: false })
}

/// The result of a membership change, and its duration in milliseconds.
fn change(
    world: &World,
    node: &FakeNode,
    request: LeaderRequest<MembershipRequest>,
) -> (Result<Changed, WriteError>, u128) {
    let api = node.api.clone();
    let before = world.elapsed();
    let result = world.run(async move { api.change_members(request).await });
    (result, (world.elapsed() - before).as_millis())
}

#[test]
fn a_change_of_members_goes_where_writes_go() {
    let world = World::new();
    let leader = world.node(1);
    let follower = world.node(2);
    follower.peers.connect(1, &leader);
    let at = leader.state.applied();
    assert_eq!(change(&world, &follower, remove(3)), (Ok(Changed { at, pending: false }), 0));
    assert_eq!(leader.consensus.changes.lock().unwrap()[0], remove(3).operation);
    let redirect = LeaderRequest { on_follower: OnFollower::Redirect, ..remove(3) };
    let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
    assert_eq!(change(&world, &follower, redirect), (Err(not_leader), 0));
    for (from, to) in [
        (ChangeError::Forceable(forceable()), WriteError::Forceable(forceable())),
        (ChangeError::Conflict("no".to_owned()), WriteError::Conflict("no".to_owned())),
        (ChangeError::NoSuchMember(NodeId(3)), WriteError::NoSuchMember(NodeId(3))),
        (ChangeError::OutcomeUnknown, WriteError::OutcomeUnknown),
    ] {
        leader.consensus.script_changes([Err(from)]);
        assert_eq!(change(&world, &follower, remove(3)), (Err(to), 0));
    }
    // This node never applies the change, because it may be the removed node.
    let changed = Changed { at: Some(LogId::new(5, 9)), pending: false };
    leader.consensus.script_changes([Ok(changed)]);
    assert_eq!(change(&world, &follower, remove(2)), (Ok(changed), 1000));
}

#[test]
fn a_change_that_a_leader_hands_over_is_taken_to_the_next() {
    let world = World::new();
    let first = world.node(1);
    let second = world.node(2);
    first.peers.connect(2, &second);
    second.consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
    first.consensus.script_changes((0..10).map(|_| Err(ChangeError::NotLeader)));
    let consensus = first.consensus.clone();
    let clock = first.host.clone();
    first.host.spawn("election", async move {
        clock.sleep(Duration::from_millis(300)).await;
        consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
    });
    assert!(change(&world, &first, remove(1)).0.is_ok());
    assert_eq!(second.consensus.changes.lock().unwrap().len(), 1);

    // No leader finishes the change. The first leader may have begun it.
    second.consensus.script_changes((0..100).map(|_| Err(ChangeError::NotLeader)));
    first.peers.answer(2, Err(PeerError::Unreachable("refused".to_owned())));
    assert_eq!(change(&world, &first, remove(1)), (Err(WriteError::NoLeader), 1500));
    first.peers.heal(2);
    assert_eq!(change(&world, &first, remove(1)).0, Err(WriteError::OutcomeUnknown));
}

#[test]
fn the_repeat_of_a_write_to_a_secret_is_no_mismatch_on_a_leader_without_the_keyring() {
    let world = World::new();
    let master = MasterKey::new([1; 32]);
    let main = world.node(1);
    let node = world.replica(1, GroupId(1), 100, Some(&main.state));
    let apply = |to: &FakeNode, write: Write| to.state.apply(write, set().actor, set().request_id).revision;
    let vault = node.api.vault();
    vault.set_master_keys(MasterKeys::parse(&master.line()).expect("a key"));
    let keys = vault.with_rng(DataKeys::new);
    let mut sealed = set_with_key().operation;
    vault.seal_write(&keys, &mut sealed, |_| true).expect("it is small");
    let first = apply(&node, sealed);
    assert_eq!(write(&world, &node, set_with_key()).0, Err(WriteError::Overloaded));

    apply(&main, Op::set_resource(Keyring::NAME, None, &vault.with_rng(|rng| keys.wrap(&master, rng))).into());
    assert_eq!(write(&world, &node, set_with_key()).0, Ok(first));
}

#[test]
fn a_forward_ends_with_its_leader_and_is_repeated_only_with_an_idempotency_key() {
    let with_key = set_with_key();
    let unknown = Err(WriteError::OutcomeUnknown);
    let refusal = || vec![Scripted::Fail(ProposeError::Overloaded)];
    for (request, script, expected) in [
        (set(), Vec::new(), unknown.clone()),
        (with_key.clone(), Vec::new(), Ok(LogId::new(5, 1))),
        // The first attempt may still have been executed.
        (with_key, refusal(), unknown),
    ] {
        let world = World::new();
        let node = world.node(2);
        node.peers.hang(1);
        node.consensus.script(script);
        let consensus = node.consensus.clone();
        let host = node.host.clone();
        node.host.spawn("election", async move {
            host.sleep(Duration::from_millis(490)).await;
            consensus.change(|status| (status.leader, status.term) = (Some(NodeId(2)), Term(6)));
        });
        assert_eq!(write(&world, &node, request), (expected, 700));
    }
}
