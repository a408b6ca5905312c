//! What happens to a request before its handler: its caller, its form, and the way to its group or its leader.

pub(super) mod accept;
pub(super) mod admit;
pub(super) mod auth;
pub(super) mod body;
pub(super) mod conditional;
pub(super) mod consistency;
pub(super) mod path;
pub(super) mod query;
pub(super) mod rate;
pub(super) mod read;
pub(super) mod relay;
pub(super) mod session;
mod token_grants;
pub(super) mod write;
