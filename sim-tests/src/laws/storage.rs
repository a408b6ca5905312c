//! The laws of the log and the snapshots without a node. Their models are in `scenes/log.rs` and
//! `scenes/snapshots.rs`.
//!
//! Source: the documentation of `confman_storage::log`.

/// After a power loss, a log has its operations up to some record, and all that it has confirmed. It refuses damage.
pub const LOG: &str = "the log keeps what it has confirmed";
/// An older, incomplete or damaged snapshot never becomes the current one, and leaves no file.
pub const SNAPSHOTS: &str = "the newest complete snapshot is the current one";
