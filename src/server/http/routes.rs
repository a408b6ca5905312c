//! The table of all endpoints, and their router. Any other path is refused.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use axum::body::HttpBody;
use axum::extract::{RawPathParams, Request, State};
use axum::http::{HeaderValue, Method, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, MethodRouter};
use axum::{Extension, Router};
use confman_core::host::BoxFuture;
use confman_core::wire::Slug;
use futures_util::FutureExt;
use tower::Service;

use super::endpoint::Endpoint;
use super::request::admit::Params;
use super::request::{admit, path};
use super::response::answer::{Context, Matched};
use super::response::problem::Problem;
use super::rest::config::ENTRY;
use super::rest::{
    access, api_keys, audit, backup, changes, cluster, config, debug, diff, grants, groups, health, hooks, identity,
    instances, list, members, metrics, namespaces, past, plans, policies, quotas, recent, rollouts, search, secrets,
    tickets, txn, watch,
};
use super::{HttpState, console, consul, manual, openapi, protocol, swagger};

/// A group of related endpoints.
pub(super) struct Group {
    pub name: &'static str,
    pub description: &'static str,
    pub endpoints: &'static [&'static [Endpoint]],
}

const fn group(name: &'static str, description: &'static str, endpoints: &'static [&'static [Endpoint]]) -> Group {
    Group { name, description, endpoints }
}

/// Each endpoint is declared next to its handler.
pub(super) static GROUPS: &[Group] = &[
    group(
        "Entries",
        "Configuration: values by namespace and key.",
        &[config::ENDPOINTS, list::ENDPOINTS, txn::ENDPOINTS, plans::ENDPOINTS, search::ENDPOINTS],
    ),
    group(
        "History",
        "Revision history, comparison of two revisions, and rollback.",
        &[recent::ENDPOINTS, past::ENDPOINTS, diff::ENDPOINTS],
    ),
    group("Watch", "Changes as they happen.", &[watch::ENDPOINTS, tickets::ENDPOINTS]),
    group(
        "Namespaces",
        "Namespaces, each with a description, an owner, and parents to inherit from.",
        &[namespaces::ENDPOINTS],
    ),
    group("Changes", "Drafts that are reviewed before they are published.", &[changes::ENDPOINTS, rollouts::ENDPOINTS]),
    group("Instances", "Running applications: their reports, and their entries.", &[instances::ENDPOINTS]),
    group("Policies", "The approvals and schemas that namespaces require.", &[policies::ENDPOINTS]),
    group("Hooks", "Receivers of audit events.", &[hooks::ENDPOINTS]),
    group("Quotas", "Limits of entries and bytes for namespaces.", &[quotas::ENDPOINTS]),
    group(
        "Keys",
        "API keys of the cluster, each with grants on namespaces.",
        &[api_keys::ENDPOINTS, identity::ENDPOINTS],
    ),
    group(
        "Grants",
        "What the tokens of people may do, and who has access to a namespace.",
        &[grants::ENDPOINTS, access::ENDPOINTS],
    ),
    group("Secrets", "The keys that encrypt secrets.", &[secrets::ENDPOINTS]),
    group("Audit", "The audit log: one event for each change, chained by hash.", &[audit::ENDPOINTS]),
    group(
        "Cluster",
        "The nodes and their state.",
        &[backup::ENDPOINTS, cluster::ENDPOINTS, members::ENDPOINTS, debug::ENDPOINTS],
    ),
    group("Groups", "Raft groups: namespaces with a log and a leader of their own.", &[groups::ENDPOINTS]),
    group("Metrics", "For monitoring systems.", &[metrics::ENDPOINTS]),
    group("Health", "For load balancers and supervisors. No key is needed.", &[health::ENDPOINTS]),
    group(
        "Document",
        "This document, the console, the manual, and a page to try the API. No key is needed.",
        &[openapi::ENDPOINTS, console::ENDPOINTS, manual::ENDPOINTS, swagger::ENDPOINTS],
    ),
];

/// All endpoints. `GET` includes `HEAD`.
pub(super) fn endpoints() -> impl Iterator<Item = &'static Endpoint> {
    GROUPS.iter().flat_map(|group| group.endpoints).copied().flatten()
}

/// The method and the path of each endpoint, and then of each route of the other protocols.
pub(super) fn names() -> impl Iterator<Item = (&'static str, &'static str)> {
    let others = protocol::routes().map(|(_, route)| (route.method, route.path));
    endpoints().map(|endpoint| (endpoint.method, endpoint.path)).chain(others)
}

