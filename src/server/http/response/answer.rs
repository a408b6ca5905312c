//! The outermost step of every request: the request id, the canonical path, the standard headers, the form of errors,
//! and the log line.

use std::borrow::Cow;
use std::sync::{Arc, Mutex, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use confman_core::base::{RequestId, TraceContext};
use confman_core::wire::{self, Slug};
use confman_service::features::Disclosed;

use super::problem::Problem;
use super::slow::{self, Answered, Progress};
use crate::http::endpoint::{Header, Parameter, in_header};
use crate::http::openapi::forms;
use crate::http::request::path;
use crate::http::rest::health::{HEALTH, READY};
use crate::http::rest::metrics::METRICS;
use crate::http::{HttpState, routes};

const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const CACHE_CONTROL: HeaderValue = HeaderValue::from_static("private, no-cache");
/// With `no-cache`, a private cache may still keep a response on its disk (RFC 9111, sections 5.2.2.4 and 5.2.2.5).
const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");
/// The same in all responses, so that a 304 has that of the 200 (RFC 9110, section 15.4.5).
const VARY: HeaderValue = HeaderValue::from_static(
    "Accept, Accept-Encoding, Authorization, X-API-Key, X-Confman-Consistency, X-Confman-Min-Version",
);

const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");

/// Every request may have this header.
pub(crate) const REQUEST_ID: Parameter = in_header(
    "X-Request-ID",
    forms::text,
    "1 to 128 visible ASCII characters. It is in the response, the log and the audit. Generated if it is absent or \
     invalid.",
);

/// The headers of every response.
pub(crate) const HEADERS: &[Header] = &[
    Header {
        name: "Cache-Control",
        description: "Caches must ask the node before they reuse the response. `no-store` if it may contain a secret.",
        example: "private, no-cache",
        required: true,
    },
    Header {
        name: "Vary",
        description: "The request headers that the response depends on.",
        example: "Accept, Accept-Encoding, Authorization, X-API-Key, X-Confman-Consistency, X-Confman-Min-Version",
        required: true,
    },
    Header {
        name: "X-Request-ID",
        description: "The id of the request, given or generated.",
        example: "0d6f6f2b0f9a4c3e8b7a6d5c4b3a2910",
        required: true,
    },
];

/// What handlers may need to know about the original request. It is an extension of the request.
#[derive(Debug)]
pub(crate) struct Context {
    pub request_id: RequestId,
    /// The URI as received, before its path was made canonical.
    pub uri: Uri,
    pub progress: Progress,
    pub disclosed: Disclosed,
    /// See [`Context::warn`]. Only one request uses the lock: its context must be `Sync`.
    warnings: Mutex<Vec<String>>,
    /// The span of the request. If this node does not record it, the span of the client.
    pub trace: Option<TraceContext>,
    /// The route that the request matched, for the log and the metrics.
    matched: OnceLock<Matched>,
}

/// See [`Context::matches`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Matched {
    /// The path template.
    pub path: &'static str,
    /// The position of the endpoint in [`names`](crate::http::routes::names). `None` if the path does not support the
    /// method.
    pub endpoint: Option<usize>,
}

impl Context {
    pub fn new(request_id: RequestId, uri: Uri, trace: Option<TraceContext>) -> Context {
        let (progress, disclosed) = Default::default();
        Context { request_id, uri, progress, disclosed, trace, warnings: Mutex::default(), matched: OnceLock::new() }
    }

    /// Adds to the header `X-Confman-Warning` of the response.
    pub fn warn(&self, warnings: impl IntoIterator<Item = String>) {
        self.warnings.lock().expect("no holder of this lock can panic").extend(warnings);
    }

    /// Proxies limit the size of headers, and some clients read only one line of a header.
    fn warning(&self) -> Option<HeaderValue> {
        let all = std::mem::take(&mut *self.warnings.lock().expect("no holder of this lock can panic"));
        let printable = |c: char| if matches!(c, ' '..='~') { c.to_string() } else { c.escape_unicode().to_string() };
        let first = all.iter().take(3).map(|text| format!("{:.600}", String::from_iter(text.chars().map(printable))));
        let text =
            Vec::from_iter(first.chain((all.len() > 3).then(|| format!("and {} more", all.len() - 3)))).join("; ");
        HeaderValue::try_from(text).ok().filter(|_| !all.is_empty())
    }

    /// Records the route.
    pub fn matches(&self, route: Matched) {
        let _ = self.matched.set(route);
    }
}

