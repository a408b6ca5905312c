//! What protocols call. It works on any node, whichever groups it has.

pub(super) mod caller;
pub(super) mod compare;
pub(super) mod feed;
pub(super) mod health;
pub(super) mod hook_credentials;
pub(super) mod hooks;
pub(super) mod journal;
pub(super) mod reader;
pub(super) mod recent;
pub(super) mod repairs;
pub(super) mod requests;
pub(super) mod search;
pub(super) mod secrets;
pub(super) mod services;
pub(super) mod submit;
pub(super) mod warnings;
