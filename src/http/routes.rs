//! The table of all endpoints, and their router. Any other path is refused.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{RawPathParams, Request, State};
use axum::http::{HeaderValue, Method, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, MethodRouter};
use axum::{Extension, Router};

use super::answer::{Context, Matched};
use super::endpoint::Endpoint;
use super::problem::Problem;
use super::{
    HttpState, admit, api_keys, audit, backup, changes, cluster, config, console, diff, groups, health, hooks,
    identity, list, members, metrics, namespaces, openapi, past, path, policies, protocol, quotas, search, secrets,
    swagger, tickets, txn, watch,
};
use crate::wire::Slug;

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
        &[config::ENDPOINTS, list::ENDPOINTS, txn::ENDPOINTS, search::ENDPOINTS],
    ),
    group(
        "History",
        "Revision history, comparison of two revisions, and rollback.",
        &[past::ENDPOINTS, diff::ENDPOINTS],
    ),
    group("Watch", "Changes as they happen.", &[watch::ENDPOINTS, tickets::ENDPOINTS]),
    group(
        "Namespaces",
        "Namespaces, each with a description, an owner, and parents to inherit from.",
        &[namespaces::ENDPOINTS],
    ),
    group("Changes", "Drafts that are reviewed before they are published.", &[changes::ENDPOINTS]),
    group("Policies", "The approvals and schemas that namespaces require.", &[policies::ENDPOINTS]),
    group("Hooks", "Receivers of audit events.", &[hooks::ENDPOINTS]),
    group("Quotas", "Limits of entries and bytes for namespaces.", &[quotas::ENDPOINTS]),
    group(
        "Keys",
        "API keys of the cluster, each with grants on namespaces.",
        &[api_keys::ENDPOINTS, identity::ENDPOINTS],
    ),
    group("Secrets", "The keys that encrypt secrets.", &[secrets::ENDPOINTS]),
    group("Audit", "The audit log: one event for each change, chained by hash.", &[audit::ENDPOINTS]),
    group("Cluster", "The nodes and their state.", &[backup::ENDPOINTS, cluster::ENDPOINTS, members::ENDPOINTS]),
    group("Groups", "Raft groups: namespaces with a log and a leader of their own.", &[groups::ENDPOINTS]),
    group("Metrics", "For monitoring systems.", &[metrics::ENDPOINTS]),
    group("Health", "For load balancers and supervisors. No key is needed.", &[health::ENDPOINTS]),
    group(
        "Document",
        "This document, the console, and a page to try the API. No key is needed.",
        &[openapi::ENDPOINTS, console::ENDPOINTS, swagger::ENDPOINTS],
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
            methods.on(filter, move |State(state): State<HttpState>, params: RawPathParams, request: Request| {
                admit::serve((endpoint, matched), state, params, request)
            })
        } else {
            let (protocol, route) = others.next().expect("it has a name");
            methods.on(filter, move |State(state): State<HttpState>, request: Request| {
                protocol::serve((protocol, route, matched), state, request)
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
    Problem::new(Slug::NotFound, format!("there is no such path. {hint}"))
}
