//! `confman revert`: takes back what a revision wrote.

use std::collections::BTreeSet;

use confman_client::{ChangeAction, Client};
use confman_core::base::LogId;
use confman_core::wire::{AuditEvent, ChangeRequest, ChangeState, PlanNote};
use confman_plans::plan::{Goal, Pace, Plan, Revert, kind};

use crate::bulk::plan::notes::{self, Files};
use crate::bulk::plan::{self, Made, PlanOptions};
use crate::connection::{ConnectionOptions, Format};
use crate::review::change::{self, ReviewOptions};
use crate::review::staged::{self, Purpose};
use crate::terminal::{names, times};
use crate::{Failure, output};

const SECRETS_NAMED_MAX: usize = 5;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A revision, like 5:42. Several make one plan.
    #[arg(value_name = "REVISION", required = true, value_delimiter = ',', value_parser = revision)]
    revisions: Vec<LogId>,
    /// Also take back the other revisions of the same command, like those of a large import.
    #[arg(long)]
    series: bool,
    /// Also take back what it did to secrets. Your key need not be able to read them.
    #[arg(long)]
    secrets: bool,
    /// Take back only what it wrote in this namespace and below.
    #[arg(long)]
    namespace: Option<String>,
    #[command(flatten)]
    plan: PlanOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Takes back exactly what the revision wrote, and keeps all later writes. Shows the old and the new values, asks on a
terminal, and writes a new revision. It is refused if one of those entries has changed since. If the revision also wrote
secrets, choose --secrets or --allow-warning unpaired-secret. Where a policy wants approvals,
it creates a draft instead. If the revision published a change, it reverts that change.
To return a namespace to an earlier state, use `confman rollback`.

Examples:
  confman recent
  confman revert 5:42 --dry-run
  confman revert 5:42
  confman revert 5:42 --series

Exit codes: 0 success, 1 revision not found, cancelled or aborted, 2 usage, 3 refused, 4 unavailable, 5 outcome unknown,
6 the requested history is no longer kept.";

fn revision(text: &str) -> Result<LogId, String> {
    text.parse().map_err(|_| {
        if times::time_of_day(text).is_some() {
            return format!("expected a revision like 5:42. `confman recent --since 'today {text}'` lists them");
        }
        "expected a revision like 5:42, as `confman recent` lists them. For a time, use `confman rollback NAMESPACE --to \
         TIME`, and for a change `confman change revert ID`".to_owned()
    })
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { revisions, series, secrets, namespace, plan: options, review, connection } = arguments;
    let format = connection.format()?;
    let revert = Revert {
        revisions: BTreeSet::from_iter(revisions.iter().copied()),
        within: namespace.clone(),
        includes_series: *series,
        includes_secrets: *secrets,
        by_revision: true,
        writes_settings: true,
        avoids_change: review.propose.is_some(),
    };
    let names = Vec::from_iter(revert.revisions.iter().map(LogId::to_string)).join(", ");
    let names = if *series { format!("the series of {names}") } else { names };
    connection.run_linearizable(async |client| {
        let mut plan = plan::make(&client, Goal::Revert(revert.clone()), Pace::Atomic).await?;
        for event in &plan.notes.reverted {
            let author = author(&client, event).await;
            output::note(&format!("revision {} is by {author}, at {}", event.revision, event.timestamp));
        }
        refuse_problems(&plan)?;
        if wants_secrets(&plan, options) {
            plan = plan::make(&client, Goal::Revert(Revert { includes_secrets: true, ..revert }), Pace::Atomic).await?;
            refuse_problems(&plan)?;
        }
        tell_what_is_left_out(&plan, &names);
        let made = match &plan.notes.change {
            Some(id) => revert_change(&client, &plan, id, arguments, format).await?,
            None => {
                let reason = format!("Revert {names}");
                plan::carry_out(
                    &client,
                    &plan,
                    (options, review, format),
                    &reason,
                    Purpose::Rollback { reason: &reason },
                )
                .await?
            }
        };
        tell_what_remains(&client, &plan, &made).await?;
        let part = if plan.notes.skipped.is_empty() { "" } else { "a part of " };
        let nothing = format!("{names}: it is already reverted, or changed no value");
        plan::report(&plan, &made, format, &nothing, &format!("reverted {part}{names}"))
    })
}

