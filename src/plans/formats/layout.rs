//! The file of a namespace for a program, for `render`, `export` and `?format=`.

use std::collections::BTreeMap;

use confman_core::wire::{Entry, FileFormat, FileWriter, Unrepresentable, ValueType, Variables, nesting};

use super::keys::{self, Group};
use super::nested::{self, Style};
use super::{Dialect, json, ruby, spelling, toml};

/// A format, and how the keys appear in it. The nested ones have the separator of the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Layout {
    Flat(FileFormat),
    /// Properties in which each part of a `json` value has its own key, like `hosts[0]`.
    Indexed,
    Json(String),
    Yaml(String),
    Toml(String),
}

impl Layout {
    pub fn format_names() -> Vec<&'static str> {
        FileFormat::ALL.map(FileFormat::as_str).into_iter().chain(["toml"]).collect()
    }

    /// The error begins with the name of the option that does not fit.
    pub fn new(format: &str, is_nested: bool, is_indexed: bool, separator: Option<&str>) -> Result<Layout, String> {
        let between = separator.unwrap_or(".").to_owned();
        match format {
            _ if between.is_empty() => Err("separator must not be empty".to_owned()),
            _ if is_indexed && format != "properties" => Err("indexed requires the format properties".to_owned()),
            "toml" => Ok(Layout::Toml(between)),
            "json" if is_nested => Ok(Layout::Json(between)),
            "yaml" if is_nested => Ok(Layout::Yaml(between)),
            _ if is_nested => Err("nested requires the format json, yaml or toml".to_owned()),
            _ if separator.is_some() => Err("separator requires a nested file".to_owned()),
            _ if is_indexed => Ok(Layout::Indexed),
            _ => FileFormat::parse(format)
                .map(Layout::Flat)
                .ok_or_else(|| format!("format is one of {}", Layout::format_names().join(", "))),
        }
    }

    pub fn media_type(&self) -> &'static str {
        match self {
            Layout::Flat(format) => format.media_type(),
            Layout::Indexed => FileFormat::Properties.media_type(),
            Layout::Json(_) => FileFormat::Json.media_type(),
            Layout::Yaml(_) => FileFormat::Yaml.media_type(),
            Layout::Toml(_) => "application/toml",
        }
    }

    /// Writes the whole file. Fails if indentation, indexes or aliases make it far longer than the entries.
    #[cfg(feature = "program")]
    pub fn write_whole(&self, entries: &[Entry]) -> Result<String, String> {
        /// What any file may have.
        const BYTES: usize = 32 << 20;
        /// What it may have for each byte of the entries. No escape is longer.
        const GROWTH_MAX: usize = 8;

        let bytes: usize = entries.iter().map(|entry| entry.key.len() + entry.value.len()).sum();
        let max = BYTES.max(GROWTH_MAX * bytes);
        let text = self.write(entries, max).map_err(|unrepresentable| unrepresentable.why)?;
        if text.len() > max {
            return Err(format!("the file would have more than {} MiB with nested or indexed keys", max >> 20));
        }
        Ok(text)
    }

    /// Writes entries that are sorted by key. A text of more than `bytes_max` may be incomplete.
    pub fn write(&self, entries: &[Entry], bytes_max: usize) -> Result<String, Unrepresentable> {
        let has_yaml_spelling = |entry| spelling::OF_YAML.iter().any(|name| spelling::label(entry, name).is_some());
        let divided = match self {
            Layout::Flat(FileFormat::Yaml) if entries.iter().any(has_yaml_spelling) => {
                entries.iter().map(|entry| (vec![entry.key.as_str()], entry)).collect()
            }
            Layout::Flat(FileFormat::DotEnv) => return FileWriter::whole_dotenv(entries),
            Layout::Flat(format) => {
                let mut file = FileWriter::new(*format);
                for entry in entries {
                    if file.bytes() > bytes_max {
                        break;
                    }
                    let keeps_name = Variables::keeps_name(entry.labels.as_ref());
                    file.add_named(&entry.key, keeps_name, entry.value_type, &entry.value)?;
                }
                return Ok(file.finish());
            }
            Layout::Indexed => return indexed(entries, bytes_max),
            Layout::Json(separator) | Layout::Yaml(separator) | Layout::Toml(separator) => {
                nesting::divided(entries, separator)?
            }
        };
        let spell = |entry: &Entry| match self {
            Layout::Toml(_) => spelling::in_toml(entry),
            Layout::Json(_) => None,
            _ => spelling::in_yaml(entry),
        };
        let spelled: Vec<Option<String>> = divided.iter().map(|(_, entry)| spell(entry)).collect();
        let values = divided.iter().zip(&spelled);
        let values = values.map(|((names, entry), spelled)| (&names[..], spelling::value(entry, spelled.as_deref())));
        let root = Group::divided(values.collect());
        let mut text = String::new();
        let written = match self {
            Layout::Toml(_) => nested::toml(&mut text, root, ""),
            Layout::Yaml(_) | Layout::Flat(_) => {
                let has_symbols = divided.iter().flat_map(|(names, _)| names).any(|name| ruby::is_evidence(name));
                let style = spelling::yaml_style(entries, has_symbols && matches!(self, Layout::Yaml(_)));
                nested::yaml(&mut text, root, &style, 0, bytes_max)
            }
            _ => {
                nested::json(&mut text, root, Some(0), bytes_max);
                return Ok(text + "\n");
            }
        };
        written
            .map(|()| text)
            .map_err(|_| entries.iter().find_map(|it| self.refusal(it)).expect("only a value can fail"))
    }

    fn refusal(&self, Entry { key, value_type, value, .. }: &Entry) -> Option<Unrepresentable> {
        let written = match self {
            Layout::Toml(_) => toml::value(&mut String::new(), (*value_type, value)),
            _ => (Style::QUOTED.value)(&mut String::new(), (*value_type, value), 0),
        };
        written
            .err()
            .map(|why| Unrepresentable { keys: vec![key.clone()], why: format!("the value of the key {key:?} {why}") })
    }
}

