//! The released encodings that requests between nodes still have.

pub(super) use crate::released::encoding::schema_set;
