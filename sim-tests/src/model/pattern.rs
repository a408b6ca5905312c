//! Expected JSON with gaps, for what the model cannot know: digests, hashes and secrets.

use std::fmt::Display;

use serde_json::Value;

use crate::lookup::Lookup;

/// The first characters of gaps. No value of a client has them.
const VARIABLE: char = '\u{1}';
const OPTIONAL: char = '\u{2}';
/// It separates the name of a variable from the words of which its text has one.
const WITH: &str = " with ";

/// Anything, also a missing member.
pub fn any() -> Value {
    OPTIONAL.to_string().into()
}

/// Any text that is not empty.
pub fn some_text() -> Value {
    format!("{OPTIONAL}+").into()
}

/// This text, or a missing member.
pub fn optional(text: &str) -> Value {
    format!("{OPTIONAL}={text}").into()
}

/// A text that is the same wherever this name stands.
pub fn variable(name: impl Display) -> Value {
    format!("{VARIABLE}{name}").into()
}

/// The same, and the text has one of these parts, which `|` separates.
pub fn variable_with(name: impl Display, parts: &str) -> Value {
    variable(format_args!("{name}{WITH}{parts}"))
}

/// What the variables have stood for.
#[derive(Default)]
pub struct Variables(Lookup<String, Value>);

impl Variables {
    /// Fails with the first difference. In both values, a member with `null` is the same as none.
    pub fn check(&mut self, of: impl Display, expected: &Value, found: &Value) -> Result<(), String> {
        self.compare(expected, found).map_err(|(path, what)| {
            format!("{of}{}{}{path} {what}", subject(expected), if path.is_empty() { "" } else { ": " })
        })
    }

    fn compare(&mut self, expected: &Value, found: &Value) -> Result<(), (String, String)> {
        let differs =
            |expected: &Value| Err((String::new(), format!("must be {}, and is {}", brief(expected), brief(found))));
        match (expected, found) {
            (Value::String(text), _) if text.starts_with(OPTIONAL) => match text[1..].strip_prefix('=') {
                Some(text) if !found.is_null() && found != text => differs(&text.into()),
                None if text.ends_with('+') && found.as_str().is_none_or(str::is_empty) => differs(&"a text".into()),
                _ => Ok(()),
            },
            (Value::String(name), Value::String(text)) if name.starts_with(VARIABLE) => {
                if name.split_once(WITH).is_some_and(|(_, parts)| !parts.split('|').any(|part| text.contains(part))) {
                    return differs(expected);
                }
                let known = self.0.entry(name.clone()).or_insert_with(|| found.clone());
                if known == found { Ok(()) } else { differs(known) }
            }
            _ if expected == found => Ok(()),
            (Value::Object(members), Value::Object(others)) => {
                members.keys().chain(others.keys().filter(|name| !members.contains_key(*name))).try_for_each(|name| {
                    self.compare(&expected[name], &found[name]).map_err(|(path, what)| (format!(".{name}{path}"), what))
                })
            }
            (Value::Array(items), Value::Array(others)) => (0..items.len().max(others.len())).try_for_each(|n| {
                self.compare(&expected[n], &found[n])
                    .map_err(|(path, what)| (format!("[{n}{}]{path}", subject(&expected[n])), what))
            }),
            _ => differs(expected),
        }
    }
}

/// The entry and the revision that an item is about, in parentheses.
fn subject(item: &Value) -> String {
    let entry = item["namespace"].as_str().zip(item["key"].as_str()).map(|(of, key)| format!("{of}/-/{key}"));
    let revision = item["revision"].as_str().filter(|it| it.contains(':')).map(|it| format!("at {it}"));
    let parts = Vec::from_iter(entry.into_iter().chain(revision));
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(" ")) }
}

/// The start of a value, for a message.
pub fn brief(value: &Value) -> String {
    let text = if value.is_null() { "missing".to_owned() } else { value.to_string() };
    shorten(&text.replace("\\u0001", "$").replace("\\u0002", "?"))
}

pub fn shorten(text: &str) -> String {
    match text.char_indices().nth(400) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
