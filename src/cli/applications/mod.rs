//! The commands that give entries and their changes to other programs.
//!
//! | file | contents |
//! |---|---|
//! | `run.rs`, `restart.rs` | `confman run`: a command with entries as environment variables, restarted when they change |
//! | `job.rs` | the process group of that command, and its terminal |
//! | `render.rs`, `template.rs` | `confman render`: a file with entries, updated when they change |
//! | `feed.rs` | what `run` and `render` share: the selection and the cache |
//! | `watch.rs` | `confman watch` |

mod feed;
mod job;
pub(super) mod render;
mod restart;
pub(super) mod run;
mod template;
pub(super) mod watch;
