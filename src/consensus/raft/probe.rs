//! Asks nodes about themselves, members or not: before a cluster is formed, before a node is added, and to find members
//! that have moved.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, NodeId, StorageId};
use confman_core::host::Host;
use confman_storage::log::Wal;
use serde::{Deserialize, Serialize};

use super::status::Member;
use crate::peer::{Addresses, FrameKind, Lane, PeerError, PeerHandle, PeerTarget};

limits! {
    /// A node that was just started responds after it has opened its data directory.
    DEADLINE: Duration = Duration::from_secs(5);
}
const FORMAT: u8 = 1;

/// What a node reports about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeResponse {
    format: u8,
    pub storage: StorageId,
    /// Whether its log is empty.
    pub empty: bool,
    /// Its addresses for other nodes and for clients, from its configuration.
    pub peer: String,
    pub url: String,
    /// Where it reaches the members.
    pub members: BTreeMap<NodeId, Addresses>,
}

/// A probe without a response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProbeError {
    #[error(transparent)]
    Call(#[from] PeerError),
    #[error("invalid response to a probe: {0}")]
    Unreadable(String),
}

/// The response to a probe. `own` is this node as in its configuration, `members` is where this node reaches the
/// members.
pub fn answer_probe(own: &Member, wal: &Wal, members: &BTreeMap<NodeId, Addresses>) -> Bytes {
    let Member { peer, url, storage } = own.clone();
    let empty = wal.last().is_none();
    let response = ProbeResponse { format: FORMAT, storage, empty, peer, url, members: members.clone() };
    Bytes::from(postcard::to_vec(&response).expect("derived serializers do not fail"))
}

/// Probes the node that is expected at `address`.
pub async fn probe(host: &Host, peers: &PeerHandle, node: NodeId, address: &str) -> Result<ProbeResponse, ProbeError> {
    let target = PeerTarget { node, address: address.to_owned() };
    let deadline = host.clock.now().after(DEADLINE.get());
    read(&peers.call(&target, Lane::Control, GroupId::MAIN, FrameKind::Probe, Bytes::new(), deadline).await?)
}

/// Probes the node that may be at `address`, even if other calls to it use a different address. See
/// [`PeerHandle::call_at`].
pub async fn probe_at(
    host: &Host,
    peers: &PeerHandle,
    node: NodeId,
    address: &str,
) -> Result<ProbeResponse, ProbeError> {
    let target = PeerTarget { node, address: address.to_owned() };
    read(&peers.call_at(&target, FrameKind::Probe, host.clock.now().after(DEADLINE.get())).await?)
}

fn read(bytes: &[u8]) -> Result<ProbeResponse, ProbeError> {
    let unreadable = ProbeError::Unreadable;
    let response: ProbeResponse = postcard::from_bytes(bytes).map_err(|error| unreadable(error.to_string()))?;
    if response.format != FORMAT {
        return Err(unreadable(format!("format {}, but this node reads only format {FORMAT}", response.format)));
    }
    Ok(response)
}
