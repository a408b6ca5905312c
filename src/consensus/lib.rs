//! How replicas agree: Raft, and the connections between nodes.

pub mod peer;
pub mod raft;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
