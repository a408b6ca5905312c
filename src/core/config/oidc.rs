//! `[auth.oidc]` and `[[auth.issuers]]`: the identity providers whose tokens clients can use instead of API keys.

use std::path::{Path, PathBuf};

use super::auth::read_prefixes_of_secrets;
use super::grant_template::{GrantTemplate, is_pattern};
use super::parse::resolve_path;
use super::section::Section;
use super::sources::Origin;
use super::units::HostPort;
use crate::base::HttpUrl;
use crate::model::{Grant, Role};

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

/// One of `[[auth.issuers]]`, or `[auth.oidc]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IssuerConfig {
    /// What its principals begin with, before a colon.
    pub name: String,
    pub oidc: OidcConfig,
    /// The grants that are not in `oidc`, because their namespaces depend on the token.
    pub templates: Vec<GrantTemplate>,
    /// The claims that grants of the cluster may match.
    pub grant_claims: Vec<String>,
    /// Replaces the discovery.
    pub keys_url: Option<String>,
    pub token_file: Option<PathBuf>,
}

/// The console as a client of the identity provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignInConfig {
    pub client_id: String,
    pub scope: String,
    /// Whether the authorization request has the parameter `audience`.
    pub sends_audience: bool,
}

impl IssuerConfig {
    /// The name of the issuer of `[auth.oidc]`.
    pub const MAIN: &'static str = "oidc";

    /// The issuer of `[auth.oidc]`.
    pub fn main(oidc: OidcConfig) -> IssuerConfig {
        let (templates, grant_claims) = (Vec::new(), Vec::new());
        IssuerConfig {
            name: IssuerConfig::MAIN.to_owned(),
            oidc,
            templates,
            grant_claims,
            keys_url: None,
            token_file: None,
        }
    }

    pub fn is_main(&self) -> bool {
        self.name == IssuerConfig::MAIN
    }

    /// Its table in the configuration file, which begins the names of its settings.
    pub fn table(&self) -> &'static str {
        if self.is_main() { "auth.oidc" } else { "auth.issuers" }
    }

    /// Where a fetch of its keys begins.
    pub fn url(&self) -> &str {
        self.keys_url.as_ref().unwrap_or(&self.oidc.issuer)
    }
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
    let sends_audience = section.choice("sendAudience", &[("on", true), ("off", false)])?;
    Some(SignInConfig { client_id, sends_audience, scope: text_or_default(&section, "scope")? })
}

/// Reads `[auth.oidc]`, if anything in it is set, and `[[auth.issuers]]`.
pub(super) fn read(auth: &Section<'_, '_>, folder: &Path) -> Vec<IssuerConfig> {
    let (main, mut all) = (auth.section("oidc"), Vec::new());
    if super::settings::keys_of("auth.oidc").iter().any(|key| main.has(key)) {
        all.extend(read_provider(&main, "auth.oidc", folder));
    }
    for section in &auth.sections("issuers") {
        let Some(one) = read_issuer(section, folder) else { continue };
        if all.iter().any(|other| other.name == one.name) {
            section.reject("name", format!("is {:?}, which is used twice: each issuer needs a unique name", one.name));
        }
        if all.iter().any(|other| other.oidc.issuer == one.oidc.issuer) {
            section.reject("issuer", format!("is {:?}, which is used twice: merge the sections", one.oidc.issuer));
        }
        all.push(one);
    }
    all
}

fn read_issuer(section: &Section<'_, '_>, folder: &Path) -> Option<IssuerConfig> {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_name =
        |text: &str| (1..=32).contains(&text.len()) && text.chars().all(is_plain) && text != IssuerConfig::MAIN;
    let rule = "it must be 1 to 32 characters of a-z, 0-9 and `-`, like \"github\", and not \"oidc\"";
    let name = section.required_string("name", rule, is_name);
    let rule = "it must be a URL, with https:// except on loopback addresses";
    let keys_url = section.checked_string("keysUrl", rule, is_safe_url);
    let token_file = section.checked_string("tokenFile", "it must be the name of a file", |text| !text.is_empty());
    let token_file = token_file.map(|path| resolve_path(folder, section, "tokenFile", &path));
    let provider = read_provider(section, "auth.issuers", folder)?;
    let issuer = IssuerConfig { name: name?, keys_url, token_file, ..provider };
    let settings = ["name", "issuer", "audience", "authority", "principalClaim", "keysUrl", "tokenFile"];
    let shown = settings.iter().filter_map(|key| Some(format!("{key} = {:?}", section.peek(key)?)));
    section.record_table(format!("{{ {} }}", Vec::from_iter(shown).join(", ")));
    Some(issuer)
}

