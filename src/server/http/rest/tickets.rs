//! Tickets for watches in browsers. An `EventSource` cannot send an API key in a header, and a key in the URL would
//! appear in the logs of proxies.

use std::sync::Arc;

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use confman_core::base::WallTime;
use confman_core::model::Role;
use confman_core::wire::{Slug, WatchTicket};
use confman_service::features::{Caller, Credentials, Proof};
use confman_service::oidc::Session;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::request::auth::{self, Authorize};
use crate::http::request::body;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "createWatchTicket",
    summary: "Create a ticket for one watch",
    description: "For browsers, whose `EventSource` cannot send a key: pass it as `ticket` in the query of one `GET \
                  /api/v1/watch` that begins within 30 seconds. It has the rights of the key that created it.",
    answers: &[answer(200, "The ticket.", &[json::<WatchTicket>()])],
    discloses: true,
    ..local("POST", "/api/v1/watch/ticket", Access::Somewhere(Role::Reader), |s, c| Box::pin(post(s, c)))
}];

pub(crate) async fn post(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "what a ticket may do is what its key may").await?;
    let ticket = state.services().tickets.give_ticket(holder(call.caller())).ok_or_else(|| {
        let detail = "this node has issued too many tickets within 30 seconds: try again, or use another node";
        Problem::new(Slug::Overloaded, detail).retry_later()
    })?;
    Ok(shape::json(StatusCode::OK, None, &WatchTicket { ticket }))
}

/// The ticket of a request that has no API key.
pub(crate) fn given<'a>(headers: &HeaderMap, query: Option<&'a str>) -> Option<&'a str> {
    if auth::has_credentials(headers) {
        return None;
    }
    query?.split('&').find_map(|pair| pair.strip_prefix("ticket="))
}

/// Whom a ticket stands for: 32 bytes are the hash of an API key, by which all nodes know it. The expiry of a client
/// certificate follows it. Other nodes do not know a token, so its session comes with 32 zeros before it, and its person after it.
fn holder(caller: &Caller) -> Bytes {
    match &caller.proof {
        Proof::KeyInFile { sha256, .. } | Proof::KeyInCluster { sha256, .. } => {
            sha256.iter().copied().chain(caller.until.into_iter().flat_map(|until| until.0.to_be_bytes())).collect()
        }
        Proof::Token(session) => {
            let encoded = postcard::to_vec(&([0_u8; 32], session, session.person())).expect("a session can be encoded");
            encoded.into()
        }
    }
}

fn decode_session(bytes: &[u8]) -> Option<Session> {
    let (mut session, person): (Session, _) = postcard::from_bytes(bytes).ok()?;
    session.set_person(person);
    Some(session)
}

/// Redeems a ticket, and returns whom it stands for.
pub(crate) async fn take(state: &HttpState, ticket: &str) -> Result<Arc<Caller>, Problem> {
    let holder = state.services().tickets.take_ticket(ticket).await.unwrap_or_default();
    let key = match holder.split_first_chunk::<32>() {
        Some((sha256, [])) => state.find_cluster_key(sha256).await?,
        Some((sha256, until)) if *sha256 != [0; 32] => {
            let until = Some(WallTime(until.try_into().map_or(0, u64::from_be_bytes)));
            state.find_key(sha256).map(|caller| Arc::new(Caller { until, ..Caller::clone(&caller) }))
        }
        Some((_, session)) => decode_session(session).map(|session| state.caller_of_token(session)),
        None => None,
    };
    let caller = key.ok_or_else(|| {
        auth::challenged(
            "the ticket is not good: it was used, is older than 30 seconds, or the node that gave it does not answer",
        )
        .rest_advice(". POST /api/v1/watch/ticket gives a new one")
    })?;
    state.confirm(&caller)?;
    state.admit(caller, false, |caller| caller.require_somewhere(Role::Reader)).await
}
