//! What all other crates share: names and times, the traits of the host, the state machine, and the JSON of the API.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod base;
#[cfg(feature = "node")]
pub mod config;
pub mod host;
#[cfg(feature = "node")]
pub mod metrics;
pub mod model;
pub mod syntax;
pub mod wire;

#[cfg(test)]
lower_limits_before_tests!();
