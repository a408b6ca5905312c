//! Operations on quotas.

use bytes::Bytes;
use confman_core::wire::{Quota, QuotaList, SetQuotaRequest};
use http::Method;

use super::call::Call;
use super::{Client, Deleted, Error, path};

impl Client {
    /// The quotas of the namespaces that this client may read.
    pub async fn quotas(&self) -> Result<Vec<Quota>, Error> {
        Ok(self.must_read_state::<QuotaList>("/api/v1/quotas").await?.items)
    }

    /// Limits a namespace together with all namespaces below it.
    pub async fn set_quota(&self, namespace: &str, limits: &SetQuotaRequest) -> Result<Quota, Error> {
        self.change(Method::PUT, path::quota(namespace)?, false, limits).await
    }

    /// Deletes the quota of a namespace. `None` if it has none.
    pub async fn delete_quota(&self, namespace: &str) -> Result<Option<Deleted>, Error> {
        self.remove(Call::cluster_change(Method::DELETE, path::quota(namespace)?, Bytes::new())).await
    }
}
