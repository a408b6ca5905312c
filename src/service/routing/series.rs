//! Finds the revisions of a series. A command may have written to any group.

use confman_core::base::LogId;
use confman_core::model::SeriesId;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::gateway::Gateway;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::ReadError;

/// Requests the first revisions of a series in the log of one group.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SeriesQuery {
    pub series: SeriesId,
    pub limit: usize,
}

impl SeriesQuery {
    /// Each group gives up to `limit` revisions. Those of group 0 come first, as they do for each namespace.
    pub async fn ask_all(
        &self,
        locator: &Locator,
        gateway: &Gateway,
        wanted: &Wanted,
    ) -> Result<Vec<LogId>, ReadError> {
        let ask = || async {
            let groups: Vec<_> = locator.registry().ids().collect();
            gateway.ask_all(&groups, wanted, self).await
        };
        let mut revisions = locator.between_splits(ask).await?.concat();
        revisions.sort_unstable();
        Ok(revisions)
    }
}

impl Rpc for SeriesQuery {
    const KIND: RpcKind = RpcKind::Series;
    type Response = Vec<LogId>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let read = move |view: &StateView| Ok(Encoded::new(&view.revisions_of(self.series, self.limit)?));
        on.replica.look(&on.replica.view()?, read).await
    }
}
