use super::History;
use crate::world::{Death, World};

/// The most requests that a report names.
const SUSPECTS_MAX: usize = 5;

/// A node stops itself only after an error of its disk, and never with a panic.
///
/// ARCHITECTURE.md: a broken invariant stops the node. So a node that stops without a fault has found a broken
/// invariant.
pub fn check(world: &World, history: &History) -> Result<(), String> {
    let deaths = world.deaths();
    let has_cause =
        |death: &Death| world.disk(death.node).has_hurt(death.incarnation) && !death.reason.contains("panicked");
    let unprovoked = deaths.iter().find(|death| !has_cause(death));
    let Some(Death { node, incarnation, reason, at }) = unprovoked else { return Ok(()) };
    let mut what = format!("node {node} (incarnation {incarnation}) stopped itself, unprovoked: {reason}");
    let suspects = history.unanswered(*node, *at, SUSPECTS_MAX);
    if !suspects.is_empty() {
        what += "\n  the last requests that it has not responded to, newest first:";
    }
    for suspect in suspects {
        what += &format!("\n    at {:.3} s, {} ({})", suspect.began.as_secs_f64(), suspect.text, suspect.id);
    }
    Err(what)
}

pub const NAME: &str = "no node stops itself without a cause";
