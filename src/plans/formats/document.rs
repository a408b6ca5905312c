//! The entries of a YAML, JSON or TOML document. A key is the path of names to a value, and a list is one value.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use confman_core::syntax::tree::{Kind, Member, Node};
use confman_core::wire::ValueType;

use super::dialect::{self, ALIAS_BYTES_MAX, Dialect};
use super::fingerprint::Fingerprint;
use super::problems::refuse;
use super::{Budget, Destination, KEY_BYTES_MAX, Leaf, LeafWarning, Parsed, Unreadable, json, nesting, spelling, toml};

/// Maximum number of entries that aliases add to a file.
pub(super) const ALIAS_ENTRIES_MAX: usize = 100_000;

const MODERNIZED: &str =
    "imported as a boolean or a number, but YAML 1.2 reads a string: put it in quotes if it is one";

/// The type and value of the entry for a node, which has this key.
type Value<'a> = &'a dyn Fn(&str, &Node) -> Result<(ValueType, String), String>;

/// The language of a tree.
#[derive(Clone, Copy)]
pub(super) enum Notation {
    Yaml,
    Json,
    Toml,
}

impl Notation {
    /// Says how other programs read a scalar.
    fn warning(self, node: &Node) -> Option<&'static str> {
        match (self, &node.kind, node.tag.as_deref()) {
            (Notation::Yaml, Kind::Scalar { text, is_plain: true }, None) => dialect::ambiguity(text),
            (Notation::Yaml, Kind::Scalar { text, .. }, Some("!!timestamp")) => dialect::ambiguity(text),
            (Notation::Yaml, _, Some("!")) => Some("imported as a string, but PyYAML ignores the tag !: use quotes"),
            (Notation::Toml, _, Some(_)) => Some("a date, a time, inf or nan is imported as a string"),
            _ => None,
        }
    }

    /// The label that gives a value back as it is written, if it needs one.
    fn spelling(self, node: &Node) -> Option<(&'static str, &'static str)> {
        match self {
            Notation::Yaml => spelling::of_yaml(node).map(|label| (spelling::YAML, label)),
            Notation::Toml if node.tag.is_some() => Some((spelling::TOML, spelling::PLAIN)),
            _ => None,
        }
    }
}

/// The items of each document.
pub fn yaml(roots: &[Rc<Node>], to: &Destination<'_>, parsed: &mut Parsed) -> Result<Vec<Vec<Leaf>>, Unreadable> {
    let mut walk = Walk::new(to, &|_, node| Dialect::Plain.value(node), Notation::Yaml);
    roots.iter().map(|root| walk.document(root, parsed)).collect()
}

pub fn json(tree: &json::Tree<'_>, to: &Destination<'_>, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let value = |_: &str, node: &Node| match &node.kind {
        // A number that is out of range is an invalid number.
        Kind::Scalar { text, is_plain: true } if !text.starts_with(['t', 'f', 'n']) => {
            Ok((ValueType::Number, text.clone()))
        }
        Kind::Scalar { .. } => Dialect::Plain.value(node),
        Kind::Map(members) if members.is_empty() => Dialect::Plain.value(node),
        _ => Ok((ValueType::Json, json::compact(tree.texts[&std::ptr::from_ref(node)]))),
    };
    Walk::new(to, &value, Notation::Json).document(&tree.root, parsed)
}

pub(super) fn toml(text: &str, to: &Destination<'_>, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    Walk::new(to, &|_, node| Dialect::Plain.value(node), Notation::Toml).document(&*toml::tree(text)?, parsed)
}

pub(super) struct Walk<'a> {
    to: &'a Destination<'a>,
    value: Value<'a>,
    notation: Notation,
    /// The prefix of the destination, and the path to the current node.
    key: String,
    /// Where the names of that path end.
    ends: Vec<usize>,
    /// What programs read from that path, and from the value at its end.
    fingerprint: Fingerprint,
    /// Whether that path has a name like `404` without quotes.
    has_plain_name: bool,
    leaves: Vec<Leaf>,
    is_nested: bool,
    /// Whether the file declares the types of `to.objects`. Then no program has to guess the type of such a scalar.
    has_types: bool,
    /// The nodes that aliases share, and that have been visited.
    shared: BTreeSet<*const Node>,
    repeated_entries: usize,
    repeated_key_bytes: usize,
}

impl<'a> Walk<'a> {
    pub fn new(to: &'a Destination<'a>, value: Value<'a>, notation: Notation) -> Walk<'a> {
        let (key, leaves, shared) = (to.prefix.to_owned(), Vec::new(), BTreeSet::new());
        Walk {
            to,
            value,
            notation,
            key,
            ends: Vec::new(),
            fingerprint: Fingerprint::default(),
            has_plain_name: false,
            leaves,
            is_nested: false,
            has_types: false,
            shared,
            repeated_entries: 0,
            repeated_key_bytes: 0,
        }
    }

    pub fn with_declared_types(self) -> Walk<'a> {
        Walk { has_types: true, ..self }
    }

    pub fn document(&mut self, root: &Node, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
        let Kind::Map(members) = &root.kind else { return Err(refuse(root.line, "the document is not a mapping")) };
        if unknown_tag(root).is_some() {
            return Err(refuse(root.line, super::dialect::UNSUPPORTED_TAG));
        }
        self.members(members, false, &mut parsed.budget)?;
        parsed.is_nested |= self.is_nested;
        Ok(std::mem::take(&mut self.leaves))
    }

