use std::sync::Arc;
use std::time::Duration;

use confman_client::{Client, ClientConfig, Error};
use confman_core::base::LogId;
use confman_core::wire::ValueType;

use super::library_host::client_host;
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::Place;
use crate::laws::sessions;
use crate::runtime::elapsed;

/// The timeout of an operation. The client waits half of it for a node that does not respond.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The entry that all of them use.
const ENTRY: (&str, &str) = ("regulars", "key");

/// A long-lived user of the client library, which keeps what it has learned about the cluster.
pub struct Regular(Client);

impl Regular {
    /// Creates a user that knows these nodes, in this order.
    pub fn new(cluster: &Cluster, place: Place, seed: u64, nodes: &[u64]) -> Regular {
        let config = ClientConfig::new(nodes.iter().map(|node| cluster.url(*node))).expect("these are addresses");
        let host = client_host(cluster, place, (seed, format!("client/{place}/regular")), Arc::default());
        Regular(Client::new(config.with_key(ADMIN_KEY).with_timeout(TIMEOUT), host))
    }

    /// Continues a session that has seen this version.
    pub fn has_seen(&self, version: LogId) {
        self.0.seen(&version.to_string()).expect("the text of a version is one");
    }

    /// Sets the entry. Returns how long that took.
    pub async fn writes(&self) -> Result<Duration, Error> {
        let began = elapsed();
        self.0.set(ENTRY.0, ENTRY.1, "written", ValueType::default()).await?;
        Ok(elapsed() - began)
    }

    /// Reads the entry, which may be absent. Returns how long that took.
    pub async fn reads(&self) -> Result<Duration, Error> {
        let began = elapsed();
        self.0.get(ENTRY.0, ENTRY.1).await?;
        Ok(elapsed() - began)
    }
}

/// Continues a session that has seen a version which is lost.
pub async fn outlives(cluster: &Cluster, place: Place, nodes: &[u64], lost: LogId) -> Result<(), String> {
    let client = Regular::new(cluster, place, cluster.schedule().seed, nodes);
    client.has_seen(lost);
    // This read may fail.
    let _first = client.reads().await;
    sessions::check(client.reads().await.err().map(|error| error.to_string()))
}