fn indexed(entries: &[Entry], bytes_max: usize) -> Result<String, Unrepresentable> {
    let (mut file, mut sources) = (FileWriter::new(FileFormat::Properties), BTreeMap::new());
    for Entry { key, value_type, value, .. } in entries {
        // An error without a cause is the end of the space.
        let mut add = |name: &str, _, value: Option<(ValueType, String)>| {
            let Some((value_type, value)) = value else { return Ok(()) };
            if let Some(other) = sources.insert(name.to_owned(), key) {
                let why = format!("the keys {other:?} and {key:?} would define the same property");
                return Err(Some(Unrepresentable { keys: vec![other.clone(), key.clone()], why }));
            }
            file.add(name, value_type, &value)?;
            if file.bytes() > bytes_max { Err(None) } else { Ok(()) }
        };
        let root = match value_type {
            ValueType::Json => json::tree(value).ok().map(|tree| tree.root),
            ValueType::Yaml => {
                Dialect::Spring.yaml().documents(value).ok().filter(|all| all.len() == 1).and_then(|mut all| all.pop())
            }
            _ => None,
        };
        let added = match root {
            Some(root) => keys::flatten(key, &root, 0, &mut add),
            None => add(key, 0, Some((*value_type, value.clone()))),
        };
        match added {
            Ok(()) => {}
            Err(None) => break,
            Err(Some(unrepresentable)) => return Err(unrepresentable),
        }
    }
    Ok(file.finish())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::formats::{Destination, Source, read};

    /// `None` if two paths have the same key, or one has an invalid key.
    fn imported(text: &str, source: Source) -> Option<Vec<Entry>> {
        let parsed = read(None, text, Some(source), &Destination::namespace("n")).unwrap();
        let entries = parsed.lines.into_iter().map(|it| Entry {
            key: it.key,
            value: it.value,
            value_type: it.value_type,
            labels: it.labels,
            ..Entry::default()
        });
        parsed.problems.iter().next().is_none().then(|| entries.collect())
    }

    fn document() -> impl Strategy<Value = Value> {
        let scalar = prop_oneof![
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            ".{0,5}".prop_map(Value::from)
        ];
        let value = scalar.prop_recursive(4, 30, 4, |inner| {
            let mapping =
                prop::collection::btree_map(r#"[ab.."%ä\\#0]{0,3}"#, inner.clone(), 0..4).prop_map(Value::from_iter);
            prop_oneof![3 => mapping, 1 => prop::collection::vec(inner, 0..3).prop_map(Value::from)]
        });
        value.prop_map(|value| json!({ "root": { "value": value }, "one.name": 1.5 }))
    }

    proptest! {
        #[test]
        fn a_document_comes_back_in_each_nested_format(document in document()) {
            let Some(entries) = imported(&document.to_string(), Source::Json) else { return Ok(()) };
            let write = |format, entries: &[Entry]| Layout::new(format, true, false, None).unwrap().write(entries, usize::MAX).unwrap();
            prop_assert_eq!(&::toml::from_str::<Value>(&write("toml", &entries)).unwrap(), &document);
            for (format, source) in [("json", Source::Json), ("yaml", Source::Yaml), ("toml", Source::Toml)] {
                let again = write("json", &imported(&write(format, &entries), source).unwrap());
                prop_assert_eq!(&serde_json::from_str::<Value>(&again).unwrap(), &document);
            }
        }
    }

    #[test]
    fn what_a_layout_cannot_say_names_its_keys() {
        for (layout, flat, keys) in [
            (Layout::Json(".".into()), r#"{"a":1,"a-b":2,"a.b":3}"#, "a a.b"),
            (Layout::Toml(".".into()), r#"{"a":1,"b":[null]}"#, "b"),
            (Layout::Toml(".".into()), r#"{"a":9223372036854775808}"#, "a"),
            (Layout::Indexed, r#"{"a":[1],"a[0]":2}"#, "a a[0]"),
        ] {
            assert_eq!(layout.write(&imported(flat, Source::Json).unwrap(), 999).unwrap_err().keys.join(" "), keys);
        }
    }
}
