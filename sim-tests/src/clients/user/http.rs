//! A request of the model as HTTP. Where the API has several forms with the same meaning, one is drawn.

use axum::http::Method;
use confman::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use crate::clients::Plain;
use crate::cluster::ADMIN_KEY;
use crate::model::{Condition, Content, Credential, Filter, Freshness, Name, Op, Read, Request, Write};

const DEFAULT_LIMIT: usize = 50;

/// The request, and the limit of its pages if it has pages.
pub fn to_http(request: &Request, rng: &mut StdRng) -> (Plain, Option<usize>) {
    let mut plain = match &request.op {
        Op::Write(write) => of_write(write, rng),
        Op::Read(read) => with_freshness(of_read(read, rng), &request.freshness, rng),
    };
    let has_pages = matches!(
        request.op,
        Op::Read(Read::List { .. } | Read::History(_) | Read::Diff { .. } | Read::Audit(_) | Read::Namespaces { .. })
    );
    let limit = [1, 3, 10, DEFAULT_LIMIT, 1_000].choose(rng).copied().filter(|_| has_pages);
    plain = plain.asking("limit", limit.filter(|limit| *limit != DEFAULT_LIMIT));
    if let Freshness::Session(session) = &request.freshness {
        plain = plain.with("x-confman-session", session);
    }
    if let Some(key) = &request.idempotency_key {
        plain = plain.with("idempotency-key", if rng.random() { format!("\"{key}\"") } else { key.clone() });
    }
    match &mut plain.body {
        Some(Value::Object(members)) if request.is_misspelt && rng.random() => {
            drop(members.insert("typo".to_owned(), 1.into()))
        }
        _ => plain = plain.asking("typo", request.is_misspelt.then_some(1)),
    }
    if request.is_head {
        plain.method = Method::HEAD;
    }
    let secret = match &request.credential {
        Credential::Admin => ADMIN_KEY,
        Credential::Secret(secret) => secret,
    };
    // By default, a follower forwards the first, and redirects the second.
    let (header, value) =
        if rng.random() { ("authorization", format!("Bearer {secret}")) } else { ("x-api-key", secret.to_owned()) };
    (plain.with(header, value).with("x-request-id", &request.id), limit)
}

fn of_write(write: &Write, rng: &mut StdRng) -> Plain {
    match write {
        Write::Set(name, content, condition) => {
            let is_plain = content.value_type == "string" && content.labels.is_none() && rng.random_bool(0.3);
            let body = if is_plain { content.value.as_str().into() } else { body(content) };
            on_condition(Plain::put(entry(name, rng), body), condition, rng)
        }
        Write::Delete(name, condition) => on_condition(Plain::delete(entry(name, rng)), condition, rng),
        Write::RollBack(name, to, condition) => on_condition(
            Plain::post(below(name, "rollback"), Some(json!({ "revision": to.to_string() }))),
            condition,
            rng,
        ),
        Write::Txn { compare, ops } => {
            let compare = compare.iter().map(|((namespace, key), revision)| {
                json!({ "namespace": namespace, "key": key, "revision": revision.map(|at| at.to_string()) })
            });
            let ops = ops.iter().map(|((namespace, key), content)| {
                let mut op = content.as_ref().map_or(Value::Null, body);
                (op["namespace"], op["key"]) = (json!(namespace), json!(key));
                json!({ if content.is_some() { "set" } else { "delete" }: op })
            });
            Plain::post("/api/v1/txn", Some(json!({ "compare": Vec::from_iter(compare), "ops": Vec::from_iter(ops) })))
        }
        Write::SetNamespace { path, description, owner, condition } => {
            let body = json!({ "description": description, "owner": owner });
            on_condition(Plain::put(of("namespaces", path), body), condition, rng)
        }
        Write::DeleteNamespace(path, condition) => on_condition(Plain::delete(of("namespaces", path)), condition, rng),
        Write::SetQuota { path, entries, bytes } => {
            Plain::put(of("quotas", path), json!({ "maxEntries": entries, "maxBytes": bytes }))
        }
        Write::DeleteQuota(path) => Plain::delete(of("quotas", path)),
        Write::CreateKey { name, principal, grants } => {
            let grants =
                Vec::from_iter(grants.iter().map(|(role, prefix)| json!({ "role": role.name(), "prefix": prefix })));
            Plain::post("/api/v1/keys", Some(json!({ "name": name, "principal": principal, "grants": grants })))
        }
        // Longer than any clock of a run is ahead.
        Write::RotateKey { name, keeps_old } => {
            Plain::post(of("keys", name) + "/rotate", Some(json!({ "keepOld": keeps_old.then_some("3000d") })))
        }
        Write::RevokeKey(name) => Plain::delete(of("keys", name)),
    }
}

