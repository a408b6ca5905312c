//! An identity provider for tests. It signs with Ed25519, whose signatures need no random numbers.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use confman_core::config::{ClaimGrant, OidcConfig};
use confman_core::host::{BoxFuture, Connection, SendError, Transport};
use confman_core::model::{Grant, Namespace, Role};
use http::{Request, Response};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

pub const ISSUER: &str = "https://login.test/realm";

/// Cheap to clone: all clones are the same provider.
#[derive(Clone, Default)]
pub struct FakeProvider(Arc<Inner>);

#[derive(Default)]
struct Inner {
    /// The number of the key that signs.
    key: AtomicU8,
    is_down: AtomicBool,
    requests: AtomicUsize,
    /// What it says about itself, if that is not the truth.
    discovery: Mutex<Option<Value>>,
    /// The keys that it publishes instead of its own.
    keys: Mutex<Option<Value>>,
}

/// Members of the group `payments` are writers of `teams/payments`, those of `ops` are admins.
pub fn config() -> OidcConfig {
    let grant = |value: &str, role, prefix: Option<&str>| ClaimGrant {
        claim: "groups".to_owned(),
        value: value.to_owned(),
        grant: Grant { prefix: prefix.map(|name| Namespace::parse(name).expect("a namespace")), role },
    };
    OidcConfig {
        issuer: ISSUER.to_owned(),
        audience: "confman".to_owned(),
        authority: None,
        principal_claim: "sub".to_owned(),
        grants: vec![grant("payments", Role::Writer, Some("teams/payments")), grant("ops", Role::Admin, None)],
    }
}

/// The claims of a valid token until `exp`, in seconds since 1970.
pub fn claims(name: &str, groups: &[&str], exp: u64) -> Value {
    json!({"iss": ISSUER, "aud": "confman", "sub": name, "groups": groups, "exp": exp})
}

fn key(number: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[number; 32]).expect("any 32 bytes are a seed")
}

impl FakeProvider {
    /// A token with these claims.
    pub fn token(&self, claims: &Value) -> String {
        let number = self.0.key.load(Ordering::Relaxed);
        self.signed(&json!({"alg": "EdDSA", "kid": format!("key-{number}")}), claims)
    }

    /// A token with this header, signed with the present key.
    pub fn signed(&self, header: &Value, claims: &Value) -> String {
        self.signed_texts(&header.to_string(), &claims.to_string())
    }

    /// Like [`FakeProvider::signed`], with JSON as it is written.
    pub fn signed_texts(&self, header: &str, claims: &str) -> String {
        let encode = |part: &str| URL_SAFE_NO_PAD.encode(part);
        let message = format!("{}.{}", encode(header), encode(claims));
        let signature = key(self.0.key.load(Ordering::Relaxed)).sign(message.as_bytes());
        format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    /// Signs with a new key from now on, and publishes only that one.
    pub fn change_key(&self) {
        self.0.key.fetch_add(1, Ordering::Relaxed);
    }

    pub fn set_down(&self, is_down: bool) {
        self.0.is_down.store(is_down, Ordering::Relaxed);
    }

    pub fn pretend(&self, discovery: Value) {
        *self.0.discovery.lock().expect("no panic under this lock") = Some(discovery);
    }

    pub fn publish(&self, keys: Value) {
        *self.0.keys.lock().expect("no panic under this lock") = Some(keys);
    }

    /// Its first key, with only the required members.
    pub fn bare_key() -> Value {
        json!({"kty": "OKP", "crv": "Ed25519", "x": URL_SAFE_NO_PAD.encode(key(0).public_key())})
    }

    /// How many requests it got.
    pub fn requests(&self) -> usize {
        self.0.requests.load(Ordering::Relaxed)
    }

    fn answer(&self, path: &str) -> Value {
        let number = self.0.key.load(Ordering::Relaxed);
        match path {
            "/realm/.well-known/openid-configuration" => {
                let pretended = self.0.discovery.lock().expect("no panic under this lock").clone();
                pretended.unwrap_or_else(|| json!({"issuer": ISSUER, "jwks_uri": "https://keys.test/all?x=1"}))
            }
            "/all?x=1" => {
                if let Some(keys) = self.0.keys.lock().expect("no panic under this lock").clone() {
                    return json!({ "keys": keys });
                }
                let public = URL_SAFE_NO_PAD.encode(key(number).public_key());
                let id = format!("key-{number}");
                // Providers publish keys for other purposes too, and kinds that a node does not know.
                json!({"keys": [
                    {"kty": "OKP", "crv": "Ed25519", "x": public, "kid": id, "use": "sig", "alg": "EdDSA"},
                    {"kty": "OKP", "crv": "Ed25519", "x": public, "kid": "secret", "use": "enc"},
                    {"kty": "EC", "crv": "P-521", "x": "AA", "y": "AA", "kid": "long"},
                    {"kty": "new", "kid": "unknown"},
                ]})
            }
            other => panic!("nobody asks for {other}"),
        }
    }
}

impl Transport for FakeProvider {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        assert!(["https://login.test", "https://keys.test"].contains(&base), "nobody connects to {base}");
        Box::pin(async move {
            let is_down = self.0.is_down.load(Ordering::Relaxed);
            if is_down { Err("refused".to_owned()) } else { Ok(Box::new(self.clone()) as Box<dyn Connection>) }
        })
    }
}

impl Connection for FakeProvider {
    fn is_open(&self) -> bool {
        true
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        self.0.requests.fetch_add(1, Ordering::Relaxed);
        let path = request.uri().path_and_query().expect("a path").as_str();
        let body = Bytes::from(self.answer(path).to_string());
        Box::pin(async move { Ok(Response::new(body)) })
    }
}
