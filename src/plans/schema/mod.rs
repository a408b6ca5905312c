//! Checks values against the JSON Schemas of a policy, in bounded time and memory.
//!
//! Work is counted, not timed, so all nodes come to the same result.

mod document;
mod expressions;
mod graph;
mod level3;
mod limits;
mod meta;
mod meter;
mod refusals;
#[cfg(test)]
mod tests;
mod warnings;

use std::collections::BTreeMap;

use confman_core::model::{Content, ValueType, key_matches};
use confman_core::wire::yaml_documents;
use jsonschema::error::{TypeKind, ValidationErrorKind};
use jsonschema::{JsonType, PatternOptions, ValidationError, Validator};
use serde_json::Value;

use self::limits::Cost;
use self::meter::{Metered, Prices};

const SCHEMAS_BYTES_MAX: usize = 1 << 20;
const VIOLATIONS_MAX: usize = 100;
const TEXT_CHARS_MAX: usize = 300;

// In the units of the meter.
const WRITE_UNITS: u64 = 150_000_000;
const SMALL_UNITS: u64 = 10_000;
/// For finding the errors of one document under one schema. All of them are in memory at once.
const ERRORS_UNITS: u64 = 5_000_000;
const YAML_BYTE_UNITS: u64 = 64;

/// The work that checks may still do.
#[derive(Debug)]
pub struct Budget {
    left: u64,
    is_spent: bool,
}

impl Budget {
    /// For all values of one write: a second or two.
    pub fn of_write() -> Budget {
        Budget { left: WRITE_UNITS, is_spent: false }
    }

    /// About 0.1 ms.
    pub fn small() -> Budget {
        Budget { left: SMALL_UNITS, is_spent: false }
    }

    /// Whether a check was given up for its cost.
    pub fn is_spent(&self) -> bool {
        self.is_spent
    }

    fn charge(&mut self, units: u64) -> Option<()> {
        self.left = self.left.checked_sub(units)?;
        Some(())
    }
}

/// The compiled schemas of a policy.
#[derive(Debug)]
pub struct Schemas {
    schemas: Vec<Schema>,
    weight: usize,
}

#[derive(Debug)]
struct Schema {
    pattern: String,
    validator: Validator<Metered>,
    prices: Prices,
}

impl Schemas {
    /// From the text of a schema for each pattern of keys.
    pub fn compile(schemas: &BTreeMap<String, String>) -> Result<Schemas, String> {
        Schemas::compile_with(schemas, false)
    }

