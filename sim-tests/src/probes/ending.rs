//! Collects what the model needs of a cluster at the end of its run.

use confman::base::LogId;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::leaders::{head, newest_registry};
use crate::laws::Ending;
use crate::model::Audited;

/// What the model needs of a cluster at rest with this audit log.
pub fn ending_of(cluster: &Cluster, events: &[Value]) -> Ending {
    let (registry, mut audited) = (newest_registry(cluster), Audited::new());
    let heads = registry.ids().map(|group| (group, head(cluster, group))).collect();
    events.iter().for_each(|event| audited.entry(revision(event).unwrap_or_default()).or_default().push(event.clone()));
    let messages = cluster.world().inbox.messages();
    let disturbed = cluster.world().net.disturbed();
    Ending { registry, heads, audited, messages, disturbed, fetches: cluster.world().issuer.fetches(), ..Ending::default() }
}

/// The revision of an audit event.
pub fn revision(event: &Value) -> Option<LogId> {
    event["revision"].as_str()?.parse().ok()
}
