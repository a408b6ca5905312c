//! Searches keys and values.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::model::Role;
use confman_core::wire::{SearchItem, SearchList, Slug};
use confman_service::replica::Match;
use serde_json::json;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::session;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

limits! {
    TEXT_CHARS_MAX: usize = 256;
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "search",
    summary: "Search keys and values",
    description: "Finds a text in the current entries of all namespaces that the key may read, ignoring case. The values \
                  of secrets are not searched. A page reads a limited number of entries, so it can be empty although \
                  more follow.",
    parameters: &[
        Parameter {
            required: true,
            ..in_query(
                "q",
                || json!({ "type": "string", "minLength": 1, "maxLength": TEXT_CHARS_MAX.get(), "examples": ["db.example"] }),
                "The text. No character has a special meaning.",
            )
        },
        LIMIT,
        CURSOR,
    ],
    answers: &[answer(200, "A page.", &[json::<SearchList>()])],
    problems: &[Slug::InvalidCursor],
    spans_groups: true,
    ..reads("/api/v1/search", Access::Somewhere(Role::Reader), |s, c| Box::pin(search(s, c)))
}];

async fn search(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (page, max) = (call.query.page()?, TEXT_CHARS_MAX.get());
    let text = call.query.get("q").filter(|text| (1..=max).contains(&text.chars().count()));
    let text = text.ok_or_else(|| {
        Problem::invalid(format!("q is the text to find, of 1 to {max} characters")).member("invalidParameter", "q")
    })?;
    let (revisions, matches, next_cursor) = call.reader(&state).search(text, page).await?;
    let item = |Match { namespace, key, excerpt, is_secret }| SearchItem {
        namespace: namespace.to_string(),
        place: if excerpt.is_some() { "value" } else { "key" }.to_owned(),
        matching: excerpt.unwrap_or_else(|| key.to_string()),
        key: key.to_string(),
        secret: is_secret.then_some(true),
    };
    let (items, version) = (matches.into_iter().map(item).collect(), revisions.get(GroupId::MAIN));
    let pagination = shape::pagination(page.limit, next_cursor);
    let list = SearchList { items, revision: version.map(|_| revisions.to_string()), pagination };
    Ok(session::showing(shape::json(StatusCode::OK, version, &list), revisions))
}
