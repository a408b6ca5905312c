//! From the claims of a token to a principal and its grants.

use std::borrow::Cow;
use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::config::{ClaimGrant, GrantTemplate, IssuerConfig};
use confman_core::model::{GRANTS_MAX, Grants};
use serde_json::{Map, Value};

use super::{FileGrant, TokenError};

pub(super) type Claims = Map<String, Value>;

/// Claims whose text is a list of words (RFC 8693, section 4.2). In another claim, a user may have written the text.
const CLAIMS_OF_WORDS: &[&str] = &["scope", "scp"];

/// The longest `sub` (OpenID Connect Core 1.0, section 2).
const NAME_CHARS_MAX: usize = 255;
/// The number of audiences that a message names.
const QUOTED_MAX: usize = 4;

/// Fails unless a claim is this text, or a list of texts that has it. `table` and `key` name the setting that wants it.
pub(super) fn require(claims: &Claims, name: &str, (table, key): (&str, &str), wanted: &str) -> Result<(), TokenError> {
    let texts = match claims.get(name) {
        Some(text @ Value::String(_)) => std::slice::from_ref(text),
        Some(Value::Array(texts)) if texts.iter().all(Value::is_string) => texts,
        _ => return Err(TokenError::Invalid(format!("it has no valid claim {name}"))),
    };
    if texts.iter().all(|text| text != wanted) {
        let own = texts.iter().filter_map(Value::as_str).take(QUOTED_MAX).map(quoted).collect::<Vec<_>>().join(" or ");
        return Err(TokenError::Invalid(format!(
            "its {key} is not {wanted}: to accept it, set {table}.{key} to {}",
            if own.is_empty() { "one that the provider sends" } else { &own }
        )));
    }
    Ok(())
}

/// A value of a claim for a message, on one line and of a limited length.
pub(super) fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(NAME_CHARS_MAX).collect::<String>())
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
pub(super) fn principal(claims: &Claims, issuer: &IssuerConfig) -> Result<String, TokenError> {
    let claim = &issuer.oidc.principal_claim;
    let table = issuer.table();
    let found = find(claims, claim).ok_or_else(|| {
        let of_email = if claim == "email" { " that the provider has verified" } else { "" };
        TokenError::Invalid(format!("it has no claim {claim}{of_email}: {table}.principalClaim can name another one"))
    })?;
    let is_name =
        |name: &&str| (1..=NAME_CHARS_MAX).contains(&name.chars().count()) && !name.contains(char::is_control);
    let name = found.as_str().filter(is_name).ok_or_else(|| {
        TokenError::Invalid(format!("its claim {claim} is not a text of 1 to {NAME_CHARS_MAX} characters"))
    })?;
    Ok(format!("{}:{name}", issuer.name))
}

/// The sections of the configuration file that apply to the claims.
pub(super) fn file_grants(claims: &Claims, rules: &[ClaimGrant], templates: &[GrantTemplate]) -> Vec<FileGrant> {
    let has = |name: &str, value: &str| values(claims, name).iter().any(|own| own == value);
    let mut found = FileGrant::of_rules(rules.iter().filter(|rule| has(&rule.claim, &rule.value)));
    for template in
        templates.iter().filter(|template| template.condition.as_ref().is_none_or(|(name, value)| has(name, value)))
    {
        found.extend(FileGrant::of_template(template, &|name| find(claims, name)?.as_str()));
    }
    found
}

/// Their sum. Who is in many groups may have more grants than are allowed, of which most are within others.
pub(super) fn all_grants(sections: &[FileGrant]) -> Result<Grants, TokenError> {
    let all = Grants::union(sections.iter().flat_map(|section| section.grants.iter().cloned()));
    match all.iter().count() {
        count if count > GRANTS_MAX => Err(TokenError::Invalid(format!(
            "it has too many grants: the configuration file may give it {GRANTS_MAX}, not {count}. Use grants of the cluster"
        ))),
        _ => Ok(all),
    }
}

/// Finds a claim. The name `a.b` means the claim `a.b`, or else the member `b` of the claim `a`. An email address that the
/// provider has not verified is ignored, because anybody can register with it.
pub(super) fn find<'a>(claims: &'a Claims, name: &str) -> Option<&'a Value> {
    let is_unverified = |verified: &Value| *verified == false || *verified == "false";
    if name == "email" && claims.get("email_verified").is_some_and(is_unverified) {
        return None;
    }
    claims.get(name).or_else(|| {
        let mut dots = name.match_indices('.');
        dots.find_map(|(dot, _)| find(claims.get(&name[..dot])?.as_object()?, &name[dot + 1..]))
    })
}

/// The values of a claim that a grant can match.
pub(super) fn values<'a>(claims: &'a Claims, name: &str) -> Vec<Cow<'a, str>> {
    match find(claims, name) {
        Some(Value::String(text)) if CLAIMS_OF_WORDS.contains(&name) => {
            text.split(' ').chain([text.as_str()]).map(Cow::from).collect()
        }
        Some(Value::String(text)) => vec![text.into()],
        Some(Value::Array(values)) => values.iter().filter_map(Value::as_str).map(Cow::from).collect(),
        Some(plain @ (Value::Bool(_) | Value::Number(_))) => vec![plain.to_string().into()],
        Some(Value::Null | Value::Object(_)) | None => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::config::OidcConfig;
    use confman_core::model::{Grant, Namespace, Role};
    use serde_json::json;

    use super::*;

    fn grants(claims: &Claims, rules: &[ClaimGrant]) -> Result<Grants, TokenError> {
        all_grants(&file_grants(claims, rules, &[]))
    }

    fn naming(claim: &str) -> IssuerConfig {
        let issuer = String::new();
        let audience = String::new();
        let principal_claim = claim.to_owned();
        IssuerConfig::main(OidcConfig { issuer, audience, authority: None, principal_claim, grants: Vec::new() })
    }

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
            assert_eq!(!file_grants(&claims, &[rule], &[]).is_empty(), want, "{claim} {value}");
        }
    }

    #[test]
    fn only_a_name_becomes_a_principal() {
        let of = |value: Value| principal(&claims(json!({"sub": value})), &naming("sub")).ok();
        assert_eq!(of(json!("ann")).as_deref(), Some("oidc:ann"));
        assert_eq!(of(json!("repo:a/b:ref:My branch")).as_deref(), Some("oidc:repo:a/b:ref:My branch"));
        for bad in [json!(""), json!("a\nb"), json!(7), json!(null), json!("x".repeat(256))] {
            assert_eq!(of(bad.clone()), None, "{bad}");
        }
        let email = |verified| {
            principal(&claims(json!({"email": "a@b.example", "email_verified": verified})), &naming("email"))
        };
        assert_eq!((email(true).is_ok(), email(false).is_ok()), (true, false));
        let rule = ClaimGrant {
            claim: "email".to_owned(),
            value: "a@b.example".to_owned(),
            grant: Grant { prefix: None, role: Role::Admin },
        };
        let granted = |verified: Value| {
            let claims = claims(json!({"email": "a@b.example", "email_verified": verified}));
            !file_grants(&claims, std::slice::from_ref(&rule), &[]).is_empty()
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
        let refused = grants(&claims, &rules).expect_err("too many").to_string();
        assert!(refused.starts_with("it has too many grants: the configuration file may give it 32, not 40"));
        rules.push(rule("g0".to_owned(), Role::Admin, None));
        assert_eq!(grants(&claims, &rules).expect("one is enough").to_string(), "admin on everything");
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
