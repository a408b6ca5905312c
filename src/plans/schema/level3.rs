//! The rules of format level 3 (version 0.3.0): only draft 2020-12, and lower limits.
//!
//! Stored policies rely on these rules and prices, so they must not change.

use std::collections::{BTreeMap, VecDeque};

use jsonschema::{Draft, PatternOptions, Registry};
use serde_json::Value;

use super::document::{address, applies_in_place, children};
use super::expressions::width;
use super::graph::{BASE, Subschema};
use super::limits::{self, Bounds};
use super::meter::{Metered, Prices};
use super::{Schema, text_bytes};

const SCHEMAS_BYTES_MAX: usize = 128 << 10;
const EXPRESSIONS_MAX: usize = 100;
const WIDTH_MAX: u64 = 2_000;
const BOUNDS: Bounds = Bounds { applied_max: 10_000, levels_max: 128 };
const DRAFT: Draft = Draft::Draft202012;

/// None if level 3 refuses the schemas.
pub fn compile(schemas: &BTreeMap<String, String>) -> Option<Vec<Schema>> {
    if text_bytes(schemas) > SCHEMAS_BYTES_MAX {
        return None;
    }
    let options = jsonschema::options_for::<Metered>()
        .with_draft(DRAFT)
        .offline()
        .with_pattern_options(PatternOptions::regex().size_limit(1 << 20).dfa_size_limit(256 << 10))
        .should_validate_formats(false);
    let mut expressions = 0;
    let compiled = schemas.iter().map(|(pattern, text)| {
        let root = serde_json::from_str(text).ok().filter(|it| DRAFT.detect(it) == DRAFT)?;
        let prices = examine(&root, &mut expressions)?;
        Some(Schema { pattern: pattern.clone(), validator: options.build(&root).ok()?, prices })
    });
    compiled.collect()
}

/// `expressions` counts the regular expressions of all schemas of a policy.
fn examine(root: &Value, expressions: &mut usize) -> Option<Prices> {
    let registry = Registry::new().draft(DRAFT).add(BASE, DRAFT.create_resource_ref(root)).ok()?.prepare().ok()?;
    let graph = graph_of(root, &registry)?;
    let prices = limits::prices(&graph, BOUNDS, |expression| {
        *expressions += 1;
        width(expression, WIDTH_MAX)
    });
    prices.ok().filter(|_| *expressions <= EXPRESSIONS_MAX && graph.iter().all(|it| DRAFT.detect(it.schema) == DRAFT))
}

/// All subschemas, the root first. What cannot be resolved is left out: the compiler judges it.
fn graph_of<'a>(root: &'a Value, registry: &'a Registry<'a>) -> Option<Vec<Subschema<'a>>> {
    let resolver = registry.resolver(jsonschema::uri::from_str(BASE).ok()?);
    let mut indexes = BTreeMap::from([(address(root), 0)]);
    let mut waiting = VecDeque::from([(root, resolver.in_subresource(DRAFT.create_resource_ref(root)).ok()?)]);
    let mut graph = Vec::new();
    while let Some((schema, resolver)) = waiting.pop_front() {
        let mut index_of = |target, resolver| {
            let next = indexes.len();
            *indexes.entry(address(target)).or_insert_with(|| {
                waiting.push_back((target, resolver));
                next
            })
        };
        let mut subschema = Subschema::new(schema);
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            let keyword = keyword.as_str();
            if matches!(keyword, "$ref" | "$dynamicRef") {
                let target = value.as_str().and_then(|reference| resolver.lookup(reference).ok());
                subschema.in_place.extend(target.map(|it| index_of(it.contents(), it.resolver().clone())));
                continue;
            }
            let children = if keyword == "items" { vec![("", value)] } else { children(keyword, value) };
            let children = children.into_iter().map(|(_, child)| {
                let inner = resolver.in_subresource(DRAFT.create_resource_ref(child));
                index_of(child, inner.unwrap_or_else(|_| resolver.clone()))
            });
            let children: Vec<usize> = children.collect();
            if matches!(keyword, "unevaluatedProperties" | "unevaluatedItems") {
                subschema.passes = 2;
            }
            match keyword {
                "$defs" | "definitions" => {}
                _ if applies_in_place(keyword) => subschema.in_place.extend(children),
                _ => subschema.below.extend(children),
            }
        }
        graph.push(subschema);
    }
    Some(graph)
}
