//! What an operation asks of the nodes.

use std::time::Duration;

use bytes::Bytes;
use http::Method;
use http::header::{HeaderName, IF_MATCH, IF_NONE_MATCH};

use super::verdict::Kind;

/// Whether a majority has to confirm that the node of a read is current. A node reports its state as stale only some
/// seconds after it was cut off.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Confirmation {
    /// Preferred for the first read of a session, and after a stale response.
    BySession,
    /// If no node gets it, a stale response is the result.
    Preferred,
    /// Preferred, for a caller that has a cache. All nodes are asked once, at the same time, within this limit. A
    /// report goes to the current node a moment before the others.
    Probe(Duration),
    /// If no node gets it, the read fails.
    Required,
}

/// A request that is not addressed to a node yet.
#[derive(Clone)]
pub(super) struct Call {
    pub method: Method,
    /// Path and query.
    pub path: String,
    /// JSON. Empty if there is no body.
    pub body: Bytes,
    pub kind: Kind,
    /// How long the node may hold the request before it responds (long polling).
    pub long_poll: Duration,
    /// The request reads replicated state: the node accepts a `timeout` for waiting until it is new enough.
    pub reads_state: bool,
    pub condition: Option<(HeaderName, String)>,
    pub confirmation: Confirmation,
    /// It must see all that the session has seen, even if the client reads eventually.
    pub follows_session: bool,
}

impl Call {
    pub fn get(path: String) -> Call {
        Call::new(Method::GET, path, Bytes::new(), Kind::Read)
    }

    /// A read of replicated state.
    pub fn read_state(path: String) -> Call {
        Call { reads_state: true, ..Call::get(path) }
    }

    pub fn probe_limit(&self) -> Option<Duration> {
        if let Confirmation::Probe(limit) = self.confirmation { Some(limit) } else { None }
    }

    pub fn with_path(self, path: String) -> Call {
        Call { path, ..self }
    }

    /// A write with an idempotency key.
    pub fn write(method: Method, path: String, body: impl Into<Bytes>) -> Call {
        Call::new(method, path, body.into(), Kind::Write)
    }

    /// Executes the write only if the current revision is this one, or, with `None`, if nothing exists.
    pub fn if_revision(self, revision: Option<&str>) -> Call {
        let condition = match revision {
            Some(revision) => (IF_MATCH, format!("\"{revision}\"")),
            None => (IF_NONE_MATCH, "*".to_owned()),
        };
        Call { condition: Some(condition), ..self }
    }

    /// A cluster change. It has no idempotency key.
    pub fn cluster_change(method: Method, path: String, body: impl Into<Bytes>) -> Call {
        Call::new(method, path, body.into(), Kind::ClusterChange)
    }

    /// The path without its last segment. For an entry, that names its namespace.
    pub fn parent(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(parent, _)| parent)
    }

    fn new(method: Method, path: String, body: Bytes, kind: Kind) -> Call {
        Call {
            method,
            path,
            body,
            kind,
            long_poll: Duration::ZERO,
            reads_state: false,
            condition: None,
            confirmation: Confirmation::BySession,
            follows_session: false,
        }
    }
}