/// Reads the settings that both tables have.
fn read_provider(section: &Section<'_, '_>, table: &str, folder: &Path) -> Option<IssuerConfig> {
    let issuer = section.required_string("issuer", ISSUER_RULE, |url| is_safe_url(url) && !url.contains(['?', '#']));
    let audience = read_audience(section, table);
    let authority = section.checked_string("authority", "it must be a file in PEM format", |text| !text.is_empty());
    let principal_claim = text_or_default(section, "principalClaim");
    let grant_claims = section.strings("grantClaims");
    if !section.has("grantClaims") && table == "auth.oidc" {
        section.record_with_origin("grantClaims", "[]".to_owned(), Origin::Default);
    }
    if !grant_claims.iter().all(|claim| is_text(claim)) {
        section.reject("grantClaims", "must be a list of the names of claims, like [\"groups\"]");
    }
    if !section.has("grants") && !section.has("grantClaims") {
        let why = format!("is missing: without [[{table}.grants]] or `grantClaims`, no token may do anything");
        section.reject("grants", why);
    }
    let (mut grants, mut templates) = (Vec::new(), Vec::new());
    for template in section.sections("grants").iter().filter_map(read_grant) {
        match (&template.condition, template.grants(&|_| None)) {
            (Some((claim, value)), Some(fixed)) => grants.extend(fixed.into_iter().map(|grant| ClaimGrant {
                claim: claim.clone(),
                value: value.clone(),
                grant,
            })),
            _ => templates.push(template),
        }
    }
    let oidc = OidcConfig {
        issuer: issuer?,
        audience: audience?,
        authority: authority.map(|path| resolve_path(folder, section, "authority", &path)),
        principal_claim: principal_claim?,
        grants,
    };
    Some(IssuerConfig { templates, grant_claims, ..IssuerConfig::main(oidc) })
}

/// The ID tokens of every provider have the id of the client as their audience, so that is the default.
fn read_audience(section: &Section<'_, '_>, table: &str) -> Option<String> {
    if table == "auth.oidc"
        && !section.has("audience")
        && let Some(client_id) = section.peek("clientId")
    {
        section.record_with_origin("audience", format!("{client_id:?}"), Origin::Default);
        return Some(client_id);
    }
    section.required_string("audience", TEXT_RULE, is_text)
}

/// The grant of a role, and those of its rights to secrets.
fn read_grant(section: &Section<'_, '_>) -> Option<GrantTemplate> {
    let secrets = read_prefixes_of_secrets(section, is_pattern);
    let names_claim = section.peek("namespace").is_some_and(|text| text.contains('{'));
    let needs_condition = !names_claim || section.has("claim") || section.has("value");
    let condition = if needs_condition { read_condition(section) } else { None };
    let role = section.choice("role", &Role::ALL.map(|role| (role.as_str(), role)));
    if role.is_none() && !section.has("role") {
        section.reject("role", "is missing: it must be one of reader, writer, publisher, admin");
    }
    let rule = if names_claim {
        "it must be a namespace in which a claim is a whole segment, like \"teams/{team}\""
    } else {
        "it must be a namespace like \"teams/payments\""
    };
    let prefix = section.checked_string("namespace", rule, is_pattern);
    if (prefix.is_none() && section.has("namespace")) || (condition.is_none() && needs_condition) {
        return None;
    }
    let rights = secrets.into_iter().map(|prefix| (Role::Secrets, (prefix != "*").then_some(prefix)));
    let template = GrantTemplate { condition, roles: [(role?, prefix)].into_iter().chain(rights).collect() };
    section.record_table(template.to_string());
    Some(template)
}

fn read_condition(section: &Section<'_, '_>) -> Option<(String, String)> {
    let claim = section.required_string("claim", "it must be the name of a claim, like \"groups\"", is_text);
    claim.zip(section.required_string("value", "it must be the value that the claim must contain", is_text))
}

/// Whether what comes from this URL cannot be changed on its way: `https://`, or `http://` on this machine.
pub fn is_safe_url(url: &str) -> bool {
    let Some(url) = HttpUrl::parse(url) else { return false };
    HostPort::of(&url).is_some_and(|address| url.is_https() || address.is_loopback())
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
        for bad in
            ["http://localhost@a.example", "http://localhost:80@a.example/", "https://u@a.example", "https://a b/"]
        {
            assert!(!is_safe_url(bad), "{bad}");
        }
    }
}
