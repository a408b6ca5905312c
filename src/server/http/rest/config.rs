//! Entries: get, set, delete.

use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::model::{self, Content, Key, Namespace, Op, Outcome, Role};
use confman_core::wire::{self, CheckValue, FullEntry, NewValue, Slug};
use confman_service::features::{ReadOptions, Reader};
use confman_service::replica::Moment;

use super::references::{self, RESOLVE};
use super::secrets::REVEAL;
use super::{file, past};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, JSON, Parameter, answer, in_query, json, reads, text, writes};
use crate::http::openapi::forms::{self, one_of};
use crate::http::request::admit::Call;
use crate::http::request::write::{DRY_RUN, Intent, OVERRIDE, ROLLOUT, SERIES, write, write_values};
use crate::http::request::{accept, body, conditional};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// The media type of a response that contains only the value.
const VALUE: &str = "text/plain";

pub(crate) const ENTRY: &str = "/api/v1/config/{namespace}/{key}";

pub(super) const EFFECTIVE: Parameter = in_query(
    "effective",
    forms::flag,
    "Show the namespace with what it inherits from its parents. An inherited entry has `from`.",
);

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getEntry",
        summary: "Get an entry",
        description: "As this node has it, unless `consistency` asks for more. `Accept: text/plain` or `format=raw` \
                      returns the value alone, byte for byte. A secret is 403 for a key without the right to it.",
        parameters: &[
            past::AT,
            EFFECTIVE,
            REVEAL,
            RESOLVE,
            in_query(
                "format",
                || one_of(&["json", "raw"]),
                "The entry in JSON, or its value alone. By default `Accept` decides, and without one it is JSON.",
            ),
        ],
        has_etag: true,
        answers: &[answer(200, "The entry, or its value. Each has its own ETag.", &[json::<FullEntry>(), text(VALUE)])],
        problems: &[
            Slug::NotFound,
            Slug::Compacted,
            Slug::DifferentGroups,
            Slug::SecretUnavailable,
            Slug::InvalidValue,
            Slug::PayloadTooLarge,
        ],
        ..reads(ENTRY, Access::Namespace(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setEntry",
        summary: "Set an entry",
        description: "Answered once a majority has the write on disk and this node has applied it. Setting an equal \
                      value is still a write. A namespace that does not exist is created in the same revision, owned \
                      by the principal that sets the entry. A body of `text/plain` is the value itself, without a \
                      type. Such a value keeps the type that its entry has or inherits.",
        has_etag: true,
        body: &[json::<NewValue>(), text(VALUE)],
        answers: &[
            answer(200, "The entry existed, and was set.", &[json::<FullEntry>()]),
            answer(201, "The entry did not exist, and was created.", &[json::<FullEntry>()]),
        ],
        parameters: &[DRY_RUN, OVERRIDE, ROLLOUT, SERIES],
        problems: &[
            Slug::InvalidValue,
            Slug::QuotaExceeded,
            Slug::ChangeRequired,
            Slug::SchemaViolation,
            Slug::SecretConflict,
            Slug::SecretUnavailable,
        ],
        ..writes("PUT", ENTRY, Access::Namespace(Role::Writer), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteEntry",
        summary: "Delete an entry",
        description: "The namespace remains, even without entries.",
        has_etag: true,
        answers: &[answer(204, "The entry was deleted.", &[])],
        parameters: &[DRY_RUN, OVERRIDE, ROLLOUT, SERIES],
        problems: &[Slug::NotFound, Slug::ChangeRequired],
        ..writes("DELETE", ENTRY, Access::Namespace(Role::Writer), |s, c| Box::pin(delete(s, c)))
    },
];

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let is_raw = is_raw(&call)?;
    let (namespace, key) = (call.namespace()?, call.key()?);
    let at = past::moment(&call.query, "at", state.api().identity().group)?;
    let (reader, is_effective) = (call.reader(&state), call.query.is_true(EFFECTIVE.name)?);
    let answer = reader.entry(&namespace, &key, ReadOptions { at, is_effective }).await?;
    let Some(entry) = answer.value else {
        let absent = if at.is_some() { past::absent(answer.applied) } else { absent(answer.applied) };
        return Err(if is_effective { absent } else { or_inherited(&reader, (&namespace, &key), at, absent).await });
    };
    let (entry, sources) = if call.query.is_true(RESOLVE.name)? {
        let of = (&namespace, at.or(answer.applied.map(Moment::Revision)));
        let resolved = Box::pin(references::resolve_all(&reader, of, vec![entry])).await;
        let mut resolved = resolved.map_err(|problem| problem.version(answer.applied))?;
        (resolved.entries.remove(0), Some(resolved.sources))
    } else {
        (entry, None)
    };
    let plain = reader.plain(&entry).await.map_err(|refusal| Problem::from(refusal).version(answer.applied))?;
    if is_raw && entry.content.is_sealed && plain.is_none() {
        let detail = "the entry is a secret, and its value alone cannot be shown with reveal=false";
        return Err(Problem::invalid(detail).version(answer.applied));
    }
    let etag = if is_raw { shape::raw_etag(entry.revision) } else { shape::etag(entry.revision) };
    let etag = if entry.namespace == namespace { etag } else { shape::varied(etag, entry.namespace.as_str()) };
    let etag = sources.iter().fold(etag, |etag, sources| shape::varied(etag, sources));
    conditional::read(&call.headers, etag, answer.applied, || {
        if !is_raw {
            return shape::entry(StatusCode::OK, answer.applied, &entry, (&namespace, plain.as_deref()));
        }
        let mut response = shape::empty(StatusCode::OK, answer.applied);
        *response.body_mut() = Body::from(plain.unwrap_or(entry.content.value));
        response.headers_mut().insert(header::CONTENT_TYPE, file::content_type(VALUE));
        response
    })
}

