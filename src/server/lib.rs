//! A whole node without a host: its protocols over HTTP, the start of its actors, and the inspection of its files.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

pub mod http;
pub mod inspect;
pub mod node;

#[cfg(test)]
confman_core::lower_limits_before_tests!();
