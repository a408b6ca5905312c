//! The API actor of one replica. It admits writes, enforces their deadlines and routes them to the leader.
//!
//! **Writes** pass through the actor. It holds a bounded number of them, and refuses any more at once with
//! [`Overloaded`](write::WriteError::Overloaded). Each write runs as its own task (`write`). The task finds the leader
//! and proposes there: on the leader itself (after `prepare`), by forwarding to another node, or by redirecting the
//! client. The response is sent only after this node has applied the committed entry. Every error says whether the write
//! was executed, except [`OutcomeUnknown`](write::WriteError::OutcomeUnknown).
//!
//! **Eventual reads** do not involve the actor. The handle reads the newest applied view, once the node has recovered.
//!
//! `backend` defines the layers below.

pub(super) mod actor;
mod api_keys;
pub(super) mod backend;
pub(super) mod backup;
pub(super) mod cluster;
mod codec;
mod events;
mod makers;
mod metrics;
mod people;
#[cfg(test)]
mod pinned;
pub(super) mod prepare;
pub(super) mod read;
pub(super) mod rolling;
pub(super) mod siblings;
mod tickets;
pub(super) mod unconfirmed;
pub(super) mod vault;
pub(super) mod write;
