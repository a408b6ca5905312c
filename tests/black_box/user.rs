//! Requests with the rights of one API key.

use serde_json::{Value, json};

use crate::support::http::Answer;
use crate::support::{ADMIN, Cluster, SuchThat, wait_for};

/// The requests of one API key. Its reads are linearizable.
pub struct User<'a> {
    pub cluster: &'a Cluster,
    pub key: String,
    /// The node to ask. By default, the first that runs.
    pub node: Option<u64>,
}

impl<'a> User<'a> {
    pub fn admin(cluster: &'a Cluster) -> User<'a> {
        User { cluster, key: ADMIN.to_owned(), node: None }
    }

    /// Creates a key with a role on everything.
    pub fn create(cluster: &'a Cluster, name: &str, role: &str) -> User<'a> {
        User::with(cluster, json!({ "name": name, "grants": [{ "role": role }] }))
    }

    /// Creates a key with this request.
    pub fn with(cluster: &'a Cluster, new: Value) -> User<'a> {
        let created = User::admin(cluster).send("POST keys", new).expect(201).json();
        User { cluster, key: text(&created["secret"]).to_owned(), node: None }
    }

    pub fn on(&self, node: u64) -> User<'a> {
        User { cluster: self.cluster, key: self.key.clone(), node: Some(node) }
    }

    /// Sends a request until a node executes or refuses it. With `null` it has no body.
    pub fn send_with(&self, request: &str, headers: &[(&str, &str)], body: Value) -> Answer {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let url = format!("{}/api/v1/{path}", self.cluster.url(self.node.unwrap_or(self.cluster.running()[0])));
        // A follower forwards writes with this header.
        let bearer = format!("Bearer {}", self.key);
        let mut headers = [headers, &[("Authorization", bearer.as_str())]].concat();
        if method == "GET" {
            headers.push(("X-Confman-Consistency", "linearizable"));
        }
        let body = (!body.is_null()).then(|| body.to_string());
        wait_for(request, || {
            self.cluster.http.send(method, &url, &headers, body.as_deref())?.such_that(|told| told.status != 503)
        })
    }

    pub fn send(&self, request: &str, body: Value) -> Answer {
        self.send_with(request, &[], body)
    }

    pub fn ask(&self, request: &str) -> Answer {
        self.send(request, Value::Null)
    }

    #[track_caller]
    pub fn get(&self, path: &str) -> Value {
        self.ask(&format!("GET {path}")).expect(200).json()
    }

    /// The current state of a change.
    #[track_caller]
    pub fn show(&self, change: &Value) -> Value {
        self.get(&format!("changes/{}", text(&change["id"])))
    }

    #[track_caller]
    pub fn propose(&self, draft: Value) -> Value {
        self.send("POST changes", draft).expect(201).json()
    }

    /// Takes a step with this version of a change.
    pub fn step(&self, step: &str, change: &Value) -> Answer {
        let body = match step {
            "approve" | "publish" => json!({ "digest": change["digest"] }),
            _ => Value::Null,
        };
        self.send(&format!("POST changes/{}/{step}", text(&change["id"])), body)
    }

    #[track_caller]
    pub fn verify_audit(&self) {
        let verified = self.get("audit/verify");
        assert_eq!(verified["valid"], true, "{verified}");
    }
}

#[track_caller]
pub fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

pub fn set(namespace: &str, key: &str, value: &str) -> Value {
    json!({ "set": { "namespace": namespace, "key": key, "value": value } })
}

pub fn draft(ops: &[Value]) -> Value {
    json!({ "reason": "a test", "ops": ops })
}

#[track_caller]
pub fn refused(answer: Answer, status: u16, slug: &str) -> Value {
    let answer = answer.expect(status);
    assert_eq!(answer.slug(), slug, "{}", answer.body);
    answer.json()
}
