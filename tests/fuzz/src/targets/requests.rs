//! HTTP requests, from their bytes to the calls of the API, and the responses.

use axum::body::Body;
use axum::http::{HeaderMap, Method, Request, StatusCode, Uri, header};
use bytes::Bytes;
use confman::wire::ValueType;
use confman_core::base::RequestId;
use confman_core::base::limits::{DESCRIPTION_BYTES_MAX, OWNER_BYTES_MAX, VALUE_BYTES_MAX};
use confman_core::model::{self, Content, Key, Namespace, Op, TxnOp};
use http_body_util::BodyExt;
use percent_encoding::percent_decode_str;
use tower::ServiceExt;

use super::frames::has_names;
use super::input::Input;
use super::memory::bounded;
use super::node::{ADMIN, FakeNode, READER};

/// The memory limit for one small request. The largest response is made from the archive of the Swagger page.
const REQUEST_MEMORY: usize = 8 << 20;

thread_local! {
    static LISTS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
    static NODE: (FakeNode, axum::Router) = {
        let node = FakeNode::new();
        let router = node.router();
        // The first request for the OpenAPI document creates it. This must not count as the memory of a request.
        let document = Request::get("/openapi.json").body(Body::empty()).expect("a request");
        assert_eq!(send(&node, &router, document).status, StatusCode::OK);
        (node, router)
    };
}

/// A response.
pub struct Answer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}

pub fn run(data: &[u8]) {
    NODE.with(|(node, router)| {
        if let [0, rest @ ..] = data {
            return name(node, router, &mut Input::new(rest));
        }
        let Some((request, asked)) = parse(data) else { return };
        // Clears what an earlier input recorded before it failed.
        node.seen.forget();
        let answer = bounded(REQUEST_MEMORY, || send(node, router, request));
        is_well_formed(&asked, &answer);
        let (proposed, names) = (node.seen.proposed(), node.seen.names());
        knows_its_keys(&asked, &answer, &proposed, &names);
        for op in &proposed {
            // The download of a backup is the only read with an audit event.
            if matches!(op, Op::Resource(event) if event.id.name == "backup.download") {
                assert_eq!((&asked.method, asked.uri.path()), (&Method::GET, "/api/v1/backup"), "{op:?}");
                assert_eq!(answer.status, StatusCode::OK);
                continue;
            }
            assert!([Method::PUT, Method::DELETE, Method::POST].contains(&asked.method), "{op:?} by {}", asked.method);
            is_within_the_limits(op);
            if matches!(op, Op::Txn(_) | Op::CreateApiKey(_) | Op::RotateApiKey { .. } | Op::RevokeApiKey { .. }) {
                continue;
            }
            let (Op::Set { namespace, .. }
            | Op::Delete { namespace, .. }
            | Op::SetNamespace { namespace, .. }
            | Op::Rollback { namespace, .. }
            | Op::DeleteNamespace { namespace }
            | Op::SetQuota { prefix: namespace, .. }
            | Op::DeleteQuota { prefix: namespace }) = op
            else {
                panic!("a client proposed {op:?}");
            };
            let key = match op {
                Op::Set { key, .. } | Op::Delete { key, .. } | Op::Rollback { key, .. } => Some(key),
                _ => None,
            };
            has_one_path(node, router, namespace, key);
        }
        for (namespace, key) in &names {
            has_one_path(node, router, namespace, key.as_ref());
        }
    });
}

/// Words with a special meaning in paths or in the table of routes, and characters that names may contain.
const WORDS: [&str; 16] = [
    "a", "verify", "-", "history", "rollback", "config", "..", ".", "", "%2F", "k", "members", "~:@", "%", "a.b-c_d",
    "\u{0}",
];

/// A namespace and a key that consist of such words. Valid names must be reachable by their own paths, and invalid
/// names must be refused.
fn name(node: &FakeNode, router: &axum::Router, input: &mut Input<'_>) {
    let mut drawn = || {
        let mut words = Vec::new();
        for _ in 0..1 + input.below(4) {
            let choice = input.u8();
            let word = WORDS.get(usize::from(choice)).map(|word| (*word).to_owned());
            words.push(word.unwrap_or_else(|| String::from_utf8_lossy(input.piece()).into_owned()));
        }
        words.join("/")
    };
    let (namespace, key) = (drawn(), drawn());
    node.seen.forget();
    match (Namespace::parse(&namespace), Key::parse(&key)) {
        (Ok(namespace), Ok(key)) => {
            has_one_path(node, router, &namespace, None);
            has_one_path(node, router, &namespace, Some(&key));
        }
        _ => {
            let path = format!("/api/v1/config/{}/{}", escape(&namespace), escape(&key));
            let request = Request::get(&path).header("x-api-key", READER).body(Body::empty()).expect("a plain request");
            let status = send(node, router, request).status;
            assert!(status.is_client_error() && node.seen.names().is_empty(), "GET {path}: {status}");
        }
    }
}

/// The parts of a request that its response is checked against.
struct Asked {
    method: Method,
    uri: Uri,
    headers: HeaderMap,
}

