//! Loads the configuration of a node from defaults, a file, the environment and command line options. The result is a
//! complete and valid [`NodeConfig`], or a [`ConfigError`] that lists all errors with their locations.
//!
//! | file | contents |
//! |---|---|
//! | here | the configuration, as the node uses it |
//! | `settings.rs` | the table of all settings: name, type, default and description |
//! | `sources.rs` | the sources of values, and their precedence |
//! | `parse.rs` | from settings to the configuration; rules that involve several settings |
//! | `section.rs` | one table of the file: typed access, errors, and the effective values |
//! | `reference.rs` | the reference page |
//! | `units.rs` | durations, sizes, addresses and URLs as text |
//! | `auth.rs` | API keys, and client certificates that stand for one |
//! | `hooks.rs` | the receivers that hooks may call |
//! | `oidc.rs` | the identity providers |
//! | `grant_template.rs` | grants that take a namespace from a claim |
//! | `protocols.rs` | Consul and Spring |
//! | `tls.rs` | TLS |
//!
//! Nothing here opens a file: the caller reads `node.toml`, and passes a function that reads a `secretFile`.

mod auth;
mod grant_template;
mod hooks;
mod oidc;
mod parse;
mod protocols;
mod reference;
mod section;
mod settings;
mod sources;
#[cfg(test)]
mod tests;
mod tls;
mod units;

use std::path::PathBuf;
use std::time::Duration;

pub use auth::certificate_digest;
pub use grant_template::GrantTemplate;
pub use hooks::HookTargets;
pub use oidc::{ClaimGrant, IssuerConfig, OidcConfig, SignInConfig, is_safe_url};
pub use parse::{ConfigError, Loaded, load, parse};
pub use protocols::ProtocolsConfig;
pub use reference::reference;
use serde::{Deserialize, Serialize};
pub use settings::{Fallback, Form, LOG_DEFAULT, SETTINGS, Setting};
pub use sources::{Effective, Origin, Sources};
pub use tls::TlsConfig;
pub use units::{format_duration, is_base_url, is_peer_address, parse_bytes, parse_duration};

use crate::base::{Level, NodeId};
#[doc(inline)]
pub use crate::model::{Grant, Namespace, Role as GrantRole};

/// The configuration of a node, complete and valid.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The name of the cluster, the same on all its nodes. Peers of other clusters are refused.
    pub cluster: String,
    pub node: NodeId,
    /// The folder for the log, snapshots and the store. The simulator does not use it.
    pub data_dir: PathBuf,
    pub http: HttpConfig,
    pub peer: PeerConfig,
    /// The members of a new cluster, including this node, sorted by ID. Ignored once the cluster exists.
    pub members: Vec<MemberConfig>,
    pub raft: RaftConfig,
    pub storage: StorageConfig,
    pub history: HistoryConfig,
    pub upgrade: UpgradeConfig,
    pub requests: RequestConfig,
    pub monitoring: MonitoringConfig,
    pub api_keys: Vec<ApiKey>,
    /// The API keys and client certificates with the role `backups`. Their field `role` has no meaning.
    pub backup_keys: Vec<ApiKey>,
    /// All identity providers, including that of `[auth.oidc]`.
    pub issuers: Vec<IssuerConfig>,
    /// `None` if the console offers only API keys.
    pub sign_in: Option<SignInConfig>,
    pub protocols: ProtocolsConfig,
    pub rollouts: RolloutWaits,
    /// The setting `hooks.consoleUrl`.
    pub console_url: Option<String>,
}

/// How long rollouts wait for instances to reconnect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RolloutWaits {
    /// After an election.
    pub leader: Duration,
    /// After a node has failed or started.
    pub node: Duration,
}

impl Default for RolloutWaits {
    fn default() -> RolloutWaits {
        RolloutWaits { leader: Duration::from_secs(30), node: Duration::from_secs(30) }
    }
}

/// Address and limits of the REST server.
#[derive(Clone, Debug)]
pub struct HttpConfig {
    /// Host and port to listen on, like `127.0.0.1:7400`.
    pub listen: String,
    /// The base URL that clients are redirected to, like `http://10.0.0.1:7400`, without a trailing slash.
    pub url: String,
    pub connections_max: usize,
    pub header_timeout: Duration,
    pub idle_timeout: Duration,
    pub body_timeout: Duration,
    /// `None` for HTTP without TLS.
    pub tls: Option<TlsConfig>,
}

/// Addresses and secret for the connections between nodes.
#[derive(Clone, Debug)]
pub struct PeerConfig {
    /// Host and port to listen on.
    pub listen: String,
    /// Host and port that other nodes connect to.
    pub address: String,
    /// The shared secret with which nodes authenticate each other. Without it, only loopback addresses are allowed.
    pub secret: Option<Secret>,
    /// `None` if other nodes connect without TLS.
    pub tls: Option<TlsConfig>,
    /// Whether this node connects to others with TLS.
    pub connects_with_tls: bool,
}

