//! Expected JSON with gaps, for what the model cannot know: times, digests and secrets.

use std::collections::BTreeMap;

use serde_json::Value;

/// The first characters of gaps. No value of a client has them.
const VARIABLE: char = '\u{1}';
const OPTIONAL: char = '\u{2}';

/// Anything, also a missing member.
pub fn any() -> Value {
    OPTIONAL.to_string().into()
}

/// This text, or a missing member.
pub fn optional(text: &str) -> Value {
    format!("{OPTIONAL}={text}").into()
}

/// A text that is the same wherever this name stands.
pub fn variable(name: impl std::fmt::Display) -> Value {
    format!("{VARIABLE}{name}").into()
}

/// What the variables have stood for.
#[derive(Default)]
pub struct Variables(BTreeMap<String, Value>);

impl Variables {
    /// Fails with the first difference. In both values, a member with `null` is the same as none.
    pub fn check(&mut self, expected: &Value, found: &Value) -> Result<(), String> {
        let mut new = BTreeMap::new();
        self.compare(expected, found, &mut new).map_err(|difference| format!("body{difference}"))?;
        self.0.extend(new);
        Ok(())
    }

    fn compare(&self, expected: &Value, found: &Value, new: &mut BTreeMap<String, Value>) -> Result<(), String> {
        let differs = |expected: &Value| Err(format!(" must be {}, and is {}", brief(expected), brief(found)));
        match (expected, found) {
            (Value::String(text), _) if text.starts_with(OPTIONAL) => match text[1..].strip_prefix('=') {
                Some(text) if !found.is_null() && found != text => differs(&text.into()),
                _ => Ok(()),
            },
            (Value::String(name), Value::String(_)) if name.starts_with(VARIABLE) => {
                let known = self.0.get(name).unwrap_or_else(|| new.entry(name.clone()).or_insert(found.clone()));
                if known == found { Ok(()) } else { differs(known) }
            }
            (Value::Object(members), Value::Object(others)) => {
                members.keys().chain(others.keys()).try_for_each(|name| {
                    self.compare(&expected[name], &found[name], new)
                        .map_err(|difference| format!(".{name}{difference}"))
                })
            }
            (Value::Array(items), Value::Array(others)) => (0..items.len().max(others.len())).try_for_each(|n| {
                self.compare(&expected[n], &found[n], new).map_err(|difference| format!("[{n}]{difference}"))
            }),
            _ if expected == found => Ok(()),
            _ => differs(expected),
        }
    }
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
