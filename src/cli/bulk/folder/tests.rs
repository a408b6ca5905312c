use expect_test::expect;

use super::file::{self, File};
use super::layout::{self, Found};
use super::plan::{Difference, Remarks};
use super::report;
use crate::formats::{Settings, Source, pulled};
use crate::wire::{Entry, Namespace, ValueType};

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
    let text = pulled::write(&Settings::default(), &[entry("a", ValueType::String, &lines("<b>\u{e4}"))]);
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