/// Parses a request line, headers up to an empty line, and the body. `None` if the `http` crate refuses the request.
fn parse(data: &[u8]) -> Option<(Request<Body>, Asked)> {
    let mut rest = data;
    let mut line = || {
        let end = rest.iter().position(|byte| *byte == b'\n')?;
        let line = &rest[..end];
        rest = &rest[end + 1..];
        Some(line.strip_suffix(b"\r").unwrap_or(line))
    };
    let first = line()?;
    let space = first.iter().position(|byte| *byte == b' ')?;
    let mut request = Request::builder().method(&first[..space]).uri(&first[space + 1..]);
    while let Some(header) = line().filter(|line| !line.is_empty()) {
        let colon = header.iter().position(|byte| *byte == b':')?;
        request = request.header(&header[..colon], header[colon + 1..].trim_ascii());
    }
    let request = request.body(Body::from(rest.to_vec())).ok()?;
    let asked =
        Asked { method: request.method().clone(), uri: request.uri().clone(), headers: request.headers().clone() };
    Some((request, asked))
}

fn send(node: &FakeNode, router: &axum::Router, request: Request<Body>) -> Answer {
    node.run(async {
        let answer = router.clone().oneshot(request).await.expect("a router always answers");
        let (parts, body) = answer.into_parts();
        let body = body.collect().await.expect("a body of ours ends").to_bytes();
        Answer { status: parts.status, headers: parts.headers, body }
    })
}

/// Sends one request to a new node. Seeds use it if they need a response.
pub fn answer_to(data: &[u8]) -> Option<Answer> {
    let (request, _) = parse(data)?;
    let node = FakeNode::new();
    Some(send(&node, &node.router(), request))
}

/// A healthy node must not fail, and must report each error as a problem, or in the form of Consul.
fn is_well_formed(asked: &Asked, answer: &Answer) {
    let status = answer.status;
    assert!(!status.is_server_error() || status == StatusCode::NOT_IMPLEMENTED, "{status}: {:?}", answer.body);
    let text = |name| answer.headers.get(name).map(|value| value.to_str().expect("our headers are text"));
    let id = text(header::HeaderName::from_static("x-request-id")).expect("every answer has a request id");
    let given = asked.headers.get("x-request-id").and_then(|given| RequestId::parse(given.to_str().ok()?));
    assert!(RequestId::parse(id).is_some() && given.is_none_or(|given| given.as_str() == id), "{id:?}");
    if asked.method == Method::HEAD {
        assert!(answer.body.is_empty(), "an answer to HEAD has a body");
        return;
    }
    let content_type = text(header::CONTENT_TYPE);
    let is_error = status.is_client_error() || status.is_server_error();
    if is_error && has_route_of_consul(asked) {
        assert!(content_type == Some("text/plain; charset=utf-8") || answer.body.is_empty(), "{status}");
        std::str::from_utf8(&answer.body).expect("an error of Consul's API is text");
    } else if is_error {
        assert_eq!(content_type, Some("application/problem+json"), "{status}");
        let problem: serde_json::Value = serde_json::from_slice(&answer.body).expect("a problem is JSON");
        assert_eq!(problem["status"], u64::from(status.as_u16()));
        assert_eq!(problem["requestId"], id);
        assert_eq!(problem["instance"], asked.uri.path());
    } else if content_type == Some("application/json") {
        serde_json::from_slice::<serde_json::Value>(&answer.body).expect("what says to be JSON is JSON");
    }
}

/// Whether Consul's API responds to the request. Other methods and malformed paths are refused before that.
fn has_route_of_consul(Asked { method, uri, .. }: &Asked) -> bool {
    let path = uri.path();
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let is_well_formed = path.split('%').skip(1).all(is_escape) && percent_decode_str(path).decode_utf8().is_ok();
    let has_method = match path.strip_prefix("/v1/") {
        None | Some("") => false,
        Some("status/leader" | "agent/self" | "catalog/services") => method == Method::GET,
        Some(rest) if rest.starts_with("kv/") => [Method::GET, Method::PUT, Method::DELETE].contains(method),
        Some(_) => [Method::GET, Method::PUT, Method::POST, Method::DELETE].contains(method),
    };
    is_well_formed && has_method
}

/// A request without a key must not read the state. A request without an admin's key must not change it.
fn knows_its_keys(asked: &Asked, answer: &Answer, proposed: &[Op], names: &[(Namespace, Option<Key>)]) {
    let has = |secret: &str| {
        let sends =
            |value: &header::HeaderValue| value.as_bytes().windows(secret.len()).any(|at| at == secret.as_bytes());
        asked.headers.values().any(sends)
    };
    let (admin, reader) = (has(ADMIN), has(READER));
    assert!(admin || proposed.is_empty(), "proposed without an admin's key: {proposed:?}");
    assert!(admin || reader || names.is_empty(), "looked up without a key: {names:?}");
    if !admin && !reader && asked.uri.path().starts_with("/api/") {
        assert!(answer.status.is_client_error(), "{} without a key", answer.status);
    }
}

