//! Refuses schemas that are too costly whatever the value, and finds the prices for the others.

use std::collections::{BTreeMap, VecDeque};

use jsonschema::{Draft, Registry};
use serde_json::Value;

use super::meter::{Prices, weight};

const EXPRESSIONS_MAX: usize = 100;
const WIDTH_MAX: u64 = 2_000;
const APPLIED_MAX: u64 = 10_000;
const LEVELS_MAX: usize = 128;

/// A subschema, with the indexes of those that it applies.
#[derive(Default)]
struct Subschema {
    in_place: Vec<usize>,
    /// To members or items, by keyword. Of each list, one applies to a value.
    below: Vec<Vec<usize>>,
    has_unevaluated: bool,
}

/// `expressions` counts the regular expressions of all schemas of a policy.
pub fn examine(schema: &Value, expressions: &mut usize) -> Result<Prices, String> {
    let mut prices = Prices::default();
    let graph = graph_of(schema, |subschema| examine_keywords(subschema, &mut prices, expressions))?;
    let most_applied = |descends| {
        let mut walk = Walk { graph: &graph, descends, states: vec![State::New; graph.len()] };
        (0..graph.len()).try_fold(0, |most, index| walk.measure(index, 0).map(|(applied, _)| applied.max(most)))
    };
    prices.visit = most_applied(false)? / 8;
    most_applied(true)?;
    Ok(prices)
}

fn examine_keywords(schema: &Value, prices: &mut Prices, expressions: &mut usize) -> Result<(), String> {
    if let Some(uri) = schema["$schema"].as_str().filter(|uri| Draft::from_schema_uri(uri) != Draft::Draft202012) {
        return Err(format!("$schema is {uri:?}, but only https://json-schema.org/draft/2020-12/schema is supported"));
    }
    let mut admit = |expression: &str| {
        *expressions += 1;
        if *expressions > EXPRESSIONS_MAX {
            return Err(format!("the schemas have more than {EXPRESSIONS_MAX} regular expressions"));
        }
        width(expression).map_err(|cause| format!("a regular expression {cause}: {expression:?}"))
    };
    prices.string = prices.string.max(schema["pattern"].as_str().map_or(Ok(0), &mut admit)?);
    let names = schema["patternProperties"].as_object().into_iter().flat_map(|it| it.keys());
    prices.name = prices.name.max(names.map(|name| admit(name)).sum::<Result<_, _>>()?);
    if schema["multipleOf"].is_number() {
        prices.number = 300;
    }
    for copied in ["enum", "const", "not", "required", "dependentRequired", "pattern"] {
        prices.error = prices.error.max(weight(&schema[copied]));
    }
    Ok(())
}

/// All subschemas, the root first. What cannot be resolved is left out: the compiler judges it.
fn graph_of(root: &Value, mut examine: impl FnMut(&Value) -> Result<(), String>) -> Result<Vec<Subschema>, String> {
    const BASE: &str = "json-schema:///";
    let resource = |schema| Draft::Draft202012.create_resource_ref(schema);
    let failed = |error| format!("a reference cannot be resolved, and remote ones are never fetched: {error}");
    // Before the registry takes another dialect for a remote reference.
    examine_keywords(root, &mut Prices::default(), &mut 0)?;
    let registry = Registry::new().draft(Draft::Draft202012).add(BASE, resource(root));
    let registry = registry.and_then(|it| it.prepare()).map_err(failed)?;
    let resolver = registry.resolver(jsonschema::uri::from_str(BASE).map_err(failed)?);
    let resolver = resolver.in_subresource(resource(root)).map_err(failed)?;

    let mut indexes = BTreeMap::from([(std::ptr::from_ref(root), 0)]);
    let mut waiting = VecDeque::from([(root, resolver)]);
    let mut graph = Vec::new();
    while let Some((schema, resolver)) = waiting.pop_front() {
        examine(schema)?;
        let mut index_of = |target, resolver| {
            let next = indexes.len();
            *indexes.entry(std::ptr::from_ref(target)).or_insert_with(|| {
                waiting.push_back((target, resolver));
                next
            })
        };
        let mut subschema = Subschema::default();
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            let keyword = keyword.as_str();
            if matches!(keyword, "$ref" | "$dynamicRef") {
                let target = value.as_str().and_then(|reference| resolver.lookup(reference).ok());
                subschema.in_place.extend(target.map(|it| index_of(it.contents(), it.resolver().clone())));
                continue;
            }
            let children = children(keyword, value).into_iter().map(|child| {
                let inner = resolver.in_subresource(Draft::Draft202012.create_resource_ref(child));
                index_of(child, inner.unwrap_or_else(|_| resolver.clone()))
            });
            let children: Vec<usize> = children.collect();
            subschema.has_unevaluated |= matches!(keyword, "unevaluatedProperties" | "unevaluatedItems");
            match keyword {
                "$defs" | "definitions" => {}
                "allOf" | "anyOf" | "oneOf" | "not" | "if" | "then" | "else" | "dependentSchemas" | "dependencies" => {
                    subschema.in_place.extend(children);
                }
                _ if children.is_empty() => {}
                _ => subschema.below.push(children),
            }
        }
        graph.push(subschema);
    }
    Ok(graph)
}

