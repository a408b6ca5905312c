//! Namespaces as files.

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::Level;
use confman_core::base::limits::{RESPONSE_PART_BYTES, limits};
use confman_core::host::Work;
use confman_core::model::{Content, Entry};
use confman_core::wire::{self, EntryList, EntryView, FileFormat, FileWriter, Slug, Unrepresentable};
use confman_plans::formats::layout::Layout;
use confman_plans::formats::spelling;
use confman_service::features::Reader;
use confman_service::replica::{ListAnswer, Moment, ReadAnswer, ReadError, Selection};
use confman_service::routing::Disclosure;
use schemars::json_schema;

use super::current::Asked;
use super::{references, secrets};
use crate::http::HttpState;
use crate::http::endpoint::{JSON, Media};
use crate::http::request::query::Query;
use crate::http::request::{accept, conditional};
use crate::http::response::parts::{self, Part};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// The limit of the API. It is low in unit tests, so that they reach it quickly.
pub(in crate::http) const FILE_BYTES_MAX: usize =
    if cfg!(test) { 64 << 10 } else { confman_core::base::limits::FILE_BYTES_MAX };

limits! {
    /// The memory for the entries of a file that is not written entry by entry.
    HELD_BYTES_MAX: usize = 256 << 20;
    /// What an entry counts besides its texts, and so do its labels.
    HELD_ENTRY_BYTES: usize = 512;
}

/// The JSON response of a list: a page, or a file if the request has `format=json`.
pub(super) const LIST_OR_FILE: Media = Media {
    media_type: JSON,
    schema: |schemas| {
        json_schema!({ "anyOf": [schemas.subschema_for::<EntryList<EntryView<'static>>>(), {
            "type": "object", "not": { "required": ["items", "pagination"] },
            "description": "One member for each key. Values of the types `number`, `boolean` and `json` keep their \
             type, others are strings."
        }] })
    },
};

/// Parameters of paged lists, which cannot be combined with `format`.
const OF_PAGES: &[&str] = &["limit", "cursor", "fields"];

/// The requested file, or `None` for a paged list.
pub(crate) fn layout(query: &Query, headers: &HeaderMap) -> Result<Option<Layout>, Problem> {
    let (is_nested, is_indexed, separator) =
        (query.is_true("nested")?, query.is_true("indexed")?, query.get("separator"));
    let format = match query.get("format") {
        None if !is_nested && !is_indexed && separator.is_none() => return Ok(None),
        format => format.unwrap_or_default(),
    };
    let layout = Layout::new(format, is_nested, is_indexed, separator).map_err(Problem::invalid)?;
    if let Some(name) = OF_PAGES.iter().find(|name| query.get(name).is_some()) {
        return Err(Problem::invalid(format!("a file has no pages: omit either format or {name}")));
    }
    accept::choose(headers, &[layout.media_type()])?;
    Ok(Some(layout))
}

/// The entries of a file that is made in memory.
#[derive(Default)]
struct Collected {
    entries: Vec<Entry>,
    ancestors: Vec<String>,
    /// The length of their keys and values.
    text_bytes: usize,
    held_bytes: usize,
}

