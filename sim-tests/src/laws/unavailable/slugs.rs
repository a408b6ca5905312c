//! What each kind of 503 needs besides an obstacle. Source: "Consistency" and "Errors" in the guide on the REST API.
//!
//! A node passes on the refusals of the replicas of other groups, so these rules cover requests that use only group 0.

use confman_core::base::GroupId;

use super::demand::Demand;
use super::obstacles::Obstacles;

/// Why the slug of a failure is wrong, even if the node could not serve the request.
pub(super) fn find_mismatch(obstacles: &Obstacles<'_>, demand: &Demand) -> Option<&'static str> {
    let failure = obstacles.failure;
    if demand.groups().len() > 1 || failure.is_stopping || !obstacles.has_replica(GroupId::MAIN) {
        return None;
    }
    match failure.slug.as_str() {
        "not-a-member" => Some("the node was a member"),
        "no-leader" if demand.leaders.is_empty() => Some("the request needed no leader"),
        "overloaded" if failure.blames_stop && obstacles.of_node().is_none() => Some("the node was not stopping"),
        "version-not-reached" if !failure.blames_new_cluster => find_version_mismatch(obstacles, demand),
        _ => None,
    }
}

fn find_version_mismatch(obstacles: &Obstacles<'_>, demand: &Demand) -> Option<&'static str> {
    let failure = obstacles.failure;
    let index = *demand.entries.get(&GroupId::MAIN)?;
    if demand.leaders.is_empty() && obstacles.has_applied(GroupId::MAIN, index) {
        return Some("the node had each version that the request needed");
    }
    // A fast clock shortens the wait.
    let is_early = failure.ended - failure.began < failure.timeout && obstacles.of_node().is_none();
    is_early.then_some("the node did not wait for the version until the timeout")
}
