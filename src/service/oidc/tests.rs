use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_core::base::sha256;
use confman_core::config::{GrantTemplate, IssuerConfig, OidcConfig};
use confman_core::host::fake::{FakeHost, host};
use confman_core::model::Role;
use serde_json::{Value, json};

use super::fake::{FakeProvider, ISSUER, claims, config};
use super::{IdentityProvider, Session, TokenError, is_token};

/// The wall clock of a fake host begins at this second.
const NOW: u64 = 1_700_000_000;

fn start() -> (FakeHost, FakeProvider, IdentityProvider) {
    let fake = host();
    let provider = FakeProvider::default();
    let node = IdentityProvider::new(&fake.host, Arc::new(provider.clone()), IssuerConfig::main(config()));
    (fake, provider, node)
}

async fn verify(node: &IdentityProvider, token: &str) -> Result<Session, TokenError> {
    node.session(token, sha256(&[token.as_bytes()])).await
}

fn with(mut claims: Value, name: &str, value: Value) -> Value {
    claims[name] = value;
    claims
}

#[tokio::test(start_paused = true)]
async fn a_token_is_verified_with_the_published_key() {
    let (fake, provider, node) = start();
    let good = claims("ann", &["payments", "x"], NOW + 600);
    let token = provider.token(&good);
    assert!(is_token(token.as_bytes()));
    let session = verify(&node, &token).await.expect("a valid token");
    assert_eq!(
        (session.principal.as_str(), session.grants.to_string()),
        ("oidc:ann", "writer on teams/payments".into())
    );
    assert!(node.is_valid(&session));

    let why = async |token: &str| verify(&node, token).await.expect_err("an invalid token").to_string();
    assert_eq!(
        why(&provider.token(&with(good.clone(), "iss", json!("https://evil.test")))).await,
        format!("its issuer is not {ISSUER}: to accept it, set auth.oidc.issuer to \"https://evil.test\"")
    );
    assert_eq!(
        why(&provider.token(&with(good.clone(), "aud", json!(["other"])))).await,
        "its audience is not confman: to accept it, set auth.oidc.audience to \"other\""
    );
    for name in ["iss", "aud", "exp"] {
        let without = with(good.clone(), name, Value::Null);
        assert_eq!(why(&provider.token(&without)).await, format!("it has no valid claim {name}"));
    }
    assert_eq!(why(&provider.token(&claims("ann", &["ops"], NOW - 31))).await, "it has expired");
    let nobody = provider.token(&claims("bob", &["x"], NOW + 600));
    assert_eq!(verify(&node, &nobody).await, Err(TokenError::NoGrants("oidc:bob".to_owned())));

    // Other claims under the signature of a valid token.
    let admin = provider.token(&claims("ann", &["ops"], NOW + 600));
    let [header, body, _] = admin.split('.').collect::<Vec<_>>()[..] else { panic!("three parts") };
    let signature = token.rsplit('.').next().expect("a signature");
    assert_eq!(why(&format!("{header}.{body}.{signature}")).await, "its signature is wrong");
    // The public key as a shared secret, and no signature at all.
    for alg in ["HS256", "RS256", "ES256"] {
        let other = provider.signed(&json!({"alg": alg, "kid": "key-0"}), &good);
        assert_eq!(why(&other).await, "the identity provider does not publish the key that signed it", "{alg}");
    }
    assert_eq!(
        why(&provider.signed(&json!({"alg": "none"}), &good)).await,
        "it is not signed in a way that is supported"
    );
    let unknown = provider.signed(&json!({"alg": "EdDSA", "kid": "key-0", "crit": ["x"], "x": 1}), &good);
    assert!(verify(&node, &unknown).await.is_err(), "an extension that must be understood");
    // A key in the token itself proves nothing. Without a name, every published key may have signed it.
    assert!(verify(&node, &provider.signed(&json!({"alg": "EdDSA"}), &good)).await.is_ok());

    tokio::time::advance(Duration::from_secs(631)).await;
    assert!(!node.is_valid(&session));
    assert_eq!(why(&token).await, "it has expired");
    drop(fake);
}

