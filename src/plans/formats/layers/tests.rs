use std::collections::BTreeMap;

use confman_core::wire::ValueType;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::formats::{Destination, Source, read};

/// The file of a namespace whose ancestors have the earlier layers.
fn file(layout: &Layout, layers: Vec<Vec<Entry>>) -> String {
    let own = layers.len() - 1;
    let mut effective = BTreeMap::new();
    for (n, layer) in layers.into_iter().enumerate() {
        for entry in layer {
            effective.insert(entry.key.clone(), Entry { from: (n < own).then(|| n.to_string()), ..entry });
        }
    }
    let entries = Vec::from_iter(effective.into_values());
    let ancestors = Vec::from_iter((0..own).rev().map(|n| n.to_string()));
    layout.write(&layout.merged(&entries, &ancestors), usize::MAX).unwrap_or_else(|refusal| refusal.keys.join(" & "))
}

/// Layers like `a=1 b={} | b.c=2`, the weakest first.
fn layers(text: &str) -> Vec<Vec<Entry>> {
    let entry = |pair: &str| {
        let (key, value) = pair.split_once('=').unwrap();
        Entry { key: key.to_owned(), value_type: ValueType::Json, value: value.to_owned(), ..Entry::default() }
    };
    text.split('|').map(|layer| layer.split_whitespace().map(entry).collect()).collect()
}

fn imported(document: &Value) -> Vec<Entry> {
    let parsed = read(None, &document.to_string(), Some(Source::Json), &Destination::namespace("n")).unwrap();
    let entries = parsed.lines.into_iter().map(|line| Entry {
        key: line.key,
        value: line.value,
        value_type: line.value_type,
        labels: line.labels,
        ..Entry::default()
    });
    entries.collect()
}

fn document() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![Just(Value::Null), Just(json!({})), (0..9).prop_map(Value::from), Just(json!("text"))];
    let mapping = |inner| prop::collection::btree_map(r"a|ab|a-b|x\.y", inner, 1..4).prop_map(Value::from_iter);
    let value = leaf.prop_recursive(3, 40, 3, move |inner| {
        prop_oneof![4 => mapping(inner.clone()), 1 => prop::collection::vec(inner, 0..3).prop_map(Value::from)]
    });
    mapping(value.boxed()).prop_map(|value| json!({ "root": value }))
}

/// The rule, on documents.
fn overridden(parent: &Value, child: &Value) -> Value {
    let (Value::Object(_), Value::Object(members)) = (parent, child) else { return child.clone() };
    let mut merged = parent.clone();
    for (name, member) in members {
        merged[name] = overridden(&parent[name], member);
    }
    merged
}

/// The rule, on two entries without a mapping as their value.
fn replaces(stronger: &Entry, weaker: &Entry, target: Target<'_>) -> bool {
    let is_within =
        |entry: &Entry, outer: &str| !matches!(target, Target::Flat) && entry.key.starts_with(&format!("{outer}."));
    let is_whole = |entry: &Entry| matches!(target, Target::Document(_)) || entry.value != "1";
    let excludes = |one: &Entry, other: &Entry| {
        let is_at_list = |(list, _)| other.key.split('[').next() == Some(list) || is_within(other, list);
        is_whole(one) && is_within(other, &one.key) || one.key.split_once("[0]").is_some_and(is_at_list)
    };
    excludes(stronger, weaker) || excludes(weaker, stronger)
}

