//! The output of `confman export` and `confman list -o json`.

use std::collections::BTreeMap;

use confman_core::wire::{Entry, FullEntry, Labels, NewValue, ValueType};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{Destination, Item, Lines, Parsed, Unreadable};

const EXAMPLE: &str = r#"Each line must be like {"namespace":"payments","key":"db.url","type":"string","value":"..."}"#;

/// An entry of a file, and a line of an export.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub namespace: String,
    pub key: String,
    #[serde(rename = "type", default)]
    pub value_type: ValueType,
    pub value: String,
    /// An import of a line without them leaves the labels of the entry as they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    /// An import of a line without it leaves a secret a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
}

impl From<Entry> for Line {
    fn from(Entry { namespace, key, value_type, value, labels, secret, .. }: Entry) -> Line {
        Line { namespace, key, value_type, value, labels, secret: secret.then_some(true) }
    }
}

impl Line {
    /// The namespace, the key, and what an import sets the entry to.
    pub fn into_parts(self) -> (String, String, NewValue) {
        let Line { namespace, key, value_type, value, labels, secret } = self;
        (namespace, key, NewValue { labels, secret, ..NewValue::new(value, value_type) })
    }
}

/// Parses a sequence of JSON objects, or lists of them. An object may span several lines.
pub fn read(text: &str, destination: &Destination<'_>, parsed: &mut Parsed) -> Result<(), Unreadable> {
    let lines = Lines::of(text);
    let mut found = Vec::new();
    let refuse = |line: usize, why: String| Unreadable::new(format!("line {line}: {why}")).advise(EXAMPLE);
    for value in serde_json::Deserializer::from_str(text.trim_end()).into_iter::<&RawValue>() {
        let value = value.map_err(|error| refuse(error.line(), without_line(&error)))?;
        let items: Vec<&RawValue> = match value.get().starts_with('[') {
            true => serde_json::from_str(value.get()).expect("it was parsed before"),
            false => vec![value],
        };
        for item in items {
            let number = lines.number(item.get());
            let refuse = |why: String| refuse(number, why);
            if !item.get().starts_with('{') {
                return Err(refuse("expected a JSON object".to_owned()));
            }
            let line: Line = serde_json::from_str(item.get()).map_err(|error| refuse(without_line(&error)))?;
            // A list has other members of an entry, too.
            let members: BTreeMap<String, &RawValue> =
                serde_json::from_str(item.get()).map_err(|error| refuse(without_line(&error)))?;
            let known = FullEntry::MEMBERS.iter().chain(FullEntry::FURTHER_MEMBERS).chain(&["masked"]);
            if let Some(unknown) = members.keys().find(|name| !known.clone().any(|it| it == name)) {
                return Err(refuse(format!("unknown field {unknown:?}")));
            }
            parsed.budget.spend(line.key.len(), line.labels.is_some())?;
            let namespace = destination.namespace.map_or(line.namespace, str::to_owned);
            let key = format!("{}{}", destination.prefix, line.key);
            let is_masked = members.get("masked").is_some_and(|masked| masked.get() == "true");
            let problem = is_masked.then(|| "the file lacks the value of this secret".to_owned());
            found.push(Item { number, line: Line { namespace, key, ..line }, problem, ..Item::default() });
        }
    }
    parsed.add_items(found, ValueType::check);
    Ok(())
}

/// The text of the error without the line number, which the caller reports, and without control characters, which it
/// may repeat from the file.
fn without_line(error: &serde_json::Error) -> String {
    let text = error.to_string().replace(char::is_control, "\u{fffd}");
    text.replace(&format!(" at line {} column ", error.line()), " at column ")
}
