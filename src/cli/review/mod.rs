//! The commands that review changes before they are made, and report them afterwards.

pub(super) mod audit;
pub(super) mod change;
pub(super) mod hook;
pub(super) mod policy;
pub(super) mod recent;
pub(super) mod staged;
mod stages;
