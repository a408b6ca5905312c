//! Namespaces: list, get, set, delete.

use axum::http::{StatusCode, header};
use axum::response::Response;

use super::admit::Call;
use super::endpoint::{Access, Endpoint, answer, in_query, json, reads, writes};
use super::openapi::forms;
use super::problem::Problem;
use super::query::{CURSOR, LIMIT};
use super::write::write;
use super::{HttpState, body, conditional, session, shape};
use crate::base::limits::{DESCRIPTION_BYTES_MAX, OWNER_BYTES_MAX};
use crate::base::{GroupId, LogId};
use crate::model::{Op, Outcome, Role};
use crate::wire::{Namespace, NamespaceList, SetNamespaceRequest, Slug};

const NAMESPACE: &str = "/api/v1/namespaces/{namespace}";

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listNamespaces",
        summary: "List the namespaces",
        description: "Those that the key may read, in byte order. All pages of one cursor show the same revision, on any node.",
        parameters: &[in_query("prefix", forms::text, "Only namespaces that begin with this."), LIMIT, CURSOR],
        has_etag: true,
        answers: &[answer(200, "A page.", &[json::<NamespaceList>()])],
        problems: &[Slug::InvalidCursor, Slug::CursorExpired],
        spans_groups: true,
        ..reads("/api/v1/namespaces", Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "getNamespace",
        summary: "Get a namespace",
        description: "Its description and owner, as this node has them unless `consistency` asks for more.",
        has_etag: true,
        answers: &[answer(200, "The namespace.", &[json::<Namespace>()])],
        problems: &[Slug::NotFound],
        ..reads(NAMESPACE, Access::Namespace(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setNamespace",
        summary: "Create a namespace, or set its description and owner",
        description: "Entries do not change.",
        has_etag: true,
        body: &[json::<SetNamespaceRequest>()],
        answers: &[
            answer(200, "The namespace existed, and was set.", &[json::<Namespace>()]),
            answer(201, "The namespace did not exist, and was created.", &[json::<Namespace>()]),
        ],
        ..writes("PUT", NAMESPACE, Access::Namespace(Role::Writer), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteNamespace",
        summary: "Delete an empty namespace",
        description: "Refused while the namespace has entries.",
        has_etag: true,
        answers: &[answer(204, "The namespace was deleted.", &[])],
        problems: &[Slug::NotFound, Slug::NamespaceNotEmpty],
        ..writes("DELETE", NAMESPACE, Access::Namespace(Role::Writer), |s, c| Box::pin(delete(s, c)))
    },
];

pub(super) async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (page, grants) = (call.query.page()?, call.caller().grants.clone());
    let prefix = call.query.get("prefix").unwrap_or_default();
    let (revisions, found, next_cursor) = state.groups().namespaces(prefix, grants, page, &call.wanted).await?;
    let (items, pagination) =
        (found.into_iter().map(shape::namespace).collect(), shape::pagination(page.limit, next_cursor));
    let list = NamespaceList { items, revision: Some(revisions.to_string()), pagination };
    let (changed, shown) = (state.groups().namespaces_changed(&revisions).await?, revisions.get(GroupId::MAIN));
    let version = changed.value.and(page.cursor).and(changed.applied).or(shown);
    let etag = match changed.value {
        Some(changed) => shape::filtered_list_etag(Some(changed), &call.caller().grants),
        None => shape::content_etag(&(&list.items, list.pagination.has_more)),
    };
    let response = conditional::read(&call.headers, etag, version, || shape::json(StatusCode::OK, version, &list))?;
    Ok(session::showing(response, revisions))
}

pub(super) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let answer = state.api().namespace(&call.namespace()?).await?;
    let namespace = answer.value.ok_or_else(|| absent(answer.applied))?;
    conditional::read(&call.headers, shape::etag(namespace.revision), answer.applied, || {
        shape::json(StatusCode::OK, answer.applied, &shape::namespace(namespace))
    })
}

pub(super) async fn put(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, hop) = (call.namespace()?, call.query.hop()?);
    let example = r#"{"description":"...","owner":"team@example.org"}"#;
    let set: SetNamespaceRequest = body::json(state.host(), &call.headers, call.body, example).await?;
    let SetNamespaceRequest { description, owner } = set;
    must_fit("a description", &description, DESCRIPTION_BYTES_MAX)?;
    must_fit("an owner", &owner, OWNER_BYTES_MAX)?;
    if owner.is_empty() {
        return Err(Problem::invalid("a namespace requires an owner"));
    }
    let op = Op::SetNamespace { namespace, description, owner };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    let Outcome::NamespaceSet { namespace, created } = applied.outcome else {
        return Err(Problem::internal("the set of a namespace had an outcome of another operation"));
    };
    let status = if created { StatusCode::CREATED } else { StatusCode::OK };
    let etag = shape::etag(namespace.revision);
    let mut response = shape::json(status, Some(applied.revision), &shape::namespace(namespace));
    response.headers_mut().insert(header::ETAG, etag);
    Ok(response)
}

pub(super) async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, hop) = (call.namespace()?, call.query.hop()?);
    let op = Op::DeleteNamespace { namespace: namespace.clone() };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    match applied.outcome {
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => Err(absent(Some(applied.revision))),
        Outcome::NamespaceNotEmpty => {
            let list = format!("/api/v1/config/{}", namespace.as_str().replace('/', "%2F"));
            let detail =
                format!("the namespace is not empty, nothing was deleted: delete its entries first (GET {list})");
            Err(Problem::new(Slug::NamespaceNotEmpty, detail).version(Some(applied.revision)))
        }
        _ => Err(Problem::internal("the delete of a namespace had an outcome of another operation")),
    }
}

fn must_fit(what: &str, text: &str, bytes_max: usize) -> Result<(), Problem> {
    if text.len() <= bytes_max {
        return Ok(());
    }
    let detail = format!("{what} is at most {bytes_max} bytes, this one has {}", text.len());
    Err(Problem::new(Slug::PayloadTooLarge, detail))
}

fn absent(version: Option<LogId>) -> Problem {
    Problem::new(
        Slug::NotFound,
        "the namespace does not exist: create it with PUT, or by setting an entry in it. GET /api/v1/namespaces lists \
         all namespaces",
    )
    .version(version)
}
