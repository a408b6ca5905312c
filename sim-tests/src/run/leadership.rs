//! After the faults: each voter leads each of its groups once.

use std::time::Duration;

use confman_consensus::raft::{MemberChange, MembershipRequest};
use confman_core::base::{GroupId, NodeId, RequestId};
use confman_service::replica::{LeaderRequest, OnFollower};
use serde_json::json;

use super::Course;
use super::settle::as_the_leader_has_it;
use crate::clients::Operator;
use crate::cluster::Cluster;
use crate::cluster::leaders::{self, claims, group_now, newest_registry, who_leads_main};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::members::Asked;
use crate::laws::{recovered, served};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, elapsed, sleep, within};
use crate::schedule::{Feature, NAMESPACES};

const PLACE: Place = FIRST_CLIENT + 985;
const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(50);

impl Course {
    pub(super) async fn lets_each_voter_lead(&self, cluster: &Cluster) -> Result<(), Stopped> {
        self.phase("each voter leads");
        let voters = as_the_leader_has_it(cluster).voters;
        let mut nodes = Vec::from_iter(cluster.members().into_iter().filter(|node| voters.contains(node)));
        // The current leader needs no transfer if it comes first.
        nodes.sort_by_key(|node| Some(*node) != cluster.leader());
        for node in nodes {
            self.insists(node, GroupId::MAIN, async || self.leads(cluster, node).await).await?;
        }
        for &group in newest_registry(cluster).groups.keys() {
            let mut nodes = cluster.members();
            nodes.sort_by_key(|node| Some(*node) != leader_of(cluster, group));
            for node in nodes {
                self.insists(node, group, async || leads_group(cluster, node, group).await).await?;
            }
        }
        self.stop_if_violated()
    }

    async fn insists(
        &self,
        node: u64,
        group: GroupId,
        leads: impl AsyncFn() -> Result<(), String>,
    ) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        while let Err(why) = leads().await {
            if elapsed() > give_up_at {
                self.laws.judge(elapsed(), recovered::NAME, Err(format!("node {node} in group {group}: {why}")));
                break;
            }
            self.stop_if_violated()?;
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Makes a node the leader of group 0, and sends it what only a leader can do.
    async fn leads(&self, cluster: &Cluster, node: u64) -> Result<(), String> {
        let is_leader = || who_leads_main(cluster).is_some_and(|(_, leader)| leader == node);
        if !is_leader() {
            let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: PATIENCE };
            let told = operator.ask_and_tell(cluster.leader().unwrap_or(node), Asked::Lead { node }).await;
            if !is_leader() {
                return Err(format!("it does not become the leader: {told}"));
            }
        }
        let entry = "/api/v1/config/probe/leader";
        let mut requests = vec![Plain::put(entry, json!({ "value": node.to_string() }))];
        if Feature::Secrets.is_in(&self.schedule) {
            // The leader encrypts the plain value that follows.
            requests.insert(0, Plain::put(entry, json!({ "value": "", "secret": true })));
        }
        requests.push(Plain::get(entry).asking("consistency", ["linearizable"]));
        for request in requests {
            match request.send(cluster, PLACE, node, ADMIN_KEY).await {
                Some(told) if told.status.is_success() => {}
                told => return Err(format!("as the leader, it does not serve {} {entry}: {told:?}", request.method)),
            }
        }
        if is_leader() { Ok(()) } else { Err("it does not stay the leader".to_owned()) }
    }
}

fn leader_of(cluster: &Cluster, group: GroupId) -> Option<u64> {
    claims(cluster, group).map(|(_, node)| node)
}

/// Makes a node the leader of another group, if it is a voter there, and sends it a write and a linearizable read.
async fn leads_group(cluster: &Cluster, node: u64, group: GroupId) -> Result<(), String> {
    if !leaders::voters(cluster, group).contains(&node) {
        return Ok(());
    }
    let leader = leader_of(cluster, group).ok_or("the group has no leader")?;
    if leader != node {
        transfer(cluster, group, leader, node).await.map_err(|why| format!("it does not become the leader: {why}"))?;
    }
    if let Some(namespace) = NAMESPACES.iter().find(|it| group_now(cluster, it) == group) {
        // The delete has a log entry, also if a policy of the workload refuses it.
        let entry = format!("/api/v1/config/{namespace}/-/none");
        for request in [Plain::delete(entry.clone()), Plain::get(entry.clone()).asking("consistency", ["linearizable"])]
        {
            match request.send(cluster, PLACE, node, ADMIN_KEY).await {
                Some(told) if !told.is_unavailable() && !told.is_in_doubt() => {}
                told => return Err(format!("as the leader, it does not serve {} {entry}: {told:?}", request.method)),
            }
        }
    }
    if leader_of(cluster, group) != Some(node) {
        return Err("it does not stay the leader".to_owned());
    }
    cluster.world().trace.count("voters that have led another group at the end");
    Ok(())
}

/// The REST API transfers only group 0, so this calls the replica of the leader.
async fn transfer(cluster: &Cluster, group: GroupId, from: u64, to: u64) -> Result<(), String> {
    let (process, leader) = cluster.node(from).ok_or("the leader has stopped")?;
    let replica = leader.groups().and_then(|it| it.local(group)).ok_or("the leader has no replica")?;
    let request = LeaderRequest {
        operation: MembershipRequest { change: MemberChange::Lead { node: NodeId(to) }, force: false },
        actor: "simulator".to_owned(),
        request_id: RequestId::from_random(to.into()),
        on_follower: OnFollower::Refuse,
        trace: None,
    };
    let task = process.tasks().spawn(Caused::new(Guarded::new(async move { replica.change_members(request).await })));
    let ended = within(PATIENCE, task).await.ok_or("no response in time")?.map_err(|error| error.to_string())?;
    ended.map_err(|panicked| panicked.0)?.map(drop).map_err(|error| error.to_string())
}
