//! The released forms of this crate. [`confman_core::released`] explains them.

pub mod api;
pub(crate) mod encoding;
pub mod hooks;
#[cfg(test)]
mod tests;

use confman_consensus::released::raft;
use confman_core::released::{convert, model};
use confman_storage::released::{keys, watch};
