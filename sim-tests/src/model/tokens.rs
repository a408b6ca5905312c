//! The tokens of the identity providers.
//!
//! Source: "Tokens of an identity provider" in the guide on access, and the guide on identity providers.

use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use confman_core::base::WallTime;
use serde_json::Value;

use super::access::Caller;
use super::request::{Grant, Request, Role};
use super::state::text;
use crate::tokens::{self, FAR_AHEAD, GRANT_CLAIM, PROVIDERS, Provider, Rule};

/// A node accepts a token for this long after its expiry, because the clock of the provider may differ.
const LEEWAY: Duration = Duration::from_secs(30);
const PRINCIPAL_CHARS_MAX: usize = 255;

/// A token that a provider has signed for this cluster.
#[derive(Clone)]
pub struct Token {
    pub(super) caller: Caller,
    pub provider: &'static Provider,
    /// The number of the key that has signed it.
    pub key: u64,
    /// Its value of the claim for grants of the cluster. Clients draw such tokens without grants of the files.
    pub(super) team: Option<String>,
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

/// The providers have only keys for Ed25519.
fn is_supported(header: &Value) -> bool {
    ["EdDSA", "Ed25519"].contains(&text(&header["alg"]))
        && header["typ"].as_str().is_none_or(|name| ["JWT", "at+jwt", "JOSE"].contains(&name))
        && header["crit"].is_null()
}

/// A claim, or null. In the rules of the simulator, only the last dot leads into another claim.
fn claim<'a>(claims: &'a Value, name: &str) -> &'a Value {
    let is_unverified = claims["email_verified"] == false || claims["email_verified"] == "false";
    match name.rsplit_once('.') {
        Some((outer, inner)) => &claims[outer][inner],
        None if name == "email" && is_unverified => &Value::Null,
        None => &claims[name],
    }
}

/// `None` if the rule gives nothing to a token with these claims.
fn granted(rule: &Rule, claims: &Value) -> Option<Vec<Grant>> {
    let applies = rule.condition.is_none_or(|(name, wanted)| match name {
        "scope" => text(&claims[name]).split(' ').any(|word| word == wanted),
        _ => values(claim(claims, name)).iter().any(|value| value == wanted),
    });
    let grant =
        |(role, pattern): (&str, &str)| Some((Role::parse(role).unwrap_or(Role::Secrets), filled(pattern, claims)?));
    if applies { rule.grants().map(grant).collect() } else { None }
}

/// Replaces each `{claim}` of a namespace. The valid segments that clients draw have only letters.
fn filled(pattern: &str, claims: &Value) -> Option<String> {
    let is_segment = |value: &&str| !value.is_empty() && value.chars().all(|c| c.is_ascii_lowercase());
    let mut segments = Vec::new();
    for segment in pattern.split('/') {
        segments.push(match segment.strip_prefix('{') {
            Some(name) => claim(claims, name.trim_end_matches('}')).as_str().filter(is_segment)?,
            None => segment,
        });
    }
    Some(segments.join("/"))
}

impl Token {
    /// `None` for a token that no node may ever accept.
    pub fn parse(token: &str) -> Option<Token> {
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let header = decoded(header).filter(is_supported)?;
        let key: u64 = text(&header["kid"]).parse().ok()?;
        let claims = decoded(claims)?;
        let provider = PROVIDERS.into_iter().find(|provider| claims["iss"] == provider.url)?;
        let name = claim(&claims, provider.principal_claim).as_str()?;
        let is_valid = values(&claims["aud"]).iter().any(|it| it == provider.audience)
            && !claims["events"].is_object()
            // Clients draw a start that all clocks have reached, or none.
            && claims["nbf"] != FAR_AHEAD
            && (1..=PRINCIPAL_CHARS_MAX).contains(&name.chars().count())
            && signature == tokens::sign(key + provider.key_offset, signed);
        if !is_valid {
            return None;
        }
        let grants = provider.rules.iter().filter_map(|rule| granted(rule, &claims)).flatten().collect();
        let caller = Caller::without_key(format!("{}:{name}", provider.name), grants);
        let team = claims[GRANT_CLAIM][0].as_str().map(str::to_owned);
        Some(Token { caller, provider, key, team, expires_at: WallTime(claims["exp"].as_u64()? * 1_000) })
    }

    /// Whether the clock of the node has been past its expiry and the leeway during all of a request.
    pub fn has_expired(&self, request: &Request) -> bool {
        request.clocks.iter().min().is_some_and(|earliest| *earliest >= self.expires_at.after(LEEWAY))
    }

    pub fn may_have_expired(&self, request: &Request) -> bool {
        request.clocks.iter().any(|time| *time >= self.expires_at.after(LEEWAY))
    }
}
