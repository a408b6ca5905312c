//! `confman change withdraw` and `reject --reason`, also with clusters that know neither.

use super::{fetch, print_step};
use crate::cli::Failure;
use crate::cli::connection::WriteOptions;
use crate::cli::output;
use crate::client::{ChangeAction, Error};
use crate::wire::{ChangeState, Slug};

pub(super) fn withdraw(id: &str, options: &WriteOptions) -> Result<(), Failure> {
    let format = options.format()?;
    let change = options.run(async |client| match client.act_on_change(id, ChangeAction::Withdraw).await {
        Err(error) if matches!(error.slug(), Some(Slug::NotFound | Slug::UpgradeInProgress)) => {
            // If the change exists, the node lacks the route.
            fetch(&client, id).await?;
            let failure =
                Failure::refused("withdrawing an approval needs version 0.5.0 on all nodes, and format level 5");
            Err(failure.advise(format!("`confman change edit {id} --keep` removes all approvals")))
        }
        result => result.map_err(Failure::from),
    })?;
    if change.state == ChangeState::Scheduled {
        output::note("the change still has the approvals that it needs. To stop it, reject it");
    }
    print_step(format, &ChangeAction::Withdraw, &change)
}

pub(super) fn reject(id: &str, reason: &str, options: &WriteOptions) -> Result<(), Failure> {
    let format = options.format()?;
    let action = ChangeAction::RejectWithReason { reason: reason.to_owned() };
    let rejected = options.run(async |client| match client.act_on_change(id, action.clone()).await {
        Err(error) if takes_no_reason(&error) => Ok(None),
        result => result.map(Some).map_err(Failure::of_resource),
    })?;
    match rejected {
        Some(change) => print_step(format, &action, &change),
        None => reject_and_comment(id, reason, options),
    }
}

/// Whether the node or the format level is older than version 0.5.0.
fn takes_no_reason(error: &Error) -> bool {
    match error.slug() {
        Some(Slug::UpgradeInProgress) => true,
        Some(Slug::InvalidRequest) => {
            matches!(error, Error::Refused(refusal) if refusal.problem.as_ref().is_some_and(|it| it.is_of_unwanted_body()))
        }
        _ => false,
    }
}

fn reject_and_comment(id: &str, reason: &str, options: &WriteOptions) -> Result<(), Failure> {
    super::step(options, id, ChangeAction::Reject)?;
    // The idempotency key of the command belongs to the rejection.
    let commented = options.connection().run_linearizable(async |client| {
        let comment = ChangeAction::Comment { text: reason.to_owned() };
        client.act_on_change(id, comment).await.map_err(Failure::from)
    });
    commented.map_err(|failure| failure.advise("The change is rejected, but it may lack the reason"))?;
    output::note("the cluster is not at format level 5, so the reason was added as a comment");
    Ok(())
}
