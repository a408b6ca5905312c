//! Tokens of an identity provider instead of API keys.

use std::sync::Arc;
use std::time::Duration;

use confman_core::config::IssuerConfig;
use confman_service::oidc::IdentityProvider;
use confman_service::oidc::fake::{FakeProvider, claims, config};
use expect_test::expect;

use super::{JSON, Rest, World};
use crate::http::Options;

/// The wall clock of a fake host begins at this second.
const NOW: u64 = 1_700_000_000;

fn start() -> (Rest, FakeProvider) {
    let (world, provider) = (World::new(), FakeProvider::default());
    let node = world.node(1);
    let transport = Arc::new(provider.clone());
    let issuers = world.run(async { vec![IdentityProvider::new(&node.host, transport, IssuerConfig::main(config()))] });
    (Rest::with_options(node, world, Options { issuers, ..Options::default() }), provider)
}

#[test]
fn the_longest_subject_owns_a_namespace_that_others_can_change() {
    let (rest, provider) = start();
    let bearer = |name: &str| format!("Authorization: Bearer  {}", provider.token(&claims(name, &["ops"], NOW + 600)));
    let (name, other) = ("s".repeat(255), bearer("ann"));
    assert_eq!(rest.send("PUT /api/v1/config/app/k", &[&bearer(&name), JSON], r#"{"value":"1"}"#).status, 201);
    for (owner, status) in [(format!("oidc:{name}"), 200), (format!("else:{name}"), 413)] {
        let body = format!(r#"{{"description":"new","owner":"{owner}"}}"#);
        assert_eq!(rest.send("PUT /api/v1/namespaces/app", &[&other, JSON], body).status, status);
    }
}

#[test]
fn a_token_has_the_grants_of_its_claims() {
    let (rest, provider) = start();
    let bearer = |name: &str, groups: &[&str]| {
        format!("Authorization: Bearer {}", provider.token(&claims(name, groups, NOW + 600)))
    };
    let (ann, bob, root) = (bearer("ann", &["payments"]), bearer("bob", &[]), bearer("root", &["ops"]));
    let put = |namespace: &str, who: &str| {
        rest.send(&format!("PUT /api/v1/config/{namespace}/-/k"), &[who, JSON], r#"{"value":"1"}"#)
    };
    assert_eq!(put("teams/payments", &ann).status, 201);
    let event = &rest.send("GET /api/v1/audit?limit=1", &[&root], "").json()["items"][0];
    assert_eq!(event["actor"], "oidc:ann");
    let mut refusals = String::new();
    for seen in [put("teams/other", &ann), put("teams/payments", &bob), rest.send("GET /api/v1/keys", &[&ann], "")] {
        refusals += &format!("{}\n", seen.line());
    }
    expect![[r#"
        403 forbidden: requires writer on teams/other: the token of oidc:ann has writer on teams/payments
        403 forbidden: the token is valid, but no grant of [[auth.oidc.grants]] is for oidc:bob. Grants of the cluster need the setting auth.oidc.grantClaims
        403 forbidden: requires admin: the token of oidc:ann has writer on teams/payments
    "#]]
    .assert_eq(&refusals);
    assert_eq!(put("teams/other", &root).status, 201);
    // In the header of API keys too, but not together with a key.
    let as_key = ann.replace("Authorization: Bearer", "X-API-Key:");
    assert_eq!(rest.send("GET /api/v1/config/teams/payments/-/k", &[&as_key], "").status, 200);
    assert_eq!(rest.send("GET /api/v1/config/teams/payments/-/k", &[&as_key, &root], "").status, 401);
}

#[test]
fn a_token_ends_with_its_time() {
    let (rest, provider) = start();
    let token = format!("X-API-Key: {}", provider.token(&claims("ann", &["payments"], NOW + 60)));
    let get = || rest.send("GET /api/v1/config/teams/payments/-/k", &[&token], "");
    assert_eq!(get().status, 404);
    rest.world.run(rest.node.host.sleep(Duration::from_secs(91)));
    expect!["401 unauthorized: invalid token: it has expired"].assert_eq(&get().line());
}

#[test]
fn a_ticket_stands_for_a_token() {
    let (rest, provider) = start();
    let token = format!("X-API-Key: {}", provider.token(&claims("ann", &["payments"], NOW + 600)));
    let ticket = || {
        let given = rest.send("POST /api/v1/watch/ticket", &[&token], "").json();
        given["ticket"].as_str().expect("a ticket").to_owned()
    };
    let watch = |prefix: &str| {
        let line = format!("GET /api/v1/watch?namespace={prefix}&wait=0s&ticket={}", ticket());
        rest.send(&line, &["Accept: application/json"], "").status.as_u16()
    };
    assert_eq!([watch("teams/payments"), watch("teams/other")], [200, 403]);
}
