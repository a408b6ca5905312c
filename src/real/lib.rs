//! The host on a real machine. No crate of the node depends on this one.

#[path = "mod.rs"]
pub mod real;

use confman_core::{base, host};
#[cfg(feature = "node")]
use confman_core::{config, debug, debug_span, error, info, metrics, warn};
