use expect_test::expect;
use proptest::prelude::*;

use super::*;
use crate::formats::{Line, read};
use crate::wire::Entry;

fn parse(text: &str) -> Parsed {
    read(None, text, None, &Destination::namespace("n")).unwrap_or_else(|why| panic!("{why:?}\n{text}"))
}

fn entry(key: &str, value_type: ValueType, value: &str) -> Entry {
    Entry { namespace: "n".to_owned(), key: key.to_owned(), value_type, value: value.to_owned(), ..Entry::default() }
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
        let text = write(&settings, &entries);
        let mut parsed = parse(&if crlf { text.replace('\n', "\r\n") } else { text.clone() });
        prop_assert_eq!(parsed.problems.text() + &parsed.warnings.text(), "", "{}", text);
        prop_assert_eq!((parsed.source, parsed.settings), (Some(Source::Pulled), Some(settings)));

        let (secrets, plain): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| entry.secret);
        prop_assert_eq!(parsed.secrets, BTreeSet::from_iter(secrets.into_iter().map(|entry| entry.key)));
        parsed.lines.sort_by(|one, other| one.key.cmp(&other.key));
        let line = |entry: Entry| Line { labels: Some(entry.labels.clone().unwrap_or_default()), ..entry.into() };
        prop_assert_eq!(parsed.lines, Vec::from_iter(plain.into_iter().map(line)), "{}", text);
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
    .assert_eq(&write(&settings, &entries));
}

#[test]
fn mistakes_in_a_pulled_file_are_named_with_their_lines() {
    let text = "confman: namespace/v1\nentries:\n  a: {b: 1}\n  a.b: 2\n  n: x\n  bad key: 1\n  s: 1\n  l: 1\n  good: 1\n\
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
    let entries = "  a: no\n  b: {c: 010, d: 1.10}\n  e: [1e3, 2026-01-02]\n  f: ! x\n  g h: 1\n";
    let (plain, pulled) =
        (parse(&format!("#\n#\n{entries}")), parse(&format!("confman: namespace/v1\nentries:\n{entries}")));
    assert_eq!(plain.warnings.iter().len(), 5);
    assert_eq!((pulled.warnings.text(), pulled.problems.text()), (plain.warnings.text(), plain.problems.text()));
    assert_eq!(Vec::from_iter(pulled.lines.into_iter().map(|line| Line { labels: None, ..line })), plain.lines);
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
