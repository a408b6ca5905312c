//! What the commands do with a [plan]: make it, show it, check it, and write it.
//!
//! | file | contents |
//! |---|---|
//! | here | options, and all steps for `promote`, `revert`, `rollback --to` and `namespaces delete` |
//! | `consent.rs` | whether a write goes on despite its warnings |
//! | `notes.rs` | warnings and problems as text |
//! | `revisions.rs` | what the recent changes tell about a revision that a key may not read |
//! | `show.rs` | the steps as a diff, as rows and as JSON |
//! | `write.rs` | checks, progress, signals, and errors that say how far a plan got |

pub(crate) mod consent;
pub(crate) mod notes;
mod revisions;
pub(crate) mod show;
pub(crate) mod write;

use confman_client::Client;
use confman_client::plans::Review;
use confman_core::wire::{ChangeRequest, DiffItem};
use confman_plans::plan::{self, Goal, Pace, Plan, Unplanned};
use serde_json::json;

use self::consent::{Asking, WarningOptions};
use self::notes::Files;
use crate::connection::Format;
use crate::output::{self, Screen, count};
use crate::review::change::{self, ReviewOptions};
use crate::review::staged::{self, Purpose, Revert};
use crate::{Failure, namespaces};

#[derive(clap::Args)]
pub(crate) struct PlanOptions {
    /// Show the changes, and let the cluster check them, without making them.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask on a terminal. A warning of harm still stops the command.
    #[arg(long, short)]
    pub yes: bool,
    #[command(flatten)]
    pub warnings: WarningOptions,
}

/// What became of a plan.
pub(crate) enum Made {
    /// It was empty, or a dry run.
    Nothing,
    /// The revision of its last transaction.
    Written(String),
    Proposed(Box<ChangeRequest>),
}

pub(crate) async fn make(client: &Client, goal: Goal, pace: Pace) -> Result<Plan, Failure> {
    let is_rollback = matches!(goal, Goal::Rollback(..));
    let is_whole_revert = matches!(&goal, Goal::Revert(revert) if revert.within.is_none());
    let made = plan::make(client, goal, pace).await;
    if is_whole_revert && let Err(Unplanned::NoRevision(revision)) = &made {
        revisions::refuse_inherited(client, *revision).await?;
    }
    made.map_err(|unplanned| match unplanned {
        Unplanned::Unread(error) if is_rollback && error.is_erased() => {
            Failure::from(error).advise("Add --keep-secrets to leave that entry and all secrets as they are")
        }
        Unplanned::NoRevision(revision) => {
            Failure::not_found(format!("no revision {revision} has changed anything that your key may read here"))
                .advise("`confman recent` lists the revisions")
        }
        Unplanned::Unread(error) => error.into(),
        Unplanned::NoNamespace(namespace) => namespaces::not_found(&namespace),
    })
}

/// Prints the steps and the notes of a plan. Fails if it has problems, or warnings that stop it.
pub(crate) fn present(plan: &Plan, options: &PlanOptions, format: Format) -> Result<(), Failure> {
    notes::refuse_problems(&plan.notes.problems, &Files::new())?;
    if format == Format::Text && !plan.is_empty() {
        let screen = Screen::stdout();
        // Rows have neither namespaces nor settings.
        let has_rows = !screen.is_terminal() && !plan.is_revert();
        output::print_painted(&if has_rows { show::rows(plan, screen) } else { show::text(plan, screen) })?;
    }
    options.warnings.print(plan, &Files::new());
    options.warnings.decide(&plan.notes.warnings, Asking::unless(options.yes || options.dry_run))
}

fn changes(plan: &Plan) -> String {
    count(plan.steps.len() + plan.settings.len(), "change", "changes")
}