/// The router of all of them.
pub(super) fn table(state: HttpState) -> Router {
    let mut paths = BTreeMap::<&str, MethodRouter<HttpState>>::new();
    let (mut endpoints, mut others) = (endpoints(), protocol::routes());
    for (position, (method, path)) in names().enumerate() {
        let (matched, methods) = (Matched { path, endpoint: Some(position) }, paths.remove(path).unwrap_or_default());
        let method = Method::from_bytes(method.as_bytes()).expect("endpoints have methods of HTTP");
        let filter = MethodFilter::try_from(method).expect("endpoints have standard methods");
        let methods = if let Some(endpoint) = endpoints.next() {
            methods.on(
                filter,
                move |State(state): State<HttpState>, params: RawPathParams, mut request: Request| async move {
                    let known = (take_context(&mut request), Params::OfRouter(params));
                    admit::serve((endpoint, matched), &state, known, request).await
                },
            )
        } else {
            let (protocol, route) = others.next().expect("it has a name");
            methods.on(filter, move |State(state): State<HttpState>, mut request: Request| async move {
                protocol::serve((protocol, route, matched), &state, take_context(&mut request), request).await
            })
        };
        paths.insert(path, methods);
    }
    let router = paths.into_iter().fold(Router::new(), |router, (path, methods)| {
        let refuse = move |context: Extension<Arc<Context>>| async move { method_not_allowed(path, &context) };
        router.route(path, methods.fallback(refuse))
    });
    router.fallback(not_found).with_state(state)
}

fn take_context(request: &mut Request) -> Arc<Context> {
    request.extensions_mut().remove().expect("every request has a context")
}

/// Passes a request with a canonical path to its handler. A read of one entry bypasses the router, which would take a
/// seventh of its time.
pub(super) fn dispatch<'a>(
    router: &Router,
    state: &'a HttpState,
    context: Arc<Context>,
    mut request: Request,
) -> BoxFuture<'a, Response> {
    static OF_REST: LazyLock<(&Endpoint, Matched)> = LazyLock::new(|| {
        let (position, matched) = read_of(ENTRY);
        (endpoints().nth(position).expect("it is an endpoint"), matched)
    });
    static OF_CONSUL: LazyLock<protocol::Routed> = LazyLock::new(|| {
        let (position, matched) = read_of(consul::KEY);
        let (protocol, route) = protocol::routes().nth(position - endpoints().count()).expect("it is a route");
        (protocol, route, matched)
    });
    if request.method() == Method::GET {
        let path = request.uri().path();
        if let Some(params) = entry_in(path) {
            let served = admit::serve(*OF_REST, state, (context, params), request);
            return Box::pin(served.map(with_length));
        }
        if path.strip_prefix(consul::ALL).is_some_and(|name| !name.is_empty()) {
            return Box::pin(protocol::serve(*OF_CONSUL, state, context, request).map(with_length));
        }
    }
    request.extensions_mut().insert(context);
    // A router is always ready (`Router::poll_ready`).
    Box::pin(router.clone().call(request).map(IntoResponse::into_response))
}

/// Adds the length of the body, as the router does.
fn with_length(response: impl IntoResponse) -> Response {
    let mut response = response.into_response();
    if let Some(length) = response.body().size_hint().exact() {
        response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
    }
    response
}

/// The position of `GET` of a path in [`names`].
fn read_of(path: &'static str) -> (usize, Matched) {
    let position = names().position(|name| name == ("GET", path)).expect("the path can be read");
    (position, Matched { path, endpoint: Some(position) })
}

/// The parameters of a path that matches [`ENTRY`].
fn entry_in(path: &str) -> Option<Params> {
    let (namespace, key) = path.strip_prefix(&ENTRY[..ENTRY.len() - "{namespace}/{key}".len()])?.split_once('/')?;
    if namespace.is_empty() || key.is_empty() || key.contains('/') {
        return None;
    }
    Some(Params::OfEntry { namespace: path::decode(namespace).ok()?.into(), key: path::decode(key).ok()?.into() })
}

/// The response to an unsupported method, with the header `Allow` (RFC 9110, section 10.2.1).
fn method_not_allowed(path: &'static str, Extension(context): &Extension<Arc<Context>>) -> Response {
    context.matches(Matched { path, endpoint: None });
    let methods = names().filter(|(_, own)| *own == path).map(|(method, _)| method);
    let allowed =
        methods.map(|method| if method == "GET" { "GET, HEAD" } else { method }).collect::<Vec<_>>().join(", ");
    let value = HeaderValue::from_str(&allowed).expect("method names are ASCII");
    let problem = Problem::new(Slug::MethodNotAllowed, format!("this path accepts {allowed}"));
    problem.header(header::ALLOW, value).into_response()
}

async fn not_found(uri: Uri) -> Problem {
    let hint = if path::is_in_collection(uri.path()) {
        "A '/' within a namespace or a key is written %2F, or the namespace is ended with /-/ as in \
         /api/v1/config/teams/payments/-/db/url"
    } else {
        "GET /openapi.json has all there are"
    };
    Problem::new(Slug::NotFound, "there is no such path").rest_advice(&format!(". {hint}")).member("unknownPath", true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_path_of_an_entry_bypasses_the_router() {
        let Some(Params::OfEntry { namespace, key }) = entry_in("/api/v1/config/a%2Fb/c%2Fd+%25") else { panic!() };
        assert_eq!([namespace, key], ["a/b", "c/d+%"]);
        for rest in ["", "a", "a/", "/k", "a/k/", "a/k/history"] {
            assert!(entry_in(&format!("/api/v1/config/{rest}")).is_none(), "{rest}");
        }
    }
}
