//! Namespaces as files.

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use schemars::json_schema;

use super::HttpState;
use super::accept;
use super::admit::Call;
use super::conditional;
use super::endpoint::{JSON, Media};
use super::problem::Problem;
use super::shape;
use crate::api::{Moment, Selection};
use crate::base::limits::FILE_BYTES_MAX;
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
pub(super) fn format(call: &Call) -> Result<Option<FileFormat>, Problem> {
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
pub(super) async fn whole(
    state: &HttpState,
    headers: &HeaderMap,
    of: Selection<'_>,
    at: Option<Moment>,
    format: FileFormat,
) -> Result<Response, Problem> {
    let etag = |changed| shape::file_etag(changed, format.as_str());
    if at.is_none()
        && let Some(response) = conditional::unchanged_list(state, headers, of.namespace, etag).await?
    {
        return Ok(response);
    }
    let begin = move || FileWriter::new(format);
    let answer = state.api().fold(of, at, begin, move |file, entry| add(file, entry, format)).await?;
    let (changed, file) = answer.value;
    let file = file?;
    conditional::read(headers, etag(changed), answer.applied, || {
        let mut response = shape::empty(StatusCode::OK, answer.applied);
        *response.body_mut() = Body::from(file.finish());
        response.headers_mut().insert(header::CONTENT_TYPE, content_type(format.media_type()));
        response
    })
}

fn add(file: &mut FileWriter, entry: Entry, format: FileFormat) -> Result<(), Problem> {
    let Entry { key, content: Content { value, value_type, .. }, .. } = &entry;
    file.add(key.as_str(), (*value_type).into(), value).map_err(|unsayable| {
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
pub(super) fn content_type(media_type: &'static str) -> HeaderValue {
    match media_type.starts_with("text/") {
        true => HeaderValue::from_str(&format!("{media_type}; charset=utf-8")).expect("a media type is ASCII"),
        false => HeaderValue::from_static(media_type),
    }
}
