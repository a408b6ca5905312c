//! The past: what releases have stored, sent and exported, and what the product no longer computes with.
//!
//! `encoding` has the old encodings with their sentinels. Each other folder has the released Rust items of the module
//! with its name, as adapters to the current ones. Only codecs and re-exports import this module. "How a type grows" in
//! ARCHITECTURE.md has the rules.

#[cfg(feature = "node")]
pub(crate) mod api;
#[cfg(feature = "node")]
pub(crate) mod apply;
pub(crate) mod client;
mod convert;
pub(crate) mod encoding;
#[cfg(feature = "node")]
pub(crate) mod hooks;
#[cfg(feature = "node")]
pub(crate) mod keys;
pub(crate) mod model;
#[cfg(feature = "node")]
pub(crate) mod raft;
#[cfg(feature = "node")]
mod schema;
#[cfg(all(test, feature = "node"))]
mod tests;
#[cfg(feature = "node")]
pub(crate) mod watch;
pub(crate) mod wire;
