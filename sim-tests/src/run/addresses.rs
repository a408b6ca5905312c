//! After the faults: the members may have moved, and all nodes must know where they are.

use std::collections::BTreeMap;

use super::Course;
use crate::cluster::Cluster;
use crate::laws::addresses;
use crate::probes::{Stopped, eventually};

impl Course {
    /// Waits until every member knows the addresses of all members.
    pub(super) async fn knows_all_addresses(&self, cluster: &Cluster) -> Result<(), Stopped> {
        eventually(&self.laws, addresses::NAME, || check(cluster)).await
    }
}

fn check(cluster: &Cluster) -> Result<(), String> {
    let members = cluster.members();
    let now = |node: &u64| (*node, (cluster.peer_address(*node), cluster.url(*node)));
    let now: BTreeMap<_, _> = members.iter().map(now).collect();
    let mut serving = members.iter().filter_map(|node| Some((*node, cluster.node(*node)?.1)));
    serving.try_for_each(|(node, serving)| addresses::check(node, &serving.members(), &now))
}
