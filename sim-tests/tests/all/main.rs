//! The integration tests of the simulator. They are one program, because each one would compile the node again.
#![cfg(madsim)]

mod commands;
mod explain;
mod faults;
mod goal;
mod host;
mod like;
mod points;
mod program;
mod rare;
mod scenes;
#[path = "../../../tests/support/skip.rs"]
mod skip;
#[path = "../../../tests/support/wait.rs"]
mod wait;