/// Like [`whole`], for a file that cannot be written entry by entry.
pub(crate) async fn in_memory(
    state: &HttpState,
    headers: &HeaderMap,
    (of, at): (Selection<'_>, Option<Moment>),
    (layout, resolves): (Layout, bool),
    (reader, disclosure): (&Reader<'_>, Disclosure),
) -> Result<Response, Problem> {
    let collect = |all: &mut Collected, part: &ListAnswer| {
        all.held_bytes += part.entries.iter().map(held_bytes).sum::<usize>();
        if all.held_bytes > HELD_BYTES_MAX.get() {
            let detail =
                "the file has too many entries or labels: select fewer keys with prefix, or use the paged list";
            return Err(Problem::new(Slug::PayloadTooLarge, detail));
        }
        all.text_bytes += part.entries.iter().map(|it| it.key.as_str().len() + it.content.value.len()).sum::<usize>();
        all.entries.extend_from_slice(&part.entries);
        all.ancestors.clone_from(&part.ancestors);
        // Encryption makes values longer, and nesting makes keys shorter.
        within_limit(all.text_bytes / 2)
    };
    let ReadAnswer { applied, value: (changed, all) } = reader.fold(of, at, Default::default, collect).await?;
    let dated = |problem: Problem| problem.version(applied);
    let Collected { mut entries, ancestors, .. } = all.map_err(dated)?;
    let mut form = format!("{layout:?}{}", layers_mark(state, reader, of).await?);
    if resolves {
        let moment = at.or(applied.map(Moment::Revision));
        let resolved = references::resolve_all(reader, (of.namespace, moment), entries).await.map_err(dated)?;
        (entries, form) = (resolved.entries, format!("{form} {}", resolved.sources));
    }
    let etag = shape::varied(shape::for_rights(shape::file_etag(changed, "file"), disclosure.rights()), &form);
    let media_type = content_type(layout.media_type());
    let write = move || {
        let show = |entry: Entry| {
            let plain = plain(&entry, &disclosure)?;
            let from = ancestors.iter().find(|ancestor| *ancestor == entry.namespace.as_str()).cloned();
            Ok(wire::Entry { from, ..wire::Entry::from(entry).revealed(plain) })
        };
        let entries = entries.into_iter().map(show).collect::<Result<Vec<_>, Problem>>()?;
        let entries = layout.merged(&entries, &ancestors);
        let name = if let Layout::Flat(format) = layout { format.as_str() } else { "this file" };
        let text = layout.write(&entries, FILE_BYTES_MAX).map_err(|why| unrepresentable(name, why))?;
        within_limit(text.len()).map(|()| text)
    };
    let text = state.host().offload(Work::Compute, write).await.map_err(dated)?;
    conditional::read(headers, etag, applied, || {
        let mut response = shape::empty(StatusCode::OK, applied).map(|_| text.into());
        response.headers_mut().insert(header::CONTENT_TYPE, media_type);
        response
    })
}

/// A part of the ETag of a file with inherited entries. Below level 7, its URL may have given only the own entries, after
/// the same last change. That copy must not count as current.
async fn layers_mark(state: &HttpState, reader: &Reader<'_>, of: Selection<'_>) -> Result<&'static str, Problem> {
    if !of.is_effective || state.api().level() < Level::WHOLE_FILES {
        return Ok("");
    }
    let found = Box::pin(reader.namespace(of.namespace)).await?.value;
    Ok(if found.is_some_and(|namespace| !namespace.parents.is_empty()) { "-effective" } else { "" })
}

fn held_bytes(Entry { namespace, key, content, updated_by, .. }: &Entry) -> usize {
    let texts = namespace.as_str().len() + key.as_str().len() + updated_by.len() + content.text_bytes();
    texts + HELD_ENTRY_BYTES.get() * (1 + usize::from(content.labels.is_some()))
}

/// Responds with a file of all entries at one revision.
pub(crate) async fn whole(
    state: &HttpState,
    headers: &HeaderMap,
    (of, at): (Selection<'_>, Option<Moment>),
    format: FileFormat,
    (reader, disclosure): (&Reader<'_>, Disclosure),
) -> Result<Response, Problem> {
    let form = [format.as_str(), layers_mark(state, reader, of).await?].concat();
    let etag = |changed| shape::for_rights(shape::file_etag(changed, &form), disclosure.rights());
    let media_type = format.media_type();
    let asked = Asked { state, headers, of, reader, media_type, etag: &etag, end: &|_| Vec::new() };
    let place = match at {
        Some(_) => None,
        None => match asked.known(format.as_str()).await? {
            Ok(response) => return Ok(response),
            Err(place) => Some(place),
        },
    };
    let begin = move || CheckedFile {
        format,
        writer: FileWriter::new(format),
        first: None,
        has_secrets: false,
        may_replace_list: false,
        has_linked_lines: false,
        has_spellings: false,
    };
    let (checking, sending) = (disclosure.clone(), disclosure.clone());
    let answer = reader.fold(of, at, begin, move |file: &mut CheckedFile, part| file.add(part, &checking)).await?;
    let (changed, file) = answer.value;
    let needs_all_entries = match &file {
        Ok(file) => file.may_replace_list || file.has_linked_lines,
        // The entry at fault may be an item of a replaced list, or refer to another variable.
        Err(refusal) => (of.is_effective || format == FileFormat::DotEnv) && refusal.slug == Slug::InvalidValue,
    };
    let has_spellings = file.as_ref().is_ok_and(|file| file.has_spellings);
    if has_spellings || (needs_all_entries && Layout::Flat(format).target().is_some()) {
        drop(place);
        let merged = in_memory(state, headers, (of, at), (Layout::Flat(format), false), (reader, sending));
        return Box::pin(merged).await;
    }
    let file = file.map_err(|refusal| refusal.version(answer.applied))?;
    let place = place.filter(|place| place.is_for(changed) && !file.has_secrets && file.first.is_none());
    let (first, length) = file.finish();
    if let Some(place) = place {
        return asked.keep(place, first.bytes, answer.applied).await;
    }
    conditional::read(headers, etag(changed), answer.applied, || {
        let encode = move |answer| later_part(answer, format, &sending);
        let mut response = parts::response(reader, answer.applied, media_type, first, encode);
        response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
        response
    })
}

/// The first pass over the entries. The status of the response depends on all of them, because the file may be too
/// long, or have an entry that the format cannot represent. Only the first part of the text is kept.
struct CheckedFile {
    format: FileFormat,
    writer: FileWriter,
    first: Option<Part>,
    has_secrets: bool,
    /// Whether it has several layers, and a list that is stored as `hosts[0]`.
    may_replace_list: bool,
    /// Whether it is a `.env` file in which one value can change other lines.
    has_linked_lines: bool,
    /// Whether it is a YAML file in which labels decide about quotes.
    has_spellings: bool,
}

impl CheckedFile {
    fn add(&mut self, answer: &ListAnswer, disclosure: &Disclosure) -> Result<(), Problem> {
        self.has_secrets |= answer.has_secrets();
        if !answer.ancestors.is_empty() {
            self.may_replace_list |= answer.entries.iter().any(|entry| entry.key.as_str().contains("[0]"));
        }
        if self.format == FileFormat::Yaml {
            let mut labels = answer.entries.iter().filter_map(|entry| entry.content.labels.as_ref());
            self.has_spellings |= labels.any(|labels| spelling::OF_YAML.iter().any(|name| labels.get(name).is_some()));
        }
        if self.format == FileFormat::DotEnv {
            for entry in &answer.entries {
                // An unreadable secret is reported in its turn.
                let plain = disclosure.plain(entry).unwrap_or_default();
                self.has_linked_lines |=
                    FileWriter::affects_other_lines(plain.as_ref().unwrap_or(&entry.content.value));
            }
        }
        answer.entries.iter().try_for_each(|entry| add(&mut self.writer, entry, self.format, disclosure))?;
        if self.writer.bytes() >= RESPONSE_PART_BYTES.get() && answer.unread.is_some() {
            let text = self.writer.take();
            self.first.get_or_insert_with(|| Part { bytes: text.into(), unread: answer.unread.clone() });
        }
        Ok(())
    }

    /// The first part, and the length of the file.
    fn finish(self) -> (Part, usize) {
        let (taken, last) = (self.writer.taken(), self.writer.finish());
        let length = taken + last.len();
        (self.first.unwrap_or(Part { bytes: last.into(), unread: None }), length)
    }
}

fn later_part(answer: ListAnswer, format: FileFormat, disclosure: &Disclosure) -> Result<Part, ReadError> {
    let mut writer = FileWriter::continued(format);
    for entry in &answer.entries {
        // The first pass has accepted it.
        add(&mut writer, entry, format, disclosure).map_err(|problem| ReadError::Failed(problem.detail))?;
    }
    let text = if answer.unread.is_some() { writer.take() } else { writer.finish() };
    Ok(Part { bytes: text.into(), unread: answer.unread })
}

fn add(file: &mut FileWriter, entry: &Entry, format: FileFormat, disclosure: &Disclosure) -> Result<(), Problem> {
    let Entry { key, content: Content { value, value_type, labels, .. }, .. } = entry;
    let (label, keep) = wire::Variables::KEEP;
    let keeps_name = labels.as_ref().and_then(|labels| labels.get(label)) == Some(keep);
    file.add_named(key.as_str(), keeps_name, (*value_type).into(), plain(entry, disclosure)?.as_ref().unwrap_or(value))
        .map_err(|why| unrepresentable(format.as_str(), why))?;
    within_limit(file.bytes())
}

/// The text of a secret.
fn plain(entry @ Entry { key, .. }: &Entry, disclosure: &Disclosure) -> Result<Option<String>, Problem> {
    let plain = disclosure.plain(entry).map_err(|why| secrets::hidden(key.as_str(), why))?;
    if entry.content.is_sealed && plain.is_none() {
        return Err(Problem::invalid(format!("{key} is a secret, and a file cannot be written with reveal=false")));
    }
    Ok(plain)
}

fn unrepresentable(format: &str, Unrepresentable { keys, why }: Unrepresentable) -> Problem {
    let detail =
        format!("cannot be written as {format}: {why}. Use another format, or leave it out with prefix or type");
    Problem::new(Slug::InvalidValue, detail).member("keys", keys)
}

fn within_limit(bytes: usize) -> Result<(), Problem> {
    if bytes > FILE_BYTES_MAX {
        let detail = format!(
            "the file has more than {FILE_BYTES_MAX} bytes: select fewer keys with prefix, or use the paged list"
        );
        return Err(Problem::new(Slug::PayloadTooLarge, detail));
    }
    Ok(())
}

/// Adds the charset to text types. The media types of JSON and YAML imply UTF-8.
pub(crate) fn content_type(media_type: &'static str) -> HeaderValue {
    match media_type.starts_with("text/") {
        true => HeaderValue::from_str(&format!("{media_type}; charset=utf-8")).expect("a media type is ASCII"),
        false => HeaderValue::from_static(media_type),
    }
}
