//! Operations on Raft groups.

use bytes::Bytes;
use confman_core::wire::{Group, GroupList, MoveRequest, SplitPreview, SplitRequest};
use http::Method;

use super::call::Call;
use super::operations::parse;
use super::{Client, Error};

const GROUPS: &str = "/api/v1/groups";

impl Client {
    /// The Raft groups of the cluster, as one node knows them.
    pub async fn groups(&self) -> Result<Vec<Group>, Error> {
        Ok(self.must_read::<GroupList>(GROUPS).await?.items)
    }

    /// One group of [`Client::groups`].
    pub async fn group(&self, group: u32) -> Result<Group, Error> {
        parse(&self.must_find(&Call::get(format!("{GROUPS}/{group}"))).await?, false)
    }

    /// Splits a new group off group 0, with these namespaces and all below them, and with hash slots like `128-255`.
    /// If its state is not `active` yet, the cluster completes the split on its own.
    pub async fn split(&self, prefixes: &[&str], slots: Option<&str>) -> Result<Group, Error> {
        self.change(Method::POST, GROUPS.to_owned(), false, &split_request(prefixes, slots, false)).await
    }

    /// What [`Client::split`] would move.
    pub async fn preview_split(&self, prefixes: &[&str], slots: Option<&str>) -> Result<SplitPreview, Error> {
        self.change(Method::POST, GROUPS.to_owned(), false, &split_request(prefixes, slots, true)).await
    }

    /// Cancels the split of a group whose state is `preparing`.
    pub async fn cancel_split(&self, group: u32) -> Result<(), Error> {
        self.must_find(&Call::cluster_change(Method::DELETE, format!("{GROUPS}/{group}"), Bytes::new())).await.map(drop)
    }

    /// Moves a group to three or five nodes. If it still has a `target`, the cluster completes the move on its own.
    pub async fn move_group(&self, group: u32, voters: &[u64]) -> Result<Group, Error> {
        self.change(Method::POST, format!("{GROUPS}/{group}/move"), false, &MoveRequest { voters: voters.to_vec() })
            .await
    }
}

fn split_request(prefixes: &[&str], slots: Option<&str>, dry_run: bool) -> SplitRequest {
    SplitRequest { take: prefixes.iter().map(ToString::to_string).collect(), slots: slots.map(str::to_owned), dry_run }
}
