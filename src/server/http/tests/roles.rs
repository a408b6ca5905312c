//! Each endpoint with each kind of API key.

use std::fmt::Write as _;

use confman_core::model::Role;
use expect_test::expect;

use super::{ADMIN, JSON, READER, Rest};
use crate::http::openapi::testing::body_of;
use crate::http::routes::endpoints;

/// An example path for a path template.
fn path_of(template: &str) -> String {
    template
        .replace("{namespace}", "a")
        .replace("{key}", "k")
        .replace("{node}", "1")
        .replace("{group}", "0")
        .replace("{name}", "ci")
        .replace("{page}", "tutorial")
        .replace("{file}", "pages.json")
        .replace("/ui/{asset}", "/ui/icon.svg")
        .replace("{asset}", "start.js")
}

#[test]
fn every_endpoint_is_closed_to_those_it_is_not_for() {
    let rest = Rest::node(1);
    let mut table = String::new();
    for endpoint in endpoints() {
        let (line, body) = (format!("{} {}", endpoint.method, path_of(endpoint.path)), body_of(endpoint));
        let mut statuses = Vec::new();
        for key in [&[JSON][..], &[JSON, "X-API-Key: cm_unknown_secret_0"], &[JSON, READER], &[JSON, ADMIN]] {
            let seen = rest.send(&line, key, body.clone());
            if seen.status == 401 {
                let challenge = seen.header("www-authenticate").expect("a 401 challenges");
                assert!(challenge.starts_with("Bearer realm=\"confman\""), "{challenge}");
            }
            statuses.push(seen.status.as_u16());
        }
        let admitted = |status: u16| status != 401 && status != 403;
        let expected = match endpoint.access.role() {
            None => [true, true, true, true],
            Some(Role::Reader) => [false, false, true, true],
            Some(_) => [false, false, false, true],
        };
        assert_eq!(statuses.iter().map(|&status| admitted(status)).collect::<Vec<_>>(), expected, "{line}");
        let _ = writeln!(table, "{line} {statuses:?}");
    }
    // The columns are: no key, an unknown key, a reader's key, an admin's key.
    expect![[r#"
        GET /api/v1/config/a/k [401, 401, 404, 404]
        PUT /api/v1/config/a/k [401, 401, 403, 201]
        DELETE /api/v1/config/a/k [401, 401, 403, 204]
        GET /api/v1/config/a [401, 401, 200, 200]
        POST /api/v1/txn [401, 401, 403, 200]
        POST /api/v1/plans [401, 401, 200, 200]
        GET /api/v1/search [401, 401, 400, 400]
        GET /api/v1/recent [401, 401, 200, 200]
        GET /api/v1/config/a/k/history [401, 401, 200, 200]
        POST /api/v1/config/a/k/rollback [401, 401, 403, 404]
        POST /api/v1/config/a/k/erase [401, 401, 403, 200]
        GET /api/v1/diff/a [401, 401, 400, 400]
        GET /api/v1/watch [401, 401, 200, 200]
        POST /api/v1/watch/ticket [401, 401, 200, 200]
        GET /api/v1/namespaces [401, 401, 200, 200]
        GET /api/v1/namespaces/a [401, 401, 200, 200]
        PUT /api/v1/namespaces/a [401, 401, 403, 200]
        DELETE /api/v1/namespaces/a [401, 401, 403, 204]
        GET /api/v1/changes [401, 401, 200, 200]
        POST /api/v1/changes [401, 401, 403, 201]
        GET /api/v1/changes/{id} [401, 401, 404, 404]
        PUT /api/v1/changes/{id} [401, 401, 403, 404]
        POST /api/v1/changes/{id}/approve [401, 401, 403, 404]
        POST /api/v1/changes/{id}/withdraw [401, 401, 403, 404]
        POST /api/v1/changes/{id}/publish [401, 401, 403, 404]
        POST /api/v1/changes/{id}/confirm [401, 401, 403, 404]
        POST /api/v1/changes/{id}/revert [401, 401, 403, 404]
        POST /api/v1/changes/{id}/reject [401, 401, 403, 404]
        POST /api/v1/changes/{id}/comments [401, 401, 403, 404]
        GET /api/v1/changes/{id}/instances [401, 401, 404, 404]
        POST /api/v1/changes/{id}/advance [401, 401, 403, 404]
        POST /api/v1/changes/{id}/abort [401, 401, 403, 404]
        POST /api/v1/instances/a [401, 401, 200, 200]
        GET /api/v1/instances/a [401, 401, 200, 200]
        GET /api/v1/policies [401, 401, 200, 200]
        GET /api/v1/policies/a [401, 401, 404, 404]
        PUT /api/v1/policies/a [401, 401, 403, 201]
        DELETE /api/v1/policies/a [401, 401, 403, 204]
        GET /api/v1/policies/a/check [401, 401, 404, 404]
        GET /api/v1/hooks [401, 401, 403, 200]
        GET /api/v1/hooks/ci [401, 401, 403, 404]
        PUT /api/v1/hooks/ci [401, 401, 403, 422]
        DELETE /api/v1/hooks/ci [401, 401, 403, 404]
        POST /api/v1/hooks/ci/test [401, 401, 403, 404]
        POST /api/v1/hooks/ci/skip [401, 401, 403, 404]
        POST /api/v1/hooks/ci/rotate [401, 401, 403, 404]
        GET /api/v1/quotas [401, 401, 200, 200]
        GET /api/v1/quotas/a [401, 401, 404, 404]
        PUT /api/v1/quotas/a [401, 401, 403, 200]
        DELETE /api/v1/quotas/a [401, 401, 403, 204]
        GET /api/v1/keys [401, 401, 403, 200]
        POST /api/v1/keys [401, 401, 403, 201]
        POST /api/v1/backup-keys [401, 401, 403, 409]
        GET /api/v1/keys/ci [401, 401, 403, 404]
        GET /api/v1/keys/ci/leftovers [401, 401, 403, 404]
        DELETE /api/v1/keys/ci [401, 401, 403, 404]
        POST /api/v1/keys/ci/rotate [401, 401, 403, 404]
        GET /api/v1/me [401, 401, 200, 200]
        POST /api/v1/names [401, 401, 200, 200]
        GET /api/v1/sign-in [200, 200, 200, 200]
        GET /api/v1/grants [401, 401, 403, 200]
        GET /api/v1/grants/ci [401, 401, 403, 404]
        PUT /api/v1/grants/ci [401, 401, 403, 201]
        DELETE /api/v1/grants/ci [401, 401, 403, 204]
        GET /api/v1/access [401, 401, 403, 400]
        GET /api/v1/keyring [401, 401, 403, 200]
        POST /api/v1/keyring/rotate [401, 401, 403, 409]
        POST /api/v1/keyring/reset [401, 401, 403, 409]
        GET /api/v1/audit [401, 401, 403, 200]
        GET /api/v1/audit/verify [401, 401, 403, 200]
        GET /api/v1/audit/a [401, 401, 200, 200]
        GET /api/v1/backup [401, 401, 403, 200]
        GET /api/v1/cluster [401, 401, 200, 200]
        POST /api/v1/cluster/finish-upgrade [401, 401, 403, 200]
        GET /api/v1/cluster/members [401, 401, 200, 200]
        POST /api/v1/cluster/members [401, 401, 403, 201]
        GET /api/v1/cluster/members/1 [401, 401, 200, 200]
        PUT /api/v1/cluster/members/1 [401, 401, 403, 200]
        DELETE /api/v1/cluster/members/1 [401, 401, 403, 204]
        POST /api/v1/cluster/members/1/replace [401, 401, 403, 201]
        POST /api/v1/cluster/leader [401, 401, 403, 200]
        GET /api/v1/debug [401, 401, 403, 200]
        GET /api/v1/groups [401, 401, 200, 200]
        POST /api/v1/groups [401, 401, 403, 200]
        GET /api/v1/groups/0 [401, 401, 200, 200]
        DELETE /api/v1/groups/0 [401, 401, 403, 409]
        POST /api/v1/groups/0/move [401, 401, 403, 409]
        GET /metrics [401, 401, 200, 200]
        GET /health [200, 200, 200, 200]
        GET /health/ready [200, 200, 200, 200]
        GET /openapi.json [200, 200, 200, 200]
        GET / [302, 302, 302, 302]
        GET /ui [200, 200, 200, 200]
        GET /ui/ [302, 302, 302, 302]
        GET /ui/icon.svg [200, 200, 200, 200]
        GET /docs [404, 404, 404, 404]
        GET /docs/ [302, 302, 302, 302]
        GET /docs/tutorial [404, 404, 404, 404]
        GET /docs/files/pages.json [200, 200, 200, 200]
        GET /swagger [200, 200, 200, 200]
        GET /swagger/start.js [200, 200, 200, 200]
    "#]]
    .assert_eq(&table);
}

#[test]
fn another_method_is_told_the_ones_there_are() {
    let rest = Rest::node(1);
    let mut table = String::new();
    for endpoint in endpoints() {
        let seen = rest.send(&format!("PATCH {}", path_of(endpoint.path)), &[ADMIN], "");
        assert_eq!(seen.slug().as_deref(), Some("method-not-allowed"));
        let line = format!("{} {}\n", endpoint.path, seen.header("allow").expect("a 405 has Allow"));
        if !table.ends_with(&line) {
            table.push_str(&line);
        }
    }
    expect![[r#"
        /api/v1/config/{namespace}/{key} GET, HEAD, PUT, DELETE
        /api/v1/config/{namespace} GET, HEAD
        /api/v1/txn POST
        /api/v1/plans POST
        /api/v1/search GET, HEAD
        /api/v1/recent GET, HEAD
        /api/v1/config/{namespace}/{key}/history GET, HEAD
        /api/v1/config/{namespace}/{key}/rollback POST
        /api/v1/config/{namespace}/{key}/erase POST
        /api/v1/diff/{namespace} GET, HEAD
        /api/v1/watch GET, HEAD
        /api/v1/watch/ticket POST
        /api/v1/namespaces GET, HEAD
        /api/v1/namespaces/{namespace} GET, HEAD, PUT, DELETE
        /api/v1/changes GET, HEAD, POST
        /api/v1/changes/{id} GET, HEAD, PUT
        /api/v1/changes/{id}/approve POST
        /api/v1/changes/{id}/withdraw POST
        /api/v1/changes/{id}/publish POST
        /api/v1/changes/{id}/confirm POST
        /api/v1/changes/{id}/revert POST
        /api/v1/changes/{id}/reject POST
        /api/v1/changes/{id}/comments POST
        /api/v1/changes/{id}/instances GET, HEAD
        /api/v1/changes/{id}/advance POST
        /api/v1/changes/{id}/abort POST
        /api/v1/instances/{namespace} POST, GET, HEAD
        /api/v1/policies GET, HEAD
        /api/v1/policies/{namespace} GET, HEAD, PUT, DELETE
        /api/v1/policies/{namespace}/check GET, HEAD
        /api/v1/hooks GET, HEAD
        /api/v1/hooks/{name} GET, HEAD, PUT, DELETE
        /api/v1/hooks/{name}/test POST
        /api/v1/hooks/{name}/skip POST
        /api/v1/hooks/{name}/rotate POST
        /api/v1/quotas GET, HEAD
        /api/v1/quotas/{namespace} GET, HEAD, PUT, DELETE
        /api/v1/keys GET, HEAD, POST
        /api/v1/backup-keys POST
        /api/v1/keys/{name} GET, HEAD, DELETE
        /api/v1/keys/{name}/leftovers GET, HEAD
        /api/v1/keys/{name} GET, HEAD, DELETE
        /api/v1/keys/{name}/rotate POST
        /api/v1/me GET, HEAD
        /api/v1/names POST
        /api/v1/sign-in GET, HEAD
        /api/v1/grants GET, HEAD
        /api/v1/grants/{name} GET, HEAD, PUT, DELETE
        /api/v1/access GET, HEAD
        /api/v1/keyring GET, HEAD
        /api/v1/keyring/rotate POST
        /api/v1/keyring/reset POST
        /api/v1/audit GET, HEAD
        /api/v1/audit/verify GET, HEAD
        /api/v1/audit/{namespace} GET, HEAD
        /api/v1/backup GET, HEAD
        /api/v1/cluster GET, HEAD
        /api/v1/cluster/finish-upgrade POST
        /api/v1/cluster/members GET, HEAD, POST
        /api/v1/cluster/members/{node} GET, HEAD, PUT, DELETE
        /api/v1/cluster/members/{node}/replace POST
        /api/v1/cluster/leader POST
        /api/v1/debug GET, HEAD
        /api/v1/groups GET, HEAD, POST
        /api/v1/groups/{group} GET, HEAD, DELETE
        /api/v1/groups/{group}/move POST
        /metrics GET, HEAD
        /health GET, HEAD
        /health/ready GET, HEAD
        /openapi.json GET, HEAD
        / GET, HEAD
        /ui GET, HEAD
        /ui/ GET, HEAD
        /ui/{asset} GET, HEAD
        /docs GET, HEAD
        /docs/ GET, HEAD
        /docs/{page} GET, HEAD
        /docs/files/{file} GET, HEAD
        /swagger GET, HEAD
        /swagger/{asset} GET, HEAD
    "#]]
    .assert_eq(&table);
    assert_eq!(rest.send("OPTIONS /api/v1/cluster", &[], "").status, 405);
    assert_eq!(rest.send("HEAD /api/v1/txn", &[ADMIN], "").status, 405);
}

#[test]
fn what_a_key_lacks_is_named() {
    let rest = Rest::node(1);
    let seen = rest.send("PUT /api/v1/config/a/k", &[READER, JSON], r#"{"value":"v"}"#);
    expect![[r#"
        403 Forbidden
        content-type: application/problem+json
        {
          "detail": "requires role admin: the API key 'watcher' has the role reader",
          "docs": "/docs/errors#forbidden",
          "instance": "/api/v1/config/a/k",
          "status": 403,
          "title": "Not permitted",
          "type": "https://confman/errors/forbidden"
        }"#]]
    .assert_eq(&seen.whole());
    expect![[r#"
        401 Unauthorized
        www-authenticate: Bearer realm="confman"
        content-type: application/problem+json
        {
          "cause": "missing API key",
          "detail": "missing API key: send it as 'X-API-Key: ...' or 'Authorization: Bearer ...'",
          "docs": "/docs/errors#unauthorized",
          "instance": "/api/v1/config/a/k",
          "status": 401,
          "title": "Authentication required",
          "type": "https://confman/errors/unauthorized"
        }"#]]
    .assert_eq(&rest.send("GET /api/v1/config/a/k", &[], "").whole());
    assert_eq!(rest.send("GET /api/v1/cluster", &["Authorization: Bearer cm_reader_secret_000"], "").status, 200);
}

#[test]
fn reloaded_keys_replace_the_others() {
    let rest = Rest::node(1);
    assert_eq!(rest.get("/api/v1/cluster").status, 200);
    rest.state.reload_keys(Vec::new());
    assert_eq!(rest.get("/api/v1/cluster").status, 401);
    assert_eq!(rest.get("/health").status, 200);
}
