//! Lists and files that are sent while they are read.

use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::base::limits::RESPONSE_PART_BYTES;
use confman_core::host::PartBytes;
use confman_service::features::Reader;
use confman_service::replica::{ListAnswer, ReadError, UnreadEntries};
use futures_util::{StreamExt, stream};

use super::shape;
use crate::http::rest::file::content_type;

/// A part of a body, and the entries after it.
pub(crate) struct Part {
    pub bytes: Vec<u8>,
    pub unread: Option<UnreadEntries>,
}

/// A response that begins with `first`. Each further part is read when the client has taken the previous one, and
/// encoded by `encode`. If that read fails, the connection is closed before the end of the body.
pub(crate) fn response(
    reader: &Reader<'_>,
    version: Option<LogId>,
    media_type: &'static str,
    first: Part,
    encode: impl Fn(ListAnswer) -> Result<Part, ReadError> + Clone + Send + 'static,
) -> Response {
    let mut response = shape::empty(StatusCode::OK, version);
    response.headers_mut().insert(header::CONTENT_TYPE, content_type(media_type));
    if first.unread.is_none() {
        return response.map(|_| Body::from(first.bytes));
    }
    response.extensions_mut().insert(PartBytes(first.bytes.len().max(RESPONSE_PART_BYTES.get())));
    let rest = stream::try_unfold((reader.parts(), first.unread, encode), |(parts, unread, encode)| async move {
        let Some(unread) = unread else { return Ok::<_, ReadError>(None) };
        let part = parts.next(unread, encode.clone()).await.flatten();
        let part = part.inspect_err(|error| tracing::info!(%error, "cannot send the rest of a response"))?;
        Ok(Some((part.bytes, (parts, part.unread, encode))))
    });
    response.map(|_| Body::from_stream(stream::iter([Ok(first.bytes)]).chain(rest)))
}
