//! The endpoints of the REST API, each with its handler. `routes` has the table of all.

pub(super) mod api_keys;
pub(super) mod audit;
pub(super) mod backup;
pub(super) mod changes;
pub(super) mod cluster;
pub(super) mod config;
mod current;
pub(super) mod diff;
pub(super) mod file;
pub(super) mod groups;
pub(super) mod health;
pub(super) mod hooks;
pub(super) mod identity;
pub(super) mod list;
pub(super) mod members;
pub(super) mod metrics;
pub(super) mod namespaces;
pub(super) mod past;
mod patch;
pub(super) mod policies;
pub(super) mod quotas;
mod resources;
pub(super) mod search;
pub(super) mod secrets;
pub(super) mod tickets;
pub(super) mod txn;
pub(super) mod watch;
