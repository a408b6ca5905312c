//! Confman: a distributed configuration service.
//!
//! A node consists of a few message-passing actors on top of traits for all I/O. The modules, from the bottom up
//! (imports only point downward, which `tests/tidy.rs` enforces):
//!
//! | module | contents |
//! |---|---|
//! | [`base`] | ids, limits, time |
//! | [`model`] | the pure state machine: commands, transition, audit chain |
//! | [`host`] | everything outside the process, as traits |
//! | [`metrics`] | what a node measures, as text for Prometheus |
//! | [`peer`] | frames, handshake and multiplexed links between nodes |
//! | [`log`] | the write-ahead log and snapshot files |
//! | [`keys`] | the layout of keys in the store |
//! | [`watch`] | watches: clients wait for changes |
//! | [`apply`] | the Apply actor: applies committed entries to the store |
//! | [`audit`] | the Audit actor: queries and background verification |
//! | [`raft`] | openraft, its storage and network adapters, the Raft actor |
//! | [`api`] | the API actor: admission, routing to the leader |
//! | `syntax` | YAML and JSON as text and as a tree |
//! | [`wire`] | public JSON shapes |
//! | `formats` | reads and writes files of entries |
//! | [`schema`] | checks values against JSON Schemas, within a budget |
//! | `plan` | from what is and what is wanted to steps, warnings and transactions |
//! | [`secrets`] | the encryption of secrets |
//! | [`hooks`] | the messages of webhooks |
//! | [`oidc`] | tokens of an identity provider |
//! | [`http`] | the axum router |
//! | [`config`] | parses the configuration of a node |
//! | [`node`] | starts a node, and connects its actors |
//! | [`inspect`] | reads a data directory, a log, a snapshot or a backup without a node |
//! | [`real`] | the host on tokio, std files, fjall and TCP |
//! | [`client`] | the Rust client, over a trait for its network |
//! | [`cli`] | the subcommands |
//!
//! A program that only needs the client enables the feature `client` alone, and builds a fraction of the dependencies.
//! The feature `node` alone includes neither [`real`] nor [`cli`]: a program that embeds a node provides its own host.

#[cfg(feature = "node")]
pub mod api;
#[cfg(feature = "node")]
pub mod apply;
#[cfg(feature = "node")]
pub mod audit;
pub mod base;
#[cfg(feature = "program")]
pub mod cli;
pub mod client;
#[cfg(feature = "node")]
pub mod config;
#[cfg(feature = "node")]
mod formats;
#[cfg(feature = "node")]
pub mod hooks;
pub mod host;
#[cfg(feature = "node")]
pub mod http;
#[cfg(feature = "node")]
pub mod inspect;
#[cfg(feature = "node")]
pub mod keys;
#[cfg(feature = "node")]
pub mod log;
#[cfg(feature = "node")]
pub mod metrics;
pub mod model;
#[cfg(feature = "node")]
pub mod node;
#[cfg(feature = "node")]
pub mod oidc;
#[cfg(feature = "node")]
pub mod peer;
#[doc(hidden)]
pub mod plan;
#[cfg(feature = "node")]
pub mod raft;
#[cfg(feature = "client")]
pub mod real;
mod released;
#[cfg(feature = "node")]
pub mod schema;
#[cfg(feature = "node")]
pub mod secrets;
mod syntax;
#[cfg(feature = "node")]
pub mod watch;
pub mod wire;
