//! Black-box tests of the real binary: processes, ports, disks and signals as in production.
//!
//! `CONFMAN_BIN` selects another binary than the one that cargo built. `CONFMAN_SOAK=60` sets the duration of the test
//! that kills leaders, in seconds. `pairs` and `race` have variables for more rounds. The tests start whole clusters:
//! run them with `--test-threads=1` on a small machine.

mod backup;
mod bench;
mod catch_up;
mod cli;
mod client;
mod configuration;
mod consistency;
mod crowded;
mod damage;
mod dev;
mod disk_full;
mod docs;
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
mod no_quorum;
mod oidc;
mod once;
mod pairs;
mod race;
mod reads_and_writes;
mod released;
mod roles;
mod rolling;
mod run;
mod serve;
#[path = "../support/mod.rs"]
mod support;
mod swagger;
mod terminal;
mod tls;
mod traces;
mod watch;
mod watch_client;
mod wiped;
