//! The OpenAPI 3.1 document, generated from the declarations of the endpoints. The tests check every response that
//! they receive against it.

#[cfg(test)]
mod error_page;
pub(super) mod forms;
mod problems;
mod schemas;
#[cfg(test)]
pub(super) mod testing;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_service::features::Caller;
use serde_json::{Map, Value, json};

use self::problems::problems_of;
use self::schemas::Schemas;
use super::HttpState;
use super::endpoint::{Access, Effect, Endpoint, Header, Parameter, answer, json, local};
use super::request::admit::{Call, IN_PATH};
use super::request::{conditional, session};
use super::response::problem::Problem;
use super::response::{answer, shape, stale};
use super::routes::{GROUPS, Group, endpoints};

pub(super) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "getOpenApi",
    summary: "Get this document",
    description: "OpenAPI 3.1, of exactly this release.",
    answers: &[answer(200, "The document.", &[json::<Map<String, Value>>()])],
    ..local("GET", "/openapi.json", Access::Open, |s, c| Box::pin(get(s, c)))
}];

static DOCUMENT: LazyLock<Bytes> =
    LazyLock::new(|| serde_json::to_vec(&document()).expect("JSON with string keys").into());

async fn get(_: HttpState, _: Call) -> Result<Response, Problem> {
    let mut response = Response::new(Body::from(DOCUMENT.clone()));
    *response.status_mut() = StatusCode::OK;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

const ABOUT: &str = "A distributed configuration service. Every node answers everything. A `/` within a namespace or a \
    key is `%2F` in a path. Where a proxy refuses that, `/-/` ends the namespace and leaves both as they are: \
    `/api/v1/config/teams/payments/-/db/url`. Errors are problems (RFC 9457): `detail` says what to do next, and only \
    504 `outcome-unknown` leaves open whether a write happened. Any other path is 404 `not-found`, any other method of \
    a path 405 `method-not-allowed` with `Allow`.";

/// Generates the document.
fn document() -> Value {
    let mut schemas = Schemas::new();
    let mut paths = Map::new();
    for group in GROUPS {
        for endpoint in group.endpoints.iter().copied().flatten() {
            let operation = describe(group, endpoint, &mut schemas);
            let methods = paths.entry(endpoint.path).or_insert_with(|| json!({}));
            if endpoint.method == "GET" {
                methods["head"] = head(endpoint, operation.clone());
            }
            methods[endpoint.method.to_ascii_lowercase()] = operation;
        }
    }
    let tag = |group: &Group| json!({ "name": group.name, "description": group.description });
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Confman", "version": env!("CARGO_PKG_VERSION"), "description": ABOUT,
            "license": { "name": "MIT OR Apache-2.0", "identifier": "MIT OR Apache-2.0" }
        },
        "servers": [{ "url": "/", "description": "The node that this document comes from" }],
        "tags": GROUPS.iter().map(tag).collect::<Vec<_>>(),
        "paths": paths,
        "components": {
            "schemas": schemas.finish(),
            "headers": headers(),
            "examples": problems::examples(),
            "securitySchemes": {
                "ApiKey": { "type": "apiKey", "in": "header", "name": "X-API-Key", "description": "An API key." },
                "Bearer": { "type": "http", "scheme": "bearer", "description": "An API key, or a token of the identity provider." }
            }
        }
    })
}

fn describe(group: &Group, endpoint: &Endpoint, schemas: &mut Schemas) -> Value {
    let (role, security) = match endpoint.access.role() {
        None => ("none", json!([])),
        Some(role) => (Caller::role_in_files(role), json!([{ "ApiKey": [] }, { "Bearer": [] }])),
    };
    let grant = endpoint.access.describe();
    let mut operation = json!({
        "operationId": endpoint.id,
        "tags": [group.name],
        "summary": endpoint.summary,
        "description": format!("{} Grant: {grant}.", endpoint.description),
        "x-confman-role": role,
        "x-confman-grant": grant,
        "security": security,
        "parameters": parameters(endpoint).map(|it| parameter(it, schemas)).collect::<Vec<_>>(),
        "responses": responses(endpoint, schemas),
    });
    if !endpoint.body.is_empty() {
        operation["requestBody"] =
            json!({ "required": !endpoint.is_body_optional, "content": schemas.content(endpoint.body) });
    }
    operation
}

