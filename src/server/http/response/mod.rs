//! How responses are made: their standard headers, errors, parts, compression and cache.

pub(super) mod answer;
pub(super) mod cache;
pub(super) mod denial;
pub(super) mod gzip;
pub(super) mod parts;
pub(super) mod problem;
pub(super) mod shape;
mod slow;
pub(super) mod stale;
