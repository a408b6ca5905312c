//! The identity providers. Each signs tokens with Ed25519, changes its key every few seconds, and withdraws the older
//! ones. During the faults, it is unreachable for each node for some seconds at a time.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman_core::config::{ClaimGrant, OidcConfig};
use confman_core::host::{BoxFuture, Connection, SendError, Transport};
use confman_core::model::{Grant, Namespace, Role};
use rand::RngExt;
use serde_json::{Value, json};

use crate::runtime::{elapsed, sleep};
use crate::schedule::{Share, Workload};
use crate::seed::stream;
use crate::tokens::{self, GRANT_CLAIM, LOGIN, PODS, PROVIDERS, Provider, published_keys};
use crate::world::Incarnation;

/// A node can or cannot reach the provider for whole periods of this length.
const OUTAGE_PERIOD: Duration = Duration::from_secs(3);

/// Something that changes which keys a node has.
#[derive(Clone, Debug)]
pub struct Fetch {
    pub node: u64,
    pub provider: &'static Provider,
    pub at: Duration,
    /// `None` for the start of a process, which has at most the keys that it has saved.
    pub keys: Option<RangeInclusive<u64>>,
}

/// See the module. Cheap to clone.
#[derive(Clone, Default)]
pub struct Issuer(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    fetches: Vec<Fetch>,
    /// The nodes whose last attempt has not got the keys of a provider.
    failed: BTreeSet<(u64, &'static Provider)>,
    /// The nodes with an earlier attempt that has not got them.
    unlucky: BTreeSet<u64>,
}

/// The connections of a process.
#[derive(Clone)]
struct Line {
    issuer: Issuer,
    process: Arc<Incarnation>,
    seed: u64,
    disturbed_until: Duration,
}

/// A connection to one provider.
struct Link {
    line: Line,
    provider: &'static Provider,
}

/// The section `[auth.oidc]` of the nodes, with the grants that a workload uses.
pub fn config(workload: &Workload) -> Option<OidcConfig> {
    let mut grants = Vec::new();
    for rule in LOGIN.rules {
        let (claim, value) = rule.condition.expect("a grant for a fixed namespace has a condition");
        if claim != "groups" && !workload.uses(Share::Claims) {
            continue;
        }
        for (role, namespace) in rule.grants() {
            let roles = [Role::Reader, Role::Writer, Role::Publisher, Role::Admin, Role::Secrets];
            let role = roles.into_iter().find(|it| it.as_str() == role).expect("it is the name of a role");
            let grant = Grant { prefix: Namespace::parse(namespace).ok(), role };
            grants.push(ClaimGrant { claim: claim.to_owned(), value: value.to_owned(), grant });
        }
    }
    workload.uses(Share::Token).then(|| OidcConfig {
        issuer: LOGIN.url.to_owned(),
        audience: LOGIN.audience.to_owned(),
        authority: None,
        principal_claim: LOGIN.principal_claim.to_owned(),
        grants,
    })
}

/// The section `[[auth.issuers]]` of a file, if a workload uses it.
pub fn section(workload: &Workload) -> String {
    if !workload.uses(Share::OtherIssuer) && !workload.mix.contains_key("setGrant") {
        return String::new();
    }
    let Provider { name, url, audience, principal_claim, rules, .. } = PODS;
    let mut text = format!(
        "[[auth.issuers]]\nname = {name:?}\nissuer = {url:?}\naudience = {audience:?}\n\
         principalClaim = {principal_claim:?}\nkeysUrl = \"{url}/keys\"\ngrantClaims = [{GRANT_CLAIM:?}]\n"
    );
    for rule in rules {
        text += &format!("[[auth.issuers.grants]]\nrole = {:?}\n", rule.role);
        text.extend(rule.condition.map(|(claim, value)| format!("claim = {claim:?}\nvalue = {value:?}\n")));
        text.extend((!rule.namespace.is_empty()).then(|| format!("namespace = {:?}\n", rule.namespace)));
        text.extend(rule.secrets.map(|namespace| format!("secrets = [{namespace:?}]\n")));
    }
    text
}

impl Inner {
    fn begin_attempt(&mut self, node: u64, provider: &'static Provider) {
        if !self.failed.insert((node, provider)) {
            self.unlucky.insert(node);
        }
    }
}

impl Issuer {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// For a process that starts.
    pub fn line(&self, process: &Arc<Incarnation>, seed: u64, disturbed_until: Duration) -> Arc<dyn Transport> {
        let starts = PROVIDERS.map(|provider| Fetch { node: process.node, provider, at: elapsed(), keys: None });
        self.lock().fetches.extend(starts);
        Arc::new(Line { issuer: self.clone(), process: process.clone(), seed, disturbed_until })
    }

    /// In the order of their times.
    pub fn fetches(&self) -> Vec<Fetch> {
        self.lock().fetches.clone()
    }

    pub fn has_ever_failed(&self, node: u64) -> bool {
        !self.failed_providers(node).is_empty() || self.lock().unlucky.contains(&node)
    }

    /// The providers whose keys a node has not got with its last attempt.
    pub fn failed_providers(&self, node: u64) -> Vec<&'static Provider> {
        self.lock().failed.iter().filter(|(own, _)| *own == node).map(|(_, provider)| *provider).collect()
    }
}

impl Transport for Line {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let provider = PROVIDERS.into_iter().find(|provider| base.starts_with(provider.url));
        Box::pin(async move {
            let provider = provider.ok_or("the host is unknown")?;
            self.issuer.lock().begin_attempt(self.process.node, provider);
            // The providers fail at different times.
            let period = elapsed().as_secs() / OUTAGE_PERIOD.as_secs() + provider.key_offset;
            let fate = stream(self.seed, &format!("issuer/{}/{period}", self.process.node)).random_range(0..12);
            sleep(Duration::from_millis(2)).await;
            match fate {
                _ if elapsed() > self.disturbed_until => {}
                0 | 1 => return Err("the connection was refused".to_owned()),
                2 => std::future::pending().await,
                _ => {}
            }
            Ok(Box::new(Link { line: self.clone(), provider }) as Box<dyn Connection>)
        })
    }
}

impl Connection for Link {
    fn is_open(&self) -> bool {
        true
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let Line { issuer, process, .. } = &self.line;
        let provider = self.provider;
        let body = match request.uri().path() {
            // The other provider has no discovery.
            "/.well-known/openid-configuration" => {
                json!({ "issuer": LOGIN.url, "jwks_uri": format!("{}/keys", LOGIN.url) })
            }
            _ => {
                let keys = published_keys(elapsed());
                process.event("issuer", format_args!("keys {keys:?} of {}", provider.name));
                let mut inner = issuer.lock();
                inner.failed.remove(&(process.node, provider));
                inner.fetches.push(Fetch { node: process.node, provider, at: elapsed(), keys: Some(keys.clone()) });
                json!({ "keys": Value::from_iter(keys.map(|number| public_key(provider, number))) })
            }
        };
        Box::pin(std::future::ready(Ok(Response::new(body.to_string().into()))))
    }
}

/// As a JSON Web Key (RFC 8037).
fn public_key(provider: &Provider, number: u64) -> Value {
    let point = tokens::public_key(number + provider.key_offset);
    json!({ "kty": "OKP", "crv": "Ed25519", "use": "sig", "kid": number.to_string(), "x": point })
}
