//! What a reader decides for all protocols: grants, revocation, and which responses no cache may store.

use confman_core::base::{GroupId, LogId, RequestId};
use confman_core::config::{self, ApiKey, MonitoringConfig};
use confman_core::model::{ApiKeyName, EventFilter, Grant, Hook, HookFormat, HookSecret, HookUrl, Key, Namespace, Op};
use confman_service::features::{ReadOptions, Reader, Refusal};
use confman_service::replica::Moment;
use confman_service::routing::EntryQuery;
use confman_service::secrets::{MasterKey, MasterKeys};
use confman_service::testing::World;
use expect_test::expect;
use sha2::{Digest, Sha256};

use super::grants::key;
use super::{ADMIN, JSON, READER, Rest};
use crate::http::Options;
use crate::http::request::auth::hash_of;
use crate::http::response::answer::Context;

fn apply(rest: &Rest, op: Op) {
    rest.node.state.apply(op, "confman".to_owned(), RequestId::default());
}

fn namespace(path: &str) -> Namespace {
    Namespace::parse(path).expect("a namespace")
}

/// `a` has the secret `k` and the plain entry `p`, and `b` inherits them. Each has a hook.
fn seeded(rest: Rest) -> Rest {
    rest.state.main().vault().set_master_keys(MasterKeys::parse(&MasterKey::new([1; 32]).line()).expect("a key"));
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"hunter2","secret":true}"#).status, 201);
    assert_eq!(rest.put("/api/v1/config/a/p", r#"{"value":"plain"}"#).status, 201);
    assert_eq!(rest.put("/api/v1/namespaces/b", r#"{"parents":["a"]}"#).status, 201);
    for (name, failures) in [("a", 1), ("b", 2)] {
        let hook = Hook {
            is_effective: None,
            sealed_url: None,
            secrets: Vec::new(),
            overlap_until: None,
            url: HookUrl("https://receiver.invalid/".to_owned()),
            filter: EventFilter { namespace: Some(namespace(name)), actions: Default::default() },
            format: HookFormat::Slack,
            has_values: false,
            secret: HookSecret([0; 32]),
            nonce: 0,
            positions: [(GroupId::MAIN, LogId::new(5, 1))].into(),
            attempts: Vec::new(),
        };
        apply(&rest, Op::set_resource(&format!("of-{name}"), Some(namespace(name)), &hook));
        rest.state.services().hooks.hook_failures().insert((format!("of-{name}"), GroupId::MAIN), failures);
    }
    rest
}

#[test]
fn no_cache_may_store_a_secret_or_a_credential() {
    let rest = seeded(Rest::node(1));
    let rollback = format!(r#"{{"revision":{}}}"#, rest.get("/api/v1/config/a/k?reveal=false").json()["revision"]);
    let requests = [
        ("GET /api/v1/config/a/k", ADMIN, "", true),
        ("GET /api/v1/config/a/k?reveal=false", ADMIN, "", false),
        ("GET /api/v1/config/a/p", ADMIN, "", false),
        ("GET /api/v1/config/b?effective=true", ADMIN, "", true),
        ("GET /api/v1/config/b?effective=true", READER, "", false),
        ("GET /api/v1/config/a?format=env", ADMIN, "", true),
        ("GET /api/v1/config/a/k/history", ADMIN, "", true),
        ("GET /api/v1/diff/b?against=a", ADMIN, "", true),
        ("GET /api/v1/watch?from=5:1&wait=0s", ADMIN, "", true),
        ("GET /api/v1/watch?from=5:1&wait=0s", READER, "", false),
        ("PUT /api/v1/config/a/k", ADMIN, r#"{"value":"other"}"#, true),
        ("PUT /api/v1/config/a/p", ADMIN, r#"{"value":"other"}"#, false),
        ("POST /api/v1/config/a/k/rollback", ADMIN, &rollback, true),
        ("POST /api/v1/keys", ADMIN, r#"{"name":"ci","grants":[{"role":"reader"}]}"#, true),
        ("POST /api/v1/keys/ci/rotate", ADMIN, "{}", true),
        ("GET /api/v1/keys/ci", ADMIN, "", false),
        ("GET /api/v1/hooks", ADMIN, "", true),
        ("GET /api/v1/hooks/of-a", ADMIN, "", true),
        ("POST /api/v1/watch/ticket", READER, "", true),
        ("GET /api/v1/backup", ADMIN, "", true),
    ];
    for (line, key, body, discloses) in requests {
        let seen = rest.send(line, &[key, JSON], body.to_owned());
        assert!(seen.status.is_success(), "{line}: {}", seen.body);
        assert_eq!(seen.header("cache-control") == Some("no-store"), discloses, "{line} with {key}");
    }
}

#[test]
fn no_cache_may_store_a_stream_that_can_get_a_secret_later() {
    let rest = Rest::node(1);
    let caching = |query: &str, key| rest.open(&format!("/api/v1/watch?namespace=a{query}"), &[key]).caching;
    assert_eq!(caching("", ADMIN), "no-store");
    assert_eq!([caching("", READER), caching("&reveal=false", ADMIN)], ["private, no-cache"; 2]);
}

#[test]
fn a_stream_ends_when_its_key_loses_the_right_to_secrets() {
    let rest = seeded(Rest::node(1));
    let (name, principal, sha256) = ("app".to_owned(), "app".to_owned(), Sha256::digest("of-app").into());
    let plain = ApiKey { name, principal, role: config::Role::Reader, sha256, secrets: Vec::new() };
    rest.state.reload_keys(vec![ApiKey { secrets: vec![Grant::of_secrets("a").expect("a right")], ..plain.clone() }]);
    let mut stream = rest.open("/api/v1/watch?namespace=a&from=5:1", &["X-API-Key: of-app"]);
    stream.next();
    rest.state.reload_keys(vec![plain]);
    let message = stream.next();
    assert!(message.starts_with(": invalid API key"), "{message}");
}

#[test]
fn a_reader_checks_grants_and_revocation_whoever_calls_it() {
    let rest = seeded(Rest::node(1));
    key(&rest, "app", "reader:b");
    let caller = rest.state.find_key(&hash_of(b"cfm_app")).expect("it was created");
    let context = Context::new(RequestId::default(), Default::default(), None);
    let reader = rest.world.run(rest.state.reader(&caller, &context).linearizable()).expect("it leads");
    let (descendant, secret) = (namespace("b"), Key::parse("k").expect("a key"));
    let effective = EntryQuery { is_effective: true, ..EntryQuery::all(descendant.clone()) };

    let page = rest.world.run(reader.entries(&effective)).expect("it may read the heir");
    let shown = Vec::from_iter(page.entries.into_iter().map(|entry| Reader::masked(entry, &descendant).value));
    assert_eq!(shown, ["", "plain"]);
    let then = ReadOptions { at: Some(Moment::Revision(page.revision)), is_effective: true };
    let entry =
        rest.world.run(reader.entry(&descendant, &secret, then)).expect("a read").value.expect("it is inherited");
    assert!(matches!(rest.world.run(reader.plain(&entry)), Err(Refusal::Hidden(..))));
    assert!(!context.disclosed.is_marked());
    assert!(matches!(rest.world.run(reader.entries(&EntryQuery::all(namespace("a")))), Err(Refusal::Forbidden(_))));

    apply(&rest, Op::RevokeApiKey { name: ApiKeyName::parse("app").expect("a name") });
    assert!(matches!(rest.world.run(reader.entries(&effective)), Err(Refusal::Ended(_))));
}

#[test]
fn metrics_name_only_the_hooks_that_the_key_may_see() {
    let failures = |rest: &Rest, headers: &[&str]| {
        let text = rest.send("GET /metrics", headers, "").body;
        Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("confman_hook_failures"))).join(" ")
    };
    let rest = seeded(Rest::node(1));
    let (of_a, world) = (key(&rest, "team", "admin:a reader"), World::new());
    let monitoring = MonitoringConfig { metrics_open: true, ..MonitoringConfig::default() };
    let open = seeded(Rest::with_options(world.node(1), world, Options { monitoring, ..Options::default() }));
    let all = [failures(&rest, &[ADMIN]), failures(&rest, &[&of_a]), failures(&rest, &[READER]), failures(&open, &[])];
    expect![[r#"
        {hook="of-a"} 1.0 {hook="of-b"} 2.0
        {hook="_OTHER"} 2.0 {hook="of-a"} 1.0
        {hook="_OTHER"} 3.0
        {hook="_OTHER"} 3.0"#]]
    .assert_eq(&all.join("\n"));
}
