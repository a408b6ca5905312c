//! Quotas of namespaces, and the rate of a principal.

use std::time::Duration;

use confman_service::testing::World;
use expect_test::expect;

use super::{ADMIN, JSON, READER, Rest};
use crate::http::Options;

#[test]
fn a_quota_is_set_used_raised_and_deleted() {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/teams%2Fa/k", r#"{"value":"four"}"#);
    let admin: &[&str] = &[ADMIN, JSON];
    let table = rest.table(&[
        ("PUT /api/v1/quotas/teams", admin, r#"{"maxEntries":2,"maxBytes":10}"#),
        ("PUT /api/v1/config/teams%2Fb/k", admin, r#"{"value":"1234567"}"#),
        ("PUT /api/v1/config/teams%2Fb/k", admin, r#"{"value":"123456"}"#),
        ("POST /api/v1/txn", admin, r#"{"ops":[{"set":{"namespace":"teams","key":"k","value":""}}]}"#),
        ("PUT /api/v1/config/teams%2Fa/k", admin, r#"{"value":"1"}"#),
        ("POST /api/v1/config/teams%2Fa/k/rollback", admin, r#"{"revision":"5:1"}"#),
        ("PUT /api/v1/quotas/teams/a/-", admin, r#"{"maxBytes":0}"#),
        ("PUT /api/v1/quotas/teams", admin, "{}"),
        ("PUT /api/v1/quotas/teams", admin, r#"{"maxEntries":-1}"#),
        ("PUT /api/v1/quotas/teams", &[READER, JSON], r#"{"maxEntries":3}"#),
        ("GET /api/v1/quotas/teams%2Fb", admin, ""),
        ("DELETE /api/v1/config/teams%2Fa/k", admin, ""),
        ("DELETE /api/v1/quotas/teams%2Fa", admin, ""),
        ("DELETE /api/v1/quotas/teams%2Fa", admin, ""),
    ]);
    expect![[r#"
        PUT /api/v1/quotas/teams ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"maxEntries":2,"maxBytes":10} -> 200
        PUT /api/v1/config/teams%2Fb/k ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"value":"1234567"} -> 409 quota-exceeded: nothing was written: the quota of teams, together with all namespaces below it, is 10 bytes. Delete entries there, or ask for a higher quota
        PUT /api/v1/config/teams%2Fb/k ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"value":"123456"} -> 201
        POST /api/v1/txn ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"ops":[{"set":{"namespace":"teams","key":"k","value":""}}]} -> 409 quota-exceeded: nothing was written: the quota of teams, together with all namespaces below it, is 2 entries. Delete entries there, or ask for a higher quota
        PUT /api/v1/config/teams%2Fa/k ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"value":"1"} -> 200
        POST /api/v1/config/teams%2Fa/k/rollback ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"revision":"5:1"} -> 200
        PUT /api/v1/quotas/teams/a/- ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"maxBytes":0} -> 200
        PUT /api/v1/quotas/teams ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {} -> 400 invalid-request: a quota has maxEntries, maxBytes or both: to remove it, DELETE it
        PUT /api/v1/quotas/teams ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"] {"maxEntries":-1} -> 400 invalid-request: invalid body: invalid type: integer `-1`, expected a whole number from 0 at line 1 column 16. Send one like {"maxEntries":10000}
        PUT /api/v1/quotas/teams ["X-API-Key: cm_reader_secret_000", "Content-Type: application/json"] {"maxEntries":3} -> 403 forbidden: requires role admin: the API key 'watcher' has the role reader
        GET /api/v1/quotas/teams%2Fb ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"]  -> 404 not-found: this namespace has no quota of its own: GET /api/v1/quotas lists them
        DELETE /api/v1/config/teams%2Fa/k ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"]  -> 204
        DELETE /api/v1/quotas/teams%2Fa ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"]  -> 204
        DELETE /api/v1/quotas/teams%2Fa ["X-API-Key: cm_admin_secret_0000", "Content-Type: application/json"]  -> 404 not-found: this namespace has no quota of its own: GET /api/v1/quotas lists them
    "#]].assert_eq(&table);
    expect![[r#"
        200 OK
        content-type: application/json
        x-confman-version: 5:11
        {
          "items": [
            {
              "bytes": 6,
              "entries": 1,
              "maxBytes": 10,
              "maxEntries": 2,
              "path": "teams",
              "revision": "5:2",
              "updatedAt": "2023-11-14T22:13:20.123Z",
              "updatedBy": "boss@test"
            }
          ],
          "revision": "5:11"
        }"#]]
    .assert_eq(&rest.get("/api/v1/quotas").whole());
    assert_eq!(rest.get("/api/v1/quotas/teams").json(), rest.get("/api/v1/quotas").json()["items"][0]);
    let audit = rest.send("GET /api/v1/audit?limit=2", &[ADMIN], "").json();
    expect![[r#"{"action":"quota.delete","actor":"boss@test","hash":"5a854ba9154bdc9e1abb10ef43a369cc5f35514b0fad2735231bcef52657acc1","id":"5:10:0","namespace":"teams/a","oldDigest":"sha256:07d93a5c907629464bc29cdc3680c0de0ed89bbc4b51ae03e61ad8de7e7a795c","previousHash":"6e72dd8345828058c1c4cf013843d45246e188a4c545ac81639fb405496bb050","requestId":"5c39494852c4cc4f23a285f0fd2997a3","revision":"5:10","timestamp":"2023-11-14T22:13:20.123Z"}"#]].assert_eq(&audit["items"][0].to_string());
}

#[test]
fn a_principal_that_sends_too_much_waits_alone() {
    let world = World::new();
    let options = Options { per_second_max: 2, ..Options::default() };
    let rest = Rest::with_options(world.node(1), world, options);
    let get = |headers: &[&str]| rest.send("GET /api/v1/namespaces", headers, "");
    // Nobody without the key can use up the rate of its owner.
    assert_eq!([401; 3], [(); 3].map(|()| get(&["X-API-Key: wrong"]).status.as_u16()));
    assert_eq!([200, 200, 429], [(); 3].map(|()| get(&[READER]).status.as_u16()));
    let refused = get(&[READER]);
    assert_eq!(refused.header("retry-after"), Some("1"));
    expect!["429 rate-limited: watcher@test has sent more than 2 requests to this node within a second, all its API keys together: try again after the time in Retry-After"].assert_eq(&refused.line());
    assert_eq!([get(&[ADMIN]).status, rest.send("GET /health", &[], "").status], [200, 200]);
    rest.world.run(rest.node.host.sleep(Duration::from_secs(1)));
    assert_eq!(get(&[READER]).status, 200);
}
