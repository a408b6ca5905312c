//! `confman change publish`, `follow`, `advance` and `abort`.

use confman_client::{ChangeAction, Client};
use confman_core::wire::{ChangeRequest, ChangeState};

use super::{Decision, checks, fetch, follow, text};
use crate::bulk::plan::consent::{Asking, WarningOptions};
use crate::connection::{ConnectionOptions, Format, WriteOptions};
use crate::{Failure, UNAVAILABLE, output};

#[derive(clap::Args)]
pub(super) struct Publish {
    /// Show its stages until it is published. Fails if it is aborted. Ctrl-C does not stop the rollout.
    #[arg(long)]
    follow: bool,
    /// Publish it without its stages. Only a publisher may, and the audit log shows it.
    #[arg(long)]
    no_rollout: bool,
    /// With --no-rollout, skip the stages that a policy requires. Only its admin may, and the audit log shows the reason.
    #[arg(long = "override", value_name = "REASON", requires = "no_rollout")]
    override_reason: Option<String>,
    #[command(flatten)]
    warnings: WarningOptions,
    #[command(flatten)]
    decision: Decision,
}

pub(super) fn publish(
    Publish { follow: follows, no_rollout, override_reason, warnings, decision }: &Publish,
) -> Result<(), Failure> {
    let (Decision { id, options, .. }, format) = (decision, decision.options.format()?);
    let (old, forecast) = options.run(async |client| {
        let old = match fetch(&client, id).await {
            Ok(change) => Ok(checks::checked(&client, change).await?),
            Err(failure) if failure.exit_code == UNAVAILABLE => return Err(failure),
            Err(failure) => Err(failure),
        };
        let draft = old.as_ref().ok().filter(|it| it.state == ChangeState::Draft && !no_rollout);
        let Some(draft) = draft else { return Ok((old, Vec::new())) };
        let forecast = follow::forecast(&client, draft).await?;
        Ok((old, forecast))
    })?;
    // A draft without stages has none to skip.
    let skips = *no_rollout && !old.as_ref().is_ok_and(|old| old.state == ChangeState::Draft && old.rollout.is_none());
    let of_draft = old.iter().filter(|old| old.state == ChangeState::Draft);
    let found: Vec<_> = of_draft.flat_map(|draft| draft.warnings.clone()).collect();
    let digest = decision.digest("Publish", old, &forecast)?;
    warnings.decide(&found, Asking::OnTerminal)?;
    let change = options.run(async |client| {
        if skips {
            skip(&client, id, ChangeAction::PublishWithoutRollout { digest }, override_reason.as_deref()).await
        } else {
            client.act_on_change(id, ChangeAction::Publish { digest }).await.map_err(Failure::of_resource)
        }
    })?;
    if !follows || change.state != ChangeState::Scheduled {
        return print(format, &change, "rolling out");
    }
    follow(options.connection(), id)
}

/// Makes a step that leaves out stages.
async fn skip(
    client: &Client,
    id: &str,
    action: ChangeAction,
    override_reason: Option<&str>,
) -> Result<ChangeRequest, Failure> {
    let client = override_reason.map_or(client.clone(), |reason| client.with_override(reason));
    client.act_on_change(id, action).await.map_err(Failure::of_resource)
}

/// Prints what has become of a change that is on its way. Fails if it was aborted.
fn print(format: Format, change: &ChangeRequest, if_rolling: &str) -> Result<(), Failure> {
    let did = match change.state {
        ChangeState::Scheduled if change.progress.is_some() => if_rolling,
        ChangeState::Scheduled => "scheduled",
        ChangeState::Published | ChangeState::Unconfirmed => "published",
        _ => {
            if format == Format::Json {
                // A closed pipe must not turn the exit code into 0.
                output::ProgressLines::new().print(&format!("{}\n", serde_json::json!(change)));
            }
            return Err(follow::failure(change));
        }
    };
    output::print_result(format, change, &text::result(did, change))
}

pub(super) fn follow(connection: &ConnectionOptions, id: &str) -> Result<(), Failure> {
    let format = connection.format()?;
    let ended =
        connection.run_linearizable(async |client| follow::until_ended(&client, fetch(&client, id).await?).await)?;
    print(format, &ended, "")
}

pub(super) fn advance(
    id: &str,
    stage: Option<u64>,
    override_reason: Option<&str>,
    options: &WriteOptions,
) -> Result<(), Failure> {
    let format = options.format()?;
    let change = options.run(async |client| {
        let change = fetch(&client, id).await?;
        let not_rolling = || Failure::refused(format!("change {id} is not rolling out"));
        let progress = change.progress.or(change.last_progress).ok_or_else(not_rolling)?;
        let action = ChangeAction::Advance { rollout: progress.rollout, stage: stage.unwrap_or(progress.stage) };
        skip(&client, id, action, override_reason).await
    })?;
    print(format, &change, "advanced")
}

pub(super) fn abort(id: &str, reason: &str, options: &WriteOptions) -> Result<(), Failure> {
    let format = options.format()?;
    let action = ChangeAction::Abort { reason: reason.to_owned() };
    let change = options.run(async |client| client.act_on_change(id, action).await.map_err(Failure::of_resource))?;
    output::print_result(
        format,
        &change,
        &format!("aborted change {id}: it is a draft again, and nothing was written\n"),
    )
}
