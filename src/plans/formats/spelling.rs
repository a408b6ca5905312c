//! Labels that keep how a file spells a value, where its programs read more from that than an entry holds.
//!
//! YAML reads `0644` and `"0644"` differently, and so does an INI file with `a & b`. An import gives such an entry a label,
//! and the writer of that format follows it. A label never has a part of the value, which may be a secret. If the
//! value changes so that the spelling would give it another meaning, the writer ignores the label.

mod blocks;

use std::rc::Rc;

use confman_core::model::LABELS_MAX;
use confman_core::syntax::tree::{Kind, Member, Node};
use confman_core::syntax::write;
use confman_core::wire::{Entry, Labels, ValueType};

use super::dialect::{self, Dialect};
use super::keys::Value;
use super::nested::Style;
use super::{Source, erb, json, ruby, toml};

pub(super) const YAML: &str = "yaml.value";
/// Names like `404` and `on` have no quotes in a file that has an entry with this label.
pub(super) const YAML_NAMES: &str = "yaml.names";
/// The labels that change how an entry appears in a YAML file.
pub const OF_YAML: [&str; 2] = [YAML, YAML_NAMES];
pub(super) const TOML: &str = "toml.value";
pub(super) const INI: &str = "ini.value";

pub(super) const PLAIN: &str = "plain";
pub(super) const SINGLE_QUOTED: &str = "single-quoted";
pub(super) const DOUBLE_QUOTED: &str = "double-quoted";
/// The words of YAML 1.1 for true and false.
const BOOLEANS: [&str; 6] = ["yes/no", "Yes/No", "YES/NO", "on/off", "On/Off", "ON/OFF"];

/// The labels of an item for the format of its file. They replace those that its entry has for that format.
#[derive(Clone, Debug)]
pub(crate) struct Spelling {
    names: &'static [&'static str],
    labels: Labels,
}

impl Spelling {
    /// Takes it out of the labels of an item. `None` if the format has only one spelling.
    pub fn take(labels: &mut Option<Labels>, source: Source) -> Option<Spelling> {
        let names: &[&str] = match source {
            Source::Yaml => &OF_YAML,
            Source::Toml => &[TOML],
            Source::Ini => &[INI],
            _ => return None,
        };
        let taken = names.iter().filter_map(|name| labels.as_mut()?.remove_entry(*name)).collect();
        labels.take_if(|labels| labels.is_empty());
        Some(Spelling { names, labels: taken })
    }

    /// Whether an entry with these labels is spelled like this.
    pub fn is_in(&self, labels: Option<&Labels>) -> bool {
        self.names.iter().all(|name| self.labels.get(*name) == labels.and_then(|labels| labels.get(*name)))
    }

    /// These labels with this spelling, if they have room for it.
    pub fn added_to(&self, labels: Option<&Labels>) -> Labels {
        let mut labels = labels.cloned().unwrap_or_default();
        labels.retain(|name, _| !self.names.contains(&name.as_str()));
        if labels.len() + self.labels.len() <= LABELS_MAX {
            labels.extend(self.labels.clone());
        }
        labels
    }
}

pub(super) fn add(labels: &mut Option<Labels>, name: &str, value: &str) {
    labels.get_or_insert_default().insert(name.to_owned(), value.to_owned());
}

pub(super) fn label<'a>(entry: &'a Entry, name: &str) -> Option<&'a str> {
    entry.labels.as_ref()?.get(name).map(String::as_str)
}

/// The label that gives a value of YAML back, if it needs one.
pub(super) fn of_yaml(node: &Node) -> Option<&'static str> {
    let Kind::Scalar { text, is_plain } = &node.kind else { return blocks::is_needed(node, 0)?.then_some(PLAIN) };
    if node.tag.is_some() || text.contains(char::is_control) {
        return None;
    }
    if !is_plain {
        return erb::is_changed_by_quotes(text, false).then_some(SINGLE_QUOTED);
    }
    let words = BOOLEANS.into_iter().find(|words| words.split('/').any(|word| word == text));
    words.or(is_changed_by_quotes(text).then_some(PLAIN))
}

/// Whether some programs read a plain scalar of YAML as something else than its entry.
fn is_changed_by_quotes(text: &str) -> bool {
    dialect::ambiguity(text).is_some() || ruby::is_symbol(text) || erb::is_changed_by_quotes(text, true)
}

