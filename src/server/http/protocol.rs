//! The protocols of other products. Their routes are not in the OpenAPI document, and have their own forms of
//! credentials, queries and errors. Authentication, rate limits and metrics are those of the REST API.
//!
//! A protocol is a folder in `http/` with a table of routes. It converts names and forms, and leaves grants, groups and
//! consistency to a `Reader` and a `Submission`.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Uri, header};
use axum::response::Response;
use confman_core::config::ProtocolsConfig;
use confman_core::host::{AnyVisitor, BoxFuture};
use confman_core::model::{Entry, Role};
use confman_core::wire::Slug;
use confman_service::features::{Caller, Reader, Refusal};
use confman_service::routing::Hidden;

use super::request::auth::X_API_KEY;
use super::request::query::form_decode;
use super::request::{admit, path};
use super::response::answer::{Context, Matched};
use super::response::problem::Problem;
use super::{HttpState, consul, spring};
use crate::http::request::auth::Authorize;

pub(super) struct Protocol {
    /// Its setting in `[protocols]`.
    pub name: &'static str,
    pub is_on: fn(&ProtocolsConfig) -> bool,
    pub routes: &'static [Route],
    /// Removes a credential of its own form from the headers, and returns the API key or token in it.
    pub take_secret: fn(&mut HeaderMap) -> Option<HeaderValue>,
    /// The parameter that may have it instead. No log, trace or redirect has the query of such a protocol.
    pub secret_parameter: Option<&'static str>,
    pub refuse: fn(Problem) -> Response,
}

pub(super) struct Route {
    /// `GET` includes `HEAD`.
    pub method: &'static str,
    /// In the syntax of axum.
    pub path: &'static str,
    /// Whether it needs no credential. Otherwise the handler checks the grants.
    pub is_open: bool,
    pub handler: fn(HttpState, Visit) -> BoxFuture<'static, Result<Response, Problem>>,
}

static PROTOCOLS: [&Protocol; 2] = [&consul::PROTOCOL, &spring::PROTOCOL];

pub(super) fn routes() -> impl Iterator<Item = (&'static Protocol, &'static Route)> {
    PROTOCOLS.into_iter().flat_map(|protocol| protocol.routes.iter().map(move |route| (protocol, route)))
}

/// An admitted request.
pub(super) struct Visit {
    pub context: Arc<Context>,
    pub headers: HeaderMap,
    pub body: Body,
    /// The connection of the client, if there is one.
    pub visitor: Option<AnyVisitor>,
    /// The whole path, decoded.
    pub path: String,
    query: Vec<(String, String)>,
    caller: Option<Arc<Caller>>,
}

/// A route with its place in the table of all routes.
pub(super) type Routed = (&'static Protocol, &'static Route, Matched);

pub(super) async fn serve(
    (protocol, route, matched): Routed,
    state: &HttpState,
    context: Arc<Context>,
    request: Request,
) -> Response {
    let (mut parts, body) = request.into_parts();
    context.matches(matched);
    let outcome = async {
        // For a client of another protocol, 404 would mean that its entries were deleted.
        if !(protocol.is_on)(state.protocols()) {
            let detail = format!("this protocol is switched off by the setting protocols.{}", protocol.name);
            return Err(Problem::new(Slug::NotImplemented, detail));
        }
        super::rest::health::refuse_if_outdated(state)?;
        if let Some(secret) = (protocol.take_secret)(&mut parts.headers) {
            parts.headers.append(X_API_KEY, secret);
        }
        let has_header = parts.headers.contains_key(X_API_KEY) || parts.headers.contains_key(header::AUTHORIZATION);
        let decoded = decode(&context.uri);
        for (name, secret) in decoded.iter().flat_map(|(_, query)| query) {
            if Some(name.as_str()) == protocol.secret_parameter && !secret.is_empty() {
                parts
                    .headers
                    .extend(HeaderValue::from_str(secret).ok().filter(|_| !has_header).map(|it| (X_API_KEY, it)));
                // A shared cache would store it as a part of the URL.
                context.disclosed.mark();
            }
        }
        let is_write = !parts.method.is_safe();
        let reads = |caller: &Caller| caller.require_somewhere(Role::Reader);
        let caller = if route.is_open { None } else { Some(admit::caller(state, &parts, is_write, reads).await?) };
        let (path, query) = decoded?;
        let (headers, visitor) = (parts.headers, parts.extensions.remove());
        // Freed now, and not when thousands of waits end.
        drop((parts.uri, parts.extensions));
        let visit = Visit { context, headers, body, visitor, path, query, caller: caller.clone() };
        match (route.handler)(state.clone(), visit).await {
            Err(refusal) if !is_write => Err(Box::pin(state.confirm_refusal(caller.as_deref(), refusal)).await),
            outcome => outcome,
        }
    };
    outcome.await.unwrap_or_else(protocol.refuse)
}

fn decode(uri: &Uri) -> Result<(String, Vec<(String, String)>), Problem> {
    let pairs =
        uri.query().unwrap_or_default().split_terminator('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    let query = pairs.map(|(name, value)| Ok((form_decode(name)?, form_decode(value)?)));
    Ok((path::decode(uri.path()).map_err(Problem::invalid)?.into(), query.collect::<Result<_, Problem>>()?))
}

impl Visit {
    /// The first value of a parameter. It is empty if the parameter has none.
    pub fn query(&self, name: &str) -> Option<&str> {
        self.query.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    pub fn into_rest(self) -> (Arc<Context>, Option<AnyVisitor>) {
        (self.context, self.visitor)
    }

    pub fn caller(&self) -> &Arc<Caller> {
        self.caller.as_ref().expect("a route that is not open admits nobody without a key")
    }
}

/// Replaces the encrypted value of a secret with its plain text, or fails: a mask must not pass for a value.
pub(super) async fn reveal(reader: &Reader<'_>, entry: &mut Entry) -> Result<(), Problem> {
    let plain = reader.plain(entry).await.map_err(|refusal| match refusal {
        Refusal::Hidden(key, Hidden::Forbidden(namespace)) => Problem::new(
            Slug::Forbidden,
            format!("{key} is a secret: reading it requires the right `secrets` on {namespace}"),
        ),
        other => other.into(),
    })?;
    if let Some(plain) = plain {
        entry.content.value = plain;
    }
    Ok(())
}
