//! Predicts the validators that the library builds from a schema, and charges for each.
//!
//! The library compiles a subschema once for each dynamic scope, which is the list of resources on the way to it. For
//! `unevaluatedProperties` and `unevaluatedItems` it also builds a tree of collectors, which find the evaluated members
//! or items. Both can grow exponentially, so the graph has a node for each such copy.

use std::collections::{BTreeMap, VecDeque};

use jsonschema::{Draft, ReferencingError, Registry};
use serde_json::Value;

use super::document::{address, applies_in_place, children, draft_of, is_only_reference, locate};
use super::limits::Cost;
use super::meter::weight;
use super::refusals;

pub const BASE: &str = "json-schema:///";
/// The memory of a compiled subschema or keyword, without its location and its argument.
const VALIDATOR_BYTES: usize = 320;

/// A subschema, with the indexes of those that it applies.
pub struct Subschema<'a> {
    pub schema: &'a Value,
    pub in_place: Vec<usize>,
    /// To members or items.
    pub below: Vec<usize>,
    /// How often it applies `in_place`.
    pub passes: u64,
    /// Whether its other keywords are ignored.
    pub is_only_reference: bool,
}

impl<'a> Subschema<'a> {
    pub fn new(schema: &'a Value) -> Self {
        Subschema { schema, in_place: Vec::new(), below: Vec::new(), passes: 1, is_only_reference: false }
    }
}

/// The library compiles a subschema once for each context.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Context {
    draft: Draft,
    scope: usize,
    /// The collector whose reference led here.
    copied_for: Option<usize>,
    /// In a collector: the index of its parent, and the keyword that it serves.
    collects: Option<(usize, &'static str)>,
}

/// How a node was first reached.
#[derive(Clone, Copy)]
struct Origin {
    parent: Option<usize>,
    /// The URI of the reference, if it was one.
    uri: Option<usize>,
    context: Context,
    pointer_bytes: usize,
}

#[derive(Default)]
struct Builder<'a> {
    nodes: Vec<Subschema<'a>>,
    origins: Vec<Origin>,
    indexes: BTreeMap<(usize, Context), usize>,
    /// A number for each scope and URI.
    numbers: BTreeMap<String, usize>,
}

impl<'a> Builder<'a> {
    fn number(&mut self, text: String) -> usize {
        let next = self.numbers.len() + 1;
        *self.numbers.entry(text).or_insert(next)
    }

    /// The index of the node for a subschema, and whether the node is new.
    fn add(&mut self, schema: &'a Value, origin: Origin, cost: &mut Cost) -> Result<(usize, bool), String> {
        let key = (address(schema), origin.context);
        if let Some(&index) = self.indexes.get(&key).filter(|_| origin.context.collects.is_none()) {
            return Ok((index, false));
        }
        // A reference to a subschema that is still being compiled makes no copy, whatever the scope.
        let kind = |it: Origin| it.context.collects.map(|(_, keyword)| keyword);
        let mut ancestor = origin.uri.and(origin.parent);
        while let Some(index) = ancestor {
            cost.charge(1)?;
            let open = self.origins[index];
            let is_same = match kind(origin) {
                Some(_) => std::ptr::eq(self.nodes[index].schema, schema),
                None => open.uri == origin.uri,
            };
            if is_same && kind(open) == kind(origin) {
                return Ok((index, false));
            }
            ancestor = open.parent;
        }
        cost.charge(2 * VALIDATOR_BYTES)?;
        self.indexes.insert(key, self.nodes.len());
        self.nodes.push(Subschema::new(schema));
        self.origins.push(origin);
        Ok((self.nodes.len() - 1, true))
    }
}

