//! Confman: a distributed configuration service.
//!
//! - To talk to a cluster, use [`client`]. [`wire`] has its requests and responses, and [`real`] its network.
//! - To embed a node, use [`node`]. It needs a [`config`] and a [`host`], like that of [`real`].
//! - [`base`] has the IDs, times and limits of both.
//!
//! Hidden items are the inside of a node, or old forms that earlier releases have exported. `ARCHITECTURE.md` lists the
//! layers, and its section "How a type grows" says what a release promises.
//!
//! A program that only needs the client enables the feature `client` alone, and builds a fraction of the dependencies.
//! The feature `node` alone includes neither [`real`] nor the commands: a program that embeds a node provides its own host.

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod api;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod apply;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod audit;
pub mod base;
#[cfg(feature = "program")]
#[doc(hidden)]
pub mod cli;
pub mod client;
#[cfg(feature = "node")]
pub mod config;
#[cfg(feature = "node")]
mod formats;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod hooks;
pub mod host;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod http;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod inspect;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod keys;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod log;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod metrics;
#[doc(hidden)]
pub mod model;
#[cfg(feature = "node")]
pub mod node;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod oidc;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod peer;
#[doc(hidden)]
pub mod plan;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod raft;
#[cfg(feature = "client")]
pub mod real;
mod released;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod schema;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod secrets;
mod syntax;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod watch;
pub mod wire;
