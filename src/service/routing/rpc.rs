//! Typed requests between nodes ([`FrameKind::Group`](confman_consensus::peer::FrameKind)).
//!
//! A feature declares each of its requests next to its code: an [`Rpc`] goes to any replica of a group, and a [`NodeRpc`]
//! to one node. `features/requests.rs` decodes them. The order of all fields and variants is fixed.
//!
//! A new request gets a variant at the end of [`RpcKind`], and of `Question`. One that no supported version sends keeps its
//! position as `Retired<N>`, and fails to decode.

use std::marker::PhantomData;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{LogId, Monotonic, NodeId};
use confman_core::host::BoxFuture;
use futures_util::{StreamExt, TryFutureExt, stream};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::locator::Locator;
use super::streams::{ByteStream, Piece};
use crate::replica::write::forward;
use crate::replica::{ApiHandle, ReadError};

/// A request to a replica of a group. `State` is the feature that serves it, if the replica alone cannot.
pub(crate) trait Rpc<State = ()>: Clone + Serialize + Send + Sync + 'static {
    const KIND: RpcKind;
    type Response: Send + 'static;

    /// Executes the request on a replica that is new enough.
    fn serve(self, on: Serving<'_, State>) -> impl Future<Output = Served<Self::Response>> + Send;
}

/// The tag that precedes an [`Rpc`] in its frame. The missing numbers are retired.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RpcKind {
    Head,
    Advanced,
    LastChange,
    Write,
    Relay,
    Changes,
    Namespaces,
    Quotas,
    Audit,
    Values,
    Verify,
    Backup,
    BackupAt,
    Resources,
    Violations,
    Lag,
    Entries,
    Checks,
    Lineage,
    Inherited,
    Search,
    AncestorsEver = 22,
    InheritedBy,
    EffectiveLag,
    Lacking,
    Position = 27,
    Offer,
    Affected = 30,
    Excerpt = 32,
    IndexedBranch,
    WriteWarnings,
    BoundRollout = 37,
    RecentWithReverts,
    Explain,
    Examine,
    EarlierValues,
    HiddenDescendants,
    CheckedRollout,
    DefaultStages,
    Series,
}

/// The place where an [`Rpc`] is executed.
pub(crate) struct Serving<'a, State = ()> {
    pub groups: &'a Locator,
    pub replica: &'a ApiHandle,
    pub state: &'a State,
    pub deadline: Monotonic,
}

pub(crate) type Served<T> = Result<Encoded<T>, ReadError>;

/// The bytes of a response of type `T`. A request encodes a large response on another thread.
pub(crate) struct Encoded<T> {
    bytes: ByteStream,
    of: PhantomData<fn() -> T>,
}

impl<T: Serialize> Encoded<T> {
    pub fn new(response: &T) -> Encoded<T> {
        Encoded { bytes: stream::iter([Ok(forward::encode(response))]).boxed(), of: PhantomData }
    }
}

/// A response that is the content of a snapshot file. It is streamed, and never decoded.
pub(crate) enum SnapshotFile {}

impl Encoded<SnapshotFile> {
    pub fn file(bytes: ByteStream) -> Encoded<SnapshotFile> {
        Encoded { bytes, of: PhantomData }
    }
}

/// The part of a response that comes from one group, and the last entry that its replica had applied.
#[derive(Serialize, Deserialize)]
pub(crate) struct Versioned<T> {
    pub applied: Option<LogId>,
    pub value: T,
}

/// A request to one node.
pub(crate) trait NodeRpc: Serialize {
    const KIND: NodeRpcKind;
    type Response: Serialize + DeserializeOwned;

    fn frame(&self) -> Frame<Self::Response> {
        Frame { body: forward::encode(&(Self::KIND as u32, self)), response: PhantomData }
    }

    /// Encodes the response to this request.
    fn respond(&self, response: &Self::Response) -> Bytes {
        forward::encode(response)
    }
}

/// The tag that precedes a [`NodeRpc`] in its frame. The missing numbers are retired.
#[derive(Clone, Copy)]
pub(crate) enum NodeRpcKind {
    Ask,
    More,
    Keep,
    Discard,
    Readied,
    State,
    MasterKeys,
    Suspects = 9,
    ReportsWithCourses,
    Followers,
}

/// An encoded [`NodeRpc`] whose response is a `T`.
pub(crate) struct Frame<T> {
    pub body: Bytes,
    response: PhantomData<fn() -> T>,
}

/// Carries an [`Rpc`] to a node that may have a replica.
#[derive(Serialize, Deserialize)]
pub(crate) struct Ask<Q> {
    pub question: Q,
    pub requirements: Requirements,
}

impl<Q: Serialize> NodeRpc for Ask<Q> {
    const KIND: NodeRpcKind = NodeRpcKind::Ask;
    /// `None` if the node has no replica that can respond, and has done nothing.
    type Response = Option<Reply>;
}

/// Says how new the state of a replica must be.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Requirements {
    /// The version that the client requires.
    pub of_client: Option<LogId>,
    /// The newest version that the gateway has shown.
    pub of_gateway: Option<LogId>,
    pub linearizable: bool,
    pub timeout: Option<Duration>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Reply {
    /// This version is not older than the response.
    pub applied: Option<LogId>,
    /// `None` also if the replica is stale.
    pub leader: Option<NodeId>,
    pub first: Result<Piece, ReadError>,
}

/// An [`Rpc`] of any type, so that the search for a replica is compiled once.
pub(crate) trait AnyRpc: Send + Sync {
    fn kind(&self) -> RpcKind;
    fn frame(&self, requirements: Requirements) -> Frame<Option<Reply>>;
    fn execute<'a>(
        &'a self,
        groups: &'a Locator,
        replica: &'a ApiHandle,
        deadline: Monotonic,
    ) -> BoxFuture<'a, Result<ByteStream, ReadError>>;
}

/// A request, and the feature that serves it on this node.
pub(crate) struct BoundRpc<'a, R, State> {
    pub request: &'a R,
    pub state: &'a State,
}

impl<R: Rpc<State>, State: Sync> AnyRpc for BoundRpc<'_, R, State> {
    fn kind(&self) -> RpcKind {
        R::KIND
    }

    fn frame(&self, requirements: Requirements) -> Frame<Option<Reply>> {
        Ask { question: (R::KIND as u32, self.request), requirements }.frame()
    }

    fn execute<'a>(
        &'a self,
        groups: &'a Locator,
        replica: &'a ApiHandle,
        deadline: Monotonic,
    ) -> BoxFuture<'a, Result<ByteStream, ReadError>> {
        let served = self.request.clone().serve(Serving { groups, replica, state: self.state, deadline });
        Box::pin(served.map_ok(|response| response.bytes))
    }
}
