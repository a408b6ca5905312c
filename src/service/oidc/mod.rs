//! Tokens of an identity provider (OpenID Connect), which clients can use instead of API keys.
//!
//! The provider signs its tokens, and publishes its keys. So a node verifies tokens by itself, and asks the provider
//! only for the keys.
//!
//! | file | contents |
//! |---|---|
//! | here | the verification of a token, and the tokens that were verified recently |
//! | `token.rs` | the header, the claims and the signature of a token |
//! | `keys.rs` | the keys of the provider |
//! | `key_file.rs` | their copy in the data directory |
//! | `signature.rs` | signatures |
//! | `claims.rs` | from the claims of a token to a principal and the grants of the configuration file |
//! | `person.rs` | its name, and the values that grants of the cluster can match |

mod claims;
#[cfg(any(test, feature = "testing"))]
pub mod fake;
mod key_file;
mod keys;
mod person;
mod signature;
#[cfg(test)]
mod tests;
mod token;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, RwLock};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_core::base::{WallTime, sha256};
use confman_core::config::{ClaimGrant, GrantTemplate, IssuerConfig, OidcConfig};
use confman_core::host::{Host, Transport};
use confman_core::metrics::Metrics;
use confman_core::model::Grants;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::claims::Claims;
use self::keys::SigningKeys;
pub use self::person::{FileGrant, Person};
use self::token::Token;
pub use self::token::is_token;

/// How much the clocks of the provider and of a node may differ.
const LEEWAY: Duration = Duration::from_secs(30);
/// After this time, a token is verified again, so that the provider can withdraw a key.
const VERIFIED_FOR: Duration = Duration::from_secs(300);
const SESSIONS_MAX: usize = 10_000;

/// An identity provider that this node trusts.
pub struct IdentityProvider {
    issuer: IssuerConfig,
    host: Host,
    keys: SigningKeys,
    /// Each request with a token reads them, and only a reload writes them.
    rules: RwLock<Rules>,
    /// The sessions of recent tokens by the hashes of the tokens, and until when they need no verification. It is a
    /// cache that all requests share.
    sessions: Mutex<BTreeMap<[u8; 32], (Session, WallTime)>>,
}

/// What tokens may do.
#[derive(Clone, Default)]
struct Rules {
    grants: Arc<[ClaimGrant]>,
    templates: Arc<[GrantTemplate]>,
    grant_claims: Arc<[String]>,
    /// Equal for equal rules of the same provider, on all nodes.
    digest: u64,
}

/// What a valid token allows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub principal: String,
    /// Those of the configuration file. They can be empty if grants of the cluster may match the token.
    pub grants: Arc<Grants>,
    pub expires_at: WallTime,
    /// A digest of the rules that gave it its grants.
    rules: u64,
    /// A ticket has this after the session.
    #[serde(skip)]
    person: Arc<Person>,
}

impl Session {
    /// The name in the token, and what grants of the cluster may match.
    pub fn person(&self) -> &Person {
        &self.person
    }

    /// Completes a session that was decoded.
    pub fn set_person(&mut self, person: Person) {
        self.person = Arc::new(person);
    }
}

/// Why a token is refused. `Display` continues a sentence about the token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    #[error("{0}")]
    Invalid(String),
    /// It is valid, and its principal has no grants.
    #[error(
        "no grant of [[auth.{table}.grants]] is for {0}. Grants of the cluster need the setting auth.{table}.grantClaims",
        table = table_of(.0)
    )]
    NoGrants(String),
    #[error("the keys of the identity provider are not available")]
    NoKeys,
}

/// The table of the configuration with the issuer of this principal.
fn table_of(principal: &str) -> &'static str {
    if principal.starts_with("oidc:") { "oidc" } else { "issuers" }
}

