//! The entries of a namespace, page by page.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use confman_core::base::limits::ENTRY_JSON_BYTES;
use confman_core::base::{Level, LogId};
use confman_core::model::{ContentFilter, LabelFilter, Namespace, Role, ValueType};
use confman_core::wire::{EntryView, FullEntry, Slug};
use confman_plans::formats::layout::Layout;
use confman_service::features::Reader;
use confman_service::replica::{ListAnswer, ListRequest, Moment, ReadAnswer, ReadError, Selection};
use confman_service::routing::{Disclosure, Hidden, Resolved};

use super::config::EFFECTIVE;
use super::current::Asked;
use super::references::{self, RESOLVE};
use super::secrets::REVEAL;
use super::{file, past};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, JSON, Parameter, answer, in_query, reads, text};
use crate::http::openapi::forms::{self, one_of};
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::request::{accept, conditional};
use crate::http::response::parts::{self, Part};
use crate::http::response::problem::Problem;
use crate::http::response::{gzip, shape};

pub(super) const PREFIX: Parameter = in_query("prefix", forms::text, "Only entries whose keys begin with this.");
pub(super) const REQUIRED: Parameter =
    in_query("required", forms::flag, "Respond with 404 if the namespace does not exist now.");

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "listEntries",
    summary: "List the entries of a namespace",
    description: "Keys in byte order. All pages of one cursor show the same revision, on any node. An unknown \
                      namespace is an empty list. The ETag changes with every write in the namespace. With `format` \
                      the response is one file with all entries at one revision, of at most 8 MiB (otherwise 413). \
                      For a file, `effective` and `required` are true by default, from format level 7 on. \
                      If the format cannot represent a value, the response is 422 and names the keys. A list names \
                      the secrets that the key may not read in `withheld`; a file with such a secret is 403. A large \
                      body may be compressed if `Accept-Encoding` names gzip, and then has a weak ETag.",
    parameters: &[
        PREFIX,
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
        EFFECTIVE,
        REVEAL,
        RESOLVE,
        REQUIRED,
        in_query("nested", forms::flag, "With `format` `json` or `yaml`: the key `db.url` is `url` within `db`."),
        in_query("separator", forms::text, "What divides the keys of a nested file. By default a dot."),
        in_query("indexed", forms::flag, "With `format=properties`: lists as Spring reads them, like `hosts[0]`."),
        LIMIT,
        CURSOR,
        in_query(
            "format",
            || one_of(&Layout::format_names()),
            "Return all entries as a file of this format, not as a list. Can be combined with `prefix`, `type` and `label`.",
        ),
    ],
    has_etag: true,
    answers: &[answer(
        200,
        "A page, or a file.",
        &[
            file::LIST_OR_FILE,
            text("application/yaml"),
            text("application/toml"),
            text("text/plain"),
            text("text/x-java-properties"),
        ],
    )
    .with(&[gzip::CONTENT_ENCODING])],
    problems: &[
        Slug::NotFound,
        Slug::InvalidCursor,
        Slug::CursorExpired,
        Slug::Compacted,
        Slug::DifferentGroups,
        Slug::InvalidValue,
        Slug::PayloadTooLarge,
        Slug::SecretUnavailable,
    ],
    ..reads("/api/v1/config/{namespace}", Access::Namespace(Role::Reader), |s, c| Box::pin(list(s, c)))
}];

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, reader) = (call.namespace()?, call.reader(&state));
    // A program cannot tell an incomplete file from a complete one.
    let is_whole_file = call.query.get("format").is_some() && state.api().level() >= Level::WHOLE_FILES;
    let flag = |name| if call.query.get(name).is_some() { call.query.is_true(name) } else { Ok(is_whole_file) };
    let is_effective = flag(EFFECTIVE.name)?;
    // The namespace may be created or deleted during the read.
    let is_required = flag(REQUIRED.name)? && call.query.get("cursor").is_none();
    let is_implied = is_required && call.query.get(REQUIRED.name).is_none();
    let at = if is_implied { past::moment(&call.query, "at", state.api().identity().group)? } else { None };
    let read = || page_or_file(&state, (&call.query, &call.headers), (&namespace, is_effective), &reader);
    if is_required
        && at.is_none()
        && let Err(missing) = Box::pin(must_exist(&reader, &namespace)).await
    {
        // A caller who has not asked about the namespace first hears of an invalid parameter.
        let invalid = if is_implied { read().await.err() } else { None };
        return Err(invalid.filter(|problem| problem.slug == Slug::InvalidRequest).unwrap_or(missing));
    }
    let response = read().await?;
    let had_entries = match at {
        Some(at) => match Box::pin(had_entries(&reader, &namespace, at)).await {
            // A split has taken its ancestors of that time away. They matter only if it no longer exists.
            Err(lost) if lost.slug == Slug::Compacted => {
                return if reader.namespace(&namespace).await?.value.is_some() { Ok(response) } else { Err(lost) };
            }
            found => found?,
        },
        None => false,
    };
    if is_required && !had_entries {
        Box::pin(must_exist(&reader, &namespace)).await?;
    }
    Ok(response)
}

