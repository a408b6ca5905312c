//! A program with the released types gets what version 0.4.0 gave it.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;

use super::convert::Convert;
use crate::api::State;
use crate::api::testing::{FakeState, World};
use crate::base::{Level, RequestId, WallTime};
use crate::model::{
    self as latest, Clearance, Condition, Fingerprint, IdempotencyKey, Key, MissingApprovals, Namespace, Once,
    Qualifier, Reach, ResourceOp, RolloutPlan, Settings, Stage, ValueType,
};
use crate::released::api::ApiHandle;
use crate::released::keys::{config, dedup};
use crate::released::model::*;
use crate::released::watch::Event;
use crate::watch::Filter;
use confman_storage::released::apply::model_view;

fn namespace(name: &str) -> Namespace {
    Namespace::parse(name).unwrap()
}

fn key() -> Key {
    Key::parse("size").unwrap()
}

fn set(name: &str, value: &str) -> Op {
    Op::Set { namespace: namespace(name), key: key(), content: Content::new(value, ValueType::String) }
}

fn erase(name: &str) -> Op {
    latest::Op::Erase { namespace: namespace(name), key: key() }.convert()
}

fn once(op: Op) -> Write {
    let once =
        Once { key: IdempotencyKey::parse("once").unwrap(), fingerprint: Fingerprint::of(&op, &Condition::default()) };
    Write { once: Some(Box::new(once)), ..op.into() }
}

fn bytes(value: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(value).unwrap()
}

/// Applies a write with the released and with the current types, which must agree in their bytes.
fn apply_both(state: &FakeState, write: impl Into<Write>) -> (Outcome, latest::Applied) {
    let write = write.into();
    assert_eq!(bytes(&write.op), bytes(&write.op.converted()));
    let before = state.view();
    let current = state.apply(write.converted(), "dev".to_owned(), RequestId::default());
    let command = Command { stamp: WallTime(0), actor: "dev".to_owned(), request_id: RequestId::default(), write };
    let Effects { revision, outcome, .. } = apply(&model_view(&before), state.applied().unwrap(), &command).unwrap();
    let released = Applied { revision, outcome };
    assert_eq!(bytes(&released), bytes(&current));
    assert_eq!(postcard::from_bytes::<latest::Applied>(&bytes(&released)).unwrap(), current);
    assert_eq!(released.converted(), current);
    (released.outcome, current)
}

/// `prod` inherits an entry from `base`, and needs two approvals.
fn state() -> FakeState {
    let state = FakeState::new();
    apply_both(&state, Op::RaiseLevel { level: Level::TEAMS, by: "0.4.0".to_owned() });
    apply_both(&state, set("base", "inherited"));
    let parents = Some(vec![namespace("base")]);
    apply_both(
        &state,
        Op::Settings(Box::new(Settings { namespace: namespace("prod"), description: None, owner: None, parents })),
    );
    for name in ["base", "prod"] {
        apply_both(&state, ResourceOp::set(name, Some(namespace(name)), &Policy { approvals: 2, ..Policy::default() }));
    }
    state
}

/// Proposes to override the inherited entry, with one stage.
fn proposal() -> Op {
    let ops =
        vec![TxnOp::Set { namespace: namespace("prod"), key: key(), content: Content::new("own", ValueType::String) }];
    let txn = Txn::new(Vec::new(), ops).unwrap();
    let review = Review::create(Draft { reason: "more".to_owned(), txn, publish_at: None, confirm_within: None });
    let plan = RolloutPlan { stages: vec![Stage { percent: 10, ..Stage::default() }], ..RolloutPlan::default() };
    latest::Op::from(latest::Review { qualifier: Some(Qualifier::Plan(Some(plan))), ..review.convert() }).convert()
}

