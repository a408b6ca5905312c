//! Warnings, rights and transactions, case by case.

use confman_core::wire::{PlanEdit, Quota};

use super::*;

fn import(namespace: &str, text: &str, secret_keys: &[&str]) -> Goal {
    let secret_keys = secret_keys.iter().map(|pattern| (*pattern).to_owned()).collect();
    Goal::Files(vec![file(namespace, text, FileOptions { secret_keys, ..FileOptions::default() })])
}

fn kinds(notes: &[PlanNote]) -> String {
    let name = |it: &PlanNote| format!("{} {}", it.kind, it.key.as_ref().or(it.namespace.as_ref()).expect("a name"));
    Vec::from_iter(notes.iter().map(name)).join(", ")
}

#[test]
fn each_mistake_has_a_warning_without_its_value() {
    let mut model = Model::default();
    model.inherit("prod", &["base"]).put("base:port", "80").put("base:key", "!s").put("prod:db.host", "h");
    model.put("prod:own", "!s").put("prod:plain", "p");
    for (namespace, text, secret_keys, expected) in [
        ("prod", "port: hunter2", &[][..], "type-change port"),
        ("prod", "db.host: hunter2\nown: hunter2\nport: 81", &[], ""),
        ("prod", "DB_HOST: hunter2", &[], "variable-clash DB_HOST"),
        ("base", "DB_HOST: hunter2", &[], "variable-clash DB_HOST"),
        ("prod", "PORT: hunter2", &[], "variable-clash PORT"),
        ("prod", "own: ''", &[], "empty-secret own"),
        ("prod", "own: <hunter2>", &[], "placeholder own"),
        ("prod", "own: ENC[AES256_GCM,data:hunter2]", &[], "sops own"),
        ("prod", "own: ENC(hunter2)", &[], "ciphertext own"),
        ("prod", "key: ''", &[], "empty-secret key"),
        ("prod", "new: <hunter2>", &["new"], "unset-secret new"),
        ("prod", "new.password: ENC(hunter2)", &[], "possible-credential new.password"),
        ("prod", "key: hunter2", &[], ""),
        ("prod", "key: hunter2", &["k*"], ""),
        ("prod", "db.password: hunter2", &[], "credential db.password"),
        ("prod", "url: redis://:hunter2@cache", &[], "credential url"),
        ("prod", "db.password: hunter2", &["*.password"], ""),
        ("prod", "other: hunter2", &["*.password"], "file prod"),
        ("prod", "plain: hunter2", &["*"], "old-values plain"),
    ] {
        let warnings = model.plan(import(namespace, text, secret_keys)).notes.warnings;
        assert_eq!(kinds(&warnings), expected, "{text}");
        assert!(!format!("{warnings:?}").contains("hunter2"), "{warnings:?}");
    }
}

#[test]
fn a_file_that_hides_inherited_keys_gets_a_note() {
    let mut model = Model::default();
    model.inherit("prod", &["base"]).put("base:server.port", "80").put("base:log.org", "warn");
    for (text, expected) in [
        ("server:\n", "replaced-keys server"),
        ("server: {}", ""),
        ("server: {host: h}", ""),
        ("log: {org: {db: debug, web: debug}}", "replaced-keys log.org.db"),
        ("log: {org.db: debug}", ""),
    ] {
        assert_eq!(kinds(&model.plan(import("prod", text, &[])).notes.warnings), expected, "{text}");
    }
}

