//! Tests of the router as a client sees it, with fakes of the layers below the API actor.

mod backup;
mod cache;
mod compression;
mod conditions;
mod consistency;
mod entries;
mod files;
mod form;
mod grants;
mod lists;
mod members;
mod namespaces;
mod nodes;
mod parts;
mod past;
mod quotas;
mod reader;
mod roles;
mod sizes;
mod tokens;
mod txn;
mod watch;
mod writes;

use std::fmt::Write as _;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::http::{HeaderMap, Request, StatusCode};
use confman_core::config::{ApiKey, FollowerWrites, Role};
use confman_core::metrics::Metrics;
use confman_service::testing::{FakeNode, World};
use futures_util::FutureExt;
use http_body_util::BodyExt;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tower::ServiceExt;

use super::openapi::testing::{Came, Sent, contradiction};
use super::{HttpState, Options, router};

pub const ADMIN: &str = "X-API-Key: cm_admin_secret_0000";
pub const READER: &str = "X-API-Key: cm_reader_secret_000";
pub const JSON: &str = "Content-Type: application/json";

/// A node, its router, and virtual time.
pub struct Rest {
    pub world: World,
    pub node: FakeNode,
    pub state: HttpState,
    router: Router,
}

/// A response.
pub struct Seen {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: String,
}

impl Rest {
    /// Node `id` of a cluster of three. Node 1 leads.
    pub fn node(id: u64) -> Rest {
        Rest::with(id, FollowerWrites::Auto)
    }

    pub fn with(id: u64, follower_writes: FollowerWrites) -> Rest {
        let world = World::new();
        Rest::of(world.node(id), world, follower_writes)
    }

    pub fn of(node: FakeNode, world: World, follower_writes: FollowerWrites) -> Rest {
        let options = Options { follower_writes, ..Options::default() };
        Rest::with_options(node, world, options)
    }

    pub fn with_options(node: FakeNode, world: World, options: Options) -> Rest {
        let key = |name: &str, secret: &str, role| ApiKey {
            secrets: Vec::new(),
            name: name.to_owned(),
            principal: format!("{name}@test"),
            role,
            sha256: Sha256::digest(secret).into(),
        };
        let keys = vec![
            key("boss", ADMIN.split_once(": ").expect("a header").1, Role::Admin),
            key("watcher", READER.split_once(": ").expect("a header").1, Role::Reader),
        ];
        let state = HttpState::serving(&node.host, node.services.clone(), keys, options, Metrics::default());
        Rest { world, node, router: router(state.clone()), state }
    }

    /// Sends `METHOD /path`. Headers are written as `Name: value`.
    pub fn send(&self, line: &str, headers: &[&str], body: impl Into<Body>) -> Seen {
        let (method, uri) = line.split_once(' ').expect("a method and a path");
        let mut request = Request::builder().method(method).uri(uri);
        for header in headers {
            let (name, value) = header.split_once(':').expect("a name and a value");
            request = request.header(name, value.trim());
        }
        let body = body.into();
        let text = body.size_hint().exact().filter(|bytes| *bytes <= 4096).is_some();
        let (body, sent) = if text { known(body) } else { (body, None) };
        let request = request.body(body).expect("a request");
        let router = self.router.clone();
        let seen = self.world.run(async move {
            let response = router.oneshot(request).await.expect("a router always answers");
            let (parts, body) = response.into_parts();
            let body = body.collect().await.expect("bodies here are in memory").to_bytes();
            let is_text = parts.headers.get("content-encoding").is_none();
            let body =
                if is_text { String::from_utf8(body.to_vec()).expect("answers are UTF-8") } else { String::new() };
            Seen { status: parts.status, headers: parts.headers, body }
        });
        seen.must_have_standard_headers();
        // The schema in the OpenAPI document only describes JSON bodies.
        let sent = sent
            .filter(|_| !headers.iter().any(|header| header.to_ascii_lowercase().starts_with("content-type: text/")));
        let came = Came { status: seen.status, headers: &seen.headers, body: &seen.body };
        if let Some(what) = contradiction(line, &Sent { headers, json: sent.as_deref() }, &came) {
            panic!("the OpenAPI document says otherwise of {line}: {what}");
        }
        seen.assert_cause_is_free_of_rest();
        seen
    }

    pub fn get(&self, path: &str) -> Seen {
        self.send(&format!("GET {path}"), &[READER], "")
    }

