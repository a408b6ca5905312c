//! An operator changes the clocks, the settings and the keys of single nodes. A model says what follows from them.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::checked::{Checked, same};
use super::new_cluster;
use super::requests::{lead, secret};
use super::stage::{CAUSE, SECOND, Stage};
use crate::cluster::admin_key;
use crate::confidential::ADMIN_KEY;
use crate::nodes::master_keys;
use crate::plain::Plain;
use crate::runtime::sleep;

const STEPS: usize = 24;
const NODES: [u64; 3] = [1, 2, 3];
const ENTRY: &str = "vault/password";

#[derive(Clone)]
struct Node {
    clock_s: i64,
    has_more_history: bool,
    has_more_api_keys: bool,
    master_keys: &'static [u8],
    leaders_seen: u64,
}

struct Model {
    nodes: BTreeMap<u64, Node>,
    leader: u64,
    master_key: u8,
    data_keys: u64,
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    let usual =
        Node { clock_s: 0, has_more_history: false, has_more_api_keys: false, master_keys: &[0], leaders_seen: 0 };
    let mut model =
        Model { nodes: NODES.map(|node| (node, usual.clone())).into(), leader: 1, master_key: 0, data_keys: 1 };
    stage.ok(1, secret(ENTRY, "kept")).await?;
    for _ in 0..STEPS {
        model.step(stage).await?;
        sleep(SECOND / 10).await;
        let node = stage.pick(NODES);
        let alarms = model.alarms().into_iter().filter(|(_, nodes)| !nodes.is_empty());
        let alarms = Value::from_iter(alarms.map(|(kind, nodes)| json!({ "kind": kind, "nodes": nodes })));
        stage.shows(node, "/api/v1/cluster", json!({ "alarms": alarms })).await?;
        model.uses_secrets(stage, node).await?;
    }
    model.keeps_leader_without_any_key(stage).await
}

impl Model {
    async fn step(&mut self, stage: &mut Stage) -> Checked {
        let (node, step) = (
            stage.pick(NODES),
            stage.pick([
                "clock",
                "clock",
                "restart",
                "API keys",
                "master keys",
                "master keys",
                "rotate",
                "rotate",
                "lead",
                "wait",
            ]),
        );
        stage.steps.push(format!("{step} at node {node}"));
        let own = self.nodes.get_mut(&node).expect("it has all nodes");
        match step {
            "clock" => {
                own.clock_s = stage.pick([0, 0, 55, 65, -200]);
                stage.cluster.world().clock(node).mend(CAUSE);
                stage.cluster.world().clock(node).step(CAUSE, own.clock_s * 1_000);
            }
            "restart" if node != self.leader => {
                (own.has_more_history, own.leaders_seen) = (!own.has_more_history, 1);
                stage
                    .cluster
                    .configure(node, |knobs| knobs.history.bytes = (1 << 30) + u64::from(own.has_more_history));
                stage.cluster.end(node).await;
                stage.cluster.start(node);
                sleep(SECOND * 2).await;
            }
            "API keys" => own.has_more_api_keys ^= true,
            "master keys" => own.master_keys = stage.pick([&[0][..], &[0, 1], &[0, 1], &[1, 0], &[1]]),
            "rotate" => self.rotate(stage, node).await?,
            "lead" if node != self.leader => {
                stage.ok(node, lead(node)).await?;
                self.leader = node;
                self.nodes.values_mut().filter(|it| it.leaders_seen > 0).for_each(|it| it.leaders_seen += 1);
            }
            "wait" => self.has_metrics(stage).await?,
            _ => {}
        }
        let (own, keys) = (&self.nodes[&node], [admin_key("simulated", ADMIN_KEY), admin_key("second", "second-key")]);
        stage.node(node)?.reload_keys(keys[..=usize::from(own.has_more_api_keys)].to_vec());
        stage.node(node)?.reload_master_keys(master_keys(own.master_keys));
        self.hands_over(stage).await
    }

    /// A leader without the master key hands over to a node that has it.
    async fn hands_over(&mut self, stage: &Stage) -> Checked {
        if self.has(self.leader, self.master_key) {
            return Ok(());
        }
        sleep(SECOND * 4).await;
        self.leader = stage.cluster.leader().ok_or("there is no leader".to_owned())?;
        // A restarted node has the first key for a moment, so the number of changes is not known.
        self.nodes.values_mut().for_each(|it| it.leaders_seen = 0);
        let is_on_any = NODES.iter().any(|node| self.has(*node, self.master_key));
        same("whether the leader has the master key", is_on_any, self.has(self.leader, self.master_key))
    }

