//! One request to one node, with its response.

use std::time::Duration;

use axum::http::{Response, StatusCode};
use bytes::Bytes;
use confman_core::base::LogId;
use flate2::bufread::GzDecoder;
use serde_json::{Value, json};

use super::Request;
use super::pattern::brief;

/// One request to one node.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// Its `X-Request-ID`, which no other one has.
    pub id: String,
    /// What the client calls it. All attempts of an operation have the same name.
    pub operation: String,
    /// `None` for what the client library has told its user, and for the writes of old data.
    pub node: Option<u64>,
    pub request: Request,
    /// Method, path and headers, for messages.
    pub text: String,
    /// When the node received it.
    pub began: Duration,
    /// What the node sent, and when. The client may not have received it.
    pub response: Option<(Duration, Response<Bytes>)>,
    /// Its events in the trace.
    pub events: Vec<u64>,
}

impl Exchange {
    /// The time of its response, or else its beginning.
    pub fn ended(&self) -> Duration {
        self.response.as_ref().map_or(self.began, |(at, _)| *at)
    }

    /// The request with its ID and its time, in one line.
    pub fn asked(&self) -> String {
        format!("{}, received at {:.3} s: {}", self.id, self.began.as_secs_f64(), self.text)
    }

    /// Adds the request and its response to the text of a violation.
    pub(super) fn describe(&self, told: &Answered, what: &str) -> String {
        let version = told.version.map(|version| format!(" at {version}")).unwrap_or_default();
        let by = self.node.map_or("the client library".to_owned(), |node| format!("node {node}"));
        let status = told.status.as_u16();
        let body = if told.body.is_null() { "without a body".to_owned() } else { brief(&told.body) };
        let target = self.text.split(['?', ',']).next().unwrap_or_default();
        let outcome = format!("{status} {}", told.slug());
        let title = format!("{target} gets {}, but {what}", outcome.trim_end());
        format!("{title}\n  {}\n  {by} responds{version}: {status} {body}", self.asked())
    }
}

/// The header `X-Confman-Version`.
pub fn version_of(response: &Response<Bytes>) -> Option<LogId> {
    response.headers().get("x-confman-version")?.to_str().ok()?.parse().ok()
}

/// The versions in a text with commas.
pub fn versions(text: &str) -> Vec<LogId> {
    text.split(',').filter_map(|version| version.parse().ok()).collect()
}

/// A response, parsed.
#[derive(Clone, Debug)]
pub struct Answered {
    /// The node that responded.
    pub node: u64,
    pub status: StatusCode,
    /// The header `X-Confman-Version`.
    pub version: Option<LogId>,
    /// The header `X-Confman-Session`.
    pub session: Option<String>,
    pub etag: Option<String>,
    /// The header `X-Consul-Index`.
    pub index: Option<u64>,
    /// JSON, or plain text as a string. A stream is like the response to a long poll, with the further members `start`,
    /// `reset` and `invalid`. Any other body is `Null`.
    pub body: Value,
}

impl Answered {
    pub fn of(node: u64, response: &Response<Bytes>) -> Answered {
        let header = |name: &str| Some(response.headers().get(name)?.to_str().ok()?.to_owned());
        let is_compressed = header("content-encoding").is_some() && !response.body().is_empty();
        let bytes = if is_compressed { decompressed(response.body()) } else { response.body().clone() };
        let text = || String::from_utf8_lossy(&bytes);
        let body = match header("content-type").unwrap_or_default().split(';').next() {
            Some("text/plain" | "text/x-java-properties" | "application/yaml" | "application/toml") => text().into(),
            Some("text/event-stream") => of_stream(&text()),
            _ => serde_json::from_slice(&bytes).unwrap_or_default(),
        };
        let (status, version) = (response.status(), version_of(response));
        let index = header("x-consul-index").and_then(|index| index.parse().ok());
        Answered { node, status, version, index, session: header("x-confman-session"), etag: header("etag"), body }
    }

    /// The last segment of the type of a problem. Empty for a success.
    pub fn slug(&self) -> &str {
        // An entry also has a type.
        let kind = self.body["type"].as_str().filter(|_| !self.status.is_success());
        kind.and_then(|kind| kind.rsplit('/').next()).unwrap_or_default()
    }

    /// Whether the node could not serve the request now, and has not executed it.
    pub fn is_unavailable(&self) -> bool {
        [307, 503, 507].contains(&self.status.as_u16())
    }

    /// Whether it leaves open if a write takes effect.
    pub fn is_in_doubt(&self) -> bool {
        self.status.is_server_error() && !self.is_unavailable()
    }

    pub fn items(&self) -> &[Value] {
        self.body["items"].as_array().map_or(&[], Vec::as_slice)
    }

    pub fn next_cursor(&self) -> Option<&str> {
        self.body["pagination"]["nextCursor"].as_str()
    }
}

/// An invalid body becomes a text that the model expects nowhere.
pub fn decompressed(mut body: &[u8]) -> Bytes {
    match std::io::read_to_string(GzDecoder::new(&mut body)) {
        Ok(text) if body.is_empty() => text.into(),
        read => json!(format!("invalid gzip: {:?}", read.err())).to_string().into(),
    }
}

/// Combines server-sent events (HTML standard, section 9.2). Ignores an incomplete message at the end.
fn of_stream(text: &str) -> Value {
    let (mut body, mut events, mut withheld) = (json!({}), Vec::new(), Vec::new());
    for message in text.rfind("\n\n").map_or("", |end| &text[..end]).split("\n\n") {
        let field = |name| message.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        let mut data: Value = field("data").and_then(|data| serde_json::from_str(data).ok()).unwrap_or_default();
        if field("event") == Some("reset") {
            body["reset"] = data;
            break;
        }
        let Some(id) = field("id") else { continue };
        if body["start"].is_null() {
            body["start"] = id.into();
        }
        body["next"] = id.into();
        if field("data").is_some() {
            let told = if let Value::Array(told) = data["events"].take() { told } else { Vec::new() };
            let is_own = |event: &Value| event["revision"] == data["revision"];
            withheld.extend(data["withheld"].as_array().into_iter().flatten().cloned());
            if (told.is_empty() && data["withheld"].is_null())
                || !told.iter().all(is_own)
                || events.last().is_some_and(is_own)
            {
                body["invalid"] = format!("message {id} must have all events of one revision").into();
            }
            events.extend(told);
        }
    }
    body["events"] = events.into();
    if !withheld.is_empty() {
        body["withheld"] = withheld.into();
    }
    body
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_has_one_message_for_each_revision() {
        let message = |id| format!("id: {id}\ndata: {}\n\n", json!({ "revision": id, "events": [{ "revision": id }] }));
        let body = of_stream(&format!("retry: 1000\nid: 1:4\n\n{}id: 1:6\n\nid: 1:7\ndata: {{", message("1:5")));
        assert_eq!(body, json!({ "start": "1:4", "next": "1:6", "events": [{ "revision": "1:5" }] }));
        assert!(of_stream(&message("1:5").repeat(2))["invalid"].is_string());
        assert_eq!(of_stream("event: reset\ndata: {\"status\":410}\n\n")["reset"]["status"], 410);
    }
}
