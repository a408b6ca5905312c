//! Responses that may lack recent changes.

use std::cmp::Reverse;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{LogId, Monotonic};
use http::{HeaderMap, HeaderName, Response};

use super::Client;
use super::exchange::{Operation, X_CONFMAN_VERSION};

const X_CONFMAN_STALE_MS: HeaderName = HeaderName::from_static("x-confman-stale-ms");

/// Says that a read has returned data that may be old, because no current node has responded. See
/// [`Client::take_staleness`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Staleness {
    /// The base URL of the node.
    pub node: String,
    /// How long before the read the node was last sure to be current. `None` if the node has not reported that, and no
    /// majority has confirmed its state.
    pub age: Option<Duration>,
}

impl Staleness {
    /// Of a stale response with these headers.
    #[doc(hidden)]
    pub fn of(node: &str, headers: &HeaderMap) -> Staleness {
        Staleness { node: node.to_owned(), age: header(headers, X_CONFMAN_STALE_MS).map(Duration::from_millis) }
    }
}

impl fmt::Display for Staleness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no current node responds: the data of {} may be stale", self.node)?;
        match self.age {
            Some(age) => write!(f, ", and is up to {} old", age_text(age)),
            None => write!(f, ", because no majority confirms it"),
        }
    }
}

impl Client {
    /// The oldest stale data that this client and its clones have returned since the last call. `None` if there was
    /// none.
    pub fn take_staleness(&self) -> Option<Staleness> {
        self.session(|session| session.staleness.take())
    }
}

/// The result of a read, unless another node has a better one.
pub(super) struct StaleResponse {
    pub response: Response<Bytes>,
    staleness: Staleness,
    received_at: Monotonic,
}

impl StaleResponse {
    /// `None` if the response counts as current.
    pub fn detect(operation: &Operation<'_>, node: &str, response: &Response<Bytes>, now: Monotonic) -> Option<Self> {
        let call = operation.call;
        // A long poll is confirmed only at its start.
        if call.kind.is_write() || (operation.is_linearizable && call.reads_state && call.long_poll.is_zero()) {
            return None;
        }
        (response.headers().contains_key(X_CONFMAN_STALE_MS) || operation.is_unconfirmed).then(|| StaleResponse {
            response: response.clone(),
            staleness: Staleness::of(node, response.headers()),
            received_at: now,
        })
    }

    pub fn node(&self) -> &str {
        &self.staleness.node
    }

    /// The age includes the wait for other nodes.
    pub fn staleness(&self, now: Monotonic) -> Staleness {
        Staleness { age: self.staleness.age.map(|age| age + now.since(self.received_at)), ..self.staleness.clone() }
    }

    /// Greater for newer data.
    pub fn rank(&self, now: Monotonic) -> (Option<LogId>, Reverse<Option<Duration>>) {
        (header(self.response.headers(), X_CONFMAN_VERSION), Reverse(self.staleness(now).age))
    }
}

fn header<T: std::str::FromStr>(headers: &HeaderMap, name: HeaderName) -> Option<T> {
    headers.get(name)?.to_str().ok()?.parse().ok()
}

pub(super) fn age_text(age: Duration) -> String {
    match age.as_secs() {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds @ 7200..172_800 => format!("{} h", seconds / 3600),
        seconds => format!("{} days", seconds / 86_400),
    }
}
