//! The commands that show, change and measure a running cluster. `members.rs` is `confman cluster`.

pub(super) mod bench;
pub(super) mod debug;
pub(super) mod group;
pub(super) mod members;
pub(super) mod status;
