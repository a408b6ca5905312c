//! Operations on the grants of the cluster, and questions about who has access.

use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::wire::{AccessList, ClusterGrant, Identity, Names, NamesRequest, SetGrantRequest};
use http::Method;

use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Error, Resource, path};

impl Resource for ClusterGrant {
    const COLLECTION: &'static str = "grants";
}

impl Client {
    /// Creates or replaces a grant of the cluster. Read, list and delete it as a [`Resource`].
    pub async fn set_grant(&self, name: &str, grant: &SetGrantRequest) -> Result<ClusterGrant, Error> {
        self.change(Method::PUT, path::below(ClusterGrant::COLLECTION, name)?, false, grant).await
    }

    /// The keys and grants that cover a namespace, and that this client may manage.
    pub async fn access(&self, namespace: &str) -> Result<AccessList, Error> {
        self.must_read_state(&format!("/api/v1/access?namespace={}", path::escaped(namespace))).await
    }

    /// Like [`Client::me`], with the name in a token and the sources of its grants.
    pub async fn identity(&self) -> Result<Identity, Error> {
        self.must_read("/api/v1/me").await
    }

    /// The readable names of those principals that have one.
    pub async fn names(&self, principals: &[String]) -> Result<Names, Error> {
        let mut all = Names::default();
        for part in principals.chunks(PAGE_ITEMS_MAX) {
            let body = json(&NamesRequest { principals: part.to_vec() }).into();
            let call = Call { method: Method::POST, body, ..Call::get("/api/v1/names".to_owned()) };
            all.names.extend(parse::<Names>(&self.must_find(&call).await?, false)?.names);
        }
        Ok(all)
    }
}
