//! Reads of a namespace on a node that has no replica of its group. That node checks the API key, and sends the request
//! to a replica over the connection between nodes.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use confman_core::base::{GroupId, RequestId};
use confman_core::wire;
use confman_service::replica::{ApiHandle, ReadError};
use confman_service::routing::Audience;
use serde::{Deserialize, Serialize};
use tower::Service;

use super::admit::Call;
use super::consistency::{X_CONFMAN_CONSISTENCY, X_CONFMAN_MIN_VERSION};
use super::session::X_CONFMAN_SESSION;
use crate::http::response::answer::{Context, complete, discloses, make_canonical};
use crate::http::response::problem::Problem;
use crate::http::{HttpState, RestApi};

/// The headers that the handlers of reads use.
const PASSED: [HeaderName; 6] = [
    header::ACCEPT,
    header::IF_MATCH,
    header::IF_NONE_MATCH,
    X_CONFMAN_CONSISTENCY,
    X_CONFMAN_MIN_VERSION,
    X_CONFMAN_SESSION,
];

/// An extension of a relayed request: the replica to read from. Clients cannot set extensions.
#[derive(Clone)]
pub(crate) struct Relayed(pub ApiHandle, pub Audience);

/// Marks a response whose body is encrypted, because it contains secrets.
const SEALED: HeaderName = HeaderName::from_static("x-confman-sealed");

/// These types are sent between nodes, so the order of their fields is fixed. An [`Audience`] follows a request.
#[derive(Serialize, Deserialize)]
struct RelayedRequest {
    uri: String,
    request_id: RequestId,
    headers: Headers,
}

#[derive(Serialize, Deserialize)]
struct RelayedResponse {
    status: u16,
    headers: Headers,
    body: Bytes,
}

#[derive(Serialize, Deserialize)]
struct Headers(Vec<(String, Bytes)>);

impl Headers {
    fn of(headers: &HeaderMap, is_wanted: impl Fn(&HeaderName) -> bool) -> Headers {
        let wanted = headers.iter().filter(|(name, _)| is_wanted(name));
        Headers(wanted.map(|(name, value)| (name.to_string(), Bytes::copy_from_slice(value.as_bytes()))).collect())
    }

    fn parse(self) -> HeaderMap {
        self.0
            .into_iter()
            .filter_map(|(name, value)| Some((name.parse().ok()?, HeaderValue::from_maybe_shared(value).ok()?)))
            .collect()
    }
}

/// The response of a replica to a read.
pub(crate) async fn send(state: &HttpState, group: GroupId, call: Call) -> Result<Response, Problem> {
    let (uri, request_id) = (call.context.uri.to_string(), call.context.request_id.clone());
    let request = RelayedRequest { uri, request_id, headers: Headers::of(&call.headers, |name| PASSED.contains(name)) };
    let reader = call.reader(state);
    let audience = reader.relayed_audience().await?;
    let request = encode(&(request, audience));
    let response = state.services().relays.relay(group, request, call.wanted.timeout).await;
    reader.confirm_after_read()?;
    let invalid = || Problem::internal("another node has sent an invalid response to a relayed read");
    let RelayedResponse { status, headers, mut body } = postcard::from_bytes(&response?).map_err(|_| invalid())?;
    let mut headers = headers.parse();
    if discloses(&headers) || headers.contains_key(SEALED) {
        call.context.disclosed.mark();
    }
    if headers.remove(SEALED).is_some() {
        body = state
            .services()
            .secrets
            .open_response(String::from_utf8(body.into()).map_err(|_| invalid())?)
            .await?
            .into();
    }
    let mut response = if headers.get(header::CONTENT_TYPE).is_some_and(|it| it == wire::PROBLEM_CONTENT_TYPE) {
        let told: wire::Problem = serde_json::from_slice(&body).map_err(|_| invalid())?;
        let mut problem = Problem::new(told.slug().ok_or_else(invalid)?, told.detail);
        problem.members = told.members;
        problem.into_response()
    } else {
        Response::new(Body::from(body))
    };
    *response.status_mut() = StatusCode::from_u16(status).map_err(|_| invalid())?;
    *response.headers_mut() = headers;
    Ok(response)
}

/// Executes a relayed read. A `HEAD` arrives as a `GET`, and the other node omits the body.
pub(crate) async fn serve(mut rest: RestApi, replica: ApiHandle, request: Bytes) -> Result<Bytes, ReadError> {
    let (RelayedRequest { uri, request_id, headers }, audience): (_, Audience) =
        postcard::from_bytes(&request).map_err(failed)?;
    let mut request = Request::get(uri).body(Body::empty()).map_err(failed)?;
    let context = Arc::new(Context::new(request_id, request.uri().clone(), None));
    make_canonical(request.uri_mut()).map_err(failed)?;
    *request.headers_mut() = headers.parse();
    request.extensions_mut().insert(context.clone());
    request.extensions_mut().insert(Relayed(replica, audience.clone()));
    let Ok(mut response) = rest.endpoints.call(request).await;
    if let Some(reason) = complete(&mut response, &context, &Method::GET).and_then(|refusal| refusal.reason) {
        return Err(failed(format!("on node {}: {reason}", rest.state.api().identity().node)));
    }
    let (mut parts, body) = response.into_parts();
    // Pages and files have limits of their own. One ends early if its history is removed in the meantime.
    let mut body = axum::body::to_bytes(body, usize::MAX).await.map_err(|_| ReadError::Overloaded)?;
    if audience.has_seen_secrets() {
        body =
            rest.state.services().secrets.seal_response(String::from_utf8(body.into()).map_err(failed)?).await?.into();
        parts.headers.insert(SEALED, HeaderValue::from_static("1"));
    }
    Ok(encode(&RelayedResponse { status: parts.status.as_u16(), headers: Headers::of(&parts.headers, |_| true), body }))
}

fn encode(message: &impl Serialize) -> Bytes {
    postcard::to_vec(message).expect("plain data into memory always encodes").into()
}

fn failed(reason: impl ToString) -> ReadError {
    ReadError::Failed(reason.to_string())
}

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;

    use super::*;

    #[test]
    fn bytes() {
        Pins::verify("relay", |pins| {
            pins.check::<RelayedRequest>("RelayedRequest");
            pins.check::<Audience>("Audience");
            pins.check::<RelayedResponse>("RelayedResponse");
        });
    }
}