/// Whether a namespace had entries at a moment. It may have been deleted since.
async fn had_entries(reader: &Reader<'_>, namespace: &Namespace, at: Moment) -> Result<bool, Problem> {
    let of = Selection { namespace, prefix: "", content: &ContentFilter::default(), is_effective: true };
    let stop_at_entry = |(): &mut (), part: &ListAnswer| if part.entries.is_empty() { Ok(()) } else { Err(()) };
    let (_, stopped) = reader.fold(of, Some(at), || (), stop_at_entry).await?.value;
    Ok(stopped.is_err())
}

async fn must_exist(reader: &Reader<'_>, namespace: &Namespace) -> Result<(), Problem> {
    let found = reader.namespace(namespace).await?;
    found.value.map(drop).ok_or_else(|| no_namespace(namespace).version(found.applied))
}

pub(super) fn no_namespace(namespace: &Namespace) -> Problem {
    Problem::new(Slug::NotFound, format!("the namespace {namespace} does not exist"))
}

async fn page_or_file(
    state: &HttpState,
    (query, headers): (&Query, &HeaderMap),
    (namespace, is_effective): (&Namespace, bool),
    reader: &Reader<'_>,
) -> Result<Response, Problem> {
    let (prefix, resolves) = (query.get("prefix").unwrap_or_default(), query.is_true(RESOLVE.name)?);
    let labels = query.all("label").map(LabelFilter::parse).collect();
    let content = ContentFilter { value_type: value_type(query)?, labels };
    let of = Selection { namespace, prefix, content: &content, is_effective };
    let at = past::moment(query, "at", state.api().identity().group)?;
    let disclosure = reader.disclosure().await?;
    match file::layout(query, headers)? {
        Some(Layout::Flat(format)) if !resolves => {
            return file::whole(state, headers, (of, at), format, (reader, disclosure)).await;
        }
        Some(layout) => {
            return Box::pin(file::in_memory(state, headers, (of, at), (layout, resolves), (reader, disclosure))).await;
        }
        None => {}
    }
    accept::choose(headers, &[JSON])?;
    let (page, fields) = (query.page()?, query.get("fields"));
    let (shown, limit) = (fields.map(members).transpose()?, page.limit);
    let etag = |changed| shape::for_rights(shape::list_etag(changed), disclosure.rights());
    let end = &|revision| end_of_page(revision, limit, None, &BTreeSet::new());
    let asked = Asked { state, headers, of, reader, media_type: JSON, etag: &etag, end };
    let place = match at.is_none() && page.cursor.is_none() && !resolves {
        false => None,
        true => match asked.known(("list", &shown, limit)).await? {
            Ok(response) => return Ok(response),
            Err(place) => Some(place),
        },
    };
    let request = ListRequest { of, fields: fields.unwrap_or_default(), at, page };
    let (namespace, disclosure, withheld) = (namespace.clone(), disclosure.clone(), Mutex::default());
    let encoder =
        Arc::new(PageEncoder { namespace, shown, limit, disclosure, withheld, has_items: AtomicBool::new(false) });
    if resolves {
        let reader = if encoder.shows_values() { reader.clone() } else { reader.without_values() };
        return Box::pin(resolved_page(state, headers, &reader, request, encoder)).await;
    }
    let first = {
        let encoder = encoder.clone();
        move |answer: ListAnswer| {
            let can_be_kept = answer.unread.is_none() && answer.next_cursor.is_none() && !answer.has_secrets();
            (answer.changed, can_be_kept, encoder.encode(answer, true))
        }
    };
    let answer = reader.list(request, first).await?;
    let (changed, can_be_kept, first) = (answer.value.0, answer.value.1, answer.value.2?);
    if let Some(place) = place.filter(|place| can_be_kept && place.is_for(changed)) {
        return asked.keep(place, first.bytes, answer.applied).await;
    }
    conditional::read(headers, etag(changed), answer.applied, || {
        parts::response(reader, answer.applied, JSON, first, move |answer| encoder.encode(answer, false))
    })
}

