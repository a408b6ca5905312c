//! What a node does for its clients, in any protocol: reads, writes, rollouts, secrets, tokens and hooks.

pub mod api;
pub mod hooks;
pub mod oidc;
pub mod secrets;

use confman_consensus::{peer, raft};
use confman_core::{base, config, host, metrics, model, wire};
use confman_core::{debug, error, info, warn};
use confman_plans::schema;
use confman_storage::{apply, audit, keys, watch};

#[cfg(test)]
confman_core::lower_limits_before_tests!();
