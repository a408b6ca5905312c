//! Reads the file of a namespace: one that `pull` has written, or a plain one.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::layout::Found;
use crate::base::limits::{DESCRIPTION_BYTES_MAX, VALUE_BYTES_MAX};
use crate::cli::entries::Line;
use crate::cli::source::tree::{self, Kind, Member, Node};
use crate::cli::source::{self, Destination, Parsed, Source, existing};
use crate::cli::{input, output};
use crate::model;
use crate::wire::{Entry, Labels, NewValue, ValueType, check_names};

/// The value of the key `confman` in a pulled file.
pub(super) const MARKER: &str = "namespace/v1";

/// What a file says about its namespace.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct File {
    /// `None` in a plain file, which has only entries.
    pub settings: Option<Settings>,
    /// Without `labels`, an entry keeps those that it has.
    pub entries: BTreeMap<String, NewValue>,
    pub secrets: BTreeSet<String>,
    /// `None` in a pulled file.
    pub plain: Option<Plain>,
}

/// A file that somebody has written. Its meaning depends on the entries that exist, as for `confman import`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plain {
    path: PathBuf,
    source: Source,
    text: String,
    is_nested: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Settings {
    pub description: String,
    pub parents: Vec<String>,
}

/// The error has one line for each problem, with the name of the file.
pub(super) fn read(found: &Found) -> Result<File, String> {
    let named = |text: &str| Vec::from_iter(text.lines().map(|line| format!("{}: {line}", found.path.display())));
    let text = input::file(&found.path).map_err(|error| format!("cannot read {}: {error}", found.path.display()))?;
    let (file, warnings) = parse(found, &text).map_err(|problems| named(&problems).join("\n"))?;
    named(&warnings).iter().for_each(|warning| output::note(warning));
    Ok(file)
}

/// Returns the content and the warnings.
pub(super) fn parse(found: &Found, text: &str) -> Result<(File, String), String> {
    if matches!(found.source, Source::Yaml | Source::Json) && text.contains("namespace/v") {
        let documents = match tree::documents(text) {
            Err(_) if found.source == Source::Json => Vec::new(),
            documents => documents.map_err(|failure| failure.what)?,
        };
        if let Some(root) = documents.iter().find(|root| marker(root).is_some()) {
            if documents.len() > 1 {
                return Err("a pulled file has one YAML document: remove the lines `---`".to_owned());
            }
            return pulled(root, &found.namespace).map(|file| (file, String::new()));
        }
    }
    let mut plain = Plain { path: found.path.clone(), source: found.source, text: text.to_owned(), is_nested: false };
    let parsed = plain.read(&Destination::namespace(&found.namespace))?;
    plain.is_nested = parsed.is_nested;
    let entries = parsed.lines.into_iter().map(entry_of).collect();
    Ok((File { entries, plain: Some(plain), ..File::default() }, parsed.warnings.text()))
}

fn entry_of(line: Line) -> (String, NewValue) {
    (line.key, NewValue { value: line.value, value_type: line.value_type, labels: None, secret: None })
}

impl Plain {
    fn read(&self, destination: &Destination<'_>) -> Result<Parsed, String> {
        let parsed = source::read(Some(&self.path), &self.text, Some(self.source), destination);
        let parsed = parsed.map_err(|failure| failure.what)?;
        if parsed.problems.is_empty() { Ok(parsed) } else { Err(parsed.problems.text()) }
    }
}

impl File {
    /// Gives the entries of a plain file what its format cannot express: see [`existing`].
    pub fn fit(&mut self, namespace: &str, stored: &BTreeMap<String, Entry>) -> Result<(), String> {
        let Some(plain) = &self.plain else { return Ok(()) };
        let objects = &if plain.is_nested { existing::objects(stored.values()) } else { Vec::new() };
        if !objects.is_empty() {
            let parsed = plain.read(&Destination { objects, ..Destination::namespace(namespace) })?;
            self.entries = parsed.lines.into_iter().map(entry_of).collect();
        }
        for (key, new) in &mut self.entries {
            let Some(entry) = stored.get(key) else { continue };
            existing::fit_value(&mut new.value_type, &mut new.value, entry, plain.source);
        }
        Ok(())
    }
}

