//! Communication between nodes: requests and responses, many at a time, over links that can fail in any way.
//!
//! [`host::PeerNet`](confman_core::host::PeerNet) transports whole frames, which may be lost, delayed, repeated or reordered.
//! The files, from the lowest layer up:
//!
//! | file | content |
//! |---|---|
//! | `frame.rs` | the bytes of a request or response, without I/O |
//! | `handshake.rs`, `refusal.rs` | authentication, without I/O |
//! | `calls.rs`, `backoff.rs`, `window.rs`, `load.rs`, `refusals.rs` | the state of links, without I/O |
//! | `quality.rs`, `progress.rs` | round trips and the progress of slow frames, which deadlines follow |
//! | `outgoing.rs` | a task for each peer and lane: connects, sends queued requests, and receives the responses |
//! | `incoming.rs` | accepts links, executes requests, and sends the responses |
//! | `actor.rs` | [`PeerHandle`], which connects these parts |
//!
//! Errors are precise: after [`PeerError::Unreachable`] and [`PeerError::Refused`] the request was definitely not
//! executed. After any other error it may have been.
//!
//! A node has one link for each peer and [`Lane`], and uses it only for its own requests. The requests of the peer
//! arrive on links that the peer has opened. Only handshake frames are accepted until both nodes have proven that they
//! know the cluster secret, and both [`PeerGuard`]s have agreed.

mod actor;
mod backoff;
mod calls;
mod clocks;
mod frame;
mod handshake;
mod incoming;
mod load;
mod outgoing;
mod progress;
mod quality;
mod refusal;
mod refusals;
mod text;
mod window;

#[cfg(test)]
mod tests;

pub use actor::PeerHandle;
use bytes::Bytes;
pub(crate) use clocks::{ClockReading, MajorityClock};
use confman_core::base::{GroupId, LogId, NodeId, StorageId};
use confman_core::host::BoxFuture;
pub use frame::{BODY_BYTES_MAX, FRAME_FORMAT, Frame, FrameError, FrameKind, FrameRole};
pub use handshake::{Acceptor, Claims, Credentials, Initiator, Nonce, Remote, Step, VERSIONS, Versions};
pub use refusal::{Refusal, RefusalCode};
pub use refusals::{Caller, PeerRefusal};
use serde::{Deserialize, Serialize};
pub use window::RepeatWindow;

/// The identity of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The name of the cluster, which is the same on all nodes.
    pub cluster: String,
    pub node: NodeId,
    /// The id of the data directory.
    pub storage: StorageId,
}

/// The lane of a call. Each lane has its own connection, so that a large transfer never delays a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Lane {
    /// Votes, heartbeats, read indexes, most forwarded writes: small and urgent requests.
    Control = 1,
    /// Log entries.
    Append = 2,
    /// Snapshots, large forwarded writes, and questions to the replicas of other groups.
    Bulk = 3,
}

impl Lane {
    fn from_wire(byte: u8) -> Option<Lane> {
        [Lane::Control, Lane::Append, Lane::Bulk].into_iter().find(|lane| *lane as u8 == byte)
    }
}

/// The node to call, and its address. The node at this address must prove its identity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerTarget {
    pub node: NodeId,
    /// Host and port, like `10.0.0.2:7500`.
    pub address: String,
}

/// The addresses of a node, from its configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// For other nodes, host and port.
    pub peer: String,
    /// For clients, a base URL.
    pub url: String,
}

/// Another node that has proven that it knows the cluster secret. The guard decides whether it belongs to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerClaim<'a> {
    pub node: NodeId,
    /// The id of its data directory.
    pub storage: StorageId,
    /// The log id of its membership, if it has one and has sent it.
    pub members_at: Option<LogId>,
    /// The addresses that a caller reports.
    pub addresses: Option<&'a Addresses>,
    /// This node called it. Otherwise it called this node.
    pub was_called: bool,
}

/// Decides which nodes may connect. Both nodes of a link ask their guard in the handshake.
pub trait PeerGuard: Send + Sync {
    /// The protocol versions that this node currently supports.
    fn versions(&self) -> Versions {
        VERSIONS
    }

    /// The log entry with the membership of this node. Sent to the nodes that it calls.
    fn members_at(&self) -> Option<LogId> {
        None
    }

    /// The addresses of this node, from its configuration. Sent to the nodes that it calls.
    fn addresses(&self) -> Option<Addresses> {
        None
    }

    /// The address of a node that has moved. Used instead of [`PeerTarget::address`].
    fn moved_to(&self, _node: NodeId) -> Option<String> {
        None
    }

    /// The address of a node in the membership of group 0.
    fn address_of(&self, _node: NodeId) -> Option<String> {
        None
    }

    /// Whether this node, with this data directory, belongs to the cluster. An error says why not and what to do. Both
    /// nodes log it.
    fn admit(&self, peer: &PeerClaim<'_>) -> Result<(), Refusal>;

    /// Another node has refused this one. See [`Refusal::as_of`] for what it has proven.
    fn refused(&self, _by: NodeId, _refusal: &Refusal) {}
}

/// Executes the requests of other nodes.
pub trait PeerService: Send + Sync {
    /// Executes a request. The synchronous part must be short: it runs in the order in which the requests of a link
    /// arrived. The futures run independently. An error is returned to the caller as [`PeerError::Remote`].
    ///
    /// If the network repeats a request, it is executed again, unless its kind is not
    /// [idempotent](FrameKind::is_idempotent).
    fn handle(
        &self,
        from: NodeId,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// A call without a response. The variants say whether the request may have been executed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// Not executed: there was no link, the queue was full, or the peer was too busy.
    #[error("the peer cannot be reached: {0}")]
    Unreachable(String),
    /// There was no response before the deadline. The request may have been executed.
    #[error("the peer did not respond in time")]
    TimedOut,
    /// The link failed before the response arrived. The request may have been executed.
    #[error("the link to the peer failed: {0}")]
    Broken(String),
    /// Not executed: one node refused the other in the handshake.
    #[error("refused in the handshake: {0}")]
    Refused(Refusal),
    /// The peer executed the request and returned an error.
    #[error("the peer returned an error: {0}")]
    Remote(String),
}

impl PeerError {
    /// Whether the request was definitely not executed, so that it can be repeated elsewhere.
    pub fn is_not_executed(&self) -> bool {
        matches!(self, PeerError::Unreachable(_) | PeerError::Refused(_))
    }
}
