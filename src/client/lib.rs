//! The Rust client for the REST API. `src/lib.rs` has its manual, with the table of retries.
//!
//! It reaches the outside only through traits, so the simulator runs it too.
//!
//! | file | contents |
//! |---|---|
//! | here | the client |
//! | `operations.rs`, `members.rs`, `groups.rs`, `api_keys.rs`, `quotas.rs`, `reviews.rs`, `rollouts.rs`, `environments.rs`, `recent.rs` | the operations |
//! | `settings.rs` | addresses, API key, consistency, timeouts |
//! | `verdict.rs` | what to do after each response: pure functions for that table |
//! | `call.rs`, `exchange.rs` | one operation, and its execution: nodes, rounds, deadlines |
//! | `read.rs`, `staleness.rs` | the search for a current node; stale responses |
//! | `survey/` | asks all nodes about the cluster, and merges their views |
//! | `transfer.rs` | a deadline that follows progress |
//! | `pool.rs` | idle connections |
//! | `path.rs` | URL paths for names |
//! | `pages.rs` | lists, page by page |
//! | `watch.rs` | changes, revision by revision |
//! | `feed.rs`, `cache.rs` | all entries of a namespace after each change; the last good ones in a file |
//! | `feed/start.rs` | the choice between the nodes and that file |
//! | `feed/poll.rs`, `feed/reporter.rs` | the polls of an instance, and what it reports |
//! | `home.rs` | the node to which an instance returns |
//! | `live.rs` | those entries as a value of the caller's type |
//! | `plans/` | makes, checks and executes plans of many changes |
//! | `error.rs` | errors; each says whether a write may have been executed |
//!
//! Errors are decided by the slug and the members of a problem. Its member `cause` has the text without advice for REST clients,
//! and the commands add their own. A change of the cluster has no idempotency key, so the client repeats it only if it was
//! certainly not executed.

#![cfg_attr(test, allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types))]

mod api_keys;
mod cache;
mod call;
#[cfg(feature = "program")]
mod debug;
mod environments;
mod error;
mod exchange;
mod feed;
mod grants;
mod groups;
mod home;
mod live;
mod members;
mod operations;
mod pages;
mod path;
#[doc(hidden)]
pub mod plans;
mod pool;
mod quotas;
mod read;
mod recent;
mod reviews;
mod rollouts;
mod settings;
mod staleness;
mod survey;
#[cfg(test)]
mod tests;
mod transfer;
mod verdict;
mod warnings;
mod watch;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::{RequestId, SessionToken, WallTime};
use confman_core::host::{ClientHost, SharedRng};
use confman_core::wire::Rollout;
use rand::RngExt;

pub use error::{Error, Refusal};
pub use feed::LiveError;
#[doc(hidden)]
pub use feed::{Feed, Mark, Reporter, RestartKeys, Selection, Source, Start, Update};
pub use live::{Live, LiveBuilder, LiveUpdates};
pub use operations::{Deleted, RolledBack, Written};
pub use pages::{Page, Pages};
pub use recent::RecentRequest;
pub use reviews::{ChangeAction, Resource};
pub use settings::{ClientConfig, Consistency, InvalidAddress};
pub use staleness::Staleness;
#[doc(hidden)]
pub use survey::Survey;
pub use watch::Watch;

use self::pool::Pool;
use self::read::Fallback;

/// A client for one cluster. Cheap to clone: clones share their connections and their session.
#[derive(Clone)]
pub struct Client {
    inner: Arc<Inner>,
    /// The request ID of all requests. Without it, each operation has its own.
    request_id: Option<RequestId>,
    /// The idempotency key of the next write. Without it, each write has its own.
    idempotency_key: Option<String>,
    /// See [`Client::with_override`].
    override_reason: Option<String>,
    /// See [`Client::with_default_stages`].
    uses_default_stages: bool,
    /// The name of the series of its writes.
    series: Option<RequestId>,
    /// See [`Client::with_rollout`].
    rollout: Option<Arc<Option<Rollout>>>,
    /// See [`Client::effective`].
    is_effective: bool,
    /// See [`Client::masked`].
    is_masked: bool,
    /// See [`Client::resolved`].
    is_resolved: bool,
    /// The timeout of an operation: that of the configuration, or less.
    timeout: Duration,
    /// The base URLs to ask, in this order, instead of the addresses of the configuration.
    chosen_nodes: Option<Arc<[String]>>,
}

