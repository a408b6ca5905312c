//! Refuses schemas that are too costly whatever the value, and finds the prices for the others.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jsonschema::{Draft, Registry};
use serde_json::{Value, json};

use super::document::{self, draft_of, locate};
use super::graph::{self, Subschema};
use super::meter::{Prices, weight};
use super::{expressions, meta, refusals};

pub const COST_MAX: usize = 192 << 20;
const BOUNDS: Bounds = Bounds { applied_max: 20_000, levels_max: 256 };
/// For each byte of a string whose format is checked.
const FORMAT_BYTE_UNITS: u64 = 2;

/// The meta-schemas of all drafts. The library loads them all only for a `$schema` that names a vocabulary.
pub static META_SCHEMAS: LazyLock<Registry<'static>> = LazyLock::new(|| {
    let loader = json!({"$schema": "https://json-schema.org/draft/2020-12/meta/core"});
    let registry = Registry::new().add("urn:confman:meta-schemas", Draft::Unknown.create_resource(loader));
    registry.and_then(|it| it.prepare()).expect("the library contains the meta-schemas")
});

#[derive(Clone, Copy)]
pub struct Bounds {
    /// Subschemas that apply to one value.
    pub applied_max: u64,
    /// Compiling and dropping a validator need stack for each level.
    pub levels_max: usize,
}

/// The estimated cost of compiling the schemas of a policy, in bytes of memory. About 10 ns of work count as a byte.
#[derive(Default)]
pub struct Cost {
    pub total: usize,
    of_expressions: usize,
    /// The longest pointer in the current schema.
    pub pointer_bytes_max: usize,
}

impl Cost {
    pub fn charge(&mut self, bytes: usize) -> Result<(), String> {
        self.total = self.total.saturating_add(bytes);
        if self.total <= COST_MAX {
            return Ok(());
        }
        let cause = match self.of_expressions > self.total / 2 {
            true => "regular expressions",
            false => "subschemas, their paths, and their copies for $id and the unevaluated keywords",
        };
        Err(format!("the estimated cost of compiling the schemas exceeds {} MiB, mostly for {cause}", COST_MAX >> 20))
    }

    pub fn charge_expression(&mut self, bytes: usize) -> Result<(), String> {
        self.of_expressions = self.of_expressions.saturating_add(bytes);
        self.charge(bytes)
    }
}

/// Parses a schema, and returns it in the form for the compiler, with its prices.
pub fn examine(text: &str, checks_formats: bool, cost: &mut Cost) -> Result<(Value, Prices), String> {
    let mut root: Value = serde_json::from_str(text).map_err(|error| match error.to_string() {
        cause if cause.starts_with("recursion limit") => "its JSON is nested more than 127 levels deep".to_owned(),
        cause => format!("it is not JSON: {cause}"),
    })?;
    let mut survey = Survey::default();
    survey.add(&root, 0, 0);
    cost.pointer_bytes_max = survey.pointer_bytes_max;
    cost.charge(survey.cost())?;
    cost.charge_expression(survey.syntax)?;
    document::normalize(&mut root)?;
    meta::check(&root)?;

    let draft = draft_of(&root);
    let registry = META_SCHEMAS.add(graph::base_of(&root), draft.create_resource_ref(&root));
    let registry = registry.and_then(|it| it.draft(draft).prepare()).map_err(|it| refusals::of_registry(&root, &it))?;
    let graph = graph::build(&root, &registry, cost)?;
    // The library compiles equal expressions of a schema once.
    let mut widths = BTreeMap::new();
    let mut prices = prices(&graph, BOUNDS, |expression| match widths.get(expression) {
        Some(&width) => Ok(width),
        None => expressions::admit(expression, cost).inspect(|&width| _ = widths.insert(expression, width)),
    })?;
    for schema in graph.iter().map(|it| it.schema) {
        if checks_formats && schema["format"].is_string() {
            prices.string = prices.string.max(FORMAT_BYTE_UNITS);
        }
        let names =
            schema["dependencies"].as_object().into_iter().flat_map(|it| it.values()).filter(|it| it.is_array());
        prices.error = names.map(weight).fold(prices.error, u64::max);
    }
    // An error also copies its path in the schema.
    prices.error += survey.pointer_bytes_max as u64 / 8;
    drop(registry);
    Ok((root, prices))
}

/// Counts for the work that the library does on a whole document, including its unused parts.
#[derive(Default)]
struct Survey {
    values: usize,
    references: usize,
    dialects: usize,
    /// The sum of the pointers of all identifiers and anchors.
    anchor_bytes: usize,
    pointer_bytes_max: usize,
    base_bytes_max: usize,
    syntax: usize,
}

