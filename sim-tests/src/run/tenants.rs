//! Tenants are clients whose API keys cover one namespace. Their keys are created continuously, and revoked or given
//! another secret, while nodes fail and leaders change.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{Method, Request, Response, StatusCode};
use bytes::Bytes;
use confman::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use super::{Course, Stopped};
use crate::clients::{Reply, call, changed_revisions, listen};
use crate::cluster::{ADMIN_KEY, Cluster, node_of_url};
use crate::host::net::FIRST_CLIENT;
use crate::laws::grants::{self, Event, Read, VAULT};
use crate::laws::{Laws, quotas, served};
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep, within};
use crate::seed::stream;

const TENANTS: u64 = 2;
/// The number of concurrent users of each key, so that some requests are in progress when it is revoked.
const USERS: u64 = 3;
/// The place of the first tenant on the network.
const PLACE: u64 = FIRST_CLIENT + 960;
const PATIENCE: Duration = Duration::from_secs(3);
/// The share of the keys with a stream of changes. With more, nodes would seldom be without one.
const STREAMS: f64 = 0.3;
/// How long a stream is read after the end of its key is requested. By then, other keys change the namespace.
const LISTENS_ON: Duration = Duration::from_secs(2);
/// The share of the keys that get another secret instead of being revoked.
const ROTATED: f64 = 0.3;
const HOPS_MAX: usize = 4;
/// How often to retry until a quota and a list have the same version.
const ATTEMPTS: usize = 20;

/// The responses that tenants received.
#[derive(Clone, Default)]
pub(super) struct Tenants {
    reads: Arc<Mutex<Vec<Read>>>,
}

/// A tenant, or the administrator of its keys.
#[derive(Clone)]
struct Tenant {
    number: u64,
    cluster: Cluster,
    laws: Laws,
    seen: Tenants,
}

impl Tenants {
    /// Starts tenants, which work until `until`.
    pub fn move_in(cluster: &Cluster, seed: u64, laws: &Laws, until: Duration) -> Tenants {
        let seen = Tenants::default();
        for number in 1..=TENANTS {
            let tenant = Tenant { number, cluster: cluster.clone(), laws: laws.clone(), seen: seen.clone() };
            madsim::task::spawn(Caused::new(tenant.lives(seed, until)));
        }
        seen
    }
}

impl Tenant {
    fn namespace(&self) -> String {
        grants::namespace_of(self.number)
    }

    fn quota_path(&self) -> String {
        format!("/api/v1/quotas/{}", self.namespace())
    }

    /// Creates, uses and ends one key after another.
    async fn lives(self, seed: u64, until: Duration) {
        let mut rng = stream(seed, &format!("tenant/{}", self.number));
        for life in 1.. {
            if elapsed() >= until {
                return;
            }
            let name = format!("tenant{}.{life}", self.number);
            let Some(secret) = self.create(&name, &mut rng).await else {
                sleep(Duration::from_millis(300)).await;
                continue;
            };
            let (has_ended, is_over) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
            for user in 1..=USERS {
                let rng = stream(seed, &format!("tenant/{name}/{user}"));
                let (tenant, name, secret) = (self.clone(), name.clone(), secret.clone());
                madsim::task::spawn(Caused::new(tenant.works(name, secret, rng, [has_ended.clone(), is_over.clone()])));
            }
            let lasts = Duration::from_millis(rng.random_range(100..2_000));
            if rng.random_bool(STREAMS) {
                let (tenant, node) = (self.clone(), self.any_node(&mut rng));
                madsim::task::spawn(Caused::new(tenant.listens(name.clone(), secret, node, lasts + LISTENS_ON)));
            }
            let rotates = rng.random_bool(ROTATED);
            sleep(lasts).await;
            while elapsed() < until {
                if self.end(&name, rotates, &mut rng).await {
                    has_ended.store(true, Ordering::Relaxed);
                    break;
                }
                sleep(Duration::from_millis(rng.random_range(10..200))).await;
            }
            // Continue to use the key, because other nodes may still accept it.
            sleep(Duration::from_millis(rng.random_range(0..400))).await;
            is_over.store(true, Ordering::Relaxed);
        }
    }

    fn any_node(&self, rng: &mut StdRng) -> u64 {
        let nodes = self.cluster.in_service();
        nodes[rng.random_range(0..nodes.len())]
    }