/// Says so if the namespace inherits an entry that it does not have itself.
async fn or_inherited(
    reader: &Reader<'_>,
    (namespace, key): (&Namespace, &Key),
    at: Option<Moment>,
    mut absent: Problem,
) -> Problem {
    let inherited =
        reader.entry(namespace, key, ReadOptions { at, is_effective: true }).await.ok().and_then(|found| found.value);
    let Some(from) = inherited.map(|entry| entry.namespace).filter(|from| from != namespace) else { return absent };
    absent.detail = format!("the namespace does not have this entry itself, but inherits it from {from}");
    absent.rest_advice(": add ?effective=true").member("from", from.to_string())
}

/// Whether the response contains only the value. `format` takes precedence over `Accept`.
fn is_raw(call: &Call) -> Result<bool, Problem> {
    let format = match call.query.get("format") {
        None => return Ok(call.media_type == VALUE),
        Some("raw") => VALUE,
        Some("json") => JSON,
        Some(_) => return Err(Problem::invalid("format is raw, for the value alone, or json")),
    };
    accept::choose(&call.headers, &[format])?;
    Ok(format == VALUE)
}

pub(crate) async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    let body = std::mem::take(&mut call.body);
    let new = if body::is_text(&call.headers)? {
        NewValue::untyped(body::plain(&call.headers, body).await?)
    } else {
        body::json(state.host(), &call.headers, body, r#"{"value":"...","type":"string"}"#).await?
    };
    let mut intent = Intent::default();
    intent.add(&namespace, &key, &new);
    let cost = if new.value_type == wire::ValueType::String { 0 } else { new.value_type.check_cost(&new.value) };
    let content = state.host().compute(cost, move || content(new, wire::ValueType::check_new)).await?;
    let sent = content.value.clone();
    let op = Op::Set { namespace, key, content };
    let applied = write_values(&state, &call.headers, &call.context, call.caller, hop, (op, intent)).await?;
    let Outcome::Set { entry, created } = applied.outcome else {
        return Err(Problem::internal("a set had an outcome of another operation"));
    };
    // The client has just sent the value, so it needs no right to see it.
    let plain = entry.content.is_sealed.then_some(sent).inspect(|_| call.context.disclosed.mark());
    Ok(was_set(applied.revision, (entry, plain), created))
}

/// The response to a write that has set an entry, with the plain text of a secret.
pub(super) fn was_set(revision: LogId, (entry, plain): (model::Entry, Option<String>), created: bool) -> Response {
    let status = if created { StatusCode::CREATED } else { StatusCode::OK };
    let mut response = shape::entry(status, Some(revision), &entry, (&entry.namespace, plain.as_deref()));
    response.headers_mut().insert(header::ETAG, shape::etag(entry.revision));
    response
}

pub(crate) async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    let op = Op::Delete { namespace, key };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    match applied.outcome {
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => Err(absent(Some(applied.revision))),
        _ => Err(Problem::internal("a delete had an outcome of another operation")),
    }
}

/// Converts a request to the new content of an entry, if its value passes the check.
pub(crate) fn content(new: NewValue, check: CheckValue) -> Result<Content, Problem> {
    let NewValue { value, value_type, secret, .. } = &new;
    if value.len() > VALUE_BYTES_MAX {
        let detail = format!("the value has {} bytes, the limit is {VALUE_BYTES_MAX}", value.len());
        return Err(Problem::new(Slug::PayloadTooLarge, detail));
    }
    check(*value_type, value).map_err(|error| {
        let name = value_type.as_str();
        if *secret == Some(true) {
            return Problem::new(
                Slug::InvalidValue,
                format!("the secret is not valid {name}: correct it, or set it with the type string"),
            );
        }
        let detail = format!("invalid {name}: {error}. Correct the value, or set it with the type string");
        Problem::new(Slug::InvalidValue, detail).member("line", error.line).member("column", error.column)
    })?;
    new.into_content().map_err(|error| Problem::invalid(error.to_string()))
}

fn absent(version: Option<LogId>) -> Problem {
    Problem::new(Slug::NotFound, "the entry does not exist")
        .rest_advice(": create it with PUT, or list the keys of the namespace with GET")
        .version(version)
}
