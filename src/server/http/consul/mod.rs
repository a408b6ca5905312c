//! The KV API of Consul.

mod names;
mod read;
mod slashes;
mod spring_watch;
mod write;

use axum::http::{HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use confman_core::model::Entry;
use confman_core::wire::Slug;
use confman_service::replica::Readiness;
use serde_json::json;

pub(super) use self::spring_watch::SpringWatches;
use super::protocol::{Protocol, Route, Visit};
use super::response::answer::OwnBody;
use super::response::problem::Problem;
use super::response::shape;
use super::{HttpState, swagger};

const TOKEN: HeaderName = HeaderName::from_static("x-consul-token");
/// The label that holds `Flags`.
const FLAGS: &str = "consul.flags";

pub(super) static PROTOCOL: Protocol = Protocol {
    name: "consul",
    is_on: |protocols| protocols.consul,
    routes: &[
        Route { method: "GET", path: KEY, is_open: false, handler: |s, v| Box::pin(read::get(s, v)) },
        Route { method: "PUT", path: KEY, is_open: false, handler: |s, v| Box::pin(write::put(s, v)) },
        Route { method: "DELETE", path: KEY, is_open: false, handler: |s, v| Box::pin(write::delete(s, v)) },
        Route { method: "GET", path: ALL, is_open: false, handler: |s, v| Box::pin(read::get(s, v)) },
        Route { method: "PUT", path: ALL, is_open: false, handler: |s, v| Box::pin(write::put(s, v)) },
        Route { method: "DELETE", path: ALL, is_open: false, handler: |s, v| Box::pin(write::delete(s, v)) },
        Route { method: "GET", path: "/v1/status/leader", is_open: true, handler: |s, _| Box::pin(leader(s)) },
        Route { method: "GET", path: "/v1/agent/self", is_open: false, handler: |s, _| Box::pin(agent(s)) },
        Route {
            method: "GET",
            path: "/v1/catalog/services",
            is_open: true,
            handler: |s, v| Box::pin(read::services(s, v)),
        },
        not_offered("GET"),
        not_offered("PUT"),
        not_offered("POST"),
        not_offered("DELETE"),
    ],
    take_secret: |headers| headers.remove(TOKEN).filter(|token| !token.is_empty()),
    secret_parameter: Some("token"),
    refuse,
};

pub(super) const KEY: &str = "/v1/kv/{*name}";
pub(super) const ALL: &str = "/v1/kv/";

const fn not_offered(method: &'static str) -> Route {
    const DETAIL: &str = "of Consul's API, Confman has only /v1/kv/, /v1/status/leader, /v1/agent/self and an empty \
                          catalog. It has no sessions, locks or transactions";
    Route {
        method,
        path: "/v1/{*other}",
        is_open: true,
        handler: |_, _| Box::pin(async { Err(Problem::new(Slug::NotImplemented, DETAIL)) }),
    }
}

/// Errors are plain text, and a missing credential is 403.
fn refuse(problem: Problem) -> Response {
    let (status, text) = match problem.slug {
        Slug::Unauthorized if problem.lacks_credential => {
            (403, "Permission denied: send an API key as the token".to_owned())
        }
        Slug::Unauthorized => (403, "Permission denied: the token is unknown, was revoked, or has expired".to_owned()),
        Slug::Forbidden => (403, format!("Permission denied: {}", problem.detail)),
        // Some clients take every other status below 500 for a response.
        slug if matches!(slug.status(), 409 | 413 | 422) => (400, problem.detail.clone()),
        slug => (slug.status(), problem.detail.clone()),
    };
    let violations = problem.members.get("violations").and_then(|all| all.as_array()).into_iter().flatten();
    let messages = violations.filter_map(|violation| violation["message"].as_str());
    let text = messages.fold(text, |text, message| format!("{text}\n{message}"));
    let mut response = problem.into_response();
    let (parts, body) = plain_text(text).into_parts();
    response.headers_mut().remove(header::WWW_AUTHENTICATE);
    response.headers_mut().extend(parts.headers);
    response.extensions_mut().insert(OwnBody);
    *response.status_mut() = StatusCode::from_u16(status).expect("the table of slugs has valid status codes");
    response.map(|_| body)
}

fn plain_text(text: impl Into<bytes::Bytes>) -> Response {
    swagger::file("text/plain; charset=utf-8", text.into())
}

/// The name or prefix of a request, once nothing else in it is beyond what Confman offers.
fn name_in(visit: &Visit) -> Result<&str, Problem> {
    let given = |name| visit.query(name).is_some_and(|value| !value.is_empty());
    if visit.query("acquire").is_some() || visit.query("release").is_some() {
        return Err(Problem::new(Slug::NotImplemented, "Confman has no sessions and no locks: use cas"));
    }
    if let Some(name) = ["ns", "partition"].into_iter().find(|name| given(name) && visit.query(name) != Some("default"))
    {
        return Err(Problem::invalid(format!("Confman has no parameter {name}: make it a part of the key")));
    }
    if given("dc") && visit.query("dc") != Some(DATACENTER) {
        return Err(Problem::invalid(format!("Confman has only the datacenter {DATACENTER}")));
    }
    Ok(visit.path.strip_prefix(ALL).unwrap_or_default())
}

const DATACENTER: &str = "dc1";

/// A parameter without a value is `None`, unless `is_strict`.
fn number(visit: &Visit, name: &str, is_strict: bool) -> Result<Option<u64>, Problem> {
    let text = visit.query(name).filter(|text| is_strict || !text.is_empty());
    text.map(str::parse).transpose().map_err(|_| Problem::invalid(format!("{name} is a number from 0 to 2^64-1")))
}

fn flags_of(entry: &Entry) -> u64 {
    entry.content.labels.as_ref().and_then(|labels| labels.get(FLAGS)?.parse().ok()).unwrap_or_default()
}

/// The host and port of the leader, or an empty string.
async fn leader(state: HttpState) -> Result<Response, Problem> {
    let url = match state.api().ready() {
        Readiness::Ready { leader_url, .. } => leader_url,
        _ => String::new(),
    };
    Ok(shape::json(StatusCode::OK, None, &url.split('/').nth(2).unwrap_or_default()))
}

async fn agent(state: HttpState) -> Result<Response, Problem> {
    let name = format!("confman-{}", state.api().identity().node);
    let config = json!({ "NodeName": name, "Datacenter": DATACENTER, "Server": true });
    Ok(shape::json(StatusCode::OK, None, &json!({ "Config": config, "Member": { "Name": name } })))
}
