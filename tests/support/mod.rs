//! Real clusters for black-box tests. They run the real binary, with their own files and ports. Everything is removed
//! at the end of the test.
//!
//! The binary is the one that cargo built for the test, or the one that `CONFMAN_BIN` names.

pub mod browser;
pub mod certificates;
pub mod http;
pub mod kept;
pub mod node;
pub mod raw;
mod skip;
pub mod small_disk;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use self::http::{Answer, Http};
use self::node::Node;
pub use self::skip::skip;

/// How long a healthy cluster may take to become ready on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Settings for a busy machine. Leaders change only when a test requests it, and not because a process had to wait.
pub const CALM: &str = "[raft]\nheartbeat = \"100ms\"\nelectionTimeoutMin = \"500ms\"\nelectionTimeoutMax = \"1s\"\n";

/// A cluster of `confman serve` processes.
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub http: Http,
    settings: String,
    /// The HTTP port and the peer port of each node.
    ports: BTreeMap<u64, (u16, u16)>,
    /// Removed after the nodes have ended.
    folder: TempDir,
}

pub const ADMIN: &str = "admin-key-of-the-black-box-tests";
pub const READER: &str = "reader-key-of-the-black-box-tests";

impl Cluster {
    /// Starts `count` nodes and waits until they are ready. `settings` is appended to each configuration file.
    pub fn start(count: u64, settings: &str) -> Cluster {
        let cluster = Cluster::prepare(count, settings);
        cluster.run_all()
    }

    /// Writes the configuration files, but starts no node.
    pub fn prepare(count: u64, settings: &str) -> Cluster {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let ports = (1..=count).map(|id| (id, (free_port(), free_port()))).collect();
        let mut cluster =
            Cluster { nodes: Vec::new(), http: Http::new(), settings: settings.to_owned(), ports, folder };
        cluster.nodes = (1..=count).map(|id| cluster.prepare_node(id)).collect();
        cluster
    }

    /// Writes the configuration file of one more node, but does not start it. Its members are all nodes, including
    /// itself.
    pub fn prepare_another(&mut self, id: u64) {
        self.ports.insert(id, (free_port(), free_port()));
        let node = self.prepare_node(id);
        self.nodes.push(node);
    }

    fn prepare_node(&self, id: u64) -> Node {
        let home = self.folder.path().join(format!("node-{id}"));
        Node::prepare(id, format!("http://127.0.0.1:{}", self.ports[&id].0), &home, &self.text_of(id))
    }

    /// The text of a node's configuration file.
    fn text_of(&self, id: u64) -> String {
        let (http, peer) = self.ports[&id];
        let members: String = self.ports.iter().map(|(id, ports)| member_text(*id, *ports)).collect();
        let settings = &self.settings;
        format!(
            "cluster = \"black-box\"\nnode = {id}\ndataDir = \"data\"\n\n[http]\nlisten = \
             \"127.0.0.1:{http}\"\n\n[peer]\nlisten = \"127.0.0.1:{peer}\"\nsecret = \
             \"secret-of-the-black-box-tests\"\n\n{members}[[auth.apiKeys]]\nname = \"admin\"\nprincipal = \
             \"admin@test\"\nrole = \"admin\"\nkey = \"{ADMIN}\"\n\n[[auth.apiKeys]]\nname = \"reader\"\nprincipal = \
             \"reader@test\"\nrole = \"reader\"\nkey = \"{READER}\"\n\n{settings}\n"
        )
    }

    /// Gives stopped nodes new addresses. Only the configuration files of these nodes contain them.
    pub fn move_nodes(&mut self, ids: &[u64]) {
        for id in ids {
            self.ports.insert(*id, (free_port(), free_port()));
        }
        for id in ids {
            let node = self.prepare_node(*id);
            *self.node(*id) = node;
        }
    }