    fn members(&mut self, members: &[Member], is_repeated: bool, budget: &mut Budget) -> Result<(), Unreadable> {
        // A mapping that has the name of another member is refused: programs take the last one, or merge them.
        let mut by_name = BTreeMap::<&str, Vec<&Member>>::new();
        members.iter().for_each(|member| by_name.entry(&member.name).or_default().push(member));
        by_name.retain(|_, all| all.len() > 1 && all.iter().any(|it| matches!(it.value.kind, Kind::Map(_))));
        let start = self.key.len();
        let outer = self.fingerprint;
        let is_in_plain_name = self.has_plain_name;
        for member in members {
            let Member { name, line, value: node, .. } = member;
            self.fingerprint = outer.within(member);
            self.has_plain_name = is_in_plain_name || (member.is_plain && !dialect::is_always_text(name));
            let is_repeated = is_repeated || (Rc::strong_count(node) > 1 && !self.shared.insert(Rc::as_ptr(node)));
            self.key.truncate(start);
            self.key.push_str(name);
            match (&node.kind, by_name.get(name.as_str())) {
                (_, Some(all)) if std::ptr::eq(all[0], member) => {}
                (_, Some(all)) => {
                    let why = format!("duplicate key: first set on line {}", all[0].line);
                    let leaf = Leaf { fingerprint: self.fingerprint, ..Leaf::new(*line, String::new(), Err(why)) };
                    self.add(leaf, is_repeated, budget)?;
                }
                (Kind::Map(inner), None) if !inner.is_empty() && !self.is_one_entry(node) => {
                    self.is_nested = true;
                    self.ends.push(self.key.len());
                    self.key.push_str(self.to.separator);
                    self.members(inner, is_repeated, budget)?;
                    self.ends.pop();
                }
                _ => self.add(self.leaf(*line, node), is_repeated, budget)?,
            }
        }
        self.key.truncate(start);
        self.fingerprint = outer;
        self.has_plain_name = is_in_plain_name;
        Ok(())
    }

    /// The item for a value, without its key.
    fn leaf(&self, line: usize, written: &Node) -> Leaf {
        let is_plain_yaml = matches!(self.notation, Notation::Yaml) && !self.has_types;
        let modernized = is_plain_yaml.then(|| spelling::modernized(written)).flatten();
        let node = modernized.as_ref().unwrap_or(written);
        let mut leaf = Leaf::new(line, String::new(), (self.value)(&self.key, node));
        leaf.fingerprint = self.fingerprint.with_value(node);

        let label = self.notation.spelling(written).filter(|_| !self.has_types);
        if let Some((name, value)) = label {
            spelling::add(&mut leaf.labels, name, value);
            leaf.fingerprint.has_fragile_tag = self.fingerprint.has_fragile_tag;
        }
        if is_plain_yaml && self.has_plain_name {
            spelling::add(&mut leaf.labels, spelling::YAML_NAMES, spelling::PLAIN);
        }
        let is_scalar = matches!(node.kind, Kind::Scalar { .. });
        if !(is_scalar && self.has_types && self.to.objects.binary_search(&self.key).is_ok()) {
            self.add_warnings(node, label.is_some(), &mut leaf.warnings);
        }
        leaf.with_warning(modernized.map(|_| MODERNIZED))
    }

    /// A mapping with an unknown tag or too long a key is one invalid entry.
    fn is_one_entry(&self, node: &Node) -> bool {
        self.to.objects.binary_search(&self.key).is_ok()
            || unknown_tag(node).is_some()
            || self.key.len() > KEY_BYTES_MAX
    }

    /// Collects the first warning of each kind.
    fn add_warnings(&self, node: &Node, comes_back: bool, found: &mut Vec<LeafWarning>) {
        match &node.kind {
            Kind::Scalar { text, .. } => {
                let new = self.notation.warning(node).filter(|why| found.iter().all(|known| known.why != *why));
                let Some(why) = new else { return };
                let is_string = matches!(Dialect::Plain.value(node), Ok((ValueType::String, _)));
                // A file that declares types is ours, and no other program reads it. A string `no` is taken for true.
                let is_changed = dialect::old_boolean(text).is_some() || !(comes_back || self.has_types);
                found.push(LeafWarning { line: node.line, why, changes_meaning: is_string && is_changed });
            }
            Kind::List(items) => items.iter().for_each(|item| self.add_warnings(item, comes_back, found)),
            Kind::Map(members) => members.iter().for_each(|member| self.add_warnings(&member.value, comes_back, found)),
        }
    }

    /// Adds an item with the current key.
    fn add(&mut self, mut leaf: Leaf, is_repeated: bool, budget: &mut Budget) -> Result<(), Unreadable> {
        let line = leaf.line;
        if is_repeated {
            self.repeated_entries += 1;
            self.repeated_key_bytes += self.key.len();
        }
        if self.repeated_entries > ALIAS_ENTRIES_MAX {
            return Err(refuse(line, format!("aliases add more than {ALIAS_ENTRIES_MAX} entries")));
        }
        if self.repeated_key_bytes > ALIAS_BYTES_MAX {
            return Err(refuse(line, format!("aliases add more than {} MiB of keys", ALIAS_BYTES_MAX >> 20)));
        }
        let labels = match self.has_types || self.key.len() > KEY_BYTES_MAX {
            true => Ok(None),
            false => nesting::label(&self.key, self.to.separator, self.to.prefix.len(), &self.ends),
        };
        match labels {
            Ok(Some(labels)) => leaf.labels.get_or_insert_default().extend(labels),
            Err(why) if self.is_nested => leaf = leaf.with_warning(Some(why)),
            _ => {}
        }
        leaf.key = self.key[self.to.prefix.len()..].to_owned();
        self.leaves.push(budget.admit(leaf)?);
        Ok(())
    }
}

fn unknown_tag(mapping: &Node) -> Option<&str> {
    mapping.tag.as_deref().filter(|tag| !matches!(*tag, "!" | "!!map"))
}