fn marker(root: &Node) -> Option<&str> {
    let Kind::Map(members) = &root.kind else { return None };
    let Kind::Scalar { text, .. } = &members.iter().find(|member| member.name == "confman")?.value.kind else {
        return None;
    };
    text.starts_with("namespace/v").then_some(text)
}

fn pulled(root: &Node, namespace: &str) -> Result<File, String> {
    if let Some(other) = marker(root).filter(|marker| *marker != MARKER) {
        return Err(format!("unknown format {other:?}: it needs a newer version of confman"));
    }
    let mut reader = Reader { namespace, problems: Vec::new(), types: BTreeMap::new(), file: File::default() };
    let sections = reader.members(root);
    let section = |name: &str| sections.iter().find(|it| it.name == name).map(|it| &*it.value);
    let known = ["confman", "description", "parents", "entries", "types", "labels", "secrets"];
    for unknown in sections.iter().filter(|it| !known.contains(&it.name.as_str())) {
        reader.refuse(unknown.line, format!("unknown section {:?}: expected {}", unknown.name, known[1..].join(", ")));
    }
    section("types").into_iter().for_each(|node| reader.types(node));
    match section("entries") {
        Some(node) => reader.entries(node, ""),
        None => reader.refuse(root.line, "missing section \"entries\": write `entries: {}` for none"),
    }
    for (key, (line, _)) in std::mem::take(&mut reader.types) {
        reader.refuse(line, format!("{key:?} has a type, but is not in \"entries\""));
    }
    section("labels").into_iter().for_each(|node| reader.labels(node));
    for (line, key) in section("secrets").map(|node| reader.names(node)).unwrap_or_default() {
        if reader.file.entries.contains_key(&key) {
            reader.refuse(line, format!("{key:?} is both a secret and an entry: remove its value from the file"));
        }
        reader.file.secrets.insert(key);
    }
    let settings = reader.settings(section("description"), section("parents"));
    if reader.problems.is_empty() {
        return Ok(File { settings: Some(settings), ..reader.file });
    }
    reader.problems.sort();
    Err(Vec::from_iter(reader.problems.iter().map(|(line, why)| format!("line {line}: {why}"))).join("\n"))
}

struct Reader<'a> {
    namespace: &'a str,
    problems: Vec<(usize, String)>,
    /// The declared types whose entries have not been read yet, each with its line.
    types: BTreeMap<String, (usize, ValueType)>,
    file: File,
}

fn is_empty(node: &Node) -> bool {
    matches!(&node.kind, Kind::Scalar { text, is_plain: true } if text.is_empty())
}

