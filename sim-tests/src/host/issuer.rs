//! An identity provider. It signs tokens with Ed25519, changes its key every few seconds, and withdraws the older ones.
//! During the faults, it is unreachable for each node for some seconds at a time.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman::config::{ClaimGrant, OidcConfig};
use confman::host::{BoxFuture, Connection, SendError, Transport};
use confman::model::{Grant, Namespace, Role};
use rand::RngExt;
use serde_json::{Value, json};

use crate::runtime::{elapsed, sleep};
use crate::seed::stream;
use crate::tokens::{self, AUDIENCE, GROUPS, URL, published_keys};
use crate::world::Incarnation;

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
    let point = tokens::public_key(number);
    json!({ "kty": "OKP", "crv": "Ed25519", "use": "sig", "kid": number.to_string(), "x": point })
}
