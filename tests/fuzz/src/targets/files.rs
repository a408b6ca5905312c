//! The readers of `confman import`. A short input is repeated to a long file, which shows work that grows faster than it.

use confman_cli::probe_file;
use confman_core::base::Encoding;

use super::memory::{bounded, in_proportion};

const PIECE_BYTES: usize = 2 << 10;
/// What the limits for aliases allow.
const ALIASES_BYTES_MAX: usize = 256 << 20;

/// Names of files for which the format is detected, and formats.
const KINDS: [(&str, Option<&str>); 14] = [
    ("-", None),
    ("a.json", None),
    ("a.yaml", None),
    ("-", Some("entries")),
    ("-", Some("env")),
    ("-", Some("properties")),
    ("-", Some("ini")),
    ("-", Some("yaml")),
    ("-", Some("json")),
    ("-", Some("toml")),
    ("-", Some("consul")),
    ("-", Some("etcd")),
    ("-", Some("azure")),
    ("-", Some("kubernetes")),
];

/// The first byte is the kind. The rest are pieces between zeros, of which every second one is repeated.
pub fn run(data: &[u8]) {
    let Some((kind, rest)) = data.split_first() else { return };
    let (name, format) = KINDS[usize::from(*kind) % KINDS.len()];
    let pieces = rest.split(|byte| *byte == 0).take(5).enumerate();
    let file: Vec<u8> = pieces.flat_map(|(n, it)| it.repeat(1 + n % 2 * PIECE_BYTES / it.len().max(1))).collect();
    // Patterns are compiled at their first use.
    for first in ["a: [0644, 1.2.3, .5]", "@"] {
        let _ = probe_file("a.yaml", first.as_bytes(), None, Encoding::UTF_8);
    }
    let read = || probe_file(name, &file, format, Encoding::UTF_8);
    let has_aliases = file.contains(&b'&') && file.contains(&b'*');
    // An item of two bytes can have a key of 512, which a message repeats.
    let read = if has_aliases { bounded(ALIASES_BYTES_MAX, read) } else { in_proportion(2 * file.len() + 256, read) };
    let Ok(read) = read else { return };
    assert_eq!(read.numbers.len(), read.entries.len(), "each entry has its line");
    for (key, value_type, value) in &read.entries {
        assert!(value_type.check(value).is_ok(), "{key:?} has a value of its type");
    }
    for (_, why) in read.problems.iter().chain(&read.warnings) {
        assert!(!why.contains(char::is_control), "{why:?}");
    }
}

/// An example of each format, with the format given and detected.
pub fn seeds() -> Vec<Vec<u8>> {
    let examples = [
        (3, r#"{"namespace":"n","key":"a","type":"json","value":"[1]","labels":{"a":"b"}}"#),
        (4, "export\tA='x'\"\\n\" # c\n\0B=\"\\\"'\n\0C=${D}#e\n"),
        (5, "a=\\u00e9\\\n\0\\\\\\\n\0 b\n#---\nspring.config.activate.on-profile=!(a & b), c\nl[0]:1\n"),
        (6, "[\0s\0 \"t\"]\n\0a = 'b'\n  c\n\0d: e ; f\n"),
        (7, "a: &a {b: [0x10, .5, ~], c: !!str 1}\nd:\n  - <<: *a\n---\nspring.profiles: [a]\ne: |\n  f\n"),
        (7, "@a@"),
        (7, "\0a: {\0b: 1\0}\0"),
        (8, "{\"a\": \0{\"b\":\0[1e3, \"\\ud83d\\ude00\", /* c */ null,]\0}\0}"),
        (8, "{\0/* \0"),
        (
            7,
            "confman: namespace/v1\nparents: [a]\nentries:\n  a: &a {b: no}\n\0  c: *a\n\0types: {c: json}\nlabels: {c: {d: e}}\nsecrets: [f]\n",
        ),
        (9, "a.b = 0x10\n[t]\nc = \0[\0{d = 1979-05-27}\0]\0\n[[u]]\ne = 'f'\n"),
        (10, r#"[{"key":"a/b","flags":1,"value":"eA=="}]"#),
        (11, r#"{"header":{"revision":1},"kvs":[{"key":"YQ==","value":"eA==","lease":1}],"more":true,"count":2}"#),
        (12, r#"{"items":[{"key":"a","value":"{}","label":"l","content_type":"a+json","tags":{"t":"u"}}]}"#),
        (13, "apiVersion: v1\nkind: SecretList\nitems:\n\0- data: {a: eA==}\n  stringData: {b: c}\n\0"),
    ];
    let seeds = |(kind, text): (u8, &str)| [kind, 0].map(|kind| [&[kind], text.as_bytes()].concat());
    examples.into_iter().flat_map(seeds).collect()
}
