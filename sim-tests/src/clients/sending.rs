//! Sends plain requests, and follows their redirects.

use std::time::Duration;

use axum::http::StatusCode;

use super::transport::{Reply, call};
use crate::cluster::{Cluster, node_of_url};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::model::Answered;
use crate::plain::Plain;
use crate::runtime::elapsed;
use crate::sometimes::Point;

/// The first request and three redirects, which is the maximum of the REST contract.
const HOPS_MAX: usize = 4;
/// The place on the network of the clients that [probe] the first node.
const PROBES: Place = FIRST_CLIENT + 900;

/// Why a request has no response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Silence {
    NotDelivered,
    /// A write may take effect, also later.
    Unknown,
    /// The nodes redirect it without an end, or to a URL that no node has.
    Misdirected,
}

impl Plain {
    /// Sends the request to a node, and follows redirects. An empty `key` adds no API key. `None` if there is no
    /// response: a write may then take effect, also later.
    pub async fn send(&self, cluster: &Cluster, place: Place, first: u64, key: &str) -> Option<Answered> {
        self.try_send(cluster, place, first, key).await.ok()
    }

    pub(super) async fn try_send(
        &self,
        cluster: &Cluster,
        place: Place,
        first: u64,
        key: &str,
    ) -> Result<Answered, Silence> {
        let (mut node, mut path, deadline) = (first, self.path.clone(), elapsed() + self.patience);
        for _ in 0..HOPS_MAX {
            let request = self.to_http(&path, key);
            let response =
                match cluster.world().flights.until(place, deadline, call(cluster, place, node, request)).await {
                    Some(Reply::Answer(response)) => response,
                    Some(Reply::NotDelivered(_)) => return Err(Silence::NotDelivered),
                    Some(Reply::Broken) | None => return Err(Silence::Unknown),
                };
            if response.status() != StatusCode::TEMPORARY_REDIRECT {
                return Ok(Answered::of(node, &response));
            }
            cluster.world().trace.sometimes(Point::RedirectFollowed);
            let location = response.headers().get("location").and_then(|location| location.to_str().ok());
            let target =
                |to: &str| Some((node_of_url(to)?, format!("/{}", to.strip_prefix("http://")?.split_once('/')?.1)));
            (node, path) = location.and_then(target).ok_or(Silence::Misdirected)?;
        }
        Err(Silence::Misdirected)
    }
}

/// Checks that a node serves requests: it acknowledges a write, and knows the leader of group 0. The write can be in
/// another group, but a node that has restarted refuses all reads until it hears from that leader.
pub async fn probe(cluster: &Cluster, node: u64) -> Result<(), String> {
    let write = Plain::set(&format!("probe/node.{node}"), "").within(Duration::from_secs(3));
    let write = write.with_key(ADMIN_KEY, node.is_multiple_of(2));
    match write.try_send(cluster, PROBES + node, node, "").await {
        Ok(told) if !told.status.is_success() => Err(format!("{} {}", told.status, told.body["detail"])),
        Ok(_) if cluster.node(node).is_some_and(|(_, it)| it.observe().leader.is_some()) => Ok(()),
        Ok(_) => Err("it knows no leader of group 0".to_owned()),
        Err(silence) => Err(format!("no response: {silence:?}")),
    }
}