#[test]
fn a_key_within_an_inherited_object_takes_the_type_of_its_member() {
    let mut model = Model::default();
    model.inherit("prod", &["base"]).put("staging:net.on", "false");
    let object = r#"{"on":true,"list":[{"port":1},{"port":2}],"size":null}"#;
    for (key, value, secret) in [("net", object, None), ("tag", "null", None), ("login", "{}", Some(true))] {
        let new = NewValue { secret, ..NewValue::new(value, ValueType::Json) };
        model.apply(TxnOp::set("base".to_owned(), key.to_owned(), new));
    }
    let outcome = |goal| {
        let plan = model.plan(goal);
        let warnings = Vec::from_iter(plan.notes.warnings.iter().filter(|it| it.key.is_some()).map(|it| &*it.kind));
        let value_type = plan.steps[0].new.as_ref().expect("a set").value_type;
        [&[value_type.as_str()], &warnings[..]].concat().join(" ")
    };
    for (text, expected) in [
        ("net.on=false", "boolean"),
        ("net.other=1", "string"),
        ("net.list[1].port=3", "number"),
        ("net.list[0].port=3", "number replaced-keys"),
        ("net.size=1.5", "json"),
        ("net.size=1.10", "string"),
        ("tag=1.10", "string"),
        ("login.user=u", "string"),
    ] {
        let options = FileOptions { format: Some(crate::formats::Source::Properties), ..FileOptions::default() };
        assert_eq!(outcome(Goal::Files(vec![file("prod", text, options)])), expected, "{text}");
    }
    let options = FileOptions { format: Some(crate::formats::Source::Properties), ..FileOptions::default() };
    assert_eq!(
        kinds(&model.plan(Goal::Files(vec![file("prod", "net.on=maybe", options)])).notes.problems),
        "invalid net.on"
    );
    assert_eq!(outcome(import("prod", "net: {'on': 'false'}", &[])), "string type-change");
    assert_eq!(outcome(promotion("staging", "prod", &[])), "string type-change");
}

#[test]
fn a_type_can_change_for_a_descendant_alone() {
    let mut model = Model::default();
    model.inherit("child", &["first", "second"]).put("second:n", "5");
    let warnings = model.plan(import("first", "n: five", &[])).notes.warnings;
    assert_eq!(
        Vec::from_iter(warnings.iter().map(|it| &it.message)),
        ["the type changes from number to string for child"]
    );
}

#[test]
fn an_override_of_a_secret_is_one_unless_its_file_says_that_it_is_plain() {
    let mut model = Model::default();
    model.inherit("prod", &["base"]).put("base:key", "!s");
    let outcome = |goal| {
        let plan = model.plan(goal);
        (plan.steps[0].new.as_ref().and_then(|new| new.secret), kinds(&plan.notes.warnings))
    };
    assert_eq!(outcome(import("prod", "key: other", &[])), (Some(true), String::new()));
    let tracked = folder(&[("prod", "confman: namespace/v1\nparents: [base]\nentries: {key: other}")]);
    assert_eq!(outcome(tracked), (Some(false), "overrides-secret key".to_owned()));
}

#[test]
fn a_new_parent_warns_of_what_it_brings() {
    let mut model = Model::default();
    model.inherit("prod", &["base"]).put("base:key", "!s").put("base:port", "80").put("prod:db.host", "h");
    model.put("other:key", "plain").put("other:port", "http").put("other:DB_HOST", "h");
    let plan = model.plan(folder(&[("prod", "confman: namespace/v1\nparents: [other, base]\nentries: {db.host: h}")]));
    assert_eq!(kinds(&plan.notes.warnings), "type-change port, overrides-secret key, variable-clash DB_HOST");
}

#[test]
fn a_parent_that_the_caller_may_not_read_protects_its_entries() {
    let mut model = Model { hidden: vec!["base", "top"], ..Model::default() };
    model.inherit("base", &["top"]).inherit("prod", &["base"]).put("top:host", "#h").put("base:key", "!s");
    model.put("prod:gone", "x").put("staging:host", "other").put("staging:key", "test");
    let plan = model.plan(promotion("staging", "prod", &[]));
    assert_eq!(kinds(&plan.notes.skipped), "promote-never host, secret key");
    assert_eq!((plan.steps.len(), kinds(&plan.notes.warnings)), (1, "unknown-parent prod".to_owned()));
    let named = model.plan(promotion("staging", "prod", &["key"]));
    assert_eq!(named.steps[0].new.as_ref().map(|new| new.secret), Some(Some(true)));
}

#[test]
fn a_plan_tells_nothing_about_a_guess() {
    let mut model = Model { hides_secrets: true, ..Model::default() };
    model.put("app:password", "!right");
    let shown = |guess: &str| {
        let set = Some(NewValue { value: guess.to_owned(), ..NewValue::default() });
        let edits = Goal::Edits("app".to_owned(), vec![PlanEdit { key: "password".to_owned(), set }]);
        let plans = [edits, import("app", &format!("password: {guess}"), &[])].map(|goal| model.plan(goal).into_wire());
        assert!(!format!("{:?}", plans[0].steps).contains(guess));
        format!("{plans:?}").replace(guess, "guess")
    };
    assert_eq!(shown("right"), shown("wrong"));
}

