//! After the faults: what an operator sees of the cluster.

use std::time::Duration;

use confman_core::base::GroupId;
use serde_json::{Value, json};

use super::Course;
use crate::clients::scrape;
use crate::cluster::Cluster;
use crate::cluster::leaders::{newest_registry, replicas, who_leads};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::reports;
use crate::nodes::role_name;
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Expect;

const PLACE: Place = FIRST_CLIENT + 982;
/// How long the nodes may take to connect to each other again, and to become idle.
const TRUE_WITHIN: Duration = Duration::from_secs(20);

impl Course {
    pub(super) async fn reports_the_truth(&self, cluster: &Cluster) -> Result<(), Stopped> {
        for node in cluster.members().into_iter().filter(|_| self.schedule.expect == Expect::Holds) {
            scrape(cluster, &self.laws, node);
            let give_up_at = elapsed() + TRUE_WITHIN;
            while let Err(what) = compare(cluster, node).await {
                if elapsed() > give_up_at {
                    self.laws.judge(elapsed(), reports::CALM, Err(what));
                    return self.stop_if_violated();
                }
                sleep(Duration::from_millis(200)).await;
            }
        }
        self.stop_if_violated()
    }
}

/// Compares the reports of a node with the state of all nodes.
async fn compare(cluster: &Cluster, node: u64) -> Result<(), String> {
    for path in ["/api/v1/cluster", "/api/v1/cluster/members", "/api/v1/groups", "/health/ready"] {
        let told = Plain::get(path).send(cluster, PLACE, node, ADMIN_KEY).await.ok_or("no response")?;
        let truth = truth(cluster, node).ok_or("a group has no leader, or a member does not run")?;
        if path == "/api/v1/cluster" {
            reports::check_calm(node, &told.body)?;
        }
        reports::check_has(&truth[path], &told.body).map_err(|what| format!("{path} at node {node}: {what}"))?;
    }
    let knobs = &cluster.schedule().knobs;
    if !knobs.settings.is_empty() {
        let told = Plain::get("/metrics").send(cluster, PLACE, node, "").await.ok_or("no response")?;
        if told.status.is_success() != (knobs.setting("monitoring.metrics") == Some("open")) {
            return Err(format!("node {node} responds with {} to /metrics without an API key", told.status));
        }
    }
    compare_journal(cluster, node).await
}

/// The last election and the last members that a node remembers are the current ones.
async fn compare_journal(cluster: &Cluster, node: u64) -> Result<(), String> {
    let told = Plain::get("/api/v1/debug").send(cluster, PLACE, node, ADMIN_KEY).await.ok_or("no response")?;
    let (_, leader) = who_leads(cluster).ok_or("there is no leader")?;
    let members = cluster.node(leader).ok_or("the leader does not run")?.1.observe().membership;
    let members = json!({ "voters": members.voters, "learners": members.learners });
    for (kind, truth) in [("election", json!({ "leader": leader })), ("members", members)] {
        let mut events = told.body["events"].as_array().into_iter().flatten().filter(|event| event["kind"] == kind);
        let last = events.rfind(|event| event["fields"]["group"] == 0).unwrap_or(&Value::Null);
        reports::check_has(&truth, &last["fields"]).map_err(|what| format!("the {kind} at node {node}: {what}"))?;
    }
    Ok(())
}

/// The responses of a node, by path.
fn truth(cluster: &Cluster, asked: u64) -> Option<Value> {
    let (leader, registry) = (who_leads(cluster)?.1, newest_registry(cluster));
    let leading = cluster.node(leader)?.1.observe();
    let others =
        Vec::from_iter(registry.groups.iter().map(|(group, state)| (group.0, state, replicas(cluster, *group))));
    let (mut nodes, mut members) = (Vec::new(), Vec::new());
    for node in leading.membership.members() {
        let (peer, url, voter) =
            (cluster.peer_address(node), cluster.url(node), leading.membership.voters.contains(&node));
        let mut groups = vec![reports::of_replica(&cluster.node(node)?.1.observe())];
        groups.extend(others.iter().filter_map(|(group, _, replicas)| {
            let (role, applied) =
                replicas.get(&node).map(|it| (role_name(it.role), it.applied.map(|id| id.to_string())))?;
            Some(json!({ "group": group, "role": role, "applied": applied, "lag": 0, "caughtUp": true }))
        }));
        nodes.push(json!({ "node": node, "address": peer, "url": url, "voter": voter, "groups": groups }));
        members.push(json!({ "id": node, "peer": peer, "url": url, "voter": voter, "leader": node == leader }));
    }
    let mut groups = vec![json!({
        "group": GroupId::MAIN.0, "state": "active", "leader": leader, "down": [],
        "voters": leading.membership.voters, "learners": leading.membership.learners,
    })];
    groups.extend(others.iter().map(|(group, state, replicas)| {
        let leader = replicas.iter().find(|(_, it)| role_name(it.role) == "leader").map(|(node, _)| node);
        let (voters, birth) = (Vec::from_iter(state.target.iter().map(|node| node.0)), state.birth.to_string());
        json!({ "group": group, "state": "active", "leader": leader, "down": [], "voters": voters, "splitAt": birth })
    }));
    Some(json!({
        "/api/v1/cluster": { "node": asked, "nodes": nodes, "formats": { "level": leading.level.0, "next": null } },
        "/api/v1/cluster/members": { "items": members },
        "/api/v1/groups": { "items": groups },
        "/health/ready": { "status": "ready", "leader": cluster.url(leader) },
    }))
}
