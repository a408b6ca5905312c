//! The simulated host: everything outside the process of a node, on virtual time and determined by the seed.

pub mod clock;
pub mod entropy;
pub mod files;
pub mod flights;
pub mod lifeline;
pub mod meter;
pub mod net;
pub mod points;
pub mod receivers;
pub mod spawn;
pub mod store;
pub mod workers;
