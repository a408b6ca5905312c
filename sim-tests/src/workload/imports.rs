//! The files of plans, in the formats of programs.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::draw::Draw;
use crate::confidential::MARK;
use crate::schedule::Share;

/// Other requests use these names too, in keys and in documents.
const NESTED: [&[&str]; 4] = [&["db", "url"], &["db", "pool", "size"], &["db", "hosts"], &["pool", "size"]];

impl Draw<'_> {
    /// The member `file` of a request for a plan.
    pub(super) fn imported_file(&mut self) -> Value {
        let format = self.pick(&["json", "json", "yaml", "yaml", "toml", "toml", "env"]);
        let prefix = self.pick(&["", "", "", "", "db.", "db/"]);
        let separator = self.pick(&[".", ".", ".", "/"]);
        // The numbers of the separators that do not divide a key.
        let joined = if format == "env" { 1..usize::MAX } else { self.pick(&[0..0, 0..0, 0..0, 1..2, 2..3, 1..9]) };
        let mut document = json!({});
        let mut secrets = Vec::new();
        for key in self.imported_keys(separator) {
            let mut value = self.imported_value(format);
            if self.has_option(Share::Sealed) {
                value = format!("{MARK}{}", self.id).into();
                secrets.push(format!("{prefix}{key}"));
            }
            let mut names = Vec::<String>::new();
            for (number, part) in key.split(separator).enumerate() {
                match names.last_mut() {
                    Some(last) if joined.contains(&number) => last.extend([separator, part]),
                    _ => names.push(part.to_owned()),
                }
            }
            *names.iter().fold(&mut document, |outer, name| &mut outer[name]) = value;
        }
        let text = match format {
            "json" => as_json(&document),
            "yaml" => format!("# settings\n{}", as_yaml(&document, "")),
            "toml" => as_toml(&document),
            _ => self.variables(&document),
        };

        let mut file = json!({ "prune": self.one_in(2), "secretKeys": secrets });
        let name = if self.one_in(3) { ("format", format.to_owned()) } else { ("name", format!("app.{format}")) };
        let content = if self.one_in(4) { ("base64", BASE64_STANDARD.encode(text)) } else { ("text", text) };
        let prefix = (!prefix.is_empty()).then(|| ("prefix", prefix.to_owned()));
        let separator = (separator != ".").then(|| ("separator", separator.to_owned()));
        for (member, value) in [name, content].into_iter().chain(prefix).chain(separator) {
            file[member] = value.into();
        }
        file
    }

    /// No key is nested in another one. Many entries are objects with the member `number`.
    fn imported_keys(&mut self, separator: &str) -> Vec<String> {
        let mut keys = BTreeSet::new();
        for key in self.some_keys() {
            keys.insert(if self.one_in(2) { format!("{key}{separator}number") } else { key });
        }
        keys.extend(NESTED.iter().filter(|_| self.one_in(4)).map(|names| names.join(separator)));
        let is_outermost = |key: &&String| !keys.iter().any(|outer| key.starts_with(&format!("{outer}{separator}")));
        keys.iter().filter(is_outermost).cloned().collect()
    }

    /// Entries often have it already.
    fn imported_value(&mut self, format: &str) -> Value {
        match self.pick(&[0, 1, 2, 3, 4, 5, 6, 7]) {
            0 => self.value().into(),
            1 => "25".into(),
            _ if format == "env" => self.pick(&["1", "25", "true"]).into(),
            2 => self.pick(&[json!(true), json!(["a", "b"]), json!([1]), json!({})]),
            3 if format != "toml" => self.pick(&[Value::Null, json!(false)]),
            _ => self.pick(&[0, 1, 25]).into(),
        }
    }

    /// A `.env` file.
    fn variables(&mut self, document: &Value) -> String {
        let mut text = "# settings\n".to_owned();
        for (name, value) in members(document) {
            let value = value.as_str().unwrap_or_default();
            let quote = if value.contains('|') { self.pick(&["'", "\""]) } else { "" };
            text += &format!("{}{name}={quote}{value}{quote}\n", self.pick(&["", "export "]));
        }
        text
    }
}

fn members(mapping: &Value) -> impl Iterator<Item = (&String, &Value)> {
    mapping.as_object().into_iter().flatten()
}

fn has_members(value: &Value) -> bool {
    members(value).next().is_some()
}

/// Values have no white space, so an entry gets the same text from each format.
fn as_json(document: &Value) -> String {
    let lines = Vec::from_iter(members(document).map(|(name, value)| format!("  {name:?}: {value}")));
    format!("{{\n{}\n}}\n", lines.join(",\n"))
}

fn as_yaml(mapping: &Value, indent: &str) -> String {
    let member = |(name, value): (&String, &Value)| match has_members(value) {
        true => format!("{indent}{name}:\n{}", as_yaml(value, &format!("{indent}  "))),
        false => format!("{indent}{name}: {value}\n"),
    };
    members(mapping).map(member).collect()
}

/// Each outermost mapping is a table. Those in it have dotted keys.
fn as_toml(document: &Value) -> String {
    let mut values = String::new();
    let mut tables = String::new();
    for (name, value) in members(document) {
        if has_members(value) {
            tables += &format!("\n[{name:?}]\n{}", dotted(value, ""));
        } else {
            values += &format!("{name:?} = {value}\n");
        }
    }
    values + &tables
}

fn dotted(mapping: &Value, start: &str) -> String {
    let member = |(name, value): (&String, &Value)| match has_members(value) {
        true => dotted(value, &format!("{start}{name:?}.")),
        false => format!("{start}{name:?} = {value}\n"),
    };
    members(mapping).map(member).collect()
}
