//! The commands for many entries at once.
//!
//! | file | contents |
//! |---|---|
//! | `export.rs`, `export/`, `import.rs` | `confman export` and `import` |
//! | `formats.rs` | the values of `--format`, and the options that help with a file |
//! | `folder/` | `confman pull` and `apply` |
//! | `promote.rs` | `confman promote` |
//! | `plan/` | shows, checks and writes the plans of these commands, of `rollback --to` and of `namespaces delete` |

pub(super) mod export;
pub(super) mod folder;
pub(super) mod formats;
pub(super) mod import;
pub(super) mod plan;
pub(super) mod promote;
