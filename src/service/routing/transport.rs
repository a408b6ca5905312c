//! Sends a request to one node, and receives its response.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerError, PeerTarget};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, NodeId};
use futures_util::TryStreamExt;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::calls::{self, CallReceiver, CallSender};
use super::locator::Locator;
use super::rpc::{Frame, NodeRpc, NodeRpcKind};
use super::streams::{ByteStream, OpenStreams};
use crate::replica::write::forward;
use crate::routing::Readied;

limits! {
    /// While a response is late, its node must show at this interval that it is alive.
    pub(super) PING_INTERVAL: Duration = Duration::from_secs(1);
}

/// The requests that a node sends to itself, each with its group.
pub type OwnRequests = CallReceiver<(GroupId, Bytes), Result<Bytes, String>>;

/// Carries requests and responses between nodes.
pub struct Transport {
    pub(super) groups: Arc<Locator>,
    own_node: CallSender<(GroupId, Bytes), Result<Bytes, String>>,
    pub(crate) streams: OpenStreams,
}

impl Transport {
    pub(crate) fn new(groups: &Arc<Locator>) -> (Arc<Transport>, OwnRequests) {
        let (own_node, requests) = calls::channel();
        (Arc::new(Transport { groups: groups.clone(), own_node, streams: OpenStreams::default() }), requests)
    }

    /// Sends a request to a node, which may be this one.
    pub(crate) async fn call<R: NodeRpc>(
        &self,
        node: NodeId,
        group: GroupId,
        request: R,
        timeout: Duration,
    ) -> Result<R::Response, PeerError> {
        self.send(node, group, request.frame(), timeout).await
    }

    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        node: NodeId,
        group: GroupId,
        frame: Frame<T>,
        timeout: Duration,
    ) -> Result<T, PeerError> {
        let response = self.exchange(node, group, frame.body, timeout).await?;
        forward::decode(&response).map_err(PeerError::Remote)
    }

    async fn exchange(&self, node: NodeId, group: GroupId, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        if node == self.groups.main().identity().node {
            let stopped = || PeerError::Unreachable("this node has stopped".to_owned());
            return self.own_node.call((group, body)).await.ok_or_else(stopped)?.map_err(PeerError::Remote);
        }
        let backend = &self.groups.main().shared.backend;
        let address = backend.status.borrow().members.get(&node).map(|member| member.peer.clone());
        let address = address.ok_or_else(|| PeerError::Unreachable(format!("node {node} is not a member")))?;
        let deadline = self.groups.host().clock.now().after(timeout);
        backend.peers.call(PeerTarget { node, address }, group, FrameKind::Group, body, deadline).await
    }

    /// How far a node is with its first replica of a group. `None` if it does not respond.
    pub async fn readied(&self, node: NodeId, group: GroupId) -> Option<Readied> {
        self.call(node, group, GetReadied, PING_INTERVAL.get()).await.ok()
    }

    pub(crate) async fn decode<T: DeserializeOwned + Send + 'static>(&self, answer: ByteStream) -> Option<T> {
        let pieces: Vec<Bytes> = answer.try_collect().await.ok()?;
        self.groups
            .host()
            .compute(pieces.iter().map(Bytes::len).sum(), move || forward::decode(&pieces.concat()).ok())
            .await
    }
}

/// Asks how far a node is with its first replica of a group. A gateway also uses it as a ping.
#[derive(Serialize, Deserialize)]
pub(crate) struct GetReadied;

impl NodeRpc for GetReadied {
    const KIND: NodeRpcKind = NodeRpcKind::Readied;
    type Response = Readied;
}
