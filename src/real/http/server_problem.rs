use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode, header};
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

/// RFC 9110, section 5.6.7.
const IMF_FIXDATE: &[BorrowedFormatItem<'_>] =
    format_description!("[weekday repr:short], [day] [month repr:short] [year] [hour]:[minute]:[second] GMT");
const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// A problem that the server reports itself, because the router cannot. It has the format of all other problems, and
/// closes the connection.
///
/// Slugs and titles must match the table of problems, which `real/` may not import. A black-box test compares them.
pub(super) struct ServerProblem {
    pub status: StatusCode,
    pub slug: &'static str,
    pub title: &'static str,
    /// Includes what to do next.
    pub detail: &'static str,
}

pub(super) const HEADER_TIMEOUT: ServerProblem = ServerProblem {
    status: StatusCode::REQUEST_TIMEOUT,
    slug: "invalid-request",
    title: "Invalid request",
    detail: "timeout while reading the request headers: send the request again",
};
pub(super) const BODY_TIMEOUT: ServerProblem =
    ServerProblem { detail: "timeout while reading the request body: send the request again", ..HEADER_TIMEOUT };
pub(super) const HEADER_TOO_LARGE: ServerProblem = ServerProblem {
    status: StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
    slug: "header-too-large",
    title: "Request headers too large",
    detail: "a request's line and headers have at most 32768 bytes and 100 headers: send less",
};
pub(super) const MALFORMED_REQUEST: ServerProblem = ServerProblem {
    status: StatusCode::BAD_REQUEST,
    slug: "invalid-request",
    title: "Invalid request",
    detail: "malformed HTTP/1.1 request: correct the request line and the headers",
};
pub(super) const INVALID_HOST_HEADER: ServerProblem =
    ServerProblem { detail: "an HTTP/1.1 request must have exactly one Host header", ..MALFORMED_REQUEST };
pub(super) const TLS_REQUIRED: ServerProblem =
    ServerProblem { detail: "this port requires TLS: use https:// instead of http://", ..MALFORMED_REQUEST };
pub(super) const TOO_MANY_CONNECTIONS: ServerProblem = ServerProblem {
    status: StatusCode::SERVICE_UNAVAILABLE,
    slug: "overloaded",
    title: "Overloaded",
    detail: "too many connections to this node: use another node, or retry after a second",
};
pub(super) const REQUEST_MEMORY_EXHAUSTED: ServerProblem = ServerProblem {
    detail: "nothing was changed: this node is busy with large requests. Use another node, or retry after a second",
    ..TOO_MANY_CONNECTIONS
};
pub(super) const RESPONSE_MEMORY_EXHAUSTED: ServerProblem = ServerProblem {
    detail: "this node is busy with large responses: use another node, or retry after a second",
    ..TOO_MANY_CONNECTIONS
};

impl ServerProblem {
    /// The response to a request for `path`, which is empty if it is unknown. `request_id` is the ID that the request
    /// already has, if any.
    pub fn response(&self, path: &str, request_id: Option<HeaderValue>) -> Response<Bytes> {
        let id = request_id.unwrap_or_else(new_request_id);
        let escaped = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
        let (id_text, path) = (escaped(id.to_str().unwrap_or_default()), escaped(path));
        let ServerProblem { status, slug, title, detail } = self;
        let body = format!(
            "{{\"type\":\"https://confman/errors/{slug}\",\"title\":\"{title}\",\"status\":{},\"detail\":\"{detail}\",\
             \"instance\":\"{path}\",\"requestId\":\"{id_text}\",\"docs\":\"/docs/errors#{slug}\"}}",
            status.as_u16()
        );
        let mut response = Response::new(Bytes::from(body));
        *response.status_mut() = *status;
        let length = response.body().len();
        let headers = response.headers_mut();
        let mut set = |name, value| headers.insert(name, HeaderValue::from_static(value));
        set(header::CONTENT_TYPE, "application/problem+json");
        set(header::CACHE_CONTROL, "private, no-cache");
        set(
            header::VARY,
            "Accept, Accept-Encoding, Authorization, X-API-Key, X-Confman-Consistency, X-Confman-Min-Version",
        );
        set(header::CONNECTION, "close");
        if *status == StatusCode::SERVICE_UNAVAILABLE {
            set(header::RETRY_AFTER, "1");
        }
        headers.insert(header::CONTENT_LENGTH, HeaderValue::from(length));
        headers.insert(X_REQUEST_ID, id);
        response
    }

    /// The response as bytes, for connections on which hyper has no request to respond to.
    pub fn bytes(&self) -> Vec<u8> {
        let response = self.response("", None);
        let mut bytes = format!("HTTP/1.1 {}\r\n", response.status()).into_bytes();
        // A response must have a date (RFC 9110, section 6.6.1). hyper adds it only to responses that it sends itself.
        if let Ok(date) = OffsetDateTime::now_utc().format(IMF_FIXDATE) {
            bytes.extend(format!("date: {date}\r\n").into_bytes());
        }
        for (name, value) in response.headers() {
            bytes.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
        }
        bytes.extend_from_slice(b"\r\n");
        bytes.extend_from_slice(response.body());
        bytes
    }
}

/// The request ID that the router has set on its response.
pub(super) fn request_id(headers: &HeaderMap) -> Option<HeaderValue> {
    headers.get(X_REQUEST_ID).cloned()
}

fn new_request_id() -> HeaderValue {
    let mut bits = [0; 16];
    // Without random bytes the ID is all zeros, which is better than no response.
    let _ = getrandom::fill(&mut bits);
    HeaderValue::from_str(&format!("{:032x}", u128::from_be_bytes(bits))).expect("hexadecimal digits are visible ASCII")
}
