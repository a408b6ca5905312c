//! Conversion of domain types to wire types and responses.

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::limits::ENTRY_JSON_BYTES;
use confman_core::base::{JsonValue, LogId};
use confman_core::{model, wire};
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::http::endpoint::Header;

pub(crate) const X_CONFMAN_VERSION: HeaderName = HeaderName::from_static("x-confman-version");

pub(crate) const VERSION: Header = Header {
    name: "X-Confman-Version",
    description: "The revision of the write, or what this node had applied when it read.",
    example: "5:57",
    required: false,
};

pub(crate) const X_CONFMAN_WARNING: HeaderName = HeaderName::from_static("x-confman-warning");

pub(crate) const WARNING: Header = Header {
    name: "X-Confman-Warning",
    description: "What the client should know, although its request has succeeded. Several warnings are joined by `; `.",
    example: "the groups are not at one moment",
    required: false,
};

pub(crate) const ETAG: Header = Header {
    name: "ETag",
    description: "The revision of what is shown, and its format if that is not JSON.",
    example: "\"5:42\"",
    required: true,
};

/// A version token as a header value.
pub(crate) fn version(id: LogId) -> HeaderValue {
    let quoted = quoted(id);
    HeaderValue::from_bytes(&quoted[1..quoted.len() - 1]).expect("a version token is ASCII")
}

/// The ETag of an entry or a namespace, in JSON.
pub(crate) fn etag(revision: LogId) -> HeaderValue {
    HeaderValue::from_bytes(&quoted(revision)).expect("a version token is ASCII")
}

/// Much faster than `format!`.
fn quoted(id: LogId) -> Vec<u8> {
    let mut text = Vec::with_capacity(48);
    id.write_json(&mut text);
    text
}

/// The ETag of a page of a list. `changed` is the revision that last changed the list, or `None` if there is none. The
/// ETag is weak, because a page also shows its own revision, which can grow while the list stays the same.
pub(crate) fn list_etag(changed: Option<LogId>) -> HeaderValue {
    let changed = changed.unwrap_or_default();
    HeaderValue::from_str(&format!("W/\"{changed}\"")).expect("a version token is ASCII")
}

/// The ETag of a list that contains only what these grants allow to read: other grants see another list.
pub(crate) fn filtered_list_etag(changed: Option<LogId>, grants: &model::Grants) -> HeaderValue {
    if grants.require(model::Role::Reader, None).is_ok() {
        return list_etag(changed);
    }
    varied(list_etag(changed), &grants.to_string())
}

/// The ETag of a list or file that shows the secrets of these rights.
pub(crate) fn for_rights(etag: HeaderValue, rights: Option<&model::Grants>) -> HeaderValue {
    if let Some(rights) = rights { varied(etag, &rights.to_string()) } else { etag }
}

/// The ETag of the same content in other bytes.
pub(crate) fn weak(etag: HeaderValue) -> HeaderValue {
    let strong = etag.as_bytes().strip_prefix(b"W/").unwrap_or(etag.as_bytes());
    HeaderValue::from_bytes(&[b"W/", strong].concat()).expect("it was a header value")
}

/// An ETag that also depends on a text.
pub(crate) fn varied(etag: HeaderValue, text: &str) -> HeaderValue {
    let (open, digest) = (&etag.as_bytes()[..etag.len() - 1], hex::encode(&Sha256::digest(text)[..8]));
    HeaderValue::from_bytes(&[open, b";", digest.as_bytes(), b"\""].concat()).expect("hexadecimal digits are ASCII")
}

/// The ETag of a page over several groups, which no single revision identifies.
pub(crate) fn content_etag(content: &impl Serialize) -> HeaderValue {
    let digest = Sha256::digest(to_json(content));
    HeaderValue::from_str(&format!("W/\"0:0;{}\"", hex::encode(&digest[..16]))).expect("hexadecimal digits are ASCII")
}

/// The ETag of a list as a file. It is strong, because the file contains nothing but the list.
pub(crate) fn file_etag(changed: Option<LogId>, format: &str) -> HeaderValue {
    let changed = changed.unwrap_or_default();
    HeaderValue::from_str(&format!("\"{changed};{format}\"")).expect("a version token and a word are ASCII")
}

/// The ETag of a value alone. It differs from that of the entry in JSON, because each representation needs its own
/// ETag (RFC 9110, section 8.8.3).
pub(crate) fn raw_etag(revision: LogId) -> HeaderValue {
    HeaderValue::from_str(&format!("\"{revision};raw\"")).expect("a version token is ASCII")
}

/// The number of headers that most responses have.
const HEADERS_EXPECTED: usize = 8;

/// A JSON response, with the version that was read or written.
pub(crate) fn json(status: StatusCode, version_seen: Option<LogId>, body: &impl Serialize) -> Response {
    json_bytes(status, version_seen, to_json(body))
}

/// Serializes a body to JSON.
pub(crate) fn to_json(body: &impl Serialize) -> Vec<u8> {
    let mut json = Vec::with_capacity(512);
    append_json(&mut json, body);
    json
}

pub(crate) fn append_json(json: &mut Vec<u8>, value: &impl Serialize) {
    serde_json::to_writer(json, value).expect("wire shapes are plain data with string keys");
}

/// A response with a body that is already JSON.
pub(crate) fn json_bytes(status: StatusCode, version_seen: Option<LogId>, body: impl Into<Body>) -> Response {
    let mut response = with_body(status, body.into());
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    with_version(response, version_seen)
}

/// A response without a body.
pub(crate) fn empty(status: StatusCode, version_seen: Option<LogId>) -> Response {
    with_version(with_body(status, Body::empty()), version_seen)
}

fn with_body(status: StatusCode, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().reserve(HEADERS_EXPECTED);
    response
}

fn with_version(mut response: Response, version_seen: Option<LogId>) -> Response {
    if let Some(seen) = version_seen {
        response.headers_mut().insert(X_CONFMAN_VERSION, version(seen));
    }
    response
}

/// A response with an entry. See [`wire::EntryView::write_as`].
pub(crate) fn entry(
    status: StatusCode,
    version_seen: Option<LogId>,
    entry: &model::Entry,
    (descendant, plain): (&model::Namespace, Option<&str>),
) -> Response {
    let mut json = Vec::with_capacity(entry.content.value.len() + ENTRY_JSON_BYTES);
    wire::EntryView { entry, members: None }.write_as(descendant, plain, &mut json);
    json_bytes(status, version_seen, json)
}

pub(crate) fn pagination(limit: usize, next_cursor: Option<String>) -> wire::Pagination {
    wire::Pagination { limit, has_more: next_cursor.is_some(), next_cursor }
}
