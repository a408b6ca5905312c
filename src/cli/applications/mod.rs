//! The commands that give entries and their changes to other programs.
//!
//! | file | contents |
//! |---|---|
//! | `run.rs`, `restart.rs` | `confman run`: a command with entries as environment variables, restarted when they change |
//! | `names.rs` | the names of the variables |
//! | `init.rs` | forwards signals and reaps orphans |
//! | `job.rs` | the process group of that command, and its terminal |
//! | `render/`, `template/` | `confman render`: a file with entries, updated when they change |
//! | `feed.rs` | what `run` and `render` share: the selection and the cache |
//! | `health/` | whether the application works with its values |
//! | `shell.rs` | the shell of `--check`, `--exec` and `--health` |
//! | `instances.rs` | `confman instances` |
//! | `watch.rs` | `confman watch` |

mod feed;
mod health;
mod init;
pub(super) mod instances;
mod job;
mod names;
pub(super) mod render;
mod restart;
pub(super) mod run;
mod shell;
mod template;
pub(super) mod watch;
