//! The laws of a cluster with several Raft groups. Source: `src/docs/groups.md`.
//!
//! `lineage` applies all other laws to each group. `ledger` has the laws for reads over several groups: each of its
//! keys has one writer, which repeats a write until it knows the outcome, so it knows every state exactly.
//! `replicas` checks what the nodes report, and the votes that they send.

mod ledger;
mod lineage;
mod replicas;
#[cfg(test)]
mod tests;

pub use ledger::{Cut, Done, Followed, Ledger, Name, State};
pub use lineage::{Lineage, group_of};
pub(super) use replicas::Replicas;

pub const KEPT: &str = "no acknowledged write is lost over a split or move";
pub const ONE_GROUP: &str = "no namespace is accepted by two groups";
pub const VERSIONS: &str = "any version gives that state or newer, or a refusal";
pub const SEAM: &str = "a watcher over a split sees each revision once, in order";
pub const ONCE: &str = "a retry over a split is done once";
pub const CAUSES: &str = "a read over groups is causally closed";
pub const CHAINS: &str = "audit chains verify from their anchors, and merge by time";
pub const BORN_ONCE: &str = "a group is born once";
pub const ABSTAINS: &str = "a replica without the state of its group does not vote";
pub const SETTLES: &str = "splits and moves end, and leave nothing over";
pub const UNNOTICED: &str = "with one group, frames are as without groups";
pub const SCALES: &str = "more groups make more writes";

/// The behavior that one of these laws requires.
pub(super) fn expected(law: &str) -> Option<&'static str> {
    Some(match law {
        KEPT => "Every node shows all acknowledged writes, in whichever group they are now.",
        ONE_GROUP => "Group 0 accepts the writes of a namespace before its split, and the new group after it.",
        VERSIONS => "A read sees all that its session or version has seen, in any group and on any node.",
        SEAM => "A watch delivers each revision once and complete, and those of a namespace in order.",
        ONCE => "A write that is repeated with its idempotency key gets its first result, also after a split.",
        CAUSES => "A read over groups that shows a write also shows all earlier writes of the same session.",
        CHAINS => "The audit log has each change once, ordered by time, group and index, in valid chains.",
        BORN_ONCE => "A node makes a group once, and a majority has made it before its rows leave group 0.",
        ABSTAINS => "A replica votes only with the birth state and with all that this node had applied before.",
        SETTLES => "After the faults, each group is on its nodes and only there, and group 0 has no sealed rows.",
        UNNOTICED => "Before the first split, no frame has a log time or another group.",
        SCALES => "Groups write at the same time, each with its own log.",
        _ => return None,
    })
}
