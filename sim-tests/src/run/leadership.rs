//! After the faults: each voter leads once.

use std::time::Duration;

use serde_json::json;

use super::Course;
use super::settle::as_the_leader_has_it;
use crate::clients::Operator;
use crate::cluster::Cluster;
use crate::cluster::leaders::who_leads_main;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::members::Asked;
use crate::laws::{recovered, served};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Feature;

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
            let give_up_at = elapsed() + served::WITHIN;
            while let Err(why) = self.leads(cluster, node).await {
                if elapsed() > give_up_at {
                    self.laws.judge(elapsed(), recovered::NAME, Err(format!("node {node}: {why}")));
                    break;
                }
                self.stop_if_violated()?;
                sleep(PAUSE).await;
            }
        }
        self.stop_if_violated()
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
