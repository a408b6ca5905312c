//! Who asks, and what they may do. API keys are in the cluster, or in the configuration file of a node. A client
//! certificate can stand for a key. An identity provider can issue tokens.

use std::sync::{Arc, RwLock};
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use confman_core::base::limits::limits;
use confman_core::base::sha256;
use confman_core::config::{self, ApiKey, certificate_digest};
use confman_core::host::CertificateNames;
use confman_core::model::{ApiKeyState, Grant, Grants, Missing, Namespace, Role, SecretHash};
use confman_core::wire::Slug;
use confman_service::features::{Caller, Credentials, Ended, Proof};
use confman_service::oidc::{self, TokenError};
use confman_service::replica::{Freshness, ReadError};
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use crate::http::HttpState;
use crate::http::response::problem::{Problem, no_leader};

pub(crate) const X_API_KEY: HeaderName = HeaderName::from_static("x-api-key");

limits! {
    /// How long a node that does not know a key waits for what other nodes have committed.
    NEW_KEY_WAIT: Duration = Duration::from_secs(1);
    /// How many requests with unknown keys may wait at a time. Reads with valid keys need the same quorum.
    pub(crate) NEW_KEY_WAITS_MAX: usize = 16;
}
/// What the secrets of keys in the cluster begin with, so that secret scanners can find leaked ones.
pub(crate) const SECRET_PREFIX: &str = "cfm_";

/// The keys in the configuration file of this node. Each request reads them and only a reload writes them, so they have
/// a lock.
pub struct KeyRing {
    with_roles: RwLock<KnownKeys>,
    for_backups: RwLock<KnownKeys>,
}

/// Each key, with whom it stands for.
type KnownKeys = Vec<(ApiKey, Arc<Caller>)>;

impl KeyRing {
    pub fn new(keys: Vec<ApiKey>) -> KeyRing {
        let ring = KeyRing { with_roles: RwLock::default(), for_backups: RwLock::default() };
        ring.replace(keys);
        ring
    }

    /// From now on these keys with roles are known, and no others.
    pub fn replace(&self, keys: Vec<ApiKey>) {
        let with_caller = |key: ApiKey| {
            let caller = Arc::new(caller_of_file(&key));
            (key, caller)
        };
        *self.with_roles.write().expect("no holder of this lock can panic") =
            keys.into_iter().map(with_caller).collect();
    }

    /// The same for the keys for backups.
    pub(crate) fn replace_for_backups(&self, keys: Vec<ApiKey>) {
        let with_caller = |key: ApiKey| {
            let proof = Proof::KeyInFile { name: key.name.clone(), sha256: key.sha256 };
            let caller = Arc::new(Caller::new(&key.principal, Arc::new(Grants::none()), proof));
            (key, caller)
        };
        *self.for_backups.write().expect("no holder of this lock can panic") =
            keys.into_iter().map(with_caller).collect();
    }

    /// A digest of the whole set, in no order: equal sets have equal digests.
    pub fn digest(&self) -> u64 {
        let mut each: Vec<[u8; 32]> = Vec::new();
        for (key, caller) in self.current() {
            let mut hash = Sha256::new();
            if caller.rights.is_empty() {
                hash.update("backups");
            }
            hash.update(key.sha256);
            hash.update([key.role as u8]);
            hash.update(key.principal.as_bytes());
            key.secrets.iter().for_each(|right| hash.update(format!("\n{right}")));
            each.push(hash.finalize().into());
        }
        each.sort();
        let all = Sha256::digest(each.concat());
        u64::from_be_bytes(all[..8].try_into().expect("a SHA-256 digest has 32 bytes"))
    }

    /// Compares with all keys, in a time that tells nothing of which or how near.
    fn find(&self, sha256: &SecretHash) -> Option<Arc<Caller>> {
        let mut found = None;
        for list in [&self.with_roles, &self.for_backups] {
            for (key, caller) in list.read().expect("no holder of this lock can panic").iter() {
                if bool::from(key.sha256.ct_eq(sha256)) {
                    found = Some(caller.clone());
                }
            }
        }
        found
    }

    /// The key that a client certificate stands for. It is used where a request has no credentials.
    pub(super) fn of_certificate(&self, names: &CertificateNames) -> Option<Arc<Caller>> {
        names.0.iter().find_map(|name| self.find(&certificate_digest(name)))
    }

    pub(crate) fn has_principal(&self, principal: &str) -> bool {
        self.current().iter().any(|(key, _)| key.principal == principal)
    }

    /// Whether a request has credentials, and all are of these keys.
    pub(crate) fn knows(&self, headers: &HeaderMap) -> bool {
        let is_known = |secret: Option<&[u8]>| secret.is_some_and(|secret| self.find(&hash_of(secret)).is_some());
        has_credentials(headers) && credentials(headers).all(is_known)
    }

