//! The header `X-Confman-Stale-Ms`: old data says that it is old.

use axum::http::{HeaderName, HeaderValue};
use axum::response::Response;
use confman_core::wire::Slug;
use confman_service::replica::Age;

use super::problem::Problem;
use crate::http::endpoint::Header;

const X_CONFMAN_STALE_MS: HeaderName = HeaderName::from_static("x-confman-stale-ms");

pub(crate) const HEADER: Header = Header {
    name: "X-Confman-Stale-Ms",
    description: "Only if the data may be older than a few seconds: the milliseconds since the node was last sure to be \
                  current. Prefer another node.",
    example: "8250",
    required: false,
};

pub(crate) fn milliseconds(age: Age) -> HeaderValue {
    u64::try_from(age.time.as_millis()).unwrap_or(u64::MAX).into()
}

/// Adds the header to the result of a read from a stale state. An error like `not-found` is as old as that state.
pub(crate) fn mark(outcome: Result<Response, Problem>, age: Age) -> Result<Response, Problem> {
    match outcome {
        Ok(mut response) if age.is_stale() && !response.status().is_server_error() => {
            response.headers_mut().entry(X_CONFMAN_STALE_MS).or_insert(milliseconds(age));
            Ok(response)
        }
        Err(problem) if age.is_stale() && (400..500).contains(&problem.slug.status()) => {
            Err(problem.header(X_CONFMAN_STALE_MS, milliseconds(age)))
        }
        outcome => outcome,
    }
}

/// For requests that rely on new data.
pub(crate) fn stalled() -> Problem {
    let detail = "this node gets no changes from a leader, so its data may be stale: use another node";
    Problem::new(Slug::NoLeader, detail).rest_advice(". If this persists, see GET /api/v1/cluster").retry_later()
}