/// Any entry can fail the page, so all its parts are read first.
async fn resolved_page(
    state: &HttpState,
    headers: &HeaderMap,
    reader: &Reader<'_>,
    request: ListRequest<'_>,
    encoder: Arc<PageEncoder>,
) -> Result<Response, Problem> {
    let ReadAnswer { applied, value: mut page } = reader.list(request, |part| part).await?;
    while let Some(unread) = page.unread.take() {
        let part = reader.parts().next(unread, |part| part).await?;
        page.entries.extend(part.entries);
        (page.unread, page.next_cursor) = (part.unread, part.next_cursor);
    }
    let of = (request.of.namespace, page.revision.map(Moment::Revision));
    let Resolved { entries, withheld, sources } =
        references::resolve(reader, of, page.entries).await.map_err(|problem| problem.version(applied))?;
    encoder.withheld.lock().expect("no holder of this lock can panic").extend(withheld.keys().map(ToString::to_string));
    let etag = shape::varied(shape::for_rights(shape::list_etag(page.changed), encoder.disclosure.rights()), &sources);
    let (bytes, page) = (entries.iter().map(|entry| entry.content.value.len()).sum(), ListAnswer { entries, ..page });
    let body = state.host().compute(bytes, move || encoder.encode(page, true)).await?.bytes;
    conditional::read(headers, etag, applied, || shape::json_bytes(StatusCode::OK, applied, body))
}

/// Writes an [`EntryList`](confman_core::wire::EntryList) in parts.
struct PageEncoder {
    namespace: Namespace,
    shown: Option<Vec<&'static str>>,
    limit: usize,
    disclosure: Disclosure,
    /// Of all parts so far. They are encoded on other threads, hence the lock.
    withheld: Mutex<BTreeSet<String>>,
    /// Whether one of them had an item.
    has_items: AtomicBool,
}

impl PageEncoder {
    fn shows_values(&self) -> bool {
        self.shown.as_ref().is_none_or(|members| members.contains(&"value"))
    }

    fn encode(&self, answer: ListAnswer, is_first: bool) -> Result<Part, ReadError> {
        // `ENTRY_JSON_BYTES` leaves room for the other members, and for the escapes of most values.
        let expected = answer.entries.iter().map(|entry| entry.content.value.len() + ENTRY_JSON_BYTES).sum();
        let mut bytes = Vec::with_capacity(expected);
        if is_first {
            bytes.push(b'{');
            if answer.ancestors.len() > 1 {
                bytes.extend(br#""ancestors":"#);
                shape::append_json(&mut bytes, &answer.ancestors);
                bytes.push(b',');
            }
            bytes.extend(br#""items":["#);
        }
        let (members, withheld) =
            (self.shown.as_deref(), || self.withheld.lock().expect("no holder of this lock can panic"));
        let shows_values = self.shows_values();
        for entry in &answer.entries {
            let plain =
                if shows_values { Hidden::withheld(self.disclosure.plain_if_wanted(entry))? } else { Some(None) };
            let Some(plain) = plain else {
                withheld().insert(entry.key.to_string());
                continue;
            };
            if self.has_items.swap(true, Ordering::Relaxed) {
                bytes.push(b',');
            }
            EntryView { entry, members }.write_as(&self.namespace, plain.as_deref(), &mut bytes);
        }
        if answer.unread.is_none() {
            bytes.extend(end_of_page(answer.revision, self.limit, answer.next_cursor, &withheld()));
        }
        Ok(Part { bytes, unread: answer.unread })
    }
}

/// The JSON after the last item.
fn end_of_page(revision: Option<LogId>, limit: usize, cursor: Option<String>, withheld: &BTreeSet<String>) -> Vec<u8> {
    let revision = revision.map(|revision| format!(r#""revision":"{revision}","#)).unwrap_or_default();
    let mut bytes = format!(r#"],{revision}"pagination":"#).into_bytes();
    shape::append_json(&mut bytes, &shape::pagination(limit, cursor));
    if !withheld.is_empty() {
        bytes.extend(br#","withheld":"#);
        shape::append_json(&mut bytes, withheld);
    }
    bytes.push(b'}');
    bytes
}

/// Parses the `type` parameter.
fn value_type(query: &Query) -> Result<Option<ValueType>, Problem> {
    let Some(text) = query.get("type") else { return Ok(None) };
    let found = ValueType::ALL.into_iter().find(|value_type| value_type.as_str() == text);
    let all = || ValueType::ALL.map(ValueType::as_str).join(", ");
    found.map(Some).ok_or_else(|| Problem::invalid(format!("type is one of {}", all())))
}

/// Parses the `fields` parameter: members of an entry, separated by commas.
fn members(text: &str) -> Result<Vec<&'static str>, Problem> {
    let all = || FullEntry::MEMBERS.iter().chain(FullEntry::FURTHER_MEMBERS).copied();
    let known = |name: &str| all().find(|member| *member == name);
    match text.split(',').find(|name| known(name).is_none()) {
        None => Ok(text.split(',').filter_map(known).collect()),
        Some(unknown) => {
            let all = Vec::from_iter(all()).join(", ");
            let detail = format!("invalid fields {unknown:?}: use a comma-separated list of {all}");
            Err(Problem::invalid(detail))
        }
    }
}
