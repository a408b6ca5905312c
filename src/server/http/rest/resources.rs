//! The handlers that all kinds of resources share: get, list, set and delete.

use axum::http::{StatusCode, header};
use axum::response::Response;
use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::base::{GroupId, LogId};
use confman_core::model::{Applied, Grants, Namespace, Op, Outcome, Record, Resource};
use confman_core::wire::{ResourceList, Slug};
use confman_service::features::ResourceFilter;
use confman_service::replica::Keys;
use confman_service::routing::Found;
use serde::Serialize;
use serde_json::value::to_raw_value;

use crate::http::HttpState;
use crate::http::request::admit::Call;
use crate::http::request::session;
use crate::http::request::write::write;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// How the API shows a kind of resource.
pub(crate) trait Served: Resource {
    type Wire: Serialize + Send + 'static;

    /// The name in the path.
    fn name(call: &Call) -> Result<String, Problem>;

    fn show(state: &HttpState, keys: &Keys, rights: &Grants, found: Found) -> Option<Self::Wire>;
}

/// A resource that the request may read, and the version in which it was found.
pub(crate) async fn find<R: Served>(state: &HttpState, call: &mut Call) -> Result<(Option<LogId>, Found), Problem> {
    let name = R::name(call)?;
    let (versions, mut page) = call.reader(state).resource::<R>(&name).await?;
    let version = versions.iter().next();
    Ok((version, page.found.pop().ok_or_else(|| absent::<R>(version))?))
}

/// Like [`find`], of a kind that is shown as it is stored.
pub(crate) async fn record<R: Served>(state: &HttpState, call: &mut Call) -> Result<(Option<LogId>, Record), Problem> {
    match find::<R>(state, call).await? {
        (version, Found::Record(record)) => Ok((version, record)),
        (version, Found::Change(..)) => Err(absent::<R>(version)),
    }
}

pub(crate) async fn get<R: Served>(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, found) = find::<R>(&state, &mut call).await?;
    let revision = match &found {
        Found::Record(record) => record.revision,
        Found::Change(_, change) => change.revision,
    };
    let keys = state.main().vault().current_keys().await?;
    Ok(tagged(
        respond(&state, StatusCode::OK, version, R::show(&state, &keys, &call.caller().rights, found)).await,
        revision,
    ))
}

/// Adds the ETag, for the `If-Match` of a write. A read ignores conditions: a resource also shows other rows.
pub(crate) fn tagged(mut response: Response, revision: LogId) -> Response {
    response.headers_mut().insert(header::ETAG, shape::etag(revision));
    response
}

pub(crate) async fn list<R: Served>(state: HttpState, call: Call) -> Result<Response, Problem> {
    page::<R>(state, call, ResourceFilter::default()).await
}

/// A page of a list. Its cursor is the last name, in hexadecimal.
pub(crate) async fn page<R: Served>(state: HttpState, call: Call, only: ResourceFilter) -> Result<Response, Problem> {
    let asked = call.query.page()?;
    let name = |cursor| {
        String::from_utf8(hex::decode(cursor).ok()?).ok().filter(|it| Namespace::parse(&it.replace('@', "-")).is_ok())
    };
    let invalid = || Problem::new(Slug::InvalidCursor, "the cursor belongs to another query: start again without it");
    let after = asked.cursor.map(|cursor| name(cursor).ok_or_else(invalid)).transpose()?;
    let (versions, page) = call.reader(&state).resources::<R>(only, after, asked.limit).await?;
    let keys = state.main().vault().current_keys().await?;
    let revision = (!versions.is_empty()).then(|| versions.to_string());
    let pagination = shape::pagination(asked.limit, page.next.map(hex::encode));
    let node = state.clone();
    let rights = call.caller().rights.clone();
    let encode = move || {
        // One at a time: as a tree, a schema can need a hundred times its size.
        let shown = page.found.into_iter().filter_map(|found| R::show(&node, &keys, &rights, found));
        let items = shown.map(|item| to_raw_value(&item).expect("plain data with string keys")).collect();
        shape::to_json(&ResourceList { items, revision, pagination })
    };
    let json = state.host().compute(VALUE_BYTES_MAX, encode).await;
    Ok(session::showing(shape::json_bytes(StatusCode::OK, versions.get(GroupId::MAIN), json), versions))
}

/// A resource can have megabytes, so another thread writes the JSON.
pub(crate) async fn respond(
    state: &HttpState,
    status: StatusCode,
    version: Option<LogId>,
    body: impl Serialize + Send + 'static,
) -> Response {
    shape::json_bytes(status, version, state.host().compute(VALUE_BYTES_MAX, move || shape::to_json(&body)).await)
}

/// The status of the response to a set, and what was stored.
pub(crate) fn was_set<R: Served>(applied: Applied) -> Result<(StatusCode, Record), Problem> {
    match applied.outcome {
        Outcome::ResourceSet { record, created } => {
            Ok((if created { StatusCode::CREATED } else { StatusCode::OK }, *record))
        }
        Outcome::ResourceExists => {
            let detail = format!("nothing was written: a {} that you may not change has this name", R::KIND.noun);
            Err(Problem::new(Slug::Forbidden, detail))
        }
        _ => Err(Problem::internal("the set of a resource had an outcome of another operation")),
    }
}

pub(crate) async fn delete<R: Served>(state: HttpState, call: Call) -> Result<Response, Problem> {
    let op = Op::delete_resource::<R>(&R::name(&call)?);
    let applied = write(&state, &call.headers, call.context, call.caller, call.query.hop()?, op).await?;
    match applied.outcome {
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => Err(absent::<R>(Some(applied.revision))),
        _ => Err(Problem::internal("the deletion of a resource had an outcome of another operation")),
    }
}

/// The same for a resource that the request may not read.
pub(crate) fn absent<R: Resource>(version: Option<LogId>) -> Problem {
    Problem::new(Slug::NotFound, format!("no such {} that you may read", R::KIND.noun)).version(version)
}
