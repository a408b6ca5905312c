//! The type that a value must have to take the place of an entry.

use confman_core::wire::{Entry, ValueType};

use super::enclosing::{Enclosed, document};

/// What a new value takes the place of: an effective entry, or a member of an inherited one.
#[derive(Clone, Copy)]
pub struct Overridden {
    pub(super) value_type: ValueType,
    pub(super) is_null: bool,
    pub(super) is_inherited: bool,
}

impl Overridden {
    /// `effective` has this key, or else the first of its [enclosing keys](super::enclosing_keys) that exists.
    pub fn by(key: &str, effective: &Entry) -> Option<Overridden> {
        let Entry { value_type, value, from, .. } = effective;
        let is_inherited = from.is_some();
        if effective.key == key {
            Some(Overridden { value_type: *value_type, is_null: is_null(*value_type, value), is_inherited })
        } else if is_inherited && *value_type == ValueType::Json {
            Enclosed::new(key, effective, document(effective).as_ref()).member
        } else {
            None
        }
    }
}

/// The type for a value that was given without one.
#[derive(Clone, Copy, Default)]
pub struct Typing {
    pub value_type: ValueType,
    /// The type of what it overrides, if the value does not parse as it.
    pub lost: Option<ValueType>,
}

impl Typing {
    /// Keeps the type of what is overridden if the value parses as it. Any other value is a string.
    /// `text_as` returns the value as it would be stored with a type.
    pub fn over<'a>(old: Option<Overridden>, is_secret: bool, text_as: impl Fn(ValueType) -> &'a str) -> Typing {
        let parses_as = |value_type: ValueType| value_type.check_new(text_as(value_type)).is_ok();
        let fills_null = old.is_some_and(|old| old.is_inherited && old.is_null);
        if fills_null && (is_secret || !survives_as_json(text_as(ValueType::Json).trim())) {
            return Typing::default();
        }
        match old {
            Some(old) if parses_as(old.value_type) => Typing { value_type: old.value_type, lost: None },
            Some(old) if !old.is_null => Typing { value_type: ValueType::String, lost: Some(old.value_type) },
            _ => Typing::default(),
        }
    }
}

/// Whether a program that parses the text gets what was written. It would get `1.10` as `1.1`.
fn survives_as_json(text: &str) -> bool {
    /// 2 to the power of 53. From there on, a float cannot hold each integer.
    const EXACT_LIMIT: f64 = 9_007_199_254_740_992.0;
    match text.parse::<f64>() {
        Ok(number) => number.abs() < EXACT_LIMIT && text != "-0" && number.to_string().as_str() == text,
        Err(_) => !text.starts_with('"'),
    }
}

/// A null holds the place of a value of any type.
pub(super) fn is_null(value_type: ValueType, value: &str) -> bool {
    value_type == ValueType::Json && value.trim() == "null"
}
