//! What protocols call. It works on any node, whichever groups it has.

mod audit_event;
pub(super) mod caller;
mod compare;
pub(super) mod disclosure;
pub(super) mod feed;
pub(in crate::api) mod hook_credentials;
pub(super) mod hooks;
pub(super) mod reader;
pub(super) mod references;
pub(super) mod search;
pub(super) mod submit;
pub(in crate::api) mod warnings;
