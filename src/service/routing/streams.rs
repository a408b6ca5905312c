//! Answers that are longer than a frame. The replica keeps the rest as a stream, and the gateway pulls it piece by piece.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{SEND_BYTES, limits};
use confman_core::base::{GroupId, Monotonic, NodeId};
use confman_core::host::Host;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt, stream};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::rpc::{NodeRpc, NodeRpcKind};
use super::transport::Transport;
use crate::replica::ReadError;

limits! {
    /// The streams that a node keeps. Each may have some megabytes in memory.
    STREAMS_MAX: usize = 128;
    /// A stream is dropped if its reader is silent for this long.
    SILENCE_MAX: Duration = Duration::from_secs(20);
    KEEP_INTERVAL: Duration = Duration::from_secs(4);
    /// Each piece costs a round trip.
    PIECE_BYTES_MIN: usize = 4 << 10;
}

pub(crate) type ByteStream = BoxStream<'static, Result<Bytes, String>>;

/// A part of an answer.
#[derive(Serialize, Deserialize)]
pub(crate) struct Piece {
    bytes: Bytes,
    /// The stream with the rest. Its number is random, so it does not refer to another stream after a restart.
    more: Option<u128>,
}

/// The streams that other nodes are reading. Each request for a piece looks its stream up, under a lock.
#[derive(Default)]
pub(crate) struct OpenStreams(Mutex<BTreeMap<u128, OpenStream>>);

struct OpenStream {
    next: Bytes,
    rest: ByteStream,
    used: Monotonic,
}

impl OpenStreams {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u128, OpenStream>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    pub async fn begin(&self, host: &Host, mut answer: ByteStream) -> Result<Piece, ReadError> {
        let first = answer.try_next().await.map_err(ReadError::Failed)?.unwrap_or_default();
        self.piece(host, None, first, answer).await
    }

    pub async fn more(&self, host: &Host, id: u128) -> Result<Piece, ReadError> {
        let OpenStream { next, rest, .. } = self.lock().remove(&id).ok_or(ReadError::Overloaded)?;
        self.piece(host, Some(id), next, rest).await
    }

    async fn piece(
        &self,
        host: &Host,
        id: Option<u128>,
        mut next: Bytes,
        mut rest: ByteStream,
    ) -> Result<Piece, ReadError> {
        let bytes = next.split_to(next.len().min(SEND_BYTES.get().max(PIECE_BYTES_MIN.get())));
        if next.is_empty() {
            let Some(following) = rest.try_next().await.map_err(ReadError::Failed)? else {
                return Ok(Piece { bytes, more: None });
            };
            next = following;
        }
        if id.is_none() && self.lock().len() >= STREAMS_MAX.get() {
            return Err(ReadError::Overloaded);
        }
        let id = id.unwrap_or_else(|| host.entropy.fork("stream").random());
        self.lock().insert(id, OpenStream { next, rest, used: host.clock.now() });
        Ok(Piece { bytes, more: Some(id) })
    }

    pub fn keep(&self, host: &Host, id: u128) {
        self.lock().entry(id).and_modify(|open| open.used = host.clock.now());
    }

    pub fn discard(&self, id: u128) {
        self.lock().remove(&id);
    }
}

impl Transport {
    /// Drops the streams whose readers are gone. To be called every few seconds.
    pub fn expire_streams(&self) {
        let now = self.groups.host().clock.now();
        self.streams.lock().retain(|_, open| now.since(open.used) < SILENCE_MAX.get());
    }

    /// The answer that begins with this piece.
    pub(crate) fn pull(self: &Arc<Self>, node: NodeId, group: GroupId, first: Piece) -> ByteStream {
        let begin = stream::iter([Ok(first.bytes)]);
        let Some(id) = first.more else { return begin.boxed() };
        let transport = self.clone();
        let (reader, mut gone) = oneshot::channel::<()>();
        self.groups.host().spawn("group-stream", async move {
            let host = transport.groups.host();
            // If these calls fail, the stream expires.
            while host.until(host.clock.now().after(KEEP_INTERVAL.get()), &mut gone).await.is_none() {
                let _ = transport.call(node, group, KeepStream { id }, KEEP_INTERVAL.get()).await;
            }
            let _ = transport.call(node, group, DiscardStream { id }, KEEP_INTERVAL.get()).await;
        });
        let rest = stream::try_unfold(Some((self.clone(), reader)), move |open| async move {
            let Some((transport, reader)) = open else { return Ok(None) };
            let piece = transport.call(node, group, NextPiece { id }, SILENCE_MAX.get()).await;
            let piece = piece.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
            Ok(Some((piece.bytes, piece.more.map(|_| (transport, reader)))))
        });
        begin.chain(rest).boxed()
    }
}

/// Requests the next piece of a stream.
#[derive(Serialize, Deserialize)]
pub(crate) struct NextPiece {
    pub id: u128,
}

impl NodeRpc for NextPiece {
    const KIND: NodeRpcKind = NodeRpcKind::More;
    type Response = Result<Piece, ReadError>;
}

/// Says that the reader of a stream is still there.
#[derive(Serialize, Deserialize)]
pub(crate) struct KeepStream {
    pub id: u128,
}

impl NodeRpc for KeepStream {
    const KIND: NodeRpcKind = NodeRpcKind::Keep;
    type Response = ();
}

/// Says that the reader of a stream is gone.
#[derive(Serialize, Deserialize)]
pub(crate) struct DiscardStream {
    pub id: u128,
}

impl NodeRpc for DiscardStream {
    const KIND: NodeRpcKind = NodeRpcKind::Discard;
    type Response = ();
}
