//! Stored values in a template, and their text.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use confman_core::wire::ValueType;
use minijinja::value::{Kwargs, Object, ObjectRepr, ValueKind};
use minijinja::{Error, ErrorKind, Value};
use serde::ser::{Error as _, Serialize, Serializer};
use serde_json::value::RawValue;

use super::filters::BUILT_IN;
use super::meter::{self, Size, Text};
use super::ordering::Group;

/// The limit of `serde_json`.
const DEPTH_MAX: usize = 128;

pub(super) type Convert = fn(&Value) -> Result<Value, Error>;

/// A number that MiniJinja would write with other digits, like `1.10`.
#[derive(Debug)]
struct Number {
    stored: Box<RawValue>,
    nearest: Value,
}

impl Object for Number {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn is_true(self: &Arc<Self>) -> bool {
        self.nearest.is_true()
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.stored.get())
    }
}

/// The value of an entry. JSON that cannot be parsed remains text.
pub(super) fn parse(value_type: ValueType, text: &str) -> Value {
    let parsed = value_type.is_json().then(|| from_json(serde_json::from_str(text).ok()?, DEPTH_MAX));
    parsed.flatten().unwrap_or_else(|| text.into())
}

fn from_json(json: &RawValue, levels: usize) -> Option<Value> {
    let (text, levels) = (json.get(), levels.checked_sub(1)?);
    match text.bytes().next()? {
        b'[' => serde_json::from_str::<Vec<_>>(text).ok()?.into_iter().map(|item| from_json(item, levels)).collect(),
        b'{' => {
            let members = serde_json::from_str::<BTreeMap<String, _>>(text).ok()?;
            members.into_iter().map(|(name, value)| Some((name, from_json(value, levels)?))).collect()
        }
        b'-' | b'0'..=b'9' => {
            let integer = text.parse::<i64>().map(Value::from).or_else(|_| text.parse::<i128>().map(Value::from));
            let nearest = integer.or_else(|_| text.parse::<f64>().map(Value::from)).ok()?;
            let is_same = nearest.to_string() == text && serde_json::to_string(&nearest).ok()? == text;
            Some(if is_same { nearest } else { Value::from_object(Number { stored: json.to_owned(), nearest }) })
        }
        _ => serde_json::from_str::<serde_json::Value>(text).ok().map(Value::from_serialize),
    }
}

/// Converts each scalar in a value. Fails if one is undefined.
pub(super) fn map_scalars(value: &Value, convert: &mut dyn FnMut(&Value) -> Value) -> Result<Value, Error> {
    fn walk(value: &Value, convert: &mut dyn FnMut(&Value) -> Value) -> Result<Value, Error> {
        match value.kind() {
            ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
                map_children(value, defined, &mut |child| walk(child, convert))
            }
            _ => Ok(convert(&defined(value)?)),
        }
    }
    meter::check_again(value)?;
    walk(value, convert)
}

/// Converts the items of a list, or the keys and values of a mapping. A scalar has none.
pub(super) fn map_children(
    value: &Value,
    convert_key: Convert,
    convert: &mut dyn FnMut(&Value) -> Result<Value, Error>,
) -> Result<Value, Error> {
    if let Some(Group { grouper, list }) = value.downcast_object_ref() {
        return Ok(Value::from_object(Group { grouper: convert(grouper)?, list: convert(list)? }));
    }
    match value.kind() {
        ValueKind::Seq | ValueKind::Iterable => value.try_iter()?.map(|item| convert(&item)).collect(),
        ValueKind::Map if value.is_kwargs() => {
            let options = value.try_iter()?.map(|key| Ok((key.to_string(), convert(&value.get_item(&key)?)?)));
            options.collect::<Result<Kwargs, Error>>().map(Value::from)
        }
        ValueKind::Map => {
            value.try_iter()?.map(|key| Ok((convert_key(&key)?, convert(&value.get_item(&key)?)?))).collect()
        }
        _ => Ok(value.clone()),
    }
}

/// Whether a value contains a number like `1.10`. Fails if a part is undefined.
pub(super) fn has_stored_digits(value: &Value) -> Result<bool, Error> {
    let mut is_found = false;
    map_scalars(value, &mut |scalar| {
        is_found |= scalar.downcast_object_ref::<Number>().is_some();
        Value::UNDEFINED
    })?;
    Ok(is_found)
}

/// Fails for an undefined value. The result of `a if false` is allowed, and only MiniJinja can tell them apart.
pub(super) fn defined(value: &Value) -> Result<Value, Error> {
    if value.is_undefined() {
        BUILT_IN.empty_state().format(value.clone())?;
    }
    Ok(value.clone())
}

/// A scalar with which MiniJinja can calculate.
pub(super) fn nearest(value: &Value) -> Value {
    value.downcast_object_ref::<Number>().map_or(value, |number| &number.nearest).clone()
}

/// A value that MiniJinja can compare.
pub(super) fn native(value: &Value) -> Result<Value, Error> {
    map_scalars(value, &mut nearest)
}

/// A value as it is written to the file. Lists and mappings are JSON on one line.
pub(super) fn text(value: &Value) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::String | ValueKind::Undefined => defined(value),
        ValueKind::Number | ValueKind::Plain => Ok(value.to_string().into()),
        _ => Ok(json(value, Some(0))?.replace(",\n", ", ").replace('\n', "").into()),
    }
}

pub(super) fn json(value: &Value, indent: Option<usize>) -> Result<String, Error> {
    let (value, mut bytes) = (Json(map_scalars(value, &mut Value::clone)?), Text::default());
    Size::of_text(indent.unwrap_or(0)).check()?;
    let written = match indent.map(|width| " ".repeat(width)) {
        Some(indent) => {
            let formatter = serde_json::ser::PrettyFormatter::with_indent(indent.as_bytes());
            value.serialize(&mut serde_json::Serializer::with_formatter(&mut bytes, formatter))
        }
        None => serde_json::to_writer(&mut bytes, &value),
    };
    let text = bytes.finish()?;
    written.map_err(|error| Error::new(ErrorKind::InvalidOperation, format!("cannot write JSON: {error}")))?;
    Ok(text)
}

/// Serializes numbers with their stored digits.
struct Json(Value);

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let items = || self.0.try_iter().map_err(S::Error::custom);
        let member = |name: Value| (name.clone(), Json(self.0.get_item(&name).unwrap_or_default()));
        match (self.0.downcast_object_ref::<Number>(), self.0.kind()) {
            (Some(number), _) => number.stored.serialize(serializer),
            (_, ValueKind::Seq) => serializer.collect_seq(items()?.map(Json)),
            (_, ValueKind::Map) => serializer.collect_map(items()?.map(member)),
            _ => self.0.serialize(serializer),
        }
    }
}