/// The provider that a token names in its claim `iss`. Only that provider's keys may verify it.
pub fn provider_of<'a>(token: &str, all: &[&'a IdentityProvider]) -> Result<&'a IdentityProvider, TokenError> {
    let payload = token.split('.').nth(1).and_then(|part| URL_SAFE_NO_PAD.decode(part).ok());
    let unverified: Option<Claims> = payload.and_then(|json| serde_json::from_slice(&json).ok());
    let issuer = unverified.as_ref().and_then(|claims| claims.get("iss")?.as_str());
    match (issuer, all) {
        (Some(issuer), _) => all.iter().copied().find(|provider| provider.config().issuer == issuer).ok_or_else(|| {
            let issuer = claims::quoted(issuer);
            TokenError::Invalid(format!(
                "its issuer is {issuer}: to accept it, set auth.oidc.issuer to that, or add it to [[auth.issuers]]"
            ))
        }),
        // The verification says what is wrong with it.
        (None, [only]) => Ok(only),
        (None, _) => Err(TokenError::Invalid("it has no valid claim iss".to_owned())),
    }
}

/// Providers sign other things with the same keys, like logouts (RFC 8725, section 3.11; RFC 9068, section 2.1).
fn is_for_access(typ: &str) -> bool {
    let typ = typ.to_ascii_lowercase();
    ["jwt", "at+jwt", "jose"].contains(&typ.strip_prefix("application/").unwrap_or(&typ))
}

impl Rules {
    fn new(config: &IssuerConfig) -> Rules {
        let OidcConfig { issuer, audience, principal_claim, grants, .. } = &config.oidc;
        let mut parts: Vec<String> =
            grants.iter().map(|ClaimGrant { claim, value, grant }| format!("{claim}\n{value}\n{grant}")).collect();
        parts.extend(config.templates.iter().map(GrantTemplate::to_string));
        parts.extend(config.grant_claims.iter().map(|claim| format!("grantClaims\n{claim}")));
        parts.sort();
        // `[auth.oidc]` keeps the digest that older versions give it.
        parts.extend((!config.is_main()).then(|| config.name.clone()));
        parts.push(format!("{issuer}\n{audience}\n{principal_claim}"));
        let hash = sha256(&[parts.join("\n\n").as_bytes()]);
        let digest = u64::from_be_bytes(*hash.first_chunk().expect("a SHA-256 digest has 32 bytes"));
        Rules {
            grants: grants.as_slice().into(),
            templates: config.templates.as_slice().into(),
            grant_claims: config.grant_claims.as_slice().into(),
            digest,
        }
    }
}

impl IdentityProvider {
    /// `transport` connects to the provider. Its keys are fetched from now on.
    pub fn new(host: &Host, transport: Arc<dyn Transport>, issuer: IssuerConfig) -> IdentityProvider {
        signature::install();
        let keys = SigningKeys::new(host, transport, &issuer);
        let rules = RwLock::new(Rules::new(&issuer));
        IdentityProvider { issuer, host: host.clone(), keys, rules, sessions: Mutex::default() }
    }

    /// Reports to `metrics` while the keys of the provider are missing.
    pub fn reporting_to(self, metrics: &Metrics) -> IdentityProvider {
        self.keys.register(metrics);
        self
    }

    /// From now on, tokens have the grants of its own section among these. Sessions with other ones end. Nothing changes
    /// if the section names another provider, which needs a restart. One of `[[auth.issuers]]` whose name is gone loses
    /// all grants.
    pub fn reload(&self, issuers: &[IssuerConfig]) {
        let OidcConfig { issuer, audience, principal_claim, .. } = self.config();
        let is_same = |new: &OidcConfig| {
            (issuer, audience, principal_claim) == (&new.issuer, &new.audience, &new.principal_claim)
        };
        let rules = match issuers.iter().find(|new| new.name == self.issuer.name) {
            Some(new) if is_same(&new.oidc) => Rules::new(new),
            None if !self.is_main() => Rules::default(),
            _ => return,
        };
        *self.rules.write().expect("no holder of this lock can panic") = rules;
        self.sessions().clear();
    }

    /// Whether this is the provider of `[auth.oidc]`.
    pub fn is_main(&self) -> bool {
        self.issuer.is_main()
    }

    pub fn config(&self) -> &OidcConfig {
        &self.issuer.oidc
    }

    /// Its settings, with the grants of the last reload.
    pub fn current_config(&self) -> IssuerConfig {
        let Rules { grants, templates, grant_claims, .. } = self.rules();
        let oidc = OidcConfig { grants: grants.to_vec(), ..self.config().clone() };
        IssuerConfig { oidc, templates: templates.to_vec(), grant_claims: grant_claims.to_vec(), ..self.issuer.clone() }
    }

