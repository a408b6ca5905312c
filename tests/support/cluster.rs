//! A cluster of `confman serve` processes.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use super::http::{Answer, Failed, Http};
use super::network::Network;
use super::node::Node;
use super::{SuchThat, entry_url, wait_for};

/// A configuration whose leader does not change because a process had to wait for the processor or the disk: it must be
/// silent for five seconds.
pub fn with_long_election_timeouts(text: &str) -> String {
    with_defaults(text, "raft", [("electionTimeoutMin", "2s"), ("electionTimeoutMax", "3s")])
}

/// A configuration whose requests do not fail because the machine is slow.
pub fn with_long_request_timeouts(text: &str) -> String {
    with_defaults(text, "requests", [("readTimeout", "40s"), ("writeTimeout", "40s")])
}

/// Adds the settings that the text does not have.
fn with_defaults(text: &str, section: &str, settings: [(&str, &str); 2]) -> String {
    let head = format!("[{section}]\n");
    let missing = settings.iter().filter(|(name, _)| !text.contains(name));
    let lines = missing.fold(head.clone(), |lines, (name, value)| format!("{lines}{name} = {value:?}\n"));
    if text.contains(&head) { text.replacen(&head, &lines, 1) } else { format!("{text}\n{lines}") }
}

pub struct Cluster {
    pub nodes: Vec<Node>,
    /// Its reads see its writes, on every node.
    pub http: Http,
    pub network: Network,
    settings: String,
    /// The HTTP address and the peer address of each node.
    addresses: BTreeMap<u64, [String; 2]>,
    /// Removed after the nodes have ended.
    folder: TempDir,
}

pub const ADMIN: &str = "admin-key-of-the-black-box-tests";
pub const READER: &str = "reader-key-of-the-black-box-tests";

impl Cluster {
    /// Starts `count` nodes with long election timeouts, and waits until they are ready. `settings` is appended to each
    /// configuration file.
    pub fn start(count: u64, settings: &str) -> Cluster {
        Cluster::prepare(count, settings).run_all()
    }

    /// Like [`Cluster::start`], with the election timeouts of the product. The test must expect an election at any time,
    /// unless it is to show that there is none.
    pub fn start_for_failover(count: u64, settings: &str) -> Cluster {
        Cluster::prepare_for_failover(count, settings).run_all()
    }

    /// Writes the configuration files of [`Cluster::start`], but starts no node.
    pub fn prepare(count: u64, settings: &str) -> Cluster {
        Cluster::prepare_for_failover(count, &with_long_election_timeouts(settings))
    }

    /// Writes the configuration files of [`Cluster::start_for_failover`], but starts no node.
    pub fn prepare_for_failover(count: u64, settings: &str) -> Cluster {
        let mut cluster = Cluster {
            nodes: Vec::new(),
            http: Http::new().with_session(),
            network: Network::claim(),
            settings: with_long_request_timeouts(settings),
            addresses: BTreeMap::new(),
            folder: tempfile::tempdir().expect("a temporary folder"),
        };
        (1..=count).for_each(|id| _ = cluster.give_new_addresses(id));
        cluster.nodes = (1..=count).map(|id| cluster.prepare_node(id)).collect();
        cluster
    }

    /// Writes the configuration file of one more node, but does not start it. Its members are all nodes, including
    /// itself.
    pub fn prepare_another(&mut self, id: u64) {
        self.give_new_addresses(id);
        let node = self.prepare_node(id);
        self.nodes.push(node);
    }

    /// Returns the addresses that the node had before.
    fn give_new_addresses(&mut self, id: u64) -> Option<[String; 2]> {
        self.addresses.insert(id, [self.network.new_address(), self.network.new_address()])
    }

    fn prepare_node(&self, id: u64) -> Node {
        self.prepare_node_in(id, &format!("node-{id}"))
    }

    fn prepare_node_in(&self, id: u64, folder: &str) -> Node {
        let [http, peer] = &self.addresses[&id];
        let members: String = self.addresses.iter().map(|(id, addresses)| member_text(*id, addresses)).collect();
        let settings = &self.settings;
        let text = format!(
            "cluster = \"black-box\"\nnode = {id}\ndataDir = \"data\"\n\n[http]\nlisten = \"{http}\"\n\n[peer]\nlisten = \
             \"{peer}\"\nsecret = \"secret-of-the-black-box-tests\"\n\n{members}[[auth.apiKeys]]\nname = \
             \"admin\"\nprincipal = \"admin@test\"\nrole = \"admin\"\nkey = \"{ADMIN}\"\n\n[[auth.apiKeys]]\nname = \
             \"reader\"\nprincipal = \"reader@test\"\nrole = \"reader\"\nkey = \"{READER}\"\n\n{settings}\n"
        );
        Node::prepare(id, format!("http://{http}"), &self.folder.path().join(folder), &text)
    }

    /// Gives stopped nodes new addresses. Only the configuration files of these nodes contain them.
    pub fn move_nodes(&mut self, ids: &[u64]) {
        ids.iter().for_each(|id| _ = self.give_new_addresses(*id));
        for id in ids {
            let node = self.prepare_node(*id);
            *self.node(*id) = node;
        }
    }

