//! What is wrong now, and what has changed.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::model::{Namespace, Role};
use confman_core::wire::{RecentList, Slug};
use confman_service::features::{RecentFilter, RecentPage};

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::session;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const NAMESPACE: Parameter = in_query(
    "namespace",
    || forms::reference("NamespacePath"),
    "Only this namespace, those below it, and what they inherit. The key must be allowed to read one of them.",
);
const SINCE: Parameter = in_query("since", || forms::reference("Time"), "Only revisions at or after this time.");

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "listRecent",
    summary: "List current problems and recent revisions",
    description: "The revisions that have changed entries, namespaces, policies or quotas that the key may read, or what \
                  those namespaces inherit. Newest first, and without the values of secrets. The first page also has \
                  failing instances, aborted rollouts and failed timers. A group or node that does not respond is named \
                  in `missing`.",
    parameters: &[NAMESPACE, SINCE, LIMIT, CURSOR],
    answers: &[answer(200, "A page.", &[json::<RecentList>()])],
    problems: &[Slug::InvalidCursor],
    spans_groups: true,
    ..reads("/api/v1/recent", Access::Somewhere(Role::Reader), |s, c| Box::pin(recent(s, c)))
}];

async fn recent(state: HttpState, call: Call) -> Result<Response, Problem> {
    let page = call.query.page()?;
    let namespace = call.query.get(NAMESPACE.name).map(Namespace::parse).transpose();
    let namespace = namespace.map_err(|error| Problem::invalid(error.to_string()))?;
    let filter = RecentFilter { namespace, since: call.query.time(SINCE.name)? };
    let RecentPage { revisions, list } = call.reader(&state).recent(&filter, page).await?;
    Ok(session::showing(shape::json(StatusCode::OK, revisions.get(GroupId::MAIN), &list), revisions))
}
