//! The type that a value must have to take the place of an entry.

use crate::wire::{Entry, ValueType};

/// The type for a value that was given without one.
#[derive(Clone, Copy, Default)]
pub struct Typing {
    pub value_type: ValueType,
    /// The type of the effective entry, if the value does not parse as it.
    pub lost: Option<ValueType>,
}

impl Typing {
    /// Keeps the type of the effective entry if the value parses as it. Any other value is a string.
    /// `text_as` returns the value as it would be stored with a type.
    pub fn over<'a>(effective: Option<&Entry>, is_secret: bool, text_as: impl Fn(ValueType) -> &'a str) -> Typing {
        let parses_as = |value_type: ValueType| value_type.check_new(text_as(value_type)).is_ok();
        let fills_null = effective.is_some_and(|old| old.from.is_some() && is_null(old.value_type, &old.value));
        if fills_null && (is_secret || !survives_as_json(text_as(ValueType::Json).trim())) {
            return Typing::default();
        }
        match effective {
            Some(old) if parses_as(old.value_type) => Typing { value_type: old.value_type, lost: None },
            Some(old) if !is_null(old.value_type, &old.value) => {
                Typing { value_type: ValueType::String, lost: Some(old.value_type) }
            }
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
