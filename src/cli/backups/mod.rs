//! The commands that write, restore and verify backups.
//!
//! | file | contents |
//! |---|---|
//! | `backup.rs`, `restore.rs`, `inspect.rs` | the commands |
//! | `offline.rs` | what they share |
//! | `salvage.rs` | a backup from data directories, for `restore` |

pub(super) mod backup;
pub(super) mod inspect;
pub(super) mod offline;
pub(super) mod restore;
mod salvage;
