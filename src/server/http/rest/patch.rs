//! The difference between two JSON values, as a JSON Patch (RFC 6902).
//!
//! The package `json-patch` has no limit on its work: its `diff` builds all operations, each with a copy of its path. Two
//! values of half a megabyte can make a patch of gigabytes. Here, the comparison ends when the patch is longer than
//! the value. The tests apply our patches with that package.

use confman_core::wire::{Entry, ValueType};
use serde_json::{Value, json};

/// Returns a patch from `before` to `after`. `None` if one of them is not of type `json`, or has a number that parsing
/// could change. If it is shorter to replace the whole value, the patch does that.
pub(crate) fn between(before: &Entry, after: &Entry) -> Option<Value> {
    let value = |entry: &Entry| {
        let is_json = entry.value_type == ValueType::Json && numbers_fit(&entry.value);
        is_json.then(|| serde_json::from_str::<Value>(&entry.value).ok()).flatten()
    };
    let (old, new) = (value(before)?, value(after)?);
    let bytes_left = after.value.len() + WHOLE_BYTES;
    let mut patch = Patch { operations: Vec::new(), path: String::new(), bytes_left };
    Some(match patch.compare(&old, &new) {
        Some(()) => patch.operations.into(),
        None => {
            // The macro would copy the value.
            let mut whole = json!([{ "op": "replace", "path": "" }]);
            whole[0]["value"] = new;
            whole
        }
    })
}

/// Whether all numbers in a JSON text keep their value in 64 bits.
fn numbers_fit(text: &str) -> bool {
    let (mut in_string, mut is_escaped) = (false, false);
    let mut is_in_number = |c: char| {
        if in_string {
            in_string = is_escaped || c != '"';
            is_escaped = c == '\\' && !is_escaped;
            return false;
        }
        in_string = c == '"';
        c.is_ascii_digit() || "+-.eE".contains(c)
    };
    text.split(|c| !is_in_number(c)).filter(|part| part.contains(|c: char| c.is_ascii_digit())).all(fits)
}

fn fits(number: &str) -> bool {
    if number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok() {
        return true;
    }
    let is_whole = number.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit());
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    let digits: String = mantissa.chars().filter(char::is_ascii_digit).collect();
    let digits = digits.trim_matches('0');
    // A double keeps 15 significant decimal digits, unless the number is too large or too close to zero.
    let is_in_range = digits.is_empty() || number.parse().is_ok_and(f64::is_normal);
    !is_whole && digits.len() <= 15 && is_in_range
}

/// The length of a patch that replaces the whole value, without that value.
const WHOLE_BYTES: usize = r#"[{"op":"replace","path":"","value":}]"#.len();

/// A patch under construction. Its length is limited from the start, because it can have many long paths.
struct Patch {
    operations: Vec<Value>,
    /// The JSON pointer of the next operation (RFC 6901).
    path: String,
    bytes_left: usize,
}

impl Patch {
    /// Adds the operations that turn `before` into `after`. Returns `None` if the patch becomes too long.
    fn compare(&mut self, before: &Value, after: &Value) -> Option<()> {
        match (before, after) {
            (Value::Object(before), Value::Object(after)) => {
                for name in before.keys().filter(|name| !after.contains_key(*name)) {
                    self.at(name, |patch| patch.push(json!({ "op": "remove", "path": patch.path })))?;
                }
                for (name, new) in after {
                    self.at(name, |patch| match before.get(name) {
                        Some(old) => patch.compare(old, new),
                        None => patch.push(json!({ "op": "add", "path": patch.path, "value": new })),
                    })?;
                }
                Some(())
            }
            (Value::Array(before), Value::Array(after)) => {
                for (place, (old, new)) in before.iter().zip(after).enumerate() {
                    self.at(&place.to_string(), |patch| patch.compare(old, new))?;
                }
                // From the end, so that the indexes of the remaining elements do not change.
                for place in (after.len()..before.len()).rev() {
                    self.at(&place.to_string(), |patch| patch.push(json!({ "op": "remove", "path": patch.path })))?;
                }
                for (place, new) in after.iter().enumerate().skip(before.len()) {
                    self.at(&place.to_string(), |patch| {
                        patch.push(json!({ "op": "add", "path": patch.path, "value": new }))
                    })?;
                }
                Some(())
            }
            _ if before == after => Some(()),
            _ => self.push(json!({ "op": "replace", "path": self.path, "value": after })),
        }
    }

