//! Many entries in one file, for the editor of the user.
//!
//! Each entry is one line: `namespace key type "value" {"label":"value"}`. The value is a JSON string, so every value
//! reads back exactly. The labels are optional. `namespace key delete` deletes an entry, and `#` begins a comment line.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::process::Command;

use confman_core::wire::{ChangeDiff, Compare, Entry, Labels, SetRequest, TxnOp, TxnRequest, ValueType};
use confman_real::temporary_folder;
use serde::Serialize;
use tempfile::TempDir;

use crate::connection::variable;
use crate::{Failure, input, output};

const FORMAT: &str = r#"# Each line is one entry: namespace, key, type, the value as a JSON string, and optional labels.
#   payments db.url string "postgres://db-1/payments" {"env":"prod"}
#   payments db.old delete
"#;

/// A namespace and a key.
type Name = (String, String);

/// The text for the editor, and the entries that it shows.
pub(super) struct Sheet {
    text: String,
    /// The current entries. `None` if an entry does not exist.
    seen: BTreeMap<Name, Option<Entry>>,
    /// The operations that name their labels. They go on doing so: a revert stays one only with the same operations.
    labelled: BTreeSet<Name>,
    /// Comparisons of entries that the change does not write.
    conditions: Vec<Compare>,
    /// Whether the lines are current entries, and not the operations of a change.
    is_new: bool,
}

/// What a user has made of a sheet.
pub(super) struct Edited {
    pub txn: TxnRequest,
    /// The entries whose operations stay as they are.
    pub keep: Vec<Name>,
}

impl Sheet {
    pub fn for_new() -> Sheet {
        Sheet::empty("# Only what differs becomes part of the change. A removed line deletes its entry.\n\n", true)
    }

    pub fn for_edit() -> Sheet {
        Sheet::empty("# A removed line leaves the change. Saving rebases the change on the current entries.\n\n", false)
    }