struct Inner {
    config: ClientConfig,
    host: ClientHost,
    pool: Pool,
    session: Mutex<Session>,
    rng: SharedRng,
}

/// What the client has learned from earlier responses.
#[derive(Default)]
struct Session {
    /// The index of the address to ask first: the one that responded last.
    preferred: usize,
    /// Only an instance has one.
    home: Option<home::Home>,
    /// The leader, according to the last redirect. Writes go there first.
    leader: Option<String>,
    /// With several Raft groups: the node that took the last write below a path. It takes precedence over `leader`.
    leaders: BTreeMap<String, String>,
    /// The newest version of each Raft group in a response. The next read of the session must not be older.
    seen: SessionToken,
    /// The API key, if it has changed.
    renewed_key: Option<String>,
    /// The node that has taken the last write.
    written_to: Option<String>,
    /// How long the last new connection took.
    connect_time: Duration,
    /// Set while reads find no current node.
    fallback: Option<Fallback>,
    /// See [`Client::take_staleness`].
    staleness: Option<Staleness>,
    /// See [`Client::take_warnings`].
    warnings: Vec<String>,
}

impl Client {
    pub fn new(config: ClientConfig, host: ClientHost) -> Client {
        let rng = SharedRng::new(host.entropy.fork("client"));
        let pool = Pool::new(host.clock.clone());
        let inner = Inner { config, host, pool, session: Mutex::default(), rng };
        Client {
            timeout: inner.config.timeout,
            inner: Arc::new(inner),
            request_id: None,
            idempotency_key: None,
            override_reason: None,
            uses_default_stages: false,
            series: None,
            rollout: None,
            is_effective: false,
            is_masked: false,
            is_resolved: false,
            chosen_nodes: None,
        }
    }

    /// The newest version that this client or its clones have seen. Pass it to [`Client::seen`] of another client to
    /// continue the session there. With several Raft groups, it is the value of an `X-Confman-Session` header.
    pub fn version(&self) -> Option<String> {
        let seen = self.session(|session| session.seen.clone());
        (!seen.versions.is_empty())
            .then(|| if seen.time == WallTime(0) { seen.versions.to_string() } else { seen.to_string() })
    }

    /// The base URL of the node that has taken the last write or cluster change of this client or its clones.
    pub fn written_to(&self) -> Option<String> {
        self.session(|session| session.written_to.clone())
    }

    /// Makes later reads of this session show at least this version. A version comes from [`Client::version`], a
    /// `revision`, or an `X-Confman-Version` header. Any other text is [`Error::Invalid`].
    pub fn seen(&self, version: &str) -> Result<(), Error> {
        let version = version.parse().map_err(|_| Error::Invalid(format!("invalid version {version:?}")))?;
        self.session(|session| session.seen.merge(&version));
        Ok(())
    }

    /// A client whose requests have this ID in the logs of the nodes and in the audit log.
    pub fn with_request_id(&self, id: RequestId) -> Client {
        Client { request_id: Some(id), ..self.clone() }
    }

    /// A client whose writes of entries and parents need no approvals or stages, and that may skip the required stages of
    /// a change request. It must be an admin of those policies, and the audit log shows the reason. Its other writes are
    /// refused.
    pub fn with_override(&self, reason: impl Into<String>) -> Client {
        Client { override_reason: Some(reason.into()), ..self.clone() }
    }

    /// A client whose writes of entries are refused if they would skip the default stages of a policy, while instances
    /// can be canaries. Its drafts also get the default stages of descendants.
    #[doc(hidden)]
    pub fn with_default_stages(&self) -> Client {
        Client { uses_default_stages: true, ..self.clone() }
    }

    /// A client whose writes form a new series: they appear as one, and one revert takes back all of them.
    pub fn with_new_series(&self) -> Client {
        let name = RequestId::from_random(self.inner.rng.lock().random());
        Client { series: Some(name), ..self.clone() }
    }

    /// A client for **one** write with this idempotency key: 1 to 255 visible ASCII characters. If the same write is
    /// repeated with the same API key and idempotency key within 24 hours, also by another process, it returns the
    /// result of the first one, and is not executed again. A different write with the same key is refused with
    /// [`Slug::IdempotencyMismatch`](confman_core::wire::Slug::IdempotencyMismatch).
    pub fn with_idempotency_key(&self, key: impl Into<String>) -> Client {
        Client { idempotency_key: Some(key.into()), ..self.clone() }
    }
}