fn of_read(read: &Read, rng: &mut StdRng) -> Plain {
    let list = |filter: &Filter| {
        let plain = Plain::get(of("config", &filter.namespace)).asking("prefix", unless_empty(&filter.prefix));
        plain.asking("type", filter.value_type).asking("label", &filter.labels).asking("at", filter.at)
    };
    match read {
        Read::Entry { name, at, condition } => {
            on_condition(Plain::get(entry(name, rng)).asking("at", at), condition, rng)
        }
        Read::Raw(name) if rng.random() => Plain::get(entry(name, rng)).with("accept", "text/plain"),
        Read::Raw(name) => Plain::get(entry(name, rng)).asking("format", ["raw"]),
        Read::List { filter, fields } => list(filter).asking("fields", fields),
        Read::File(filter) => list(filter).asking("format", ["json"]),
        Read::History(name) => Plain::get(below(name, "history")),
        Read::Diff { namespace, from, to } => Plain::get(of("diff", namespace)).asking("from", [from]).asking("to", to),
        Read::Watch { namespace, prefix, from } => {
            let plain = Plain::get("/api/v1/watch?wait=0s")
                .asking("namespace", namespace)
                .asking("prefix", unless_empty(prefix));
            if rng.random() { plain.asking("from", [from]) } else { plain.with("last-event-id", from.to_string()) }
        }
        Read::Audit(path) => Plain::get(of("audit", path)),
        Read::Namespace(path, condition) => on_condition(Plain::get(of("namespaces", path)), condition, rng),
        Read::Namespaces { prefix } => Plain::get("/api/v1/namespaces").asking("prefix", unless_empty(prefix)),
        Read::Quota(path) => Plain::get(of("quotas", path)),
        Read::Quotas => Plain::get("/api/v1/quotas"),
        Read::Key(name) => Plain::get(of("keys", name)),
        Read::Keys => Plain::get("/api/v1/keys"),
    }
}

fn with_freshness(plain: Plain, freshness: &Freshness, rng: &mut StdRng) -> Plain {
    let plain = match (freshness, rng.random()) {
        (Freshness::Eventual | Freshness::Session(_), _) => plain,
        (Freshness::Version(version), true) => plain.asking("minVersion", [version]),
        (Freshness::Version(version), false) => plain.with("x-confman-min-version", version.to_string()),
        (Freshness::Linearizable, true) => plain.asking("consistency", ["linearizable"]),
        (Freshness::Linearizable, false) => plain.with("x-confman-consistency", "linearizable"),
    };
    plain
        .asking("timeout", rng.random_bool(0.3).then_some("300ms"))
        .asking("onStale", rng.random_bool(0.2).then_some("redirect"))
}

fn on_condition(mut plain: Plain, condition: &Condition, rng: &mut StdRng) -> Plain {
    for (header, tags) in [("if-match", &condition.one_of), ("if-none-match", &condition.none_of)] {
        let Some(tags) = tags else { continue };
        let tag = |tag: &LogId| format!("{}\"{tag}\"", if rng.random_bool(0.2) { "W/" } else { "" });
        plain = plain.with(
            header,
            if tags.is_empty() { "*".to_owned() } else { Vec::from_iter(tags.iter().map(tag)).join(", ") },
        );
    }
    plain
}

fn body(Content { value, value_type, labels }: &Content) -> Value {
    let mut body = json!({ "value": value, "type": value_type });
    if let Some(labels) = labels {
        body["labels"] = json!(labels);
    }
    body
}

fn unless_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

fn escaped(name: &str) -> String {
    name.replace('/', "%2F").replace('[', "%5B").replace(']', "%5D")
}

fn of(resource: &str, name: &str) -> String {
    format!("/api/v1/{resource}/{}", escaped(name))
}

fn below((namespace, key): &Name, part: &str) -> String {
    format!("{}/{}/{part}", of("config", namespace), escaped(key))
}

fn entry((namespace, key): &Name, rng: &mut StdRng) -> String {
    match rng.random() {
        true => format!("{}/{}", of("config", namespace), escaped(key)),
        false => format!("/api/v1/config/{namespace}/-/{}", escaped(key).replace("%2F", "/")),
    }
}