    fn at(&mut self, name: &str, what: impl FnOnce(&mut Patch) -> Option<()>) -> Option<()> {
        let length = self.path.len();
        self.path.push('/');
        self.path.push_str(&name.replace('~', "~0").replace('/', "~1"));
        let done = what(self);
        self.path.truncate(length);
        done
    }

    fn push(&mut self, operation: Value) -> Option<()> {
        self.bytes_left = self.bytes_left.checked_sub(operation.to_string().len() + ",".len())?;
        self.operations.push(operation);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(value: &str, value_type: ValueType) -> Entry {
        Entry { value: value.to_owned(), value_type, ..Entry::default() }
    }

    #[test]
    fn a_patch_makes_the_one_of_the_other() {
        let cases = [
            (r#"{"a":1,"b":[1,2],"c~/":"x"}"#, r#"{"a":2,"b":[1,2,3],"d":null,"e":{"long":"and longer"}}"#),
            ("[1,2,3]", "[3]"),
            ("1", "\"x\""),
            ("{}", "{}"),
            (r#"{"a":{"b":{"c":1}}}"#, r#"{"a":{"b":{"c":2}}}"#),
            ("[0,0,0,0,0,0,0,0,0,0]", "[1,1,1,1,1,1,1,1,1,1]"),
        ];
        for (before, after) in cases {
            let patch = between(&entry(before, ValueType::Json), &entry(after, ValueType::Json)).expect("a patch");
            assert!(patch.to_string().len() <= after.len() + WHOLE_BYTES, "{patch}");
            let mut value: Value = serde_json::from_str(before).expect("JSON");
            let parsed: json_patch::Patch = serde_json::from_value(patch).expect("a patch");
            json_patch::patch(&mut value, &parsed).expect("it fits");
            assert_eq!(value, serde_json::from_str::<Value>(after).expect("JSON"));
        }
        let small = between(
            &entry(r#"{"a":1,"b":"cdefghijkl"}"#, ValueType::Json),
            &entry(r#"{"a":2,"b":"cdefghijkl"}"#, ValueType::Json),
        );
        assert_eq!(small, Some(json!([{ "op": "replace", "path": "/a", "value": 2 }])));
    }

    #[test]
    fn a_number_that_it_would_change_leaves_no_patch() {
        let patch =
            |before: &str, after: &str| between(&entry(before, ValueType::Json), &entry(after, ValueType::Json));
        for value in
            ["18446744073709551616", "[-9223372036854775809]", "0.12345678901234567", r#"{"\\":1e400}"#, "1e-400"]
        {
            assert_eq!(patch("1", value), None, "{value}");
            assert_eq!(patch(value, "1"), None, "{value}");
        }
        for value in
            ["18446744073709551615", "-9223372036854775808", "[1.25e-7,0.10,0.0e9]", r#"{"\"18446744073709551616":2}"#]
        {
            assert!(patch("1", value).is_some(), "{value}");
        }
    }

    /// A thousand changes, each with a path of half a megabyte.
    #[test]
    fn a_patch_is_bounded_while_it_is_made() {
        let of = |n: u32| format!("{{\"{}\":{:?}}}", "x".repeat(1 << 19), vec![n; 1000]);
        let patch = between(&entry(&of(1), ValueType::Json), &entry(&of(2), ValueType::Json)).expect("a patch");
        assert_eq!((patch[0]["path"].as_str(), patch.as_array().map(Vec::len)), (Some(""), Some(1)));
    }

    #[test]
    fn only_json_has_a_patch() {
        assert_eq!(between(&entry("1", ValueType::Json), &entry("2", ValueType::Number)), None);
        assert_eq!(between(&entry("a", ValueType::String), &entry("b", ValueType::String)), None);
    }
}