    /// If no node has the master key, a handover gains nothing.
    async fn keeps_leader_without_any_key(&self, stage: &mut Stage) -> Checked {
        stage.steps.push("all nodes lose the master key".to_owned());
        for node in NODES {
            stage.node(node)?.reload_master_keys(master_keys(&[1 - self.master_key]));
        }
        for _ in 0..50 {
            sleep(SECOND / 10).await;
            same("the leader", Some(self.leader), stage.cluster.leader())?;
        }
        Ok(())
    }

    /// Each kind with its nodes.
    fn alarms(&self) -> [(&'static str, Vec<u64>); 3] {
        let differ = |setting: fn(&Node) -> bool| {
            let differs = self.nodes.values().any(|it| setting(it) != setting(&self.nodes[&1]));
            if differs { NODES.to_vec() } else { Vec::new() }
        };
        let has_odd_keys = |node: &u64| {
            self.nodes.values().filter(|it| it.has_more_api_keys == self.nodes[node].has_more_api_keys).count() == 1
        };
        let mut clocks = NODES.map(|node| self.nodes[&node].clock_s);
        clocks.sort_unstable();
        let wrong = Vec::from_iter(NODES.into_iter().filter(|node| self.nodes[node].clock_s.abs_diff(clocks[1]) > 60));
        [
            ("api-keys-differ", NODES.into_iter().filter(has_odd_keys).collect()),
            ("history-differs", differ(|it| it.has_more_history)),
            ("clocks-differ", if wrong.len() > 1 { NODES.to_vec() } else { wrong }),
        ]
    }

    /// The leader compares the nodes every ten seconds, and logs a wrong clock once.
    async fn has_metrics(&self, stage: &Stage) -> Checked {
        sleep(SECOND * 11).await;
        for (node, own) in &self.nodes {
            let count = |(kind, nodes): (_, Vec<_>)| {
                (format!("confman_alarms{{kind=\"{kind}\"}}"), u64::from(*node == self.leader && !nodes.is_empty()))
            };
            let leaders =
                (own.leaders_seen > 0).then(|| ("confman_raft_leader_changes_total".to_owned(), own.leaders_seen));
            stage.shows(*node, "/metrics", self.alarms().map(count).into_iter().chain(leaders).collect()).await?;
        }
        if !self.alarms()[2].1.is_empty() {
            let before = stage.cluster.world().logged("clocks differ");
            sleep(SECOND * 10).await;
            same("the number of warnings about clocks", before.max(1), stage.cluster.world().logged("clocks differ"))?;
        }
        Ok(())
    }

    fn has(&self, node: u64, key: u8) -> bool {
        self.nodes[&node].master_keys.contains(&key)
    }

    async fn rotate(&mut self, stage: &mut Stage, node: u64) -> Checked {
        let (is_forced, newest) =
            (stage.pick([false, true]), *self.nodes[&node].master_keys.last().expect("it has one"));
        let is_ready = newest != self.master_key && NODES.iter().all(|it| self.has(*it, newest));
        let status = match self.has(node, self.master_key) {
            false => 503,
            true if is_forced || is_ready => 200,
            true => 409,
        };
        stage.expect(node, Plain::post("/api/v1/keyring/rotate", None).asking("force", [is_forced]), &[status]).await?;
        if status == 200 {
            (self.master_key, self.data_keys) = (newest, self.data_keys + 1);
        }
        Ok(())
    }

    /// Only a node with the master key reads and writes a secret. It logs the first read of each revision.
    async fn uses_secrets(&self, stage: &Stage, node: u64) -> Checked {
        let nodes = self
            .nodes
            .iter()
            .map(|(node, it)| json!({ "node": node, "masterKeys": master_keys(it.master_keys).ids() }));
        let (nodes, master_key) = (Value::from_iter(nodes), &master_keys(&[self.master_key]).ids()[0]);
        stage
            .shows(
                node,
                "/api/v1/keyring",
                json!({ "masterKey": master_key, "dataKeys": self.data_keys, "nodes": nodes }),
            )
            .await?;

        let (path, status) =
            (format!("/api/v1/config/{ENTRY}"), |node| [if self.has(node, self.master_key) { 200 } else { 503 }]);
        stage.expect(node, Plain::get(&path), &status(node)).await?;
        // The leader encrypts a plain value that replaces a secret.
        stage.expect(self.leader, Plain::set(ENTRY, "kept"), &status(self.leader)).await?;
        let before = stage.cluster.world().logged("secret read");
        if stage.expect(node, secret(ENTRY, "kept"), &status(node)).await?.status == 503 {
            return stage.shows(node, "/api/v1/config/vault", json!({ "items": [], "withheld": ["password"] })).await;
        }
        for _ in 0..2 {
            stage.shows(node, &path, json!({ "value": "kept" })).await?;
        }
        same("the number of logged reads", before + 1, stage.cluster.world().logged("secret read"))
    }
}
