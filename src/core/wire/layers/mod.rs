//! Merges the layers of a namespace, its own entries and those of each ancestor, into what a program gets.
//!
//! An effective read has already chosen one entry for each key. This module settles the entries whose keys differ but
//! overlap, like `resources` and `resources.limits.cpu`. The SDKs have the same rule in their modules `layers`.

mod lists;
pub mod rule;

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use self::rule::{DIVIDER, Form, Place};
use super::{Entry, Labels, ValueType, nesting};

/// The memory for taking objects apart. Further objects stay whole, and a writer then names the keys that collide.
const MEMBERS_BYTES_MAX: usize = 256 << 20;
/// What a member counts besides its texts.
const MEMBER_BYTES: usize = 1024;

/// What the entries become.
#[derive(Clone, Copy)]
pub enum Target<'a> {
    /// A nested document, with the separator of its keys.
    Document(&'a str),
    /// The properties or variables of Spring.
    Spring,
    /// The variables of .NET.
    Dotnet,
    /// A property or a variable for each entry. Only the items of a list belong together.
    Flat,
}

/// An entry, or a member of its value.
struct Part<'a> {
    place: Place,
    entry: Cow<'a, Entry>,
}

/// Returns the entries that a program gets, in the order of their keys.
///
/// `ancestors` has the strongest first. All that it does not name count as one layer.
pub fn merge<'a>(entries: &'a [Entry], ancestors: &[String], target: Target<'_>) -> Cow<'a, [Entry]> {
    if entries.iter().all(|entry| entry.from == entries[0].from) {
        return Cow::Borrowed(entries);
    }
    let parts = entries.iter().map(|entry| {
        let layer = match &entry.from {
            Some(from) => 1 + ancestors.iter().take_while(|ancestor| *ancestor != from).count(),
            None => 0,
        };
        let place = Place { path: target.path(&entry.key, entry.labels.as_ref()), layer, form: target.form(entry) };
        Part { place, entry: Cow::Borrowed(entry) }
    });
    let parts = open_shared_values(parts, target);
    let remains = rule::remaining(&Vec::from_iter(parts.iter().map(|part| &part.place)));
    let mut kept = Vec::new();
    let mut replaced = Vec::new();
    for (part, remains) in parts.into_iter().zip(remains) {
        if remains { kept.push(part) } else { replaced.push(part) }
    }
    if kept.len() == entries.len() && kept.iter().all(|part| matches!(part.entry, Cow::Borrowed(_))) {
        return Cow::Borrowed(entries);
    }
    let mut merged = match target {
        Target::Document(_) | Target::Dotnet => lists::assemble(kept, &replaced),
        _ => kept.into_iter().map(|part| part.entry.into_owned()).collect(),
    };
    merged.sort_by(|one, other| one.key.cmp(&other.key));
    Cow::Owned(merged)
}

/// Replaces each object by its members if another layer has something within it, and likewise each list.
fn open_shared_values<'a>(parts: impl Iterator<Item = Part<'a>>, target: Target<'_>) -> Vec<Part<'a>> {
    let mut open = BTreeMap::<String, Vec<Part<'a>>>::new();
    for part in parts {
        open.entry(part.place.path.clone()).or_default().push(part);
    }
    let mut bytes_left = MEMBERS_BYTES_MAX;
    let mut done = Vec::new();
    while let Some((path, parts)) = open.pop_first() {
        // The divider is the lowest character, so the paths within this one come next.
        let is_within = |other: &str| other.strip_prefix(&path).is_some_and(|rest| rest.starts_with(DIVIDER));
        let within = open.iter().take_while(|(other, _)| is_within(other)).flat_map(|(_, parts)| parts);
        let is_shared = parts.iter().any(|part| part.place.form == Form::Mapping)
            && parts.iter().chain(within).any(|part| part.place.layer != parts[0].place.layer);
        for part in parts {
            if is_shared
                && part.place.form == Form::Mapping
                && let Some(members) = part.members(target, &mut bytes_left)
            {
                for member in members {
                    // Within one layer, the entry with the longer key wins.
                    let others = open.entry(member.place.path.clone()).or_default();
                    if others.iter().all(|other| other.place.layer != member.place.layer) {
                        others.push(member);
                    }
                }
            } else if let Some(items) = lists::overridden_items(&part, &open, target, &mut bytes_left) {
                for item in items {
                    open.entry(item.place.path.clone()).or_default().push(item);
                }
                // Its items replace it, and then become a list again.
                done.push(Part { place: Place { layer: usize::MAX, ..part.place }, entry: part.entry });
            } else {
                done.push(part);
            }
        }
    }
    done
}

