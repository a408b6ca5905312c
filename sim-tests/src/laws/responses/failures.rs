//! Describes a response for the [law of unavailable nodes](crate::laws::unavailable).

use std::time::Duration;

use super::Served;
use super::times::KEY_CHECK;
use crate::laws::unavailable::Failure;
use crate::model::is_token;
use crate::runtime::elapsed;

/// How long a request waits for a leader, or looks for a replica.
const LEADER_WAIT: Duration = Duration::from_millis(1_500);
/// `requests.inFlightMax` of the nodes, less a quarter for their own requests.
const ROOM: usize = 48;
/// The same for a link with a low limit.
const ROOM_OF_LINK: usize = 15;

/// `None` for any status but 307, 503, 504 and 507.
pub(super) fn describe(served: &Served<'_>, slug: &str) -> Option<Failure> {
    let status = served.status();
    if ![307, 503, 504, 507].contains(&status) {
        return None;
    }
    let knobs = &served.schedule.knobs;
    let is_write = !served.is_read();
    let timeouts = [
        served.duration("timeout"),
        knobs.write_timeout_ms.filter(|_| is_write).map(Duration::from_millis),
        served.has_cluster_key().then_some(KEY_CHECK),
    ];
    let timeout = timeouts.into_iter().flatten().fold(LEADER_WAIT, Duration::min);
    let body = served.response.body();
    Some(Failure {
        node: served.process.node,
        began: served.began,
        ended: elapsed(),
        is_write,
        is_stopping: served.is_stopping,
        status,
        slug: slug.to_owned(),
        target: served.header("location").and_then(node_in),
        may_blame_token: is_token(&served.credential()) && (body.is_empty() || served.says("the token")),
        blames_stop: served.says("this node is stopping"),
        blames_new_cluster: served.says("has just been formed"),
        is_verification: served.is_verification(),
        timeout,
        room: if knobs.limits.keys().any(|name| name.starts_with("link")) { ROOM_OF_LINK } else { ROOM },
        text: served.describe(),
    })
}

/// The last byte of the address of a node is its number.
fn node_in(url: &str) -> Option<u64> {
    let (address, _) = url.strip_prefix("http://")?.split_once(':')?;
    address.rsplit('.').next()?.parse().ok()
}
