//! What the recent changes tell about the revisions of a revert.

use std::time::Duration;

use confman_client::{Client, RecentRequest};
use confman_core::base::LogId;
use confman_core::wire::RecentRevision;
use confman_plans::plan::Plan;
use tokio::time::timeout;

use crate::{Failure, output};

/// This is only advice, so it delays a revert at most this long.
const SEARCH_TIME: Duration = Duration::from_secs(3);
const SEARCHED_REVISIONS_MAX: usize = 1000;

/// Empty if the node is too slow, or refuses.
async fn newest(client: &Client, namespace: Option<&str>) -> Vec<RecentRevision> {
    let request = RecentRequest {
        namespace: namespace.map(str::to_owned),
        limit: Some(SEARCHED_REVISIONS_MAX),
        ..RecentRequest::default()
    };
    match timeout(SEARCH_TIME, client.recent(&request)).await {
        Ok(Ok(list)) => list.items,
        _ => Vec::new(),
    }
}

/// For a revision whose events the key may not read. Fails if the key sees it through a namespace that inherits.
pub(super) async fn refuse_inherited(client: &Client, revision: LogId) -> Result<(), Failure> {
    let revision = revision.to_string();
    let rows = newest(client, None).await;
    let Some(row) = rows.iter().find(|row| row.revision == revision) else { return Ok(()) };
    let parents = row.namespaces.join(", ");
    let what = format!("reverting {revision} requires writer on {parents}: your namespaces only inherit from there");
    Err(Failure::refused(what).advise(
        "Nothing was written. Ask such a writer, or override the value in your own namespace with `confman set NAMESPACE \
         KEY VALUE`",
    ))
}

/// Warns if a revert has only some revisions of an import. `options` are those to repeat in the whole command.
pub(crate) async fn warn_of_partial_import(client: &Client, plan: &Plan, namespace: Option<&str>, options: &str) {
    if plan.steps.len() < 2 || plan.notes.change.is_some() {
        return;
    }
    let named = Vec::from_iter(plan.notes.reverted.iter().map(|event| event.revision.as_str()));
    let is_named = |row: &RecentRevision| named.contains(&row.revision.as_str());
    let rows = newest(client, namespace).await;
    let imports = rows.chunk_by(|_, older| older.continues).filter(|series| series.iter().any(is_named));
    let others = Vec::from_iter(imports.flatten().filter(|row| !is_named(row)).map(|row| row.revision.as_str()));
    if !others.is_empty() {
        output::note(&format!(
            "warning: this seems to be only a part of an import. To revert all of it: confman revert {} {}{options}",
            named.join(" "),
            others.join(" ")
        ));
    }
}
