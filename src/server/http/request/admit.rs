//! Checks before the handler: authentication and grants first, then the form of the request.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawPathParams, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, header};
use axum::response::{IntoResponse, Response};
use confman_core::base::{GroupId, NodeId};
use confman_core::host::{AnyVisitor, CertificateExpiry};
use confman_core::model::{InvalidName, Key, Namespace, Role};
use confman_service::features::{Caller, Client, Credentials, Reader};
use confman_service::routing::{Audience, Wanted};

use super::consistency::{self, Consistency};
use super::query::Query;
use super::relay::Relayed;
use super::write::IDEMPOTENCY_KEY;
use super::{accept, auth, body, read, session};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Effect, Endpoint, Parameter, in_path};
use crate::http::openapi::forms;
use crate::http::request::auth::Authorize;
use crate::http::response::answer::{Context, Matched};
use crate::http::response::problem::Problem;
use crate::http::rest::secrets::REVEAL;
use crate::http::rest::{health, tickets};

/// An admitted request.
pub struct Call {
    pub(crate) context: Arc<Context>,
    pub(crate) method: Method,
    pub(crate) headers: Arc<HeaderMap>,
    pub(crate) query: Arc<Query>,
    /// How new a read must be.
    pub(crate) wanted: Wanted,
    /// The media type that the client prefers among those of the endpoint. Empty for open endpoints and for responses
    /// without a body.
    pub(crate) media_type: &'static str,
    pub(crate) body: Body,
    /// The authenticated caller. `None` on open endpoints.
    pub(crate) caller: Option<Arc<Caller>>,
    /// Who has sent a relayed read to its gateway.
    pub(crate) relayed: Option<Audience>,
    /// Whether the replica of the state has the namespace in the path, and is new enough.
    pub(super) is_routed: bool,
    /// The connection of the client, if there is one.
    pub(crate) visitor: Option<AnyVisitor>,
    /// Path parameters by name, decoded.
    params: Arc<Params>,
}

/// Path parameters, decoded.
pub(crate) enum Params {
    OfRouter(RawPathParams),
    OfEntry { namespace: String, key: String },
}

/// Path parameters that any endpoint may have. Endpoints declare other path parameters themselves.
pub(crate) const IN_PATH: &[Parameter] = &[
    in_path("namespace", || forms::reference("NamespacePath")),
    in_path("key", || forms::reference("Key")),
    in_path("node", || forms::reference("NodeId")),
    in_path("name", || forms::reference("ApiKeyName")),
];

impl Call {
    /// A copy without the body.
    pub(crate) fn again(&self) -> Call {
        Call {
            context: self.context.clone(),
            method: self.method.clone(),
            headers: self.headers.clone(),
            query: self.query.clone(),
            wanted: self.wanted.clone(),
            media_type: self.media_type,
            body: Body::empty(),
            caller: self.caller.clone(),
            relayed: self.relayed.clone(),
            is_routed: self.is_routed,
            visitor: self.visitor.clone(),
            params: self.params.clone(),
        }
    }

    /// Reads for the caller, as the request asks.
    pub(crate) fn reader<'a>(&'a self, state: &'a HttpState) -> Reader<'a> {
        let client = self.relayed.as_ref().map_or_else(|| Client::Own(self.caller(), state), Client::Relayed);
        Reader::new(state.services(), client, &self.context.disclosed)
            .asked(&self.wanted, self.query.get(REVEAL.name) != Some("false"))
            .routed_to(self.is_routed.then(|| state.api()))
    }

    pub(crate) fn namespace(&self) -> Result<Namespace, Problem> {
        Namespace::parse(self.param("namespace")).map_err(|error| Problem::invalid(error.to_string()))
    }

    pub(crate) fn key(&self) -> Result<Key, Problem> {
        Key::parse(self.param("key")).map_err(|error| Problem::invalid(error.to_string()))
    }

    /// The authenticated caller of an endpoint that is not open.
    pub(crate) fn caller(&self) -> &Caller {
        self.caller.as_ref().expect("a route that is not open admits nobody without a key")
    }

    pub(crate) fn node(&self) -> Result<NodeId, Problem> {
        let text = self.param("node");
        let plain = text.bytes().all(|byte| byte.is_ascii_digit());
        let id = text.parse().ok().filter(|id| plain && *id > 0);
        id.map(NodeId).ok_or_else(|| Problem::invalid("a node is named by its id, a number from 1"))
    }

    pub(crate) fn param(&self, name: &str) -> &str {
        param(&self.params, name).expect("handlers ask for the parameters of their own path")
    }
}

