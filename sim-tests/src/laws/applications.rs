//! What reaches a program that follows its configuration. `model/applications.rs` checks the first law.
//!
//! Source: the documentation of `confman_client::Live`, and Consul's on "Blocking Queries".

use std::time::Duration;

pub const HOLDS: &str = "an application holds the state of a revision, and never goes back";
pub const CURRENT: &str = "an application becomes current when it can";

/// The time from the response to a write until an application without errors has it.
pub const WITHIN: Duration = Duration::from_secs(2);

/// A violation of [`CURRENT`]. It is reported at the end of the run, when the model can name its causes.
#[derive(Clone)]
pub struct Late {
    pub at: Duration,
    /// The request for what the application follows.
    pub path: String,
    pub what: String,
}
