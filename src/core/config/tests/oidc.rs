use std::path::Path;

use expect_test::expect;

use super::{GOOD, good, load_with, refused};

pub const PROVIDER: &str = r#"
[auth.oidc]
issuer = "https://login.example.com/realms/main/"
audience = "confman"
authority = "ca.pem"

[[auth.oidc.grants]]
claim = "groups"
value = "payments"
role = "writer"
namespace = "teams/payments"

[[auth.oidc.grants]]
claim = "realm_access.roles"
value = "ops"
role = "admin"
"#;

#[test]
fn an_identity_provider_needs_no_api_keys() {
    let config = good(&format!("{GOOD}{PROVIDER}")).issuers.remove(0).oidc;
    assert_eq!(config.issuer, "https://login.example.com/realms/main/", "exactly as it was written");
    assert_eq!(config.authority.as_deref(), Some(Path::new("/etc/confman/ca.pem")));
    assert_eq!(config.principal_claim, "sub");
    let grants: Vec<String> =
        config.grants.iter().map(|rule| format!("{}={}: {}", rule.claim, rule.value, rule.grant)).collect();
    assert_eq!(grants, ["groups=payments: writer on teams/payments", "realm_access.roles=ops: admin on everything"]);

    let (without_keys, _) = GOOD.split_once("[[auth.apiKeys]]").expect("a key");
    assert!(good(&format!("{without_keys}{PROVIDER}")).api_keys.is_empty());
    assert_eq!(good(GOOD).issuers, []);
}

#[test]
fn a_provider_can_be_in_the_environment() {
    let (_, grants) = PROVIDER.split_once("ca.pem\"\n").expect("grants");
    let environment = [
        ("CONFMAN_AUTH_OIDC_ISSUER", "http://localhost:8080"),
        ("CONFMAN_AUTH_OIDC_AUDIENCE", "confman"),
        ("CONFMAN_AUTH_OIDC_AUTHORITY", "ca.pem"),
        ("CONFMAN_AUTH_OIDC_PRINCIPAL_CLAIM", "email"),
    ];
    let loaded = load_with(&format!("{GOOD}{grants}"), &environment, &[]).expect("a good configuration");
    let config = loaded.node.issuers[0].oidc.clone();
    assert_eq!((config.issuer.as_str(), config.principal_claim.as_str()), ("http://localhost:8080", "email"));
}

#[test]
fn what_is_wrong_with_a_provider_is_reported() {
    refused(
        &format!("{GOOD}[auth.oidc]\naudience = \"\"\n"),
        expect![[r#"
            node.toml:14: `auth.oidc.issuer` is missing: it must be the URL that the provider calls `issuer`, like "https://login.example.com", with https:// except on loopback addresses
            node.toml:14: `auth.oidc.grants` is missing: without [[auth.oidc.grants]] or `grantClaims`, no token may do anything
            node.toml:15: `auth.oidc.audience` is "": it must have 1 to 256 characters"#]],
    );
    let broken = PROVIDER
        .replace("https://", "http://")
        .replace("value = \"ops\"\n", "")
        .replace("\"admin\"", "\"boss\"")
        .replace("teams/payments", "teams payments");
    refused(
        &format!("{GOOD}{broken}"),
        expect![[r#"
        node.toml:16: `auth.oidc.issuer` is "http://login.example.com/realms/main/": it must be the URL that the provider calls `issuer`, like "https://login.example.com", with https:// except on loopback addresses
        node.toml:24: `auth.oidc.grants.namespace` is "teams payments": it must be a namespace like "teams/payments"
        node.toml:26: `auth.oidc.grants.value` is missing: it must be the value that the claim must contain
        node.toml:28: `auth.oidc.grants.role` is "boss": it must be one of reader, writer, publisher, admin"#]],
    );
}

const ISSUER: &str = r#"
[[auth.issuers]]
name = "pods"
issuer = "https://pods.example.com"
audience = "confman"
keysUrl = "https://keys.example.com/all"
tokenFile = "token"

[[auth.issuers.grants]]
role = "reader"
namespace = "prod/{team}"
"#;

#[test]
fn what_is_wrong_with_an_issuer_is_reported() {
    for (issuers, want) in [
        (ISSUER.repeat(2), "`auth.issuers.name` is \"pods\", which is used twice"),
        (ISSUER.replace("pods.example.com", "login.example.com/realms/main/"), "used twice: merge"),
        (ISSUER.replace("\"pods\"", "\"oidc\""), "`auth.issuers.name` is"),
        (ISSUER.replace("\"pods\"", "\"oidc:a\""), "`auth.issuers.name` is"),
        (ISSUER.replace("https://keys", "http://keys"), "`auth.issuers.keysUrl` is"),
        (ISSUER.replace("/{team}", "-{team}"), "a claim is a whole segment"),
        (ISSUER.replace("{team}", "shop"), "`auth.issuers.grants.claim` is missing"),
        (ISSUER.replace("namespace", "secrets"), "`auth.issuers.grants.claim` is missing"),
        (format!("{ISSUER}claim = \"a\""), "`auth.issuers.grants.value` is missing"),
    ] {
        let Err(errors) = load_with(&format!("{GOOD}{PROVIDER}{issuers}"), &[], &[]) else { panic!("{issuers}") };
        assert!(errors.to_string().contains(want), "{errors}");
    }
}

#[test]
fn only_the_grants_of_an_issuer_change_without_a_restart() {
    let load = |issuer: &str| load_with(&format!("{GOOD}{issuer}"), &[], &[]).expect("a good configuration");
    let after = |old: &str, new: &str| load(&ISSUER.replace(old, new)).settings_that_need_a_restart(&load(ISSUER));
    assert!(after("reader", "writer").is_empty());
    assert_eq!(after("/all", "/new"), ["auth.issuers"]);
}
