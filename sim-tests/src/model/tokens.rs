//! The tokens of the identity provider. Source: "Tokens of an identity provider" in the guide on access.

use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use confman::base::WallTime;
use serde_json::Value;

use super::access::Caller;
use super::request::{Grant, Request, Role};
use super::state::text;
use crate::tokens::{self, AUDIENCE, GROUPS, URL};

/// A node may accept a token for this long after its expiry, because the clock of the provider may differ.
const LEEWAY: Duration = Duration::from_secs(30);

/// A token that the provider has signed for this cluster.
#[derive(Clone)]
pub struct Token {
    pub(super) caller: Caller,
    /// The number of the key that has signed it.
    pub key: u64,
    expires_at: WallTime,
}

/// Whether a credential has the form of a token.
pub fn is_token(secret: &str) -> bool {
    secret.split('.').count() == 3
}

fn decoded(part: &str) -> Option<Value> {
    serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}

/// The items of a claim that is a list, or else the claim itself.
fn values(claim: &Value) -> &[Value] {
    claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice)
}

impl Token {
    /// `None` for a token that no node may ever accept.
    pub fn parse(token: &str) -> Option<Token> {
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let key = text(&decoded(header)?["kid"]).parse().ok()?;
        let claims = decoded(claims)?;
        let is_for_us = claims["iss"] == URL && values(&claims["aud"]).iter().any(|it| it == AUDIENCE);
        if !is_for_us || claims["events"].is_object() || signature != tokens::sign(key, signed) {
            return None;
        }
        let matching = GROUPS.iter().filter(|(group, ..)| values(&claims["groups"]).iter().any(|it| it == group));
        let grant = |(_, role, namespace): &(&str, &str, &str)| -> Grant {
            (Role::parse(role).unwrap_or(Role::Secrets), (*namespace).to_owned())
        };
        let caller = Caller::without_key(format!("oidc:{}", claims["sub"].as_str()?), matching.map(grant).collect());
        Some(Token { caller, key, expires_at: WallTime(claims["exp"].as_u64()? * 1_000) })
    }

    /// Whether the clock of the node has been past its expiry and the leeway during all of a request.
    pub fn has_expired(&self, request: &Request) -> bool {
        request.clocks.iter().min().is_some_and(|earliest| *earliest >= self.expires_at.after(LEEWAY))
    }

    pub fn may_have_expired(&self, request: &Request) -> bool {
        request.clocks.iter().any(|time| *time >= self.expires_at)
    }
}
