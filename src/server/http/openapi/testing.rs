//! Checks every response of the router in the tests against the document.

use std::sync::LazyLock;

use axum::http::{HeaderMap, StatusCode};
use confman_core::base::LogId;
use jsonschema::Validator;
use serde_json::{Map, Value, json};

use super::{answer, document, forms};
use crate::http::endpoint::Endpoint;
use crate::http::request::path;

/// The document, generated once for all tests.
pub static GENERATED: LazyLock<Value> = LazyLock::new(document);

/// The document without unknown members. Clients must accept unknown members, but the server must not send any.
static STRICT: LazyLock<Value> = LazyLock::new(|| {
    let mut document = GENERATED.clone();
    for schema in document["components"]["schemas"].as_object_mut().expect("schemas").values_mut() {
        if schema.get("properties").is_some() {
            schema["unevaluatedProperties"] = false.into();
        }
    }
    document
});

/// Validates everything that is sent and received, as an object with one member. The name of the member is the text of
/// the schema for its value. With a validator for each schema, those that they share would be compiled hundreds of
/// times.
static VALIDATOR: LazyLock<Validator> = LazyLock::new(|| {
    let operations = STRICT["paths"].as_object().expect("paths").values().filter_map(Value::as_object);
    let mut schemas: Vec<Value> = operations.flat_map(Map::values).flat_map(schemas_of).cloned().collect();
    let shared = &STRICT["components"]["schemas"];
    schemas.extend(shared.as_object().expect("schemas").keys().map(|name| forms::reference(name)));
    let members: Map<String, Value> = schemas.into_iter().map(|schema| (schema.to_string(), schema)).collect();
    let components = json!({ "schemas": shared });
    validator(&json!({ "properties": members, "additionalProperties": false, "components": components }))
});

/// The schemas of the parameters and bodies of an operation.
fn schemas_of(operation: &Value) -> impl Iterator<Item = &Value> {
    let parameters = operation["parameters"].as_array().into_iter().flatten();
    let responses = operation["responses"].as_object().into_iter().flat_map(Map::values);
    let bodies = responses.chain([&operation["requestBody"]]);
    let contents = bodies.filter_map(|body| body["content"].as_object()).flat_map(Map::values);
    parameters.chain(contents).map(|described| &described["schema"])
}

/// What was sent, except the method and the path.
#[derive(Default)]
pub struct Sent<'a> {
    /// As `Name: value`.
    pub headers: &'a [&'a str],
    pub json: Option<&'a str>,
}

/// The response that was received.
pub struct Came<'a> {
    pub status: StatusCode,
    pub headers: &'a HeaderMap,
    pub body: &'a str,
}

/// Returns how a request or its response contradicts the document. Undocumented paths and methods are not checked.
pub fn contradiction(line: &str, sent: &Sent<'_>, came: &Came<'_>) -> Option<String> {
    let (method, uri) = line.split_once(' ').expect("a method and a path");
    let asked = uri.split('?').next().expect("a path");
    let canonical = path::canonical(asked).ok()?;
    let (template, methods) =
        STRICT["paths"].as_object().expect("paths").iter().find(|(it, _)| fits(it, &canonical))?;
    let method = method.to_ascii_lowercase();
    let operation = methods.get(&method)?;
    let status = came.status.as_u16().to_string();
    let Some(response) = operation["responses"].get(&status) else {
        return Some(format!("{status} is not documented: {}", came.body));
    };
    let place = format!("/paths/{}/{method}", escaped(template));
    let of_body = body(&format!("{place}/responses/{status}"), response, &method, came);
    let of_answer = of_body.or_else(|| problem(response, came)).or_else(|| headers(response, came));
    let is_good = came.status.is_success();
    of_answer
        .or_else(|| is_good.then(|| request(&place, operation, &parameters(template, &canonical, uri, sent), sent))?)
}

/// A response documents its problems with an example of each.
fn problem(response: &Value, came: &Came<'_>) -> Option<String> {
    let examples = response["content"][confman_core::wire::PROBLEM_CONTENT_TYPE]["examples"].as_object()?;
    let slug = serde_json::from_str::<confman_core::wire::Problem>(came.body).ok()?.slug()?;
    (!examples.contains_key(slug.as_str())).then(|| format!("{slug} is not documented: {}", came.body))
}

