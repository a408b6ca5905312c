//! The requests about instances and rollouts that nodes send to each other.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::{CanaryRecords, Namespace};
use serde::{Deserialize, Serialize};

use super::canaries::{Binding, RolloutView};
use super::offer::{Followed, Offer, Position};
use super::serve;
use super::store::ReportQuery;
use crate::replica::ReadError;
use crate::routing::rpc::{Encoded, NodeRpc, NodeRpcKind, Rpc, RpcKind, Served, Serving};
use crate::routing::streams::Piece;

/// Requests the current stamp of a namespace.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetPosition {
    pub namespace: Namespace,
}

impl Rpc for GetPosition {
    const KIND: RpcKind = RpcKind::Position;
    type Response = Position;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&serve::position(on.replica, self.namespace).await?))
    }
}

/// Requests the entries of a selection, with the overlay of a rolling change.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetOffer {
    pub followed: Followed,
}

impl Rpc for GetOffer {
    const KIND: RpcKind = RpcKind::Offer;
    type Response = Offer;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let offer = serve::offer(on.replica, self.followed).await?;
        Ok(on.groups.host().compute(offer.bytes(), move || Encoded::new(&offer)).await)
    }
}

/// Requests the rollout of a change request, with the namespaces that require stages and the records of its canaries.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetBoundRollout {
    pub id: String,
}

impl Rpc for GetBoundRollout {
    const KIND: RpcKind = RpcKind::BoundRollout;
    type Response = Option<RolloutParts>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&serve::rollout(on.replica, self.id).await?.map(parts)))
    }
}

/// A [`RolloutView`], after two fields that its encoding skips.
type RolloutParts = (BTreeMap<Namespace, Binding>, CanaryRecords, RolloutView);

fn parts(mut rollout: RolloutView) -> RolloutParts {
    (std::mem::take(&mut rollout.bound), std::mem::take(&mut rollout.records), rollout)
}

/// Like [`GetBoundRollout`], with the namespaces whose canaries need a check. From format level 7 on.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetCheckedRollout {
    pub id: String,
}

impl Rpc for GetCheckedRollout {
    const KIND: RpcKind = RpcKind::CheckedRollout;
    type Response = Option<(Option<BTreeSet<Namespace>>, RolloutParts)>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let found = serve::rollout(on.replica, self.id).await?;
        Ok(Encoded::new(&found.map(|mut rollout| (rollout.checked.take(), parts(rollout)))))
    }
}

/// Requests the selections whose entries a change request would change.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct FindAffected {
    pub id: String,
    pub selections: BTreeSet<Followed>,
}

impl Rpc for FindAffected {
    const KIND: RpcKind = RpcKind::Affected;
    type Response = BTreeSet<Followed>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&serve::affected(on.replica, self.id, self.selections).await?))
    }
}

/// Requests the namespaces in which a node has the report of a failure. The pieces make up their set.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetSuspects;

impl NodeRpc for GetSuspects {
    const KIND: NodeRpcKind = NodeRpcKind::Suspects;
    type Response = Result<Piece, ReadError>;
}

/// Requests the reports of one node. The pieces make up `ReportsWithCourses`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetReportsWithCourses {
    pub query: ReportQuery,
}

impl NodeRpc for GetReportsWithCourses {
    const KIND: NodeRpcKind = NodeRpcKind::ReportsWithCourses;
    type Response = Result<Piece, ReadError>;
}
