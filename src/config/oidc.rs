//! `[auth.oidc]`: the identity provider whose tokens clients can use instead of API keys.

use std::path::{Path, PathBuf};

use super::SignInConfig;
use super::auth::{read_rights, shown_rights};
use super::parse::resolve_path;
use super::section::Section;
use super::sources::Origin;
use super::units::{is_base_url, is_loopback};
use crate::model::{Grant, Namespace, Role};

/// An OpenID provider, and what its tokens may do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OidcConfig {
    /// The URL that identifies the provider, exactly as it writes it.
    pub issuer: String,
    /// The name that the provider has for this cluster.
    pub audience: String,
    /// The authorities to trust, instead of those of the system.
    pub authority: Option<PathBuf>,
    /// The claim that names the principal.
    pub principal_claim: String,
    pub grants: Vec<ClaimGrant>,
}

/// A grant for all tokens with this value in this claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimGrant {
    pub claim: String,
    pub value: String,
    pub grant: Grant,
}

const ISSUER_RULE: &str = "it must be the URL that the provider calls `issuer`, like \"https://login.example.com\", with \
                           https:// except on loopback addresses";

const TEXT_RULE: &str = "it must have 1 to 256 characters";

fn is_text(text: &str) -> bool {
    (1..=256).contains(&text.len()) && !text.contains(char::is_control)
}

fn text_or_default(section: &Section<'_, '_>, key: &str) -> Option<String> {
    if section.has(key) {
        return section.checked_string(key, TEXT_RULE, is_text);
    }
    let fallback = section.fallback(key).expect("it has a default");
    section.record_with_origin(key, format!("{fallback:?}"), Origin::Default);
    Some(fallback.to_owned())
}

pub(super) fn read_sign_in(top: &Section<'_, '_>) -> Option<SignInConfig> {
    let section = top.section("auth").section("oidc");
    let client_id = section.checked_string("clientId", TEXT_RULE, is_text)?;
    Some(SignInConfig { client_id, scope: text_or_default(&section, "scope")? })
}

/// Reads `[auth.oidc]`. `None` if nothing in it is set.
pub(super) fn read(auth: &Section<'_, '_>, folder: &Path) -> Option<OidcConfig> {
    let section = auth.section("oidc");
    let settings = ["issuer", "audience", "authority", "principalClaim", "clientId", "scope", "grants"];
    if !settings.iter().any(|key| section.has(key)) {
        return None;
    }
    let issuer = section.required_string("issuer", ISSUER_RULE, |url| is_safe_url(url) && !url.contains(['?', '#']));
    let audience = section.required_string("audience", TEXT_RULE, is_text);
    let authority = section.checked_string("authority", "it must be a file in PEM format", |text| !text.is_empty());
    let principal_claim = text_or_default(&section, "principalClaim");
    if !section.has("grants") {
        section.reject("grants", "is missing: without [[auth.oidc.grants]], no token may do anything");
    }
    let grants = section.sections("grants").iter().filter_map(read_grant).flatten().collect();
    Some(OidcConfig {
        issuer: issuer?,
        audience: audience?,
        authority: authority.map(|path| resolve_path(folder, &section, "authority", &path)),
        principal_claim: principal_claim?,
        grants,
    })
}

/// The grant of a role, and those of its rights to secrets.
fn read_grant(section: &Section<'_, '_>) -> Option<Vec<ClaimGrant>> {
    let rights = read_rights(section);
    let claim = section.required_string("claim", "it must be the name of a claim, like \"groups\"", is_text);
    let value = section.required_string("value", "it must be the value that the claim must contain", is_text);
    let role = section.choice("role", &Role::ALL.map(|role| (role.as_str(), role)));
    if role.is_none() && !section.has("role") {
        section.reject("role", "is missing: it must be one of reader, writer, publisher, admin");
    }
    let rule = "it must be a namespace like \"teams/payments\"";
    let prefix = section.checked_string("namespace", rule, |text| Namespace::parse(text).is_ok());
    if prefix.is_none() && section.has("namespace") {
        return None;
    }
    let (claim, value, role) = (claim?, value?, role?);
    let grant = Grant { prefix: prefix.and_then(|text| Namespace::parse(&text).ok()), role };
    section.record_table(format!(
        "{{ claim = {claim:?}, value = {value:?}, grant = \"{grant}\"{} }}",
        shown_rights(&rights)
    ));
    Some(
        [grant]
            .into_iter()
            .chain(rights)
            .map(|grant| ClaimGrant { claim: claim.clone(), value: value.clone(), grant })
            .collect(),
    )
}

/// Whether what comes from this URL cannot be changed on its way: `https://`, or `http://` on this machine.
pub fn is_safe_url(url: &str) -> bool {
    let Some((scheme, rest)) = url.split_once("://") else { return false };
    let authority = rest.split('/').next().unwrap_or_default();
    let is_on_loopback = is_loopback(authority) || is_loopback(&format!("{authority}:80"));
    is_base_url(&format!("{scheme}://{authority}")) && (scheme == "https" || is_on_loopback)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_come_over_https_except_on_this_machine() {
        for good in ["https://a.example", "https://a.example:8443/realms/x/", "http://localhost:8080", "http://[::1]/x"]
        {
            assert!(is_safe_url(good), "{good}");
        }
        for bad in ["http://a.example", "http://127.0.0.1.example/", "ftp://localhost", "a.example", "https://", ""] {
            assert!(!is_safe_url(bad), "{bad}");
        }
        assert!(!is_safe_url("http://localhost@a.example/") && !is_safe_url("https://a b/"));
    }
}