/// The parameters of a request as they were sent: place, name and value.
fn parameters<'a>(
    template: &'a str,
    canonical: &'a str,
    uri: &'a str,
    sent: &Sent<'a>,
) -> Vec<(&'static str, &'a str, &'a str)> {
    let in_path = template.split('/').zip(canonical.split('/')).filter(|(wanted, _)| wanted.starts_with('{'));
    let in_path = in_path.map(|(wanted, given)| ("path", wanted.trim_matches(['{', '}']), given));
    let query = uri.split_once('?').map_or("", |(_, query)| query);
    let in_query =
        query.split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    let in_query = in_query.map(|(name, value)| ("query", name, value));
    let headers = sent.headers.iter().filter_map(|header| header.split_once(':'));
    let headers = headers.map(|(name, value)| ("header", name, value.trim()));
    in_path.chain(in_query).chain(headers).collect()
}

/// Returns how an accepted request contradicts the document.
fn request(place: &str, operation: &Value, parameters: &[(&str, &str, &str)], sent: &Sent<'_>) -> Option<String> {
    let refused = parameters.iter().find_map(|given| parameter(place, operation, *given));
    refused.or_else(|| {
        let schema = operation.pointer("/requestBody/content/application~1json/schema")?;
        assert!(schema.is_object(), "{place}");
        invalid(&format!("{place}/requestBody/content/application~1json/schema"), sent.json?)
            .map(|why| format!("a body was taken that the document refuses: {why}"))
    })
}

/// Returns why the document refuses a parameter. Its place, name and value are given as sent.
fn parameter(operation_at: &str, operation: &Value, (place, name, value): (&str, &str, &str)) -> Option<String> {
    let parameters = operation["parameters"].as_array().expect("parameters");
    let n = parameters.iter().position(|parameter| {
        parameter["in"] == place && parameter["name"].as_str().is_some_and(|it| it.eq_ignore_ascii_case(name))
    })?;
    // Header values are not percent-encoded.
    let value = if place == "header" { value.into() } else { path::decode(value).expect("it was taken") };
    let schema = &parameters[n]["schema"];
    let schema = schema["$ref"].as_str().map_or(schema, |place| STRICT.pointer(&place[1..]).expect("a schema"));
    let is_text = schema["type"].as_str().is_none_or(|kind| kind == "string");
    let json = if is_text { Value::from(value).to_string() } else { value.into_owned() };
    invalid(&format!("{operation_at}/parameters/{n}/schema"), &json)
        .map(|why| format!("{name} was taken, which the document refuses: {why}"))
}

fn headers(response: &Value, came: &Came<'_>) -> Option<String> {
    let documented = response["headers"].as_object().expect("headers");
    let is_documented = |name: &str| documented.keys().any(|it| it.eq_ignore_ascii_case(name));
    let of_http = ["content-type", "content-length"];
    let unknown = came.headers.keys().find(|name| !of_http.contains(&name.as_str()) && !is_documented(name.as_str()));
    if let Some(unknown) = unknown {
        return Some(format!("the header {unknown} is not documented"));
    }
    let missing = documented.keys().find(|name| {
        let place = documented[name.as_str()]["$ref"].as_str().and_then(|place| place.strip_prefix('#'));
        let required = STRICT.pointer(place.expect("a reference")).expect("a header")["required"] == true;
        required && !came.headers.contains_key(name.as_str())
    });
    missing.map(|name| format!("the header {name} is missing"))
}

fn body(place: &str, response: &Value, method: &str, came: &Came<'_>) -> Option<String> {
    let content = response.get("content");
    if method == "head" || content.is_none() {
        assert!(method != "head" || content.is_none(), "{place}: HEAD has no content");
        return (!came.body.is_empty()).then(|| format!("there is a body: {}", came.body));
    }
    let given = came.headers.get("content-type")?.to_str().ok()?.split(';').next()?;
    let documented = content?.as_object().expect("content");
    if documented.contains_key("*/*") {
        return None;
    }
    if !documented.contains_key(given) {
        let documented: Vec<&String> = documented.keys().collect();
        return Some(format!("the content type is {given} and none of {documented:?}"));
    }
    if !given.ends_with("json") {
        return None;
    }
    invalid(&format!("{place}/content/{}/schema", escaped(given)), came.body)
}

