//! The types in `wire/` as JSON Schemas (draft 2020-12).
//!
//! schemars derives them from the types that serde reads and writes. It was chosen over utoipa 5, which is larger.
//! Also, utoipa does not distinguish what a request may omit from what a response always has, and its schemas of enums
//! accept unknown members that serde refuses.

use confman_core::wire::problem::ROLLOUT_REQUIRED;
use confman_core::wire::{FailedCompare, Rollout, Slug, TYPE_BASE, Violation};
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::forms::{self, Form, reference};
use crate::http::endpoint::Media;
use crate::http::routes::endpoints;

/// All schemas by name, and the generator of references to them.
pub(super) struct Schemas {
    pub all: Map<String, Value>,
    generator: SchemaGenerator,
}

impl Schemas {
    /// Generates the schemas of all endpoints.
    pub fn new() -> Schemas {
        let forms = forms::all();
        let named = forms.iter().map(|form| (form.name.to_owned(), form.schema.clone()));
        let mut all: Map<String, Value> = named.chain([("Problem".to_owned(), problem())]).collect();
        let mut settings = SchemaSettings::draft2020_12();
        settings.definitions_path = "/components/schemas".into();
        let settings = settings.with_transform(RecursiveTransform(move |schema: &mut Schema| refine(schema, &forms)));
        // Some members are optional in requests, but always present in responses.
        let mut requests = settings.clone().for_deserialize().into_generator();
        let mut answers = settings.for_serialize().into_generator();
        answers.subschema_for::<FailedCompare>();
        answers.subschema_for::<Violation>();
        requests.subschema_for::<Rollout>();
        for endpoint in endpoints() {
            endpoint.body.iter().for_each(|media| drop((media.schema)(&mut requests)));
            endpoint.answers.iter().flat_map(|it| it.content).for_each(|media| drop((media.schema)(&mut answers)));
        }
        let mut of_requests = requests.take_definitions(true);
        of_requests.values_mut().for_each(describe_defaults);
        // A type that is in both has the schema of requests, which allows more.
        all.extend(answers.take_definitions(true));
        all.extend(of_requests);
        name_variants(&mut all);
        Schemas { all, generator: answers }
    }

    /// Returns all schemas, without the empty `examples` that exclude a member from generated examples.
    pub fn finish(mut self) -> Map<String, Value> {
        for schema in self.all.values_mut() {
            let members = schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten();
            for (_, member) in members.filter(|(_, member)| member["examples"] == json!([])) {
                member.as_object_mut().map(|member| member.remove("examples"));
            }
        }
        self.all
    }

    /// The content of a body by media type, with examples.
    pub fn content(&mut self, of: &[Media]) -> Value {
        let content = of.iter().map(|media| {
            let mut described = json!({ "schema": (media.schema)(&mut self.generator) });
            if let Some(example) = self.example(&described["schema"]) {
                described["example"] = example;
            }
            (media.media_type.to_owned(), described)
        });
        content.collect()
    }

    /// An example of a schema: its own, or one built from the examples of its parts. A schema with empty `examples`
    /// has none.
    pub fn example(&self, schema: &Value) -> Option<Value> {
        let first = |keyword: &str| schema.get(keyword).map(|all| &all[0]).filter(|first| !first.is_null());
        if let Some(examples) = schema.get("examples") {
            return examples.get(0).cloned();
        }
        if let Some(own) = schema.get("const").or(schema.get("default")).or(first("enum")) {
            return Some(own.clone());
        }
        if let Some(name) = schema["$ref"].as_str().and_then(|place| place.rsplit('/').next()) {
            return self.example(&self.all[name]);
        }
        if let Some(one) = first("anyOf").or(first("oneOf")) {
            return self.example(one);
        }
        match schema["type"].as_str().or(schema["type"][0].as_str())? {
            // The member names are arbitrary.
            "object" if schema["additionalProperties"].is_object() || schema["additionalProperties"] == true => {
                Some(json!({}))
            }
            "object" => {
                let members = schema["properties"].as_object()?.iter();
                Some(members.filter_map(|(name, member)| Some((name.clone(), self.example(member)?))).collect())
            }
            "array" => Some(json!([self.example(&schema["items"])?])),
            "integer" => Some(schema["minimum"].as_u64().unwrap_or_default().max(1).into()),
            "boolean" => Some(true.into()),
            _ => None,
        }
    }
}

