//! The released handles of `api/`, and the types in their signatures. Each method calls the current one.

mod backend;
mod errors;
mod groups;
mod handle;
mod pages;
mod secrets;
#[cfg(test)]
mod tests;
mod watches;
mod writes;

pub use backend::{Backend, OpenBackup, OpenBackupAt, OpenState};
pub use errors::{Hidden, ReadError};
pub use groups::Groups;
pub use handle::{ApiHandle, NamespacesAnswer, Pending};
pub use pages::{DiffAnswer, EntryPage, Found, HistoryAnswer, ListAnswer, ResourcePage, Tree};
pub use secrets::Disclosure;
pub use watches::{Feed, GroupWatcher};
pub use writes::{Consensus, SubmitError, WriteError};