    /// What its principals begin with.
    pub fn name(&self) -> &str {
        &self.issuer.name
    }

    /// Whether grants of the cluster may match this claim.
    pub fn has_grant_claim(&self, claim: &str) -> bool {
        self.rules().grant_claims.iter().any(|listed| listed == claim)
    }

    /// The issuer, and its token endpoint once that is known.
    pub fn urls_for_browsers(&self) -> Vec<String> {
        [self.config().issuer.clone()].into_iter().chain(self.keys.token_endpoint()).collect()
    }

    /// Equal on nodes that give equal tokens equal rights.
    pub fn digest(&self) -> u64 {
        self.rules().digest
    }

    fn rules(&self) -> Rules {
        self.rules.read().expect("no holder of this lock can panic").clone()
    }

    fn sessions(&self) -> MutexGuard<'_, BTreeMap<[u8; 32], (Session, WallTime)>> {
        self.sessions.lock().expect("no holder of this lock can panic")
    }

    /// Whether the session has not ended.
    pub fn is_valid(&self, session: &Session) -> bool {
        session.rules == self.rules().digest && self.host.clock.wall() < session.expires_at
    }

    /// Verifies a token, of which this is the hash. If its key is unknown, this asks the provider.
    pub async fn session(&self, token: &str, hash: [u8; 32]) -> Result<Session, TokenError> {
        let now = self.host.clock.wall();
        let known = self.sessions().get(&hash).filter(|(_, until)| now < *until).cloned();
        // The rules may have changed while it was verified.
        if let Some((session, _)) = known.filter(|(session, _)| self.is_valid(session)) {
            return Ok(session);
        }
        let claims = self.verify(token).await?;
        let rules = self.rules();
        let now = self.host.clock.wall();
        let expires_at = claims::expiry(&claims, now, LEEWAY)?;
        let principal = claims::principal(&claims, &self.issuer)?;
        let person = Person::new(&claims, &self.issuer.name, &rules);
        if person.file_grants.is_empty() && !person.follows_cluster() {
            return Err(TokenError::NoGrants(principal));
        }
        let grants = Arc::new(claims::all_grants(&person.file_grants)?);
        let session = Session { principal, grants, expires_at, rules: rules.digest, person: Arc::new(person) };
        let mut sessions = self.sessions();
        if sessions.len() >= SESSIONS_MAX {
            sessions.retain(|_, (_, until)| now < *until);
        }
        if sessions.len() < SESSIONS_MAX {
            sessions.insert(hash, (session.clone(), expires_at.min(now.after(VERIFIED_FOR))));
        }
        Ok(session)
    }

    /// Checks the signature, the issuer and the audience. The time is checked with the clock of the host.
    async fn verify(&self, token: &str) -> Result<Claims, TokenError> {
        let invalid = |why: &str| TokenError::Invalid(why.to_owned());
        let token = Token::parse(token).ok_or_else(|| invalid("it is not signed in a way that is supported"))?;
        let header = &token.header;
        if !header.typ.as_deref().is_none_or(is_for_access) {
            return Err(invalid("its header typ says that it is neither an access token nor an ID token"));
        }
        let is_signed = || self.keys.matching(header).iter().any(|key| token.is_signed_by(key));
        if !is_signed() {
            self.keys.look_for(header).await?;
            if self.keys.matching(header).is_empty() {
                return Err(invalid("the identity provider does not publish the key that signed it"));
            }
            if !is_signed() {
                return Err(invalid("its signature is wrong"));
            }
        }
        let claims =
            token.claims().ok_or_else(|| invalid("it is damaged, or has an extension that is not supported"))?;
        claims::require(&claims, "iss", (self.issuer.table(), "issuer"), &self.config().issuer)?;
        claims::require(&claims, "aud", (self.issuer.table(), "audience"), &self.config().audience)?;
        // A logout token need not have a type (OpenID Connect Back-Channel Logout 1.0, section 2.4).
        if claims.get("events").is_some_and(Value::is_object) {
            return Err(invalid("it reports an event, like a logout"));
        }
        Ok(claims)
    }
}
