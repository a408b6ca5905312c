//! The keys that the identity provider signs tokens with (OpenID Connect Discovery 1.0, section 4; RFC 7517).

use std::collections::VecDeque;
use std::sync::{Arc, RwLock};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{AlarmName, HttpUrl, Monotonic, sha256};
use confman_core::config::{IssuerConfig, is_safe_url};
use confman_core::host::{Host, Transport};
use confman_core::metrics::{LocalAlarm, Metrics};
use http::{Request, StatusCode, header};
use jsonwebtoken::jwk::{Jwk, KeyOperations, PublicKeyUse};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, MutexGuard, Semaphore};

use super::token::{self, Header};
use super::{TokenError, key_file};

/// How often the keys are fetched, because the provider may withdraw one.
const REFRESH_AFTER: Duration = Duration::from_secs(600);
/// The time between two attempts. A client that invents keys must not make the node ask the provider all the time.
const RETRY_AFTER: Duration = Duration::from_secs(10);
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const DISK_TIMEOUT: Duration = Duration::from_secs(30);
/// How many requests may wait for an unknown key. While the provider is slow, anybody can send such requests.
const WAITING_MAX: usize = 16;
/// How often a node that lacks keys asks again by itself, so that its warning ends without a token.
const RECHECK_AFTER: Duration = Duration::from_secs(60);
const UNPUBLISHED_MAX: usize = 64;

/// Kubernetes refuses to send its keys as `application/json`.
const ACCEPT: &str = "application/json, application/jwk-set+json";

/// The keys, as far as this node knows them.
pub(super) struct SigningKeys(Arc<Inner>);

/// A cache of what the issuer has published. Each request with a token reads it, so it has locks.
struct Inner {
    host: Host,
    transport: Arc<dyn Transport>,
    issuer: IssuerConfig,
    /// `None` if they were never fetched.
    known: RwLock<Option<Arc<[SigningKey]>>>,
    token_endpoint: RwLock<Option<String>>,
    /// One task at a time makes an attempt to fetch them.
    attempts: Mutex<Attempts>,
    waiting: Semaphore,
    /// Why the keys cannot be fetched, from when none are known or a token needs another one, until an attempt succeeds.
    lack: Arc<RwLock<Option<String>>>,
}

#[derive(Default)]
struct Attempts {
    /// When the last one began.
    tried_at: Option<Monotonic>,
    /// When the last successful one began.
    fetched_at: Option<Monotonic>,
    /// Why the last one has failed.
    failure: Option<String>,
    /// Hashes of the latest key ids that the provider did not have, although it was asked after a token had named them.
    unpublished: VecDeque<[u8; 32]>,
}

struct SigningKey {
    id: Option<String>,
    /// The only algorithm that it may be used with, if it names one.
    algorithm: Option<Algorithm>,
    key: DecodingKey,
}

/// The part that matters of what a provider says about itself.
#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    jwks_uri: String,
    token_endpoint: Option<String>,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<serde_json::Value>,
}

impl SigningKeys {
    pub fn new(host: &Host, transport: Arc<dyn Transport>, issuer: &IssuerConfig) -> SigningKeys {
        let keys = Arc::new(Inner {
            host: host.clone(),
            transport,
            issuer: issuer.clone(),
            known: RwLock::default(),
            token_endpoint: RwLock::default(),
            attempts: Mutex::default(),
            waiting: Semaphore::new(WAITING_MAX),
            lack: Arc::default(),
        });
        let host = host.clone();
        let inner = Arc::downgrade(&keys);
        host.clone().spawn("oidc-keys", async move {
            let mut refresh_at = host.clock.now();
            while let Some(keys) = inner.upgrade().map(SigningKeys) {
                if host.clock.now() >= refresh_at || keys.is_lacking() {
                    drop(keys.fetch_again().await);
                    refresh_at = host.clock.now().after(REFRESH_AFTER);
                }
                drop(keys);
                host.sleep(RECHECK_AFTER).await;
            }
        });
        SigningKeys(keys)
    }

    /// The known keys that may have signed a token with this header.
    pub fn matching(&self, header: &Header) -> Vec<DecodingKey> {
        self.known().map(|keys| matching(&keys, header)).unwrap_or_default()
    }

