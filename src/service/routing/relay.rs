//! Has a replica on another node execute an HTTP request.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::GroupId;
use serde::{Deserialize, Serialize};

use super::calls::{self, CallReceiver, CallSender};
use super::gateway::Gateway;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::{ApiHandle, ReadError};
use crate::routing::Wanted;

/// The HTTP requests of gateways, each with the replica that executes it. Requests and responses are in the encoding of
/// `http/request/relay.rs`.
pub type RelayedReads = CallReceiver<(ApiHandle, Bytes), Result<Bytes, ReadError>>;

/// Relays HTTP requests, and executes those of other nodes.
pub struct Relays {
    gateway: Arc<Gateway>,
    http: CallSender<(ApiHandle, Bytes), Result<Bytes, ReadError>>,
}

impl Relays {
    pub(crate) fn new(gateway: &Arc<Gateway>) -> (Arc<Relays>, RelayedReads) {
        let (http, reads) = calls::channel();
        (Arc::new(Relays { gateway: gateway.clone(), http }), reads)
    }

    /// Has a replica execute an HTTP request that reads.
    pub async fn relay(&self, group: GroupId, request: Bytes, timeout: Option<Duration>) -> Result<Bytes, ReadError> {
        self.gateway.ask_with(self, group, &Wanted { timeout, ..Wanted::default() }, Relay { request }).await
    }
}

/// An encoded HTTP request.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Relay {
    request: Bytes,
}

impl Rpc<Relays> for Relay {
    const KIND: RpcKind = RpcKind::Relay;
    type Response = Bytes;

    async fn serve(self, on: Serving<'_, Relays>) -> Served<Self::Response> {
        let response = on.state.http.call((on.replica.clone(), self.request)).await;
        Ok(Encoded::new(&response.ok_or(ReadError::Stopping)??))
    }
}
