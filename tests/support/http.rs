//! A plain HTTP client. It follows no redirects, and no status is an error unless the test says so.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman::base::{LogId, VersionVector};
use serde_json::Value;
use ureq::Agent;
use ureq::http::Request;

use super::{PATIENCE, SuchThat};

/// A client with its own connections.
pub struct Http {
    agent: Agent,
    /// The versions of the last writes, which each read must see. `None` if reads may be stale.
    written: Option<Arc<Mutex<VersionVector>>>,
}

/// A complete response.
#[derive(Clone, Debug)]
pub struct Answer {
    pub status: u16,
    pub headers: BTreeMap<String, String>,
    pub body: String,
}

/// The reason why there is no response. Tests only need to know whether the request may have reached the node.
#[derive(Clone)]
pub enum Failed {
    /// There was no connection, so nothing was sent.
    NotSent(String),
    /// Any later failure. The request may have taken effect.
    Unknown(String),
}

impl Http {
    pub fn new() -> Http {
        Http::with_patience(PATIENCE)
    }

    /// A client with this timeout.
    pub fn with_patience(patience: Duration) -> Http {
        let config = Agent::config_builder()
            .timeout_global(Some(patience))
            .http_status_as_error(false)
            .max_redirects(0)
            .max_redirects_will_error(false)
            .proxy(None)
            .build();
        Http { agent: config.new_agent(), written: None }
    }

    /// A client that sends the version of its last write with every read, unless the read names its own consistency.
    pub fn with_session(self) -> Http {
        Http { written: Some(Arc::default()), ..self }
    }

    /// The same client, whose reads return what the node has at that moment.
    pub fn stale(&self) -> Http {
        Http { agent: self.agent.clone(), written: None }
    }

    /// Makes later reads see a write of another client.
    pub fn saw(&self, version: &str) {
        if let (Some(written), Ok(version)) = (&self.written, version.parse::<LogId>()) {
            written.lock().expect("no holder of this lock panics").extend([version]);
        }
    }

    /// The version that a read must see.
    fn min_version(&self, url: &str, headers: &[(&str, &str)]) -> Option<String> {
        let has_own = url.contains("minVersion=")
            || url.contains("consistency=")
            || headers.iter().any(|(name, _)| name.starts_with("X-Confman-"));
        let written = self.written.as_ref()?.lock().expect("no holder of this lock panics");
        (url.contains("/api/v1/") && !has_own && !written.is_empty()).then(|| written.to_string())
    }

    pub fn get(&self, url: &str, key: Option<&str>) -> Result<Answer, Failed> {
        self.send("GET", url, &key_header(key), None)
    }

    pub fn put(&self, url: &str, key: Option<&str>, body: &str) -> Result<Answer, Failed> {
        self.send("PUT", url, &key_header(key), Some(body))
    }

    pub fn post(&self, url: &str, key: Option<&str>, body: &str) -> Result<Answer, Failed> {
        self.send("POST", url, &key_header(key), Some(body))
    }

    pub fn delete(&self, url: &str, key: Option<&str>) -> Result<Answer, Failed> {
        self.send("DELETE", url, &key_header(key), None)
    }

    pub fn send(
        &self,
        method: &str,
        url: &str,
        headers: &[(&str, &str)],
        body: Option<&str>,
    ) -> Result<Answer, Failed> {
        let mut request = Request::builder().method(method).uri(url);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let is_read = matches!(method, "GET" | "HEAD");
        if is_read && let Some(version) = self.min_version(url, headers) {
            request = request.header("X-Confman-Min-Version", version);
        }
        let answer = match body {
            Some(body) => {
                let request = request.header("Content-Type", "application/json").body(body).expect("a request");
                self.agent.run(request)
            }
            None => self.agent.run(request.body(()).expect("a request")),
        };
        let mut answer = answer.map_err(failed)?;
        let header = |name: &ureq::http::HeaderName, value: &ureq::http::HeaderValue| {
            (name.as_str().to_owned(), String::from_utf8_lossy(value.as_bytes()).into_owned())
        };
        let headers = answer.headers().iter().map(|(name, value)| header(name, value)).collect();
        let body = answer.body_mut().with_config().limit(64 << 20).read_to_string().map_err(failed)?;
        let answer = Answer { status: answer.status().as_u16(), headers, body };
        if !is_read && answer.status < 300 {
            self.saw(answer.header("x-confman-version"));
        }
        Ok(answer)
    }
}

fn key_header(key: Option<&str>) -> Vec<(&str, &str)> {
    key.into_iter().map(|key| ("X-API-Key", key)).collect()
}

fn failed(error: ureq::Error) -> Failed {
    match &error {
        ureq::Error::Io(io) if io.kind() == io::ErrorKind::ConnectionRefused => Failed::NotSent(error.to_string()),
        ureq::Error::ConnectionFailed => Failed::NotSent(error.to_string()),
        _ => Failed::Unknown(error.to_string()),
    }
}

impl fmt::Debug for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failed::NotSent(why) => write!(f, "not sent: {why}"),
            Failed::Unknown(why) => write!(f, "sent perhaps, and then: {why}"),
        }
    }
}

/// For `?` in a look of [`super::wait_for`].
impl From<Failed> for String {
    fn from(failed: Failed) -> String {
        format!("{failed:?}")
    }
}

impl Answer {
    /// The response if it has one of these statuses. Otherwise its description.
    pub fn with_status(self, statuses: &[u16]) -> Result<Answer, String> {
        self.such_that(|answer| statuses.contains(&answer.status))
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error} in {:?}", self.body))
    }

    /// Returns the response if it has this status. Panics otherwise.
    #[track_caller]
    pub fn expect(self, status: u16) -> Answer {
        assert_eq!(self.status, status, "{}", self.body);
        self
    }

    /// The slug of a problem: the last part of its type.
    pub fn slug(&self) -> String {
        assert_eq!(self.header("content-type").split(';').next(), Some("application/problem+json"), "{self:?}");
        let problem = self.json();
        assert_eq!(problem["status"], self.status);
        let kind = problem["type"].as_str().expect("a problem has a type");
        kind.rsplit('/').next().expect("a type has a last part").to_owned()
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    pub fn value(&self) -> Option<String> {
        self.json()["value"].as_str().map(str::to_owned)
    }
}
