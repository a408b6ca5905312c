//! Entries: get, set, delete, list.

use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::Response;

use super::HttpState;
use super::accept;
use super::admit::Call;
use super::body;
use super::conditional;
use super::endpoint::{Access, Endpoint, JSON, answer, in_query, json, reads, text, writes};
use super::file;
use super::openapi::forms::{self, one_of};
use super::parts::{self, Part};
use super::past;
use super::problem::Problem;
use super::query::{CURSOR, LIMIT};
use super::shape;
use super::write::{DRY_RUN, OVERRIDE, write};
use crate::api::{ListAnswer, ListRequest, Selection};
use crate::base::limits::{ENTRY_JSON_BYTES, VALUE_BYTES_MAX};
use crate::base::{JsonValue, LogId};
use crate::model::{self, Content, ContentFilter, LabelFilter, Op, Outcome, Role, ValueType};
use crate::wire::{self, CheckValue, Entry, EntryView, FileFormat, SetRequest, Slug};

/// The media type of a response that contains only the value.
const VALUE: &str = "text/plain";

const ENTRY: &str = "/api/v1/config/{namespace}/{key}";
const LIST: &str = "/api/v1/config/{namespace}";

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getEntry",
        summary: "Get an entry",
        description: "As this node has it, unless `consistency` asks for more. `Accept: text/plain` or `format=raw` \
                      returns the value alone, byte for byte.",
        parameters: &[
            past::AT,
            in_query(
                "format",
                || one_of(&["json", "raw"]),
                "The entry in JSON, or its value alone. By default `Accept` decides, and without one it is JSON.",
            ),
        ],
        has_etag: true,
        answers: &[answer(200, "The entry, or its value. Each has its own ETag.", &[json::<Entry>(), text(VALUE)])],
        problems: &[Slug::NotFound, Slug::Compacted, Slug::DifferentGroups],
        ..reads(ENTRY, Access::Namespace(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setEntry",
        summary: "Set an entry",
        description: "Answered once a majority has the write on disk and this node has applied it. Setting an equal \
                      value is still a write. A namespace that does not exist is created in the same revision, owned \
                      by the principal that sets the entry. A body of `text/plain` is the value itself, with the type \
                      `string`.",
        has_etag: true,
        body: &[json::<SetRequest>(), text(VALUE)],
        answers: &[
            answer(200, "The entry existed, and was set.", &[json::<Entry>()]),
            answer(201, "The entry did not exist, and was created.", &[json::<Entry>()]),
        ],
        parameters: &[DRY_RUN, OVERRIDE],
        problems: &[
            Slug::InvalidValue,
            Slug::QuotaExceeded,
            Slug::ChangeRequired,
            Slug::SchemaViolation,
            Slug::UpgradeInProgress,
        ],
        ..writes("PUT", ENTRY, Access::Namespace(Role::Writer), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteEntry",
        summary: "Delete an entry",
        description: "The namespace remains, even without entries.",
        has_etag: true,
        answers: &[answer(204, "The entry was deleted.", &[])],
        parameters: &[DRY_RUN, OVERRIDE],
        problems: &[Slug::NotFound, Slug::ChangeRequired, Slug::UpgradeInProgress],
        ..writes("DELETE", ENTRY, Access::Namespace(Role::Writer), |s, c| Box::pin(delete(s, c)))
    },
    Endpoint {
        id: "listEntries",
        summary: "List the entries of a namespace",
        description: "Keys in byte order. All pages of one cursor show the same revision, on any node. An unknown \
                      namespace is an empty list. The ETag changes with every write in the namespace. With `format` \
                      the response is one file with all entries at one revision, of at most 8 MiB (otherwise 413). \
                      If the format cannot represent a value, the response is 422 and names the keys.",
        parameters: &[
            in_query("prefix", forms::text, "Only entries whose keys begin with this."),
            in_query("type", || one_of(&ValueType::ALL.map(ValueType::as_str)), "Only entries of this type."),
            in_query(
                "label",
                forms::texts,
                "Only entries with this label, like `env:prod`, or `env` with any value. Can be repeated: an entry must \
                 have all.",
            ),
            in_query(
                "fields",
                forms::fields,
                "The members that each item has, separated by commas, like `key,value`. By default all.",
            ),
            past::AT,
            LIMIT,
            CURSOR,
            in_query(
                "format",
                || one_of(&FileFormat::ALL.map(FileFormat::as_str)),
                "Return all entries as a file of this format, not as a list. Can be combined with `prefix`, `type` and `label`.",
            ),
        ],
        has_etag: true,
        answers: &[answer(
            200,
            "A page, or a file.",
            &[file::LIST_OR_FILE, text("application/yaml"), text("text/plain"), text("text/x-java-properties")],
        )],
        problems: &[
            Slug::InvalidCursor,
            Slug::CursorExpired,
            Slug::Compacted,
            Slug::DifferentGroups,
            Slug::InvalidValue,
            Slug::PayloadTooLarge,
        ],
        ..reads(LIST, Access::Namespace(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
];

pub(super) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let is_raw = is_raw(&call)?;
    let (namespace, key) = (call.namespace()?, call.key()?);
    let at = past::moment(&call.query, "at", state.api().identity().group)?;
    let answer = match at {
        None => state.api().read(&namespace, &key).await?,
        Some(at) => state.api().read_at(&namespace, &key, at).await?,
    };
    let entry = answer.value.ok_or_else(|| match at {
        None => absent(answer.applied),
        Some(_) => past::absent(answer.applied),
    })?;
    let etag = if is_raw { shape::raw_etag(entry.revision) } else { shape::etag(entry.revision) };
    conditional::read(&call.headers, etag, answer.applied, || {
        if !is_raw {
            return shape::entry(StatusCode::OK, answer.applied, &entry);
        }
        let mut response = shape::empty(StatusCode::OK, answer.applied);
        *response.body_mut() = Body::from(entry.content.value);
        response.headers_mut().insert(header::CONTENT_TYPE, file::content_type(VALUE));
        response
    })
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

pub(super) async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, prefix) = (call.namespace()?, call.query.get("prefix").unwrap_or_default());
    let labels = call.query.all("label").map(LabelFilter::parse).collect();
    let content = ContentFilter { value_type: value_type(&call)?, labels };
    let of = Selection { namespace: &namespace, prefix, content: &content };
    let at = past::moment(&call.query, "at", state.api().identity().group)?;
    if let Some(format) = file::format(&call)? {
        return file::whole(&state, &call.headers, of, at, format).await;
    }
    accept::choose(&call.headers, &[JSON])?;
    let (page, fields) = (call.query.page()?, call.query.get("fields"));
    let (shown, limit) = (fields.map(members).transpose()?, page.limit);
    if at.is_none()
        && page.cursor.is_none()
        && let Some(response) = conditional::unchanged_list(&state, &call.headers, &namespace, shape::list_etag).await?
    {
        return Ok(response);
    }
    let encoder = PageEncoder { shown, limit };
    let first = {
        let encoder = encoder.clone();
        move |answer: ListAnswer| (answer.changed, encoder.encode(answer, true))
    };
    let answer = state.api().list(ListRequest { of, fields: fields.unwrap_or_default(), at, page }, first).await?;
    let (changed, first) = answer.value;
    conditional::read(&call.headers, shape::list_etag(changed), answer.applied, || {
        parts::response(&state, answer.applied, JSON, first, move |answer| encoder.encode(answer, false))
    })
}

/// Writes a [`wire::EntryList`] in parts.
#[derive(Clone)]
struct PageEncoder {
    shown: Option<Vec<&'static str>>,
    limit: usize,
}

impl PageEncoder {
    fn encode(&self, answer: ListAnswer, is_first: bool) -> Part {
        // `ENTRY_JSON_BYTES` leaves room for the other members, and for the escapes of most values.
        let expected = answer.entries.iter().map(|entry| entry.content.value.len() + ENTRY_JSON_BYTES).sum();
        let mut bytes = Vec::with_capacity(expected);
        if is_first {
            bytes.extend(br#"{"items":["#);
        }
        for (number, entry) in answer.entries.iter().enumerate() {
            if number > 0 || !is_first {
                bytes.push(b',');
            }
            EntryView { entry, members: self.shown.as_deref() }.write_json(&mut bytes);
        }
        if answer.unread.is_none() {
            let revision = answer.revision.map(|revision| format!(r#""revision":"{revision}","#)).unwrap_or_default();
            bytes.extend(format!(r#"],{revision}"pagination":"#).as_bytes());
            shape::append_json(&mut bytes, &shape::pagination(self.limit, answer.next_cursor));
            bytes.push(b'}');
        }
        Part { bytes, unread: answer.unread }
    }
}

/// Parses the `type` parameter.
fn value_type(call: &Call) -> Result<Option<ValueType>, Problem> {
    let Some(text) = call.query.get("type") else { return Ok(None) };
    let found = ValueType::ALL.into_iter().find(|value_type| value_type.as_str() == text);
    let all = || ValueType::ALL.map(ValueType::as_str).join(", ");
    found.map(Some).ok_or_else(|| Problem::invalid(format!("type is one of {}", all())))
}

/// Parses the `fields` parameter: members of an entry, separated by commas.
fn members(text: &str) -> Result<Vec<&'static str>, Problem> {
    let known = |name: &str| Entry::MEMBERS.iter().copied().find(|member| *member == name);
    match text.split(',').find(|name| known(name).is_none()) {
        None => Ok(text.split(',').filter_map(known).collect()),
        Some(unknown) => {
            let all = Entry::MEMBERS.join(", ");
            let detail = format!("invalid fields {unknown:?}: use a comma-separated list of {all}");
            Err(Problem::invalid(detail))
        }
    }
}

pub(super) async fn put(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    let checked = |set: SetRequest| content(set, wire::ValueType::check_new);
    let content = if body::is_text(&call.headers)? {
        let value = body::plain(&call.headers, call.body).await?;
        checked(SetRequest { value, ..SetRequest::default() })?
    } else {
        let example = r#"{"value":"...","type":"string"}"#;
        let set: SetRequest = body::json(state.host(), &call.headers, call.body, example).await?;
        state.host().compute(set.value_type.check_cost(&set.value), move || checked(set)).await?
    };
    let op = Op::Set { namespace, key, content };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    let Outcome::Set { entry, created } = applied.outcome else {
        return Err(Problem::internal("a set had an outcome of another operation"));
    };
    Ok(was_set(applied.revision, entry, created))
}

/// The response to a write that has set an entry.
pub(super) fn was_set(revision: LogId, entry: model::Entry, created: bool) -> Response {
    let status = if created { StatusCode::CREATED } else { StatusCode::OK };
    let etag = shape::etag(entry.revision);
    let mut response = shape::entry(status, Some(revision), &entry);
    response.headers_mut().insert(header::ETAG, etag);
    response
}

pub(super) async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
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
pub(super) fn content(set: SetRequest, check: CheckValue) -> Result<Content, Problem> {
    let SetRequest { value, value_type, .. } = &set;
    if value.len() > VALUE_BYTES_MAX {
        let detail = format!("the value has {} bytes, the limit is {VALUE_BYTES_MAX}", value.len());
        return Err(Problem::new(Slug::PayloadTooLarge, detail));
    }
    check(*value_type, value).map_err(|error| {
        let name = value_type.as_str();
        let detail = format!("invalid {name}: {error}. Correct the value, or set it with the type string");
        Problem::new(Slug::InvalidValue, detail).member("line", error.line).member("column", error.column)
    })?;
    Content::try_from(set).map_err(|error| Problem::invalid(error.to_string()))
}

fn absent(version: Option<LogId>) -> Problem {
    Problem::new(
        Slug::NotFound,
        "the entry does not exist: create it with PUT, or list the keys of the namespace with GET",
    )
    .version(version)
}