/// Derives `HEAD` from `GET`: the responses are the same, without bodies.
fn head(endpoint: &Endpoint, mut get: Value) -> Value {
    let (first, others) = endpoint.id.split_at(1);
    get["operationId"] = format!("head{}{others}", first.to_ascii_uppercase()).into();
    get["summary"] = format!("{}: headers only", endpoint.summary).into();
    for response in get["responses"].as_object_mut().into_iter().flat_map(Map::values_mut) {
        response.as_object_mut().expect("a response is an object").remove("content");
    }
    get
}

/// All parameters of an endpoint.
fn parameters(endpoint: &Endpoint) -> impl Iterator<Item = &'static Parameter> {
    let names: Vec<&str> = endpoint.path.split(['{', '}']).skip(1).step_by(2).collect();
    let conditions = match endpoint.effect {
        _ if !endpoint.has_etag => &[],
        Effect::Read | Effect::None => conditional::OF_READS,
        _ => conditional::OF_WRITES,
    };
    let in_path = IN_PATH.iter().filter(move |parameter| names.contains(&parameter.name));
    in_path.chain(endpoint.parameters_with_effect()).chain(conditions).chain([&answer::REQUEST_ID])
}

fn parameter(parameter: &Parameter, schemas: &Schemas) -> Value {
    let schema = (parameter.schema)();
    let mut described = json!({ "name": parameter.name, "in": parameter.place });
    if !parameter.description.is_empty() {
        described["description"] = parameter.description.into();
    }
    if parameter.required {
        described["required"] = true.into();
    }
    // Other parameters have no example, because Swagger UI would send it by default.
    if parameter.required || parameter.is_usual {
        described["example"] = schemas.example(&schema).unwrap_or_default();
    }
    described["schema"] = schema;
    described
}

fn responses(endpoint: &Endpoint, schemas: &mut Schemas) -> Value {
    let mut responses = Map::new();
    let is_read = endpoint.effect == Effect::Read;
    let not_modified = (endpoint.has_etag && endpoint.method == "GET").then_some(&conditional::NOT_MODIFIED);
    for answer in endpoint.answers.iter().chain(not_modified) {
        let mut headers: Vec<&Header> = answer.headers.iter().collect();
        if is_read || endpoint.effect == Effect::Write {
            headers.extend([&shape::VERSION, &session::HEADER]);
        }
        headers.extend((endpoint.effect == Effect::Write).then_some(&shape::WARNING));
        headers.extend(is_read.then_some(&stale::HEADER));
        // A deleted resource has no ETag.
        if endpoint.has_etag && answer.status != 204 {
            headers.push(&shape::ETAG);
        }
        let mut response = json!({ "description": answer.description, "headers": references(headers) });
        if !answer.content.is_empty() {
            response["content"] = schemas.content(answer.content);
        }
        responses.insert(answer.status.to_string(), response);
    }
    for (status, slugs) in problems_of(endpoint) {
        responses.insert(status.to_string(), problems::response(status, &slugs));
    }
    Value::Object(responses)
}

/// References to the headers in `own`, and to those of every response.
fn references<'a>(own: impl IntoIterator<Item = &'a Header>) -> Value {
    let reference =
        |header: &Header| (header.name.to_owned(), json!({ "$ref": format!("#/components/headers/{}", header.name) }));
    Value::Object(answer::HEADERS.iter().chain(own).map(reference).collect())
}

/// All response headers.
fn headers() -> Value {
    let own = endpoints().flat_map(|endpoint| endpoint.answers).flat_map(|answer| answer.headers);
    let all = own
        .chain(answer::HEADERS)
        .chain([&shape::VERSION, &shape::ETAG, &session::HEADER, &stale::HEADER])
        .chain(problems::HEADERS);
    let described = all.map(|header| {
        let described = json!({
            "description": header.description, "required": header.required, "schema": { "type": "string" },
            "example": header.example
        });
        (header.name.to_owned(), described)
    });
    described.collect()
}
