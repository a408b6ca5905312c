//! The past: what releases have stored, sent and exported, and what the product no longer computes with.
//!
//! `encoding` has the old encodings with their sentinels. `model` and `wire` have the released Rust items of the modules
//! with these names, as adapters to the current ones. Other crates have such a folder too, because Rust keeps the methods
//! of a type in its crate. Only codecs and the root package import them. "How a type grows" in ARCHITECTURE.md has the rules.

pub mod convert;
pub mod encoding;
pub mod model;
pub mod wire;
