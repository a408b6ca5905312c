//! The laws of a cluster with several Raft groups. Source: `src/docs/groups.md`.
//!
//! The model checks all responses, in whichever group.
//! `replicas` checks what the nodes report, and the votes that they send.

mod replicas;

pub(super) use replicas::Replicas;

pub const ONE_GROUP: &str = "no namespace is accepted by two groups";
pub const BORN_ONCE: &str = "a group is born once";
pub const ABSTAINS: &str = "a replica without the state of its group does not vote";
pub const SETTLES: &str = "splits and moves end, and leave nothing over";
pub const UNNOTICED: &str = "with one group, frames are as without groups";
pub const SCALES: &str = "more groups make more writes";

/// The behavior that one of these laws requires.
pub(super) fn expected(law: &str) -> Option<&'static str> {
    Some(match law {
        ONE_GROUP => "Group 0 accepts the writes of a namespace before its split, and the new group after it.",
        BORN_ONCE => "A node makes a group once, and a majority has made it before its rows leave group 0.",
        ABSTAINS => "A replica votes only with the birth state and with all that this node had applied before.",
        SETTLES => "After the faults, each group is on its nodes and only there, and group 0 has no sealed rows.",
        UNNOTICED => "Before the first split, no frame has a log time or another group.",
        SCALES => "Groups write at the same time, each with its own log.",
        _ => return None,
    })
}
