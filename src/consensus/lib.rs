//! How replicas agree: Raft, and the connections between nodes.

pub mod peer;
pub mod raft;

use confman_core::{base, config, host, metrics, model};
use confman_core::{debug, error, info, warn};
use confman_storage::{apply, log};

#[cfg(test)]
confman_core::lower_limits_before_tests!();