/// Responds to a request. `endpoints` is the router of all endpoints.
pub(crate) async fn answer(state: &HttpState, endpoints: &Router, mut request: Request) -> Response {
    let began = state.host().clock.now();
    let request_id = given_id(request.headers()).unwrap_or_else(|| state.new_request_id());
    let parent = request.headers().get(TRACEPARENT).and_then(|value| TraceContext::parse(value.to_str().ok()?));
    let is_probe = [HEALTH, READY, METRICS].contains(&request.uri().path());
    let span = if is_probe { None } else { state.api().tracer().begin_request(parent) };
    let trace = span.as_ref().map(|span| span.context).or(parent);
    let context = Arc::new(Context::new(request_id, request.uri().clone(), trace));
    let method = request.method().clone();

    let mut response = match make_canonical(request.uri_mut()) {
        Ok(()) => routes::dispatch(endpoints, state, context.clone(), request).await,
        Err(reason) => Problem::invalid(reason).into_response(),
    };

    let refusal = complete(&mut response, &context, &method);

    let matched = context.matched.get();
    let template = matched.map_or("-", |matched| matched.path);
    let status = response.status().as_u16();
    let time = context.progress.without_blocking(state.host().clock.now().since(began));
    let problem = refusal.as_ref().map(|refusal| refusal.slug);
    state.requests().record(matched.and_then(|matched| matched.endpoint), status, problem, time);
    slow::log_if_slow(
        state,
        &Answered { context: &context, method: &method, path: template, status, problem, began, time },
    );
    if let Some(span) = span {
        let attributes = vec![
            ("http.request.method", method.to_string()),
            ("http.route", template.to_owned()),
            ("http.response.status_code", status.to_string()),
            ("confman.request_id", context.request_id.to_string()),
        ];
        state.api().tracer().end(span, format!("{method} {template}"), attributes, status >= 500);
    }
    let identity = state.api().identity();
    let (node, group, micros) = (identity.node.0, identity.group.0, time.as_micros() as u64);
    let request_id = context.request_id.as_str();
    // The template is logged instead of the path and the query, which may contain confidential names and values.
    // Failed readiness checks are logged only at the debug level, because a load balancer may repeat them every second.
    // The log has their cause once.
    if let Some(reason) = refusal.and_then(|refusal| refusal.reason).filter(|_| template != READY) {
        tracing::error!(request_id, node, group, %method, path = template, status, micros, reason, "request failed");
    } else if response.status().is_server_error() && template != READY {
        tracing::info!(request_id, node, group, %method, path = template, status, micros, "request failed");
    } else {
        tracing::debug!(request_id, node, group, %method, path = template, status, micros, "request");
    }
    response
}

/// The request id that the client sent, if it is valid.
pub(crate) fn given_id(headers: &HeaderMap) -> Option<RequestId> {
    RequestId::parse(headers.get(X_REQUEST_ID)?.to_str().ok()?)
}

/// Marks an error response whose status and body are those of another protocol.
#[derive(Clone, Copy)]
pub(crate) struct OwnBody;

/// The problem in an error response.
pub(crate) struct SentProblem {
    pub slug: Slug,
    /// The cause, for the log.
    pub reason: Option<String>,
}

/// Adds the standard headers to a response, and the body if it is an error.
pub(crate) fn complete(response: &mut Response, context: &Context, method: &Method) -> Option<SentProblem> {
    let refusal = give_problem_its_body(response, context, method);
    let says_no_length = matches!(response.status(), StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
    let headers = response.headers_mut();
    if says_no_length {
        // The framework sets a length, which would be wrong for these responses (RFC 9110, section 8.6).
        headers.remove(header::CONTENT_LENGTH);
    }
    if let Some(warning) = context.warning() {
        headers.insert(super::shape::X_CONFMAN_WARNING, warning);
    }
    headers.insert(header::CACHE_CONTROL, if context.disclosed.is_marked() { NO_STORE } else { CACHE_CONTROL });
    headers.insert(header::VARY, VARY);
    let id = HeaderValue::from_str(context.request_id.as_str()).expect("a request id is visible ASCII");
    headers.insert(X_REQUEST_ID, id);
    refusal
}

/// Whether the node that has completed these headers has marked their response.
pub(crate) fn discloses(headers: &HeaderMap) -> bool {
    headers.get(header::CACHE_CONTROL) == Some(&NO_STORE)
}

/// Changes the path to its canonical form, which is the one that the router matches.
pub(crate) fn make_canonical(uri: &mut Uri) -> Result<(), &'static str> {
    let Cow::Owned(canonical) = path::canonical(uri.path())? else { return Ok(()) };
    let path_and_query = match uri.query() {
        Some(query) => format!("{canonical}?{query}"),
        None => canonical,
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(path_and_query.parse().map_err(|_| "the path is too long")?);
    *uri = Uri::from_parts(parts).map_err(|_| "the path is malformed")?;
    Ok(())
}

/// Writes the body of an error. All errors get their body here, including those of the framework.
fn give_problem_its_body(response: &mut Response, context: &Context, method: &Method) -> Option<SentProblem> {
    let status = response.status();
    let is_error = status.is_client_error() || status.is_server_error();
    let problem = match response.extensions_mut().remove::<Problem>() {
        problem if is_error && response.extensions().get::<OwnBody>().is_some() => {
            return problem.map(|Problem { slug, reason, .. }| SentProblem { slug, reason });
        }
        Some(problem) => problem,
        None if is_error => Problem::of_status(status),
        None => return None,
    };
    let instance = context.uri.path().to_owned();
    let request_id = context.request_id.to_string();
    let body = wire::Problem::new(problem.slug, problem.detail, instance, request_id, problem.members);
    let body = if problem.is_rollout_required { body.into_rollout_required() } else { body };
    *response.status_mut() = StatusCode::from_u16(body.status).expect("the table of slugs has valid status codes");
    let bytes = serde_json::to_vec(&body.with_docs()).expect("a problem is plain data with string keys");
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_LENGTH, HeaderValue::from(bytes.len()));
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(wire::PROBLEM_CONTENT_TYPE));
    // A response to HEAD has the headers of the response to GET, but no body (RFC 9110, section 9.3.2).
    *response.body_mut() = if *method == Method::HEAD { Body::empty() } else { Body::from(bytes) };
    Some(SentProblem { slug: problem.slug, reason: problem.reason })
}