impl Part<'_> {
    fn members(&self, target: Target<'_>, bytes_left: &mut usize) -> Option<Vec<Part<'static>>> {
        let object: BTreeMap<String, &RawValue> = serde_json::from_str(&self.entry.value).ok()?;
        let separator = target.separator(&self.entry.key)?;
        let mut members = Vec::new();
        for (name, value) in object {
            let is_bracketed = matches!(target, Target::Spring) && name.starts_with('[');
            let key = [self.entry.key.as_str(), if is_bracketed { "" } else { separator }, &name].concat();
            let path = match target {
                Target::Spring => target.path(&key, None),
                _ => format!("{}{DIVIDER}{name}", self.place.path),
            };
            members.push(self.inner(key, path, value, target, bytes_left)?);
        }
        Some(members)
    }

    /// A member or an item of its value. `None` if there is no memory left.
    fn inner(
        &self,
        key: String,
        path: String,
        value: &RawValue,
        target: Target<'_>,
        bytes_left: &mut usize,
    ) -> Option<Part<'static>> {
        *bytes_left = bytes_left.checked_sub(MEMBER_BYTES + 3 * key.len() + value.get().len())?;
        let entry = Entry {
            key,
            value_type: ValueType::Json,
            value: value.get().to_owned(),
            labels: Some(labels_of(&path, target.separator(&self.entry.key)?)),
            secret: self.entry.secret,
            ..Entry::default()
        };
        let place = Place { path, layer: self.place.layer, form: target.form(&entry) };
        Some(Part { place, entry: Cow::Owned(entry) })
    }
}

/// The labels with which a key divides into the names of this path.
fn labels_of(path: &str, separator: &str) -> Labels {
    let mut joined = Vec::new();
    let mut first = 1;
    for name in path.split(DIVIDER) {
        let dividing = first + name.matches(separator).count();
        joined.extend((first..dividing).map(|number| number.to_string()));
        first = dividing + 1;
    }
    Labels::from([(nesting::LABEL.to_owned(), joined.join(","))])
}

impl<'a> Target<'a> {
    fn separator(self, key: &str) -> Option<&'a str> {
        match self {
            Target::Document(separator) => Some(separator),
            Target::Dotnet if key.contains(':') => Some(":"),
            Target::Dotnet if key.contains("__") => Some("__"),
            Target::Dotnet | Target::Spring => Some("."),
            Target::Flat => None,
        }
    }

    /// The names of a key, with a divider between them.
    pub fn path(self, key: &str, labels: Option<&Labels>) -> String {
        let Some(separator) = self.separator(key) else { return key.to_owned() };
        let divider = DIVIDER.to_string();
        if !matches!(self, Target::Spring) {
            return nesting::names(key, separator, labels).join(&divider);
        }
        // For Spring, each dot divides, and `map[a.b]` is a member of `map`.
        let names = nesting::names(key, separator, None).join(&divider);
        let mut path = String::new();
        for (at, character) in names.char_indices() {
            if character == '[' && !path.ends_with(DIVIDER) && rule::split_index(&names[at..]).is_none() {
                path.push(DIVIDER);
            }
            path.push(character);
        }
        path
    }

    fn form(self, entry: &Entry) -> Form {
        let json = json_text(entry);
        match (self, json.strip_prefix('{')) {
            (Target::Flat, _) => Form::Property,
            (_, Some(rest)) if rest.trim_start() == "}" => Form::EmptyMapping,
            (_, Some(_)) => Form::Mapping,
            (Target::Document(_), None) => Form::Whole,
            _ if json == "null" || json.starts_with('[') => Form::Whole,
            _ => Form::Property,
        }
    }
}

/// The value of an entry of the type `json`. Empty for other types.
fn json_text(entry: &Entry) -> &str {
    if entry.value_type == ValueType::Json { entry.value.trim() } else { "" }
}
