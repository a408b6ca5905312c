//! The file of a namespace that `confman pull` writes: entries with their types and labels, settings, and the names of
//! secrets. Its entries are read like those of a plain document, with the same problems and warnings.

#[cfg(feature = "program")]
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use confman_core::base::limits::DESCRIPTION_BYTES_MAX;
use confman_core::model;
use confman_core::syntax::tree::{Kind, Member, Node};
use confman_core::wire::{Labels, Settings, ValueType, check_names};

#[cfg(feature = "program")]
pub use self::write::line;
#[cfg(feature = "program")]
pub use self::write::{value, write};
use super::document::{Notation, Walk};
use super::{Budget, Destination, Dialect, Leaf, Parsed, Problems, Remedy, Source, Unreadable};

/// The value of the key `confman`.
const MARKER: &str = "namespace/v1";
const SECTIONS: [&str; 6] = ["description", "parents", "entries", "types", "labels", "secrets"];

/// The items of a pulled file. `None` if no document has the marker.
pub(super) fn leaves(
    roots: &[Rc<Node>],
    notation: Notation,
    to: &Destination<'_>,
    parsed: &mut Parsed,
) -> Result<Option<Vec<Leaf>>, Unreadable> {
    let Some((root, (line, marker))) = roots.iter().find_map(|root| Some((root, marker(root)?))) else {
        return Ok(None);
    };
    if !to.profiles.is_empty() {
        return Err(Unreadable::new("a pulled file has no Spring profiles").remedy(Remedy::NoProfile));
    }
    if to.separator != "." {
        return Err(Unreadable::new("the separator of a pulled file is a dot").remedy(Remedy::Separator));
    }
    (parsed.source, parsed.settings) = (Some(Source::Pulled), Some(Settings::default()));
    if let Some(second) = roots.get(1) {
        parsed.problems.add(second.line, "a pulled file has one YAML document: remove the lines `---`");
    } else if marker != MARKER {
        parsed.problems.add(line, format!("unknown format {marker:?}: it needs a newer version of confman"));
    } else {
        return sections(root, notation, parsed).map(Some);
    }
    Ok(Some(Vec::new()))
}

/// The marker with its line.
fn marker(root: &Node) -> Option<(usize, &str)> {
    let Kind::Map(members) = &root.kind else { return None };
    let member = members.iter().find(|member| member.name == "confman")?;
    let Kind::Scalar { text, .. } = &member.value.kind else { return None };
    text.starts_with("namespace/v").then_some((member.line, text))
}

fn sections(root: &Node, notation: Notation, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let mut reader = Reader { problems: &mut parsed.problems };
    let sections = reader.members(root);
    let section = |name: &str| sections.iter().find(|it| it.name == name).map(|it| &*it.value);
    for unknown in sections.iter().filter(|it| it.name != "confman" && !SECTIONS.contains(&it.name.as_str())) {
        let why = format!("unknown section {:?}: expected {}", unknown.name, SECTIONS.join(", "));
        reader.problems.add(unknown.line, why);
    }
    for list in ["secrets", "parents"].into_iter().filter_map(section) {
        if let Kind::List(names) = &list.kind {
            names.iter().try_for_each(|_| parsed.budget.spend(0, false))?;
        }
    }
    let types = section("types").map(|node| reader.types(node)).unwrap_or_default();
    let labels = section("labels").map(|node| reader.labels(node)).unwrap_or_default();
    let mut leaves = match section("entries") {
        Some(node @ Node { kind: Kind::Map(_), .. }) => {
            entries(node, notation, &types, std::mem::take(&mut parsed.budget))?
        }
        Some(node) => {
            reader.members(node);
            Vec::new()
        }
        None => {
            reader.problems.add(root.line, "missing section \"entries\": write `entries: {}` for none");
            Vec::new()
        }
    };
    let keys = BTreeSet::from_iter(leaves.iter().map(|leaf| leaf.key.as_str()));
    let mut invalid = reader.invalid_keys(&types, "a type", &keys);
    invalid.extend(reader.invalid_keys(&labels, "labels", &keys));
    for (line, key) in section("secrets").map(|node| reader.names(node)).unwrap_or_default() {
        parsed.secrets.insert(key.clone());
        if keys.contains(key.as_str()) {
            reader.problems.add(line, format!("{key:?} is both a secret and an entry: remove its value from the file"));
            invalid.insert(key);
        }
    }
    parsed.settings = Some(reader.settings(section("description"), section("parents")));
    leaves.retain(|leaf| !invalid.contains(&leaf.key));
    for leaf in &mut leaves {
        leaf.labels = Some(labels.get(leaf.key.as_str()).and_then(|(_, it)| it.clone().ok()).unwrap_or_default());
    }
    Ok(leaves)
}

/// What a section says about each key, with its line. The error says why that is invalid.
type Declared<'a, T> = BTreeMap<&'a str, (usize, Result<T, String>)>;

