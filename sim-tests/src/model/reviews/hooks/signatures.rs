//! The headers of a message, and the keys that must have signed it. Source: Standard Webhooks 1.0, "Signature scheme".

use std::collections::BTreeMap;

use axum::http::Method;
use base64::prelude::{BASE64_STANDARD, Engine};
use confman_core::base::WallTime;
use sha2::{Digest, Sha256};

use super::{Life, Requests, is_after, subject};
use crate::model::Answered;
use crate::model::state::{Change, text};
use crate::receiver::Message;

/// A signing key of a hook.
struct Key<'a> {
    /// The creation of the hook, or a rotation.
    made: &'a Change,
    /// `None` if no response has it.
    secret: Option<Vec<u8>>,
    /// The time until which the key before it signs too.
    overlap_until: Option<WallTime>,
}

fn keys<'a>(life: &Life<'a>, requests: &Requests<'_>) -> Result<Vec<Key<'a>>, String> {
    let mut keys = Vec::new();
    let mut secrets = Vec::new();
    for made in [life.creation].into_iter().chain(life.rotations.iter().copied()) {
        let response = requests[made.stamp.request.as_str()].response.as_ref();
        let told =
            response.map(|(_, response)| Answered::of(0, response)).filter(|told| told.body["secret"].is_string());
        let mut secret = None;
        if let Some(told) = told {
            let bytes =
                text(&told.body["secret"]).strip_prefix("whsec_").and_then(|it| BASE64_STANDARD.decode(it).ok());
            let bytes = bytes.filter(|bytes| (24..=64).contains(&bytes.len()) && !secrets.contains(bytes));
            let bytes = bytes.ok_or_else(|| format!("the signing key of {} is invalid, or not new", made.stamp.at))?;
            secret = Some(bytes.clone());
            secrets.push(bytes);
        }
        let overlap_until = WallTime::parse(subject(made)).filter(|until| *until > made.stamp.time);
        keys.push(Key { made, secret, overlap_until });
    }
    Ok(keys)
}

/// HMAC-SHA256 (RFC 2104) of a prefix and a body. The key has at most 64 bytes.
fn hmac(key: &[u8], prefix: &str, body: &[u8]) -> [u8; 32] {
    let padded = |pad: u8| Vec::from_iter((0..64).map(|n| key.get(n).unwrap_or(&0) ^ pad));
    let inner = Sha256::new_with_prefix(padded(0x36)).chain_update(prefix).chain_update(body).finalize();
    Sha256::new_with_prefix(padded(0x5c)).chain_update(inner).finalize().into()
}

impl Key<'_> {
    fn may_have_signed(&self, message: &Message, signature: &str) -> bool {
        let Some(secret) = &self.secret else { return true };
        let prefix = format!("{}.{}.", message.id, message.header("webhook-timestamp"));
        signature == format!("v1,{}", BASE64_STANDARD.encode(hmac(secret, &prefix, &message.bytes)))
    }
}

pub(super) fn check(life: &Life<'_>, messages: &[&Message], requests: &Requests<'_>) -> Result<(), String> {
    let keys = keys(life, requests)?;
    let mut last_of_task = BTreeMap::new();
    for message in messages {
        let before = last_of_task.insert(message.task, *message);
        // The node has read its clock between the two messages.
        let since =
            before.map(|it| WallTime(message.earliest.0.saturating_sub((message.at - it.at).as_millis() as u64 + 1)));
        check_headers(message, since).map_err(|what| format!("{message} {what}"))?;
        if !(0..keys.len()).any(|newest| is_signed(message, &keys, newest, since)) {
            let signatures = message.header("webhook-signature");
            return Err(format!("{message} does not have the signatures of the current keys: {signatures:?}"));
        }
    }
    Ok(())
}

fn check_headers(message: &Message, since: Option<WallTime>) -> Result<(), String> {
    if message.method != Method::POST || message.header("content-type") != "application/json" {
        return Err("must be a POST of JSON".to_owned());
    }
    if message.id.is_empty() || message.id.contains('.') {
        return Err(format!("has the invalid webhook-id {:?}", message.id));
    }
    let seconds: u64 = message.header("webhook-timestamp").parse().map_err(|_| "has no webhook-timestamp")?;
    match since.filter(|since| !(since.0 / 1_000..=message.latest.0 / 1_000).contains(&seconds)) {
        Some(_) => Err(format!("has the webhook-timestamp {seconds}, which is not that of its attempt")),
        None => Ok(()),
    }
}

/// Whether the signatures are those of a hook whose current key has this number.
fn is_signed(message: &Message, keys: &[Key<'_>], newest: usize, since: Option<WallTime>) -> bool {
    let key = &keys[newest];
    let is_replaced = keys.get(newest + 1).is_some_and(|next| is_after(message, next.made));
    if is_replaced || key.made.stamp.asked > message.at {
        return false;
    }
    let signatures = Vec::from_iter(message.header("webhook-signature").split(' '));
    let has = |key: &Key<'_>| signatures.iter().any(|signature| key.may_have_signed(message, signature));
    match (signatures.len(), key.overlap_until) {
        (1, None) => has(key),
        (1, Some(until)) => has(key) && message.latest >= until,
        (2, Some(until)) => has(key) && has(&keys[newest - 1]) && since.is_none_or(|since| since < until),
        _ => false,
    }
}
