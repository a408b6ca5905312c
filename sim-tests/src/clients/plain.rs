//! An HTTP request as plain data.

use std::fmt::Display;
use std::time::Duration;

use axum::http::{Method, Request as HttpRequest, StatusCode};
use bytes::Bytes;
use serde_json::{Value, json};

use super::transport::{Listens, Reply, call};
use crate::cluster::{ADMIN_KEY, Cluster, node_of_url};
use crate::coverage::Point;
use crate::history::Answered;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::runtime::elapsed;

/// The first request and three redirects, which is the maximum of the REST contract.
const HOPS_MAX: usize = 4;
/// The place on the network of the clients that [probe] the first node.
const PROBES: Place = FIRST_CLIENT + 900;

/// See the module.
#[derive(Clone, Debug)]
pub struct Plain {
    pub method: Method,
    pub path: String,
    pub headers: Vec<(&'static str, String)>,
    /// A string is sent as plain text.
    pub body: Option<Value>,
    /// The timeout, including redirects.
    pub patience: Duration,
    /// How long to read a stream, which has no end.
    pub listens: Option<Duration>,
}

/// Why a request has no response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Silence {
    NotDelivered,
    /// A write may take effect, also later.
    Unknown,
    /// The nodes redirect it without an end, or to a URL that no node has.
    Misdirected,
}

impl Plain {
    pub fn get(path: impl Into<String>) -> Plain {
        Plain::new(Method::GET, path, None)
    }

    pub fn put(path: impl Into<String>, body: Value) -> Plain {
        Plain::new(Method::PUT, path, Some(body))
    }

    pub fn post(path: impl Into<String>, body: Option<Value>) -> Plain {
        Plain::new(Method::POST, path, body)
    }

    pub fn delete(path: impl Into<String>) -> Plain {
        Plain::new(Method::DELETE, path, None)
    }

    /// Sets the entry `namespace/key` to a string.
    pub fn set(entry: &str, value: &str) -> Plain {
        Plain::put(format!("/api/v1/config/{entry}"), json!({ "value": value }))
    }

    fn new(method: Method, path: impl Into<String>, body: Option<Value>) -> Plain {
        Plain { method, path: path.into(), headers: Vec::new(), body, patience: Duration::from_secs(5), listens: None }
    }

    /// Sets a header.
    pub fn with(mut self, name: &'static str, value: impl Into<String>) -> Plain {
        self.headers.retain(|(other, _)| *other != name);
        self.headers.push((name, value.into()));
        self
    }

    /// By default, a follower forwards a write with a bearer token, and redirects any other.
    pub fn with_key(self, secret: &str, as_bearer: bool) -> Plain {
        if as_bearer { self.with("authorization", format!("Bearer {secret}")) } else { self.with("x-api-key", secret) }
    }

    /// Adds a parameter for each value.
    pub fn asking(mut self, name: &str, values: impl IntoIterator<Item: Display>) -> Plain {
        for value in values {
            self.path += &format!("{}{name}={value}", if self.path.contains('?') { '&' } else { '?' });
        }
        self
    }

    pub fn within(self, patience: Duration) -> Plain {
        Plain { patience, ..self }
    }

    /// Asks a watch for a stream.
    pub fn listening(self, listens: Duration) -> Plain {
        Plain { listens: Some(listens), ..self }.with("accept", "text/event-stream")
    }

    /// Sends the request to a node, and follows redirects. An empty `key` adds no API key. `None` if there is no
    /// response: a write may then take effect, also later.
    pub async fn send(&self, cluster: &Cluster, place: Place, first: u64, key: &str) -> Option<Answered> {
        self.try_send(cluster, place, first, key).await.ok()
    }

    pub(super) async fn try_send(
        &self,
        cluster: &Cluster,
        place: Place,
        first: u64,
        key: &str,
    ) -> Result<Answered, Silence> {
        let (mut node, mut path, deadline) = (first, self.path.clone(), elapsed() + self.patience);
        for _ in 0..HOPS_MAX {
            let request = self.to_http(&path, key);
            let response =
                match cluster.world().flights.until(place, deadline, call(cluster, place, node, request)).await {
                    Some(Reply::Answer(response)) => response,
                    Some(Reply::NotDelivered(_)) => return Err(Silence::NotDelivered),
                    Some(Reply::Broken) | None => return Err(Silence::Unknown),
                };
            if response.status() != StatusCode::TEMPORARY_REDIRECT {
                return Ok(Answered::of(node, &response));
            }
            cluster.world().trace.sometimes(Point::RedirectFollowed);
            let location = response.headers().get("location").and_then(|location| location.to_str().ok());
            let target =
                |to: &str| Some((node_of_url(to)?, format!("/{}", to.strip_prefix("http://")?.split_once('/')?.1)));
            (node, path) = location.and_then(target).ok_or(Silence::Misdirected)?;
        }
        Err(Silence::Misdirected)
    }

    pub fn to_http(&self, path: &str, key: &str) -> HttpRequest<Bytes> {
        let mut request = HttpRequest::builder().method(self.method.clone()).uri(path);
        if !key.is_empty() {
            request = request.header("x-api-key", key);
        }
        for (name, value) in &self.headers {
            request = request.header(*name, value.as_str());
        }
        if let Some(listens) = self.listens {
            request = request.extension(Listens(listens));
        }
        let body = match &self.body {
            Some(body) => {
                request =
                    request.header("content-type", if body.is_string() { "text/plain" } else { "application/json" });
                body.as_str().map_or_else(|| body.to_string(), str::to_owned)
            }
            None => String::new(),
        };
        request.body(Bytes::from(body)).expect("made of sane parts")
    }
}

/// Checks that a node serves requests: it acknowledges a write, and knows the leader of group 0. The write can be in
/// another group, but a node that has restarted refuses all reads until it hears from that leader.
pub async fn probe(cluster: &Cluster, node: u64) -> Result<(), String> {
    let write = Plain::set(&format!("probe/node.{node}"), "").within(Duration::from_secs(3));
    let write = write.with_key(ADMIN_KEY, node.is_multiple_of(2));
    match write.try_send(cluster, PROBES + node, node, "").await {
        Ok(told) if !told.status.is_success() => Err(format!("{} {}", told.status, told.body["detail"])),
        Ok(_) if cluster.node(node).is_some_and(|(_, it)| it.observe().leader.is_some()) => Ok(()),
        Ok(_) => Err("it knows no leader of group 0".to_owned()),
        Err(silence) => Err(format!("no response: {silence:?}")),
    }
}