/// Shows a plan, asks, and writes it. Where a policy wants approvals, it proposes it with `reason`.
pub(crate) async fn carry_out(
    client: &Client,
    plan: &Plan,
    (options, review, format): (&PlanOptions, &ReviewOptions, Format),
    reason: &str,
    purpose: Purpose<'_>,
) -> Result<Made, Failure> {
    present(plan, options, format)?;
    if plan.has_unread_secrets() {
        return restore_unread(client, plan, options, review, reason).await;
    }
    let writer = review.writer(client.clone());
    let changes = changes(plan);
    let how = if review.propose.is_some() { Review::Always } else { Review::IfNeeded };
    let route = write::dry_run(&writer, plan, how, options.dry_run, None).await?;
    let has_writes = !route.writes.is_empty() || !plan.settings.is_empty();
    if has_writes && (!route.draft.is_empty() || how == Review::Always) {
        return Err(Failure::refused("one change cannot hold all of this plan").advise(
            "Nothing was written. Revert one revision or one namespace at a time. Parents cannot be proposed",
        ));
    }
    if let all @ 2.. = route.batches().count() {
        output::note(&format!(
            "{changes} exceed one transaction: they take {all}, and readers see the states in between"
        ));
    }
    if plan.is_empty() || options.dry_run {
        return Ok(Made::Nothing);
    }
    if !options.yes {
        crate::connection::print_warnings(client);
        output::confirm(&format!("{reason}: make {changes}?"))?;
    }
    // A revert is only about its own entries, and its transactions compare those.
    if !plan.is_revert() {
        must_be_current(client, plan).await?;
    }
    if !route.draft.is_empty() {
        let revert = Revert::of_plan(plan, plan.transaction(&route.draft));
        let draft = change::propose_revert(client, review, review.propose.as_deref().unwrap_or(reason), &revert);
        return Ok(Made::Proposed(Box::new(draft.await?)));
    }
    let done = write::execute(&writer, plan, route.writes, purpose, |_| {}).await?;
    Ok(done.revision.map_or(Made::Nothing, Made::Written))
}

/// Writes a plan with secrets that the key may not read. Only a change can do that.
async fn restore_unread(
    client: &Client,
    plan: &Plan,
    options: &PlanOptions,
    review: &ReviewOptions,
    reason: &str,
) -> Result<Made, Failure> {
    if !plan.settings.is_empty() {
        return Err(Failure::refused("one change cannot hold both secrets and parents")
            .advise("Nothing was written. Revert one revision at a time"));
    }
    let revert = Revert::of_plan(plan, plan.transaction(&Vec::from_iter(0..plan.steps.len())));
    revert.check(client, reason).await?;
    if options.dry_run {
        return Ok(Made::Nothing);
    }
    if !options.yes {
        output::confirm(&format!("{reason}: make {}?", changes(plan)))?;
    }
    if let Some(reason) = &review.propose {
        return Ok(Made::Proposed(Box::new(change::propose_revert(client, review, reason, &revert).await?)));
    }
    let draft = revert.prepare(&review.proposer(client.clone()), reason).await?;
    if draft.approvals_needed > 0 {
        return Ok(Made::Proposed(Box::new(change::summary(draft))));
    }
    let published = staged::repair_or_roll_out(&review.writer(client.clone()), draft).await?;
    Ok(Made::Written(published.published_revision.unwrap_or(published.revision)))
}

/// Fails if the namespace is no longer what the plan has shown.
async fn must_be_current(client: &Client, plan: &Plan) -> Result<(), Failure> {
    for namespace in plan.namespaces() {
        let since = client.masked().effective().diff(namespace, plan.revision(namespace), "")?.all().await?;
        let matters = |item: &&DiffItem| {
            plan.step(namespace, &item.key).is_some()
                || item.before.iter().chain(&item.after).any(|it| it.from.is_none())
        };
        if let Some(DiffItem { key, .. }) = since.iter().find(matters) {
            return Err(
                write::outrun(&format!("{namespace}/{key}")).advise("Nothing was written. Run the command again")
            );
        }
    }
    Ok(())
}

/// Prints the result. `did` says what was done, like `rolled back a to 5:42`.
pub(crate) fn report(plan: &Plan, made: &Made, format: Format, namespace: &str, did: &str) -> Result<(), Failure> {
    let items = Vec::from_iter(show::effects(plan).map(|effect| show::item(plan, &effect)));
    let mut result = json!({ "items": items, "warnings": plan.notes.warnings, "skipped": plan.notes.skipped });
    if !plan.settings.is_empty() {
        result["parents"] = plan.settings.iter().map(|(path, new)| (path.clone(), json!(new.parents))).collect();
    }
    let changes = changes(plan);
    let text = match made {
        Made::Nothing if plan.is_empty() && plan.notes.change.is_none() => {
            format!("nothing to change in {namespace}\n")
        }
        Made::Nothing => format!("dry run: {changes}\n"),
        Made::Written(revision) => {
            result["revision"] = json!(revision);
            format!("{did}: {changes}, revision {revision}\n")
        }
        Made::Proposed(draft) => {
            result["change"] = json!(draft);
            change::created_line(draft)
        }
    };
    output::print_result(format, &result, &text)
}