/// Respells the scalars that only YAML 1.1 knows and that have one sensible reading: `no` becomes `false`, and `1_000`
/// becomes `1000`. `None` if there are none. A word in a list stays, because `[NO, SE]` has no boolean.
pub(super) fn modernized(node: &Node) -> Option<Node> {
    let kind = match &node.kind {
        Kind::Scalar { text, is_plain: true } if node.tag.is_none() => {
            let text = dialect::old_boolean(text).map(str::to_owned).or_else(|| without_underscores(text))?;
            Kind::Scalar { text, is_plain: true }
        }
        Kind::Scalar { .. } => return None,
        Kind::List(items) => {
            let is_word =
                |item: &Node| matches!(&item.kind, Kind::Scalar { text, .. } if dialect::old_boolean(text).is_some());
            let mut new: Option<Vec<Rc<Node>>> = None;
            for (index, item) in items.iter().enumerate().filter(|(_, item)| !is_word(item)) {
                if let Some(item) = modernized(item) {
                    new.get_or_insert_with(|| items.clone())[index] = Rc::new(item);
                }
            }
            Kind::List(new?)
        }
        Kind::Map(members) => {
            let mut new: Option<Vec<Member>> = None;
            for (index, member) in members.iter().enumerate() {
                if let Some(value) = modernized(&member.value) {
                    new.get_or_insert_with(|| members.clone())[index].value = Rc::new(value);
                }
            }
            Kind::Map(new?)
        }
    };
    Some(Node { line: node.line, tag: node.tag.clone(), kind })
}

/// The digits of a number whose thousands are separated.
fn without_underscores(text: &str) -> Option<String> {
    let (first, rest) = text.strip_prefix('-').unwrap_or(text).split_once('_')?;
    let are_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let has_start = (1..=3).contains(&first.len()) && are_digits(first) && !first.starts_with('0');
    let has_thousands = rest.split('_').all(|part| part.len() == 3 && are_digits(part));
    (has_start && has_thousands).then(|| text.replace('_', ""))
}

/// The value of an entry in YAML, if its label decides that.
pub(super) fn in_yaml(entry: &Entry) -> Option<String> {
    let Entry { value, value_type, .. } = entry;
    let text = match label(entry, YAML)? {
        _ if value.contains(char::is_control) => return None,
        PLAIN if *value_type == ValueType::Json && value.starts_with(['[', '{']) => {
            let mut block = String::new();
            blocks::write(&mut block, &json::tree(value).ok()?.root, 0)?;
            block.trim_start_matches(' ').to_owned()
        }
        PLAIN if is_changed_by_quotes(value) => value.clone(),
        SINGLE_QUOTED => format!("'{}'", value.replace('\'', "''")),
        words if BOOLEANS.contains(&words) => {
            let (yes, no) = words.split_once('/')?;
            if value == "true" { yes.to_owned() } else { no.to_owned() }
        }
        _ => return None,
    };
    let documents = dialect::documents(&format!("name: {text}\n")).ok()?;
    let Kind::Map(members) = &documents.first()?.kind else { return None };
    let node = &members.first()?.value;
    let (read_type, read) = Dialect::Plain.value(modernized(node).as_ref().unwrap_or(node)).ok()?;
    (read_type == *value_type && read == *value).then_some(text)
}

/// The value of an entry in TOML, if its label decides that: a date, a time, `inf` or `nan`.
pub(super) fn in_toml(entry: &Entry) -> Option<String> {
    if label(entry, TOML)? != PLAIN || entry.value_type != ValueType::String {
        return None;
    }
    let root = toml::tree(&format!("name = {}\n", entry.value)).ok()?;
    let Kind::Map(members) = &root.kind else { return None };
    let node = &members.first()?.value;
    let is_same = matches!(&node.kind, Kind::Scalar { text, .. } if *text == entry.value);
    (node.tag.is_some() && is_same).then(|| entry.value.clone())
}

/// What a writer gets for an entry. The type `yaml` stands for a text that is already spelled.
pub(super) fn value<'a>(entry: &'a Entry, spelled: Option<&'a str>) -> Value<'a> {
    match (spelled, entry.value_type) {
        (Some(text), _) => (ValueType::Yaml, text),
        (None, ValueType::Yaml) => (ValueType::String, &entry.value),
        (None, value_type) => (value_type, &entry.value),
    }
}

/// The style of a YAML file with these entries. It takes the values of [`value`].
pub(super) fn yaml_style(entries: &[Entry], is_for_ruby: bool) -> Style {
    let has_plain_names = entries.iter().any(|entry| label(entry, YAML_NAMES) == Some(PLAIN));
    let name: fn(&mut String, &str) = match (has_plain_names, is_for_ruby) {
        (true, true) => |text, name| plain_name(text, name, ruby::STYLE.name),
        (true, false) => |text, name| plain_name(text, name, write::name),
        (false, true) => ruby::STYLE.name,
        (false, false) => write::name,
    };
    if is_for_ruby {
        return Style { name, value: |text, value, level| spelled_value(text, value, level, &ruby::STYLE) };
    }
    Style { name, value: |text, value, level| spelled_value(text, value, level, &Style::QUOTED) }
}

fn plain_name(text: &mut String, name: &str, otherwise: fn(&mut String, &str)) {
    let is_word = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._+-:".contains(&byte));
    if is_word && !dialect::is_always_text(name) { text.push_str(name) } else { otherwise(text, name) }
}

fn spelled_value(text: &mut String, value: Value<'_>, level: usize, otherwise: &Style) -> Result<(), &'static str> {
    let (ValueType::Yaml, spelled) = value else { return (otherwise.value)(text, value, level) };
    if spelled.starts_with('\n') {
        text.truncate(text.trim_end().len());
    }
    text.push_str(&spelled.replace('\n', &format!("\n{}", "  ".repeat(level))));
    Ok(())
}