    pub fn put(&self, path: &str, body: &str) -> Seen {
        self.send(&format!("PUT {path}"), &[ADMIN, JSON], body.to_owned())
    }

    /// Sends requests, and returns one line per request with its result.
    pub fn table(&self, requests: &[(&str, &[&str], &str)]) -> String {
        let mut table = String::new();
        for (line, headers, body) in requests {
            let seen = self.send(line, headers, (*body).to_owned());
            let _ = writeln!(table, "{line} {headers:?} {body} -> {}", seen.line());
        }
        table
    }
}

/// Reads a body that is in memory. Returns the same body, and its text if it is UTF-8.
fn known(body: Body) -> (Body, Option<String>) {
    let bytes = body.collect().now_or_never().expect("a short body is in memory").expect("it cannot fail").to_bytes();
    let text = String::from_utf8(bytes.to_vec()).ok();
    (Body::from(bytes), text)
}

impl Seen {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().expect("ASCII"))
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {:?}", self.body))
    }

    /// The slug of the problem, if the response is one.
    pub fn slug(&self) -> Option<String> {
        let problem = self.header("content-type") == Some("application/problem+json") && !self.body.is_empty();
        let slug = |body: Value| body["type"].as_str()?.strip_prefix("https://confman/errors/").map(str::to_owned);
        if problem { slug(self.json()) } else { None }
    }

    /// Commands print the cause of a problem, or its detail if it has none.
    fn assert_cause_is_free_of_rest(&self) {
        // The client never shows the text of this one.
        if self.slug().is_none_or(|slug| slug == "outcome-unknown") {
            return;
        }
        let problem = self.json();
        let cause = problem.get("cause").unwrap_or(&problem["detail"]).as_str().expect("a text");
        for word in ["Retry-After", "force=true", "?override", "?reveal", "GET /api/", "POST /api/", "X-API-Key"] {
            assert!(!cause.contains(word), "add such advice with `Problem::rest_advice`: {cause}");
        }
    }

    /// The status, and the slug and the detail of a problem.
    pub fn line(&self) -> String {
        let mut line = self.status.as_u16().to_string();
        if let Some(slug) = self.slug() {
            let _ = write!(line, " {slug}: {}", self.json()["detail"].as_str().expect("a problem has a detail"));
        }
        line
    }

    /// The status, the headers that not all responses have, and the body.
    pub fn whole(&self) -> String {
        let mut text = format!("{}\n", self.status);
        let standard = ["cache-control", "vary", "content-length", "x-request-id"];
        for (name, value) in self.headers.iter().filter(|(name, _)| !standard.contains(&name.as_str())) {
            let _ = writeln!(text, "{name}: {}", value.to_str().expect("ASCII"));
        }
        match serde_json::from_str::<Value>(&self.body) {
            Ok(mut json) => {
                if let Some(problem) = json.as_object_mut() {
                    problem.remove("requestId");
                }
                text + &serde_json::to_string_pretty(&json).expect("JSON")
            }
            Err(_) => text + &self.body,
        }
    }

    /// Like [`Seen::whole`], but with the unchanged body.
    pub fn whole_text(&self) -> String {
        let head = Seen { status: self.status, headers: self.headers.clone(), body: String::new() };
        head.whole() + &self.body
    }

    fn must_have_standard_headers(&self) {
        let caching = self.header("cache-control");
        assert!(matches!(caching, Some("private, no-cache" | "no-store")), "{caching:?}");
        assert!(caching == Some("no-store") || !self.body.contains("hunter2"), "a secret may be cached");
        assert_eq!(
            self.header("vary"),
            Some("Accept, Accept-Encoding, Authorization, X-API-Key, X-Confman-Consistency, X-Confman-Min-Version")
        );
        let id = self.header("x-request-id").expect("every answer has a request id");
        assert_eq!(self.headers.get_all("x-request-id").iter().count(), 1);
        let is_error = self.status.is_client_error() || self.status.is_server_error();
        assert!(!is_error || self.header("content-type") == Some("application/problem+json"), "{}", self.body);
        if self.slug().is_some() {
            let problem = self.json();
            assert_eq!(problem["requestId"], id);
            assert_eq!(problem["status"], self.status.as_u16());
            assert!(problem["instance"].as_str().is_some_and(|path| !path.contains('?')), "{problem}");
        }
    }
}
