//! Planned work costs no availability.
//!
//! Source: "Changing the cluster" in the guide on operation, and the guide on groups.

pub const NAME: &str = "without faults, a step of an operator needs no retry and no election";
