//! Black-box tests of the real binary: processes, ports, disks and signals as in production.
//!
//! `CONFMAN_BIN` selects another binary than the one that cargo built. `kill_leader`, `pairs` and `race` have variables
//! for more rounds. `scripts/tests black-box` runs the tests as `make test` does.

mod app;
mod audit;
mod backup;
mod bench;
mod catch_up;
mod certificates;
mod cli;
mod client;
mod clients;
mod configuration;
mod confined;
mod consistency;
mod crowded;
mod daily;
mod damage;
mod dev;
mod disk_full;
mod docs;
mod environments;
mod formats;
mod golden;
mod groups;
mod history;
mod hostile;
mod import;
mod inspect;
mod keys;
mod kill_leader;
mod members;
mod metrics;
mod mistakes;
mod moved;
mod namespaces;
mod new_cluster;
mod no_quorum;
mod oidc;
mod once;
mod outage;
mod pairs;
mod race;
mod readers;
mod reads_and_writes;
mod recovery;
mod released;
mod reviews;
mod roles;
mod rolling;
mod rollouts;
mod run;
mod serve;
mod spring;
mod stalls;
#[path = "../support/mod.rs"]
mod support;
mod swagger;
mod terminal;
mod tls;
mod traces;
mod user;
mod watch;
mod watch_client;
mod wiped;
