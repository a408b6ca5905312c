//! Has a replica on another node execute an HTTP request.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::BoxFuture;
use serde::{Deserialize, Serialize};

use super::gateway::Gateway;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::{ApiHandle, ReadError};
use crate::routing::Wanted;

/// Executes an HTTP request on a replica. Request and response are in the encoding of `http/request/relay.rs`.
type RelayHandler = Box<dyn Fn(ApiHandle, Bytes) -> BoxFuture<'static, Result<Bytes, ReadError>> + Send + Sync>;

/// Relays HTTP requests, and executes those of other nodes.
pub struct Relays {
    gateway: Arc<Gateway>,
    handler: OnceLock<RelayHandler>,
}

impl Relays {
    pub(crate) fn new(gateway: &Arc<Gateway>) -> Arc<Relays> {
        Arc::new(Relays { gateway: gateway.clone(), handler: OnceLock::default() })
    }

    /// Sets the function that executes the HTTP requests of gateways.
    pub fn set_relay(&self, handler: RelayHandler) {
        self.handler.get_or_init(|| handler);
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
        let handler = on.state.handler.get().ok_or(ReadError::NotCaughtUp { leader_known: true })?;
        Ok(Encoded::new(&handler(on.replica.clone(), self.request).await?))
    }
}
