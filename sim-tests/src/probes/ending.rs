//! Collects what the model needs of a cluster at the end of its run.

use confman_core::base::LogId;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::leaders::{head, newest_registry};
use crate::host::clock::true_wall_at;
use crate::laws::Ending;
use crate::model::{Audited, Machines};

/// What the model needs of a cluster at rest with this audit log.
pub fn ending_of(cluster: &Cluster, events: &[Value]) -> Ending {
    let (registry, mut audited) = (newest_registry(cluster), Audited::new());
    let heads = registry.ids().map(|group| (group, head(cluster, group))).collect();
    events.iter().for_each(|event| audited.entry(revision(event).unwrap_or_default()).or_default().push(event.clone()));
    let messages = cluster.world().inbox.messages();
    let disturbed = cluster.world().net.disturbed();
    let world = cluster.world();
    let machines = Machines {
        boots: world.nodes().into_iter().map(|node| (node, world.boots(node))).collect(),
        drift: world.nodes().into_iter().map(|node| world.clock(node).largest_drift()).max().unwrap_or_default(),
        clock_error: world.nodes().into_iter().map(|node| world.clock(node).largest_error()).max().unwrap_or_default(),
        clock_lag: world.nodes().into_iter().map(|node| world.clock(node).largest_lag()).max().unwrap_or_default(),
        latest_start: true_wall_at(world.clock_error()),
    };
    Ending {
        settings: cluster.schedule().knobs.settings.clone(),
        registry,
        heads,
        audited,
        messages,
        disturbed,
        machines,
        fetches: world.issuer.fetches(),
        ..Ending::default()
    }
}

/// The revision of an audit event.
pub fn revision(event: &Value) -> Option<LogId> {
    event["revision"].as_str()?.parse().ok()
}
