//! The released forms of this crate. [`confman_core::released`] explains them.

pub mod encoding;
pub mod raft;

use confman_core::released::{convert, model};
