//! The laws for a cluster in which a majority is healthy and well connected, while all other faults stay.
//!
//! The idea is TigerBeetle's liveness mode. The bounds are Confman's own.

pub mod blame;
pub mod catch_up;
pub mod current;
pub mod service;

/// On a slow network without faults, a write at the leader does not wait for the one before it.
pub const PIPELINED: &str = "a write takes one round trip";
/// Also while it is cut off, and never with an older state.
pub const RESTARTS: &str = "a node that was stopped cleanly serves eventual reads";
/// It keeps its leader, and elects another one after a crash. Reads do not wait for the disks of followers.
pub const ONLY_SLOW: &str = "a slow majority makes the cluster slow, and no more";
/// After any number of commits. Another node leads.
pub const STILL_COUNTS: &str = "a node whose store hangs still counts for a majority";
/// The elections are few, and whatever one possible leader could serve is served.
pub const SETTLES: &str = "with two troubles, the leadership settles where it serves the most";

pub(super) fn expected(law: &str) -> Option<&'static str> {
    Some(match law {
        service::SERVES => "A healthy majority serves writes and linearizable reads, whatever the other nodes do.",
        service::KEEPS_LEADER => "A leader in the healthy majority remains the leader.",
        current::NAME => "A node with old data reports its age. Unless it catches up, it is unready and ends watches.",
        blame::NAME => "The merged report names each faulty node, or both ends of a faulty link, and blames no other.",
        catch_up::NAME => "A member catches up in a time and with bytes in proportion to what it lacks.",
        PIPELINED => "A write at the leader takes at most 1.2 round trips, and the time of the disks.",
        RESTARTS => "After a clean stop, a node that is cut off serves at least the state that it has served before.",
        ONLY_SLOW => "With slow disks, a group keeps its leader, replaces a crashed one, and serves reads at once.",
        STILL_COUNTS => "A node whose store hangs stores entries, votes, and leaves the leadership to another node.",
        SETTLES => "With two troubles, elections are rare, and writes and secrets work if any leader could serve them.",
        _ => return None,
    })
}
