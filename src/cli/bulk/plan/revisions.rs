//! What the recent changes tell about a revision that a key may not read.

use std::time::Duration;

use confman_client::{Client, RecentRequest};
use confman_core::base::LogId;
use confman_core::wire::RecentRevision;
use tokio::time::timeout;

use crate::Failure;

/// This is only advice, so it delays a revert at most this long.
const SEARCH_TIME: Duration = Duration::from_secs(3);
const SEARCHED_REVISIONS_MAX: usize = 1000;

/// Empty if the node is too slow, or refuses.
async fn newest(client: &Client) -> Vec<RecentRevision> {
    let request = RecentRequest { limit: Some(SEARCHED_REVISIONS_MAX), ..RecentRequest::default() };
    match timeout(SEARCH_TIME, client.recent(&request)).await {
        Ok(Ok(list)) => list.items,
        _ => Vec::new(),
    }
}

/// For a revision whose events the key may not read. Fails if the key sees it through a namespace that inherits.
pub(super) async fn refuse_inherited(client: &Client, revision: LogId) -> Result<(), Failure> {
    let revision = revision.to_string();
    let rows = newest(client).await;
    let Some(row) = rows.iter().find(|row| row.revision == revision) else { return Ok(()) };
    let parents = row.namespaces.join(", ");
    let what = format!("reverting {revision} requires writer on {parents}: your namespaces only inherit from there");
    Err(Failure::refused(what).advise(
        "Nothing was written. Ask such a writer, or override the value in your own namespace with `confman set NAMESPACE \
         KEY VALUE`",
    ))
}