    /// All keys, each with whom it stands for.
    pub(crate) fn current(&self) -> Vec<(ApiKey, Arc<Caller>)> {
        let lists = [&self.with_roles, &self.for_backups];
        lists.iter().flat_map(|list| list.read().expect("no holder of this lock can panic").to_vec()).collect()
    }
}

fn caller_of_file(ApiKey { name, principal, role, sha256, secrets }: &ApiKey) -> Caller {
    let role = match role {
        config::Role::Reader => Role::Reader,
        config::Role::Admin => Role::Admin,
    };
    let proof = Proof::KeyInFile { name: name.clone(), sha256: *sha256 };
    let rights = Grants::try_from(Vec::from_iter(secrets.iter().cloned().chain([Grant { prefix: None, role }])));
    Caller::new(principal, Arc::new(rights.unwrap_or_else(|_| Grants::everywhere(role))), proof)
}

fn caller_of_cluster(key: &ApiKeyState, sha256: &SecretHash) -> Caller {
    let proof = Proof::KeyInCluster { name: key.name.clone(), sha256: *sha256 };
    Caller::new(&key.principal, Arc::new(key.grants.clone()), proof)
}

/// The checks of a [`Caller`] that fail with the problem for its client.
pub(crate) trait Authorize {
    /// Fails if the key does not have the role on the prefix. `None` is everything.
    fn require(&self, role: Role, prefix: Option<&Namespace>) -> Result<(), Problem>;

    /// Fails if the key has the role on no prefix.
    fn require_somewhere(&self, role: Role) -> Result<(), Problem>;

    /// Refuses a request, whether or not what it names exists.
    fn forbidden(&self, missing: &Missing) -> Problem;
}

impl Authorize for Caller {
    fn require(&self, role: Role, prefix: Option<&Namespace>) -> Result<(), Problem> {
        self.grants.require(role, prefix).map_err(|missing| self.forbidden(&missing))
    }

    fn require_somewhere(&self, role: Role) -> Result<(), Problem> {
        let refuse = || Problem::new(Slug::Forbidden, self.lacks(role, role.as_str()));
        if self.grants.allow_somewhere(role) { Ok(()) } else { Err(refuse()) }
    }

    fn forbidden(&self, Missing(grant): &Missing) -> Problem {
        Problem::new(Slug::Forbidden, self.lacks(grant.role, &grant.to_string()))
    }
}

impl HttpState {
    /// The key that the request's credentials are of. All of them must be of the same key.
    pub(crate) async fn authenticate(&self, headers: &HeaderMap) -> Result<Arc<Caller>, Problem> {
        let mut found: Option<Arc<Caller>> = None;
        for credential in credentials(headers) {
            let secret = credential.ok_or_else(unknown_key)?;
            let key = self.find_secret(secret).await?.ok_or_else(unknown_key)?;
            if found.is_some_and(|before| before != key) {
                return Err(unknown_key());
            }
            found = Some(key);
        }
        found.ok_or_else(missing_key)
    }

    async fn find_secret(&self, secret: &[u8]) -> Result<Option<Arc<Caller>>, Problem> {
        let sha256 = hash_of(secret);
        if secret.starts_with(SECRET_PREFIX.as_bytes()) {
            return self.find_cluster_key(&sha256).await;
        }
        let found = self.find_key(&sha256);
        match std::str::from_utf8(secret) {
            Ok(token) if found.is_none() && oidc::is_token(secret) => {
                let provider = oidc::provider_of(token, &Vec::from_iter(self.issuers())).map_err(refused_token)?;
                let session = Box::pin(provider.session(token, sha256)).await.map_err(refused_token)?;
                Ok(Some(self.caller_of_token(session)))
            }
            _ => Ok(found),
        }
    }

    /// Finds a key that may be one of the cluster. Fails if this node does not know it and cannot ask the others.
    pub(crate) async fn find_cluster_key(&self, sha256: &SecretHash) -> Result<Option<Arc<Caller>>, Problem> {
        if let Some(found) = self.find_key(sha256) {
            return Ok(Some(found));
        }
        match self.learn_new_access().await {
            Ok(()) => Ok(self.find_key(sha256)),
            Err(ReadError::NoLeader) => {
                Err(no_leader("this node does not know the API key, or the key has expired by its clock"))
            }
            Err(_) => Err(cannot_ask("the API key")),
        }
    }

