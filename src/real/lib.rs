//! The host on a real machine: tokio, files and clocks of the operating system, fjall, TCP, and hyper for REST.
//!
//! Only this crate may use them, and no crate of the node depends on it.
//!
//! Blocking work runs on its own threads (`pool.rs`): each file has an ordered queue,
//! and `workers.rs` has the threads for the store and for long computations. Sockets and timers belong to tokio.
//!
//! **System calls** that the standard library lacks go through `rustix`. `unsafe` is for those that it has no safe function
//! for, like the ones in `real/unix.rs`. `rustix` bypasses the C library, so a test cannot intercept it with `LD_PRELOAD`.
//!
//! A view of a store consists of the rows of the last commits, which are immutable, and a snapshot of the tables
//! (`stores/engine.rs`). A timer measures whether the runtime is blocked (`blocked.rs`).

// The simulator does not run this crate.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(feature = "node")]
mod bearer;
#[cfg(feature = "node")]
mod blocked;
mod cache;
mod client;
mod clock;
mod counted;
#[cfg(feature = "node")]
mod data_dir;
mod detached;
mod entropy;
#[cfg(feature = "node")]
mod files;
#[cfg(feature = "node")]
mod http;
pub mod instance;
#[cfg(feature = "node")]
mod lifeline;
#[cfg(feature = "node")]
mod listen;
#[cfg(feature = "node")]
mod net;
#[cfg(feature = "node")]
mod open;
#[cfg(feature = "node")]
mod open_files;
#[cfg(feature = "node")]
pub mod output;
#[cfg(feature = "node")]
mod peer_names;
#[cfg(feature = "node")]
mod pool;
#[cfg(feature = "node")]
mod priority;
#[cfg(feature = "node")]
mod private;
#[cfg(feature = "node")]
mod process;
#[cfg(feature = "node")]
mod proxy;
#[cfg(feature = "node")]
mod read_only;
#[cfg(feature = "node")]
mod receivers;
pub mod replace;
mod resolver;
#[cfg(feature = "node")]
pub mod signal_mask;
mod sockets;
#[cfg(feature = "node")]
mod spawn;
#[cfg(feature = "node")]
mod stores;
#[cfg(feature = "node")]
mod temporary;
#[cfg(feature = "program")]
pub mod time_zone;
#[cfg(feature = "tls")]
mod tls;
#[cfg(feature = "node")]
mod traces;
#[cfg(feature = "program")]
pub mod unix;
#[cfg(feature = "node")]
mod workers;
#[cfg(feature = "node")]
pub mod write_back;

#[cfg(feature = "node")]
pub use bearer::{read_token_file, with_token_file};
#[cfg(feature = "node")]
pub use blocked::watch_runtime;
pub use cache::cache_file;
pub use client::{HttpTransport, client_host};
#[cfg(feature = "tls")]
pub use client::{begin_response, client_host_with_tls};
#[cfg(feature = "node")]
pub use detached::{Detached, STUCK_AFTER};
#[cfg(feature = "node")]
pub use http::{Watchdog, serve_http};
#[cfg(feature = "node")]
pub use lifeline::{FATAL_EXIT_CODE, ProcessLifeline};
#[cfg(feature = "node")]
pub use listen::listen;
#[cfg(feature = "node")]
pub use net::PeerTls;
#[cfg(feature = "node")]
pub use open::{OpenError, RealHost, files_of, offline_host};
#[cfg(feature = "node")]
pub use open_files::connections_within_file_limit;
/// The asynchronous runtime that openraft runs on in a real node.
#[cfg(feature = "node")]
pub use openraft_rt_tokio::TokioRuntime as Runtime;
#[cfg(feature = "node")]
pub use peer_names::watch_resolver;
#[cfg(feature = "node")]
pub use private::{create_only_private_files, make_private};
#[cfg(feature = "node")]
pub use process::register_process_metrics;
#[cfg(feature = "node")]
pub use proxy::transport_by_proxy;
#[cfg(feature = "program")]
pub use proxy::transport_to_provider;
#[cfg(feature = "node")]
pub use read_only::{read_only_data_dir, read_only_folder};
#[cfg(feature = "node")]
pub use receivers::hook_receivers;
pub use replace::{Readers, replace_file};
#[cfg(feature = "node")]
pub use stores::{CheckedStore, StoreDamage, check_store};
#[cfg(feature = "node")]
pub use temporary::{Scratch, copy_folder, temporary_folder};
#[cfg(feature = "tls")]
pub use tls::{ClientTls, TlsError, TlsOptions, UNKNOWN_AUTHORITY};
#[cfg(feature = "node")]
pub use tls::{Finding, Port, PortTls, check_system_authorities, first_to_expire, register_expiry_metrics};
#[cfg(feature = "node")]
pub use traces::export_traces;
