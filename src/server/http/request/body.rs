//! Request bodies: JSON or plain text, up to a maximum size.

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, header};
use bytes::Bytes;
use confman_core::base::limits::{BODY_BYTES_MAX, JSON_NODES_MAX};
use confman_core::base::text;
use confman_core::host::Host;
use confman_core::syntax::json::count_nodes;
use confman_core::wire::{self, Slug};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde::de::DeserializeOwned;

use crate::http::response::problem::Problem;

/// Reads a JSON object. If it is invalid, the error shows `example`.
pub(crate) fn json<T: DeserializeOwned + Send + 'static>(
    host: &Host,
    headers: &HeaderMap,
    body: Body,
    example: &'static str,
) -> impl Future<Output = Result<T, Problem>> {
    json_within(host, headers, body, example, JSON_NODES_MAX)
}

/// Like [`json`], with another limit on the number of names and values.
pub(crate) async fn json_within<T: DeserializeOwned + Send + 'static>(
    host: &Host,
    headers: &HeaderMap,
    body: Body,
    example: &'static str,
    nodes_max: usize,
) -> Result<T, Problem> {
    if !is(headers, "application/json")? {
        return Err(of_other_type(headers));
    }
    let bytes = read(headers, body).await?;
    let parsed = host.compute(bytes.len(), move || parse(&bytes, nodes_max)).await;
    parsed.map_err(|error| invalid(&error.to_string(), example))
}

/// The problem of a body that does not parse.
pub(crate) fn invalid(why: &str, example: &str) -> Problem {
    Problem::invalid(format!("invalid body: {why}")).rest_advice(&format!(". Send one like {example}"))
}

/// Like [`json`], of a body that may be omitted. Returns the default for all that [`none`] accepts.
pub(crate) async fn optional_json<T: DeserializeOwned + Default + Send + 'static>(
    host: &Host,
    headers: &HeaderMap,
    body: Body,
    example: &'static str,
) -> Result<T, Problem> {
    let bytes = read(headers, body).await?;
    if is_empty(&bytes) {
        return Ok(T::default());
    }
    json(host, headers, Body::from(bytes), example).await
}

fn is_empty(body: &[u8]) -> bool {
    matches!(body.trim_ascii(), b"" | b"{}")
}

/// Whether the body is plain text, not JSON.
pub(crate) fn is_text(headers: &HeaderMap) -> Result<bool, Problem> {
    is(headers, "text/plain")
}

/// Reads a plain text body.
pub(crate) async fn plain(headers: &HeaderMap, body: Body) -> Result<String, Problem> {
    let bytes = read(headers, body).await?;
    let refuse = |why| Problem::invalid(format!("the body is not text: {why}, or encode binary values with base64"));
    text(&bytes).map(str::to_owned).map_err(refuse)
}

/// Fails if there is a body. `{}` is accepted, because some clients send it instead of no body.
pub(crate) async fn none(body: Body, instead: &str) -> Result<(), Problem> {
    let says_nothing = match Limited::new(body, 64).collect().await {
        Ok(collected) => is_empty(&collected.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => false,
        Err(_) => return Err(incomplete()),
    };
    if says_nothing { Ok(()) } else { Err(Problem::invalid(format!("this request takes no body: {instead}"))) }
}

fn parse<T: DeserializeOwned>(bytes: &[u8], nodes_max: usize) -> Result<T, String> {
    if bytes.len() > nodes_max && count_nodes(bytes) > nodes_max {
        return Err(format!("it has more than {nodes_max} names and values"));
    }
    let text = text(bytes).map_err(|error| error.to_string())?;
    match text.trim_ascii_start().chars().next() {
        Some('{') => wire::from_json(text).map_err(|error| {
            let message = error.to_string();
            // It would quote a value, which may be a secret.
            match message.rfind(", expected ").filter(|_| message.starts_with("invalid") && text.contains("\"secret\""))
            {
                Some(rest) => format!("a member has the wrong type{}", &message[rest..]),
                None => message,
            }
        }),
        Some(_) => Err("it is not a JSON object".to_owned()),
        None => Err("it is empty".to_owned()),
    }
}

/// Whether the body has this media type. Fails if the body is compressed or not in UTF-8.
fn is(headers: &HeaderMap, media_type: &str) -> Result<bool, Problem> {
    let refuse = |detail: String| Err(Problem::new(Slug::UnsupportedMediaType, detail));
    let mut codings = headers.get_all(header::CONTENT_ENCODING).iter();
    if let Some(coding) = codings.find(|coding| !coding.as_bytes().eq_ignore_ascii_case(b"identity")) {
        // The header tells this refusal from that of a media type (RFC 9110, section 12.5.3).
        return refuse(format!("send the body without Content-Encoding {coding:?}"))
            .map_err(|problem| problem.header(header::ACCEPT_ENCODING, HeaderValue::from_static("identity")));
    }
    let mut given = headers.get_all(header::CONTENT_TYPE).iter();
    let (content_type, another) = (given.next().and_then(|value| value.to_str().ok()), given.next());
    let mut parts = content_type.unwrap_or_default().split(';').map(str::trim);
    let is_it = parts.next().unwrap_or_default().eq_ignore_ascii_case(media_type) && another.is_none();
    let is_utf8 = |parameter: &str| {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        !name.eq_ignore_ascii_case("charset") || value.trim_matches('"').eq_ignore_ascii_case("utf-8")
    };
    if is_it && !parts.all(is_utf8) { refuse("send the body in UTF-8".to_owned()) } else { Ok(is_it) }
}

fn of_other_type(headers: &HeaderMap) -> Problem {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let form = content_type.to_ascii_lowercase().starts_with("application/x-www-form-urlencoded");
    let detail = if form {
        "the body came as a form, which is what curl -d sends: add -H 'Content-Type: application/json'"
    } else {
        "send JSON, and say so: Content-Type: application/json"
    };
    Problem::new(Slug::UnsupportedMediaType, detail)
}

pub(crate) async fn read(headers: &HeaderMap, body: Body) -> Result<Bytes, Problem> {
    // The only transfer coding that hyper decodes is `chunked` (RFC 9112, section 6.1).
    let is_unknown = |coding: &&HeaderValue| !coding.as_bytes().eq_ignore_ascii_case(b"chunked");
    if let Some(coding) = headers.get(header::TRANSFER_ENCODING).filter(is_unknown) {
        let detail =
            format!("send the body without Transfer-Encoding {coding:?}: chunked is the only one that this takes");
        return Err(Problem::new(Slug::NotImplemented, detail));
    }
    let announced = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    if announced.is_some_and(|announced| announced > BODY_BYTES_MAX as u64) {
        return Err(too_large());
    }
    match Limited::new(body, BODY_BYTES_MAX).collect().await {
        Ok(collected) => Ok(collected.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(too_large()),
        Err(_) => Err(incomplete()),
    }
}

fn incomplete() -> Problem {
    Problem::invalid("the body ended before it was complete: send it again")
}

fn too_large() -> Problem {
    Problem::new(Slug::PayloadTooLarge, format!("a body is at most {BODY_BYTES_MAX} bytes"))
}
