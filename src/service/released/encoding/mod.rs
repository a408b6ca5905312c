//! The frozen encodings of requests between nodes, and of their errors.

pub(crate) mod errors;
pub(crate) mod schema_set;

pub(crate) use confman_core::released::encoding::{Sentinel, with_sentinels};
