//! Many services with policies on one base.

use std::collections::BTreeSet;

use confman_core::base::Level;
use confman_core::host::fake::{CountingView, Reads};
use confman_core::model::{
    self, DescendantRules, Grant, Grants, Outcome, Policy, ResourceKind, Role, Rule, Settings, View,
};
use proptest::prelude::*;

use super::*;

fn raise(level: Level) -> Op {
    Op::RaiseLevel { level, by: "test".to_owned() }
}

fn parents(child: &str, parents: &[&str]) -> Op {
    let parents = Some(parents.iter().map(|parent| namespace(parent)).collect());
    Op::Settings(Settings { namespace: namespace(child), description: None, owner: None, parents }.into())
}

fn policy(prefix: &str, patterns: &[&str]) -> Op {
    let schemas = patterns.iter().map(|pattern| ((*pattern).to_owned(), "true".to_owned())).collect();
    Op::set_resource(prefix, Some(namespace(prefix)), &Policy { schemas, ..Policy::default() })
}

async fn run(host: &FakeHost, ops: Vec<Op>, batch: usize) -> (ApplyHandle, Vec<Applied>) {
    let mut entries = log("");
    for (index, op) in (1..).zip(ops) {
        entries.push(ApplyEntry { id: LogId::new(1, index), payload: command(op, index) });
    }
    let apply = start(host).await;
    let outcomes = apply_all(&apply, &entries, batch).await;
    (apply, outcomes)
}

/// What some operations read, and how many bytes of resources they write.
async fn costs(services: usize) -> Vec<(Reads, usize)> {
    let mut ops = vec![raise(Level::EVIDENCE), parents("base", &[]), parents("env", &["base"])];
    for n in 0..services {
        let service = format!("prod/s{n:02}");
        ops.extend([parents(&service, &["env"]), policy(&service, &[&format!("s{n:02}.port"), "log.level"])]);
    }
    ops.push(raise(Level::REPAIRS));
    let host = fake::host();
    let counting = CountingView::new(run(&host, ops, 100).await.0.view().stored());
    let view = StateView::open(GROUP, "test", counting.clone()).unwrap();
    counting.take();
    let content = Content::new("1", ValueType::String);
    let measured = [
        policy("prod/s03", &["s03.host", "log.level"]),
        parents("prod/s03/eu", &["env"]),
        Op::Set { namespace: namespace("base"), key: key("s03.port"), content },
    ];
    let mut costs = Vec::new();
    for op in measured {
        let ApplyPayload::Command(command) = command(op, 1000) else { unreachable!() };
        let effects = model::apply(&model_view(&view), LogId::new(1, 1000), &command).unwrap();
        assert!(!matches!(effects.outcome, Outcome::Denied(_)), "{:?}", effects.outcome);
        let bytes = |change| if let model::Change::Resource(record) = change { record.body.len() } else { 0 };
        costs.push((counting.take(), effects.changes.into_iter().map(bytes).sum()));
    }
    let grants = Grants::try_from(vec![Grant { prefix: Some(namespace("prod/s03")), role: Role::Reader }]).unwrap();
    assert_eq!(view.namespaces(("", &grants), None, 10, usize::MAX, None).unwrap().namespaces.len(), 1);
    costs.push((counting.take(), 0));
    costs
}

#[tokio::test]
async fn work_for_one_service_does_not_depend_on_the_number_of_services() {
    assert_eq!(costs(5).await, costs(50).await);
}

#[tokio::test]
async fn a_list_of_namespaces_has_each_one_of_overlapping_grants_once() {
    let all = ["a", "a-b", "a-b/c", "a/b", "b", "c", "c/d"];
    let host = fake::host();
    let ops = [raise(Level::REPAIRS)].into_iter().chain(all.map(|name| parents(name, &[]))).collect();
    let view = run(&host, ops, 100).await.0.view();
    let grants = ["a", "a-b/c", "c/d"].map(|prefix| Grant { prefix: Some(namespace(prefix)), role: Role::Reader });
    let grants = Grants::try_from(grants.to_vec()).unwrap();
    let list = |prefix, after: Option<&str>| {
        let page = view.namespaces((prefix, &grants), after.map(namespace).as_ref(), 10, usize::MAX, None).unwrap();
        Vec::from_iter(page.namespaces.into_iter().map(|state| state.path.to_string()))
    };
    assert_eq!(list("", None), ["a", "a-b/c", "a/b", "c/d"]);
    assert_eq!(list("", Some("a-b/c")), ["a/b", "c/d"]);
    assert_eq!(list("a-", None), ["a-b/c"]);
}

const NAMES: [&str; 6] = ["a", "a/x", "a/y", "b", "b/x", "c"];

fn any_op() -> impl Strategy<Value = Op> {
    let name = || proptest::sample::select(&NAMES[..]);
    let some = |all: &'static [&'static str]| proptest::sample::subsequence(all, 0..=2);
    prop_oneof![
        3 => (name(), some(&NAMES)).prop_map(|(child, all)| parents(child, &all)),
        2 => (name(), some(&["k", "l", "k*"])).prop_map(|(prefix, patterns)| policy(prefix, &patterns)),
        1 => name().prop_map(Op::delete_resource::<Policy>),
    ]
}

/// The outcomes, and the rules of each namespace, if an operation is inserted.
async fn rules_with(inserted: Op, at: usize, ops: &[Op], batch: usize) -> (Vec<Applied>, Vec<DescendantRules>) {
    let mut all = vec![raise(Level::EVIDENCE)];
    all.extend(NAMES.map(|name| parents(name, &[])));
    all.extend(ops[..at].iter().cloned().chain([inserted]).chain(ops[at..].iter().cloned()));
    let host = fake::host();
    let (apply, outcomes) = run(&host, all, batch).await;
    let view = apply.view();
    let state = model_view(&view);
    let mut homes = BTreeSet::new();
    for kind in ResourceKind::all().filter(|kind| kind.scope == model::Scope::Home) {
        homes.extend(state.resources(kind.byte, usize::MAX).unwrap().into_iter().filter_map(|record| record.id.home));
    }
    let rules = NAMES.map(namespace).map(|name| {
        let rules = DescendantRules::of(&state, &name).unwrap();
        assert_eq!(homes.contains(&name), rules != DescendantRules::default(), "the rows of {name}");
        let for_key = DescendantRules::for_keys(&state, &name, [&key("k")]).unwrap().unwrap_or_default().0;
        let matches = |rule: &&Rule| matches!(rule, Rule::Schema { pattern, .. } if pattern != "l");
        assert!(rules.binding.keys().filter(matches).eq(for_key.binding.keys().filter(matches)));
        rules
    });
    (outcomes, rules.to_vec())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]
    #[test]
    fn the_rules_of_descendants_are_the_same_at_the_levels_5_and_6(
        ops in proptest::collection::vec(any_op(), 1..30),
        raised_at: proptest::sample::Index,
        batch in 1..40usize,
    ) {
        let at = raised_at.index(ops.len());
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
            let expected = rules_with(Op::Tick, at, &ops, batch).await;
            assert_eq!(rules_with(raise(Level::REPAIRS), at, &ops, batch).await, expected);
        });
    }
}
