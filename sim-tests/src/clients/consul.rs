//! Clients of Consul's KV API. They have their own entries, which only they write.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Method, Request, Response};
use bytes::Bytes;
use futures_util::future::join;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::transport::{Reply, call};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::Laws;
use crate::laws::consul::{self, Change, Query};
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::{Share, Workload};

const PLACE: Place = FIRST_CLIENT + 965;
const PATIENCE: Duration = Duration::from_secs(2);
/// How long a blocking query waits. It is much longer than [`consul::WITHIN`].
const WAIT: Duration = Duration::from_secs(6);

/// What all these clients share.
pub struct Consul {
    cluster: Cluster,
    laws: Laws,
    record: Mutex<Record>,
}

/// What the clients have done so far.
#[derive(Default)]
pub struct Record {
    pub queries: Vec<Query>,
    pub changes: Vec<Change>,
    pub writers_end: bool,
    pub watchers_end: bool,
    /// The number of writes, which makes each value unique.
    writes: u64,
}

impl Consul {
    /// A run with groups splits `kv/a` off.
    pub const KEYS: [&str; 3] = ["kv/a/one", "kv/b/one", "kv/a/two"];
    /// The keys and trees that are watched. The last one is a prefix of keys.
    pub const WATCHED: [&str; 5] = ["kv/", "kv/", "kv/a/one", "kv/b/one", "kv/a/o"];

    pub fn new(cluster: Cluster, laws: Laws) -> Arc<Consul> {
        Arc::new(Consul { cluster, laws, record: Mutex::default() })
    }

    pub fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().expect("no panic under this lock")
    }

    /// Sends one blocking query after the other, each with the last index. A fourth of them are stale.
    pub async fn watches(self: Arc<Self>, name: &'static str, mut rng: StdRng) {
        let mut known = None;
        while !self.record().watchers_end {
            let (node, is_stale) = (self.any_node(&mut rng), rng.random_ratio(1, 4));
            match self.get(node, name, is_stale, known).await {
                Some(query) => known = Some((query.index, query.ended)),
                None => sleep(Duration::from_millis(200)).await,
            }
            sleep(Duration::from_millis(rng.random_range(1..50))).await;
        }
    }

    /// Sets and deletes keys. A write with `cas` has a rival.
    pub async fn writes(self: Arc<Self>, workload: Workload, mut rng: StdRng) {
        while !self.record().writers_end {
            let name = *Consul::KEYS.choose(&mut rng).expect("there are some");
            let nodes = [(); 3].map(|()| self.any_node(&mut rng));
            let method = if rng.random_ratio(1, 3) { Method::DELETE } else { Method::PUT };
            if workload.has(Share::Cas, &mut rng) {
                self.race(nodes, name, method).await;
            } else {
                self.write(nodes[0], name, method, None).await;
            }
            let pause_ms = *[20, 200, 1_500].choose(&mut rng).expect("there are some");
            sleep(Duration::from_millis(rng.random_range(1..pause_ms))).await;
        }
    }

    /// Reads a key at the first node, and writes it at both others with one `cas`. The second write is a `PUT`.
    pub async fn race(&self, nodes: [u64; 3], name: &'static str, first: Method) -> Option<(u64, [Option<bool>; 2])> {
        let cas = self.get(nodes[0], name, false, None).await?.entries[0]["ModifyIndex"].as_u64().unwrap_or(0);
        let (one, other) =
            join(self.write(nodes[1], name, first, Some(cas)), self.write(nodes[2], name, Method::PUT, Some(cas)))
                .await;
        self.cluster.world().trace.count("Consul: pairs of writes with one cas");
        Some((cas, [one, other]))
    }

    /// `None` if the write is refused, or its outcome is unknown.
    pub async fn write(&self, node: u64, name: &'static str, method: Method, cas: Option<u64>) -> Option<bool> {
        self.record().writes += 1;
        let (is_put, began) = (method == Method::PUT, elapsed());
        let value = if is_put { format!("c{}", self.record().writes) } else { String::new() };
        let path = cas.map_or(name.to_owned(), |cas| format!("{name}?cas={cas}"));
        let response = self.send(node, method, &path, value, PATIENCE).await.filter(|it| it.status() == 200)?;
        let is_done: bool = serde_json::from_slice(response.body()).ok()?;
        // A delete also succeeds if it changes nothing.
        if is_done && is_put {
            self.record().changes.push(Change { name, began, ended: elapsed() });
        }
        Some(is_done)
    }

    /// `known` is the index for a blocking query, and when the client got it.
    async fn get(
        &self,
        node: u64,
        name: &'static str,
        is_stale: bool,
        known: Option<(u64, Duration)>,
    ) -> Option<Query> {
        let options = [
            (!Consul::KEYS.contains(&name)).then(|| "recurse".to_owned()),
            is_stale.then(|| "stale".to_owned()),
            known.map(|(index, _)| format!("index={index}&wait={}s", WAIT.as_secs())),
        ];
        let path = format!("{name}?{}", Vec::from_iter(options.into_iter().flatten()).join("&"));
        let (began, patience) = (elapsed(), if known.is_some() { WAIT + PATIENCE } else { PATIENCE });
        let response = self.send(node, Method::GET, &path, String::new(), patience).await?;
        let index = response.headers().get("x-consul-index")?.to_str().ok()?.parse().ok()?;
        let (known_since, entries) =
            (known.map(|it| it.1), serde_json::from_slice(response.body()).unwrap_or_default());
        let query = Query { name, node, is_stale, known_since, began, ended: elapsed(), index, entries };
        let mut record = self.record();
        self.laws.judge(elapsed(), consul::INDEX, consul::check_index(&query, &record.queries, &record.changes));
        self.cluster.world().trace.count("Consul: queries checked");
        record.queries.push(query.clone());
        Some(query)
    }

    async fn send(
        &self,
        node: u64,
        method: Method,
        path: &str,
        body: String,
        patience: Duration,
    ) -> Option<Response<Bytes>> {
        let request = Request::builder().method(method).uri(format!("/v1/kv/{path}"));
        let request = request.header("x-consul-token", ADMIN_KEY).body(Bytes::from(body)).expect("sane parts");
        match within(patience, call(&self.cluster, PLACE, node, request)).await? {
            Reply::Answer(response) => Some(response),
            Reply::NotDelivered(_) | Reply::Broken => None,
        }
    }

    fn any_node(&self, rng: &mut StdRng) -> u64 {
        *self.cluster.in_service().choose(rng).expect("a cluster has nodes")
    }
}
