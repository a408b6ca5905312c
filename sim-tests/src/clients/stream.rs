//! Reads the server-sent events of a watch (HTML standard, section 9.2).

use std::time::Duration;

use axum::body::Body;
use axum::http::{Request as HttpRequest, StatusCode};
use bytes::Bytes;
use confman::base::LogId;
use http_body_util::BodyExt;
use serde_json::Value;

use super::Outcome;
use super::answer::{Answer, compacted, events, revision, version};
use super::transport::{Reply, call};
use crate::cluster::Cluster;
use crate::host::net::FIRST_CLIENT;
use crate::runtime::{elapsed, within};

/// The place on the network of the clients that [`listen`].
const PLACE: u64 = FIRST_CLIENT + 950;
const PATIENCE: Duration = Duration::from_secs(3);

/// An extension of requests for a stream, which has no end: how long to read it.
#[derive(Clone, Copy)]
pub(super) struct Listens(pub Duration);

impl Listens {
    /// Reads the body for this time, and calls `arrives` with each part.
    pub async fn to(self, mut body: Body, mut arrives: impl FnMut(&[u8])) -> Bytes {
        let (until, mut heard) = (elapsed() + self.0, Vec::new());
        while let Some(Some(Ok(frame))) = within(until.saturating_sub(elapsed()), body.frame()).await {
            let part = frame.into_data().unwrap_or_default();
            arrives(&part);
            heard.extend(part);
        }
        heard.into()
    }
}

/// Watches a namespace with a stream and this API key for this time. Returns the complete text.
pub async fn listen(
    cluster: &Cluster,
    node: u64,
    key: &str,
    namespace: &str,
    listens: Duration,
) -> Result<String, String> {
    let request = HttpRequest::get(format!("/api/v1/watch?namespace={namespace}"));
    let request = request.header("x-api-key", key).header("accept", "text/event-stream");
    let request = request.extension(Listens(listens)).body(Bytes::new()).expect("sane parts");
    match within(listens * 2 + PATIENCE, call(cluster, PLACE + node, node, request)).await {
        Some(Reply::Answer(answer)) if answer.status() == StatusCode::OK => {
            Ok(String::from_utf8_lossy(answer.body()).into_owned())
        }
        Some(Reply::Answer(answer)) => Err(answer.status().to_string()),
        _ => Err("no answer".to_owned()),
    }
}

/// The revisions whose changes are in the text of a stream.
pub fn changed_revisions(text: &str) -> Vec<LogId> {
    let id = |message: &str| message.lines().find_map(|line| line.strip_prefix("id: ")?.parse::<LogId>().ok());
    text.split("\n\n").filter(|message| message.contains("\ndata: ")).filter_map(id).collect()
}

/// Combines all events of a stream into one outcome. Ignores an incomplete message at the end.
pub(super) fn heard(answer: &Answer) -> Result<Outcome, String> {
    let text = std::str::from_utf8(answer.body()).map_err(|error| format!("a stream that is no text: {error}"))?;
    let (mut all, mut position) = (Vec::new(), None);
    let whole = text.rfind("\n\n").map_or("", |end| &text[..end]);
    for message in whole.split("\n\n") {
        let field = |name| message.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        let data = field("data").map(serde_json::from_str::<Value>).transpose();
        let data = data.map_err(|error| format!("a message that is no JSON: {error}"))?;
        if field("event") == Some("reset") {
            return compacted(&data.unwrap_or_default());
        }
        let Some(id) = field("id") else { continue };
        let id: LogId = id.parse().map_err(|_| format!("an id that is none: {id}"))?;
        if let Some(data) = data {
            let told = events(&data)?;
            if revision(&data, "revision")? != id || told.iter().any(|event| event.revision != id) {
                return Err(format!("message {id} tells of another revision"));
            }
            all.extend(told);
        }
        position = Some(id);
    }
    let next = position.ok_or("a stream that does not say where it is")?;
    Ok(Outcome::Heard { events: all, next, applied: version(answer)?.max(next) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_messages_with_changes_have_revisions() {
        let text =
            "retry: 1000\nid: 1:4\n\nid: 1:5\ndata: {\"revision\":\"1:5\"}\n\nid: 1:6\n\n: the key was revoked\n\n";
        assert_eq!(changed_revisions(text), [LogId::new(1, 5)]);
    }
}