fn param<'a>(params: &'a Params, name: &str) -> Option<&'a str> {
    match (params, name) {
        (Params::OfRouter(params), _) => params.iter().find(|(param, _)| *param == name).map(|(_, value)| value),
        (Params::OfEntry { namespace, .. }, "namespace") => Some(namespace),
        (Params::OfEntry { key, .. }, "key") => Some(key),
        (Params::OfEntry { .. }, _) => None,
    }
}

/// Serves a request that matched an endpoint.
pub(crate) async fn serve(
    (endpoint, matched): (&'static Endpoint, Matched),
    state: &HttpState,
    (context, params): (Arc<Context>, Params),
    request: Request,
) -> Result<Response, Problem> {
    let (mut parts, body) = request.into_parts();
    context.matches(matched);
    if !endpoint.is_served_at_any_level() {
        health::refuse_if_outdated(state)?;
    }
    // A ticket can be used only once, so it is redeemed after all checks of the request's form.
    let takes_ticket = endpoint.access == Access::ReaderOrTicket;
    let ticket = if takes_ticket { tickets::given(&parts.headers, parts.uri.query()) } else { None };
    let is_opened = endpoint.access == Access::ReaderUnlessOpened && state.metrics_open();
    let relayed: Option<Relayed> = parts.extensions.remove();
    let mut caller = match endpoint.access {
        Access::Open => None,
        // The other node has checked the key.
        _ if relayed.is_some() && read::is_routed(endpoint) => None,
        _ if ticket.is_some() || is_opened => None,
        access => {
            let is_write = matches!(endpoint.effect, Effect::Write | Effect::Administer);
            Some(self::caller(state, &parts, is_write, |caller| authorize(access, caller, &params)).await?)
        }
    };
    let media_type = if endpoint.access == Access::Open { "" } else { media_type(endpoint, &parts.headers)? };
    let query = match parts.uri.query().filter(|_| !endpoint.ignores_query) {
        None => Query::default(),
        raw => {
            let in_query = endpoint.parameters_with_effect().filter(|parameter| parameter.place == "query");
            Query::parse(raw, &in_query.map(|parameter| parameter.name).collect::<Vec<_>>())?
        }
    };
    // Validated even if the endpoint does not use it: malformed input is never ignored.
    query.hop()?;
    query.is_true(REVEAL.name)?;
    let is_read = endpoint.effect == Effect::Read;
    let mut asked = Consistency::default();
    let session = match endpoint.effect {
        // It needs none. But the client keeps the session of the response, which must have all that the client has seen.
        Effect::None => session::given(&parts.headers).unwrap_or_default(),
        _ => {
            refuse_what_has_no_meaning(endpoint, &parts.headers)?;
            session::given(&parts.headers)?
        }
    };
    let query = Arc::new(query);
    if endpoint.effect != Effect::None {
        asked = consistency::asked(&parts.headers, &query, &session, is_read)?;
        read::freshness(endpoint, &parts.headers, &query, &asked.wanted, GroupId::MAIN)?;
    }
    let body = if endpoint.method == "DELETE" {
        // The body of a DELETE has no defined meaning (RFC 9110, section 9.3.5). It is refused instead of ignored,
        // because the client expects an effect.
        let instead = if endpoint.has_etag { "say in If-Match which revision is to go" } else { "see its query" };
        body::none(body, instead).await?;
        Body::empty()
    } else {
        body
    };
    if let Some(ticket) = ticket {
        caller = Some(tickets::take(state, ticket).await?);
        // The leader would refuse the ticket, which is now used.
        asked.redirect = false;
    }
    let visitor = parts.extensions.remove();
    let (method, headers) = (parts.method, Arc::new(parts.headers));
    let (Consistency { wanted, redirect }, params) = (asked, Arc::new(params));
    let (replica, relayed) = relayed.map(|Relayed(replica, audience)| (replica, audience)).unzip();
    if endpoint.discloses {
        context.disclosed.mark();
    }
    let sender = caller.clone();
    let call = Call {
        context,
        method,
        headers,
        query,
        wanted,
        media_type,
        body,
        caller,
        relayed,
        is_routed: false,
        visitor,
        params,
    };
    let outcome = match replica {
        Some(replica) => return read::on_replica(endpoint, state.on_replica(replica), call, redirect).await,
        None if is_read => read::serve(endpoint, state, call, redirect).await,
        None => (endpoint.handler)(state.clone(), call).await,
    };
    let outcome = match outcome {
        Err(refusal) if is_read => Err(Box::pin(state.confirm_refusal(sender.as_deref(), refusal)).await),
        outcome => outcome,
    };
    if state.groups().splits() == 0 { outcome } else { Ok(session::add(state, session, outcome.into_response())) }
}

/// Authenticates a request, counts it against the rate of its principal, and checks its grants.
pub(crate) async fn caller(
    state: &HttpState,
    parts: &Parts,
    is_write: bool,
    check: impl Fn(&Caller) -> Result<(), Problem>,
) -> Result<Arc<Caller>, Problem> {
    let caller = match certified(state, parts) {
        Some(caller) => state.confirm(&caller).map(|()| caller)?,
        None => state.authenticate(&parts.headers).await?,
    };
    // Only authenticated requests count. Otherwise anybody could use up the rate of a principal.
    state.rates().admit(&caller, state.host().clock.now())?;
    state.admit(caller, is_write, check).await
}

/// The media type that the client prefers among those of the endpoint.
fn media_type(endpoint: &Endpoint, headers: &HeaderMap) -> Result<&'static str, Problem> {
    match endpoint.answers.iter().flat_map(|answer| answer.content).next() {
        None => Ok(""),
        Some(default) if !headers.contains_key(header::ACCEPT) => Ok(default.media_type),
        Some(_) => accept::choose(headers, &endpoint.media_types()),
    }
}

