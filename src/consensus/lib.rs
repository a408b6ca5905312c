//! How replicas agree: Raft, and the connections between nodes.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod peer;
pub mod raft;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
