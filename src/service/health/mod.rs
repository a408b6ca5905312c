//! The health of this node and of its cluster: what needs an operator, and when a leader should hand over.
//!
//! The Health actor owns what must be remembered for that. All other conditions are computed when somebody asks, from
//! the views that the other actors publish. So a report never waits for an actor that hangs.
//!
//! | file | content |
//! |---|---|
//! | `actor` | the Health actor |
//! | `report` | what a node says about itself |
//! | `members`, `no_report` | collect the reports of all members, or why one has sent none |
//! | `alarms`, `clocks` | compare the members with each other |
//! | `warnings`, `timers` | word the conditions of single nodes |
//! | `groups` | the state of each Raft group |
//! | `upgrade` | when the cluster may take the next format level |
//! | `handover` | tells Raft why a leader cannot serve clients |
//! | `metrics` | the same facts for Prometheus |
//!
//! Any part of a node reports a condition with `Metrics::register_check`, and a task with `RaisedAlarms`. Nodes send
//! their conditions with their reports, so `GET /cluster` has those of all members that the node reaches.

mod actor;
mod clocks;
mod groups;
mod handover;
mod members;
mod metrics;
mod mismatches;
mod no_report;
#[cfg(test)]
mod pinned;
mod report;
#[cfg(test)]
mod tests;
mod timers;
mod upgrade;
mod warnings;

pub use self::actor::{HealthActor, HealthHandle, HealthOptions};
pub use self::groups::GroupView;
pub use self::members::{ClusterView, MemberView, VoterReports};
pub use self::mismatches::Alarm;
pub use self::report::{HistoryLimits, NodeReport, Reads};
pub use self::timers::{OVERDUE_AFTER, Obstacle, Overdue, TimerStatus};
pub use self::upgrade::{Upgrade, Waits, outdated_advice, raise_level};
