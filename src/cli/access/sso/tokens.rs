//! Which of the provider's tokens the cluster gets, and how long it lasts. `console/shell/provider.ts` makes the same
//! choice, so a person has the same principal there.

use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::provider::shown;
use crate::Failure;

/// The response of the token endpoint (RFC 6749, section 5.1).
#[derive(Deserialize)]
pub(super) struct Issued {
    access_token: Option<String>,
    id_token: Option<String>,
    pub refresh_token: Option<String>,
}

/// A token for the cluster. Its times are seconds since 1970 by the clock of this machine, which may be wrong.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Token {
    pub jwt: String,
    /// The middle of its lifetime. A provider can be down for the second half, and no command fails.
    pub(super) renew_at_s: u64,
    pub(super) expires_at_s: u64,
}

impl Token {
    /// The number of seconds until it expires.
    pub fn remaining_s(&self) -> u64 {
        self.expires_at_s.saturating_sub(now_s())
    }
}

pub(super) fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

impl Issued {
    /// The access token if it is a JWT for the audience, and otherwise the ID token.
    pub fn token_for(&self, audience: &str, now_s: u64) -> Result<Token, Failure> {
        let mut found = Vec::new();
        for (kind, jwt) in [("access token", &self.access_token), ("ID token", &self.id_token)] {
            let Some(jwt) = jwt else {
                found.push(format!("there is no {kind}"));
                continue;
            };
            let Some(claims) = claims(jwt) else {
                found.push(format!("the {kind} is not a JWT"));
                continue;
            };
            match audiences(&claims) {
                own if own.contains(&audience) => {
                    let lifetime_s = lifetime_s(&claims, now_s);
                    let (renew_at_s, expires_at_s) = (now_s + lifetime_s / 2, now_s + lifetime_s);
                    return Ok(Token { jwt: jwt.clone(), renew_at_s, expires_at_s });
                }
                own if own.is_empty() => found.push(format!("the {kind} has no audience")),
                own => found.push(format!("the {kind} is for {}", shown(&own.join(", ")))),
            }
        }
        let (audience, found) = (shown(audience), found.join(", and "));
        Err(Failure::refused(format!("the identity provider has issued no token for the audience {audience}: {found}"))
            .advise(
                "Change the setting auth.oidc.audience of the nodes, or let the provider add that audience. The \
                 audience of an ID token is auth.oidc.clientId",
            ))
    }
}

/// The claims of a JWT, unverified. The cluster verifies them.
fn claims(jwt: &str) -> Option<Value> {
    let [_, payload, _] = Vec::from_iter(jwt.split('.'))[..] else { return None };
    if !jwt.bytes().all(|byte| byte.is_ascii_graphic()) {
        return None;
    }
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?).ok()
}

fn audiences(claims: &Value) -> Vec<&str> {
    match &claims["aud"] {
        Value::Array(all) => Vec::from_iter(all.iter().filter_map(Value::as_str)),
        one => Vec::from_iter(one.as_str()),
    }
}

/// With `iat`, the result does not depend on the clock of this machine.
fn lifetime_s(claims: &Value, now_s: u64) -> u64 {
    let time = |name: &str| claims[name].as_f64().map(|seconds| seconds as u64);
    time("exp").unwrap_or(0).saturating_sub(time("iat").unwrap_or(now_s)).min(u32::MAX.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn jwt(claims: &Value) -> String {
        format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims.to_string()))
    }

    fn issued(access_token: &str, id_token: Option<&str>) -> Issued {
        Issued { access_token: Some(access_token.into()), id_token: id_token.map(Into::into), refresh_token: None }
    }

    #[test]
    fn the_access_token_is_preferred_if_it_has_the_audience() {
        let (access, id) = (jwt(&json!({ "aud": ["account", "both"] })), jwt(&json!({ "aud": ["both", "client"] })));
        let both = issued(&access, Some(&id));
        assert_eq!(both.token_for("both", 0).unwrap().jwt, access);
        assert_eq!(both.token_for("client", 0).unwrap().jwt, id);
        assert_eq!(issued("opaque", Some(&id)).token_for("both", 0).unwrap().jwt, id);
    }

    #[test]
    fn a_missing_audience_names_the_others_and_the_setting() {
        let error = |issued: Issued| issued.token_for("confman", 0).err().unwrap().to_string();
        let text = error(issued(&jwt(&json!({ "aud": "account" })), Some(&jwt(&json!({ "aud": ["a", "b"] })))));
        assert!(text.contains("confman: the access token is for account, and the ID token is for a, b"), "{text}");
        assert!(text.contains("auth.oidc.audience"), "{text}");
        assert!(error(issued("opaque", None)).contains("the access token is not a JWT, and there is no ID token"));
    }

    #[test]
    fn a_wrong_clock_does_not_change_the_lifetime() {
        let times = |claims: Value| {
            let token = issued(&jwt(&claims), None).token_for("a", 1000).unwrap();
            (token.renew_at_s, token.expires_at_s)
        };
        assert_eq!(times(json!({ "aud": "a", "iat": 90_000, "exp": 90_300 })), (1150, 1300));
        assert_eq!(times(json!({ "aud": "a", "exp": 1100.5 })), (1050, 1100));
    }
}