    /// Copies a stopped node with its data. The copy has other addresses.
    pub fn copy_of(&mut self, id: u64) -> Node {
        let (ports, data) = (self.ports[&id], self.node(id).data.clone());
        self.ports.insert(id, (free_port(), free_port()));
        let text = self.text_of(id);
        let (http, _) = self.ports.insert(id, ports).expect("its ports");
        let node = Node::prepare(id, format!("http://127.0.0.1:{http}"), &self.folder.path().join("copy"), &text);
        let copied = Command::new("cp").arg("-r").arg(data).arg(&node.data).status().expect("cp runs");
        assert!(copied.success(), "the data could not be copied");
        node
    }

    /// The address at which other nodes reach this node.
    pub fn peer(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[&id].1)
    }

    /// Starts all nodes and waits until they are ready.
    pub fn run_all(mut self) -> Cluster {
        for node in &mut self.nodes {
            node.run();
        }
        self.wait_ready();
        self
    }

    pub fn node(&mut self, id: u64) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.id == id).expect("a node of this cluster")
    }

    pub fn url(&self, id: u64) -> &str {
        &self.nodes.iter().find(|node| node.id == id).expect("a node of this cluster").url
    }

    /// The ids of the running nodes.
    pub fn running(&self) -> Vec<u64> {
        self.nodes.iter().filter(|node| node.is_running()).map(|node| node.id).collect()
    }

    /// Waits until all running nodes are ready and agree on a running leader. Returns the leader.
    pub fn wait_ready(&self) -> u64 {
        wait_for("all running nodes to be ready and to agree on a leader", || {
            let leaders: Vec<_> = self.running().into_iter().map(|id| self.leader_seen_by(id)).collect();
            // Followers name a killed leader until it has been silent for a while.
            let first = (*leaders.first()?).filter(|leader| self.running().contains(leader))?;
            leaders.iter().all(|leader| *leader == Some(first)).then_some(first)
        })
    }

    /// The leader according to one node, if that node is ready.
    pub fn leader_seen_by(&self, id: u64) -> Option<u64> {
        let answer = self.http.get(&format!("{}/health/ready", self.url(id)), None).ok()?;
        let url = answer.json()["leader"].as_str()?.to_owned();
        (answer.status == 200).then(|| self.nodes.iter().find(|node| node.url == url).map(|node| node.id))?
    }

    /// The current leader according to any running node.
    pub fn leader(&self) -> Option<u64> {
        self.running().into_iter().find_map(|id| self.leader_seen_by(id))
    }

    /// A running follower.
    pub fn follower(&self) -> u64 {
        let leader = self.wait_ready();
        self.running().into_iter().find(|id| *id != leader).expect("a follower")
    }

    /// Sets a value through the leader, and retries until the write is acknowledged.
    pub fn set(&self, namespace: &str, key: &str, value: &str) -> Answer {
        let body = serde_json::json!({ "value": value }).to_string();
        wait_for("a write to be acknowledged", || {
            let leader = self.leader()?;
            let url = entry_url(self.url(leader), namespace, key);
            self.http.put(&url, Some(ADMIN), &body).ok().filter(|answer| matches!(answer.status, 200 | 201))
        })
    }

    /// Reads an entry from one node.
    pub fn get(&self, id: u64, namespace: &str, key: &str) -> Result<Answer, http::Failed> {
        self.http.get(&entry_url(self.url(id), namespace, key), Some(READER))
    }

    /// Waits until an entry has this value on one node.
    pub fn wait_value(&self, id: u64, namespace: &str, key: &str, value: &str) {
        wait_for(&format!("{namespace}/{key} to be {value:?} on node {id}"), || {
            (self.get(id, namespace, key).ok()?.value()? == value).then_some(())
        });
    }

    /// Waits until a node has a snapshot. It builds them in the background.
    pub fn wait_snapshot(&self, id: u64) {
        wait_for("a snapshot", || self.group(id, id)["snapshot"].is_string().then_some(()));
    }

    /// All items of a list from one node, read page by page.
    pub fn pages(&self, id: u64, path: &str) -> Vec<Value> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            let url = format!("{}/api/v1{path}?limit=1000{cursor}", self.url(id));
            let answer = self.http.get(&url, Some(ADMIN)).expect("a running node answers");
            let page = answer.expect(200).json();
            items.extend(page["items"].as_array().expect("a list has items").iter().cloned());
            match page["pagination"]["nextCursor"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return items,
            }
        }
    }

    /// The report of node `of` about its group, as node `id` shows it in `/cluster`.
    pub fn group(&self, id: u64, of: u64) -> Value {
        let url = format!("{}/api/v1/cluster", self.url(id));
        let answer = self.http.get(&url, Some(READER)).expect("a running node answers");
        let cluster = answer.expect(200).json();
        let nodes = cluster["nodes"].as_array().expect("a cluster has nodes");
        nodes.iter().find(|node| node["node"] == of).map(|node| node["groups"][0].clone()).unwrap_or(Value::Null)
    }

    /// Waits until all running nodes have applied the same log and have the same state.
    pub fn wait_same_state(&self) {
        let same = || {
            let states: Vec<_> = self.running().into_iter().map(|id| self.group(id, id)).collect();
            let applied = |state: &Value| (state["applied"].clone(), state["stateHash"].clone());
            let first = applied(states.first()?);
            if states.iter().all(|state| state["applied"] == first.0) {
                assert!(
                    states.iter().all(|state| applied(state) == first),
                    "same applied id, another state: {states:?}"
                );
                return Some(());
            }
            None
        };
        wait_for("all nodes to apply the same log", same);
    }
}