#[test]
fn a_released_view_of_a_change_has_the_new_fields_in_its_lists() {
    assert!(matches!(proposal(), Op::Resource(op) if op.id.kind == 9));
    let (released, current) = apply_both(&state(), proposal());

    let latest::Outcome::Reviewed { change: current, .. } = current.outcome else { panic!("{current:?}") };
    assert_eq!(current.change.base, [None]);
    assert_eq!(current.change.comments, []);
    assert_eq!(current.inherited[0].as_ref().unwrap().content.value, "inherited");
    assert_eq!(current.missing_approvals, [MissingApprovals { namespace: namespace("prod"), count: 2 }]);
    assert_eq!(current.rollout.unwrap().plan.stages[0].percent, 10);

    let Outcome::Reviewed { change: released, .. } = released else { panic!("{released:?}") };
    assert_eq!(released.change.base[1].as_ref().unwrap().content.value, "inherited");
    assert_eq!(released.reach[1], Reach { count: 2, named: vec![namespace("prod")] });
    assert!(released.change.comments[0].text.contains(r#""percent":10"#));
}

#[test]
fn an_erasure_reaches_the_inherited_entry_in_a_receipt() {
    let state = state();
    apply_both(&state, once(proposal()));
    let clearance = Clearance { override_reason: Some("a leak".to_owned()), ..Clearance::default() };
    apply_both(&state, Write { clearance: Some(Box::new(clearance)), ..set("base", "new").into() });
    apply_both(&state, erase("base"));
    let (_, repeated) = apply_both(&state, once(proposal()));
    let latest::Outcome::Reviewed { change, .. } = repeated.outcome else { panic!("{repeated:?}") };
    assert!(change.inherited[0].as_ref().unwrap().content.is_erased());
}

#[test]
fn a_conflict_is_a_limit_of_zero() {
    let state = state();
    apply_both(&state, proposal());
    let (released, current) = apply_both(&state, erase("prod"));
    assert!(matches!(released, Outcome::Denied(denial) if matches!(*denial, Denial::TooMany { max: 0, .. })));
    let latest::Outcome::Denied(denial) = current.outcome else { panic!("{current:?}") };
    assert!(matches!(*denial, latest::Denial::ChangeConflict { .. }));
}

#[test]
fn an_erased_value_is_a_compacted_one_also_in_a_receipt() {
    let state = state();
    let (_, first) = apply_both(&state, set("test", "old"));
    apply_both(&state, set("test", "new"));
    apply_both(&state, erase("test"));
    let rollback = once(Op::Rollback { namespace: namespace("test"), key: key(), revision: first.revision });
    for _ in 0..2 {
        let (released, current) = apply_both(&state, rollback.clone());
        assert_eq!(released, Outcome::Compacted { oldest: current.revision });
        assert_eq!(current.outcome, latest::Outcome::Erased { refused_at: current.revision });
    }
    let receipt = model_view(&state.view()).receipt("dev", &rollback.once.unwrap().key).unwrap().unwrap();
    assert_eq!(dedup::decode(&dedup::encode(&receipt)), Ok(receipt));
}

#[test]
fn a_released_policy_ignores_the_later_fields_and_keeps_them() {
    let state = state();
    let required = Some(BTreeSet::from([key()]));
    let current = latest::Policy { required: required.clone(), ..latest::Policy::default() };
    apply_both(&state, ResourceOp::set("test", Some(namespace("test")), &current));
    let released = Policy { approvals: 1, ..Policy::default() };
    let op = ResourceOp::set("test", Some(namespace("test")), &released);
    assert_eq!(op.level(), Level::REVIEWS);
    let (Outcome::ResourceSet { record, .. }, _) = apply_both(&state, op) else { panic!("it was refused") };
    assert_eq!(record.body::<Policy>(), released);
    assert_eq!(record.body::<latest::Policy>().required, required);
    assert_eq!(Policies::above(&model_view(&state.view()), [&namespace("test/a")]).unwrap().approvals(), 1);
}

#[test]
fn the_store_returns_released_entries() {
    let state = state();
    let (Outcome::Set { entry: old, .. }, _) = apply_both(&state, set("test", "old")) else { panic!("not set") };
    let (Outcome::Set { entry: new, .. }, _) = apply_both(&state, set("test", "new")) else { panic!("not set") };
    let view = state.view();
    assert_eq!(view.entry(&new.namespace, &key()).unwrap().as_ref(), Some(&new));
    let states = view.history(&new.namespace, &key(), None, 9, 9999).unwrap().states;
    assert_eq!(states, [KeyState::Live(new.clone()), KeyState::Live(old.clone())]);
    assert_eq!(config::decode(namespace("test"), key(), &config::encode(&states[0])).as_ref(), Ok(&states[0]));
    let changed = view.changed_since(old.revision.index, &|_, _| true, 9999).unwrap();
    assert_eq!(changed.revisions[0].changes[0].entries(), [Some(&old), Some(&new)]);
}

#[test]
fn a_watcher_gets_the_released_change_of_a_secret() {
    let world = World::new();
    let node = world.node(1);
    let mut secret = set("test", "");
    secret.contents_mut().into_iter().for_each(|(.., content)| content.seal("encrypted".to_owned()));
    apply_both(&node.state, set("other", "plain"));
    let from = node.state.applied();
    apply_both(&node.state, secret);
    world.run(async {
        let filter = Filter::default();
        let mut watcher = ApiHandle::of(node.services.clone()).watch(from, filter.clone()).await.unwrap().value;
        let revision = watcher.next(node.host.clock.now().after(Duration::from_secs(1))).await.unwrap().unwrap();
        let Some((_, Event::Secret(change))) = revision.each(&filter).next() else { panic!("no secret") };
        assert_eq!(change.after.clone().live().unwrap().content.value, "encrypted");
    });
}