    /// Asks the provider, because no known key has signed a token. Fails if the key may be newer than the known ones.
    pub async fn look_for(&self, header: &Header) -> Result<(), TokenError> {
        let is_known =
            || header.kid.is_some() && self.known().iter().flat_map(|keys| keys.iter()).any(|key| key.id == header.kid);
        if is_known() || header.alg.family() == AlgorithmFamily::Hmac {
            return Ok(());
        }
        let asked_at = self.0.host.clock.now();
        let id = header.kid.as_ref().map(|id| sha256(&[id.as_bytes()]));
        let _place = self.0.waiting.try_acquire().map_err(|_| TokenError::NoKeys)?;
        let mut attempts = self.fetch_again().await;
        // The check of the signature decides for a token that names no key.
        let may_fit = header.kid.is_none() && !self.matching(header).is_empty();
        if is_known() || may_fit || id.is_some_and(|id| attempts.unpublished.contains(&id)) {
            return Ok(());
        }
        if attempts.fetched_at.is_none_or(|at| at < asked_at) {
            self.set_lack(attempts.failure.clone());
            return Err(TokenError::NoKeys);
        }
        attempts.unpublished.truncate(UNPUBLISHED_MAX - 1);
        id.into_iter().for_each(|id| attempts.unpublished.push_front(id));
        Ok(())
    }

    /// Reports a node that refuses tokens because it cannot fetch their keys.
    pub fn register(&self, metrics: &Metrics) {
        let lack = self.0.lack.clone();
        metrics.register_check(move || {
            let why = lack.read().expect("no holder of this lock can panic").clone()?;
            let detail = format!(
                "cannot fetch the keys of an identity provider, and refuses the tokens that need them: {why}. Check \
                 the provider, and the resolver, the authority and the token file of this node"
            );
            Some(LocalAlarm::new(AlarmName::IssuerKeysMissing, detail))
        });
    }

    fn is_lacking(&self) -> bool {
        self.0.lack.read().expect("no holder of this lock can panic").is_some()
    }

    fn set_lack(&self, why: Option<String>) {
        *self.0.lack.write().expect("no holder of this lock can panic") = why;
    }

    pub fn token_endpoint(&self) -> Option<String> {
        self.0.token_endpoint.read().expect("no holder of this lock can panic").clone()
    }

    fn known(&self) -> Option<Arc<[SigningKey]>> {
        self.0.known.read().expect("no holder of this lock can panic").clone()
    }

