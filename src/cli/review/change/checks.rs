//! The warnings of the steps of a change that write entries.

use confman_client::Client;
use confman_core::wire::{ChangeRequest, ChangeState, PlanNote};
use confman_plans::plan::{self, Goal, Pace, Revert, Secrets, kind};

use super::fetch;
use crate::{Failure, UNAVAILABLE};

/// If the node could not check all of a draft, the command reads the entries and checks them itself.
pub(super) async fn checked(client: &Client, mut change: ChangeRequest) -> Result<ChangeRequest, Failure> {
    if change.warnings.iter().any(|warning| warning.kind == kind::UNCHECKED) {
        let ops = change.diff.iter().map(plan::operation_of).collect();
        let own = Box::pin(plan::read_and_check(client, ops, Secrets::Masked)).await?;
        change.warnings.retain(|warning| warning.kind != kind::UNCHECKED && !own.contains(warning));
        change.warnings.splice(..0, own);
    }
    Ok(change)
}

/// The warnings of the revert of a change. A check that fails must not hold up a revert.
pub(super) async fn of_revert(client: &Client, id: &str) -> Result<Vec<PlanNote>, Failure> {
    let change = match fetch(client, id).await {
        Err(failure) if failure.exit_code == UNAVAILABLE => return Err(failure),
        found => found.ok(),
    };
    let live = change.filter(|change| matches!(change.state, ChangeState::Published | ChangeState::Unconfirmed));
    let Some(revision) = live.and_then(|change| change.published_revision?.parse().ok()) else { return Ok(Vec::new()) };
    let revert =
        Revert { revisions: [revision].into(), includes_secrets: true, by_revision: true, ..Revert::default() };
    Ok(match Box::pin(plan::make(client, Goal::Revert(revert), Pace::Atomic)).await {
        Ok(plan) => plan.notes.warnings,
        Err(_) => vec![plan::unchecked("the entries cannot be read")],
    })
}
