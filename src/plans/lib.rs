//! What a file means, whether a value suits its schema, and what to write. Nodes and commands decide that with the same
//! code.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

#[cfg(feature = "node")]
pub mod formats;
pub mod plan;
#[cfg(feature = "node")]
pub mod schema;
