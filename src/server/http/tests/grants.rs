//! Keys of the cluster: what each endpoint shows and changes for which grants.

use std::fmt::Write as _;

use confman_core::base::{LogId, RequestId};
use confman_core::config::FollowerWrites;
use confman_core::model::testing::grants;
use confman_core::model::{ApiKeyName, Grants, Namespace, NewApiKey, Op, Role};
use confman_service::replica::ReadIndexError;
use confman_service::secrets::{MasterKey, MasterKeys};
use confman_service::testing::World;
use expect_test::expect;
use serde_json::Value;

use super::{ADMIN, JSON, Rest, Seen};
use crate::http::endpoint::{Access, Effect};
use crate::http::openapi::testing::body_of;
use crate::http::request::auth::{NEW_KEY_WAITS_MAX, hash_of};
use crate::http::routes::endpoints;

/// Creates a key with these grants, and returns its header.
pub(super) fn key(rest: &Rest, name: &str, of: &str) -> String {
    let secret = format!("cfm_{name}");
    let new = NewApiKey {
        name: ApiKeyName::parse(name).expect("a name"),
        principal: format!("{name}@test"),
        grants: grants(of),
        expires_at: None,
        secret: hash_of(secret.as_bytes()),
    };
    rest.node.state.apply(Op::CreateApiKey(Box::new(new)), "boss@test".to_owned(), RequestId::default());
    format!("X-API-Key: {secret}")
}

