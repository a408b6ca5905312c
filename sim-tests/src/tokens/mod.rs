//! The tokens and keys of the identity providers. `host/issuer.rs` simulates them.

mod ed25519;
mod providers;

use std::ops::RangeInclusive;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
pub use ed25519::{public_key, sign};
pub use providers::{LOGIN, PODS, PROVIDERS, Provider, Rule};
use serde_json::{Value, json};

/// The expiry of most tokens, in seconds since 1970. No fault puts a clock that far ahead.
pub const FAR_AHEAD: u64 = 4_000_000_000;
/// The claim `email` in the tokens of people.
pub const EMAIL: &str = "ada@example.test";
/// The claim that the grants of the cluster match, in the tokens of [`PODS`].
pub const GRANT_CLAIM: &str = "teams";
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

/// The usual header of a token that names this key.
pub fn header(key: u64) -> Value {
    json!({ "alg": "EdDSA", "kid": key.to_string() })
}

/// A token that this key has signed.
pub fn token(header: &Value, signing: u64, claims: &Value) -> String {
    let signed = [header, claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", sign(signing, &signed))
}
