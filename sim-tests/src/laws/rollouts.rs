//! What a rollout promises besides its responses, which the model checks.
//!
//! Source: the guide on rollouts, and ADR 006.

use std::time::Duration;

pub const EVIDENCE: &str = "a stage passes only if its canaries have run the change";
pub const CAUSES: &str = "the leader picks, passes and aborts only as documented";
pub const ENDS: &str = "a good change is published, and a bad one stops at its canaries";
pub const QUIET: &str = "steady reports add no log entry, and a restore ends each overlay";

/// Both waits of the nodes.
pub const WAIT: Duration = Duration::from_millis(400);
