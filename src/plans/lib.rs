//! What a file means, whether a value suits its schema, and what to write. Nodes and commands decide that with the same
//! code.

#[cfg(feature = "node")]
pub mod formats;
pub mod plan;
#[cfg(feature = "node")]
pub mod schema;