    async fn create(&self, name: &str, rng: &mut StdRng) -> Option<String> {
        let node = self.any_node(rng);
        // Set the quota before the first write to the namespace.
        let (path, limits) = (self.quota_path(), json!({ "maxEntries": quotas::ENTRIES_MAX }));
        let limited = self.send(node, ADMIN_KEY, Method::PUT, &path, Some(limits)).await;
        limited.filter(|answer| answer.status() == StatusCode::OK)?;
        let secret = json!({ "value": name });
        self.send(node, ADMIN_KEY, Method::PUT, "/api/v1/config/vault/secret", Some(secret)).await;
        let new = json!({ "name": name, "grants": [{ "role": "writer", "prefix": self.namespace() }] });
        let answer = self.send(node, ADMIN_KEY, Method::POST, "/api/v1/keys", Some(new)).await?;
        body(&answer)["secret"].as_str().map(str::to_owned)
    }

    /// Revokes a key, or gives it another secret, which nobody uses. Either way, its users have no access any more.
    async fn end(&self, name: &str, rotates: bool, rng: &mut StdRng) -> bool {
        let (node, path) = (self.any_node(rng), format!("/api/v1/keys/{name}"));
        let (answer, what) = if rotates {
            let path = format!("{path}/rotate");
            (self.send(node, ADMIN_KEY, Method::POST, &path, Some(json!({}))).await, "secrets of API keys replaced")
        } else {
            (self.send(node, ADMIN_KEY, Method::DELETE, &path, None).await, "API keys revoked")
        };
        let ends = answer.is_some_and(|it| it.status().is_success() || it.status() == StatusCode::NOT_FOUND);
        if ends {
            self.cluster.world().trace.count(what);
        }
        ends
    }

    /// Reads a stream of the changes in the own namespace, also after the end of the key.
    async fn listens(self, name: String, secret: String, node: u64, lasts: Duration) {
        let told = listen(&self.cluster, node, &secret, &self.namespace(), lasts).await.unwrap_or_default();
        let what = "a change in a stream";
        let reads = changed_revisions(&told).into_iter().map(|version| Read {
            by: name.clone(),
            version,
            what: what.to_owned(),
        });
        self.seen.reads.lock().expect("no panic under this lock").extend(reads);
    }

    /// Uses the key, also after its revocation.
    async fn works(self, name: String, secret: String, mut rng: StdRng, [has_ended, is_over]: [Arc<AtomicBool>; 2]) {
        let own = self.namespace();
        for n in 0.. {
            if is_over.load(Ordering::Relaxed) {
                return;
            }
            let node = self.any_node(&mut rng);
            let entry = format!("/api/v1/config/{own}/k{}", rng.random_range(0..3));
            let (method, path, body) = match rng.random_range(0..8) {
                0..3 => (Method::PUT, entry, Some(json!({ "value": format!("{name}-{n}") }))),
                // A node that has not applied the revocation accepts the key, but must apply it before it reads.
                3 => (Method::GET, format!("/api/v1/config/{own}?consistency=linearizable"), None),
                4 => (Method::GET, "/api/v1/watch?wait=1s".to_owned(), None),
                5 => (Method::GET, "/api/v1/namespaces?consistency=linearizable".to_owned(), None),
                6 => (Method::GET, format!("/api/v1/config/{VAULT}/secret"), None),
                _ => {
                    let compare = json!([{ "namespace": VAULT, "key": "secret", "revision": null }]);
                    let ops = json!([{ "delete": { "namespace": own, "key": "k0" } }]);
                    (Method::POST, "/api/v1/txn".to_owned(), Some(json!({ "compare": compare, "ops": ops })))
                }
            };
            let is_too_late =
                has_ended.load(Ordering::Relaxed) && (method == Method::PUT || path.contains("linearizable"));
            if let Some(answer) = self.send(node, &secret, method.clone(), &path, body).await {
                if is_too_late && answer.status().is_success() {
                    let law = if method == Method::PUT { grants::WRITES } else { grants::READS };
                    let what = format!("{method} {path} began after the secret of {name} had ended, and succeeded");
                    self.laws.judge(elapsed(), law, Err(what));
                }
                self.is_told(&name, &method, &path, &answer);
            }
            sleep(Duration::from_millis(rng.random_range(1..150))).await;
        }
    }

    fn is_told(&self, name: &str, method: &Method, path: &str, answer: &Response<Bytes>) {
        let status = answer.status();
        let is_told =
            status.is_success() || status == StatusCode::NOT_FOUND || status == StatusCode::PRECONDITION_FAILED;
        if !is_told {
            return;
        }
        if path.starts_with(&format!("/api/v1/config/{}?", self.namespace())) {
            self.laws.judge(elapsed(), quotas::NAME, quotas::check(&body(answer)));
        }
        let what = format!("{status} for {method} {path}");
        let text = String::from_utf8_lossy(answer.body());
        // Error responses contain the path of the request.
        if path.contains(VAULT) || path.contains("txn") || text.contains(VAULT) {
            let what = format!("{name}, which covers only {}, was told {what}: {text}", self.namespace());
            self.laws.judge(elapsed(), grants::READS, Err(what));
        }
        if *method == Method::GET
            && let Some(version) = version(answer)
        {
            let read = Read { by: name.to_owned(), version, what };
            self.seen.reads.lock().expect("no panic under this lock").push(read);
        }
    }