/// All subschemas that the root can apply, the root first. `registry` has the root at [`base_of`].
pub fn build<'a>(root: &'a Value, registry: &'a Registry<'a>, cost: &mut Cost) -> Result<Vec<Subschema<'a>>, String> {
    let failed = |error: ReferencingError| refusals::of_registry(root, &error);
    let context = Context { draft: draft_of(root), scope: 0, copied_for: None, collects: None };
    let resource = context.draft.create_resource_ref(root);
    let resolver = registry.resolver(jsonschema::uri::from_str(&base_of(root)).map_err(failed)?);
    let mut graph = Builder::default();
    graph.add(root, Origin { parent: None, uri: None, context, pointer_bytes: 0 }, cost)?;
    let mut waiting = VecDeque::from([(0, resolver.in_subresource(resource).map_err(failed)?)]);
    while let Some((index, resolver)) = waiting.pop_front() {
        let (schema, Origin { context, pointer_bytes, .. }) = (graph.nodes[index].schema, graph.origins[index]);
        let failed = |error: ReferencingError| locate(root, schema, &refusals::of_reference(&error));
        let collects = context.collects.map(|(_, keyword)| (index, keyword));
        let inner = Origin { parent: Some(index), uri: None, context: Context { collects, ..context }, pointer_bytes };
        // A validator keeps its pointer and its URI. Percent-encoding can triple a pointer.
        let location_bytes = 4 * pointer_bytes + resolver.base_uri().as_str().len();
        cost.charge(2 * location_bytes)?;
        graph.nodes[index].is_only_reference = collects.is_none() && is_only_reference(schema, context.draft);
        let mut targets = Vec::new();
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            let keyword = keyword.as_str();
            let is_active = is_active(keyword, schema, context);
            cost.charge(VALIDATOR_BYTES + location_bytes + copied_bytes(keyword, value, is_active, context))?;
            match keyword {
                _ if !is_active => {}
                "$ref" | "$dynamicRef" | "$recursiveRef" => {
                    let (text, is_recursive) = (value.as_str().unwrap_or("#"), keyword == "$recursiveRef");
                    if !value.is_string() {
                        return Err(locate(root, schema, &format!("{keyword} must be a string")));
                    }
                    let target = if is_recursive { resolver.lookup_recursive_ref() } else { resolver.lookup(text) };
                    let (target, there, draft) = target.map_err(failed)?.into_inner();
                    let uri = resolver.resolve_uri(&resolver.base_uri().borrow(), text).map_err(failed)?;
                    let scope: String = there.dynamic_scope().iter().flat_map(|it| [it.as_str(), " "]).collect();
                    let is_anchor = text.split_once('#').is_some_and(|(_, it)| !it.is_empty() && !it.starts_with('/'));
                    let target_bytes = if is_anchor { cost.pointer_bytes_max } else { text.len() };
                    cost.charge(scope.len() + 4 * target_bytes)?;
                    let scope = graph.number(scope);
                    let context = Context { draft, scope, copied_for: collects.map(|_| index), collects };
                    let pointer_bytes = if collects.is_some() { pointer_bytes } else { target_bytes };
                    let uri = Some(graph.number(uri.as_str().to_owned()));
                    targets.push((target, there, Origin { uri, context, pointer_bytes, ..inner }, true));
                }
                _ => {
                    for (name, child) in children(keyword, value) {
                        let context = Context { draft: context.draft.detect(child), ..inner.context };
                        let there =
                            resolver.in_subresource(context.draft.create_resource_ref(child)).map_err(failed)?;
                        let pointer_bytes = pointer_bytes + keyword.len() + name.len() + 2;
                        let in_place = applies_in_place(keyword);
                        if collects.is_some() && in_place {
                            targets.push((child, there.clone(), Origin { context, pointer_bytes, ..inner }, true));
                        }
                        let context = Context { collects: None, ..context };
                        targets.push((child, there, Origin { context, pointer_bytes, ..inner }, in_place));
                    }
                }
            }
        }
        for keyword in ["unevaluatedItems", "unevaluatedProperties"] {
            let restricts = schema.get(keyword).is_some_and(|it| *it != true);
            if restricts && collects.is_none() && is_active(keyword, schema, context) {
                let context = Context { collects: Some((index, keyword)), ..context };
                targets.push((schema, resolver.clone(), Origin { context, ..inner }, true));
            }
        }
        for (target, resolver, origin, in_place) in targets {
            let (child, is_new) = graph.add(target, origin, cost)?;
            waiting.extend(is_new.then_some((child, resolver)));
            let node = &mut graph.nodes[index];
            if in_place { &mut node.in_place } else { &mut node.below }.push(child);
        }
    }
    Ok(graph.nodes)
}

/// The URI under which the library registers a root.
pub fn base_of(root: &Value) -> String {
    draft_of(root).create_resource_ref(root).id().unwrap_or(BASE).to_owned()
}

/// Whether the library compiles a keyword.
fn is_active(keyword: &str, schema: &Value, context: Context) -> bool {
    match keyword {
        "$defs" | "definitions" => false,
        // A collector follows the keywords of all drafts.
        _ if context.collects.is_some() => !matches!(keyword, "properties" | "not" | "propertyNames"),
        _ if is_only_reference(schema, context.draft) => keyword == "$ref",
        "$recursiveRef" => context.draft == Draft::Draft201909,
        _ => context.draft.is_known_keyword(keyword),
    }
}

/// The memory of what a validator copies from a keyword.
fn copied_bytes(keyword: &str, value: &Value, is_active: bool, context: Context) -> usize {
    let whole = |it: &Value| 32 * weight(it) as usize;
    let children = children(keyword, value);
    let is_compiled = is_active || context.draft.is_known_keyword(keyword);
    if let Value::String(text) = value {
        keyword.len() + 2 * text.len()
    } else if children.is_empty() || keyword == "not" || !is_compiled {
        keyword.len() + whole(value)
    } else {
        // An array in `dependencies` lists names.
        children.iter().map(|(name, it)| 64 + 2 * name.len() + if it.is_array() { whole(it) } else { 0 }).sum()
    }
}
