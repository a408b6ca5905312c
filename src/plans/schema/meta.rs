//! Checks a schema against the meta-schemas of its drafts.
//!
//! The library does this too, but each level of its error copies the whole subschema, which can take gigabytes. This
//! module checks one subschema at a time, so the library sees only valid schemas.

use std::collections::BTreeSet;

use jsonschema::{Draft, ValidationError, draft4, draft6, draft7, draft201909, draft202012};
use serde_json::{Value, json};

use super::document::{address, draft_name, locate, parts, pointer, written_children};
use super::meter::weight;
use super::refusals;

/// The errors of a larger keyword are not described.
const DESCRIBED_WEIGHT_MAX: u64 = 20_000;

pub fn check(root: &Value) -> Result<(), String> {
    let has_id = |it: &Value| it["$id"].is_string() || it["id"].is_string();
    let is_resource = |it: &Value| std::ptr::eq(it, root) || (it["$schema"].is_string() && has_id(it));
    let resources = parts(root).into_iter().filter(|it| is_resource(it.schema));
    let mut waiting: Vec<_> = resources.map(|it| (it.schema, it.draft)).collect();
    while let Some((schema, draft)) = waiting.pop() {
        let mut inner = BTreeSet::new();
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            for child in written_children(keyword, value) {
                inner.insert(address(child));
                waiting.extend((draft.is_known_keyword(keyword) && !is_resource(child)).then_some((child, draft)));
            }
        }
        let outline = without(schema, &inner);
        if !checks(draft).0(&outline) {
            return Err(describe(root, schema, &outline, draft));
        }
    }
    Ok(())
}

/// A copy with `{}` for the values at these addresses.
fn without(value: &Value, inner: &BTreeSet<usize>) -> Value {
    match value {
        _ if inner.contains(&address(value)) => json!({}),
        Value::Array(items) => items.iter().map(|it| without(it, inner)).collect(),
        Value::Object(members) => members.iter().map(|(name, it)| (name, without(it, inner))).collect(),
        _ => value.clone(),
    }
}

fn describe(root: &Value, schema: &Value, outline: &Value, draft: Draft) -> String {
    let (is_valid, validate) = checks(draft);
    for (keyword, value) in outline.as_object().into_iter().flatten() {
        let mut alone = json!({keyword: value});
        // In draft 4, the exclusive bounds need these.
        for bound in ["maximum", "minimum"].into_iter().filter(|it| it != keyword && outline.get(it).is_some()) {
            alone[bound] = json!(0);
        }
        if weight(value) > DESCRIBED_WEIGHT_MAX && !is_valid(&alone) {
            return locate(root, &schema[keyword], &format!("invalid in {}", draft_name(draft)));
        }
        if let Err(error) = validate(&alone) {
            return refusals::of_keyword(&pointer(root, schema).unwrap_or_default(), draft, &error);
        }
    }
    locate(root, schema, &format!("invalid in {}", draft_name(draft)))
}

type Validate = fn(&Value) -> Result<(), ValidationError<'_>>;

fn checks(draft: Draft) -> (fn(&Value) -> bool, Validate) {
    match draft {
        Draft::Draft4 => (draft4::meta::is_valid, draft4::meta::validate),
        Draft::Draft6 => (draft6::meta::is_valid, draft6::meta::validate),
        Draft::Draft7 => (draft7::meta::is_valid, draft7::meta::validate),
        Draft::Draft201909 => (draft201909::meta::is_valid, draft201909::meta::validate),
        _ => (draft202012::meta::is_valid, draft202012::meta::validate),
    }
}
