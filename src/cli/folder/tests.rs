use std::collections::BTreeMap;

use expect_test::expect;
use proptest::prelude::*;

use super::file::{self, File, Settings};
use super::layout::{self, Found};
use super::plan::{Difference, Remarks};
use super::{report, yaml};
use crate::cli::source::Source;
use crate::wire::{Entry, Namespace, ValueType, check_names};

fn parse(text: &str) -> Result<File, String> {
    let found = Found { namespace: "n".to_owned(), path: "n.yaml".into(), source: Source::Yaml };
    file::parse(&found, text).map(|(file, _)| file)
}

fn entry(key: &str, value_type: ValueType, value: &str) -> Entry {
    Entry { key: key.to_owned(), value_type, value: value.to_owned(), ..Entry::default() }
}

fn difference(text: &str, settings: &Settings, stored: &[Entry]) -> (Difference, Remarks) {
    let (Settings { description, parents }, none) = (settings.clone(), String::new);
    let current =
        Namespace { path: "n".to_owned(), description, parents, owner: none(), created_at: none(), revision: none() };
    let file = ("n".to_owned(), "n.yaml".to_owned(), parse(text).unwrap_or_else(|why| panic!("{why}\n{text}")));
    let mut remarks = Remarks::default();
    (Difference::new(file, (Some(current), stored.to_vec()), true, &mut remarks), remarks)
}

fn any_text() -> impl Strategy<Value = String> {
    const PIECES: &[&str] = &[
        "\n", "\n", "\r\n", " ", "  ", "\t", "a", "b c", ":", ": ", "#", " #", "-", "---", "...", "'", "\"", "\\", "|",
        "1", "0x1", ".5", "null", "No", "~", "<<", "&a", "*a", "!", "%", "[", "}", ",", "?", "\0", "\u{85}", "\u{a0}",
        "\u{feff}", "\u{2028}", "ä",
    ];
    prop_oneof![4 => prop::collection::vec(prop::sample::select(PIECES), 0..6).prop_map(|it| it.concat()), 1 => any::<String>()]
}

fn any_entries() -> impl Strategy<Value = Vec<Entry>> {
    let json = || any_text().prop_map(|text| serde_json::to_string(&text).expect("JSON"));
    let content = prop_oneof![
        4 => any_text().prop_map(|text| (ValueType::String, text)),
        1 => "-?(0|[1-9][0-9]{0,25})(\\.[0-9]{1,3})?([eE][+-]?[0-9]{1,2})?".prop_map(|text| (ValueType::Number, text)),
        1 => any::<bool>().prop_map(|flag| (ValueType::Boolean, flag.to_string())),
        1 => (json(), "[ \n]?", "(null|1|true)").prop_map(|(text, gap, other)| {
            (ValueType::Json, if gap.is_empty() { other } else { format!("{{{gap}{text}: 1,{gap}{text}: {other}}}{gap}") })
        }),
        1 => any_text().prop_map(|text| (ValueType::Yaml, text)),
    ];
    let labels = prop::collection::btree_map("(a|no|1|a/b\\.c)", any_text(), 0..2);
    let key = "(a|b|no|1|\\.|\\.|\\.|/|-|~|@|:|\\[0\\]|,|entries){1,7}|(a\\.){10}a";
    prop::collection::btree_map(key, (content, labels, 0..10), 0..12).prop_map(|all| {
        let entries = all.into_iter().map(|(key, ((value_type, value), mut labels, dice))| {
            labels.retain(|_, value| !value.contains(char::is_control) && value.len() <= 128);
            Entry {
                labels: Some(labels).filter(|it| !it.is_empty()),
                secret: dice == 0,
                ..entry(&key, value_type, &value)
            }
        });
        entries.filter(|it| check_names("n", &it.key).is_ok() && it.value_type.check(&it.value).is_ok()).collect()
    })
}