/// The leader publishes a change for its author.
async fn author(client: &Client, event: &AuditEvent) -> String {
    let change = match &event.change {
        Some(id) => client.resource::<ChangeRequest>(id).await.ok().flatten(),
        None => None,
    };
    let published = change.filter(|change| change.published_revision.as_ref() == Some(&event.revision));
    let author = published.map_or_else(|| event.actor.clone(), |change| change.author);
    names::find(client, [&author]).await.show(&author)
}

/// Offers a person to include the secrets that a plan has skipped.
fn wants_secrets(plan: &Plan, options: &PlanOptions) -> bool {
    let secrets = plan.notes.skipped.iter().filter(|note| note.kind == kind::SECRET);
    let names =
        Vec::from_iter(secrets.filter_map(|it| Some(format!("{}/{}", it.namespace.as_ref()?, it.key.as_ref()?))));
    if names.is_empty() || options.yes || options.dry_run {
        return false;
    }
    output::offer(&format!(
        "It also wrote secrets: {}. An old secret may have leaked, or no longer work. Bring them back too?",
        output::some_of(&names, SECRETS_NAMED_MAX)
    ))
}

fn tell_what_is_left_out(plan: &Plan, revisions: &str) {
    let skipped = &plan.notes.skipped;
    if has(skipped, kind::OUTSIDE) && !plan.is_empty() {
        output::note(&format!(
            "warning: this reverts only a part of {revisions}. Applications may never have run the result"
        ));
    }
    if has(&plan.notes.warnings, kind::PARTIAL_SERIES) {
        output::note("add --series to revert all that the command wrote");
    }
    if has(skipped, kind::SECRET) {
        output::note("add --secrets to revert secrets too");
    }
}

fn has(notes: &[PlanNote], kind: &str) -> bool {
    notes.iter().any(|note| note.kind == kind)
}

fn refuse_problems(plan: &Plan) -> Result<(), Failure> {
    let problems = &plan.notes.problems;
    let Err(failure) = notes::refuse_problems(problems, &Files::new()) else { return Ok(()) };
    let remedy = if has(problems, kind::FORBIDDEN) {
        "Use a key that may write all of them, or add --namespace to revert only a part"
    } else if has(problems, kind::CHANGED) {
        "Revert the later revisions first, or return to an earlier state with `confman rollback`"
    } else if has(problems, kind::SECRET) || has(problems, kind::ERASED) {
        "To revert only the other entries, replace --secrets with --allow-warning unpaired-secret"
    } else {
        return Err(failure);
    };
    Err(failure.advise(format!("Nothing was written. {remedy}")))
}

async fn revert_change(
    client: &Client,
    plan: &Plan,
    id: &str,
    arguments: &Arguments,
    format: Format,
) -> Result<Made, Failure> {
    output::note(&format!("it published change {id}"));
    plan::present(plan, &arguments.plan, format)?;
    if arguments.plan.dry_run {
        output::note("could not check grants, policies and quotas: the revert of a change has no dry run");
        return Ok(Made::Nothing);
    }
    if !arguments.plan.yes {
        output::confirm(&format!("Revert change {id}?"))?;
    }
    let result = arguments.review.writer(client.clone()).act_on_change(id, ChangeAction::Revert).await?;
    if result.state != ChangeState::Draft {
        Ok(Made::Written(result.revision))
    } else if result.rollout.is_some() && result.approvals_needed == 0 {
        let published = staged::repair_or_roll_out(&arguments.review.proposer(client.clone()), result).await?;
        Ok(Made::Written(published.published_revision.unwrap_or(published.revision)))
    } else {
        Ok(Made::Proposed(Box::new(change::summary(result))))
    }
}

/// Fails if all that the revision wrote was skipped.
async fn tell_what_remains(client: &Client, plan: &Plan, made: &Made) -> Result<(), Failure> {
    if plan.is_empty() && plan.notes.unchanged == 0 && !plan.notes.skipped.is_empty() {
        return Err(Failure::refused("nothing was reverted, because each entry was skipped"));
    }
    let Made::Proposed(draft) = made else { return Ok(()) };
    output::note(
        "nothing is reverted until this draft is approved and published. In an emergency, use --override REASON",
    );
    if let Ok(Some(draft)) = client.resource::<ChangeRequest>(&draft.id).await
        && draft.rollout_is_default
    {
        output::note(&format!("a repair needs no stages: `confman change publish {} --no-rollout`", draft.id));
    }
    Ok(())
}