/// The value of an entry with a declared type is its text, or a list or mapping as JSON.
fn entries(
    node: &Node,
    notation: Notation,
    types: &Declared<'_, ValueType>,
    budget: Budget,
) -> Result<Vec<Leaf>, Unreadable> {
    let declared = |key: &str| types.get(key).and_then(|(_, value_type)| value_type.clone().ok());
    let value = |key: &str, node: &Node| match (&node.kind, declared(key)) {
        (Kind::Scalar { text, .. }, Some(declared)) if node.tag.is_none() => Ok((declared, text.clone())),
        (Kind::List(_) | Kind::Map(_), Some(ValueType::String)) => Err("expected a text".to_owned()),
        (_, declared) => Dialect::Plain.value(node).map(|(found, value)| (declared.unwrap_or(found), value)),
    };
    let objects = &Vec::from_iter(types.keys().map(|key| (*key).to_owned()));
    let to = Destination { objects, ..Destination::namespace("") };
    Walk::new(&to, &value, notation).with_declared_types().document(node, &mut Parsed { budget, ..Parsed::default() })
}

struct Reader<'a> {
    problems: &'a mut Problems,
}

fn is_empty(node: &Node) -> bool {
    matches!(&node.kind, Kind::Scalar { text, is_plain: true } if text.is_empty())
}

impl Reader<'_> {
    fn members<'n>(&mut self, node: &'n Node) -> &'n [Member] {
        let Kind::Map(members) = &node.kind else {
            if !is_empty(node) {
                self.problems.add(node.line, "expected lines like `name: value`");
            }
            return &[];
        };
        let mut seen = BTreeSet::new();
        for member in members.iter().filter(|member| !seen.insert(&member.name)) {
            self.problems.add(member.line, format!("duplicate key {:?}", member.name));
        }
        members
    }

    fn text(&mut self, node: &Node) -> String {
        match &node.kind {
            Kind::Scalar { text, .. } => return text.clone(),
            _ => self.problems.add(node.line, "expected a text"),
        }
        String::new()
    }

    /// A list of names, each with its line.
    fn names(&mut self, node: &Node) -> Vec<(usize, String)> {
        let Kind::List(items) = &node.kind else {
            if !is_empty(node) {
                self.problems.add(node.line, "expected a list, like [a, b]");
            }
            return Vec::new();
        };
        let (names, mut seen) = (Vec::from_iter(items.iter().map(|it| (it.line, self.text(it)))), BTreeSet::new());
        for (line, name) in names.iter().filter(|(_, name)| !seen.insert(name)) {
            self.problems.add(*line, format!("{name:?} is in the list twice"));
        }
        names
    }

    fn settings(&mut self, description: Option<&Node>, parents: Option<&Node>) -> Settings {
        let mut settings = Settings::default();
        if let Some(node) = description {
            settings.description = self.text(node);
            if settings.description.len() > DESCRIPTION_BYTES_MAX {
                self.problems.add(node.line, format!("a description has at most {DESCRIPTION_BYTES_MAX} bytes"));
            }
        }
        for (line, parent) in parents.map(|node| self.names(node)).unwrap_or_default() {
            if let Err(error) = check_names(&parent, "key") {
                self.problems.add(line, format!("invalid parent {parent:?}: {error}"));
            }
            settings.parents.push(parent);
        }
        settings
    }

    fn types<'n>(&mut self, node: &'n Node) -> Declared<'n, ValueType> {
        let members = self.members(node);
        let declared = |Member { name, line, value, .. }: &'n Member| {
            let given = self.text(value);
            let invalid = || format!("invalid type {given:?}: expected string, number, boolean, json or yaml");
            (name.as_str(), (*line, ValueType::ALL.into_iter().find(|it| it.as_str() == given).ok_or_else(invalid)))
        };
        members.iter().map(declared).collect()
    }

    fn labels<'n>(&mut self, node: &'n Node) -> Declared<'n, Labels> {
        let members = self.members(node);
        let declared = |Member { name, line, value, .. }: &'n Member| {
            let labels =
                Labels::from_iter(self.members(value).iter().map(|it| (it.name.clone(), self.text(&it.value))));
            let checked = model::Labels::try_from(labels.clone()).map_err(|error| error.to_string());
            (name.as_str(), (*line, checked.map(|_| labels)))
        };
        members.iter().map(declared).collect()
    }

    /// The keys whose declaration is invalid, or has no entry. Each gets a problem.
    fn invalid_keys<T>(&mut self, declared: &Declared<'_, T>, what: &str, keys: &BTreeSet<&str>) -> BTreeSet<String> {
        let mut invalid = BTreeSet::new();
        for (key, (line, value)) in declared {
            match value {
                Err(why) => self.problems.add(*line, format!("{key:?}: {why}")),
                Ok(_) if keys.contains(key) => continue,
                Ok(_) => self.problems.add(*line, format!("{key:?} has {what}, but is not in \"entries\"")),
            }
            invalid.insert((*key).to_owned());
        }
        invalid
    }
}

#[cfg(test)]
mod tests;
