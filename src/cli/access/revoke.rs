//! `confman key revoke`.

use std::time::Duration;

use serde::Serialize;
use tokio::time::timeout;

use crate::cli::connection::ConnectionOptions;
use crate::cli::{Failure, output};
use crate::client::Client;
use crate::wire::{ChangeState, KeyLeftovers};

/// A key may have leaked, so a group that does not respond delays its revocation only this long.
const SEARCH_TIME: Duration = Duration::from_secs(3);

#[derive(Serialize)]
struct Revoked<'a> {
    name: &'a str,
    revision: String,
    #[serde(flatten)]
    left: KeyLeftovers,
}

pub(super) fn run(name: &str, connection: &ConnectionOptions) -> Result<(), Failure> {
    let format = connection.format()?;
    let revoked = connection.run_linearizable(async |client| revoke(&client, name).await)?;
    output::print_result(format, &revoked, &format!("revoked API key {name}: revision {}\n", revoked.revision))
}

async fn revoke<'a>(client: &Client, name: &'a str) -> Result<Revoked<'a>, Failure> {
    let before = client.api_keys().await?;
    let found = timeout(SEARCH_TIME, client.key_leftovers(name)).await.ok().and_then(Result::ok);
    let Some(deleted) = client.revoke_api_key(name).await? else {
        return Err(Failure::not_found(format!("API key not found: {name}")));
    };
    if found.is_none() {
        output::note(
            "scheduled changes and rollouts were not checked, because a group is unavailable or the node is older than \
             0.5.0: see `confman change list --state scheduled`",
        );
    }
    let mut left = found.unwrap_or_default();
    // The key may have created others meanwhile. This fails if it is the key of this command.
    let after = client.api_keys().await.unwrap_or_else(|_| before.clone());
    if let Some(key) = before.iter().find(|key| key.name == name) {
        left.created_keys = key.descendants(&after);
    }
    remove_stopped_changes(client, &mut left).await;
    let warnings = left.warnings(name);
    // The response to the revocation names the hooks too, as far as they fit.
    let mut of_node = client.take_warnings();
    of_node.retain(|text| !warnings.iter().any(|warning| warning.starts_with(text.as_str())));
    for warning in of_node.iter().chain(&warnings) {
        output::note(&format!("warning: {warning}"));
    }
    Ok(Revoked { name, revision: deleted.revision, left })
}

/// A change that needed an approval of the revoked key becomes a draft again.
async fn remove_stopped_changes(client: &Client, left: &mut KeyLeftovers) {
    if left.scheduled_changes.is_empty() && left.rollouts.is_empty() {
        return;
    }
    let Ok(drafts) = client.list_changes("", Some(ChangeState::Draft)).all().await else { return };
    for ids in [&mut left.scheduled_changes, &mut left.rollouts] {
        ids.retain(|id| drafts.iter().all(|draft| draft.id != *id));
    }
}