fn member_text(id: u64, (http, peer): (u16, u16)) -> String {
    format!("[[members]]\nid = {id}\npeer = \"127.0.0.1:{peer}\"\nurl = \"http://127.0.0.1:{http}\"\n\n")
}

/// The URL of an entry, in the form without escapes.
pub fn entry_url(base: &str, namespace: &str, key: &str) -> String {
    format!("{base}/api/v1/config/{namespace}/-/{key}")
}

/// The binary under test.
pub fn binary() -> PathBuf {
    std::env::var_os("CONFMAN_BIN").map_or_else(|| PathBuf::from(env!("CARGO_BIN_EXE_confman")), PathBuf::from)
}

/// Runs a command of the binary until it exits. `CONFMAN_` variables are removed, because they can replace flags.
pub fn confman(arguments: &[&str]) -> Output {
    let mut command = Command::new(binary());
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("CONFMAN_")) {
        command.env_remove(name);
    }
    command.args(arguments).output().expect("the binary runs")
}

/// The output of a command. Panics unless it exited with `code`.
#[track_caller]
pub fn printed(output: &Output, code: i32) -> String {
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{out}\n{err}");
    assert!(!err.contains("panicked"), "{err}");
    format!("{out}{err}")
}

/// Calls `check` until it returns a value. Panics after [`PATIENCE`].
pub fn wait_for<T>(what: &str, check: impl FnMut() -> Option<T>) -> T {
    within(PATIENCE, check).unwrap_or_else(|| panic!("waited {} s for {what}", PATIENCE.as_secs()))
}

/// Calls `check` until it returns a value. Returns `None` after `patience`.
pub fn within<T>(patience: Duration, mut check: impl FnMut() -> Option<T>) -> Option<T> {
    let begun = Instant::now();
    loop {
        if let Some(found) = check() {
            return Some(found);
        }
        if begun.elapsed() > patience {
            return None;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// A free port outside the range that systems assign automatically. Processes that run the same tests at the same time
/// start at different ports.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let first = 10_000 + (std::process::id() % 100) as u16 * 100;
    loop {
        let port = first + NEXT.fetch_add(1, Ordering::Relaxed) % 2_000;
        if std::net::TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

/// The number in an environment variable. Defaults to `otherwise`, which is small enough for a run of all tests.
pub fn number_of(variable: &str, otherwise: u64) -> u64 {
    let Ok(text) = std::env::var(variable) else { return otherwise };
    text.parse().unwrap_or_else(|_| panic!("{variable} is a number, not {text:?}"))
}
