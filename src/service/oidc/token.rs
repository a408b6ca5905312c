//! The three parts of a signed token (RFC 7515, section 7.1).
//!
//! `jsonwebtoken` verifies the signature. Its own reader refuses the algorithm `Ed25519`, and members of the header
//! that a node must ignore.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, DecodingKey};
use serde::{Deserialize, Deserializer};

use super::claims::Claims;

/// The members of the header that a node uses.
#[derive(Deserialize)]
pub(super) struct Header {
    #[serde(deserialize_with = "named_algorithm")]
    pub alg: Algorithm,
    pub kid: Option<String>,
    pub typ: Option<String>,
    crit: Option<Vec<String>>,
    b64: Option<bool>,
}

/// A token whose signature has not been checked.
pub(super) struct Token<'a> {
    pub header: Header,
    /// The encoded header and claims.
    message: &'a str,
    claims: &'a str,
    signature: &'a str,
}

/// Whether this has the form of a signed token (RFC 7515, section 3.1). Its header may have white space anywhere.
pub fn is_token(secret: &[u8]) -> bool {
    let mut parts = secret.split(|byte| *byte == b'.');
    parts.clone().count() == 3 && parts.next().and_then(object).is_some()
}

/// `Ed25519` is the newer name of `EdDSA` with that curve (RFC 9864).
pub(super) fn algorithm(name: &str) -> Option<Algorithm> {
    if name == "Ed25519" { Some(Algorithm::EdDSA) } else { name.parse().ok() }
}

fn named_algorithm<'de, D: Deserializer<'de>>(from: D) -> Result<Algorithm, D::Error> {
    algorithm(&String::deserialize(from)?).ok_or_else(|| serde::de::Error::custom("unsupported algorithm"))
}

/// Decodes a part that begins like a JSON object.
fn object(part: &[u8]) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part).ok().filter(|json| json.trim_ascii_start().starts_with(b"{"))
}

impl<'a> Token<'a> {
    pub fn parse(text: &'a str) -> Option<Token<'a>> {
        let (message, signature) = text.rsplit_once('.')?;
        let (header, claims) = message.split_once('.')?;
        let header = serde_json::from_slice(&object(header.as_bytes())?).ok()?;
        Some(Token { header, message, claims, signature })
    }

    /// The key must be of the family of the token's algorithm.
    pub fn is_signed_by(&self, key: &DecodingKey) -> bool {
        jsonwebtoken::crypto::verify(self.signature, self.message.as_bytes(), key, self.header.alg).unwrap_or(false)
    }

    /// `None` if they are damaged, or if the header requires an extension (RFC 7515, section 4.1.11; RFC 7797).
    pub fn claims(&self) -> Option<Claims> {
        let is_understood = match (&self.header.crit, self.header.b64) {
            (None, None | Some(true)) => true,
            (Some(names), Some(true)) => *names == ["b64"],
            _ => false,
        };
        if !is_understood {
            return None;
        }
        serde_json::from_slice(&object(self.claims.as_bytes())?).ok()
    }
}
