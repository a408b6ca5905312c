//! From the claims of a token to a principal and its grants.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value};

use super::TokenError;
use crate::base::WallTime;
use crate::config::{ClaimGrant, GrantTemplate};
use crate::model::{Grant, Grants};

pub(super) type Claims = Map<String, Value>;

/// Claims whose text is a list of words (RFC 8693, section 4.2). In another claim, a user may have written the text.
const CLAIMS_OF_WORDS: &[&str] = &["scope", "scp"];

/// The longest `sub` (OpenID Connect Core 1.0, section 2).
const NAME_CHARS_MAX: usize = 255;

/// Fails unless a claim is this text, or a list of texts that has it. An error calls the claim `noun`.
pub(super) fn require(claims: &Claims, name: &str, noun: &str, wanted: &str) -> Result<(), TokenError> {
    let texts = match claims.get(name) {
        Some(text @ Value::String(_)) => std::slice::from_ref(text),
        Some(Value::Array(texts)) if texts.iter().all(Value::is_string) => texts,
        _ => return Err(TokenError::Invalid(format!("it has no valid claim {name}"))),
    };
    if texts.iter().all(|text| text != wanted) {
        return Err(TokenError::Invalid(format!("its {noun} is not {wanted}")));
    }
    Ok(())
}

/// When the token expires. Fails if that is over, or if it is not valid yet.
pub(super) fn expiry(claims: &Claims, now: WallTime, leeway: Duration) -> Result<WallTime, TokenError> {
    let time = |name: &str| {
        let Some(claim) = claims.get(name) else { return Ok(None) };
        let seconds = claim.as_f64().filter(|seconds| *seconds >= 0.0);
        let seconds = seconds.ok_or_else(|| TokenError::Invalid(format!("its claim {name} is not a time")))?;
        Ok(Some(WallTime((seconds * 1000.0) as u64)))
    };
    let expires_at =
        time("exp").ok().flatten().ok_or_else(|| TokenError::Invalid("it has no valid claim exp".to_owned()))?;
    let expires_at = expires_at.after(leeway);
    if expires_at <= now {
        return Err(TokenError::Invalid("it has expired".to_owned()));
    }
    match time("nbf")? {
        Some(from) if now.after(leeway) < from => Err(TokenError::Invalid("it is not valid yet".to_owned())),
        _ => Ok(expires_at),
    }
}

/// The author of what the client changes. It begins with the name of the issuer, so a client that can choose its own
/// name cannot pretend to be the principal of an API key or of another issuer.
pub(super) fn principal(claims: &Claims, claim: &str, issuer: &str) -> Result<String, TokenError> {
    let found = find(claims, claim).ok_or_else(|| {
        let of_email = if claim == "email" { " that the provider has verified" } else { "" };
        TokenError::Invalid(format!("it has no claim {claim}{of_email}"))
    })?;
    let is_name =
        |name: &&str| (1..=NAME_CHARS_MAX).contains(&name.chars().count()) && !name.contains(char::is_control);
    let name = found.as_str().filter(is_name).ok_or_else(|| {
        TokenError::Invalid(format!("its claim {claim} is not a text of 1 to {NAME_CHARS_MAX} characters"))
    })?;
    Ok(format!("{issuer}:{name}"))
}

/// All grants that the claims have.
pub(super) fn grants(
    claims: &Claims,
    rules: &[ClaimGrant],
    templates: &[GrantTemplate],
    principal: &str,
) -> Result<Grants, TokenError> {
    let has = |name: &str, value: &str| {
        find(claims, name).is_some_and(|claim| has_value(claim, value, CLAIMS_OF_WORDS.contains(&name)))
    };
    let fixed = rules.iter().filter(|rule| has(&rule.claim, &rule.value)).map(|rule| rule.grant.clone());
    let expanded = templates
        .iter()
        .filter(|template| template.condition.as_ref().is_none_or(|(name, value)| has(name, value)))
        .filter_map(|template| template.grants(&|name| find(claims, name)?.as_str()));
    let found: BTreeSet<Grant> = fixed.chain(expanded.flatten()).collect();
    if found.is_empty() {
        return Err(TokenError::NoGrants(principal.to_owned()));
    }
    // Who is in many groups may have more grants than are allowed, of which most are within others.
    let is_needed = |one: &&Grant| !found.iter().any(|other| other != *one && other.includes(one));
    let needed: Vec<Grant> = found.iter().filter(is_needed).cloned().collect();
    Grants::try_from(needed).map_err(|error| TokenError::Invalid(format!("it has too many grants: {error}")))
}

/// Finds a claim. The name `a.b` means the claim `a.b`, or else the member `b` of the claim `a`. An email address that the
/// provider has not verified is ignored, because anybody can register with it.
fn find<'a>(claims: &'a Claims, name: &str) -> Option<&'a Value> {
    let is_unverified = |verified: &Value| *verified == false || *verified == "false";
    if name == "email" && claims.get("email_verified").is_some_and(is_unverified) {
        return None;
    }
    claims.get(name).or_else(|| {
        let mut dots = name.match_indices('.');
        dots.find_map(|(dot, _)| find(claims.get(&name[..dot])?.as_object()?, &name[dot + 1..]))
    })
}