/// A node with the namespace `a`, and `hidden`, of which every part has that word.
fn seeded() -> Rest {
    let rest = Rest::node(1);
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"1"}"#).status, 201);
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"2"}"#).status, 200);
    for value in ["hidden-1", "hidden-2"] {
        let set = format!(r#"{{"value":"{value}","labels":{{"hidden":"hidden"}}}}"#);
        assert!(rest.put("/api/v1/config/hidden/hidden-key", &set).status.is_success());
    }
    let about = r#"{"description":"hidden","owner":"hidden@test"}"#;
    assert_eq!(rest.put("/api/v1/namespaces/hidden", about).status, 200);
    assert_eq!(rest.put("/api/v1/quotas/hidden", r#"{"maxEntries":9}"#).status, 200);
    key(&rest, "hidden-key", "reader:hidden");
    key(&rest, "ours", "reader:a");
    rest
}

/// A path of a template, about this namespace.
fn path_of(template: &str, namespace: &str) -> String {
    let path =
        template.replace("{namespace}", namespace).replace("{key}", "k").replace("{node}", "1").replace("{group}", "0");
    let path = path.replace("/ui/{asset}", "/ui/icon.svg").replace("{asset}", "start.js").replace("{name}", "ours");
    match path.replace("{page}", "tutorial").replace("{file}", "pages.json") {
        path if path.contains("/diff/") => path + "?from=5:1",
        path if path.ends_with("/search") => path + "?q=d",
        path => path,
    }
}

/// An endpoint is closed to those that its declaration does not name. To all others it shows nothing that their grants
/// do not cover, and it changes nothing there either. A new endpoint is tested here too, without a change of this
/// test.
#[test]
fn every_endpoint_stays_within_the_grants() {
    let kinds = ["reader:a", "writer:a", "admin:a", "reader", "admin"];
    // The hidden state is only of interest if the grants do not cover it.
    let asked_by = |kind: &str| {
        let rest = seeded();
        let header = key(&rest, "asks", kind);
        let hidden = grants(kind).require(Role::Reader, None).is_err().then(|| hidden_state(&rest));
        (rest, header, hidden)
    };
    let mut nodes = kinds.map(asked_by);
    let mut table = String::new();
    for endpoint in endpoints() {
        let is_about_a_namespace = endpoint.path.contains("{namespace}");
        assert_eq!(
            matches!(endpoint.access, Access::Namespace(_) | Access::AboveNamespace(_)),
            is_about_a_namespace,
            "{}",
            endpoint.path
        );
        let _ = write!(table, "{} {}:", endpoint.method, endpoint.path);
        for (kind, node) in kinds.into_iter().zip(&mut nodes) {
            let (rest, header, hidden) = &*node;
            let ask = |namespace: &str| {
                let line = format!("{} {}", endpoint.method, path_of(endpoint.path, namespace));
                rest.send(&line, &[header, JSON], body_of(endpoint))
            };
            let before = rest.node.state.applied();
            let seen = ask("a");
            let grants = grants(kind);
            let namespace = Namespace::parse("a").expect("a namespace");
            let is_open = match endpoint.access {
                Access::Open | Access::Anyone => true,
                Access::Backups => grants.require(Role::Admin, None).is_ok(),
                Access::Namespace(role) => grants.allow(role, &namespace),
                Access::AboveNamespace(role) => grants.require(role, namespace.parent().as_ref()).is_ok(),
                Access::Somewhere(role) => grants.allow_somewhere(role),
                Access::ReaderOrTicket | Access::ReaderUnlessOpened => true,
                Access::Everything(role) => grants.require(role, None).is_ok(),
            };
            assert!(is_open || seen.status == 403, "{} for {kind}: {}", endpoint.path, seen.line());
            // What the body of a request names may be closed too.
            assert!(!is_open || seen.status != 403 || !endpoint.body.is_empty(), "{}: {}", endpoint.path, seen.line());
            let _ = write!(table, " {}", seen.status.as_u16());
            if let Some(hidden) = hidden {
                assert!(!seen.body.contains("hidden"), "{} shows {kind}: {}", endpoint.path, seen.body);
                if is_about_a_namespace {
                    let there = ask("hidden");
                    assert_eq!(there.status, 403, "{} for {kind}", endpoint.path);
                    let absent = ask("absent");
                    assert_eq!(there.line().replace("hidden", "absent"), absent.line(), "it tells what exists");
                }
                // Nothing changes without a log entry.
                if rest.node.state.applied() != before {
                    assert_eq!(hidden_state(rest), *hidden, "{} {} for {kind}", endpoint.method, endpoint.path);
                }
            }
            if seen.status.is_success() && matches!(endpoint.effect, Effect::Write | Effect::Administer) {
                *node = asked_by(kind);
            }
        }
        table.push('\n');
    }
    // The statuses for each of the kinds above.
    expect![[r#"
        GET /api/v1/config/{namespace}/{key}: 200 200 200 200 200
        PUT /api/v1/config/{namespace}/{key}: 403 200 200 403 200
        DELETE /api/v1/config/{namespace}/{key}: 403 204 204 403 204
        GET /api/v1/config/{namespace}: 200 200 200 200 200
        POST /api/v1/txn: 403 403 403 403 200
        POST /api/v1/plans: 403 403 403 200 200
        GET /api/v1/search: 200 200 200 200 200
        GET /api/v1/recent: 200 200 200 200 200
        GET /api/v1/config/{namespace}/{key}/history: 200 200 200 200 200
        POST /api/v1/config/{namespace}/{key}/rollback: 403 404 404 403 404
        POST /api/v1/config/{namespace}/{key}/erase: 403 403 200 403 200
        GET /api/v1/diff/{namespace}: 200 200 200 200 200
        GET /api/v1/watch: 200 200 200 200 200
        POST /api/v1/watch/ticket: 200 200 200 200 200
        GET /api/v1/namespaces: 200 200 200 200 200
        GET /api/v1/namespaces/{namespace}: 200 200 200 200 200
        PUT /api/v1/namespaces/{namespace}: 403 200 200 403 200
        DELETE /api/v1/namespaces/{namespace}: 403 409 409 403 409
        GET /api/v1/changes: 200 200 200 200 200
        POST /api/v1/changes: 403 403 403 403 201
        GET /api/v1/changes/{id}: 404 404 404 404 404
        PUT /api/v1/changes/{id}: 403 404 404 403 404
        POST /api/v1/changes/{id}/approve: 403 403 404 403 404
        POST /api/v1/changes/{id}/withdraw: 403 404 404 403 404
        POST /api/v1/changes/{id}/publish: 403 404 404 403 404
        POST /api/v1/changes/{id}/confirm: 403 404 404 403 404
        POST /api/v1/changes/{id}/revert: 403 404 404 403 404
        POST /api/v1/changes/{id}/reject: 403 404 404 403 404
        POST /api/v1/changes/{id}/comments: 403 404 404 403 404
        GET /api/v1/changes/{id}/instances: 404 404 404 404 404
        POST /api/v1/changes/{id}/advance: 403 403 404 403 404
        POST /api/v1/changes/{id}/abort: 403 404 404 403 404
        POST /api/v1/instances/{namespace}: 200 200 200 200 200
        GET /api/v1/instances/{namespace}: 200 200 200 200 200
        GET /api/v1/policies: 200 200 200 200 200
        GET /api/v1/policies/{namespace}: 404 404 404 404 404
        PUT /api/v1/policies/{namespace}: 403 403 201 403 201
        DELETE /api/v1/policies/{namespace}: 403 403 404 403 404
        GET /api/v1/policies/{namespace}/check: 404 404 404 404 404
        GET /api/v1/hooks: 403 403 200 403 200
        GET /api/v1/hooks/{name}: 403 403 404 403 404
        PUT /api/v1/hooks/{name}: 403 403 403 403 422
        DELETE /api/v1/hooks/{name}: 403 403 404 403 404
        POST /api/v1/hooks/{name}/test: 403 403 404 403 404
        POST /api/v1/hooks/{name}/skip: 403 403 404 403 404
        POST /api/v1/hooks/{name}/rotate: 403 403 404 403 404
        GET /api/v1/quotas: 200 200 200 200 200
        GET /api/v1/quotas/{namespace}: 404 404 404 404 404
        PUT /api/v1/quotas/{namespace}: 403 403 403 403 200
        DELETE /api/v1/quotas/{namespace}: 403 403 403 403 404
        GET /api/v1/keys: 403 403 200 403 200
        POST /api/v1/keys: 403 403 403 403 201
        POST /api/v1/backup-keys: 403 403 403 403 201
        GET /api/v1/keys/{name}: 403 403 200 403 200
        GET /api/v1/keys/{name}/leftovers: 403 403 200 403 200
        DELETE /api/v1/keys/{name}: 403 403 204 403 204
        POST /api/v1/keys/{name}/rotate: 403 403 200 403 200
        GET /api/v1/me: 200 200 200 200 200
        POST /api/v1/names: 200 200 200 200 200
        GET /api/v1/sign-in: 200 200 200 200 200
        GET /api/v1/grants: 403 403 200 403 200
        GET /api/v1/grants/{name}: 403 403 404 403 404
        PUT /api/v1/grants/{name}: 403 403 403 403 201
        DELETE /api/v1/grants/{name}: 403 403 404 403 404
        GET /api/v1/access: 403 403 400 403 400
        GET /api/v1/keyring: 403 403 403 403 200
        POST /api/v1/keyring/rotate: 403 403 403 403 409
        POST /api/v1/keyring/reset: 403 403 403 403 409
        GET /api/v1/audit: 403 403 200 403 200
        GET /api/v1/audit/verify: 403 403 403 403 200
        GET /api/v1/audit/{namespace}: 200 200 200 200 200
        GET /api/v1/backup: 403 403 403 403 200
        GET /api/v1/cluster: 200 200 200 200 200
        POST /api/v1/cluster/finish-upgrade: 403 403 403 403 200
        GET /api/v1/cluster/members: 200 200 200 200 200
        POST /api/v1/cluster/members: 403 403 403 403 201
        GET /api/v1/cluster/members/{node}: 200 200 200 200 200
        PUT /api/v1/cluster/members/{node}: 403 403 403 403 200
        DELETE /api/v1/cluster/members/{node}: 403 403 403 403 204
        POST /api/v1/cluster/members/{node}/replace: 403 403 403 403 201
        POST /api/v1/cluster/leader: 403 403 403 403 200
        GET /api/v1/debug: 403 403 403 403 200
        GET /api/v1/groups: 200 200 200 200 200
        POST /api/v1/groups: 403 403 403 403 200
        GET /api/v1/groups/{group}: 200 200 200 200 200
        DELETE /api/v1/groups/{group}: 403 403 403 403 409
        POST /api/v1/groups/{group}/move: 403 403 403 403 409
        GET /metrics: 200 200 200 200 200
        GET /health: 200 200 200 200 200
        GET /health/ready: 200 200 200 200 200
        GET /openapi.json: 200 200 200 200 200
        GET /: 302 302 302 302 302
        GET /ui: 200 200 200 200 200
        GET /ui/: 302 302 302 302 302
        GET /ui/{asset}: 200 200 200 200 200
        GET /docs: 404 404 404 404 404
        GET /docs/: 302 302 302 302 302
        GET /docs/{page}: 404 404 404 404 404
        GET /docs/files/{file}: 200 200 200 200 200
        GET /swagger: 200 200 200 200 200
        GET /swagger/{asset}: 200 200 200 200 200
    "#]]
    .assert_eq(&table);
}

/// The secret `a/k` is inherited by `b`. The table says whether each read shows it, names it, or is refused.
#[test]
fn only_the_right_on_its_own_namespace_shows_a_secret() {
    let rest = Rest::node(1);
    rest.state.main().vault().set_master_keys(MasterKeys::parse(&MasterKey::new([1; 32]).line()).expect("a key"));
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"hunter2","secret":true}"#).status, 201);
    assert_eq!(rest.put("/api/v1/namespaces/b", r#"{"parents":["a"]}"#).status, 201);
    let kinds =
        ["publisher", "reader secrets:b", "reader:a admin:b", "reader:b secrets:a", "reader secrets:a", "admin"];
    let headers = Vec::from_iter(kinds.iter().enumerate().map(|(n, kind)| key(&rest, &format!("k{n}"), kind)));
    let paths = [
        "config/a/k",
        "config/a/k?reveal=false",
        "config/a",
        "config/a?format=env",
        "config/a/k/history",
        "config/b/k?effective=true",
        "config/b?effective=true",
        "diff/a?from=5:1",
        "diff/b?against=a",
        "watch?from=5:1&wait=0s",
        "watch?from=5:1&wait=0s&namespace=b&effective=true",
        "audit/a",
        "search?q=k",
        "recent",
    ];
    let mut table = String::new();
    for path in paths {
        let _ = write!(table, "{path}:");
        for header in &headers {
            let seen = rest.send(&format!("GET /api/v1/{path}"), &[header], "");
            let _ = match seen.status.as_u16() {
                _ if seen.body.contains("hunter2") => write!(table, " value"),
                200 if seen.body.contains("withheld") => write!(table, " withheld"),
                status => write!(table, " {status}"),
            };
        }
        table.push('\n');
    }
    expect![[r#"
        config/a/k: 403 403 403 403 value value
        config/a/k?reveal=false: 200 200 200 403 200 200
        config/a: withheld withheld withheld 403 value value
        config/a?format=env: 403 403 403 403 value value
        config/a/k/history: 200 200 200 403 value value
        config/b/k?effective=true: 403 403 403 value value value
        config/b?effective=true: withheld withheld withheld value value value
        diff/a?from=5:1: withheld withheld withheld 403 value value
        diff/b?against=a: withheld withheld withheld 403 value value
        watch?from=5:1&wait=0s: withheld withheld withheld 200 value value
        watch?from=5:1&wait=0s&namespace=b&effective=true: withheld withheld withheld value value value
        audit/a: 200 200 200 403 200 200
        search?q=k: 200 200 200 200 200 200
        recent: 200 200 200 200 200 200
    "#]]
    .assert_eq(&table);
}

/// All that there is outside `a`.
fn hidden_state(rest: &Rest) -> String {
    let get = |path: &str| rest.send(&format!("GET {path}"), &[ADMIN], "");
    let entries = get("/api/v1/config/hidden").json()["items"].to_string();
    entries
        + &get("/api/v1/namespaces/hidden").body
        + &get("/api/v1/quotas/hidden").body
        + &get("/api/v1/keys/hidden-key").body
}

fn items(seen: &Seen, member: &str) -> String {
    let items = seen.json()["items"].as_array().expect("a list").clone();
    items.iter().filter_map(|item| item[member].as_str()).collect::<Vec<_>>().join(" ")
}

#[test]
fn lists_over_several_namespaces_are_filtered() {
    let rest = Rest::node(1);
    for name in ["a", "a%2Fb", "a-b", "b", "c%2Fd", "c%2Fe"] {
        assert_eq!(rest.put(&format!("/api/v1/config/{name}/k"), r#"{"value":"v"}"#).status, 201);
    }
    let header = key(&rest, "asks", "admin:a reader:c/e");
    let get = |path: &str| rest.send(&format!("GET {path}"), &[&header], "");
    assert_eq!(items(&get("/api/v1/namespaces"), "path"), "a a/b c/e");
    assert_eq!(items(&get("/api/v1/namespaces?prefix=a"), "path"), "a a/b");
    assert_eq!(items(&get("/api/v1/namespaces?prefix=b"), "path"), "");
    let (mut paths, mut next) = (Vec::new(), "/api/v1/namespaces?limit=1".to_owned());
    loop {
        let page = get(&next);
        paths.push(items(&page, "path"));
        let Some(cursor) = page.json()["pagination"]["nextCursor"].as_str().map(str::to_owned) else { break };
        next = format!("/api/v1/namespaces?limit=1&cursor={cursor}");
    }
    assert_eq!(paths, ["a", "a/b", "c/e"], "no page is empty");
    assert_eq!(items(&get("/api/v1/audit"), "namespace"), "c/e c/e a/b a/b a a");
    let first = get("/api/v1/audit?limit=3");
    assert_eq!(items(&first, "namespace"), "c/e c/e a/b");
    let cursor = first.json()["pagination"]["nextCursor"].as_str().expect("more").to_owned();
    assert_eq!(items(&get(&format!("/api/v1/audit?limit=3&cursor={cursor}")), "namespace"), "a/b a a");
}

#[test]
fn the_etag_of_a_filtered_list_depends_on_the_grants() {
    let rest = seeded();
    let (one, same, other) =
        (key(&rest, "one", "reader:a"), key(&rest, "same", "reader:a"), key(&rest, "other", "reader:hidden"));
    let seen = rest.send("GET /api/v1/namespaces", &[&one], "");
    let known = format!("If-None-Match: {}", seen.header("etag").expect("a list has an ETag"));
    let status = |key: &str| rest.send("GET /api/v1/namespaces", &[key, &known], "").status.as_u16();
    assert_eq!([status(&one), status(&same), status(&other), status(ADMIN)], [304, 304, 200, 200]);
}

/// Holes that etcd had: a transaction, a watch, and a previous value reached beyond the grants of a user.
#[test]
fn nothing_reaches_beyond_a_grant() {
    let rest = seeded();
    let header = key(&rest, "asks", "writer:a");
    let txn = |body: &str| rest.send("POST /api/v1/txn", &[&header, JSON], body.to_owned()).line();
    let set = r#""ops":[{"set":{"namespace":"a","key":"x","value":"v"}}]"#;
    let compare = |namespace: &str| {
        txn(&format!(r#"{{"compare":[{{"namespace":"{namespace}","key":"hidden-key","revision":null}}],{set}}}"#))
    };
    expect!["403 forbidden: requires reader on hidden: the API key 'asks' has writer on a"]
        .assert_eq(&compare("hidden"));
    assert_eq!(compare("hidden").replace("hidden", "absent"), compare("absent"), "it tells nothing");
    assert_eq!(compare("a"), "200");
    expect!["403 forbidden: requires writer on hidden: the API key 'asks' has writer on a"].assert_eq(&txn(
        r#"{"ops":[{"delete":{"namespace":"a","key":"x"}},{"delete":{"namespace":"hidden","key":"x"}}]}"#,
    ));

    let watch = |query: &str| rest.send(&format!("GET /api/v1/watch?wait=0s&from=5:0{query}"), &[&header], "");
    let events = watch("").json()["events"].as_array().expect("events").clone();
    let seen: Vec<&str> = events.iter().filter_map(|event| event["namespace"].as_str()).collect();
    assert_eq!(seen, ["a", "a", "a"], "with the previous values of these alone");
    assert_eq!(watch("&namespace=a").status, 200);
    assert_eq!(watch("&namespace=hidden").status, 403);
    let ticket = rest.send("POST /api/v1/watch/ticket", &[&header], "").json()["ticket"].as_str().unwrap().to_owned();
    let with_ticket = rest.send(&format!("GET /api/v1/watch?wait=0s&from=5:0&ticket={ticket}"), &[], "");
    assert_eq!(with_ticket.json()["events"], Value::Array(events));
}

#[test]
fn a_key_is_created_rotated_and_revoked() {
    let rest = Rest::node(1);
    let new = r#"{"name":"ci","principal":"ci@test","grants":[{"role":"writer","prefix":"a"}],"expiresAt":"2030-01-01T00:00:00Z"}"#;
    let post = |path: &str, key: &str, body: &str| rest.send(&format!("POST {path}"), &[key, JSON], body.to_owned());
    let created = post("/api/v1/keys", ADMIN, new);
    assert_eq!(created.status, 201);
    let secret = |seen: &Seen| seen.json()["secret"].as_str().expect("a secret").to_owned();
    let first = secret(&created);
    assert!(first.starts_with("cfm_") && first.len() == 68, "{first}");
    expect![[r#"{"createdAt":"2023-11-14T22:13:20.123Z","createdBy":"boss@test","expiresAt":"2030-01-01T00:00:00.000Z","grants":[{"prefix":"a","role":"writer"}],"name":"ci","principal":"ci@test","revision":"5:1"}"#]].assert_eq(&created.json()["apiKey"].to_string());
    expect!["409 api-key-exists: nothing was written: there is an API key with this name. Use another name, or rotate that key"].assert_eq(&post("/api/v1/keys", ADMIN, new).line());
    let set = |secret: &str| {
        rest.send("PUT /api/v1/config/a/k", &[&format!("X-API-Key: {secret}"), JSON], r#"{"value":"v"}"#)
    };
    assert_eq!(set(&first).json()["updatedBy"], "ci@test");

    let second = secret(&post("/api/v1/keys/ci/rotate", ADMIN, r#"{"keepOld":"1h"}"#));
    assert_eq!([set(&first).status, set(&second).status], [200, 200]);
    let third = secret(&post("/api/v1/keys/ci/rotate", ADMIN, "{}"));
    assert_eq!([set(&first).status, set(&second).status, set(&third).status], [401, 401, 200]);
    assert_eq!(rest.send("GET /api/v1/keys/ci", &[ADMIN], "").json()["name"], "ci");
    let revoke = || rest.send("DELETE /api/v1/keys/ci", &[ADMIN], "").line();
    assert_eq!(revoke(), "204");
    expect!["404 not-found: no API key with this name that you may manage: GET /api/v1/keys lists those that you may"]
        .assert_eq(&revoke());
    expect!["401 unauthorized: invalid API key: it is unknown, was revoked, or has expired. Send a valid one as 'X-API-Key: ...' or 'Authorization: Bearer ...', not both"].assert_eq(&set(&third).line());
    // Secrets are in no list and in no event.
    let audit = rest.send("GET /api/v1/audit", &[ADMIN], "");
    assert!(![&first, &second, &third].iter().any(|secret| audit.body.contains(secret.as_str())));
    assert_eq!(
        items(&audit, "action"),
        "key.revoke config.set key.rotate config.set config.set key.rotate config.set namespace.set key.create"
    );
}

#[test]
fn what_is_wrong_with_a_new_key_is_said() {
    let rest = Rest::node(1);
    let asks = key(&rest, "team", "admin:a");
    let mut table = String::new();
    for body in [
        r#"{"name":"x y","grants":[{"role":"reader"}]}"#,
        r#"{"name":"x","grants":[]}"#,
        r#"{"name":"x","grants":[{"role":"owner"}]}"#,
        r#"{"name":"x","grants":[{"role":"reader","prefix":"a/*"}]}"#,
        r#"{"name":"x","grants":[{"role":"reader","namespace":"a"}]}"#,
        r#"{"name":"x","principal":"a b","grants":[{"role":"reader","prefix":"a"}]}"#,
        r#"{"name":"x","grants":[{"role":"reader","prefix":"a"}],"expiresAt":"2020-01-01T00:00:00Z"}"#,
        r#"{"name":"x","grants":[{"role":"reader","prefix":"b"}]}"#,
        r#"{"name":"x","grants":[{"role":"reader"}]}"#,
        r#"{"name":"x","principal":"ci","grants":[{"role":"reader","prefix":"a"}]}"#,
        r#"{"name":"x","grants":[{"role":"admin","prefix":"a/b"}]}"#,
    ] {
        let _ = writeln!(table, "{body} -> {}", rest.send("POST /api/v1/keys", &[&asks, JSON], body).line());
    }
    expect![[r#"
        {"name":"x y","grants":[{"role":"reader"}]} -> 400 invalid-request: the name of an API key is a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ @ -
        {"name":"x","grants":[]} -> 400 invalid-request: a key has 1 to 32 grants, not 0
        {"name":"x","grants":[{"role":"owner"}]} -> 400 invalid-request: invalid body: unknown variant `owner`, expected one of `reader`, `writer`, `publisher`, `admin` at line 1 column 37. Send one like {"name":"payments-ci","grants":[{"role":"writer","prefix":"teams/payments"}]}
        {"name":"x","grants":[{"role":"reader","prefix":"a/*"}]} -> 400 invalid-request: invalid prefix of a grant: a namespace is 1 to 8 segments joined by '/', each a letter or digit followed by up to 63 of A-Z a-z 0-9 . _ -
        {"name":"x","grants":[{"role":"reader","namespace":"a"}]} -> 400 invalid-request: invalid body: unknown field `namespace`, expected `role` or `prefix` at line 1 column 50. Send one like {"name":"payments-ci","grants":[{"role":"writer","prefix":"teams/payments"}]}
        {"name":"x","principal":"a b","grants":[{"role":"reader","prefix":"a"}]} -> 400 invalid-request: a principal is 1 to 128 visible ASCII characters, like ci@example.org
        {"name":"x","grants":[{"role":"reader","prefix":"a"}],"expiresAt":"2020-01-01T00:00:00Z"} -> 400 invalid-request: expiresAt is a time in the future, like 2030-01-02T03:04:05Z
        {"name":"x","grants":[{"role":"reader","prefix":"b"}]} -> 403 forbidden: requires admin on b: the API key 'team' has admin on a
        {"name":"x","grants":[{"role":"reader"}]} -> 403 forbidden: requires admin on everything: the API key 'team' has admin on a
        {"name":"x","principal":"ci","grants":[{"role":"reader","prefix":"a"}]} -> 403 forbidden: choosing a principal requires admin on everything: omit it, and the name of the key is used
        {"name":"x","grants":[{"role":"admin","prefix":"a/b"}]} -> 201
    "#]].assert_eq(&table);
}

#[test]
fn a_revoked_key_reads_and_watches_no_more() {
    let rest = seeded();
    let header = key(&rest, "asks", "reader:a");
    let mut stream = rest.open("/api/v1/watch", &[&header]);
    stream.next();
    let get = || rest.send("GET /api/v1/config/a/k", &[&header], "").status;
    assert_eq!(get(), 200);
    let name = ApiKeyName::parse("asks").expect("a name");
    rest.node.state.apply(Op::RevokeApiKey { name }, "boss@test".to_owned(), RequestId::default());
    assert_eq!(get(), 401);
    rest.put("/api/v1/config/a/k", r#"{"value":"3"}"#);
    assert!(stream.next().starts_with(": invalid API key"), "the new value is not told");
    assert_eq!(stream.next(), "");
}

/// Without the others, a node cannot know whether a key of the cluster is valid.
#[test]
fn an_unknown_key_is_refused_only_with_a_quorum() {
    let rest = Rest::node(1);
    let get = |secret: &str| rest.send("GET /api/v1/config/a/k", &[&format!("X-API-Key: {secret}")], "");
    assert_eq!(get("cfm_new").slug().as_deref(), Some("unauthorized"));
    for (error, slug) in [
        (ReadIndexError::NoLeader, "no-leader"),
        (ReadIndexError::NotApplied { at: LogId::new(5, 3) }, "overloaded"),
        (ReadIndexError::Overloaded, "overloaded"),
    ] {
        rest.node.consensus.confirm(Err(error));
        let seen = get("cfm_new");
        assert_eq!((seen.slug().as_deref(), seen.header("retry-after")), (Some(slug), Some("1")));
        assert_eq!(get("of-no-cluster").status, 401);
    }
    rest.node.consensus.confirm(Ok(LogId::new(5, 0)));
    let places = rest.state.0.new_key_waits.try_acquire_many(NEW_KEY_WAITS_MAX.get() as u32).expect("all are free");
    assert_eq!(get("cfm_new").slug().as_deref(), Some("overloaded"));
    drop(places);
    assert_eq!(get("cfm_new").status, 401);
}

/// The leader may have applied the revocation before this node has.
#[test]
fn a_write_with_a_key_that_the_leader_knows_to_be_revoked_has_no_effect() {
    let world = World::new();
    let at = |id| Rest::of(world.node(id), world.clone(), FollowerWrites::Auto);
    let (one, two) = (at(1), at(2));
    two.node.peers.connect(1, &one.node);
    let header = key(&two, "asks", "writer:a").replace("X-API-Key: ", "Authorization: Bearer ");
    expect![
        "401 unauthorized: this request had no effect: its API key was revoked, or has expired, before it was applied"
    ]
    .assert_eq(&two.send("PUT /api/v1/config/a/k", &[&header, JSON], r#"{"value":"v"}"#).line());
    assert_eq!(one.get("/api/v1/config/a/k").status, 404);
}

#[test]
fn a_key_from_a_file_has_its_role_on_everything() {
    assert_eq!(Grants::everywhere(Role::Admin), grants("admin"));
    let rest = Rest::node(1);
    assert_eq!(rest.send("GET /api/v1/keys", &[ADMIN], "").status, 200);
    expect!["403 forbidden: requires role admin: the API key 'watcher' has the role reader"]
        .assert_eq(&rest.get("/api/v1/keys").line());
}