/// Simplifies a derived schema for client generators, and sets the shared schemas of its members.
fn refine(schema: &mut Schema, forms: &[Form]) {
    let Some(schema) = schema.as_object_mut() else { return };
    join_names(schema);
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
    // Formats like `uint64` are specific to Rust, and a constant needs no type.
    schema.retain(|keyword, value| keyword != "format" || !value.as_str().is_some_and(|it| it.starts_with("uint")));
    if schema.contains_key("const") {
        schema.remove("type");
    }
    let required = schema.get("required").cloned().unwrap_or_default();
    let is_required = |name: &String| required.as_array().is_some_and(|all| all.iter().any(|one| one == name));
    for (name, member) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
        let Some(member) = member.as_object_mut() else { continue };
        if !is_required(name) {
            refuse_null(member);
        }
        forms::give(forms, name, member);
    }
}

/// Converts the variants of an enum without data to one `enum` keyword, and adds their descriptions to that of the
/// enum.
fn join_names(schema: &mut Map<String, Value>) {
    let is_text = |variant: &Value| variant["type"] == "string";
    let Some(variants) = schema.get("oneOf").and_then(Value::as_array).filter(|all| all.iter().all(is_text)) else {
        return;
    };
    let (mut names, mut description) = (Vec::new(), schema["description"].as_str().unwrap_or_default().to_owned());
    for variant in variants {
        match &variant["enum"] {
            Value::Array(several) => names.extend(several.clone()),
            _ => names.push(variant["const"].clone()),
        }
        if let (Some(name), Some(meaning)) = (variant["const"].as_str(), variant["description"].as_str()) {
            description.push_str(&format!(" `{name}`: {meaning}"));
        }
    }
    schema.remove("oneOf");
    schema.extend([
        ("type".into(), "string".into()),
        ("enum".into(), names.into()),
        ("description".into(), description.into()),
    ]);
}

/// Moves the defaults of members to their descriptions. Generators of clients take a member with a default for one that
/// is always there.
fn describe_defaults(schema: &mut Value) {
    let members = schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut);
    for member in members.filter_map(Value::as_object_mut) {
        if let Some(default) = member.remove("default") {
            let description = member.get("description").and_then(Value::as_str).unwrap_or_default();
            member.insert("description".to_owned(), format!("{description} By default {default}.").trim().into());
            member.entry("examples").or_insert(json!([default]));
        }
    }
    let members = schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut);
    members.for_each(describe_defaults);
    schema.get_mut("oneOf").and_then(Value::as_array_mut).into_iter().flatten().for_each(describe_defaults);
}

/// Gives the variants of an enum with data, and their data, names like `TxnOpSet` and `TxnOpSetData`. Generators of clients
/// drop variants without a name.
fn name_variants(all: &mut Map<String, Value>) {
    let mut named = Map::new();
    for (name, schema) in all.iter_mut() {
        for variant in schema.get_mut("oneOf").and_then(Value::as_array_mut).into_iter().flatten() {
            let Some(tag) = variant["required"][0].as_str().map(str::to_owned) else { continue };
            let variant_name = format!("{name}{}{}", tag[..1].to_uppercase(), &tag[1..]);
            let data_name = format!("{variant_name}Data");
            let data = std::mem::replace(&mut variant["properties"][&tag], reference(&data_name));
            let whole = std::mem::replace(variant, reference(&variant_name));
            named.extend([(data_name, data), (variant_name, whole)]);
        }
    }
    all.extend(named);
}

/// An optional member may be absent, but not null.
fn refuse_null(member: &mut Map<String, Value>) {
    let kind = member.get("type").filter(|kinds| kinds[1] == "null").map(|kinds| kinds[0].clone());
    if let Some(kind) = kind {
        member.insert("type".to_owned(), kind);
    }
    let one = member.get("anyOf").filter(|all| all[1]["type"] == "null").map(|all| all[0].clone());
    if let Some(Value::Object(one)) = one {
        member.remove("anyOf");
        member.extend(one);
    }
}

