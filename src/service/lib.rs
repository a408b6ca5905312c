//! What a node does for its clients, in any protocol: reads, writes, rollouts, secrets, tokens and hooks.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod api;
pub mod hooks;
pub mod oidc;
pub mod secrets;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