    /// Catches up before a refusal, because another node may have created a key or a grant a moment ago.
    pub(super) async fn learn_new_access(&self) -> Result<(), ReadError> {
        let _place = self.0.new_key_waits.try_acquire().map_err(|_| ReadError::Overloaded)?;
        let freshness = Freshness { linearizable: true, timeout: Some(NEW_KEY_WAIT.get()), ..Freshness::default() };
        Box::pin(self.main().fresh(&freshness)).await
    }

    /// The key with this digest.
    pub(crate) fn find_key(&self, sha256: &SecretHash) -> Option<Arc<Caller>> {
        let in_cluster = || self.api().api_key(sha256).map(|key| Arc::new(caller_of_cluster(&key, sha256)));
        self.keys().find(sha256).or_else(in_cluster)
    }
}

impl Credentials for HttpState {
    fn confirm(&self, caller: &Caller) -> Result<(), Ended> {
        if caller.until.is_some_and(|until| self.host().clock.wall() > until) {
            return Err(Ended::Certificate);
        }
        let is_valid = match &caller.proof {
            Proof::KeyInFile { sha256, .. } => self.keys().find(sha256).is_some_and(|now| {
                (&now.principal, &now.rights, &now.proof) == (&caller.principal, &caller.rights, &caller.proof)
            }),
            // Only group 0 has the keys, whichever replica serves the request.
            Proof::KeyInCluster { name, sha256 } => self.main().api_key(sha256).is_some_and(|now| {
                (&now.principal, &now.grants, &now.name) == (&caller.principal, &*caller.rights, name)
            }),
            Proof::Token(session) => self.issuers().any(|provider| provider.is_valid(session)),
        };
        match &caller.proof {
            Proof::Token(session) if is_valid && session.person().follows_cluster() => {
                match self.main().rights_of(session).all {
                    now if now == caller.rights => Ok(()),
                    now if now.is_empty() => Err(Ended::AllGrants),
                    _ => Err(Ended::Grants),
                }
            }
            _ if is_valid => Ok(()),
            Proof::Token(_) => Err(Ended::Token),
            _ => Err(Ended::Key),
        }
    }
}

impl From<Ended> for Problem {
    fn from(ended: Ended) -> Problem {
        match ended {
            Ended::Key => unknown_key(),
            Ended::Token => challenged("the token has expired, or its grants have changed: get a new one"),
            Ended::Grants => {
                let detail =
                    "this request had no effect, because the grants of its token have just changed: send it again";
                Problem::new(Slug::Overloaded, detail).retry_later()
            }
            Ended::AllGrants => {
                Problem::new(Slug::Forbidden, "the last grant of this token was deleted, or has expired")
            }
            Ended::Certificate => challenged("the client certificate has expired: connect again with a new one"),
        }
    }
}

/// The hash by which a key is known.
pub(crate) fn hash_of(secret: &[u8]) -> SecretHash {
    sha256(&[secret])
}

/// Whether a request shows any credential.
pub(crate) fn has_credentials(headers: &HeaderMap) -> bool {
    credentials(headers).next().is_some()
}

/// Every credential of a request; `None` for one that is in no form of ours.
fn credentials(headers: &HeaderMap) -> impl Iterator<Item = Option<&[u8]>> {
    let api_keys = headers.get_all(X_API_KEY).iter().map(|value| Some(value.as_bytes()));
    api_keys.chain(headers.get_all(header::AUTHORIZATION).iter().map(bearer))
}