    /// Sends a request, and follows redirects.
    async fn send(
        &self,
        mut node: u64,
        key: &str,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Option<Response<Bytes>> {
        let body = Bytes::from(body.map(|body| body.to_string()).unwrap_or_default());
        let mut path = path.to_owned();
        // A follower forwards requests with an Authorization header, and redirects those with X-API-Key.
        let bears = self.number.is_multiple_of(2);
        for _ in 0..HOPS_MAX {
            let request =
                Request::builder().method(method.clone()).uri(&path).header("content-type", "application/json");
            let request = if bears {
                request.header("authorization", format!("Bearer {key}"))
            } else {
                request.header("x-api-key", key)
            };
            let request = request.body(body.clone()).expect("sane parts");
            let place = PLACE + self.number;
            let Reply::Answer(answer) = within(PATIENCE, call(&self.cluster, place, node, request)).await? else {
                return None;
            };
            if answer.status() != StatusCode::TEMPORARY_REDIRECT {
                return Some(answer);
            }
            let to = answer.headers().get("location")?.to_str().ok()?.to_owned();
            node = node_of_url(&to)?;
            path = format!("/{}", to.strip_prefix("http://")?.split_once('/')?.1);
        }
        None
    }
}

fn body(answer: &Response<Bytes>) -> Value {
    serde_json::from_slice(answer.body()).unwrap_or_default()
}

fn version(answer: &Response<Bytes>) -> Option<LogId> {
    answer.headers().get("x-confman-version")?.to_str().ok()?.parse().ok()
}

impl Course {
    /// Checks the writes and reads of the tenants against the audit log, which contains the end of each key.
    pub(super) async fn judges_tenants(&self, cluster: &Cluster, tenants: &Tenants) -> Result<(), Stopped> {
        let reads = tenants.reads.lock().expect("no panic under this lock").clone();
        for number in 1..=TENANTS {
            let tenant = Tenant { number, cluster: cluster.clone(), laws: self.laws.clone(), seen: tenants.clone() };
            let events = tenant.audited().await;
            let judged = events.map(|events| {
                self.laws.judge(elapsed(), grants::WRITES, grants::check_writes(&events));
                self.laws.judge(elapsed(), grants::READS, grants::check_reads(&events, &reads));
            });
            self.laws.judge(elapsed(), served::NAME, judged);
            if let Some(counted) = tenant.counted().await {
                self.laws.judge(elapsed(), quotas::NAME, counted);
            }
        }
        self.stop_if_violated()
    }
}

impl Tenant {
    /// Whether the quota matches the entries. `None` if there is no quota, or no response.
    async fn counted(&self) -> Option<Result<(), String>> {
        let paths = [self.quota_path(), format!("/api/v1/config/{}", self.namespace())];
        for _ in 0..ATTEMPTS {
            let node = self.cluster.leader().unwrap_or(1);
            let quota = self.send(node, ADMIN_KEY, Method::GET, &paths[0], None).await?;
            let list = self.send(node, ADMIN_KEY, Method::GET, &paths[1], None).await?;
            let is_answered = quota.status() == StatusCode::OK && list.status() == StatusCode::OK;
            if is_answered && version(&quota) == version(&list) {
                return Some(quotas::check_count(&body(&quota), &body(&list)));
            }
            sleep(Duration::from_millis(20)).await;
        }
        None
    }

    /// All audit events of the namespace.
    async fn audited(&self) -> Result<Vec<Event>, String> {
        let give_up_at = elapsed() + served::WITHIN;
        let path = format!("/api/v1/audit/{}?limit=1000", self.namespace());
        let (mut events, mut cursor) = (Vec::new(), String::new());
        loop {
            let node = self.cluster.leader().unwrap_or(1);
            let answer = self.send(node, ADMIN_KEY, Method::GET, &format!("{path}{cursor}"), None).await;
            let Some(answer) = answer.filter(|answer| answer.status() == StatusCode::OK) else {
                if elapsed() > give_up_at {
                    return Err(format!("the audit log of {} is not shown", self.namespace()));
                }
                sleep(Duration::from_millis(50)).await;
                continue;
            };
            let page = body(&answer);
            for item in page["items"].as_array().into_iter().flatten() {
                let text = |name: &str| item[name].as_str().unwrap_or_default().to_owned();
                let at = text("revision").parse().map_err(|_| format!("an event without its revision: {item}"))?;
                events.push(Event { at, action: text("action"), actor: text("actor"), key: text("key") });
            }
            match page["pagination"]["nextCursor"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return Ok(events),
            }
        }
    }
}
