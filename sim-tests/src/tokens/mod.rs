//! The tokens and keys of the identity provider. `host/issuer.rs` simulates it.

mod ed25519;

use std::ops::RangeInclusive;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
pub use ed25519::{public_key, sign};
use serde_json::{Value, json};

pub const URL: &str = "https://login.test";
pub const AUDIENCE: &str = "confman";
/// The values of the claim `groups`, each with a role and its namespace. The empty name is everything.
pub const GROUPS: [(&str, &str, &str); 7] = [
    ("readers", "reader", ""),
    ("a-writers", "writer", "a"),
    ("x-admins", "admin", "a/x"),
    ("publishers", "publisher", ""),
    ("a-secrets", "reader", "a"),
    ("a-secrets", "secrets", "a"),
    ("operators", "admin", ""),
];
/// How long a key signs. It is also published for the same time before and after that.
const KEY_PERIOD: Duration = Duration::from_secs(5);

/// The number of the key that signs at a time of the run.
pub fn signing_key(at: Duration) -> u64 {
    at.as_secs() / KEY_PERIOD.as_secs()
}

/// The numbers of the keys that it publishes at a time of the run.
pub fn published_keys(at: Duration) -> RangeInclusive<u64> {
    signing_key(at).saturating_sub(1)..=signing_key(at) + 1
}

/// A token whose header names the first key, and that the second one has signed.
pub fn token(named: u64, signing: u64, claims: &Value) -> String {
    let header = json!({ "alg": "EdDSA", "kid": named.to_string() });
    let signed = [&header, claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", sign(signing, &signed))
}