impl Reader<'_> {
    fn refuse(&mut self, line: usize, why: impl Into<String>) {
        self.problems.push((line, why.into()));
    }

    fn members<'n>(&mut self, node: &'n Node) -> &'n [Member] {
        let Kind::Map(members) = &node.kind else {
            if !is_empty(node) {
                self.refuse(node.line, "expected lines like `name: value`");
            }
            return &[];
        };
        let mut seen = BTreeSet::new();
        for member in members.iter().filter(|member| !seen.insert(&member.name)) {
            self.refuse(member.line, format!("duplicate key {:?}", member.name));
        }
        members
    }

    fn text(&mut self, node: &Node) -> String {
        match &node.kind {
            Kind::Scalar { text, .. } => return text.clone(),
            _ => self.refuse(node.line, "expected a text"),
        }
        String::new()
    }

    /// A list of names, each with its line.
    fn names(&mut self, node: &Node) -> Vec<(usize, String)> {
        let Kind::List(items) = &node.kind else {
            if !is_empty(node) {
                self.refuse(node.line, "expected a list, like [a, b]");
            }
            return Vec::new();
        };
        let (names, mut seen) = (Vec::from_iter(items.iter().map(|it| (it.line, self.text(it)))), BTreeSet::new());
        for (line, name) in names.iter().filter(|(_, name)| !seen.insert(name)) {
            self.refuse(*line, format!("{name:?} is in the list twice"));
        }
        names
    }

    fn settings(&mut self, description: Option<&Node>, parents: Option<&Node>) -> Settings {
        let mut settings = Settings::default();
        if let Some(node) = description {
            settings.description = self.text(node);
            if settings.description.len() > DESCRIPTION_BYTES_MAX {
                self.refuse(node.line, format!("a description has at most {DESCRIPTION_BYTES_MAX} bytes"));
            }
        }
        for (line, parent) in parents.map(|node| self.names(node)).unwrap_or_default() {
            if let Err(error) = check_names(&parent, "key") {
                self.refuse(line, format!("invalid parent {parent:?}: {error}"));
            }
            settings.parents.push(parent);
        }
        settings
    }

    fn types(&mut self, node: &Node) {
        for Member { name, line, value } in self.members(node) {
            let given = self.text(value);
            match ValueType::ALL.into_iter().find(|known| known.as_str() == given) {
                Some(value_type) => _ = self.types.insert(name.clone(), (*line, value_type)),
                None => self
                    .refuse(*line, format!("invalid type {given:?}: expected string, number, boolean, json or yaml")),
            }
        }
    }

    fn entries(&mut self, node: &Node, prefix: &str) {
        for Member { name, line, value } in self.members(node) {
            let key = format!("{prefix}{name}");
            let is_group = matches!(&value.kind, Kind::Map(members) if !members.is_empty());
            if let Err(error) = check_names(self.namespace, &if is_group { format!("{key}.k") } else { key.clone() }) {
                self.refuse(*line, format!("{key:?}: {error}"));
            } else if is_group && !self.types.contains_key(&key) {
                self.entries(value, &format!("{key}."));
            } else if let Err(why) = self.entry(&key, value) {
                self.refuse(*line, format!("{key:?}: {why}"));
            }
        }
    }

    fn entry(&mut self, key: &str, node: &Node) -> Result<(), String> {
        let declared = self.types.remove(key).map(|(_, value_type)| value_type);
        let (value_type, value) = match (&node.kind, declared) {
            (Kind::Scalar { text, .. }, Some(declared)) if node.tag.is_none() => (declared, text.clone()),
            (Kind::List(_) | Kind::Map(_), Some(ValueType::String)) => return Err("expected a text".to_owned()),
            _ => node.value().map(|(found, value)| (declared.unwrap_or(found), value))?,
        };
        if value.len() > VALUE_BYTES_MAX {
            return Err(format!("the value has {} bytes; the limit is {VALUE_BYTES_MAX}", value.len()));
        }
        value_type.check(&value).map_err(|error| format!("invalid {}: {error}", value_type.as_str()))?;
        let new = NewValue { value, value_type, labels: Some(Labels::new()), secret: None };
        self.file.entries.insert(key.to_owned(), new).map_or(Ok(()), |_| Err("duplicate key".to_owned()))
    }

    fn labels(&mut self, node: &Node) {
        for Member { name, line, value } in self.members(node) {
            let labels =
                Labels::from_iter(self.members(value).iter().map(|it| (it.name.clone(), self.text(&it.value))));
            match (model::Labels::try_from(labels.clone()), self.file.entries.get_mut(name)) {
                (Err(error), _) => self.refuse(*line, format!("{name:?}: {error}")),
                (_, None) => self.refuse(*line, format!("{name:?} has labels, but is not in \"entries\"")),
                (_, Some(entry)) => entry.labels = Some(labels),
            }
        }
    }
}
