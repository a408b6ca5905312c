//! The commands that configure nodes, and run them on this machine.
//!
//! | file | contents |
//! |---|---|
//! | `serve.rs`, `logging.rs` | `confman serve`: runs one node; its log on stderr |
//! | `reload.rs` | what a node does at SIGHUP |
//! | `journal/` | what a node remembers for `confman debug` |
//! | `dev/` | `confman dev`: a local cluster of child processes |
//! | `init/` | `confman init`: the files of a cluster for production |
//! | `nearby.rs` | refuses an empty cluster beside existing data |
//! | `configuration.rs` | loads the configuration of a node; `confman config` |

pub(super) mod configuration;
pub(super) mod dev;
pub(super) mod init;
pub(super) mod journal;
mod logging;
mod nearby;
mod reload;
pub(super) mod serve;
