//! The OpenAPI document still has all that the document of the previous release had.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Release, items, members};
use crate::support::Cluster;

#[test]
fn the_rest_interface_of_the_previous_release_is_all_there() {
    let cluster = Cluster::start(1, "");
    let now = cluster.http.get(&format!("{}/openapi.json", cluster.url(1)), None).expect("an answer").expect(200);
    let breaks = Comparison::of(&Release::previous().record().json("openapi.json"), &now.json());
    assert!(breaks.is_empty(), "programs written against the release may fail:\n{}", breaks.join("\n"));
}

#[test]
fn what_breaks_a_program_is_found() {
    let old = json!({
        "paths": { "/a": { "get": {
            "parameters": [{ "in": "query", "name": "limit", "schema": { "type": "integer" } }],
            "requestBody": { "content": { "application/json": { "schema": { "$ref": "#/components/schemas/Sent" } } } },
            "responses": { "200": {
                "headers": { "ETag": {} },
                "content": { "application/json": { "schema": { "allOf": [{ "$ref": "#/components/schemas/Got" }] } } },
            } },
        } } },
        "components": { "schemas": {
            "Sent": { "type": "object", "properties": { "b": { "type": "string" } } },
            "Got": { "type": "object", "required": ["c"], "properties": { "c": { "enum": ["x", "y"] } } },
        } },
    });
    let (get, sent, got) = ("/paths/~1a/get", "/components/schemas/Sent", "/components/schemas/Got");
    // The place that changes in the document, its new value, and the incompatibility that must be found.
    let cases = [
        ("/paths".to_owned(), json!({}), "get /a: removed"),
        ("/paths/~1a".to_owned(), json!({ "put": {} }), "get /a: removed"),
        (format!("{get}/parameters"), json!([]), "get /a, query limit: removed"),
        (format!("{get}/parameters/0/schema/type"), json!("string"), "get /a, query limit: another type"),
        (format!("{get}/parameters/0/required"), json!(true), "get /a, query limit: now required"),
        (format!("{get}/requestBody/required"), json!(true), "get /a, request: now required"),
        (format!("{sent}/required"), json!(["b"]), "get /a, request, application/json, b: now required"),
        (format!("{sent}/properties"), json!({}), "get /a, request, application/json, b: removed"),
        (format!("{get}/responses"), json!({}), "get /a, 200: removed"),
        (format!("{get}/responses/200/headers"), json!({}), "get /a, 200, ETag: removed"),
        (format!("{got}/properties"), json!({}), "get /a, 200, application/json, c: removed"),
        (format!("{got}/required"), json!([]), "get /a, 200, application/json, c: no longer always there"),
        (format!("{got}/properties/c/enum"), json!(["x", "z"]), "get /a, 200, application/json, c: no longer \"y\""),
    ];
    for (at, to, noticed) in cases {
        let mut new = old.clone();
        let (parent, member) = at.rsplit_once('/').expect("a pointer");
        let parent = new.pointer_mut(parent).expect("a place in the document");
        parent[member.replace("~1", "/")] = to;
        assert_eq!(Comparison::of(&old, &new), [noticed], "{at}");
    }
    let mut more = old.clone();
    more["paths"]["/b"] = json!({ "get": {} });
    more["components"]["schemas"]["Got"]["properties"]["d"] = json!({ "type": "string" });
    more["components"]["schemas"]["Sent"]["properties"]["d"] = json!({ "type": "string" });
    assert_eq!(Comparison::of(&old, &more), [""; 0]);
}

/// Finds what an OpenAPI document lacks compared with an older one, and what it newly requires. Patterns and limits
/// are not compared, because a new document may describe limits that always applied.
struct Comparison<'a> {
    old: &'a Value,
    new: &'a Value,
    breaks: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Request,
    Response,
}

impl<'a> Comparison<'a> {
    fn of(old: &'a Value, new: &'a Value) -> Vec<String> {
        let mut comparison = Comparison { old, new, breaks: BTreeSet::new() };
        for (path, operations) in members(&old["paths"]) {
            for (method, operation) in members(operations) {
                let at = format!("{method} {path}");
                comparison.part(&at, operation, &new["paths"][path][method], Comparison::operation);
            }
        }
        comparison.breaks.into_iter().collect()
    }

    fn found(&mut self, at: &str, what: &str) {
        self.breaks.insert(format!("{at}: {what}"));
    }