fn children<'a>(keyword: &str, value: &'a Value) -> Vec<&'a Value> {
    match keyword {
        "allOf" | "anyOf" | "oneOf" | "prefixItems" => value.as_array().into_iter().flatten().collect(),
        "$defs" | "definitions" | "properties" | "patternProperties" | "dependentSchemas" | "dependencies" => {
            value.as_object().into_iter().flat_map(|it| it.values()).collect()
        }
        "not" | "if" | "then" | "else" | "items" | "additionalItems" | "contains" | "propertyNames" => vec![value],
        "additionalProperties" | "unevaluatedProperties" | "unevaluatedItems" => vec![value],
        _ => Vec::new(),
    }
}

#[derive(Clone, Copy)]
enum State {
    New,
    Open,
    Done(u64, usize),
}

struct Walk<'a> {
    graph: &'a [Subschema],
    /// Whether it goes on to members and items. A loop through them ends with the value.
    descends: bool,
    states: Vec<State>,
}

impl Walk<'_> {
    /// How many subschemas this one applies, and in how many levels.
    fn measure(&mut self, index: usize, depth: usize) -> Result<(u64, usize), String> {
        let too_deep = || format!("it has more than {LEVELS_MAX} levels, counting those that it refers to");
        match self.states[index] {
            State::Done(applied, levels) => return Ok((applied, levels)),
            State::Open if self.descends => return Ok((1, 0)),
            State::Open => return Err("its references loop without descending into the value".to_owned()),
            State::New if depth >= LEVELS_MAX => return Err(too_deep()),
            State::New => self.states[index] = State::Open,
        }
        let subschema = &self.graph[index];
        let descends = self.descends;
        let (mut applied, mut most_below, mut levels) = (1, 0, 1);
        for &child in &subschema.in_place {
            let inner = self.measure(child, depth + 1)?;
            (applied, levels) = (applied + inner.0, levels.max(inner.1 + 1));
        }
        if subschema.has_unevaluated {
            applied *= 2;
        }
        for &child in subschema.below.iter().flatten().filter(|_| descends) {
            let inner = self.measure(child, depth + 1)?;
            (most_below, levels) = (inner.0.max(most_below), levels.max(inner.1 + 1));
        }
        applied += most_below;
        if applied > APPLIED_MAX {
            return Err(format!("it can apply more than {APPLIED_MAX} subschemas to one value"));
        }
        if levels > LEVELS_MAX {
            return Err(too_deep());
        }
        self.states[index] = State::Done(applied, levels);
        Ok((applied, levels))
    }
}

/// About how many characters an expression has once its counted repetitions are written out. A class counts as one.
fn width(expression: &str) -> Result<u64, String> {
    let not_linear = || Err("has a look-around or a back-reference, which need more than linear time".to_owned());
    let mut chars = expression.chars();
    // The widths before each open group, of the innermost group so far, and of what a repetition would repeat.
    let (mut outer, mut total, mut last) = (Vec::new(), 0_u64, 0_u64);
    while let Some(char) = chars.next() {
        let rest = chars.as_str();
        let mut atom = 1;
        match char {
            '(' if ["?=", "?!", "?<=", "?<!"].iter().any(|it| rest.starts_with(it)) => return not_linear(),
            '(' => {
                outer.push(std::mem::take(&mut total));
                atom = 0;
            }
            ')' => atom = std::mem::replace(&mut total, outer.pop().unwrap_or(0)).max(1),
            '\\' => match chars.next() {
                Some('1'..='9' | 'k') => return not_linear(),
                Some('p' | 'P' | 'u' | 'x') if chars.as_str().starts_with('{') => _ = chars.find(|it| *it == '}'),
                _ => {}
            },
            '[' => {
                while let Some(inner) = chars.next().filter(|it| *it != ']') {
                    if inner == '\\' {
                        chars.next();
                    }
                }
            }
            '*' | '+' | '?' => continue,
            '{' => {
                let end = rest.find(|it: char| !matches!(it, '0'..='9' | ',' | ' ')).unwrap_or(rest.len());
                let times = rest[..end].split(',').filter_map(|it| it.trim().parse::<u64>().ok()).max();
                if let (Some(times), Some(after)) = (times, rest[end..].strip_prefix('}')) {
                    total -= last;
                    atom = last * times.clamp(1, WIDTH_MAX + 1);
                    chars = after.chars();
                }
            }
            _ => {}
        }
        (total, last) = (total + atom, atom);
        if total > WIDTH_MAX {
            return Err(format!("is wider than {WIDTH_MAX} characters once its repetitions are written out"));
        }
    }
    Ok(total.max(1))
}
