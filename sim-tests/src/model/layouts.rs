//! What a file means in each format and layout, and which entries it cannot represent.
//!
//! Source: "Files" in the guide on the REST API, and "Back to the program" in the guide on imports.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::layers::Target;
use saphyr_parser::{Event, Parser};
use serde_json::{Map, Value, json};

use super::state::text;

/// The label that lists the separators of a key that do not divide it.
pub const JOINED: &str = "nested.joined";

/// The label with which a key is its own variable.
pub const VARIABLE_NAME: &str = "env.name";

/// The parameters that shape a file.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    pub is_nested: bool,
    pub is_indexed: bool,
    pub separator: Option<String>,
}

/// What a program finds in a file.
pub struct Meaning {
    pub content: Value,
    /// The keys that a refusal may name. If there are any, the file must be refused.
    pub conflicts: Vec<BTreeSet<String>>,
}

impl Layout {
    fn nests(&self, format: &str) -> bool {
        self.is_nested || format == "toml"
    }

    /// `None` if the file has every entry.
    pub fn target(&self, format: &str) -> Option<Target<'_>> {
        match format {
            _ if self.nests(format) => Some(Target::Document(self.separator.as_deref().unwrap_or("."))),
            _ if self.is_indexed => Some(Target::Spring),
            "json" | "yaml" => None,
            _ => Some(Target::Flat),
        }
    }

    /// Whether a format has these options.
    pub fn suits(&self, format: &str) -> bool {
        (!self.is_nested || ["json", "yaml", "toml"].contains(&format))
            && (!self.is_indexed || format == "properties")
            && (self.separator.is_none() || self.nests(format))
    }

    /// The names under which a file has an entry, each with its value. A name has several parts in a nested file.
    fn members(&self, format: &str, entry: &Value) -> Vec<(Vec<String>, Value)> {
        let key = text(&entry["key"]);
        match format {
            _ if self.nests(format) => vec![(divided(entry, self.separator.as_deref().unwrap_or(".")), typed(entry))],
            _ if self.is_indexed => {
                properties(entry).into_iter().map(|(name, value)| (vec![name], unquoted(&value).into())).collect()
            }
            "json" | "yaml" => vec![(vec![key.to_owned()], typed(entry))],
            "properties" => vec![(vec![key.to_owned()], as_text(entry).into())],
            _ if entry["labels"][VARIABLE_NAME] == "keep" && is_variable_name(key) => {
                vec![(vec![key.to_owned()], as_text(entry).into())]
            }
            _ => vec![(vec![variable(key)], as_text(entry).into())],
        }
    }

    /// Whether a file can have the value of an entry.
    fn represents(&self, format: &str, entry: &Value) -> bool {
        let value = text(&entry["value"]);
        let has_duplicates = || entry["type"] == "json" && has_duplicate_keys(value);
        match format {
            "dotenv" => !value.split_once("${").is_some_and(|(_, rest)| rest.contains('}')),
            "yaml" => !has_duplicates(),
            "toml" => !has_duplicates() && !has_null(&typed(entry)),
            _ => !self.is_indexed || !has_duplicates(),
        }
    }

    pub fn meaning(&self, format: &str, entries: &[&Value]) -> Meaning {
        let mut conflicts = Vec::new();
        let mut members = Vec::new();
        for entry in entries {
            let key = text(&entry["key"]);
            if !self.represents(format, entry) {
                conflicts.push([key.to_owned()].into());
            }
            members.extend(self.members(format, entry).into_iter().map(|(names, value)| (names, key, value)));
        }

        // Two keys collide if they have the same name, or if one would be nested in the value of the other.
        let mut owners = BTreeMap::<&[String], Vec<&str>>::new();
        for (names, key, _) in &members {
            owners.entry(names).or_default().push(key);
        }
        for (names, key, _) in &members {
            let outer = (1..=names.len()).filter_map(|length| owners.get(&names[..length])).flatten();
            let others = outer.filter(|other| *other != key);
            conflicts.extend(others.map(|other| BTreeSet::from([(*other).to_owned(), (*key).to_owned()])));
        }

        let mut content = json!({});
        if conflicts.is_empty() {
            for (names, _, value) in members {
                *names.iter().fold(&mut content, |outer, name| &mut outer[name]) = value;
            }
        }
        Meaning { content, conflicts }
    }
}

/// The names of an entry in a nested file. Clients draw no empty names, and no separators in brackets.
pub fn divided(entry: &Value, separator: &str) -> Vec<String> {
    let joined = Vec::from_iter(text(&entry["labels"][JOINED]).split(',').filter_map(|it| it.parse::<usize>().ok()));
    let mut names = Vec::<String>::new();
    for (number, part) in text(&entry["key"]).split(separator).enumerate() {
        match names.last_mut() {
            Some(last) if joined.contains(&number) => last.extend([separator, part]),
            _ => names.push(part.to_owned()),
        }
    }
    names
}

/// The name of the environment variable for a key.
pub fn variable(key: &str) -> String {
    key.to_uppercase().replace(|c: char| !c.is_alphanumeric(), "_")
}

/// Whether a shell has a variable with this name.
pub fn is_variable_name(key: &str) -> bool {
    variable(key) == key.to_uppercase()
}

