//! What a node does for its clients, in any protocol. Each folder imports only those below it:
//!
//! | folder | content |
//! |---|---|
//! | `features` | what protocols call: a submission for each write, a reader for all reads, and one place for each feature |
//! | `rollouts` | the reports of running applications, the entries that each one gets, and the stages of rollouts |
//! | `health` | the alarms of the node and its cluster, and the state of an upgrade |
//! | `routing` | finds the Raft group of a request, on this node or on another one, and combines several |
//! | `replica` | the API actor of one group on this node, and the reads of its state |
//! | `oidc`, `secrets` | verify tokens, and encrypt values |

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod features;
pub mod health;
pub mod oidc;
pub mod replica;
pub mod rollouts;
pub mod routing;
pub mod secrets;
#[cfg(any(test, feature = "testing"))]
pub mod testing;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
