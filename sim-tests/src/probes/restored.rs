//! Requests to the one node of a restored cluster.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::served;
use crate::model::Answered;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};
use crate::world::{RESTORED, Stop};

const PLACE: Place = FIRST_CLIENT + 981;

/// Restarts the node, and repeats a request until the node serves it.
pub async fn restart(onto: &Cluster, how: Stop, request: &Plain) -> Result<Answered, String> {
    onto.stop(RESTORED, how);
    onto.start(RESTORED);
    sleep(Duration::from_millis(50)).await;
    insist(onto, request).await
}

/// Repeats a request until the node serves it.
pub async fn insist(onto: &Cluster, request: &Plain) -> Result<Answered, String> {
    let give_up_at = elapsed() + served::WITHIN;
    while elapsed() < give_up_at {
        if let Some(told) =
            request.send(onto, PLACE, RESTORED, ADMIN_KEY).await.filter(|told| !told.status.is_server_error())
        {
            return Ok(told);
        }
        sleep(Duration::from_millis(50)).await;
    }
    Err(format!("the restored node does not serve {}", request.path))
}

/// The highest index up to which a group of a restored cluster has removed its history.
pub fn highest_floor(onto: &Cluster) -> u64 {
    let floor_of = |group| onto.node(RESTORED)?.1.history(group, u64::MAX)?.floor;
    newest_registry(onto).ids().filter_map(floor_of).map(|floor| floor.index.0).max().unwrap_or(0)
}
