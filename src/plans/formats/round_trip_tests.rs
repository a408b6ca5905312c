//! What a writer writes, the reader of its format reads again.

use std::sync::LazyLock;

use confman_core::wire::{Entry, FileFormat, FileWriter, Variables};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use regex::Regex;

use super::export::StoreFormat;
use super::keys::{Group, flatten};
use super::nested::{self, Style};
use super::*;

/// Few names, so that keys are the beginnings of others.
const KEYS: &str =
    r"(a|b|no|1|\.|\.|\.|/|-|~|@|:|\[0\]|\[|\]|,|entries){1,7}|(a\.){10}a|[ab](\.[ab1]|\[[012]\]|\[a\.b\]|\[01\]){0,3}";

static INDEX: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\[([0-9]+)\]").expect("a valid pattern"));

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
        1 => r#"\{\}|\[\]|\[\[\],\{\}\]|\{"a":\{\},"a\.b":\[1\],"\[0\]":\{"":1\}\}"#.prop_map(|text| (ValueType::Json, text)),
        1 => any_text().prop_map(|text| (ValueType::Yaml, text)),
    ];
    let labels = prop::collection::btree_map("(a|no|1|a/b\\.c)", any_text(), 0..2);
    prop::collection::btree_map(KEYS, (content, labels, 0..10), 0..12).prop_map(|all| {
        let entries = all.into_iter().map(|(key, ((value_type, value), mut labels, dice))| {
            labels.retain(|_, value| !value.contains(char::is_control) && value.len() <= 128);
            Entry {
                labels: Some(labels).filter(|it| !it.is_empty()),
                secret: dice == 0,
                namespace: "n".to_owned(),
                key,
                value_type,
                value,
                ..Entry::default()
            }
        });
        entries.filter(|it| check_names("n", &it.key).is_ok() && it.value_type.check(&it.value).is_ok()).collect()
    })
}

/// The entries that an import can create.
fn new_entries() -> impl Strategy<Value = Vec<Entry>> {
    let new = |entry: Entry| Entry { secret: false, labels: None, ..entry };
    let is_new = |entry: &Entry| entry.value_type.check_new(&entry.value).is_ok();
    any_entries().prop_map(move |entries| entries.into_iter().filter(is_new).map(new).collect())
}

fn flat(format: FileFormat, entries: &[Entry]) -> Option<String> {
    let mut file = FileWriter::new(format);
    entries.iter().try_for_each(|entry| file.add(&entry.key, entry.value_type, &entry.value)).ok()?;
    Some(file.finish())
}

fn root(entries: &[Entry], dialect: Dialect, levels: usize) -> Group<'_> {
    Group::root(entries.iter().map(|it| (it.key.as_str(), (it.value_type, it.value.as_str()))), dialect, levels)
}

/// The entries as nested YAML and JSON.
fn nested(entries: &[Entry], dialect: Dialect, levels: usize) -> (String, String) {
    let (mut yaml, mut json) = (String::new(), String::new());
    nested::yaml(&mut yaml, root(entries, dialect, levels), &Style::QUOTED, 0, usize::MAX).expect("new values");
    nested::json(&mut json, root(entries, dialect, levels), None, usize::MAX);
    (yaml, json)
}

/// Asserts that an import of the file changes none of the entries, and adds none.
#[track_caller]
fn assert_restores(text: &str, source: Source, entries: &[Entry]) {
    let objects = &existing::objects(entries.iter());
    let parsed = read(None, text, Some(source), &Destination { objects, ..Destination::namespace("n") });
    let Parsed { mut lines, problems, .. } = parsed.unwrap_or_else(|why| panic!("{why:?}\n{text}"));
    assert_eq!((problems.text(), lines.len()), (String::new(), entries.len()), "{text}");
    lines.sort_by(|one, other| one.key.cmp(&other.key));
    for (mut line, entry) in lines.into_iter().zip(entries) {
        line.labels = None;
        existing::fit(&mut line, entry, source);
        assert_eq!(line, Line::from(entry.clone()), "{text}");
    }
}

