//! The released forms of this crate. [`confman_core::released`] explains them.

mod schema;

use confman_core::released::{convert, model};
