use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};

use crate::model;
use crate::syntax::InvalidValue;
use crate::syntax::json::quoted;
use crate::syntax::yaml::{keys_are_unique, parseable_yaml};

/// The type of a value. A value that does not parse as its type is refused with the position of the error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum ValueType {
    /// Any text.
    #[default]
    String,
    /// A JSON number (RFC 8259, section 6), with nothing around it.
    Number,
    /// `true` or `false`.
    Boolean,
    /// A JSON text (RFC 8259), nested at most 128 deep.
    Json,
    /// One or more YAML 1.2 documents; lists in brackets may be indented as PyYAML takes them.
    Yaml,
}

/// A check of a value: [`ValueType::check`] or [`ValueType::check_new`].
pub type CheckValue = fn(ValueType, &str) -> Result<(), InvalidValue>;

impl From<model::ValueType> for ValueType {
    fn from(value_type: model::ValueType) -> ValueType {
        match value_type {
            model::ValueType::String => ValueType::String,
            model::ValueType::Number => ValueType::Number,
            model::ValueType::Boolean => ValueType::Boolean,
            model::ValueType::Json => ValueType::Json,
            model::ValueType::Yaml => ValueType::Yaml,
        }
    }
}

impl From<ValueType> for model::ValueType {
    fn from(value_type: ValueType) -> model::ValueType {
        match value_type {
            ValueType::String => model::ValueType::String,
            ValueType::Number => model::ValueType::Number,
            ValueType::Boolean => model::ValueType::Boolean,
            ValueType::Json => model::ValueType::Json,
            ValueType::Yaml => model::ValueType::Yaml,
        }
    }
}

impl ValueType {
    pub const ALL: [ValueType; 5] =
        [ValueType::String, ValueType::Number, ValueType::Boolean, ValueType::Json, ValueType::Yaml];

    /// The name in JSON and on the command line.
    pub fn as_str(self) -> &'static str {
        model::ValueType::from(self).as_str()
    }

    /// The value for a format that has only text, like a variable: JSON's `null` is empty.
    pub fn as_text(self, value: &str) -> &str {
        if self == ValueType::Json && value.trim() == "null" { "" } else { value }
    }

    /// Whether a value of this type is a JSON text. In a format that has types, the others are strings.
    #[doc(hidden)]
    pub fn is_json(self) -> bool {
        matches!(self, ValueType::Number | ValueType::Boolean | ValueType::Json)
    }

    /// The value within a JSON document. Numbers keep their digits, and `json` values are as they were set.
    #[doc(hidden)]
    pub fn as_json(self, value: &str) -> Cow<'_, str> {
        if self.is_json() { value.trim_ascii().into() } else { quoted(value).into() }
    }

    /// Checks that `value` parses as this type. Takes time and memory in proportion to the value; follows no YAML
    /// alias, so that nothing expands.
    pub fn check(self, value: &str) -> Result<(), InvalidValue> {
        match self {
            ValueType::String => Ok(()),
            ValueType::Boolean if matches!(value, "true" | "false") => Ok(()),
            ValueType::Boolean => Err(at_start("expected true or false in lower case, without spaces")),
            ValueType::Number => check_number(value),
            ValueType::Json => check_json(value, Keys::Any),
            ValueType::Yaml => parseable_yaml(value).map(drop),
        }
    }

    /// The time that a check takes, as the number of bytes that can be copied and hashed in that time.
    pub fn check_cost(self, value: &str) -> usize {
        value.len() * if self == ValueType::Yaml { 64 } else { 1 }
    }

    /// Like [`ValueType::check`], for a value that is written anew: no object or mapping in it has a key twice. Several parsers
    /// refuse that, and others take the first or the last of them. Entries of earlier days may have it.
    pub fn check_new(self, value: &str) -> Result<(), InvalidValue> {
        match self {
            ValueType::Json => check_json(value, Keys::Unique),
            ValueType::Yaml => keys_are_unique(value),
            _ => self.check(value),
        }
    }
}

fn at_start(what: &str) -> InvalidValue {
    InvalidValue { line: 1, column: 1, what: what.to_owned() }
}

fn check_number(value: &str) -> Result<(), InvalidValue> {
    // The first and last character tell a number from all other JSON texts, and from one with space around it.
    let looks_like_one =
        value.starts_with(|c: char| c == '-' || c.is_ascii_digit()) && value.ends_with(|c: char| c.is_ascii_digit());
    if !looks_like_one {
        return Err(at_start("expected a JSON number like 42, -0.5 or 1e6, without spaces"));
    }
    check_json(value, Keys::Any)
}

fn check_json(value: &str, keys: Keys) -> Result<(), InvalidValue> {
    let mut json = serde_json::Deserializer::from_str(value);
    keys.deserialize(&mut json).and_then(|()| json.end()).map_err(|error| InvalidValue {
        line: error.line().max(1),
        column: error.column().max(1),
        what: without_position(&error),
    })
}

