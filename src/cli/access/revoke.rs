//! `confman key revoke`.

use std::time::Duration;

use confman_client::Client;
use confman_core::wire::{ChangeState, KeyLeftovers};
use futures_util::future::join;
use serde::Serialize;
use tokio::time::timeout;

use crate::connection::ConnectionOptions;
use crate::{Failure, output};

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
    let principal = before.iter().find(|key| key.name == name).map_or(name, |key| key.principal.as_str());
    let (found, approved) =
        join(timeout(SEARCH_TIME, client.key_leftovers(name)), approved_by(client, principal)).await;
    let found = found.ok().and_then(Result::ok);
    let Some(deleted) = client.revoke_api_key(name).await? else {
        return Err(Failure::not_found(format!("API key not found: {name}")));
    };
    if found.is_none() {
        output::note(
            "scheduled changes and rollouts were not checked, because a group is unavailable: see \
             `confman change list --state scheduled`",
        );
    }
    let mut left = found.unwrap_or_default();
    // The key may have created others meanwhile. This fails if it is the key of this command.
    let after = client.api_keys().await.unwrap_or_else(|_| before.clone());
    if let Some(key) = before.iter().find(|key| key.name == name) {
        left.created_keys = key.descendants(&after);
    }
    let stopped = stopped_changes(client, approved).await;
    left.scheduled_changes.retain(|id| !stopped.contains(id));
    left.rollouts.retain(|id| !stopped.contains(id));
    let mut warnings = left.warnings(name);
    if !stopped.is_empty() {
        warnings.push(format!(
            "these changes are drafts again, because they needed the approval of {name}: {}. Approve and publish them again",
            stopped.join(", ")
        ));
    }
    // The response to the revocation names the hooks too, as far as they fit.
    let mut of_node = client.take_warnings();
    of_node.retain(|text| !warnings.iter().any(|warning| warning.starts_with(text.as_str())));
    for warning in of_node.iter().chain(&warnings) {
        output::note(&format!("warning: {warning}"));
    }
    Ok(Revoked { name, revision: deleted.revision, left })
}

/// The ids of the scheduled and rolling changes that have an approval of this principal.
async fn approved_by(client: &Client, principal: &str) -> Vec<String> {
    let listed = timeout(SEARCH_TIME, client.list_changes("", Some(ChangeState::Scheduled)).all()).await;
    let Ok(Ok(mut changes)) = listed else { return Vec::new() };
    changes.retain(|change| change.approvals.iter().any(|approval| approval.principal == principal));
    changes.into_iter().map(|change| change.id).collect()
}

/// A change that needed an approval of the revoked key becomes a draft again.
async fn stopped_changes(client: &Client, mut approved: Vec<String>) -> Vec<String> {
    if !approved.is_empty() {
        let drafts = client.list_changes("", Some(ChangeState::Draft)).all().await.unwrap_or_default();
        approved.retain(|id| drafts.iter().any(|draft| draft.id == *id));
    }
    approved
}
