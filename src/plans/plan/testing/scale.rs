//! Plans that reach or write many namespaces.

use super::*;

/// A base with the key `domain`, and this many children with the key `old`.
fn company(services: usize) -> (Model, Vec<String>) {
    let mut model = Model::default();
    model.put("base:domain", "d");
    let names = Vec::from_iter((0..services).map(|n| format!("s{n:03}")));
    for name in &names {
        model.inherit(name, &["base"]).put(&format!("{name}:old"), "x");
    }
    (model, names)
}

fn messages(plan: &Plan) -> Vec<&str> {
    plan.notes.warnings.iter().map(|warning| warning.message.as_str()).collect()
}

#[test]
fn all_descendants_are_checked_or_counted() {
    let (mut model, _) = company(121);
    model.put("s120:host", "${domain}");
    let plan = model.plan(folder(&[("base", "other: x")]));
    assert_eq!(Vec::from_iter(plan.notes.warnings.iter().map(|it| &it.kind)), [kind::BROKEN_REFERENCE]);

    model.over_budget.push("s100");
    let plan = model.plan(folder(&[("base", "other: x")]));
    assert_eq!(messages(&plan), ["the plan reaches 121 descendants, of which 96 were checked. The commands check all"]);
    assert!(kind::is_deniable(&plan.notes.warnings[0].kind));
}

/// The sizes of the change requests, and the number of waiting deletes.
fn drafts(model: &Model, files: &[(&str, &str)]) -> (Vec<usize>, usize) {
    let plan = model.plan(folder(files));
    let drafts = plan.drafts(&Vec::from_iter(0..plan.steps.len()));
    let first = &plan.steps[drafts.changes[0][0]].namespace;
    assert!(first == "base" || !plan.changes("base"), "{first} is before its parent");
    (drafts.changes.iter().map(Vec::len).collect(), drafts.waiting_deletes)
}

#[test]
fn a_namespace_is_not_divided_among_change_requests() {
    let (model, names) = company(200);
    let files = Vec::from_iter(names.iter().map(|name| (name.as_str(), "a: x\nb: x")));
    assert_eq!(drafts(&model, &files[..170]), (vec![510], 0));
    assert_eq!(drafts(&model, &files), (vec![510, 90], 0));
}

#[test]
fn deletes_wait_for_the_sets_of_another_change_request() {
    let (model, names) = company(300);
    let mut files = vec![("base", "domain: d\nold: x")];
    files.extend(names.iter().map(|name| (name.as_str(), "new: x")));
    assert_eq!(drafts(&model, &files[..201]), (vec![401], 0));
    assert_eq!(drafts(&model, &files), (vec![301], 300));
}
