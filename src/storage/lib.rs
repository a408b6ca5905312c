//! What one replica stores: its log, its rows, and the actors that apply, watch and audit them.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod apply;
pub mod audit;
pub mod keys;
pub mod log;
pub mod watch;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
