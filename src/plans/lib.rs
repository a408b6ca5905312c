//! What a file means, whether a value suits its schema, and what to write. Nodes and commands decide that with the same
//! code.

#[cfg(feature = "node")]
pub mod formats;
pub mod plan;
#[cfg(feature = "node")]
#[cfg(feature = "node")]
pub mod schema;

#[cfg(feature = "node")]
use confman_core::syntax;
use confman_core::{base, model, wire};
