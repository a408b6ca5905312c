//! What protocols call. It works on any node, whichever groups it has.

pub(crate) mod backup;
pub(crate) mod caller;
pub(crate) mod compare;
pub mod duties;
pub(crate) mod feed;
pub mod hooks;
pub(crate) mod journal;
pub(crate) mod reader;
pub(crate) mod recent;
pub(crate) mod repairs;
pub(crate) mod requests;
pub(crate) mod search;
pub(crate) mod secrets;
pub(crate) mod services;
pub(crate) mod submit;
pub(crate) mod tickets;
pub(crate) mod warnings;

pub use self::caller::{Caller, Credentials, Ended, Proof};
pub use self::feed::{Feed, Message};
pub use self::hooks::Hooks;
pub use self::journal::Journal;
pub use self::reader::{Client, Disclosed, ReadOptions, Reader, Refusal, ResourceFilter};
pub use self::recent::{RecentFilter, RecentPage};
pub use self::repairs::EarlierValue;
pub use self::secrets::KeyStatus;
pub use self::services::{ServiceOptions, ServiceParts, Services};
pub use self::submit::{Intent, Submission, SubmitError};
pub use self::warnings::{WriteSummary, plain_over_secret};