    /// Like [`Schemas::compile`]. With `checks_formats`, a string must have the `format` that its schema names.
    pub fn compile_with(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Result<Schemas, String> {
        let mut cost = Cost::default();
        if !checks_formats && let Some(compiled) = level3::compile(schemas) {
            // Only for the weight: the current limits must not refuse a policy that may be stored.
            let is_counted = schemas.values().all(|text| limits::examine(text, false, &mut cost).is_ok());
            return Ok(Schemas { schemas: compiled, weight: if is_counted { cost.total } else { limits::COST_MAX } });
        }
        let mut bytes = 0;
        let compiled = schemas.iter().map(|(pattern, text)| {
            bytes += pattern.len() + text.len();
            let schema = if bytes > SCHEMAS_BYTES_MAX {
                let (total, limit) = (text_bytes(schemas).div_ceil(1024), SCHEMAS_BYTES_MAX >> 10);
                Err(format!("the schemas have {total} KiB, and the limit is {limit} KiB"))
            } else {
                Schema::compile(pattern, text, checks_formats, &mut cost)
            };
            schema.map_err(|cause| format!("the schema for {:?} is refused: {}", cut(pattern), cut(&cause)))
        });
        Ok(Schemas { schemas: compiled.collect::<Result<_, _>>()?, weight: cost.total })
    }

    /// At most 10 lines about keywords that have no effect, likely typos first. For schemas that compile.
    pub fn warnings(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Vec<String> {
        warnings::find(schemas, checks_formats)
    }

    /// Those of the [warnings](Schemas::warnings) that are about a misspelled rule.
    pub fn typos(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Vec<String> {
        warnings::typos(schemas, checks_formats)
    }

    /// A rough upper estimate of its memory, in bytes.
    pub fn weight(&self) -> usize {
        self.weight + self.schemas.iter().map(|it| it.pattern.len()).sum::<usize>()
    }

    pub fn applies_to(&self, key: &str) -> bool {
        self.schemas.iter().any(|schema| key_matches(&schema.pattern, key))
    }

    /// The violations of all schemas for this key, each a JSON pointer and a message. For a secret, `content` has the
    /// plain text, and they name only the rule.
    pub fn check_content(&self, key: &str, content: &Content, budget: &mut Budget) -> Vec<(String, String)> {
        let found = Schemas::check_all(&[self], key, content, budget);
        found.into_iter().map(|(_, pointer, message)| (pointer, message)).collect()
    }

    /// Like [`Schemas::check_content`] for several policies. It parses and charges the value once. Each violation
    /// starts with its index in `all`, or with 0 if it concerns no particular schema.
    pub fn check_all(all: &[&Schemas], key: &str, content: &Content, budget: &mut Budget) -> Vec<Violation> {
        let schemas =
            all.iter().enumerate().flat_map(|(index, it)| it.schemas.iter().map(move |schema| (index, schema)));
        let schemas: Vec<_> = schemas.filter(|(_, schema)| key_matches(&schema.pattern, key)).collect();
        if schemas.is_empty() {
            return Vec::new();
        }
        violations(&schemas, content, budget).unwrap_or_else(|| {
            *budget = Budget { left: 0, is_spent: true };
            unchecked(confman_core::model::Violation::TOO_COSTLY)
        })
    }
}

fn text_bytes(schemas: &BTreeMap<String, String>) -> usize {
    schemas.iter().map(|(pattern, text)| pattern.len() + text.len()).sum()
}

/// The index of a policy, a JSON pointer and a message.
type Violation = (usize, String, String);

/// The violation of a value that no schema could judge.
fn unchecked(message: &str) -> Vec<Violation> {
    vec![(0, String::new(), cut(message))]
}

/// None if the budget runs out.
fn violations(schemas: &[(usize, &Schema)], content: &Content, budget: &mut Budget) -> Option<Vec<Violation>> {
    let (text, length) = (&content.value, content.value.len() as u64);
    let is_yaml = content.value_type == ValueType::Yaml;
    // Aliases can make much work of a short text, so YAML never fits a small budget.
    budget.charge(if is_yaml { SMALL_UNITS + 1 + YAML_BYTE_UNITS * length } else { 10 + length })?;
    let documents = match content.value_type {
        ValueType::String => Ok(vec![Value::String(text.clone())]),
        ValueType::Yaml => yaml_documents(text),
        _ => serde_json::from_str(text).map(|value| vec![value]).map_err(|error| error.to_string()),
    };
    if is_yaml && text.contains('&') {
        // What anchors and aliases added. A text that was refused may have been expanded up to the limits.
        budget.charge(documents.as_ref().map_or(WRITE_UNITS / 10, |it| it.iter().map(meter::weight).sum()))?;
    }
    let documents = match documents {
        Ok(documents) => documents,
        Err(_) if content.is_sealed => return Some(unchecked("the secret cannot be checked against a schema")),
        Err(cause) => return Some(unchecked(&format!("the value cannot be checked against a schema: {cause}"))),
    };
    let mut found = Vec::new();
    for (index, document) in documents.iter().enumerate() {
        let place = if documents.len() > 1 { format!("document {}: ", index + 1) } else { String::new() };
        for &(policy, schema) in schemas {
            let violations = schema.check(document, content, budget)?.into_iter();
            found.extend(violations.map(|(pointer, message)| (policy, pointer, cut(&format!("{place}{message}")))));
            if found.len() >= VIOLATIONS_MAX {
                found.truncate(VIOLATIONS_MAX);
                return Some(found);
            }
        }
    }
    Some(found)
}

impl Schema {
    fn compile(pattern: &str, text: &str, checks_formats: bool, cost: &mut Cost) -> Result<Schema, String> {
        let (schema, prices) = limits::examine(text, checks_formats, cost)?;
        let engine = PatternOptions::regex().size_limit(expressions::PROGRAM_BYTES_MAX);
        let mut options = jsonschema::options_for::<Metered>()
            .with_draft(document::draft_of(&schema))
            .with_registry(&limits::META_SCHEMAS)
            .offline()
            .with_pattern_options(engine.dfa_size_limit(expressions::CACHE_BYTES_MAX))
            .should_validate_formats(checks_formats)
            .with_format("regex", expressions::has_format);
        // By default, the library checks the content keywords in drafts 6 and 7.
        options = options.without_content_media_type_support("application/json");
        for encoding in ["base16", "base32", "base32hex", "base64", "base64url"] {
            options = options.without_content_encoding_support(encoding);
        }
        let validator = options.build(&schema).map_err(|error| refusals::of_compiler(&schema, &error))?;
        Ok(Schema { pattern: pattern.to_owned(), validator, prices })
    }

    fn check(&self, value: &Value, content: &Content, budget: &mut Budget) -> Option<Vec<(String, String)>> {
        if meter::run(&mut budget.left, self.prices, || self.validator.is_valid(meter::visit(value, 0)))? {
            return Some(Vec::new());
        }
        let allowed = budget.left.min(ERRORS_UNITS);
        let mut left = allowed;
        let found = meter::run(&mut left, self.prices, || {
            let errors = self.validator.iter_errors(meter::visit(value, 0)).take(VIOLATIONS_MAX);
            let describe = |error: ValidationError<'_>| match content.is_sealed {
                true => (String::new(), format!("the secret breaks the rule {:?}", cut(error.kind().keyword()))),
                false => (cut(error.instance_path().as_str()), message(&error, content.value_type)),
            };
            errors.map(describe).collect::<Vec<_>>()
        });
        budget.charge(allowed - left)?;
        match found {
            Some(found) if !found.is_empty() => Some(found),
            // A larger budget may find the places.
            None if allowed < ERRORS_UNITS => None,
            _ => Some(general("the value does not match the schema; finding all the places would take too long")),
        }
    }
}

/// It does not quote the value.
fn message(error: &ValidationError<'_>, value_type: ValueType) -> String {
    let ValidationErrorKind::Type { kind } = error.kind() else {
        return error.masked_with("the value").to_string();
    };
    let required: Vec<JsonType> = match kind {
        TypeKind::Single(one) => vec![*one],
        TypeKind::Multiple(several) => several.iter().collect(),
    };
    let actual = match error.instance().as_ref() {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "an array",
        Value::Object(_) => "an object",
    };
    let names: Vec<String> = required.iter().map(ToString::to_string).collect();
    let message = format!("the value is {actual}, but the schema requires {}", names.join(" or "));
    if value_type != ValueType::String {
        return message;
    }
    let entry_type = match required.iter().find(|it| **it != JsonType::Null) {
        Some(JsonType::Integer | JsonType::Number) => "number",
        Some(JsonType::Boolean) => "boolean",
        _ => "json or yaml",
    };
    format!("{message}: set the entry's type to {entry_type}")
}

/// One violation by the whole value.
fn general(message: &str) -> Vec<(String, String)> {
    vec![(String::new(), cut(message))]
}

fn cut(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}