    /// Copies a stopped node with its data. The copy has other addresses.
    pub fn copy_of(&mut self, id: u64) -> Node {
        let own = self.give_new_addresses(id).expect("a node of this cluster");
        let copy = self.prepare_node_in(id, "copy");
        self.addresses.insert(id, own);
        let copied = Command::new("cp").arg("-r").arg(&self.node(id).data).arg(&copy.data).status();
        assert!(copied.expect("cp runs").success(), "the data could not be copied");
        copy
    }

    /// The address at which other nodes reach this node.
    pub fn peer(&self, id: u64) -> String {
        self.addresses[&id][1].clone()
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

    pub fn urls(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.url.clone()).collect()
    }

    /// The ids of the running nodes.
    pub fn running(&self) -> Vec<u64> {
        self.nodes.iter().filter(|node| node.is_running()).map(|node| node.id).collect()
    }

    /// Waits until all running nodes are ready and agree on a running leader. Returns the leader.
    #[track_caller]
    pub fn wait_ready(&self) -> u64 {
        wait_for("all running nodes to be ready and to agree on a running leader", || {
            let running = self.running();
            let leaders = running.iter().map(|id| self.leader_seen_by(*id)).collect::<Result<Vec<_>, _>>()?;
            // Followers name a killed leader until it has been silent for a while.
            let agree = |all: &Vec<u64>| all.iter().all(|leader| *leader == all[0]) && running.contains(&all[0]);
            Ok(leaders.such_that(agree)?[0])
        })
    }

    /// The leader according to one node, or why that node is not ready.
    pub fn leader_seen_by(&self, id: u64) -> Result<u64, String> {
        let answer = self.ready(id).and_then(|answer| answer.with_status(&[200]));
        let leader = answer.map_err(|seen| format!("node {id}: {seen}"))?.json()["leader"].clone();
        let node = self.nodes.iter().find(|node| leader == node.url);
        node.map(|node| node.id).ok_or(format!("node {id} names the leader {leader}"))
    }

    /// The response of a node to `/health/ready`.
    pub fn ready(&self, id: u64) -> Result<Answer, String> {
        Ok(self.http.get(&format!("{}/health/ready", self.url(id)), None)?)
    }

    /// Waits until a node has started, as a member or not. It is healthy earlier, but does not respond to other nodes.
    pub fn wait_started(&self, id: u64) {
        let url = format!("{}/openapi.json", self.url(id));
        wait_for(&format!("node {id} to start"), || self.http.get(&url, None)?.with_status(&[200]));
    }

    /// The current leader according to any running node.
    pub fn leader(&self) -> Result<u64, String> {
        let mut seen = self.running().into_iter().map(|id| self.leader_seen_by(id));
        let first = seen.next().expect("a running node");
        first.or_else(|why| seen.find_map(Result::ok).ok_or(why))
    }

    /// Kills the leader, waits until the other nodes have elected another one, and starts the killed node again.
    pub fn fail_over(&mut self) {
        let leader = self.wait_ready();
        self.node(leader).kill();
        self.wait_ready();
        self.node(leader).run();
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
            let url = entry_url(self.url(self.leader()?), namespace, key);
            self.http.put(&url, Some(ADMIN), &body)?.with_status(&[200, 201])
        })
    }

    /// Reads an entry from one node, with all writes of [`Cluster::http`].
    pub fn get(&self, id: u64, namespace: &str, key: &str) -> Result<Answer, Failed> {
        self.http.get(&entry_url(self.url(id), namespace, key), Some(READER))
    }

    /// Reads an entry as one node has it at this moment.
    pub fn get_stale(&self, id: u64, namespace: &str, key: &str) -> Result<Answer, Failed> {
        self.http.stale().get(&entry_url(self.url(id), namespace, key), Some(READER))
    }

    /// Waits until a node has a snapshot. It builds them in the background.
    pub fn wait_snapshot(&self, id: u64) {
        wait_for("a snapshot", || self.group(id, id).such_that(|group| group["snapshot"].is_string()));
    }

    /// All items of a list from one node, read page by page.
    pub fn pages(&self, id: u64, path: &str) -> Vec<Value> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            // The pages of a query are short, so that its cursors are used.
            let limit = if path.contains('?') { "&limit=3" } else { "?limit=1000" };
            let url = format!("{}/api/v1{path}{limit}{cursor}", self.url(id));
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
        let answer = self.http.stale().get(&url, Some(ADMIN)).expect("a running node answers");
        let cluster = answer.expect(200).json();
        let nodes = cluster["nodes"].as_array().expect("a cluster has nodes");
        nodes.iter().find(|node| node["node"] == of).map(|node| node["groups"][0].clone()).unwrap_or(Value::Null)
    }

    /// Waits until all running nodes have applied the same log, and checks that they have the same state. A test needs
    /// this only if that is what it shows, or before it takes away the nodes from which a follower would catch up.
    #[track_caller]
    pub fn converge(&self) {
        let states = wait_for("all nodes to apply the same log", || {
            let states = self.running().into_iter().map(|id| self.group(id, id));
            let states = Vec::from_iter(states.map(|state| (state["applied"].clone(), state["stateHash"].clone())));
            states.such_that(|states| states.iter().all(|state| state.0 == states[0].0))
        });
        assert!(states.iter().all(|state| *state == states[0]), "same applied id, another state: {states:?}");
    }
}

fn member_text(id: u64, [http, peer]: &[String; 2]) -> String {
    format!("[[members]]\nid = {id}\npeer = \"{peer}\"\nurl = \"http://{http}\"\n\n")
}
