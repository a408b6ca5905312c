//! Namespaces: list, get, set, delete.

use axum::http::{StatusCode, header};
use axum::response::Response;
use confman_core::base::limits::{DESCRIPTION_BYTES_MAX, OWNER_BYTES_MAX};
use confman_core::base::{GroupId, LogId};
use confman_core::model::{self, Denial, Op, Outcome, PARENTS_MAX, Role, Settings};
use confman_core::wire::{Namespace, NamespaceList, NamespaceSettings, Slug};
use confman_service::features::{Caller, Reader};
use confman_service::replica::PageRequest;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads, writes};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::{DRY_RUN, OVERRIDE, ROLLOUT, SERIES, write, write_checked};
use crate::http::request::{body, conditional, session};
use crate::http::response::problem::Problem;
use crate::http::response::{denial, shape};

const NAMESPACE: &str = "/api/v1/namespaces/{namespace}";

const RELATED: Parameter = in_query(
    "related",
    forms::text,
    "Namespaces, separated by commas. The list may omit all but these, their descendants, and the ancestors of both.",
);

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listNamespaces",
        summary: "List the namespaces",
        description: "Those that the key may read, in byte order. All pages of one cursor show the same revision, on any node.",
        parameters: &[in_query("prefix", forms::text, "Only namespaces that begin with this."), RELATED, LIMIT, CURSOR],
        has_etag: true,
        answers: &[answer(200, "A page.", &[json::<NamespaceList>()])],
        problems: &[Slug::InvalidCursor, Slug::CursorExpired],
        spans_groups: true,
        ..reads("/api/v1/namespaces", Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "getNamespace",
        summary: "Get a namespace",
        description: "Its description, owner and parents, as this node has them unless `consistency` asks for more.",
        has_etag: true,
        answers: &[answer(200, "The namespace.", &[json::<Namespace>()])],
        problems: &[Slug::NotFound],
        ..reads(NAMESPACE, Access::Namespace(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setNamespace",
        summary: "Create a namespace, or set its description, owner and parents",
        description: "Entries do not change. Changing the parents requires admin on the namespace, reader on all new \
                      ancestors, and `override` where a policy wants approvals.",
        parameters: &[DRY_RUN, OVERRIDE, ROLLOUT, SERIES],
        problems: &[Slug::InheritanceConflict, Slug::ChangeRequired, Slug::SchemaViolation, Slug::DifferentGroups],
        has_etag: true,
        body: &[json::<NamespaceSettings>()],
        answers: &[
            answer(200, "The namespace existed, and was set.", &[json::<Namespace>()]),
            answer(201, "The namespace did not exist, and was created.", &[json::<Namespace>()]),
        ],
        ..writes("PUT", NAMESPACE, Access::Namespace(Role::Writer), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteNamespace",
        summary: "Delete an empty namespace",
        description: "Refused while the namespace has entries, or is a parent. With parents, it requires admin, and \
                      `override` where a policy wants approvals.",
        parameters: &[OVERRIDE],
        has_etag: true,
        answers: &[answer(204, "The namespace was deleted.", &[])],
        problems: &[Slug::NotFound, Slug::NamespaceNotEmpty, Slug::InheritanceConflict, Slug::ChangeRequired],
        ..writes("DELETE", NAMESPACE, Access::Namespace(Role::Writer), |s, c| Box::pin(delete(s, c)))
    },
];

pub(crate) async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (page, prefix) = (call.query.page()?, call.query.get("prefix").unwrap_or_default());
    // An invalid name is that of no namespace.
    let related = call.query.get("related").unwrap_or_default().split(',');
    let related = related.filter_map(|name| model::Namespace::parse(name).ok()).collect();
    let (revisions, items, next_cursor) = call.reader(&state).related_namespaces(prefix, related, page).await?;
    let pagination = shape::pagination(page.limit, next_cursor);
    let list = NamespaceList { items, revision: Some(revisions.to_string()), pagination };
    let (changed, shown) = (state.services().lists.namespaces_changed(&revisions).await?, revisions.get(GroupId::MAIN));
    let version = changed.value.and(page.cursor).and(changed.applied).or(shown);
    let etag = match changed.value {
        Some(changed) => shape::filtered_list_etag(Some(changed), &call.caller().grants),
        // After a 304, a client follows its old cursor, and gets the later pages of that state.
        None if list.pagination.has_more => shape::content_etag(&(&list.items, &list.revision)),
        None => shape::content_etag(&(&list.items, list.pagination.has_more)),
    };
    let response = conditional::read(&call.headers, etag, version, || shape::json(StatusCode::OK, version, &list))?;
    Ok(session::showing(response, revisions))
}

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let path = call.namespace()?;
    let answer = call.reader(&state).namespace(&path).await?;
    let namespace = answer.value.ok_or_else(|| absent(answer.applied))?;
    conditional::read(&call.headers, shape::etag(namespace.revision), answer.applied, || {
        shape::json(StatusCode::OK, answer.applied, &Namespace::from(namespace))
    })
}

