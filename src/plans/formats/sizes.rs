//! Files that would need too much memory. `scripts/memory` measures the largest ones.

use super::*;

const SMALL: Destination<'static> = Destination { items_max: 100, ..Destination::namespace("n") };

fn is_too_large(text: &str, source: Option<Source>, to: &Destination<'_>) -> bool {
    read(None, text, source, to).is_err_and(|unreadable| unreadable.is_too_large)
}

#[test]
fn every_format_counts_its_items_and_their_names() {
    let prefix = "p".repeat(500);
    for source in Source::SELECTABLE.into_iter().chain([Source::Pulled]) {
        let (start, item, between, end) = match source {
            Source::Entries => ("", r#"{"namespace":"n","key":"N","value":""}"#, "\n", ""),
            Source::Env | Source::Properties | Source::Ini | Source::Toml => ("", "kN=1", "\n", ""),
            Source::Yaml | Source::Json => ("{", r#""N": 1"#, ",", "}"),
            Source::Consul | Source::Azure => ("[", r#"{"key":"N"}"#, ",", "]"),
            Source::Etcd => (r#"{"kvs":["#, r#"{"key":"N"}"#, ",", "]}"),
            Source::Kubernetes => ("kind: ConfigMap\ndata: {", "N: a", ",", "}"),
            Source::Pulled => ("confman: namespace/v1\nentries: {", "N: a", ",", "}"),
        };
        let file = |count| {
            let items = Vec::from_iter((0..count).map(|n: usize| item.replace('N', &n.to_string())));
            format!("{start}{}{end}", items.join(between))
        };
        assert!(read(None, &file(100), Some(source), &SMALL).is_ok(), "{source:?}");
        // An export is long enough for any number of entries.
        assert_eq!(is_too_large(&file(101), Some(source), &SMALL), source != Source::Entries, "{source:?}");
        assert!(is_too_large(&file(20), Some(source), &Destination { prefix: &prefix, ..SMALL }), "{source:?}");
    }
    assert!(is_too_large(&"a=\n".repeat(101), None, &SMALL));
}

#[test]
fn dense_documents_are_refused_before_they_have_a_tree() {
    let tables = String::from_iter((0..4000).map(|n| format!("k{n}{}=1\n", ".a".repeat(60))));
    for (source, text) in [
        (Source::Json, format!(r#"{{"a":[{}1]}}"#, "1,".repeat(1_600_000))),
        (Source::Yaml, format!("a:\n- [{}]", "1,".repeat(530_000))),
        (Source::Toml, tables),
    ] {
        assert!(is_too_large(&text, Some(source), &Destination::namespace("n")), "{source:?}");
    }
    let shared = String::from_iter((0..4000).map(|n| format!("{}k{n}=1.5\n", "a.".repeat(60))));
    assert!(toml_size::check(&shared).is_ok());
    assert_eq!(json::count_nodes(br#"{"a\",[": [true, -1.5e3, "\\", {}]}"#), 7);
}

#[test]
fn many_warnings_are_only_counted() {
    let parsed = read(None, &"a=\n".repeat(10_100), Some(Source::Env), &Destination::namespace("n")).expect("a file");
    assert_eq!((parsed.warnings.iter().len(), parsed.warnings.count()), (10_000, 10_099));
}

#[test]
fn an_indexed_file_does_not_repeat_a_long_name_without_limit() {
    let value = format!(r#"{{"{}":[{}1]}}"#, "n".repeat(500_000), "1,".repeat(70));
    let entry =
        confman_core::wire::Entry { key: "k".to_owned(), value_type: ValueType::Json, value, ..Default::default() };
    assert!(layout::Layout::Indexed.write_whole(&[entry]).is_err());
}
