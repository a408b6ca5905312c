//! The simulator. It runs complete Confman clusters on virtual time, reproducibly from a seed.
//!
//! madsim provides the executor and the clock. [`host`] simulates the disks, stores, connections and clocks of the
//! nodes, with their faults. A [`schedule`] defines the faults and their times as plain data. Meanwhile, [`clients`]
//! send the requests of a [`workload`], and [`laws`] and a [`model`] check their [history](laws::History). Each seed needs its own
//! process: some libraries have state per process, so a second run in the same process would differ.
//!
//! This crate needs `--cfg madsim`. Without it, it is empty.

#![cfg(madsim)]

pub mod archive;
pub mod clients;
pub mod cluster;
pub mod commands;
pub mod confidential;
pub mod coverage;
pub mod exemptions;
pub mod explain;
pub mod goal;
pub mod host;
pub mod laws;
pub mod logs;
mod lookup;
pub mod model;
pub mod nodes;
pub mod observation;
pub mod plain;
pub mod probes;
pub mod receiver;
pub mod run;
pub mod runtime;
pub mod scenes;
pub mod schedule;
pub mod search;
pub mod seed;
pub mod shrink;
pub mod sometimes;
mod strikes;
pub mod tokens;
pub mod trace;
pub mod workload;
pub mod world;