proptest! {
    #[test]
    fn a_pulled_file_has_exactly_its_namespace(entries in any_entries(), description in any_text(), crlf in any::<bool>()) {
        let settings = Settings { description, parents: vec!["base".to_owned(), "1.5".to_owned()] };
        let text = yaml::write(&settings, &entries);
        let saved = if crlf { text.replace('\n', "\r\n") } else { text.clone() };
        let (difference, remarks) = difference(&saved, &settings, &entries);
        prop_assert!(difference.is_empty() && remarks.problems.is_empty() && remarks.notes.is_empty(), "{}", text);

        let File { entries, secrets, settings, .. } = parse(&saved).expect("it was parsed before");
        let plain = entries.into_iter().map(|(key, new)| Entry { labels: new.labels, ..entry(&key, new.value_type, &new.value) });
        let secrets = secrets.into_iter().map(|key| Entry { key, secret: true, ..Entry::default() });
        prop_assert_eq!(yaml::write(&settings.expect("it is pulled"), &Vec::from_iter(plain.chain(secrets))), text);
    }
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
          limits: '{"perDay":100}'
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
    .assert_eq(&yaml::write(&settings, &entries));
}

#[test]
fn mistakes_in_a_pulled_file_are_named_with_their_lines() {
    let text = "confman: namespace/v1\nentries:\n  a: {b: 1}\n  a.b: 2\n  n: x\n  bad key: 1\n  s: 1\ntypes:\n  n: number\n  gone: json\n\
                labels:\n  other: {a: b}\nsecrets: [s]\nparents: [../x]\npolicy: 1\n";
    let problems = parse(text).expect_err("it has mistakes");
    let lines = Vec::from_iter(problems.lines().map(|line| line.split(':').next().expect("a start")));
    assert_eq!(lines, [4, 5, 6, 10, 12, 13, 14, 15].map(|line| format!("line {line}")), "{problems}");
    assert!(parse("confman: namespace/v1\n").expect_err("it may be cut off").contains("missing section"));
    assert!(parse("confman: namespace/v2\nentries: {}\n").expect_err("a later format").contains("newer version"));
}

#[test]
fn all_of_a_plain_file_is_entries() {
    let file = parse("confman: 1\nentries:\n  a: x\nparents: [p]\n").expect("a file");
    assert_eq!(Vec::from_iter(file.entries.keys()), ["confman", "entries.a", "parents"]);
    assert_eq!(file.settings, None);
    let stored = [entry("limits", ValueType::Json, r#"{ "a": {"b": 1}, "c": [2] }"#)];
    assert!(difference("limits:\n  c: [2]\n  a:\n    b: 1\n", &Settings::default(), &stored).0.is_empty());
}

#[test]
fn markdown_keeps_values_inside_of_their_block() {
    let lines = |middle: &str| format!("1\n2\n3\n4\n```\n{middle}\n7\n8\n9");
    let text = yaml::write(&Settings::default(), &[entry("a", ValueType::String, &lines("<b>\u{e4}"))]);
    let stored = [entry("a", ValueType::String, &lines("old")), entry("b", ValueType::String, "\x1b[2J")];
    expect![[r#"
        #### `n`

        ````diff
          a: |-
            ...
            4
            ```
        -   old
        +   <b>ä
            7
            8
        - b: "\u001b[2J"
        ````

    "#]]
    .assert_eq(&report::markdown(&[difference(&text, &Settings::default(), &stored).0]));
}

#[test]
fn names_that_cannot_be_beside_each_other_are_found() {
    let found =
        layout::clashes(["a.yaml", "a.yaml/b.yaml", "Shop/a.yaml", "shop/b.yaml", "c.yaml", "c/d.yaml"].into_iter());
    assert_eq!(found.always, ["a.yaml would be both a file and a folder"]);
    assert_eq!(found.by_case, ["Shop and shop differ only in case"]);
    assert!(layout::path_of("../x").is_err() && layout::path_of("/x").is_err());
}