#[test]
fn a_file_is_fitted_to_what_its_namespace_inherits() {
    let mut model = Model::default();
    let object = NewValue { value: r#"{"a":1}"#.to_owned(), value_type: ValueType::Json, ..NewValue::default() };
    model.inherit("prod", &["base"]).inherit("old", &["base"]).put("old:limits.a", "2");
    model.apply(TxnOp::set("base".to_owned(), "limits".to_owned(), object));
    let keys = |to| Vec::from_iter(model.plan(import(to, "limits:\n  a: 3", &[])).steps.into_iter().map(|it| it.key));
    assert_eq!([keys("prod"), keys("old")], [["limits"], ["limits.a"]]);
}

#[test]
fn a_tracked_file_keeps_the_reading_that_its_namespace_has() {
    let (mut model, text) = (Model::default(), "apiVersion: v1\nkind: ConfigMap\ndata:\n  a: x\n");
    let keys = |model: &Model| {
        let options = FileOptions { fallback: Some(crate::formats::Source::Yaml), ..FileOptions::default() };
        Vec::from_iter(model.plan(Goal::Files(vec![file("n", text, options)])).steps.into_iter().map(|it| it.key))
    };
    assert_eq!(keys(&model), ["a"]);
    assert_eq!(keys(model.put("n:kind", "ConfigMap")), ["apiVersion", "data.a"]);
}

#[test]
fn transactions_are_bounded_and_set_before_they_delete() {
    let mut model = Model::default();
    (0..600).for_each(|n| _ = model.put(&format!("prod:a{n}"), "x").put(&format!("staging:b{n}"), "x"));
    let plan = model.plan(promotion("staging", "prod", &[]));
    let route = plan.direct(false);
    let sets = |batch: &[usize]| (batch.len(), batch.iter().filter(|n| plan.steps[**n].new.is_some()).count());
    assert_eq!(Vec::from_iter(route.batches().map(sets)), [(512, 512), (512, 88), (176, 0)]);

    let quota = serde_json::json!({
        "path": "prod", "maxEntries": 1000, "entries": 600, "bytes": 600, "updatedAt": "", "updatedBy": "", "revision": ""
    });
    let quota: Quota = serde_json::from_value(quota).expect("a quota");
    assert_eq!(plan.exceeded(&[quota], &route), ["the quota of prod allows 1000 entries, and the plan needs 1112"]);

    let edit = |(n, size): (usize, usize)| {
        let set = Some(NewValue { value: "\u{1}".repeat(size / 6), ..NewValue::default() });
        PlanEdit { key: format!("k{n}"), set }
    };
    let edits = [6, 1 << 20, 6, 6, 1 << 19, 1 << 19].into_iter().enumerate().map(edit).collect();
    let plan = make(&model, Goal::Edits("new".to_owned(), edits), Pace::Stream)
        .now_or_never()
        .expect("ready")
        .expect("a plan");
    assert_eq!(Vec::from_iter(plan.direct(false).batches().map(<[usize]>::len)), [1, 1, 3, 1]);
}

#[test]
fn a_child_can_become_the_parent_of_its_parent() {
    let mut model = Model::default();
    model.inherit("a", &["b"]).put("b:k", "x");
    let pulled =
        |parents: &str, entries: &str| format!("confman: namespace/v1\nparents: [{parents}]\nentries: {{{entries}}}");
    let plan = model.plan(folder(&[("a", &pulled("", "k: x")), ("b", &pulled("a", ""))]));
    let states = model.run(&plan, &plan.direct(false).writes);
    assert!(states.iter().all(|it| it.effective("a").contains_key("k") && it.effective("b").contains_key("k")));
    assert_eq!(states.last().expect("a state").effective("b")["k"].namespace, "a");
    let cycle = model.plan(folder(&[("b", &pulled("a", ""))]));
    assert_eq!(cycle.notes.problems[0].message, "b would inherit from itself");
}

#[test]
fn all_of_a_plain_file_is_entries() {
    let plan = Model::default().plan(folder(&[("n", "confman: 1\nentries:\n  a: x\nparents: [p]\n")]));
    assert_eq!(Vec::from_iter(plan.steps.iter().map(|step| &step.key)), ["confman", "entries.a", "parents"]);
    assert!(plan.settings.is_empty());
}