fn string(key: &str, value: &str) -> Entry {
    Entry { namespace: "n".to_owned(), key: key.to_owned(), value: value.to_owned(), ..Entry::default() }
}

/// The properties that Spring reads from a document, in the order of their keys.
fn properties(root: &confman_core::syntax::tree::Node) -> Vec<Entry> {
    let mut found = Vec::new();
    let Ok(()) = flatten::<std::convert::Infallible>("", root, 0, &mut |key, _, value| {
        found.extend(value.map(|(value_type, value)| Entry { value_type, ..string(key, &value) }));
        Ok(())
    });
    found.sort_by(|one, other| one.key.cmp(&other.key));
    found
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_pulled_file_has_exactly_its_namespace(entries in any_entries(), description in any_text(), crlf in any::<bool>()) {
        let settings = Settings { description, parents: vec!["base".to_owned(), "1.5".to_owned()] };
        let text = pulled::write(&settings, &entries);
        let saved = if crlf { text.replace('\n', "\r\n") } else { text.clone() };
        let mut parsed = read(None, &saved, None, &Destination::namespace("n")).expect("a file");
        prop_assert_eq!(parsed.problems.text() + &parsed.warnings.text(), "", "{}", text);
        prop_assert_eq!((parsed.source, parsed.settings), (Some(Source::Pulled), Some(settings)));

        let (secrets, plain): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| entry.secret);
        prop_assert_eq!(parsed.secrets, BTreeSet::from_iter(secrets.into_iter().map(|entry| entry.key)));
        parsed.lines.sort_by(|one, other| one.key.cmp(&other.key));
        let line = |entry: Entry| Line { labels: Some(entry.labels.clone().unwrap_or_default()), ..entry.into() };
        prop_assert_eq!(parsed.lines, Vec::from_iter(plain.into_iter().map(line)), "{}", text);
    }

    #[test]
    fn an_import_restores_what_a_writer_accepts(entries in new_entries()) {
        // A writer refuses a file for one entry.
        let accepted = |write: &dyn Fn(&[Entry]) -> Option<String>| {
            let some = Vec::from_iter(entries.iter().filter(|it| write(std::slice::from_ref(it)).is_some()).cloned());
            (write(&some).expect("each entry was accepted"), some)
        };
        for format in [FileFormat::Properties, FileFormat::Yaml, FileFormat::Json] {
            let (text, some) = accepted(&|entries| flat(format, entries));
            assert_restores(&text, Source::named(format.as_str()).expect("a reader"), &some);
        }
        for (name, format) in StoreFormat::ALL {
            let (text, some) = accepted(&|entries| format.write("n", entries).ok());
            assert_restores(&text, Source::named(name).expect("a reader"), &some);
        }
        for (format, entry) in entries.iter().flat_map(|it| [(FileFormat::Env, it), (FileFormat::DotEnv, it)]) {
            let Some(text) = flat(format, std::slice::from_ref(entry)) else { continue };
            let key = Variables::default().add(&entry.key, "").expect("it was accepted");
            assert_restores(&text, Source::Env, &[Entry { key, ..entry.clone() }]);
        }
        let lines = entries.iter().map(|it| serde_json::to_string(&Line::from(it.clone())).expect("JSON"));
        assert_restores(&Vec::from_iter(lines).join("\n"), Source::Entries, &entries);
    }

    #[test]
    fn an_import_restores_a_nested_file(entries in new_entries(), levels in 1..12_usize) {
        let (yaml, json) = nested(&entries, Dialect::Plain, levels);
        assert_restores(&yaml, Source::Yaml, &entries);
        assert_restores(&json, Source::Json, &entries);
    }

    #[test]
    fn spring_flattens_a_file_to_the_keys_that_were_nested(mut entries in new_entries(), levels in 1..12_usize) {
        // YAML gets another notation of an exponent.
        entries.retain(|it| it.value_type != ValueType::Number || !it.value.contains(['e', 'E']));
        entries.retain(|it| !matches!(it.value_type, ValueType::Json | ValueType::Yaml));
        let (yaml, json) = nested(&entries, Dialect::Spring, levels);
        prop_assert_eq!(&properties(&Dialect::Spring.yaml().documents(&yaml).expect("YAML")[0]), &entries, "{}", yaml);
        // The names of JSON are strings. Spring binds `m.404` as it binds `m[404]`.
        let bound = |entries: &[Entry]| {
            let dotted = |key: &str| INDEX.replace_all(key, ".$1").into_owned();
            BTreeSet::from_iter(entries.iter().map(|it| (dotted(&it.key), it.value.clone())))
        };
        let read = properties(&json::tree(&json).expect("JSON").root);
        prop_assert_eq!((read.len(), bound(&read)), (entries.len(), bound(&entries)), "{}", json);
    }
}

