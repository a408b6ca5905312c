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
    pub fn over(effective: Option<&Entry>, parses_as: impl Fn(ValueType) -> bool) -> Typing {
        match effective {
            Some(old) if parses_as(old.value_type) => Typing { value_type: old.value_type, lost: None },
            Some(old) if !is_null(old.value_type, &old.value) => {
                Typing { value_type: ValueType::String, lost: Some(old.value_type) }
            }
            _ => Typing::default(),
        }
    }
}

/// A null holds the place of a value of any type.
pub(super) fn is_null(value_type: ValueType, value: &str) -> bool {
    value_type == ValueType::Json && value.trim() == "null"
}