    /// Fetches the keys, unless somebody tried a moment ago. After a failure, the known ones stay.
    async fn fetch_again(&self) -> MutexGuard<'_, Attempts> {
        let Inner { host, issuer, attempts, .. } = &*self.0;
        let mut attempts = attempts.lock().await;
        // A disk that hangs must not keep a withdrawn key in use.
        let disk_deadline = || host.clock.now().after(DISK_TIMEOUT);
        if attempts.tried_at.is_none()
            && let Some(Some(saved)) = host.until(disk_deadline(), key_file::read(&*host.files, issuer)).await
        {
            self.learn(&saved);
        }
        let now = host.clock.now();
        if attempts.tried_at.is_some_and(|at| now.since(at) < RETRY_AFTER) {
            return attempts;
        }
        attempts.tried_at = Some(now);
        let fetched = self.fetch().await;
        attempts.failure = fetched.as_ref().err().cloned();
        if self.known().is_none() || self.is_lacking() {
            self.set_lack(attempts.failure.clone());
        }
        match fetched {
            Ok(keys) => {
                tracing::debug!(keys = keys.len(), "fetched the keys of the identity provider");
                self.learn(&keys);
                attempts.fetched_at = Some(now);
                let saved = host.until(disk_deadline(), key_file::write(&*host.files, issuer, keys)).await;
                if let Err(error) = saved.unwrap_or(Err(std::io::ErrorKind::TimedOut.into())) {
                    tracing::warn!(issuer = issuer.name, %error, "cannot save the keys of the identity provider");
                }
            }
            Err(error) => {
                tracing::warn!(issuer = issuer.name, %error, "cannot fetch the keys of the identity provider")
            }
        }
        attempts
    }

    fn learn(&self, keys: &[serde_json::Value]) {
        let keys = keys.iter().cloned().filter_map(SigningKey::read).collect();
        *self.0.known.write().expect("no holder of this lock can panic") = Some(keys);
    }

    /// Asks the provider for the URL of its keys.
    async fn discover(&self) -> Result<String, String> {
        let issuer = &self.0.issuer.oidc.issuer;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let Discovery { issuer: named, jwks_uri, token_endpoint } = self.get(&url).await?;
        if named != *issuer {
            return Err(format!("{url} says that its issuer is {named}, and the configuration has {issuer}"));
        }
        if !is_safe_url(&jwks_uri) || (issuer.starts_with("https:") && !jwks_uri.starts_with("https:")) {
            return Err(format!("{url} says that its keys are at {jwks_uri}, which is not HTTPS"));
        }
        *self.0.token_endpoint.write().expect("no holder of this lock can panic") = token_endpoint;
        Ok(jwks_uri)
    }

    async fn fetch(&self) -> Result<Vec<serde_json::Value>, String> {
        let jwks_uri = match &self.0.issuer.keys_url {
            Some(url) => url.clone(),
            None => self.discover().await?,
        };
        let KeySet { mut keys } = self.get(&jwks_uri).await?;
        keys.retain(|key| SigningKey::read(key.clone()).is_some());
        if keys.is_empty() { Err(format!("{jwks_uri} has no key that can be used")) } else { Ok(keys) }
    }

    async fn get<T: DeserializeOwned>(&self, url: &str) -> Result<T, String> {
        let parsed = HttpUrl::parse(url).ok_or_else(|| format!("{url}: invalid URL"))?;
        let request = Request::get(parsed.path_and_query()).header(header::ACCEPT, ACCEPT).body(Bytes::new());
        let request = request.map_err(|error| format!("{url}: {error}"))?;
        let exchange = async {
            let mut connection = self.0.transport.connect(&parsed.base()).await?;
            connection.send(request).await.map_err(|error| error.to_string())
        };
        let deadline = self.0.host.clock.now().after(FETCH_TIMEOUT);
        let response = self.0.host.until(deadline, exchange).await;
        let response = response.unwrap_or_else(|| Err("no response in time".to_owned()));
        let response = response.map_err(|error| format!("{url}: {error}"))?;
        if response.status() != StatusCode::OK {
            return Err(format!("{url}: the response is {}", response.status()));
        }
        serde_json::from_slice(response.body()).map_err(|error| format!("{url}: {error}"))
    }
}

fn matching(keys: &[SigningKey], header: &Header) -> Vec<DecodingKey> {
    let may_fit = |key: &&SigningKey| {
        // The id is optional on both sides (RFC 7515, section 4.1.4; RFC 7517, section 4.5).
        (header.kid.is_none() || key.id.is_none() || key.id == header.kid)
            && key.key.family() == header.alg.family()
            && key.algorithm.is_none_or(|algorithm| algorithm == header.alg)
    };
    keys.iter().filter(may_fit).map(|key| key.key.clone()).collect()
}

impl SigningKey {
    /// `None` for a key that is not for signatures, or of an unknown or symmetric kind.
    fn read(value: serde_json::Value) -> Option<SigningKey> {
        let algorithm = match value["alg"].as_str() {
            Some(name) => Some(token::algorithm(name)?),
            None => None,
        };
        let jwk: Jwk = serde_json::from_value(value).ok()?;
        let key = DecodingKey::from_jwk(&jwk).ok().filter(|key| key.family() != AlgorithmFamily::Hmac)?;
        let is_for_signatures = jwk.common.public_key_use.is_none_or(|purpose| purpose == PublicKeyUse::Signature);
        // RFC 7517, section 4.3.
        let may_verify = jwk.common.key_operations.is_none_or(|all| all.contains(&KeyOperations::Verify));
        (is_for_signatures && may_verify).then_some(SigningKey { id: jwk.common.key_id, algorithm, key })
    }
}
