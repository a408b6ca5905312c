//! The released forms of this crate. [`confman_core::released`] explains them.

mod http;

pub use confman_service::released::api::ApiHandle;
