//! The laws that each response of each node must obey, whoever has asked and whatever the model knows of the request.

pub mod age;
pub mod causes;
mod failures;
pub mod form;
pub mod privacy;
#[cfg(test)]
mod tests;
pub mod times;

use std::time::Duration;

use axum::http::{HeaderMap, Method, Request, Response};
use bytes::Bytes;
use serde_json::Value;

use super::Laws;
use crate::runtime::elapsed;
use crate::schedule::Schedule;
use crate::world::{Incarnation, World};

/// A response that a node has just completed.
pub struct Served<'a> {
    pub request: &'a Request<Bytes>,
    pub response: &'a Response<Bytes>,
    /// When the node received the request.
    pub began: Duration,
    pub process: &'a Incarnation,
    /// Whether the node has been asked to stop.
    pub is_stopping: bool,
    pub world: &'a World,
    pub schedule: &'a Schedule,
}

impl Served<'_> {
    fn path(&self) -> &str {
        self.request.uri().path()
    }

    fn status(&self) -> u16 {
        self.response.status().as_u16()
    }

    fn is_verification(&self) -> bool {
        self.path() == "/api/v1/audit/verify"
    }

    fn is_read(&self) -> bool {
        [Method::GET, Method::HEAD].contains(self.request.method())
    }

    /// Whether it belongs to Confman's own API, and not to that of Consul or Spring.
    fn is_rest(&self) -> bool {
        ["/api/", "/health", "/metrics"].iter().any(|start| self.path().starts_with(start))
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        let mut pairs = self.request.uri().query()?.split('&');
        pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
    }

    fn duration(&self, parameter: &str) -> Option<Duration> {
        humantime::parse_duration(self.parameter(parameter)?).ok()
    }

    /// The API key or the token of the request. Empty without one.
    fn credential(&self) -> String {
        let header = ["authorization", "x-api-key", "x-consul-token"].iter().find_map(|name| self.asks(name));
        let plain = header.or(self.parameter("token")).and_then(|it| it.rsplit(' ').next()).unwrap_or_default();
        header.and_then(crate::model::password).unwrap_or_else(|| plain.to_owned())
    }

    /// Whether the credential has the form of an API key that the cluster has created.
    fn has_cluster_key(&self) -> bool {
        self.credential().starts_with("cfm_")
    }

    /// Whether the body of the response has these words.
    fn says(&self, words: &str) -> bool {
        memchr::memmem::find(self.response.body(), words.as_bytes()).is_some()
    }

    /// The request and the response, in two lines.
    fn describe(&self) -> String {
        let Served { request, response, process, .. } = self;
        let body = crate::model::shorten(&String::from_utf8_lossy(response.body()));
        format!("{} {}\n  node {} responds: {} {body}", request.method(), request.uri(), process.node, self.status())
    }

    /// A header of the request.
    fn asks(&self, name: &str) -> Option<&str> {
        text(self.request.headers(), name)
    }

    /// A header of the response.
    fn header(&self, name: &str) -> Option<&str> {
        text(self.response.headers(), name)
    }

    /// The body of a problem. `Null` for any other response.
    fn problem(&self) -> Value {
        match self.header("content-type") {
            Some("application/problem+json") => serde_json::from_slice(self.response.body()).unwrap_or_default(),
            _ => Value::Null,
        }
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// The last segment of the type of a problem. Empty for anything else.
fn slug(problem: &Value) -> &str {
    problem["type"].as_str().and_then(|kind| kind.strip_prefix("https://confman/errors/")).unwrap_or_default()
}

impl Laws {
    /// Checks a response. `event` is its request in the trace.
    pub fn response(&self, served: &Served<'_>, event: Option<u64>) {
        if served.path() == "/api/v1/cluster" && served.status() == 200 {
            let report = serde_json::from_slice(served.response.body()).unwrap_or_default();
            self.report(served.world, served.schedule, served.began, &report);
        }
        let problem = served.problem();
        let mut inner = self.lock();
        inner.refusals.add(served.process, served.status(), slug(&problem));
        inner.credentials.add(served);
        if let Some(failure) = failures::describe(served, slug(&problem)) {
            inner.circumstances.add(served.asks("x-request-id").unwrap_or_default(), failure);
        }
        if served.is_verification() && served.status() == 200 {
            inner.circumstances.verifications.push((served.process.node, served.began..elapsed()));
        }
        let checked = [
            (form::NAME, form::check(served, &problem)),
            (privacy::NAME, privacy::check(served)),
            (causes::REFUSALS, causes::check_refusal(served, slug(&problem))),
            (times::NAME, times::check(served, slug(&problem), &inner.credentials)),
            (age::NAME, inner.acknowledgments.check(served)),
        ];
        for (law, checked) in checked {
            let explain = |what| format!("{what}\n  {}", served.describe());
            inner.check(elapsed(), law, checked.map_err(explain), event.as_slice());
        }
    }
}