proptest! {
    #[test]
    fn an_entry_remains_unless_a_stronger_one_replaces_it(
        cases in prop::collection::vec(prop::collection::btree_map(r"[ab](\.[ab]){0,2}(\[0\](\.a)?)?", (0..3_usize, 0..3_usize), 2..8), 16),
    ) {
        let ancestors = ["1", "2"].map(str::to_owned);
        for (case, target) in cases.iter().flat_map(|it| [Target::Document("."), Target::Spring, Target::Flat].map(|target| (it, target))) {
            // A document makes one entry of the items that replace a list.
            let values = ["1", "null", if matches!(target, Target::Document(_)) { "true" } else { "[1]" }];
            let entries = Vec::from_iter(case.iter().map(|(key, (layer, value))| Entry {
                from: (*layer > 0).then(|| layer.to_string()),
                ..layers(&format!("{key}={}", values[*value])).remove(0).remove(0)
            }));
            let mut expected = entries.clone();
            expected.retain(|entry| !entries.iter().any(|it| it.from < entry.from && replaces(it, entry, target)));
            prop_assert_eq!(layers::merge(&entries, &ancestors, target), expected);
        }
    }

    #[test]
    fn two_documents_merge_by_the_rule(pairs in prop::collection::vec((document(), document()), 8)) {
        let one_entry = |document: &Value| layers(&format!("root={}", document["root"])).remove(0);
        for (parent, child) in &pairs {
            for stored in [
                vec![imported(parent), imported(child)],
                vec![imported(parent), imported(child), Vec::new()],
                vec![one_entry(parent), imported(child)],
                vec![imported(parent), one_entry(child)],
            ] {
                let text = file(&Layout::Json(".".into()), stored);
                prop_assert_eq!(serde_json::from_str::<Value>(&text).ok(), Some(overridden(parent, child)), "{}", text);
            }
        }
    }
}

#[test]
fn a_document_has_the_strongest_list_and_the_digits_of_each_layer() {
    for (stored, expected) in [
        ("a.b=1 | a=null | a.c=2", r#"{"a":{"c":2}}"#),
        (r#"a={"b":1.10,"c":1} | a.c=2.50"#, r#"{"a":{"b":1.10,"c":2.50}}"#),
        ("l[0]=1 l[1]=2 | l[0]=3", r#"{"l[0]":3}"#),
        ("l[0]=1 l[1]=2 | l=[]", r#"{"l":[]}"#),
        ("l=[1,2,3] | l[0].a[0]=4 l[0].b=5 l[1]=6", r#"{"l":[{"a":[4],"b":5},6]}"#),
        ("l=[1] | l[0]=2 l[2]=3", r#"{"l[0]":2,"l[2]":3}"#),
        (r#"l=[1,{"a":2,"b":3}] | l[1].a=4 l[2]=5"#, r#"{"l":[1,{"a":4,"b":3},5]}"#),
        (r#"a={"b":1} a.b=2 | a.c=3"#, r#"{"a":{"b":2,"c":3}}"#),
        ("x=1 | a=1 a.b=2", "a&a.b"),
    ] {
        assert_eq!(file(&Layout::Json(".".into()), layers(stored)).replace([' ', '\n'], ""), expected, "{stored}");
    }
}

#[test]
fn properties_keep_a_value_beside_longer_keys() {
    for (stored, indexed, flat) in [
        ("log.org=1 | log.org.web=2", "log.org=1 log.org.web=2", "log.org=1 log.org.web=2"),
        ("log.org.web=2 | log.org=1", "log.org=1 log.org.web=2", "log.org=1 log.org.web=2"),
        ("l[0].a=1 l[1].a=2 | l[0].b=3", "l[0].b=3", "l[0].b=3"),
        ("l=[1,2] | l[0]=3", "l[0]=3", "l[0]=3"),
        ("l[0]=1 l[1]=2 | l=3", "l=3", "l=3"),
        ("l[0]=1 l[1]=2 | l[1]=3", "l[0]=1 l[1]=3", "l[0]=1 l[1]=3"),
        ("l=[1,2] | l[1]=3", "l[0]=1 l[1]=3", "l=[1,2] l[1]=3"),
        ("m[404]=1 m[a.b]=2 | m[500]=3", "m[404]=1 m[500]=3 m[a.b]=2", "m[404]=1 m[500]=3 m[a.b]=2"),
        ("tls=null | tls.port=1", "tls.port=1", "tls= tls.port=1"),
        ("tls.port=1 | tls=null", "tls=", "tls= tls.port=1"),
    ] {
        for (layout, expected) in [(Layout::Indexed, indexed), (Layout::Flat(FileFormat::Properties), flat)] {
            assert_eq!(file(&layout, layers(stored)).trim_end().replace('\n', " "), expected, "{stored}");
        }
    }
}
