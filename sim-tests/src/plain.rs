//! An HTTP request as plain data.

use std::fmt::Display;
use std::time::Duration;

use axum::http::{Method, Request as HttpRequest};
use bytes::Bytes;
use serde_json::{Value, json};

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

/// An extension of requests for a stream, which has no end: how long to read it.
#[derive(Clone, Copy)]
pub struct Listens(pub Duration);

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
