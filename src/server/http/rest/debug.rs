//! What a node tells for a bug report.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::model::Role;
use confman_core::wire::debug::DebugReport;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "getDebugReport",
    summary: "Read the settings, events and warnings of this node",
    description: "For a bug report: `confman debug` collects this from all nodes. It needs no leader, and asks no other \
                  node.",
    answers: &[answer(200, "The report of this node.", &[json::<DebugReport>()])],
    ..local("GET", "/api/v1/debug", Access::Everything(Role::Admin), |s, _| Box::pin(get(s)))
}];

async fn get(state: HttpState) -> Result<Response, Problem> {
    let report = state.journal().debug_report(state.groups()).await;
    Ok(shape::json(StatusCode::OK, None, &report))
}
