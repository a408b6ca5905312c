//! Nodes behind links that a test can slow down and cut. They have one entry, whose value is their last log index.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::host::CacheFile;
use tokio::time::{Instant, sleep};

use super::*;

#[derive(Clone, Copy, Default)]
pub struct Node {
    pub index: u64,
    /// It reaches no majority.
    pub is_cut_off: bool,
    pub stale_ms: Option<u64>,
    /// The link to the client drops all packets.
    pub is_silent: bool,
    pub connect_ms: u64,
    pub response_ms: u64,
    /// The body of a response arrives at 20 kB/s for this long.
    pub body_s: u64,
}

/// A node that has polls ends them this long after it was cut off.
const NOTICED_AFTER: Duration = Duration::from_secs(3);

pub fn current(index: u64) -> Node {
    Node { index, ..Node::default() }
}

pub fn cut_off(index: u64, stale_ms: Option<u64>) -> Node {
    Node { is_cut_off: true, stale_ms, ..current(index) }
}

pub fn silent() -> Node {
    Node { is_silent: true, ..current(1) }
}

#[derive(Clone)]
pub struct Links {
    nodes: Arc<Mutex<Vec<Node>>>,
    pub requests: Arc<AtomicU64>,
    host: Arc<fake::FakeHost>,
    /// Without them, a live view watches and reads.
    has_polls: bool,
}

impl Links {
    pub fn to(nodes: &[Node]) -> Links {
        Links {
            nodes: Arc::new(Mutex::new(nodes.to_vec())),
            requests: Arc::default(),
            host: Arc::new(fake::host()),
            has_polls: true,
        }
    }

    pub fn with_polls(self, has_polls: bool) -> Links {
        Links { has_polls, ..self }
    }

    pub fn set(&self, nodes: &[Node]) {
        *self.nodes.lock().unwrap() = nodes.to_vec();
    }

    pub fn config(&self) -> ClientConfig {
        ClientConfig::new((0..self.nodes.lock().unwrap().len()).map(|node| format!("http://{node}:1"))).unwrap()
    }

    pub fn client(&self) -> Client {
        self.client_with(self.config())
    }

    pub fn client_with(&self, config: ClientConfig) -> Client {
        let (clock, entropy) = (self.host.host.clock.clone(), self.host.host.entropy.clone());
        Client::new(config, ClientHost { transport: Arc::new(self.clone()), clock, entropy })
    }
}

impl Transport for Links {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        // The address `balancer` leads to the first node that works.
        let works = |node: &Node| !node.is_silent && !node.is_cut_off;
        let node =
            node_name(base).parse().unwrap_or_else(|_| self.nodes.lock().unwrap().iter().position(works).unwrap());
        let link = Link { links: self.clone(), node, bytes: Arc::default() };
        Box::pin(async move {
            sleep(Duration::from_millis(link.reach().await.connect_ms)).await;
            Ok(Box::new(link) as Box<dyn Connection>)
        })
    }
}

struct Link {
    links: Links,
    node: usize,
    bytes: Arc<AtomicU64>,
}

impl Link {
    async fn reach(&self) -> Node {
        let node = self.links.nodes.lock().unwrap()[self.node];
        if node.is_silent { std::future::pending().await } else { node }
    }

    async fn respond(&self, request: Request<Bytes>) -> Response<Bytes> {
        let number = |name: &str| -> Option<u64> {
            request
                .uri()
                .query()?
                .split('&')
                .find_map(|pair| pair.strip_prefix(name))?
                .trim_end_matches("ms")
                .parse()
                .ok()
        };
        sleep(Duration::from_millis(self.reach().await.response_ms)).await;
        let report: Option<serde_json::Value> = serde_json::from_slice(request.body()).ok();
        if report.is_some() && !self.links.has_polls {
            return Response::builder().status(404).body(Bytes::new()).unwrap();
        }
        if self.reach().await.is_cut_off && request.headers().contains_key("x-confman-consistency") {
            sleep(Duration::from_millis(number("timeout=").unwrap())).await;
            return answer("503", &request, &Net::default());
        }
        let seen = report.and_then(|report| report["seen"].as_str()?.parse().ok());
        let (from, end) =
            (number("from=1%3A").or(seen), Instant::now() + Duration::from_millis(number("wait=").unwrap_or(0)));
        while Instant::now() < end && Some(self.reach().await.index) <= from {
            if seen.is_some() && self.reach().await.is_cut_off {
                sleep(NOTICED_AFTER).await;
                return answer("503", &request, &Net::default());
            }
            sleep(Duration::from_millis(50)).await;
        }
        for _ in 0..self.reach().await.body_s * 10 {
            sleep(Duration::from_millis(100)).await;
            self.reach().await;
            self.bytes.fetch_add(2000, Ordering::Relaxed);
        }
        let node = self.reach().await;
        let (revision, mut entry) = (format!("1:{}", node.index), entry());
        (entry["value"], entry["revision"]) = (json!(node.index.to_string()), json!(revision));
        let event = json!({"action": "set", "namespace": "n", "key": "k", "revision": revision});
        let body = match request.uri().path() {
            "/api/v1/watch" => {
                json!({"events": Vec::from_iter((Some(node.index) > from).then_some(event)), "next": revision})
            }
            "/api/v1/config/n" => {
                json!({"items": [entry], "revision": revision, "pagination": {"limit": 1, "hasMore": false}})
            }
            "/api/v1/instances/n" => {
                json!({"items": [entry], "revision": revision, "tag": node.index.to_string(), "withheld": []})
            }
            _ => entry,
        };
        let status = if seen == Some(node.index) { 204 } else { 200 };
        let response = Response::builder().status(status).header("x-confman-version", revision);
        let response = response.header(confman_core::wire::instance::REPORT_LEVEL, "6");
        let response = node.stale_ms.into_iter().fold(response, |it, age| it.header("x-confman-stale-ms", age));
        response.body(body.to_string().into()).unwrap()
    }
}

impl Connection for Link {
    fn is_open(&self) -> bool {
        true
    }

    fn byte_counter(&self) -> Option<Arc<AtomicU64>> {
        Some(self.bytes.clone())
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        self.links.requests.fetch_add(1, Ordering::Relaxed);
        Box::pin(async move { Ok(self.respond(request).await) })
    }
}

#[derive(Default)]
pub struct MemoryFile(pub Mutex<Vec<u8>>);

impl CacheFile for MemoryFile {
    fn read(&self) -> BoxFuture<'_, io::Result<Vec<u8>>> {
        Box::pin(async { Ok(self.0.lock().unwrap().clone()) })
    }

    fn replace(&self, content: Vec<u8>) -> BoxFuture<'_, io::Result<()>> {
        *self.0.lock().unwrap() = content;
        Box::pin(async { Ok(()) })
    }
}
