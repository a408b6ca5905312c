//! The client of the REST API. It reaches the outside only through traits, so the simulator runs it too.

#[path = "mod.rs"]
pub mod client;

use confman_core::{base, host, model, wire};
use confman_plans::plan;
