//! Keys that name a member of a `json` entry, like `servers[1].tls` within `servers`.

use serde_json::Value;

use super::{Key, ValueType};

/// The characters that begin a member within a key.
pub const MEMBER_SEPARATORS: [char; 3] = ['.', ':', '['];

/// The keys that may enclose a key, the nearest first. The first one that exists decides.
pub fn enclosing_keys(key: &str) -> impl Iterator<Item = &str> {
    key.rmatch_indices(MEMBER_SEPARATORS).map(|(at, _)| &key[..at]).filter(|outer| Key::parse(outer).is_ok())
}

/// The member of a document. `path` is what follows the key of the document, like `[1].tls`.
pub fn member_at<'a>(document: &'a Value, path: &str) -> Option<&'a Value> {
    path.split(MEMBER_SEPARATORS).skip(1).try_fold(document, |value, name| {
        match name.strip_suffix(']').and_then(|digits| digits.parse::<usize>().ok()) {
            Some(index) => value.get(index),
            None => value.get(name),
        }
    })
}

/// The type of an entry that has the value of this member.
pub fn member_type(member: &Value) -> ValueType {
    match member {
        Value::Bool(_) => ValueType::Boolean,
        Value::Number(_) => ValueType::Number,
        Value::String(_) => ValueType::String,
        Value::Null | Value::Array(_) | Value::Object(_) => ValueType::Json,
    }
}
