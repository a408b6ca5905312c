//! A whole node without a host: its protocols over HTTP, the start of its actors, and the inspection of its files.

pub mod http;
pub mod inspect;
pub mod node;

use confman_consensus::{peer, raft};
use confman_core::{base, config, host, metrics, model, syntax, wire};
use confman_core::{debug, error, info, info_span, warn};
use confman_plans::{formats, plan, schema};
use confman_service::{api, hooks, oidc, secrets};
use confman_storage::{apply, audit, keys, log};

#[cfg(test)]
confman_core::lower_limits_before_tests!();
