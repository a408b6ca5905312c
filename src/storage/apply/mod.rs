//! The Apply actor. It converts committed log entries to rows, with one atomic commit to the store for each Raft batch.
//!
//! A batch contains everything that its entries change, with the applied log id, the log time, the audit head and the
//! state hash. A store is therefore never between two entries. The batch is committed first, then published, then the
//! results are returned. Commits are not synced, so the store can be lost at any time. It is rebuilt from snapshot and
//! log. A damaged store is set aside and never repaired.
//!
//! A small file contains the name of the current store (`pointer.rs`). A snapshot can therefore fill a new store, which
//! then replaces the current one with a single rename. Readers use a [`crate::keys::StateView`], a consistent view of
//! the current store. It keeps its store alive even after that was replaced.
//!
//! The actor applies a few small writes itself, if their rows are in memory and the store can commit at once. All other
//! batches run on another thread.
//!
//! A store without its journal counts as damaged, even if that was empty: fjall would forget its sequence number, and old rows
//! would hide new ones.

mod actor;
mod checked;
mod cuts;
mod disk_space;
mod erase;
mod error;
mod fork;
mod hash;
mod install;
mod machine;
mod open;
mod overlay;
mod pointer;
mod published;
mod scrub;
mod signals;
mod sweep;
mod trim;
mod types;
mod usage;
mod waiters;

#[cfg(test)]
mod tests;

pub use actor::ApplyHandle;
pub use disk_space::DiskSpace;
pub use error::{ApplyError, Stopped};
pub use fork::{Fork, ForkBase};
pub use hash::row_hash;
pub use install::RowSource;
pub use open::remove_stores;
#[cfg(any(test, feature = "testing"))]
pub use overlay::apply_one;
pub use overlay::model_view;
pub use pointer::current_store;
pub use published::SnapshotView;
pub use signals::GroupSignals;
pub use types::{ApplyEntry, ApplyPayload, ApplySettings, ApplyStatus, SnapshotMetaParts};
