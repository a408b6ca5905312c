//! `confman change publish`, `follow`, `advance` and `abort`.

use std::time::Duration;

use super::{Decision, fetch, text};
use crate::cli::Failure;
use crate::cli::applications::instances::rejection;
use crate::cli::connection::{ConnectionOptions, Format, WriteOptions};
use crate::cli::output::{self, count, one_line};
use crate::cli::review::stages;
use crate::client::{ChangeAction, Client, Error};
use crate::wire::latest::ChangeRequest;
use crate::wire::{ChangeState, Instance, InstanceStatus, ReportingInstances};

const PAUSE: Duration = Duration::from_millis(500);
/// The number of canaries that are named as the cause of an abort.
const NAMED_MAX: usize = 10;
/// Two missed polls. A short deadline passes before the nodes call a canary silent.
const LATE_AFTER_MS: u64 = 10_000;

#[derive(clap::Args)]
pub(super) struct Publish {
    /// Show its stages until it is published. Fails if it is aborted. Ctrl-C does not stop the rollout.
    #[arg(long)]
    follow: bool,
    /// Publish it without its stages. Only a publisher may, and the audit log shows it.
    #[arg(long)]
    no_rollout: bool,
    #[command(flatten)]
    decision: Decision,
}

pub(super) fn publish(Publish { follow: follows, no_rollout, decision }: &Publish) -> Result<(), Failure> {
    let (Decision { id, options, .. }, format) = (decision, decision.options.format()?);
    let (old, forecast) = options.run(async |client| {
        let old = fetch(&client, id).await;
        let draft = old.as_ref().ok().filter(|it| it.state == ChangeState::Draft && !no_rollout);
        let Some(plan) = draft.and_then(|it| it.rollout.as_ref()) else { return Ok((old, None)) };
        let forecast = forecast(&stages::describe(plan), client.canaries(id).await?.reporting.unwrap_or_default());
        Ok((old, Some(forecast)))
    })?;
    // Older nodes refuse the member.
    let skips = *no_rollout && !old.as_ref().is_ok_and(|old| old.state == ChangeState::Draft && old.rollout.is_none());
    let digest = decision.digest("Publish", || old, forecast)?;
    let change = options.run(async |client| {
        let action =
            if skips { ChangeAction::PublishWithoutRollout { digest } } else { ChangeAction::Publish { digest } };
        client.act_on_change(id, action).await.map_err(Failure::of_resource)
    })?;
    if !follows || change.state != ChangeState::Scheduled {
        return print(format, &change, "rolling out");
    }
    follow(options.connection(), id)
}

fn forecast(stages: &str, ReportingInstances { names, processes, principals }: ReportingInstances) -> String {
    let (names, processes) =
        (count(names as usize, "name", "names"), count(processes as usize, "process", "processes"));
    let mut who = count(principals.len(), "principal", "principals");
    who.extend((1..=NAMED_MAX).contains(&principals.len()).then(|| format!(" ({})", principals.join(", "))));
    one_line(&format!(
        "stages {stages}. Reporting: {names}, {processes}, {who}. Other clients get the change at the end"
    ))
}

/// Prints what has become of a change that is on its way. Fails if it was aborted.
fn print(format: Format, change: &ChangeRequest, if_rolling: &str) -> Result<(), Failure> {
    let did = match change.state {
        ChangeState::Scheduled if change.progress.is_some() => if_rolling,
        ChangeState::Scheduled => "scheduled",
        ChangeState::Published | ChangeState::Unconfirmed => "published",
        state => {
            if format == Format::Json {
                // A closed pipe must not turn the exit code into 0.
                output::ProgressLines::new().print(&format!("{}\n", serde_json::json!(change)));
            }
            let article = if state == ChangeState::Draft { "a " } else { "" };
            let why = change.notice.as_ref().map(|notice| format!(": {}", one_line(notice))).unwrap_or_default();
            return Err(Failure::failed(format!("change {} is {article}{}{why}", change.id, state.as_str())));
        }
    };
    output::print_result(format, change, &text::result(did, change))
}

pub(super) fn follow(connection: &ConnectionOptions, id: &str) -> Result<(), Failure> {
    let format = connection.format()?;
    let ended = connection.run_linearizable(async |client| {
        let (mut change, mut told) = (fetch(&client, id).await?, String::new());
        let mut tell = |line: String| {
            if line != told {
                output::remark(&line);
                told = line;
            }
        };
        while change.state == ChangeState::Scheduled {
            tell(progress(&client, &change).await);
            change = loop {
                tokio::time::sleep(PAUSE).await;
                match client.resource(id).await {
                    Err(Error::Unavailable { .. }) => tell("the cluster is unavailable: still following".to_owned()),
                    read => break read?.ok_or_else(|| super::not_found(id))?,
                }
            };
        }
        culprits(&client, &change).await.iter().for_each(|line| output::remark(line));
        Ok(change)
    })?;
    print(format, &ended, "")
}

async fn progress(client: &Client, change: &ChangeRequest) -> String {
    let Some(stage) = text::progress(change) else {
        return format!("scheduled for {}", change.publish_at.as_deref().unwrap_or_default());
    };
    let canaries = client.canaries(&change.id).await.map(|list| list.items).unwrap_or_default();
    let rollout = change.progress.as_ref().map(|progress| &progress.rollout);
    let running = canaries.iter().filter(|it| it.processes > 0 && it.rollout.as_ref() == rollout).count();
    let healthy = canaries.iter().filter(|it| it.healthy == Some(true)).count();
    if canaries.is_empty() { stage } else { format!("{stage}: {running} running it, {healthy} healthy") }
}

/// A line for each of the first canaries that have failed an aborted rollout, as far as the nodes still know them.
pub(super) async fn culprits(client: &Client, change: &ChangeRequest) -> Vec<String> {
    if change.state != ChangeState::Draft || change.last_progress.is_none() {
        return Vec::new();
    }
    let mut failed = client.canaries(&change.id).await.map(|list| list.items).unwrap_or_default();
    let is_late = |it: &&mut Instance| it.status < InstanceStatus::Rejected && it.age_ms > Some(LATE_AFTER_MS);
    failed.iter_mut().filter(is_late).for_each(|it| it.status = InstanceStatus::Silent);
    failed.retain(|it| matches!(it.status, InstanceStatus::Rejected | InstanceStatus::Silent) && it.age_ms.is_some());
    failed.sort_by_key(|it| it.status);
    let line = |it| {
        let why = rejection(it).map(|why| format!(" {why}")).unwrap_or_default();
        one_line(&format!("canary {} of {}: {}{why}", it.name, it.namespace, it.status.as_str()))
    };
    failed.iter().take(NAMED_MAX).map(line).collect()
}

pub(super) fn advance(id: &str, stage: Option<u64>, options: &WriteOptions) -> Result<(), Failure> {
    let format = options.format()?;
    let change = options.run(async |client| {
        let change = fetch(&client, id).await?;
        let not_rolling = || Failure::refused(format!("change {id} is not rolling out"));
        let progress = change.progress.or(change.last_progress).ok_or_else(not_rolling)?;
        let action = ChangeAction::Advance { rollout: progress.rollout, stage: stage.unwrap_or(progress.stage) };
        client.act_on_change(id, action).await.map_err(Failure::of_resource)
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
