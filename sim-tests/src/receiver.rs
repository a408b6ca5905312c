//! What the receivers of hooks get. `host/receivers.rs` simulates them.

use std::time::Duration;

use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use confman_core::base::{LogId, WallTime};
use serde_json::Value;

/// The only host that nodes may call.
pub const HOST: &str = "receiver.test";

/// A request that has reached a receiver.
#[derive(Clone, Debug, Default)]
pub struct Message {
    pub node: u64,
    /// The task of the node that has sent it.
    pub task: u64,
    pub at: Duration,
    /// The same time on the monotonic clock of the node.
    pub local: Duration,
    /// The node has taken the time of day to be between these two.
    pub earliest: WallTime,
    pub latest: WallTime,
    pub method: Method,
    pub url: String,
    pub headers: HeaderMap,
    /// The header `webhook-id`.
    pub id: String,
    pub bytes: Bytes,
    pub body: Value,
    /// Whether the receiver has processed it. The node may not learn that.
    pub is_accepted: bool,
    /// `None` if the node has not waited for it.
    pub outcome: Option<Outcome>,
}

/// What a node has learned about a message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Outcome {
    /// On the monotonic clock of the node.
    pub local: Duration,
    /// `None` if the connection has failed.
    pub status: Option<u16>,
    /// The pause that `Retry-After` asks for.
    pub pause: Duration,
}

pub fn is_allowed(url: &str) -> bool {
    url.split('/').nth(2) == Some(HOST)
}

impl Message {
    /// The text for Slack names none.
    pub fn revision(&self) -> LogId {
        self.body["data"]["revision"].as_str().and_then(|text| text.parse().ok()).unwrap_or_default()
    }

    pub fn events(&self) -> &[Value] {
        self.body["data"]["events"].as_array().map_or(&[], Vec::as_slice)
    }

    /// Its number and the number of all parts, if its revision is divided.
    pub fn part(&self) -> Option<(u64, u64)> {
        self.body["data"]["part"].as_u64().zip(self.body["data"]["parts"].as_u64())
    }

    /// Empty if it is missing.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
    }

    /// The status that the node has got.
    pub fn status(&self) -> Option<u16> {
        self.outcome?.status
    }

    /// Whether the node knows that it was accepted.
    pub fn is_delivered(&self) -> bool {
        matches!(self.status(), Some(200..300))
    }
}
