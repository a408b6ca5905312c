//! Operations that read and change the members of the cluster.

use bytes::Bytes;
use confman_core::wire::{
    AddMemberRequest, Formats, Leader, MemberChanged, MemberList, PromoteMemberRequest, ReplaceMemberRequest,
    TransferRequest,
};
use http::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Error};

const MEMBERS: &str = "/api/v1/cluster/members";

impl Client {
    /// The members of the cluster, as one node knows them.
    pub async fn members(&self) -> Result<MemberList, Error> {
        self.must_read(MEMBERS).await
    }

    /// Adds a node as a learner, and promotes it to voter once it has caught up. If the result is `pending`, the leader
    /// completes the change on its own. `force` allows a change that loses the quorum.
    pub async fn add_member(&self, new: &AddMemberRequest, force: bool) -> Result<MemberChanged, Error> {
        self.change(Method::POST, MEMBERS.to_owned(), force, new).await
    }

    /// Promotes a learner to voter.
    pub async fn promote_member(&self, node: u64, force: bool) -> Result<MemberChanged, Error> {
        self.change(Method::PUT, format!("{MEMBERS}/{node}"), force, &PromoteMemberRequest { voter: true }).await
    }

    /// Replaces a node with a new one.
    pub async fn replace_member(
        &self,
        old: u64,
        new: &ReplaceMemberRequest,
        force: bool,
    ) -> Result<MemberChanged, Error> {
        self.change(Method::POST, format!("{MEMBERS}/{old}/replace"), force, new).await
    }

    /// Removes a node.
    pub async fn remove_member(&self, node: u64, force: bool) -> Result<(), Error> {
        let path = with_force(format!("{MEMBERS}/{node}"), force);
        self.must_find(&Call::cluster_change(Method::DELETE, path, Bytes::new())).await.map(drop)
    }

    /// Transfers the leadership to a node.
    pub async fn transfer_leader(&self, node: u64) -> Result<Leader, Error> {
        self.change(Method::POST, "/api/v1/cluster/leader".to_owned(), false, &TransferRequest { node }).await
    }

    /// Finishes the upgrade of the cluster: from now on it uses the new formats, and older versions cannot join it.
    pub async fn finish_upgrade(&self) -> Result<Formats, Error> {
        let call = Call::cluster_change(Method::POST, "/api/v1/cluster/finish-upgrade".to_owned(), Bytes::new());
        parse(&self.must_find(&call).await?, true)
    }

    pub(super) async fn change<T: DeserializeOwned>(
        &self,
        method: Method,
        path: String,
        force: bool,
        body: &impl Serialize,
    ) -> Result<T, Error> {
        let call = Call::cluster_change(method, with_force(path, force), json(body));
        parse(&self.must_find(&call).await?, true)
    }
}

fn with_force(path: String, force: bool) -> String {
    if force { format!("{path}?force=true") } else { path }
}