fn is_within_the_limits(op: &Op) {
    has_names(op);
    match op {
        Op::Set { content: Content { value, value_type, .. }, .. } => {
            assert!(value.len() <= VALUE_BYTES_MAX);
            let value_type = match value_type {
                model::ValueType::String => ValueType::String,
                model::ValueType::Number => ValueType::Number,
                model::ValueType::Boolean => ValueType::Boolean,
                model::ValueType::Json => ValueType::Json,
                model::ValueType::Yaml => ValueType::Yaml,
            };
            assert_eq!(value_type.check(value), Ok(()), "{value:?} was proposed");
            // Another JSON parser must accept the value too. It ignores numbers, which may be too large for it.
            if matches!(value_type, ValueType::Json | ValueType::Number) {
                serde_json::from_str::<serde::de::IgnoredAny>(value).expect("a value of type json is JSON");
            }
        }
        Op::SetNamespace { description, owner, .. } => {
            assert!(description.len() <= DESCRIPTION_BYTES_MAX && (1..=OWNER_BYTES_MAX).contains(&owner.len()));
        }
        Op::Txn(txn) => {
            for op in txn.ops() {
                is_within_the_limits(&match op.clone() {
                    TxnOp::Set { namespace, key, content } => Op::Set { namespace, key, content },
                    TxnOp::Delete { namespace, key } => Op::Delete { namespace, key },
                });
            }
        }
        Op::CreateApiKey(new) => assert!((1..=128).contains(&new.principal.len())),
        Op::Delete { .. }
        | Op::DeleteNamespace { .. }
        | Op::Rollback { .. }
        | Op::RotateApiKey { .. }
        | Op::RevokeApiKey { .. }
        | Op::DeleteQuota { .. } => {}
        Op::Resource(_)
        | Op::Erase { .. }
        | Op::EraseCopies { .. }
        | Op::Rollout { .. }
        | Op::VoidApprovals { .. }
        | Op::SkipMessage { .. }
        | Op::RotateHook { .. } => {}
        Op::Settings(settings) => assert!(settings.parents.iter().flatten().count() <= model::PARENTS_MAX),
        Op::Review(review) => {
            if let model::Step::Create(draft) | model::Step::Edit(draft) = &review.step {
                is_within_the_limits(&Op::Txn(draft.txn.clone()));
            }
        }
        Op::Delivered(_) | Op::DeliveredMany(_) | Op::SealHook { .. } | Op::GiveUpTimer { .. } => {
            panic!("only the leader proposes it")
        }
        Op::SetQuota { limits, .. } => assert!(limits.entries.is_some() || limits.bytes.is_some()),
        Op::Group(op) => {
            assert!(matches!(**op, model::GroupOp::Prepare(_) | model::GroupOp::Cancel { .. }))
        }
        Op::Inherit { .. } | Op::Bootstrap { .. } | Op::Trim { .. } | Op::RaiseLevel { .. } => {
            panic!("no client can ask for it")
        }
        // A read at a time may advance log time.
        Op::Tick => {}
    }
}

/// A name from a path must be reachable by both forms of its path, and must stay the same.
fn has_one_path(node: &FakeNode, router: &axum::Router, namespace: &Namespace, key: Option<&Key>) {
    let (plain, escaped) = (namespace.as_str(), escape(namespace.as_str()));
    let mut paths = Vec::new();
    match key {
        Some(key) => {
            paths.push(format!("/api/v1/config/{escaped}/{}", escape(key.as_str())));
            paths.push(format!("/api/v1/config/{plain}/-/{}", escape_except(key.as_str(), b"/-._~:@")));
        }
        None => {
            for collection in ["config", "namespaces", "audit"] {
                // A list from the cache reads no entries, so each request has a filter of its own.
                let query = || match collection {
                    "config" => format!("?label=n{}", LISTS.replace(LISTS.get() + 1)),
                    _ => String::new(),
                };
                paths.push(format!("/api/v1/{collection}/{plain}/-{}", query()));
                if (collection, plain) != ("audit", "verify") {
                    paths.push(format!("/api/v1/{collection}/{escaped}{}", query()));
                }
            }
        }
    }
    for path in paths {
        let request = Request::get(&path).header("x-api-key", READER).body(Body::empty()).expect("a plain request");
        let status = send(node, router, request).status;
        assert_eq!(status, StatusCode::OK, "GET {path}");
        assert_eq!(node.seen.names(), [(namespace.clone(), key.cloned())], "GET {path} was taken for another name");
    }
}

/// Escapes everything except letters and digits, so that no character has a special meaning.
fn escape(name: &str) -> String {
    escape_except(name, b"")
}

fn escape_except(name: &str, plain: &[u8]) -> String {
    let one = |byte: u8| {
        let is_plain = byte.is_ascii_alphanumeric() || plain.contains(&byte);
        if is_plain { char::from(byte).to_string() } else { format!("%{byte:02x}") }
    };
    name.bytes().map(one).collect()
}