/// Written by hand, because the members of a problem depend on its type.
fn problem() -> Value {
    let slugs = Slug::ALL.iter().map(|slug| slug.as_str()).chain([ROLLOUT_REQUIRED]);
    let types: Vec<String> = slugs.map(|slug| format!("{TYPE_BASE}{slug}")).collect();
    let text = |description: &str| json!({ "type": "string", "description": description });
    let number = |description: &str| json!({ "type": "integer", "minimum": 0, "description": description });
    let of_rollouts = json!({
        "blockingChange": text("Of change-conflict: the change that is rolling out to the same namespace."),
        "objection": text("Of change-conflict: why the instances cannot vouch, like several-principals or unchecked."),
        "principals": {
            "type": "array", "items": { "type": "string" },
            "description": "Of the objection several-principals: up to 64 of them, if the key may read their namespace."
        },
        "rolloutIsDefault": { "type": "boolean", "description": "Of rollout-required: any writer may skip the stages." },
        "noRepair": {
            "type": "object",
            "description": "Of rollout-required: why the write is not a repair.",
            "required": ["kind", "message", "emergency"],
            "properties": {
                "kind": text("Like partial, uncovers or discarded. Later versions may add more."),
                "message": text("The same for a person."),
                "emergency": { "type": "boolean", "description": "Whether a publisher could skip the stages." },
            },
        },
    });
    let mut problem = json!({
        "type": "object",
        "description": "An error (RFC 9457).",
        "required": ["type", "title", "status", "detail", "requestId"],
        "properties": {
            "type": { "type": "string", "enum": types, "description": "The kind of problem. Its name never changes." },
            "title": text("The same for every occurrence."),
            "status": { "type": "integer", "minimum": 300, "maximum": 599 },
            "detail": text("What happened this time, and what to do next."),
            "docs": text("The path at which each node explains this kind of problem."),
            "cause": text("`detail` without its advice about headers, parameters and paths. Absent if it has none."),
            "ifForced": text("What the same request does with `force=true`. Absent if that changes nothing."),
            "unknownParameter": text("Of invalid-request: the query parameter that the path does not accept."),
            "invalidParameter": text("Of invalid-request in a search: the query parameter with the invalid value."),
            "unknownPath": { "type": "boolean", "description": "Of not-found: the API has no such path." },
            "instance": text("The path of the request. Empty if the request was too malformed to tell."),
            "requestId": text("The `X-Request-ID` of this response, also in the log."),
            "leader": { "type": "string", "format": "uri", "description": "Of not-leader: the leader's base URL." },
            "line": number("Of invalid-value: the line where the value does not parse, from 1."),
            "column": number("Of invalid-value: the column where the value does not parse, from 1."),
            "keys": {
                "type": "array", "items": reference("Key"),
                "description": "Of invalid-value: the keys that the format cannot represent. Of change-stale: those that \
                 have changed."
            },
            "policy": text("Of change-required and rollout-required: the namespace with the policy."),
            "withheld": { "type": "array", "items": reference("Key"), "description": "Of forbidden or compacted: the secret." },
            "from": text("Of not-found: the namespace from which the entry is inherited."),
            "tag": text("Of a poll whose entries cannot be read: with it as `seen`, the next poll waits for a change."),
            "state": text("Of change-conflict: the state of the change."),
            "violations": {
                "type": "array", "items": reference("Violation"), "description": "Of schema-violation: what is refused."
            },
            "quota": { "type": "string", "description": "Of quota-exceeded: the namespace with the quota." },
            "groups": {
                "type": "array", "items": { "type": "integer" }, "description": "Of different-groups: their numbers."
            },
            "session": { "type": "string", "description": "Of invalid-request: a session whose time was refused." },
            "freeBytes": number("Of storage-full: the free bytes on the disk."),
            "current": {
                "type": ["string", "null"],
                "description": "Of precondition-failed: the current revision, null if there is none. Of compacted: the \
                 newest revision."
            },
            "erased": text("Of compacted: the entry whose value was erased. `oldest` is the revision of that value."),
            "oldest": text("Of compacted: the oldest revision that can still be read."),
            "version": text("Of version-unknown: the version that is not in the history of this cluster."),
            "failed": {
                "type": "array", "items": reference("FailedCompare"),
                "description": "Of precondition-failed: the comparisons of a transaction that do not hold."
            },
            "op": number("Of a transaction: the number of the operation, from 0.")
        }
    });
    for (name, schema) in of_rollouts.as_object().into_iter().flatten() {
        problem["properties"][name] = schema.clone();
    }
    problem
}