/// RFC 6750, section 2.1; the scheme in any case (RFC 9110, section 11.1).
fn bearer(value: &HeaderValue) -> Option<&[u8]> {
    let (scheme, secret) = value.as_bytes().split_at_checked(b"bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"bearer ").then(|| secret.trim_ascii())
}

fn missing_key() -> Problem {
    let challenge = HeaderValue::from_static("Bearer realm=\"confman\"");
    let mut problem = Problem::new(Slug::Unauthorized, "missing API key");
    problem.lacks_credential = true;
    problem
        .rest_advice(": send it as 'X-API-Key: ...' or 'Authorization: Bearer ...'")
        .header(header::WWW_AUTHENTICATE, challenge)
}

fn unknown_key() -> Problem {
    challenged("invalid API key: it is unknown, was revoked, or has expired")
        .rest_advice(". Send a valid one as 'X-API-Key: ...' or 'Authorization: Bearer ...', not both")
}

fn refused_token(error: TokenError) -> Problem {
    match error {
        TokenError::Invalid(why) => challenged(&format!("invalid token: {why}")),
        TokenError::NoGrants(_) => Problem::new(Slug::Forbidden, format!("the token is valid, but {error}")),
        TokenError::NoKeys => {
            let detail =
                format!("this node cannot verify the token now, because {error}: try again later, or use an API key");
            Problem::new(Slug::Overloaded, detail).retry_later()
        }
    }
}

pub(super) fn cannot_ask(unknown: &str) -> Problem {
    let detail = format!("this node does not know {unknown}, and cannot ask the other nodes now");
    Problem::new(Slug::Overloaded, detail)
        .rest_advice(": try again after the time in Retry-After, or use another node")
        .retry_later()
}

/// Refuses a credential that was given and is not good.
pub(crate) fn challenged(detail: &str) -> Problem {
    let challenge = HeaderValue::from_static("Bearer realm=\"confman\", error=\"invalid_token\"");
    Problem::new(Slug::Unauthorized, detail).header(header::WWW_AUTHENTICATE, challenge)
}

#[cfg(test)]
mod tests {
    use confman_core::config::Role;

    use super::*;
    use crate::http::tests::Rest;

    fn key(name: &str, secret: &str, role: Role) -> ApiKey {
        let sha256 = Sha256::digest(secret).into();
        ApiKey { secrets: Vec::new(), name: name.to_owned(), principal: format!("{name}@local"), role, sha256 }
    }

    fn name_of(caller: &Caller) -> String {
        match &caller.proof {
            Proof::KeyInFile { name, .. } => name.clone(),
            other => panic!("not a key of a file: {other:?}"),
        }
    }

    fn who(rest: &Rest, headers: &[(HeaderName, &str)]) -> Option<String> {
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            map.append(name, value.parse().expect("a header value"));
        }
        rest.world.run(rest.state.authenticate(&map)).ok().map(|caller| name_of(&caller))
    }

    #[test]
    fn one_key_in_either_form() {
        let rest = Rest::node(1);
        rest.state.reload_keys(vec![key("a", "secret-a", Role::Admin), key("b", "secret-b", Role::Reader)]);
        let auth = header::AUTHORIZATION;
        for (headers, want) in [
            (vec![(X_API_KEY, "secret-a")], Some("a")),
            (vec![(X_API_KEY, "secret-b")], Some("b")),
            (vec![(auth.clone(), "Bearer secret-b")], Some("b")),
            (vec![(auth.clone(), "bEARER  secret-b")], Some("b")),
            (vec![(auth.clone(), "Bearer secret-a"), (X_API_KEY, "secret-a")], Some("a")),
            (vec![(auth.clone(), "Bearer secret-a"), (X_API_KEY, "secret-b")], None),
            (vec![(X_API_KEY, "secret-a"), (X_API_KEY, "wrong")], None),
            (vec![(auth.clone(), "Basic c2VjcmV0LWE=")], None),
            (vec![(auth.clone(), "secret-a")], None),
            (vec![(auth, "Bearer")], None),
            (vec![(X_API_KEY, "")], None),
            (vec![(X_API_KEY, "secret-A")], None),
            (vec![], None),
        ] {
            assert_eq!(who(&rest, &headers).as_deref(), want, "{headers:?}");
        }
        rest.state.reload_keys(vec![key("c", "secret-c", Role::Reader)]);
        assert_eq!(who(&rest, &[(X_API_KEY, "secret-a")]), None);
        assert_eq!(who(&rest, &[(X_API_KEY, "secret-c")]).as_deref(), Some("c"));
    }

    #[test]
    fn a_certificate_is_known_by_its_name_and_a_key_cannot_pretend_to_be_one() {
        let certificate = ApiKey { sha256: certificate_digest("ci"), ..key("ci", "", Role::Reader) };
        let ring = KeyRing::new(vec![key("a", "secret-a", Role::Admin), certificate]);
        let of = |names: &[&str]| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            ring.of_certificate(&CertificateNames(names.into())).map(|caller| name_of(&caller))
        };
        assert_eq!(of(&["10.0.0.1", "ci"]).as_deref(), Some("ci"));
        assert_eq!((of(&["CI", "secret-a", "a"]), of(&[])), (None, None));
        let rest = Rest::node(1);
        rest.state.reload_keys(vec![ApiKey { sha256: certificate_digest("ci"), ..key("ci", "", Role::Reader) }]);
        assert_eq!(who(&rest, &[(X_API_KEY, "ci")]), None);
        assert!(HeaderValue::from_bytes(b"client certificate\nci").is_err(), "the digest has no key");
    }

    #[test]
    fn equal_sets_have_equal_digests() {
        let (a, b) = (key("a", "secret-a", Role::Admin), key("b", "secret-b", Role::Reader));
        let demoted = ApiKey { role: Role::Reader, ..a.clone() };
        let ab = KeyRing::new(vec![a.clone(), b.clone()]).digest();
        assert_eq!(ab, KeyRing::new(vec![b.clone(), a]).digest());
        assert_ne!(ab, KeyRing::new(vec![demoted, b]).digest());
    }
}
