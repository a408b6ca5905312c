//! The commands that run nodes on this machine.
//!
//! | file | contents |
//! |---|---|
//! | `serve.rs`, `logging.rs` | `confman serve`: runs one node; its log on stderr |
//! | `dev/` | `confman dev`: a local cluster of child processes |
//! | `configuration.rs` | loads the configuration of a node; `confman config` |

pub(super) mod configuration;
pub(super) mod dev;
mod logging;
pub(super) mod serve;
