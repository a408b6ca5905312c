//! The encodings of earlier format levels, with their sentinels.

#[cfg(feature = "node")]
pub(super) mod read_error;
#[cfg(feature = "node")]
pub(crate) mod schema_set;
