//! The header `X-Confman-Session`. A cluster of one group never sends it.

use axum::http::{HeaderMap, HeaderName};
use axum::response::Response;
use confman_core::base::{LogId, SessionToken, VersionVector};

use crate::http::HttpState;
use crate::http::endpoint::{Header, Parameter, in_header};
use crate::http::openapi::forms;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(super) const X_CONFMAN_SESSION: HeaderName = HeaderName::from_static("x-confman-session");

pub(super) const PARAMETER: Parameter = in_header(
    "X-Confman-Session",
    forms::version,
    "The same header of the last response, in a cluster with several Raft groups. A read sees all that the session has \
     seen, and a write gets a later time.",
);

pub(crate) const HEADER: Header = Header {
    name: "X-Confman-Session",
    description: "With several Raft groups: the session of the request, with what this response adds.",
    example: "5:57,1099511627782:61@1767323045678",
    required: false,
};

/// An extension of a response that shows several groups.
#[derive(Clone)]
struct Shown(VersionVector);

/// The session of a request. Several headers are merged.
pub(crate) fn given(headers: &HeaderMap) -> Result<SessionToken, Problem> {
    let mut session = SessionToken::default();
    for value in headers.get_all(X_CONFMAN_SESSION) {
        let token = value.to_str().ok().and_then(|text| text.parse().ok());
        session.merge(
            &token.ok_or_else(|| Problem::invalid("invalid X-Confman-Session: send that of a response unchanged"))?,
        );
    }
    Ok(session)
}

/// Adds versions to the session of a response.
pub(crate) fn showing(mut response: Response, versions: VersionVector) -> Response {
    response.extensions_mut().insert(Shown(versions));
    response
}

/// Adds the header to a response that has a version.
pub(crate) fn add(state: &HttpState, mut session: SessionToken, mut response: Response) -> Response {
    let mut shown = response.extensions_mut().remove().map(|Shown(versions)| versions).unwrap_or_default();
    shown.extend(
        response.headers().get(shape::X_CONFMAN_VERSION).and_then(|value| value.to_str().ok()?.parse::<LogId>().ok()),
    );
    let Some(time) = shown.iter().map(|version| state.services().writes.time_of(version)).max() else {
        return response;
    };
    session.merge(&SessionToken { versions: shown, time });
    response.headers_mut().insert(X_CONFMAN_SESSION, session.to_string().try_into().expect("a session is ASCII"));
    response
}

/// Refuses a write whose session has a time that no node has reached.
pub(super) fn ahead(headers: &HeaderMap) -> Problem {
    let session = given(headers).unwrap_or_default();
    let detail = format!(
        "nothing was written: the time in X-Confman-Session, {}, is more than a minute ahead of this cluster. Begin a \
         new session without the header",
        session.time
    );
    Problem::invalid(detail).member("session", session.to_string())
}