/// The value of an entry in JSON.
pub fn typed(entry: &Value) -> Value {
    let is_typed = entry["type"] != "string" && entry["type"] != "yaml";
    let typed = is_typed.then(|| serde_json::from_str(text(&entry["value"])).ok()).flatten();
    typed.unwrap_or_else(|| entry["value"].clone())
}

/// The value of an entry where there are no types.
pub fn as_text(entry: &Value) -> &str {
    if entry["type"] == "json" && entry["value"] == "null" { "" } else { text(&entry["value"]) }
}

/// The text of a string, a number or a boolean.
pub fn unquoted(scalar: &Value) -> String {
    scalar.as_str().map_or_else(|| scalar.to_string(), str::to_owned)
}

/// An entry as Spring reads it: a document has a property for each of its parts.
pub fn properties(entry: &Value) -> Map<String, Value> {
    without_nulls(properties_with_nulls(entry))
}

pub fn without_nulls(properties: Map<String, Value>) -> Map<String, Value> {
    properties.into_iter().map(|(key, value)| (key, if value.is_null() { "".into() } else { value })).collect()
}

pub fn properties_with_nulls(entry: &Value) -> Map<String, Value> {
    // Clients draw YAML that is also JSON, or a plain scalar.
    let parsed = match text(&entry["type"]) {
        "string" => None,
        _ => serde_json::from_str(text(&entry["value"])).ok(),
    };
    let mut all = Map::new();
    flatten(text(&entry["key"]), parsed.as_ref().unwrap_or(&entry["value"]), &mut all);
    all
}

/// Adds the properties of a value. A list with gaps is a mapping of numbers.
pub fn flatten(key: &str, value: &Value, into: &mut Map<String, Value>) {
    let member = |name: &str| match name.parse::<u64>() {
        Ok(_) => format!("{key}[{name}]"),
        Err(_) if name.starts_with('[') => format!("{key}{name}"),
        Err(_) => format!("{key}.{name}"),
    };
    let scalar = match value {
        Value::Object(all) => return all.iter().for_each(|(name, it)| flatten(&member(name), it, into)),
        Value::Array(all) if !all.is_empty() => {
            return all.iter().enumerate().for_each(|(n, it)| flatten(&format!("{key}[{n}]"), it, into));
        }
        Value::Array(_) => "".into(),
        _ => value.clone(),
    };
    into.insert(key.trim_start_matches('.').to_owned(), scalar);
}

fn has_null(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.values().any(has_null),
        Value::Array(items) => items.iter().any(has_null),
        _ => value.is_null(),
    }
}

/// Whether a mapping of a JSON or YAML document has a key twice.
pub fn has_duplicate_keys(document: &str) -> bool {
    if !document.contains('{') {
        return false;
    }
    // The nodes so far of each open mapping or list. A node that is not a scalar is an empty text.
    let mut open = vec![Vec::new()];
    for (event, _) in Parser::new_from_str(document).map_while(Result::ok) {
        let node = match event {
            Event::MappingStart(..) | Event::SequenceStart(..) => {
                open.push(Vec::new());
                continue;
            }
            Event::MappingEnd | Event::SequenceEnd => {
                let nodes = open.pop().unwrap_or_default();
                let keys = BTreeSet::from_iter(nodes.iter().step_by(2));
                if event == Event::MappingEnd && 2 * keys.len() < nodes.len() {
                    return true;
                }
                String::new()
            }
            Event::Scalar(scalar, ..) => scalar.into_owned(),
            _ => continue,
        };
        open.last_mut().expect("the parser ends only what it has started").push(node);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meaning(format: &str, layout: &Layout, entries: &[Value]) -> Result<Value, String> {
        let meaning = layout.meaning(format, &Vec::from_iter(entries));
        meaning.conflicts.first().map_or(Ok(meaning.content), |keys| Err(json!(keys).to_string()))
    }

    fn entry(key: &str, value: &str) -> Value {
        json!({ "key": key, "type": "json", "value": value })
    }

    #[test]
    fn a_key_cannot_be_nested_in_a_value_unless_its_label_joins_it() {
        let nested = Layout { is_nested: true, ..Layout::default() };
        let mut entries = [entry("a", "1"), entry("a.b.c", "2")];
        assert_eq!(meaning("json", &nested, &entries), Err(r#"["a","a.b.c"]"#.to_owned()));
        entries[1]["labels"] = json!({ JOINED: "1" });
        assert_eq!(meaning("json", &nested, &entries), Ok(json!({ "a": 1, "a.b": { "c": 2 } })));
    }

    #[test]
    fn an_indexed_file_has_each_property_once() {
        let indexed = Layout { is_indexed: true, ..Layout::default() };
        let entries = [entry("a", r#"{"b": [1], "c": [], "d": {}}"#), entry("a.b[0]", "2")];
        assert_eq!(meaning("properties", &indexed, &entries[..1]), Ok(json!({ "a.b[0]": "1", "a.c": "" })));
        assert_eq!(meaning("properties", &indexed, &entries), Err(r#"["a","a.b[0]"]"#.to_owned()));
    }

    #[test]
    fn only_the_keys_of_one_mapping_are_duplicates() {
        assert!(has_duplicate_keys(r#"[{"a": {}, "a": 2}]"#));
        assert!(!has_duplicate_keys(r#"{"a": {"a": "a"}, "b": [1, 2, 1, 2]}"#));
    }
}
