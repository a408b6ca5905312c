//! The commands that write, restore and verify backups.
//!
//! | file | contents |
//! |---|---|
//! | `backup.rs`, `restore.rs`, `inspect.rs` | the commands |
//! | `offline.rs` | what they share |
//! | `master_key.rs` | whether a master key fits, for `inspect` |
//! | `salvage.rs` | a backup from data directories, for `restore` |

pub(super) mod backup;
pub(super) mod inspect;
mod master_key;
pub(super) mod offline;
pub(super) mod restore;
mod salvage;
