//! The released forms of this crate. [`confman_core::released`] explains them.

pub mod apply;
pub mod keys;
pub mod watch;

use confman_core::released::{convert, model};