/// Fails if the grants of the key do not allow the request.
fn authorize(access: Access, caller: &Caller, params: &Params) -> Result<(), Problem> {
    match access {
        Access::Open | Access::Anyone => Ok(()),
        Access::Backups if caller.may_take_backups() => Ok(()),
        Access::Backups => caller.require(Role::Admin, None),
        Access::Namespace(role) => match namespace_of(params) {
            Ok(namespace) => caller.require(role, Some(&namespace)),
            // The handler reports what is wrong with the namespace.
            Err(_) => caller.require_somewhere(role),
        },
        Access::AboveNamespace(role) => match namespace_of(params) {
            Ok(namespace) => caller.require(role, namespace.parent().as_ref()),
            Err(_) => caller.require_somewhere(role),
        },
        Access::Somewhere(role) => caller.require_somewhere(role),
        Access::ReaderOrTicket | Access::ReaderUnlessOpened => caller.require_somewhere(Role::Reader),
        Access::Everything(role) => caller.require(role, None),
    }
}

fn namespace_of(params: &Params) -> Result<Namespace, InvalidName> {
    let path = param(params, "namespace").expect("a route for who has a role on a namespace has one in its path");
    Namespace::parse(path)
}

/// The API key that the client certificate represents, if the request has no credentials of its own.
fn certified(state: &HttpState, parts: &Parts) -> Option<Arc<Caller>> {
    let names = parts.extensions.get()?;
    // Browsers send the certificate with every request, including those made by pages of other sites.
    let is_from_page = parts.headers.contains_key(header::ORIGIN) || parts.headers.contains_key("sec-fetch-site");
    let is_own = parts.headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin" || site == "none");
    if auth::has_credentials(&parts.headers) || (is_from_page && !is_own) {
        return None;
    }
    let until = parts.extensions.get().map(|CertificateExpiry(time)| *time);
    state.keys().of_certificate(names).map(|caller| Arc::new(Caller { until, ..Caller::clone(&caller) }))
}

/// Refuses conditions and idempotency keys that the endpoint does not support, because the client relies on them.
fn refuse_what_has_no_meaning(endpoint: &Endpoint, headers: &HeaderMap) -> Result<(), Problem> {
    let is_read = endpoint.effect == Effect::Read;
    // A read without an ETag may ignore If-None-Match, because no ETag of the client can match.
    let conditional =
        headers.contains_key(header::IF_MATCH) || (!is_read && headers.contains_key(header::IF_NONE_MATCH));
    if conditional && !endpoint.has_etag {
        // Such a write is a transaction, or a step of a change request.
        let instead = match endpoint.effect {
            Effect::Write => "say in `compare` what must be so",
            _ => "leave out If-Match and If-None-Match",
        };
        return Err(Problem::invalid(format!("this resource has no ETag: {instead}")));
    }
    if endpoint.effect == Effect::Administer && headers.contains_key(IDEMPOTENCY_KEY) {
        return Err(Problem::invalid(
            "cluster changes do not support an Idempotency-Key: omit it. A change that is already in effect is not \
             repeated",
        ));
    }
    Ok(())
}