/// Returns why `text` does not match the schema at `place` in the document.
pub fn invalid(place: &str, text: &str) -> Option<String> {
    let value: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text:?}"));
    let schema = match place.strip_prefix("/components/schemas/") {
        Some(name) => forms::reference(name).to_string(),
        None => STRICT.pointer(place).expect("a place in the document").to_string(),
    };
    let member = Value::Object(Map::from_iter([(schema, value)]));
    let error = VALIDATOR.iter_errors(&member).next()?;
    // The path begins with the name of the member.
    let path = error.instance_path().as_str().splitn(3, '/').nth(2);
    Some(format!("at '{}': {error}", path.map(|path| format!("/{path}")).unwrap_or_default()))
}

/// A validator that also knows the format of version tokens.
pub fn validator(schema: &Value) -> Validator {
    let options = jsonschema::options().should_validate_formats(true);
    let options = options.with_format(forms::VERSION, |text: &str| text.parse::<LogId>().is_ok());
    options.build(schema).unwrap_or_else(|error| panic!("{error}: {schema}"))
}

/// Whether a canonical path matches a template. As in the router, a template without parameters takes precedence.
fn fits(template: &str, path: &str) -> bool {
    let exact = STRICT["paths"].get(path).is_some();
    let (mut wanted, mut given) = (template.split('/'), path.split('/'));
    loop {
        match (wanted.next(), given.next()) {
            (None, None) => return !exact || template == path,
            (Some(wanted), Some(given)) if wanted == given || (wanted.starts_with('{') && !given.is_empty()) => {}
            _ => return false,
        }
    }
}

/// Escapes a part of a JSON pointer (RFC 6901, section 3).
fn escaped(text: &str) -> String {
    text.replace('~', "~0").replace('/', "~1")
}

/// The documented example of a request body. Empty if the endpoint takes no body.
pub fn body_of(endpoint: &Endpoint) -> String {
    let operation = &STRICT["paths"][endpoint.path][endpoint.method.to_ascii_lowercase()];
    let example = operation.pointer("/requestBody/content/application~1json/example");
    example.map(Value::to_string).unwrap_or_default()
}

fn headers_of_all() -> HeaderMap {
    let headers = answer::HEADERS.iter();
    headers.map(|it| (it.name.parse().expect("a name"), it.example.parse().expect("a value"))).collect()
}

#[test]
fn a_contradiction_is_found() {
    let came = |status: u16, body: &'static str, headers: &[(&'static str, &'static str)]| {
        let mut map = headers_of_all();
        for (name, value) in headers {
            map.insert(*name, value.parse().expect("a value"));
        }
        let status = StatusCode::from_u16(status).expect("a status");
        contradiction("GET /health", &Sent::default(), &Came { status, headers: &map, body }).unwrap_or_default()
    };
    let json = ("content-type", "application/json");
    let healthy = r#"{"status":"healthy"}"#;
    assert_eq!(came(200, healthy, &[json]), "");
    for (found, wanted) in [
        (came(202, healthy, &[json]), "202 is not documented"),
        (came(200, healthy, &[("content-type", "text/plain")]), "content type"),
        (came(200, healthy, &[json, ("x-other", "1")]), "the header x-other is not documented"),
        (came(200, r#"{"status":"ill"}"#, &[json]), "at '/status'"),
        (came(200, r#"{}"#, &[json]), "required"),
        (came(200, r#"{"status":"healthy","mood":1}"#, &[json]), "mood"),
    ] {
        assert!(found.contains(wanted), "{wanted}: {found}");
    }
}

#[test]
fn a_parameter_that_is_taken_and_documented_otherwise_is_found() {
    let came = Came { status: StatusCode::NO_CONTENT, headers: &headers_of_all(), body: "" };
    let taken =
        |line: &str, headers: &[&str]| contradiction(line, &Sent { headers, json: None }, &came).unwrap_or_default();
    assert_eq!(taken("DELETE /api/v1/config/a%2Fb/k?hop=1", &["Idempotency-Key: 1"]), "");
    for (line, headers, wanted) in [
        ("DELETE /api/v1/config/a%2F%2Fb/k", &[][..], "namespace was taken"),
        ("DELETE /api/v1/config/a/b%2F..", &[], "key was taken"),
        ("DELETE /api/v1/config/a/k?hop=-1", &[], "hop was taken"),
        ("DELETE /api/v1/config/a/k", &["idempotency-key: \""], "idempotency-key was taken"),
    ] {
        let found = taken(line, headers);
        assert!(found.contains(wanted), "{wanted}: {found}");
    }
}
