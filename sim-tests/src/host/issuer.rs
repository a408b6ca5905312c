//! An identity provider. It signs tokens with Ed25519, changes its key every few seconds, and withdraws the older ones.
//! During the faults, it is unreachable for each node for some seconds at a time.

mod ed25519;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request, Response};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::Bytes;
use confman::config::{ClaimGrant, OidcConfig};
use confman::host::{BoxFuture, Connection, SendError, Transport};
use confman::model::{Grant, Namespace, Role};
pub use ed25519::sign;
use rand::RngExt;
use serde_json::{Value, json};

use crate::runtime::{elapsed, sleep};
use crate::seed::stream;
use crate::world::Incarnation;

pub const URL: &str = "https://login.test";
pub const AUDIENCE: &str = "confman";
/// The values of the claim `groups`, each with a role and its namespace. The empty name is everything.
pub const GROUPS: [(&str, &str, &str); 7] = [
    ("readers", "reader", ""),
    ("a-writers", "writer", "a"),
    ("x-admins", "admin", "a/x"),
    ("publishers", "publisher", ""),
    ("a-secrets", "reader", "a"),
    ("a-secrets", "secrets", "a"),
    ("operators", "admin", ""),
];
/// How long a key signs. It is also published for the same time before and after that.
const KEY_PERIOD: Duration = Duration::from_secs(5);
/// A node can or cannot reach the provider for whole periods of this length.
const OUTAGE_PERIOD: Duration = Duration::from_secs(3);

/// Something that changes which keys a node has.
#[derive(Clone, Debug)]
pub struct Fetch {
    pub node: u64,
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
    /// The nodes whose last attempt has not got the keys.
    failed: BTreeSet<u64>,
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

/// The section `[auth.oidc]` of the nodes.
pub fn config() -> OidcConfig {
    let grant = |(value, role, namespace): (&str, &str, &str)| {
        let roles = [Role::Reader, Role::Writer, Role::Publisher, Role::Admin, Role::Secrets];
        let role = roles.into_iter().find(|it| it.as_str() == role).expect("it is the name of a role");
        let grant = Grant { prefix: Namespace::parse(namespace).ok(), role };
        ClaimGrant { claim: "groups".to_owned(), value: value.to_owned(), grant }
    };
    OidcConfig {
        issuer: URL.to_owned(),
        audience: AUDIENCE.to_owned(),
        authority: None,
        principal_claim: "sub".to_owned(),
        grants: GROUPS.map(grant).into(),
    }
}

/// The number of the key that signs at a time of the run.
pub fn signing_key(at: Duration) -> u64 {
    at.as_secs() / KEY_PERIOD.as_secs()
}

/// The numbers of the keys that it publishes at a time of the run.
pub fn published_keys(at: Duration) -> RangeInclusive<u64> {
    signing_key(at).saturating_sub(1)..=signing_key(at) + 1
}

/// A token whose header names the first key, and that the second one has signed.
pub fn token(named: u64, signing: u64, claims: &Value) -> String {
    let header = json!({ "alg": "EdDSA", "kid": named.to_string() });
    let signed = [&header, claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", sign(signing, &signed))
}

impl Inner {
    fn begin_attempt(&mut self, node: u64) {
        if !self.failed.insert(node) {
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
        self.lock().fetches.push(Fetch { node: process.node, at: elapsed(), keys: None });
        Arc::new(Line { issuer: self.clone(), process: process.clone(), seed, disturbed_until })
    }

    /// In the order of their times.
    pub fn fetches(&self) -> Vec<Fetch> {
        self.lock().fetches.clone()
    }

    pub fn has_ever_failed(&self, node: u64) -> bool {
        self.has_failed(node) || self.lock().unlucky.contains(&node)
    }

    /// Whether the last attempt of a node has not got the keys.
    pub fn has_failed(&self, node: u64) -> bool {
        self.lock().failed.contains(&node)
    }
}

impl Transport for Line {
    fn connect(&self, _base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        Box::pin(async move {
            self.issuer.lock().begin_attempt(self.process.node);
            let period = elapsed().as_secs() / OUTAGE_PERIOD.as_secs();
            let fate = stream(self.seed, &format!("issuer/{}/{period}", self.process.node)).random_range(0..12);
            sleep(Duration::from_millis(2)).await;
            match fate {
                _ if elapsed() > self.disturbed_until => {}
                0 | 1 => return Err("the connection was refused".to_owned()),
                2 => std::future::pending().await,
                _ => {}
            }
            Ok(Box::new(self.clone()) as Box<dyn Connection>)
        })
    }
}

impl Connection for Line {
    fn is_open(&self) -> bool {
        true
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let body = match request.uri().path() {
            "/.well-known/openid-configuration" => json!({ "issuer": URL, "jwks_uri": format!("{URL}/keys") }),
            _ => {
                let keys = published_keys(elapsed());
                self.process.event("issuer", format_args!("keys {keys:?}"));
                self.issuer.lock().failed.remove(&self.process.node);
                self.issuer.lock().fetches.push(Fetch {
                    node: self.process.node,
                    at: elapsed(),
                    keys: Some(keys.clone()),
                });
                json!({ "keys": Value::from_iter(keys.map(public_key)) })
            }
        };
        Box::pin(std::future::ready(Ok(Response::new(body.to_string().into()))))
    }
}

/// As a JSON Web Key (RFC 8037).
fn public_key(number: u64) -> Value {
    let point = ed25519::public_key(number);
    json!({ "kty": "OKP", "crv": "Ed25519", "use": "sig", "kid": number.to_string(), "x": point })
}