#[test]
fn spring_gets_lists_where_indexes_have_no_gaps() {
    let keys = ["[0]", "a", "a.b", "l[0][0]", "l[1].q", "m[404]", "m[a.b].c", "n.1", "n[1]", "o.[0]"];
    let (yaml, json) = nested(&keys.map(|key| string(key, "")), Dialect::Spring, 128);
    expect_test::expect![[r#"
        "[0]": ""
        a: ""
        a.b: ""
        l:
          -
            - ""
          -
            q: ""
        m:
          404: ""
          "[a.b]":
            c: ""
        "n":
          "[1]": ""
          "1": ""
        "o.[0]": ""
        {"[0]":"","a":"","a.b":"","l":[[""],{"q":""}],"m":{"404":"","[a.b]":{"c":""}},"n":{"[1]":"","1":""},"o.[0]":""}"#]]
    .assert_eq(&(yaml + &json));
}

#[test]
fn a_value_that_looks_like_utf16_returns_from_an_export() {
    let entries = [string("a", "\0!\0a"), string("b", "a\0b\0")];
    for (name, format) in [("consul", StoreFormat::Consul), ("etcd", StoreFormat::Etcd)] {
        let text = format.write("n", &entries).expect("base64 has any value");
        assert_restores(&text, Source::named(name).expect("a reader"), &entries);
    }
}

/// The name of a member of a JSON value can be longer than a key, and than a line of YAML allows.
#[test]
fn a_long_name_is_read_again() {
    let long = "x".repeat(1100);
    let entries = [string(&format!("a.{long}"), "1"), string(&format!("b.{long}.c"), "2")];
    let (yaml, _) = nested(&entries, Dialect::Spring, 128);
    assert_eq!(properties(&Dialect::Spring.yaml().documents(&yaml).expect("YAML")[0]), entries);
}

#[test]
fn properties_have_every_character_in_ascii() {
    let mut values: Vec<String> = (0..=0x17f).filter_map(char::from_u32).map(|c| c.to_string()).collect();
    values.extend((0..128u8).map(|byte| format!("a{0}{0}", char::from(byte))));
    let harder = ["", "  two  ", "= x", ":x", "#x", "!x", "a\\", "\\u0041", "a\\\nb", "ä€😀", "\u{2028}", "${x}"];
    values.extend(harder.map(str::to_owned));
    for key in ["a", "db.url", "a:b", "@x/y~z", ":", "a::b"] {
        let mut entries = Vec::from_iter((100..).zip(&values).map(|(n, value)| string(&format!("{key}{n}"), value)));
        entries.insert(0, string(key, " x"));
        let text = flat(FileFormat::Properties, &entries).expect("everything can be said");
        assert!(text.bytes().all(|byte| byte == b'\n' || (b' '..=b'~').contains(&byte)));
        assert_restores(&text, Source::Properties, &entries);
    }
}