fn has_value(claim: &Value, wanted: &str, is_of_words: bool) -> bool {
    match claim {
        Value::String(text) => text == wanted || (is_of_words && text.split(' ').any(|word| word == wanted)),
        Value::Array(values) => values.iter().any(|value| value.as_str() == Some(wanted)),
        Value::Bool(value) => value.to_string() == wanted,
        Value::Number(number) => number.to_string() == wanted,
        Value::Null | Value::Object(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::{Namespace, Role};

    fn claims(of: Value) -> Claims {
        of.as_object().expect("claims are an object").clone()
    }

    #[test]
    fn a_rule_applies_to_one_value_of_its_claim() {
        let claims = claims(json!({
            "groups": ["ops", "payments"], "team": "web", "scope": "openid confman", "admin": true, "level": 3,
            "name": "Nobody of ops", "realm_access": {"roles": ["dev"]}, "https://a.example/groups": ["url"],
        }));
        for (claim, value, want) in [
            ("groups", "payments", true),
            ("groups", "pay", false),
            ("team", "web", true),
            ("scope", "confman", true),
            ("scope", "conf", false),
            ("name", "ops", false),
            ("admin", "true", true),
            ("level", "3", true),
            ("realm_access.roles", "dev", true),
            ("realm_access", "dev", false),
            ("https://a.example/groups", "url", true),
            ("missing", "", false),
            ("missing.too", "x", false),
        ] {
            let grant = Grant { prefix: Namespace::parse("a").ok(), role: Role::Writer };
            let rule = ClaimGrant { claim: claim.to_owned(), value: value.to_owned(), grant };
            assert_eq!(grants(&claims, &[rule], &[], "oidc:x").is_ok(), want, "{claim} {value}");
        }
    }

    #[test]
    fn only_a_name_becomes_a_principal() {
        let of = |value: Value| principal(&claims(json!({"sub": value})), "sub", "oidc").ok();
        assert_eq!(of(json!("ann")).as_deref(), Some("oidc:ann"));
        assert_eq!(of(json!("repo:a/b:ref:My branch")).as_deref(), Some("oidc:repo:a/b:ref:My branch"));
        for bad in [json!(""), json!("a\nb"), json!(7), json!(null), json!("x".repeat(256))] {
            assert_eq!(of(bad.clone()), None, "{bad}");
        }
        let email =
            |verified| principal(&claims(json!({"email": "a@b.example", "email_verified": verified})), "email", "oidc");
        assert_eq!((email(true).is_ok(), email(false).is_ok()), (true, false));
        let rule = ClaimGrant {
            claim: "email".to_owned(),
            value: "a@b.example".to_owned(),
            grant: Grant { prefix: None, role: Role::Admin },
        };
        let granted = |verified: Value| {
            grants(
                &claims(json!({"email": "a@b.example", "email_verified": verified})),
                std::slice::from_ref(&rule),
                &[],
                "oidc:x",
            )
            .is_ok()
        };
        assert_eq!([granted(json!(true)), granted(json!(false)), granted(json!("false"))], [true, false, false]);
    }

    #[test]
    fn grants_within_others_do_not_count_against_the_maximum() {
        let rule = |value: String, role, prefix: Option<String>| ClaimGrant {
            claim: "groups".to_owned(),
            value,
            grant: Grant { prefix: prefix.map(|name| Namespace::parse(&name).expect("a namespace")), role },
        };
        let mut rules: Vec<ClaimGrant> =
            (0..40).map(|n| rule(format!("g{n}"), Role::Writer, Some(format!("team-{n}")))).collect();
        let groups: Vec<String> = (0..40).map(|n| format!("g{n}")).collect();
        let claims = claims(json!({ "groups": groups }));
        let refused = grants(&claims, &rules, &[], "oidc:x").expect_err("too many").to_string();
        assert_eq!(refused, "it has too many grants: a key has 1 to 32 grants, not 40");
        rules.push(rule("g0".to_owned(), Role::Admin, None));
        assert_eq!(grants(&claims, &rules, &[], "oidc:x").expect("one is enough").to_string(), "admin on everything");
    }

    #[test]
    fn a_token_is_valid_between_its_times() {
        let leeway = Duration::from_secs(30);
        let at = |claims_: Value, now: u64| expiry(&claims(claims_), WallTime(now * 1000), leeway);
        assert_eq!(at(json!({"exp": 100}), 129), Ok(WallTime(130_000)));
        assert_eq!(at(json!({"exp": 100.5, "nbf": 50}), 20), Ok(WallTime(130_500)));
        for (bad, now) in [
            (json!({"exp": 100}), 130),
            (json!({"exp": 100, "nbf": 51}), 20),
            (json!({"exp": "100"}), 1),
            (json!({"exp": -1}), 1),
            (json!({"exp": 100, "nbf": "0"}), 50),
            (json!({}), 1),
        ] {
            assert!(at(bad.clone(), now).is_err(), "{bad} at {now}");
        }
    }
}
