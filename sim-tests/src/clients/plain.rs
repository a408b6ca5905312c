//! Plain requests, which are not part of the history. The caller checks the responses itself.

use std::fmt::Display;
use std::time::Duration;

use axum::http::{Method, Request as HttpRequest, StatusCode};
use bytes::Bytes;
use confman::base::LogId;
use serde_json::Value;

use super::answer;
use super::transport::{Reply, call};
use crate::cluster::{Cluster, node_of_url};
use crate::host::net::Place;
use crate::runtime::within;

/// The first request and three redirects, which is the maximum of the REST contract.
const HOPS_MAX: usize = 4;
const PATIENCE: Duration = Duration::from_secs(5);
/// The problem type for writes that need the formats of a new version.
const UPGRADE_IN_PROGRESS: &str = "upgrade-in-progress";

/// A request that is not part of the history.
#[derive(Clone, Debug)]
pub struct Plain {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) headers: Vec<(&'static str, String)>,
    /// A string is sent as plain text.
    pub(super) body: Option<Value>,
}

/// Why a request has no response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Silence {
    NotDelivered,
    /// A write may take effect, also later.
    Unknown,
}

/// The response to a [`Plain`] request.
#[derive(Clone, Debug)]
pub struct Answered {
    /// The node that responded, after redirects.
    pub node: u64,
    pub status: StatusCode,
    /// The header `X-Confman-Version`.
    pub version: Option<LogId>,
    /// The header `X-Confman-Session`.
    pub session: Option<String>,
    pub etag: Option<String>,
    /// The body of the response: JSON, or plain text as a string. Otherwise `Null`.
    pub body: Value,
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

    fn new(method: Method, path: impl Into<String>, body: Option<Value>) -> Plain {
        Plain { method, path: path.into(), headers: Vec::new(), body }
    }

    /// Adds a header.
    pub fn with(mut self, name: &'static str, value: impl Into<String>) -> Plain {
        self.headers.push((name, value.into()));
        self
    }

    /// Adds a parameter for each value.
    pub(super) fn asking(mut self, name: &str, values: impl IntoIterator<Item: Display>) -> Plain {
        for value in values {
            self.path += &format!("{}{name}={value}", if self.path.contains('?') { '&' } else { '?' });
        }
        self
    }

    /// Sends the request to a node, and follows redirects. An empty `key` sends no API key. `None` if there is no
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
        let (mut node, mut path) = (first, self.path.clone());
        for _ in 0..HOPS_MAX {
            let response = match within(PATIENCE, call(cluster, place, node, self.to_http(&path, key))).await {
                Some(Reply::Answer(response)) => response,
                Some(Reply::NotDelivered(_)) => return Err(Silence::NotDelivered),
                Some(Reply::Broken) | None => return Err(Silence::Unknown),
            };
            let header = |name: &str| Some(response.headers().get(name)?.to_str().ok()?.to_owned());
            if response.status() != StatusCode::TEMPORARY_REDIRECT {
                let (status, version) = (response.status(), answer::version(&response).ok());
                let body = if header("content-type").is_some_and(|it| it.starts_with("text/plain")) {
                    String::from_utf8_lossy(response.body()).into()
                } else {
                    answer::json(&response).unwrap_or_default()
                };
                return Ok(Answered {
                    node,
                    status,
                    version,
                    session: header("x-confman-session"),
                    etag: header("etag"),
                    body,
                });
            }
            let target =
                |to: &str| Some((node_of_url(to)?, format!("/{}", to.strip_prefix("http://")?.split_once('/')?.1)));
            (node, path) = answer::location(&response).and_then(target).ok_or(Silence::Unknown)?;
        }
        Err(Silence::Unknown)
    }

    fn to_http(&self, path: &str, key: &str) -> HttpRequest<Bytes> {
        let mut request = HttpRequest::builder().method(self.method.clone()).uri(path);
        if !key.is_empty() {
            request = request.header("x-api-key", key);
        }
        for (name, value) in &self.headers {
            request = request.header(*name, value.as_str());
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

impl Display for Plain {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.method, self.path)?;
        self.headers.iter().try_for_each(|(name, value)| write!(f, ", {name}: {value}"))?;
        self.body.iter().try_for_each(|body| write!(f, ", {body}"))
    }
}

impl Answered {
    /// The last segment of the type of a problem. Empty for a success.
    pub fn slug(&self) -> &str {
        // An entry also has a type.
        let kind = self.body["type"].as_str().filter(|_| !self.status.is_success());
        kind.and_then(|kind| kind.rsplit('/').next()).unwrap_or_default()
    }

    /// Whether nothing was written because the cluster still uses the formats of the old version.
    pub fn waits_for_upgrade(&self) -> bool {
        self.slug() == UPGRADE_IN_PROGRESS
    }
}