#[tokio::test(start_paused = true)]
async fn new_keys_are_fetched_when_they_are_used() {
    let (_fake, provider, node) = start();
    let token = |name: &str| provider.token(&claims(name, &["ops"], NOW + 9_000));
    let first = token("a");
    provider.set_down(true);
    assert_eq!(verify(&node, &first).await, Err(TokenError::NoKeys));
    provider.set_down(false);
    assert_eq!(verify(&node, &first).await, Err(TokenError::NoKeys), "it does not ask all the time");
    tokio::time::advance(Duration::from_secs(10)).await;
    assert!(verify(&node, &first).await.is_ok());
    assert_eq!(provider.requests(), 2);

    provider.change_key();
    tokio::time::advance(Duration::from_millis(1)).await;
    let second = token("b");
    assert_eq!(verify(&node, &second).await, Err(TokenError::NoKeys), "it has asked a moment ago");
    tokio::time::advance(Duration::from_secs(10)).await;
    assert!(verify(&node, &second).await.is_ok());
    assert_eq!(provider.requests(), 4);

    // A token of the withdrawn key is verified again after five minutes.
    assert!(verify(&node, &first).await.is_ok());
    tokio::time::advance(Duration::from_secs(300)).await;
    for _ in 0..2 {
        assert!(matches!(verify(&node, &first).await, Err(TokenError::Invalid(_))));
        tokio::time::advance(Duration::from_secs(1)).await;
    }

    // The known keys stay while the provider is down.
    provider.set_down(true);
    tokio::time::advance(Duration::from_secs(700)).await;
    assert!(verify(&node, &second).await.is_ok());
    tokio::time::sleep(Duration::from_secs(11)).await;
    assert!(verify(&node, &second).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_key_that_cannot_be_fetched_is_reported_until_the_provider_is_back() {
    let (_fake, provider, node) = start();
    let metrics = confman_core::metrics::Metrics::default();
    let node = node.reporting_to(&metrics);
    let kinds = || metrics.alarms().into_iter().map(|alarm| alarm.kind).collect::<Vec<_>>();
    let token = || provider.token(&claims("ann", &["ops"], NOW + 6_000));
    assert!(verify(&node, &token()).await.is_ok());

    provider.set_down(true);
    tokio::time::sleep(Duration::from_secs(700)).await;
    assert!(kinds().is_empty(), "the known keys are enough");

    provider.change_key();
    assert_eq!(verify(&node, &token()).await, Err(TokenError::NoKeys));
    tokio::time::sleep(Duration::from_secs(200)).await;
    assert_eq!(kinds(), ["issuer-keys-missing"]);

    provider.set_down(false);
    tokio::time::sleep(Duration::from_secs(61)).await;
    assert!(kinds().is_empty());
}

#[tokio::test(start_paused = true)]
async fn keys_come_only_from_the_issuer_and_over_https() {
    for discovery in [
        json!({"issuer": "https://other.test", "jwks_uri": "https://keys.test/all?x=1"}),
        json!({"issuer": ISSUER, "jwks_uri": "http://keys.test/all?x=1"}),
        json!({"issuer": ISSUER, "jwks_uri": "http://localhost/all"}),
        json!({"issuer": ISSUER}),
    ] {
        let (_fake, provider, node) = start();
        provider.pretend(discovery.clone());
        let token = provider.token(&claims("a", &["ops"], NOW + 600));
        assert_eq!(verify(&node, &token).await, Err(TokenError::NoKeys), "{discovery}");
        assert_eq!(provider.requests(), 1, "{discovery}");
    }
}

#[tokio::test(start_paused = true)]
async fn new_rules_end_sessions() {
    let (_fake, provider, node) = start();
    let token = provider.token(&claims("a", &["ops"], NOW + 600));
    let session = verify(&node, &token).await.expect("a valid token");
    let digest = node.digest();
    let mut changed = config();
    changed.grants.reverse();
    node.reload(&[IssuerConfig::main(changed.clone())]);
    assert!(node.is_valid(&session) && node.digest() == digest, "the order means nothing");
    changed.grants.retain(|rule| rule.value != "ops");
    node.reload(&[IssuerConfig::main(OidcConfig { issuer: "https://other.test".to_owned(), ..changed.clone() })]);
    assert!(node.is_valid(&session), "another provider needs a restart");
    node.reload(&[IssuerConfig::main(changed.clone())]);
    assert!(!node.is_valid(&session) && node.digest() != digest);
    assert_eq!(verify(&node, &token).await, Err(TokenError::NoGrants("oidc:a".to_owned())));
}

/// `signed.json` has tokens that PyJWT signed, and the keys. They are valid until 2100.
#[tokio::test(start_paused = true)]
async fn signatures_of_other_programs_are_verified() {
    let mut signed: Value = serde_json::from_str(include_str!("signed.json")).expect("JSON");
    // Some providers write a zero before the number.
    let number = URL_SAFE_NO_PAD.decode(signed["keys"][0]["n"].as_str().expect("a text")).expect("a number");
    signed["keys"][0]["n"] = URL_SAFE_NO_PAD.encode([&[0], number.as_slice()].concat()).into();
    let tokens = signed["tokens"].as_object().expect("tokens");
    assert_eq!(tokens.len(), 8);
    let (_fake, provider, node) = start();
    provider.publish(signed["keys"].clone());
    for (algorithm, token) in tokens {
        let token = token.as_str().expect("a token");
        assert!(verify(&node, token).await.is_ok(), "{algorithm}");
        let (rest, last) = token.split_at(token.len() - 40);
        let changed = format!("{rest}{}", last.replace(|c: char| c.is_ascii_lowercase(), "A"));
        let why = verify(&node, &changed).await.expect_err("a changed signature").to_string();
        assert_eq!(why, "its signature is wrong", "{algorithm}");
    }
}

#[tokio::test(start_paused = true)]
async fn headers_and_claims_are_read_as_their_standards_allow() {
    let (_fake, provider, node) = start();
    let name = "s".repeat(255);
    let good = with(claims(&name, &["ops"], 0), "exp", json!(NOW as f64 + 600.5));
    let good = format!(" {:#}\n", with(good, "aud", json!(["other", "confman"])));
    for (header, is_accepted) in [
        (r#"{ "alg": "EdDSA" }"#, true),
        ("\r\n\t{\n\"alg\":\"EdDSA\"}\n", true),
        (r#"{"\u0061lg":"Ed25519","kid":"key-0"}"#, true),
        (r#"{"1":[],"alg":"EdDSA","nonce":7,"jwk":{}}"#, true),
        (r#"{"alg":"EdDSA","b64":true,"crit":["b64"]}"#, true),
        (r#"{"alg":"EdDSA","b64":false,"crit":["b64"]}"#, false),
        (r#"{"alg":"EdDSA","crit":[]}"#, false),
        (r#"{"alg":"none","alg":"EdDSA"}"#, false),
        (r#"{"alg":"Ed448"}"#, false),
    ] {
        let token = provider.signed_texts(header, &good);
        assert!(is_token(token.as_bytes()), "{header}");
        let principal = verify(&node, &token).await.ok().map(|session| session.principal);
        assert_eq!(principal, is_accepted.then(|| format!("oidc:{name}")), "{header}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_is_used_only_for_what_it_allows() {
    for (member, value, is_used) in [
        ("key_ops", json!(["verify", "other"]), true),
        ("key_ops", json!(["encrypt"]), false),
        ("key_ops", json!([]), false),
        ("alg", json!("Ed25519"), true),
        ("alg", json!("ECDH-ES"), false),
        ("crv", json!("X25519"), false),
        ("kid", json!("other"), false),
    ] {
        let (_fake, provider, node) = start();
        provider.publish(json!([with(FakeProvider::bare_key(), member, value.clone())]));
        let token = provider.token(&claims("a", &["ops"], NOW + 600));
        assert_eq!(verify(&node, &token).await.is_ok(), is_used, "{member}: {value}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_tokens_for_access_are_accepted() {
    let (_fake, provider, node) = start();
    let good = claims("a", &["ops"], NOW + 600);
    for (typ, is_accepted) in [("JWT", true), ("application/at+JWT", true), ("logout+jwt", false), ("dpop+jwt", false)]
    {
        let token = provider.signed(&json!({"alg": "EdDSA", "kid": "key-0", "typ": typ}), &good);
        assert_eq!(verify(&node, &token).await.is_ok(), is_accepted, "{typ}");
    }
    assert!(verify(&node, &provider.token(&with(good, "events", json!({"logout": {}})))).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn the_keys_outlast_a_restart_but_not_a_change_of_the_issuer() {
    let (fake, provider, node) = start();
    let token = provider.token(&claims("a", &["ops"], NOW + 600));
    assert!(verify(&node, &token).await.is_ok());
    tokio::time::sleep(Duration::from_secs(1)).await;
    provider.set_down(true);
    let restarted = |config| IdentityProvider::new(&fake.host, Arc::new(provider.clone()), IssuerConfig::main(config));
    assert!(verify(&restarted(config()), &token).await.is_ok());
    let other = OidcConfig { issuer: "https://login.test/other".to_owned(), ..config() };
    assert_eq!(verify(&restarted(other), &token).await, Err(TokenError::NoKeys));
}

#[tokio::test(start_paused = true)]
async fn a_claim_gives_a_namespace_only_if_it_is_one_segment() {
    let fake = host();
    let provider = FakeProvider::default();
    let condition = Some(("groups".to_owned(), "pods".to_owned()));
    let templates = vec![GrantTemplate { condition, roles: vec![(Role::Reader, Some("prod/{team}".to_owned()))] }];
    let issuer = IssuerConfig { name: "pods".to_owned(), templates, ..IssuerConfig::main(config()) };
    let node = IdentityProvider::new(&fake.host, Arc::new(provider.clone()), issuer);
    let token = |group, team| provider.token(&with(claims("a", &[group], NOW + 600), "team", team));
    let session = verify(&node, &token("pods", json!("shop"))).await.expect("a valid token");
    assert_eq!(session.grants.to_string(), "reader on prod/shop");

    let refused = Err(TokenError::NoGrants("pods:a".to_owned()));
    assert_eq!(verify(&node, &token("other", json!("shop"))).await, refused);
    for bad in json!(["", "a/b", "..", "*", "{sub}", "a b", "x".repeat(65), ["shop"], 7, null]).as_array().unwrap() {
        assert_eq!(verify(&node, &token("pods", bad.clone())).await, refused, "{bad}");
    }
    node.reload(&[]);
    assert!(!node.is_valid(&session), "its issuer was removed");
}

#[tokio::test(start_paused = true)]
async fn each_issuer_saves_its_own_keys() {
    let fake = host();
    let providers = ["oidc", "a", "b"].map(|name| (name, FakeProvider::default()));
    providers[1].1.change_key();
    for is_down in [false, true] {
        for (name, provider) in &providers {
            provider.set_down(is_down);
            let issuer = IssuerConfig { name: (*name).to_owned(), ..IssuerConfig::main(config()) };
            let node = IdentityProvider::new(&fake.host, Arc::new(provider.clone()), issuer);
            assert!(verify(&node, &provider.token(&claims("a", &["ops"], NOW + 600))).await.is_ok(), "{name}");
        }
    }
}