impl Survey {
    fn add(&mut self, value: &Value, pointer_bytes: usize, base_bytes: usize) {
        // Nested relative identifiers add up.
        let base_bytes =
            base_bytes + ["$id", "id"].iter().filter_map(|it| value[it].as_str()).map(str::len).sum::<usize>();
        self.values += 1;
        self.pointer_bytes_max = self.pointer_bytes_max.max(pointer_bytes);
        self.base_bytes_max = self.base_bytes_max.max(base_bytes);
        for item in value.as_array().into_iter().flatten() {
            self.add(item, pointer_bytes + 4, base_bytes);
        }
        for (name, member) in value.as_object().into_iter().flatten() {
            match (name.as_str(), member) {
                ("$ref", _) => self.references += 1,
                ("$schema", Value::String(_)) if pointer_bytes > 0 => self.dialects += 1,
                ("$id" | "id" | "$anchor" | "$dynamicAnchor", _) => self.anchor_bytes += pointer_bytes + base_bytes,
                ("pattern", Value::String(text)) => self.syntax += expressions::syntax_cost(text),
                ("patternProperties", Value::Object(members)) => {
                    self.syntax += members.keys().map(|it| expressions::syntax_cost(it)).sum::<usize>();
                }
                _ => {}
            }
            self.add(member, pointer_bytes + 1 + name.len(), base_bytes);
        }
    }

    fn cost(&self) -> usize {
        // To separate embedded resources, the library compares each value with each of them, and builds its pointer.
        let separating = if self.dialects > 0 { (self.dialects + self.pointer_bytes_max) / 8 } else { 0 };
        4096 + self.values * (128 + separating) + 4 * (self.anchor_bytes + self.references * self.base_bytes_max)
    }
}

/// Checks the shape of a graph, and finds its prices. `admit` returns the width of a regular expression.
pub fn prices<'a>(
    graph: &[Subschema<'a>],
    bounds: Bounds,
    mut admit: impl FnMut(&'a str) -> Result<u64, String>,
) -> Result<Prices, String> {
    let most_applied = |descends| {
        let mut walk = Walk { graph, bounds, descends, states: vec![State::New; graph.len()] };
        (0..graph.len()).try_fold(0, |most, index| walk.measure(index, 0).map(|(applied, _)| applied.max(most)))
    };
    let mut prices = Prices { visit: most_applied(false)? / 8, ..Prices::default() };
    most_applied(true)?;
    for schema in graph.iter().filter(|it| !it.is_only_reference).map(|it| it.schema) {
        let mut admit = |expression| admit(expression).map_err(|cause| locate(graph[0].schema, schema, &cause));
        prices.string = prices.string.max(schema["pattern"].as_str().map_or(Ok(0), &mut admit)?);
        let names = schema["patternProperties"].as_object().into_iter().flat_map(|it| it.keys());
        prices.name = prices.name.max(names.map(|name| admit(name)).sum::<Result<_, _>>()?);
        if schema["multipleOf"].is_number() {
            prices.number = 300;
        }
        for copied in ["enum", "const", "not", "required", "dependentRequired", "pattern"] {
            prices.error = prices.error.max(weight(&schema[copied]));
        }
    }
    Ok(prices)
}

#[derive(Clone, Copy)]
enum State {
    New,
    Open,
    Done(u64, usize),
}

struct Walk<'a> {
    graph: &'a [Subschema<'a>],
    bounds: Bounds,
    /// Whether it goes on to members and items. A loop through them ends with the value.
    descends: bool,
    states: Vec<State>,
}

impl Walk<'_> {
    /// How many subschemas this one applies, and in how many levels.
    fn measure(&mut self, index: usize, depth: usize) -> Result<(u64, usize), String> {
        let (graph, Bounds { applied_max, levels_max }) = (self.graph, self.bounds);
        let here = |cause: &str| locate(graph[0].schema, graph[index].schema, cause);
        let too_deep = || here(&format!("it is in a chain of more than {levels_max} levels, counting references"));
        match self.states[index] {
            State::Done(applied, levels) => return Ok((applied, levels)),
            State::Open if self.descends => return Ok((1, 0)),
            State::Open => return Err(here("its references loop without descending into the value")),
            State::New if depth >= levels_max => return Err(too_deep()),
            State::New => self.states[index] = State::Open,
        }
        let subschema = &self.graph[index];
        let descends = self.descends;
        let (mut applied, mut most_below, mut levels) = (1, 0, 1);
        for &child in &subschema.in_place {
            let inner = self.measure(child, depth + 1)?;
            (applied, levels) = (applied + inner.0, levels.max(inner.1 + 1));
        }
        applied *= subschema.passes;
        for &child in subschema.below.iter().filter(|_| descends) {
            let inner = self.measure(child, depth + 1)?;
            (most_below, levels) = (inner.0.max(most_below), levels.max(inner.1 + 1));
        }
        applied += most_below;
        if applied > applied_max {
            return Err(here(&format!("it can apply more than {applied_max} subschemas to one value")));
        }
        if levels > levels_max {
            return Err(too_deep());
        }
        self.states[index] = State::Done(applied, levels);
        Ok((applied, levels))
    }
}
