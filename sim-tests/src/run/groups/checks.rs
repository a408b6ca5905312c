//! Checks that splits and moves have ended.

use std::time::Duration;

use confman_core::base::{GroupId, NodeId};
use confman_core::model::GroupState;
use confman_storage::keys::{space_of, split};

use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::groups::SETTLES;
use crate::laws::served;
use crate::probes::Stopped;
use crate::run::Course;
use crate::run::settle::as_the_leader_has_it;
use crate::runtime::{elapsed, sleep};

const PAUSE: Duration = Duration::from_millis(50);

impl Course {
    /// Waits until no split or move is in progress, and each node serves its groups.
    pub(in crate::run) async fn settles(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let deadline = elapsed() + served::WITHIN;
        while let Err(why) = check_settled(cluster) {
            self.stop_if_violated()?;
            if elapsed() > deadline {
                self.laws.judge(elapsed(), SETTLES, Err(why));
                return Err(Stopped::Violation);
            }
            sleep(PAUSE).await;
            // A removal waits until its node has left all groups, so it can end after the members seemed settled.
            let now = as_the_leader_has_it(cluster);
            if now.committed && !now.joint && now.members().is_subset(&cluster.members().into_iter().collect()) {
                cluster.set_members(now.members());
            }
        }
        Ok(())
    }
}

fn check_settled(cluster: &Cluster) -> Result<(), String> {
    let (registry, members) = (newest_registry(cluster), cluster.members());
    let is_member = |node: &NodeId| members.contains(&node.0) || cluster.has_given_up(node.0);
    if let Some(split) = &registry.split {
        return Err(format!("the split of group {} stays in {:?}", split.group, split.phase));
    }
    let is_unsettled = |state: &GroupState| state.is_moving() || !state.target.iter().all(is_member);
    if let Some(group) = registry.groups.iter().find(|(_, state)| is_unsettled(state)) {
        return Err(format!("the cluster has the nodes {members:?}, and a group stays {group:?}"));
    }
    let mut nodes = Vec::new();
    for &node in &members {
        let serving = cluster.node(node).ok_or_else(|| format!("node {node} does not run"))?.1;
        let groups =
            serving.groups().filter(|groups| groups.registry() == registry && groups.main().members().caught_up);
        let groups = groups.ok_or_else(|| format!("node {node} lags in group 0"))?;
        for group in (1..=registry.last_group.0).map(GroupId) {
            let should = registry.groups.get(&group).is_some_and(|state| state.target.contains(&NodeId(node)));
            let serves = groups.local(group).is_some_and(|replica| replica.members().leader.is_some());
            let has_store =
                cluster.world().shelf(node).names().iter().any(|name| name.starts_with(&format!("state-{group}-")));
            if (serves, has_store) != (should, should) {
                return Err(format!(
                    "node {node} and group {group}: is a voter: {should}, serves it: {serves}, has a store: {has_store}"
                ));
            }
        }
        nodes.push(serving);
    }
    // The states of all nodes are compared elsewhere.
    for row in nodes[0].rows(GroupId::MAIN).unwrap_or_default() {
        let space = space_of(GroupId::MAIN, &row.0).filter(|space| split::MOVED.contains(space));
        let namespace = space.and_then(|space| split::namespace_of(space, &row).ok()?);
        if let Some(namespace) = namespace.filter(|namespace| registry.routes.group_of(namespace) != GroupId::MAIN) {
            return Err(format!("group 0 keeps a row of {namespace} in {space:?}"));
        }
    }
    Ok(())
}