    /// Compares a part of the old document with its counterpart, which may be missing.
    fn part(
        &mut self,
        at: &str,
        old: &'a Value,
        new: &'a Value,
        compare: impl FnOnce(&mut Self, &str, &'a Value, &'a Value),
    ) {
        if new.is_null() {
            return self.found(at, "removed");
        }
        compare(self, at, resolve(self.old, old), resolve(self.new, new));
    }

    fn operation(&mut self, at: &str, old: &'a Value, new: &'a Value) {
        if old["x-confman-role"] != new["x-confman-role"] {
            self.found(at, "another role");
        }
        let (parameters, new_parameters) = (parameters(self.old, old), parameters(self.new, new));
        for (name, parameter) in &parameters {
            let new = new_parameters.get(name).copied().unwrap_or(&Value::Null);
            self.part(&format!("{at}, {name}"), parameter, new, |this, at, old, new| {
                this.schema(Side::Request, at, &old["schema"], &new["schema"]);
            });
        }
        let is_required = |part: &Value| part["required"] == true;
        for (name, parameter) in new_parameters {
            if is_required(parameter) && !parameters.get(&name).is_some_and(|old| is_required(old)) {
                self.found(&format!("{at}, {name}"), "now required");
            }
        }
        let (body, new_body) = (&old["requestBody"], &new["requestBody"]);
        let request = format!("{at}, request");
        if is_required(new_body) && !is_required(body) {
            self.found(&request, "now required");
        }
        self.content(Side::Request, &request, body, new_body);
        for (status, response) in members(&old["responses"]) {
            self.part(&format!("{at}, {status}"), response, &new["responses"][status], |this, at, old, new| {
                for (name, header) in members(&old["headers"]) {
                    this.part(&format!("{at}, {name}"), header, &new["headers"][name], |this, at, old, new| {
                        this.schema(Side::Response, at, &old["schema"], &new["schema"]);
                    });
                }
                this.content(Side::Response, at, old, new);
            });
        }
    }

    fn content(&mut self, side: Side, at: &str, old: &'a Value, new: &'a Value) {
        for (media, content) in members(&old["content"]) {
            self.part(&format!("{at}, {media}"), content, &new["content"][media], |this, at, old, new| {
                this.schema(side, at, &old["schema"], &new["schema"]);
                if media != "application/problem+json" {
                    return;
                }
                // A request waits for an upgrade only while a served format level lacks its feature.
                let lasting = members(&old["examples"]).filter(|(slug, _)| *slug != "upgrade-in-progress");
                for (slug, _) in lasting.filter(|(slug, _)| new["examples"][slug].is_null()) {
                    this.found(at, &format!("no longer {slug}"));
                }
            });
        }
    }

    fn schema(&mut self, side: Side, at: &str, old: &'a Value, new: &'a Value) {
        let (old, new) = (resolve(self.old, old), resolve(self.new, new));
        if old["type"] != new["type"] {
            self.found(at, "another type");
        }
        if !new["enum"].is_null() {
            for value in items(&old["enum"]).filter(|value| !items(&new["enum"]).any(|new| new == *value)) {
                self.found(at, &format!("no longer {value}"));
            }
        }
        // A request may still omit what was optional. A response must still contain what was always present.
        let (less, more, what) = match side {
            Side::Request => (new, old, "now required"),
            Side::Response => (old, new, "no longer always there"),
        };
        for name in items(&less["required"]).filter(|name| !items(&more["required"]).any(|more| more == *name)) {
            self.found(&format!("{at}, {}", name.as_str().expect("a name")), what);
        }
        let compare = |this: &mut Self, at: &str, old, new| this.schema(side, at, old, new);
        for (name, property) in members(&old["properties"]) {
            self.part(&format!("{at}, {name}"), property, &new["properties"][name], compare);
        }
        for name in ["items", "additionalProperties"] {
            if old[name].is_object() {
                self.part(&format!("{at}, {name}"), &old[name], &new[name], compare);
            }
        }
        for name in ["allOf", "anyOf", "oneOf"] {
            for (n, one) in items(&old[name]).enumerate() {
                self.part(at, one, &new[name][n], compare);
            }
        }
    }
}

fn parameters<'a>(document: &'a Value, operation: &'a Value) -> BTreeMap<String, &'a Value> {
    let text = |value: &'a Value| value.as_str().expect("a text");
    let parameters = items(&operation["parameters"]).map(|parameter| resolve(document, parameter));
    parameters.map(|one| (format!("{} {}", text(&one["in"]), text(&one["name"])), one)).collect()
}

/// The target of a reference, or the value itself.
fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    match value["$ref"].as_str() {
        Some(reference) => document.pointer(&reference[1..]).expect("a reference leads somewhere"),
        None => value,
    }
}