impl NodeConfig {
    /// The URL of the console's page, for links.
    pub fn console_page(&self) -> String {
        let url = self.console_url.as_deref().unwrap_or(&self.http.url).trim_end_matches('/');
        // A host may have the name `ui`.
        let is_page = url.ends_with("/ui") && !is_base_url(url);
        if is_page { url.to_owned() } else { format!("{url}/ui") }
    }

    /// The ports on which this node accepts connections from other machines without TLS.
    pub fn unencrypted(&self) -> Unencrypted {
        let is_open = |listen: &str, tls: &Option<TlsConfig>| {
            tls.as_ref().is_none_or(|tls| !tls.required) && !units::is_loopback(listen)
        };
        Unencrypted {
            http: is_open(&self.http.listen, &self.http.tls),
            peer: is_open(&self.peer.listen, &self.peer.tls),
        }
    }
}

/// The ports on which a node accepts connections from other machines without TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unencrypted {
    pub http: bool,
    pub peer: bool,
}

/// A voter of a new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberConfig {
    pub id: NodeId,
    /// Host and port for other nodes.
    pub peer: String,
    /// The base URL for clients.
    pub url: String,
}

/// Timeouts and batch sizes of Raft.
#[derive(Clone, Debug)]
pub struct RaftConfig {
    pub heartbeat: Duration,
    pub election_timeout_min: Duration,
    pub election_timeout_max: Duration,
    /// Maximum number of log entries in an append frame. Frames also have a maximum size.
    pub append_entries_max: u64,
    /// Log entries that are kept after a snapshot, for followers that are slightly behind.
    pub log_entries_kept: u64,
}

/// Sizes of files and memory.
#[derive(Clone, Debug)]
pub struct StorageConfig {
    /// Size of a segment of the write-ahead log, which is preallocated.
    pub segment_bytes: u64,
    /// A snapshot is created when the log since the last one is larger than this, and larger than the last snapshot.
    pub snapshot_log_bytes: u64,
    /// With less free disk space, a leader refuses writes. With less than half of it, a node accepts no more log
    /// entries.
    pub reserve_bytes: u64,
    /// See `storage.memoryBytes`.
    pub memory_bytes: u64,
    /// The newest format level that this node reads: [`Level::NEWEST`], or less where a simulated node is of an older
    /// version.
    pub newest: Level,
}

/// Limits of the history. Those of the leader apply.
#[derive(Clone, Debug)]
pub struct HistoryConfig {
    /// How long old revisions are kept, in log time.
    pub retention: Duration,
    /// Maximum size of old revisions. If it is exceeded, the oldest ones are removed early.
    pub max_bytes: u64,
}

/// When the cluster begins to use the formats of a new version.
#[derive(Clone, Debug)]
pub struct UpgradeConfig {
    /// How long all members have to run it.
    pub finish_after: Duration,
}

/// Timeouts and limits of requests.
#[derive(Clone, Debug)]
pub struct RequestConfig {
    pub write_timeout: Duration,
    pub read_timeout: Duration,
    pub follower_writes: FollowerWrites,
    /// Maximum number of concurrent requests in the API actor. Additional ones get `overloaded`.
    pub in_flight_max: usize,
    /// Maximum number of requests per second of each principal. 0 is no maximum.
    pub per_second_max: u32,
}

/// What a node tells about itself.
#[derive(Clone, Debug)]
pub struct MonitoringConfig {
    /// Whether `GET /metrics` needs no API key.
    pub metrics_open: bool,
    /// Requests that take at least this long are logged.
    pub slow_request: Duration,
    /// Where traces are sent.
    pub traces: Option<TracesConfig>,
}

/// The export of traces.
#[derive(Clone, Debug)]
pub struct TracesConfig {
    /// The base URL of a collector that accepts OTLP over HTTP.
    pub endpoint: String,
    /// How many in a hundred requests are traced if their clients do not decide it.
    pub sample_percent: u64,
}

impl Default for MonitoringConfig {
    fn default() -> MonitoringConfig {
        MonitoringConfig { metrics_open: false, slow_request: Duration::from_secs(1), traces: None }
    }
}

/// What a follower does with a write request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerWrites {
    /// Redirects the client to the leader with 307.
    Redirect,
    /// Forwards the request to the leader.
    Forward,
    /// Redirects, unless the client would lose its credentials. Then it forwards the request.
    Auto,
}

/// A secret. Its `Debug` output hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("(secret)")
    }
}

/// An API key, or a client certificate that stands for one. Only a digest is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiKey {
    pub name: String,
    /// The author of changes in the audit log.
    pub principal: String,
    pub role: Role,
    /// SHA-256 of the key, or [`certificate_digest`].
    pub sha256: [u8; 32],
    /// Its rights to read secrets.
    pub secrets: Vec<crate::model::Grant>,
}

/// The role of a key. Ordered: an admin has all permissions of a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Reader,
    Admin,
}