    fn empty(help: &str, is_new: bool) -> Sheet {
        Sheet {
            text: format!("{FORMAT}{help}"),
            seen: BTreeMap::new(),
            labelled: BTreeSet::new(),
            conditions: Vec::new(),
            is_new,
        }
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn add_entry(&mut self, entry: &Entry) {
        if entry.secret {
            let (namespace, key) = (word(&entry.namespace), word(&entry.key));
            self.text += &format!("# {namespace} {key} is a secret: use `confman set --secret --propose`.\n");
        } else if self.seen.insert((entry.namespace.clone(), entry.key.clone()), Some(entry.clone())).is_none() {
            self.text += &line(&entry.namespace, &entry.key, Some(&content(entry)));
        }
    }

    pub fn add_absent(&mut self, namespace: &str, key: &str) {
        self.text += "# This entry does not exist. Remove the # of the next line to create it.\n# ";
        self.text += &line(namespace, key, Some(&SetRequest::default()));
    }

    /// Adds an operation of a change. `live` is the current entry.
    pub fn add_proposed(&mut self, item: &ChangeDiff, live: Option<Entry>) {
        let ChangeDiff { namespace, key, base, proposed, stale, .. } = item;
        let base = base.clone().map(Entry::from);
        if *stale {
            self.text += "# The next entry has changed since this change was written.\n";
            self.comment("base", base.as_ref());
            self.comment("live", live.as_ref());
        }
        if proposed.as_ref().is_some_and(|new| new.value.is_none()) {
            self.text += &format!("# The change sets this secret.\n{} {} keep\n", word(namespace), word(key));
            return;
        }
        if proposed.as_ref().is_some_and(|new| new.labels.is_some()) {
            self.labelled.insert((namespace.clone(), key.clone()));
        }
        let kept = live.as_ref().and_then(|live| live.labels.clone());
        let proposed = proposed.clone().map(|new| SetRequest {
            value: new.value.unwrap_or_default(),
            value_type: new.value_type,
            labels: new.labels.or(kept),
        });
        self.text += &line(namespace, key, proposed.as_ref());
        self.seen.insert((namespace.clone(), key.clone()), live);
    }

    /// Adds a comparison of a change, rebased on the current entry.
    pub fn add_condition(&mut self, compare: &Compare, live: Option<&Entry>) {
        let revision = live.map(|live| live.revision.clone());
        if revision != compare.revision {
            let (namespace, key) = (word(&compare.namespace), word(&compare.key));
            self.text +=
                &format!("# The change depends on {namespace} {key}, which has changed. Saving accepts that.\n");
            self.comment("live", live);
        }
        self.conditions.push(Compare { revision, ..compare.clone() });
    }

    fn comment(&mut self, name: &str, entry: Option<&Entry>) {
        let shown = match entry {
            Some(it) if it.secret => "a secret\n".to_owned(),
            Some(it) => line(&it.namespace, &it.key, Some(&content(it))),
            None => "no entry\n".to_owned(),
        };
        self.text += &format!("# {name}: {shown}");
    }

    /// In the edit of a change, `namespace key keep` leaves an operation as it is.
    pub fn edited(&self, text: &str) -> Result<Edited, String> {
        let kept = |line: &str| {
            let (namespace, rest) = take_word(line.trim(), "namespace").ok()?;
            let (key, rest) = take_word(rest, "key").ok()?;
            (rest == "keep" && !self.is_new && !line.trim().starts_with('#')).then_some((namespace, key))
        };
        let others = Vec::from_iter(text.lines().map(|line| if kept(line).is_some() { "" } else { line })).join("\n");
        Ok(Edited { txn: self.transaction(&others)?, keep: text.lines().filter_map(kept).collect() })
    }

    /// The operations that the edited text asks for, with comparisons on the revisions that were shown.
    fn transaction(&self, edited: &str) -> Result<TxnRequest, String> {
        let mut wanted = parse(edited)?;
        if self.is_new {
            let present: BTreeSet<Name> = wanted.iter().map(|(name, _)| name.clone()).collect();
            wanted.extend(self.seen.keys().filter(|name| !present.contains(*name)).map(|name| (name.clone(), None)));
        }
        let mut txn = TxnRequest::default();
        for (name, new) in wanted {
            let seen = self.seen.get(&name);
            let current = seen.and_then(Option::as_ref);
            if self.is_new && seen.is_some() && new == current.map(content) {
                continue;
            }
            let has_labels = self.labelled.contains(&name);
            let (namespace, key) = name;
            // A line that is added to a new change must not overwrite an entry that its author has not seen.
            if seen.is_some() || (self.is_new && new.is_some()) {
                let revision = current.map(|entry| entry.revision.clone());
                txn.compare.push(Compare { namespace: namespace.clone(), key: key.clone(), revision });
            }
            txn.ops.push(match new {
                Some(SetRequest { value, value_type, labels }) => {
                    let differ = labels.as_ref() != current.and_then(|entry| entry.labels.as_ref());
                    let labels = (differ || has_labels).then(|| labels.unwrap_or_default());
                    TxnOp::SetLabelled { namespace, key, value, value_type, labels }
                }
                None => TxnOp::Delete { namespace, key },
            });
        }
        txn.compare.extend(self.conditions.iter().cloned());
        Ok(txn)
    }
}

fn content(entry: &Entry) -> SetRequest {
    SetRequest { value: entry.value.clone(), value_type: entry.value_type, labels: entry.labels.clone() }
}

/// JSON without characters that a terminal would execute.
fn json(value: &impl Serialize) -> String {
    output::harmless(&serde_json::to_string(value).expect("plain data with string keys"))
}

/// A name, in quotes if it needs them.
fn word(name: &str) -> String {
    let is_plain = !name.is_empty() && name.chars().all(|c| c.is_ascii_graphic() && !matches!(c, '"' | '#'));
    if is_plain { name.to_owned() } else { json(&name) }
}

fn line(namespace: &str, key: &str, new: Option<&SetRequest>) -> String {
    let (namespace, key) = (word(namespace), word(key));
    let Some(SetRequest { value, value_type, labels }) = new else { return format!("{namespace} {key} delete\n") };
    let labels = labels.as_ref().filter(|labels| !labels.is_empty());
    let labels = labels.map(|labels| format!(" {}", json(labels))).unwrap_or_default();
    format!("{namespace} {key} {} {}{labels}\n", value_type.as_str(), json(value))
}

/// The entries of a text. `None` deletes one.
fn parse(text: &str) -> Result<Vec<(Name, Option<SetRequest>)>, String> {
    let (mut entries, mut names) = (Vec::new(), BTreeSet::new());
    for (number, line) in (1usize..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (name, new) = parse_line(line).map_err(|why| format!("line {number}: {why}"))?;
        if !names.insert(name.clone()) {
            return Err(format!("line {number}: an earlier line has the entry {}/{}", name.0, name.1));
        }
        entries.push((name, new));
    }
    Ok(entries)
}

fn parse_line(line: &str) -> Result<(Name, Option<SetRequest>), String> {
    let (namespace, rest) = take_word(line, "namespace")?;
    let (key, rest) = take_word(rest, "key")?;
    let (kind, rest) = take_word(rest, "type")?;
    if kind == "delete" {
        return if rest.is_empty() { Ok(((namespace, key), None)) } else { Err("text follows delete".to_owned()) };
    }
    let value_type = ValueType::ALL.into_iter().find(|it| it.as_str() == kind).ok_or_else(|| {
        format!("unknown type {kind:?}: use {} or delete", ValueType::ALL.map(ValueType::as_str).join(", "))
    })?;
    let (value, rest) = take_string(rest, "value")?;
    let labels = match rest {
        "" => Labels::new(),
        rest => serde_json::from_str(rest).map_err(|_| r#"only labels like {"env":"prod"} may follow the value"#)?,
    };
    let labels = (!labels.is_empty()).then_some(labels);
    Ok(((namespace, key), Some(SetRequest { value, value_type, labels })))
}

/// The first word of a text, and the rest.
fn take_word<'a>(text: &'a str, what: &str) -> Result<(String, &'a str), String> {
    if text.is_empty() {
        return Err(format!("the {what} is missing"));
    }
    if text.starts_with('"') {
        return take_string(text, what);
    }
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    Ok((word.to_owned(), rest.trim_start()))
}

/// The JSON string at the start of a text, and the rest.
fn take_string<'a>(text: &'a str, what: &str) -> Result<(String, &'a str), String> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    match strings.next() {
        Some(Ok(string)) => Ok((string, text[strings.byte_offset()..].trim_start())),
        _ => Err(format!(r#"the {what} is not a JSON string: put it in quotes, and write \", \\ and \n inside"#)),
    }
}

/// A file that only its user can read. It is removed when this is dropped.
pub(super) struct Workspace {
    folder: TempDir,
    file: PathBuf,
}

impl Workspace {
    pub fn new(text: &str) -> Result<Workspace, Failure> {
        let create = || -> io::Result<Workspace> {
            let folder = temporary_folder(&std::env::temp_dir())?;
            let file = folder.path().join("change.txt");
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(&file)?.write_all(text.as_bytes())?;
            Ok(Workspace { folder, file })
        };
        create().map_err(|error| Failure::failed(format!("cannot create the file for the editor: {error}")))
    }

    /// Runs the editor, and returns the text that it has saved.
    pub fn edit(&self) -> Result<String, Failure> {
        let editor = variable("VISUAL").or_else(|| variable("EDITOR")).unwrap_or_else(|| "vi".to_owned());
        // The shell splits a command like `code --wait`.
        let status = Command::new("sh").arg("-c").arg(format!("{editor} \"$1\"")).arg("sh").arg(&self.file).status();
        let status = status.map_err(|error| Failure::failed(format!("cannot start the editor: {error}")))?;
        if !status.success() {
            return Err(Failure::failed(format!("the editor {editor} failed ({status}), so no change was saved")));
        }
        input::file(&self.file).map_err(|error| Failure::invalid(format!("cannot read the edited file: {error}")))
    }

    /// Leaves the file on the disk, and adds its path to the failure.
    pub fn keep(self, failure: Failure) -> Failure {
        std::mem::forget(self.folder);
        let earlier = failure.advice.as_ref().map(|advice| format!("{advice}\n  ")).unwrap_or_default();
        failure.advise(format!("{earlier}Your text is kept in {}", self.file.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(key: &str, value: &str, revision: &str) -> Entry {
        let (key, value, revision) = (key.to_owned(), value.to_owned(), revision.to_owned());
        Entry { namespace: "n".to_owned(), key, value, revision, ..Entry::default() }
    }

    fn labels() -> Labels {
        Labels::from([("env".to_owned(), "a \"b\"".to_owned())])
    }

    fn revisions(txn: &TxnRequest) -> Vec<(&str, Option<&str>)> {
        txn.compare.iter().map(|it| (it.key.as_str(), it.revision.as_deref())).collect()
    }

    #[test]
    fn every_entry_reads_back_exactly() {
        for text in ["", " a b ", "a\r\n\nb\n", "# \"x\" \\", "\x1b[2J\u{9b}\u{202e}\u{2028}ä", "delete"] {
            for value_type in ValueType::ALL {
                for labels in [None, Some(labels())] {
                    let new = SetRequest { value: text.to_owned(), value_type, labels };
                    let parsed = parse(&line("a/b", text, Some(&new)));
                    assert_eq!(parsed, Ok(vec![(("a/b".to_owned(), text.to_owned()), Some(new))]));
                }
            }
        }
    }

    #[test]
    fn an_error_names_its_line() {
        for bad in ["n", "n k", "n k text \"1\"", "n k number 1", "n k string \"1\" x", "n k delete 1", "n a delete"] {
            let error = parse(&format!("# comment\nn a delete\n{bad}\n")).expect_err(bad);
            assert!(error.starts_with("line 3: "), "{error}");
        }
    }

    #[test]
    fn only_differences_become_operations() {
        let mut sheet = Sheet::for_new();
        sheet.add_entry(&entry("same", "1", "1:1"));
        sheet.add_entry(&entry("gone", "1", "1:2"));
        sheet.add_entry(&Entry { labels: Some(labels()), ..entry("bare", "1", "1:3") });
        sheet.add_absent("n", "new");
        assert_eq!(sheet.transaction(sheet.text()), Ok(TxnRequest::default()));
        let txn = sheet.transaction("n same string \"1\"\nn bare string \"1\"\nn new number \"2\"\n").unwrap();
        assert_eq!(revisions(&txn), [("bare", Some("1:3")), ("new", None), ("gone", Some("1:2"))]);
        assert!(matches!(&txn.ops[0], TxnOp::SetLabelled { labels: Some(labels), .. } if labels.is_empty()));
        assert!(matches!(&txn.ops[2], TxnOp::Delete { .. }));
    }

    #[test]
    fn saving_a_stale_change_rebases_it() {
        let item = ChangeDiff {
            namespace: "n".to_owned(),
            key: "k".to_owned(),
            base: Some(entry("k", "old", "1:1").into()),
            proposed: Some(confman_core::wire::Proposed { value: Some("mine".to_owned()), ..Default::default() }),
            stale: true,
            ..ChangeDiff::default()
        };
        let mut sheet = Sheet::for_edit();
        sheet.add_proposed(&item, Some(entry("k", "theirs", "1:2")));
        assert!(sheet.text().contains("# live: n k string \"theirs\"\n"));
        let txn = sheet.transaction(sheet.text()).unwrap();
        assert_eq!(revisions(&txn), [("k", Some("1:2"))]);
        assert_eq!(txn.ops[0].value(), Some(("mine", ValueType::String)));
        assert_eq!(sheet.transaction(""), Ok(TxnRequest::default()));
    }
}
