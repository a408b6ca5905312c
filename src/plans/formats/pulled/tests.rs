use confman_core::syntax::json::quoted;
use confman_core::wire::Entry;
use expect_test::expect;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::formats::{Line, read};

fn parse(text: &str) -> Parsed {
    read(None, text, None, &Destination::namespace("n")).unwrap_or_else(|why| panic!("{why:?}\n{text}"))
}

fn entry(key: &str, value_type: ValueType, value: &str) -> Entry {
    Entry { namespace: "n".to_owned(), key: key.to_owned(), value_type, value: value.to_owned(), ..Entry::default() }
}

#[test]
fn a_pulled_file_is_readable() {
    let labels = Some(BTreeMap::from([("promote".to_owned(), "never".to_owned())]));
    let entries = [
        Entry { labels, ..entry("db.host", ValueType::String, "db.example.org") },
        Entry { secret: true, ..entry("db.password", ValueType::String, "") },
        entry("db.port", ValueType::Number, "5432"),
        entry("limits", ValueType::Json, r#"{"perDay":100}"#),
        entry("log", ValueType::String, "on"),
        entry("log.level", ValueType::String, "8080"),
        entry("motd", ValueType::String, "one\n  two\n"),
    ];
    let settings = Settings { description: "The shop".to_owned(), parents: vec!["shop/base".to_owned()] };
    expect![[r#"
        confman: namespace/v1
        description: The shop
        parents:
          - shop/base
        entries:
          db:
            host: db.example.org
            port: 5432
          limits:
            perDay: 100
          log: "on"
          log.level: "8080"
          motd: |
            one
              two
        types:
          limits: json
        labels:
          db.host:
            promote: never
        secrets:
          - db.password
    "#]]
    .assert_eq(&write(&settings, &entries));
}

#[test]
fn mistakes_in_a_pulled_file_are_named_with_their_lines() {
    let text = "confman: namespace/v1\nentries:\n  a: {b: 1}\n  a.b: 2\n  n: x\n  bad//key: 1\n  s: 1\n  l: 1\n  good: 1\n\
                types:\n  n: number\n  gone: json\nlabels:\n  other: {a: b}\n  l: {a b: c}\nsecrets: [s]\nparents: [../x]\npolicy: 1\n";
    let Parsed { problems, lines, numbers, .. } = parse(text);
    let found = Vec::from_iter(problems.iter().map(|(line, _)| line));
    assert_eq!(found, [4, 5, 6, 12, 14, 15, 16, 17, 18], "{}", problems.text());
    assert_eq!((lines[0].key.as_str(), numbers), ("good", vec![9]));
    for (text, says) in [
        ("confman: namespace/v1\n", "missing section"),
        ("confman: namespace/v2\nentries: {}\n", "newer version"),
        ("a: 1\n---\nconfman: namespace/v1\nentries: {}\n", "one YAML document"),
    ] {
        assert!(parse(text).problems.text().contains(says), "{text}");
    }
}

#[test]
fn a_pulled_file_has_the_entries_and_warnings_of_a_plain_one() {
    let entries = "  a: 2026-01-02\n  b: {c: 010, d: 1.10}\n  e: [1e3]\n  g h: 1\n";
    let (plain, pulled) =
        (parse(&format!("#\n#\n{entries}")), parse(&format!("confman: namespace/v1\nentries:\n{entries}")));
    assert_eq!(plain.warnings.iter().len(), 3);
    assert_eq!((pulled.warnings.text(), pulled.problems.text()), (plain.warnings.text(), plain.problems.text()));
    let without_labels = |lines: Vec<Line>| lines.into_iter().map(|line| Line { labels: None, ..line });
    assert!(without_labels(pulled.lines).eq(without_labels(plain.lines)));
}

#[test]
fn a_pulled_file_may_be_json_and_takes_a_prefix_but_no_separator() {
    let text = r#"{"confman": "namespace/v1", "entries": {"a": {"b": 1e3}}, "secrets": ["s"]}"#;
    let parsed = read(None, text, None, &Destination { prefix: "p.", ..Destination::namespace("n") }).expect("a file");
    assert_eq!((parsed.lines[0].key.as_str(), parsed.warnings.text()), ("p.a.b", String::new()));
    assert_eq!(Vec::from_iter(parsed.secrets), ["s"]);
    let refused = read(None, text, None, &Destination { separator: ":", ..Destination::namespace("n") });
    assert_eq!(refused.expect_err("its keys are exact").option, Some(Remedy::Separator));
}

#[test]
fn items_and_lines_of_values_get_their_own_lines() {
    let word = "x".repeat(60);
    let entries = [
        entry("a", ValueType::Json, r#"[{"job":"web","at":["on",1.10,1e3],"if":"a\nb","tls":{}},[null,[]]]"#),
        entry("b", ValueType::Json, &format!(r#"["{word}", {{"a": "{word}", "b": 1}}]"#)),
        entry("c", ValueType::String, "one \r\n  two\r\n"),
        entry("d", ValueType::String, " one\ntwo\n\n"),
        entry("e", ValueType::String, &format!("{word} {word}")),
    ];
    expect![[r#"
        confman: namespace/v1
        entries:
          a:
            - job: web
              at:
                - "on"
                - 1.10
                - !!float 1e3
              if: |-
                a
                b
              tls: {}
            - - null
              - []
          b: '["LONG",
            {"a": "LONG",
              "b": 1}]'
          c: "\
            one \r\n\
            \  two\r\n"
          d: |2+
             one
            two

          e: 'LONG
            LONG'
        types:
          a: json
          b: json
    "#]]
    .assert_eq(&write(&Settings::default(), &entries).replace(&word, "LONG"));
}

fn any_text() -> impl Strategy<Value = String> {
    prop_oneof![
        r#"(\n|\n|\r\n| |\t|a|no|1|<<|---|: | #|[-'"\\|,\[{\x00\x85\xa0ä]|EDIT){0,6}"#,
        r"(( {0,3}[-#a\t]EDIT)?\n){1,4}a?",
        r#"([-#:'"aä]{1,20} ){8,20}"#,
        r"(ä{0,130}[ ,;\n]{0,2}){1,3}",
    ]
}

/// JSON with this text after its commas and colons.
fn any_json(gap: &'static str) -> impl Strategy<Value = String> {
    let other = r#"null|true|"\\u003c\\/"|-?(0|[1-9][0-9]{0,25})(\.[01]{1,3})?([eE][+-]?[0-9])?"#;
    let scalar = prop_oneof![2 => any_text().prop_map(|text| quoted(&text)), 1 => other];
    scalar.prop_recursive(4, 24, 3, move |inner| {
        let join = move |items: Vec<String>| items.join(&format!(",{gap}"));
        let member =
            (any_text(), inner.clone()).prop_map(move |(name, value)| format!("{}:{gap}{value}", quoted(&name)));
        prop_oneof![
            prop::collection::vec(inner, 0..4).prop_map(move |items| format!("[{}]", join(items))),
            prop::collection::vec(member, 0..4).prop_map(move |members| format!("{{{}}}", join(members))),
        ]
    })
}

fn any_entries() -> impl Strategy<Value = Vec<Entry>> {
    let value = prop_oneof![
        2 => (Just(ValueType::String), any_text()),
        3 => (Just(ValueType::Json), any_json("")),
        1 => (Just(ValueType::Json), any_json(" ")),
        1 => (Just(ValueType::Yaml), any_json("")),
    ];
    prop::collection::btree_map(r"[ab](\.[ab]){0,2}", value, 1..5).prop_map(|all| {
        let entries = all.iter().map(|(key, (value_type, value))| entry(key, *value_type, value));
        entries.filter(|entry| entry.value_type.check(&entry.value).is_ok()).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn only_what_was_edited_changes(entries in any_entries(), line_end in "\r?\n") {
        let text = write(&Settings::default(), &entries).replace("EDIT", "EDITED");
        let saved = String::from_iter(text.trim_end().lines().flat_map(|line| [line.trim_end(), line_end.as_str()]));
        let mut parsed = parse(&saved);
        prop_assert_eq!(parsed.problems.text() + &parsed.warnings.text(), "", "{}", text);
        parsed.lines.sort_by(|one, other| one.key.cmp(&other.key));
        let found = parsed.lines.into_iter().map(|it| (it.key, it.value_type, it.value));
        let expected = entries.into_iter().map(|it| (it.key, it.value_type, it.value.replace("EDIT", "EDITED")));
        prop_assert_eq!(Vec::from_iter(found), Vec::from_iter(expected), "{}", text);
    }
}