pub(crate) async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (namespace, hop) = (call.namespace()?, call.query.hop()?);
    let example = r#"{"description":"...","owner":"team@example.org"}"#;
    let body = std::mem::take(&mut call.body);
    let NamespaceSettings { description, owner, parents } =
        body::json(state.host(), &call.headers, body, example).await?;
    must_fit("a description", description.as_deref().unwrap_or_default(), DESCRIPTION_BYTES_MAX)?;
    check_owner(&call.reader(&state), call.caller(), &namespace, owner.as_deref().unwrap_or_default()).await?;
    if owner.as_ref().is_some_and(String::is_empty) {
        return Err(Problem::invalid("a namespace requires an owner"));
    }
    let op = match (description, owner, parents) {
        (Some(description), Some(owner), None) => Op::SetNamespace { namespace, description, owner },
        (description, _, None) => {
            let missing = if description.is_none() { "description" } else { "owner" };
            return Err(body::invalid(&format!("missing field `{missing}`"), example));
        }
        (description, owner, Some(parents)) => {
            let parents = Some(parsed_parents(call.caller(), parents)?);
            Op::Settings(Box::new(Settings { namespace, description, owner, parents }))
        }
    };
    let applied = match &op {
        // Apply refuses new parents of anybody else.
        Op::Settings(new) if call.caller().grants.allow(Role::Admin, &new.namespace) => {
            let (reader, client) = (call.reader(&state), (&*call.headers, &*call.context, call.caller(), hop));
            write_checked(&state, client, (&new.namespace, op.clone()), || check_inherited(&reader, new)).await
        }
        _ => write(&state, &call.headers, call.context, call.caller, hop, op).await,
    };
    let applied = applied.map_err(|mut problem| {
        if problem.slug == Slug::DifferentGroups {
            problem.detail = "nothing was written: a namespace and its ancestors must be in one group".to_owned();
        }
        problem
    })?;
    let Outcome::NamespaceSet { namespace, created } = applied.outcome else {
        return Err(Problem::internal("the set of a namespace had an outcome of another operation"));
    };
    let status = if created { StatusCode::CREATED } else { StatusCode::OK };
    let etag = shape::etag(namespace.revision);
    let mut response = shape::json(status, Some(applied.revision), &Namespace::from(namespace));
    response.headers_mut().insert(header::ETAG, etag);
    Ok(response)
}

fn parsed_parents(caller: &Caller, names: Vec<String>) -> Result<Vec<model::Namespace>, Problem> {
    if names.len() > PARENTS_MAX {
        return Err(denial::problem(
            Denial::Inheritance(format!("a namespace has at most {PARENTS_MAX} parents")),
            caller,
        ));
    }
    let mut parents = Vec::new();
    for name in names {
        let parent = model::Namespace::parse(&name).map_err(|error| Problem::invalid(format!("parents: {error}")))?;
        if parents.contains(&parent) {
            return Err(Problem::invalid(format!("parents has {parent} twice: name it once")));
        }
        parents.push(parent);
    }
    Ok(parents)
}

/// Checks what a namespace would inherit against its schemas. Apply checks the rest.
async fn check_inherited(reader: &Reader<'_>, new: &Settings) -> Result<(), Problem> {
    let violations = reader.violations_of_parents(&new.namespace, new.parents.as_deref().unwrap_or_default()).await?;
    if !violations.is_empty() {
        return Err(denial::violations(violations, "Correct these entries of the new ancestors first"));
    }
    Ok(())
}

pub(crate) async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, hop) = (call.namespace()?, call.query.hop()?);
    let op = Op::DeleteNamespace { namespace: namespace.clone() };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    match applied.outcome {
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => Err(absent(Some(applied.revision))),
        Outcome::NamespaceNotEmpty => {
            let list = format!("/api/v1/config/{}", namespace.as_str().replace('/', "%2F"));
            let detail = "the namespace is not empty, nothing was deleted: delete its entries first";
            Err(Problem::new(Slug::NamespaceNotEmpty, detail)
                .rest_advice(&format!(" (GET {list})"))
                .version(Some(applied.revision)))
        }
        _ => Err(Problem::internal("the delete of a namespace had an outcome of another operation")),
    }
}

/// The principal of a token owns the namespaces that it creates, and can exceed the limit. Such an owner may stay.
async fn check_owner(
    reader: &Reader<'_>,
    caller: &Caller,
    namespace: &model::Namespace,
    owner: &str,
) -> Result<(), Problem> {
    if owner.len() <= OWNER_BYTES_MAX || owner == caller.principal {
        return Ok(());
    }
    let page = PageRequest { limit: 1, cursor: None };
    let (_, found, _) = reader.linearizable().await?.namespaces(namespace.as_str(), page).await?;
    if found.iter().any(|it| it.path == namespace.as_str() && it.owner == owner) {
        return Ok(());
    }
    must_fit("an owner", owner, OWNER_BYTES_MAX)
}

fn must_fit(what: &str, text: &str, bytes_max: usize) -> Result<(), Problem> {
    if text.len() <= bytes_max {
        return Ok(());
    }
    let detail = format!("{what} is at most {bytes_max} bytes, this one has {}", text.len());
    Err(Problem::new(Slug::PayloadTooLarge, detail))
}

fn absent(version: Option<LogId>) -> Problem {
    Problem::new(Slug::NotFound, "the namespace does not exist")
        .rest_advice(": create it with PUT, or by setting an entry in it. GET /api/v1/namespaces lists all namespaces")
        .version(version)
}