/// The parser's message without its own " at line 1 column 2".
fn without_position(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let position = format!(" at line {} column {}", error.line(), error.column());
    text.strip_suffix(&position).unwrap_or(&text).to_owned()
}

/// Parses a JSON value in full (escapes, number ranges, nesting) and keeps nothing of it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    Any,
    /// An object with two of one name is an error.
    Unique,
}

impl<'de> DeserializeSeed<'de> for Keys {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Keys {
    type Value = ();

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<(), A::Error> {
        while seq.next_element_seed(self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut names = BTreeSet::new();
        while let Some(name) = map.next_key::<String>()? {
            if self == Keys::Unique
                && let Some(name) = names.replace(name)
            {
                return Err(serde::de::Error::custom(format!("duplicate key {name:?}")));
            }
            map.next_value_seed(self)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(value_type: ValueType, value: &str) -> String {
        match value_type.check(value) {
            Ok(()) => "ok".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn values_parse_as_their_type_or_say_where_they_do_not() {
        use ValueType::{Boolean, Json, Number, String, Yaml};
        for (value_type, good) in [
            (String, ""),
            (String, "\u{0}anything"),
            (Number, "0"),
            (Number, "-12.5e+3"),
            (Number, "123456789012345678901234567890"),
            (Boolean, "true"),
            (Boolean, "false"),
            (Json, r#" {"a":[1,2.5,null,true,"ä\n"],"a":{}} "#),
            (Json, "\"x\""),
            (Yaml, ""),
            (Yaml, "a: [1, 2]\nb:\n  - x\n---\nsecond: &anchor {}\nthird: *anchor\n"),
        ] {
            assert_eq!(verdict(value_type, good), "ok", "{value_type:?} {good:?}");
        }
        for (value_type, bad) in [
            (Number, ""),
            (Number, " 1"),
            (Number, "1 "),
            (Number, "01"),
            (Number, "1_000"),
            (Number, "0x10"),
            (Number, "NaN"),
            (Number, "+1"),
            (Number, "1."),
            (Number, "1 2"),
            (Number, "1e999"),
            (Boolean, "TRUE"),
            (Boolean, "1"),
            (Boolean, "true\n"),
            (Json, ""),
            (Json, "{\"a\":1,}"),
            (Json, "[1] 2"),
            (Json, "'a'"),
            (Json, "\"\\ud800\""),
            (Yaml, "a: [1, 2"),
            (Yaml, "a: *nowhere"),
            (Yaml, "\t- a: b: c"),
        ] {
            assert!(value_type.check(bad).is_err(), "{value_type:?} {bad:?}");
        }
    }

    #[test]
    fn the_position_is_counted_from_one() {
        let json = ValueType::Json.check("{\"a\":1,\n  oops}").expect_err("not JSON");
        assert_eq!((json.line, json.column), (2, 3), "{json}");
        let yaml = ValueType::Yaml.check("a: 1\nb: *nowhere").expect_err("an alias without its anchor");
        assert_eq!((yaml.line, yaml.column), (2, 4), "{yaml}");
    }

    #[test]
    fn a_new_value_has_each_key_once() {
        let json = "{\"a\":1,\"b\":{\"a\":1},\n \"\\u0061\":2}";
        let error = ValueType::Json.check_new(json).expect_err("a twice");
        assert_eq!((error.line, error.what.as_str()), (2, "duplicate key \"a\""));
        assert!(ValueType::Yaml.check_new(json).is_err());
        for value_type in [ValueType::Json, ValueType::Yaml, ValueType::String] {
            assert_eq!(value_type.check(json), Ok(()));
            assert_eq!(value_type.check_new("{\"a\":[{\"a\":1},{\"a\":1}],\"b\":{}}"), Ok(()));
        }
        assert!(ValueType::Number.check_new("x").is_err() && ValueType::Json.check_new("[1,").is_err());
    }

    #[test]
    fn deep_nesting_is_an_error_and_not_a_stack_overflow() {
        for open in ["[", "{\"a\":"] {
            assert!(ValueType::Json.check(&open.repeat(200_000)).is_err());
        }
        for open in ["[", "- ", "? ", "{a: ", "- - \n", "&a ", "!!x ", "a: &b ", "\"", "> "] {
            // Whatever the verdict is, there must be one.
            let _ = ValueType::Yaml.check(&open.repeat(50_000));
        }
    }

    #[test]
    fn yaml_aliases_do_not_expand() {
        let mut bomb = "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n".to_owned();
        for level in 1..60 {
            let before = level - 1;
            bomb.push_str(&format!("a{level}: &a{level} [*a{before},*a{before},*a{before},*a{before}]\n"));
        }
        assert_eq!(verdict(ValueType::Yaml, &bomb), "ok");
    }
}
