//! Namespaces as files.

use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use schemars::json_schema;

use super::current::Asked;
use super::secrets;
use crate::api::{Disclosure, ListAnswer, Moment, ReadError, Reader, Selection};
use crate::base::limits::{FILE_BYTES_MAX, RESPONSE_PART_BYTES};
use crate::http::HttpState;
use crate::http::endpoint::{JSON, Media};
use crate::http::request::admit::Call;
use crate::http::request::{accept, conditional};
use crate::http::response::parts::{self, Part};
use crate::http::response::problem::Problem;
use crate::http::response::shape;
use crate::model::{Content, Entry};
use crate::wire::{EntryList, EntryView, FileFormat, FileWriter, Slug};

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

/// The requested file format, or `None` for a paged list.
pub(crate) fn format(call: &Call) -> Result<Option<FileFormat>, Problem> {
    let Some(text) = call.query.get("format") else { return Ok(None) };
    let format = FileFormat::parse(text).ok_or_else(|| {
        let all = FileFormat::ALL.map(FileFormat::as_str).join(", ");
        Problem::invalid(format!("format is one of {all}; without it the answer is a list"))
    })?;
    if let Some(name) = OF_PAGES.iter().find(|name| call.query.get(name).is_some()) {
        return Err(Problem::invalid(format!("a file has no pages: omit either format or {name}")));
    }
    accept::choose(&call.headers, &[format.media_type()])?;
    Ok(Some(format))
}

/// Responds with a file of all entries at one revision.
pub(crate) async fn whole(
    state: &HttpState,
    headers: &HeaderMap,
    (of, at): (Selection<'_>, Option<Moment>),
    format: FileFormat,
    (reader, disclosure): (&Reader<'_>, Disclosure),
) -> Result<Response, Problem> {
    let etag = |changed| shape::for_rights(shape::file_etag(changed, format.as_str()), disclosure.rights());
    let media_type = format.media_type();
    let asked = Asked { state, headers, of, reader, media_type, etag: &etag, end: &|_| Vec::new() };
    let place = match at {
        Some(_) => None,
        None => match asked.known(format.as_str()).await? {
            Ok(response) => return Ok(response),
            Err(place) => Some(place),
        },
    };
    let begin = move || CheckedFile { format, writer: FileWriter::new(format), first: None, has_secrets: false };
    let (checking, sending) = (disclosure.clone(), disclosure.clone());
    let answer = reader.fold(of, at, begin, move |file: &mut CheckedFile, part| file.add(part, &checking)).await?;
    let (changed, file) = answer.value;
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
}

impl CheckedFile {
    fn add(&mut self, answer: &ListAnswer, disclosure: &Disclosure) -> Result<(), Problem> {
        self.has_secrets |= answer.has_secrets();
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
    let Entry { key, content: Content { value, value_type, is_sealed, .. }, .. } = entry;
    let plain = disclosure.plain(entry).map_err(|why| secrets::hidden(key.as_str(), why))?;
    if *is_sealed && plain.is_none() {
        return Err(Problem::invalid(format!("{key} is a secret, and a file cannot be written with reveal=false")));
    }
    file.add(key.as_str(), (*value_type).into(), plain.as_ref().unwrap_or(value)).map_err(|unsayable| {
        let detail = format!(
            "cannot be written as {}: {unsayable}. Use another format, or leave it out with prefix or type",
            format.as_str()
        );
        Problem::new(Slug::InvalidValue, detail).member("keys", unsayable.keys)
    })?;
    if file.bytes() > FILE_BYTES_MAX {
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
