//! `confman namespaces`.

pub(super) mod below;
pub(super) mod quota;

use clap::Subcommand;
use confman_client::{Client, Deleted, Error, Written};
use confman_core::wire::{Namespace, NamespaceSettings, Slug};
use confman_plans::plan::{Goal, Pace, Unplanned};
use serde_json::json;

use crate::Failure;
use crate::bulk::plan::consent::WarningOptions;
use crate::bulk::plan::{self, Made, PlanOptions};
use crate::connection::{ConnectionOptions, Format, ReadOptions};
use crate::output::{self, Cell, Listing, Screen, plain};
use crate::review::change::ReviewOptions;
use crate::review::staged::Purpose;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  confman namespaces list
  confman namespaces get payments
  confman namespaces set payments --owner payments@example.org --description 'Payment services'
  confman namespaces set payments --owner treasury@example.org
  confman namespaces set prod/payments --parent base --parent eu
  confman namespaces delete payments --recursive

Exit codes: 0 success, 1 not found, 2 usage, 3 refused (for example, the namespace still has entries), 4 unavailable,
5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// List namespaces with owner, creation time and description.
    List {
        /// List only paths with this prefix.
        #[arg(long, value_name = "PREFIX", default_value = "")]
        prefix: String,
        #[command(flatten)]
        options: ReadOptions,
    },
    /// Show a namespace.
    Get {
        /// The path of the namespace.
        namespace: String,
        #[command(flatten)]
        options: ReadOptions,
    },
    /// Create a namespace, or change its owner, description or parents.
    Set {
        /// The path of the namespace.
        namespace: String,
        /// The owner. Required for a new namespace without parents.
        #[arg(long)]
        owner: Option<String>,
        /// The description.
        #[arg(long)]
        description: Option<String>,
        /// A namespace to inherit from. Can be repeated: earlier ones win. The namespace then has only these parents.
        #[arg(long = "parent", value_name = "NAMESPACE", group = "inheritance")]
        parents: Vec<String>,
        /// Remove all parents.
        #[arg(long, group = "inheritance")]
        no_parents: bool,
        /// Change the parents where a policy wants approvals. Only its admin may, and the audit log shows the reason.
        #[arg(long = "override", value_name = "REASON", requires = "inheritance")]
        override_reason: Option<String>,
        /// Give all instances the new parents at once, although a policy has default stages.
        #[arg(long, requires = "inheritance")]
        no_rollout: bool,
        #[command(flatten)]
        warnings: WarningOptions,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Delete a namespace.
    Delete {
        /// The path of the namespace.
        namespace: String,
        /// Delete its entries first, after showing them. Namespaces below it remain.
        #[arg(long, short)]
        recursive: bool,
        #[command(flatten)]
        plan: PlanOptions,
        #[command(flatten)]
        review: ReviewOptions,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

const HEADING: &[&str] = &["NAMESPACE", "OWNER", "CREATED", "DESCRIPTION"];

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::List { prefix, options } => list(prefix, options),
        Command::Get { namespace, options } => {
            let format = options.format()?;
            let found = options.run(async |client| {
                let found = client.namespace(namespace).await?.ok_or_else(|| not_found(namespace));
                below::note_if_missing(&client, namespace, found).await
            })?;
            show(found, format)
        }
        Command::Set {
            namespace,
            owner,
            description,
            parents,
            no_parents,
            override_reason,
            no_rollout,
            warnings,
            connection,
        } => {
            let format = connection.format()?;
            let written = connection.run_linearizable(async |client| match (owner, description) {
                _ if *no_parents || !parents.is_empty() => {
                    let changes_entries = check_parents(&client, namespace, parents, warnings).await?;
                    let new = NamespaceSettings {
                        description: description.clone(),
                        owner: owner.clone(),
                        parents: Some(parents.clone()),
                    };
                    let client = match override_reason {
                        Some(reason) => client.with_override(reason),
                        None if changes_entries && !no_rollout => client.with_default_stages(),
                        None => client,
                    };
                    client.set_settings(namespace, &new).await.map_err(needs_override)
                }
                (Some(owner), Some(description)) => Ok(client.set_namespace(namespace, description, owner).await?),
                _ => update(&client, namespace, owner.as_deref(), description.as_deref()).await,
            })?;
            show(written.now, format)
        }
        Command::Delete { namespace, recursive, plan, review, connection } => {
            if !recursive && (plan.dry_run || review.propose.is_some()) {
                return Err(Failure::invalid("--dry-run and --propose require --recursive"));
            }
            let format = connection.format()?;
            let deleted = connection.run_linearizable(async |client| {
                // One revert brings back the namespace with its entries.
                let client = if *recursive { client.with_new_series() } else { client };
                if *recursive && !empty(&client, namespace, (plan, review, format)).await? {
                    return Ok(None);
                }
                let deleted = review.writer(client).delete_namespace(namespace).await.map_err(needs_override)?;
                deleted.ok_or_else(|| not_found(namespace)).map(Some)
            })?;
            let Some(Deleted { revision }) = deleted else { return Ok(()) };
            let text = format!("deleted namespace {namespace}: revision {revision}\n");
            output::print_result(format, &json!({ "path": namespace, "revision": revision }), &text)
        }
    }
}

/// Prints the warnings of new parents, and fails if one of them stops the command. Returns whether they may change the
/// effective entries.
async fn check_parents(
    client: &Client,
    namespace: &str,
    parents: &[String],
    options: &WarningOptions,
) -> Result<bool, Failure> {
    match confman_plans::plan::make(client, Goal::Parents(namespace.to_owned(), parents.to_vec()), Pace::Atomic).await {
        Ok(plan) if plan.notes.problems.is_empty() => {
            options.check(&plan.notes.warnings)?;
            Ok(!plan.effects_of_parents(namespace).is_empty())
        }
        Err(Unplanned::Unread(error)) if error.slug() != Some(Slug::Forbidden) => Err(error.into()),
        // The cluster refuses the write, and says why.
        _ => Ok(true),
    }
}

/// Deletes all entries of a namespace. Returns false after a dry run, and for a draft.
async fn empty(
    client: &Client,
    namespace: &str,
    options: (&PlanOptions, &ReviewOptions, Format),
) -> Result<bool, Failure> {
    client.namespace(namespace).await?.ok_or_else(|| not_found(namespace))?;
    // A parent must keep its entries, and so must a namespace that this key may not delete.
    let needs_review = match options.1.writer(client.clone()).may_delete_namespace(namespace).await {
        Err(error) if error.slug() == Some(Slug::ChangeRequired) => Some(error),
        // Its entries must not be rolled away if it cannot lose its parents afterwards.
        Err(error) if error.is_rollout_required() && options.1.propose.is_none() => return Err(needs_override(error)),
        Err(error) if error.is_rollout_required() => Some(error),
        Err(error) if !matches!(error.slug(), Some(Slug::NamespaceNotEmpty | Slug::PreconditionFailed)) => {
            return Err(error.into());
        }
        _ => None,
    };
    let goal = if needs_review.is_some() || options.1.propose.is_some() { Goal::Emptiness } else { Goal::Removal };
    let plan = plan::make(client, goal(namespace.to_owned()), Pace::Atomic).await?;
    if let Some(error) = needs_review.filter(|_| plan.is_empty()) {
        return Err(needs_override(error));
    }
    if let inherited @ 1.. = plan.effects_of_parents(namespace).len() {
        output::note(&format!(
            "{namespace} also loses {}",
            output::count(inherited, "inherited entry", "inherited entries")
        ));
    }
    let made =
        plan::carry_out(client, &plan, options, &format!("Delete all entries of {namespace}"), Purpose::NewValues)
            .await?;
    if let Made::Proposed(_) = made {
        output::note("delete the namespace when this draft is published");
    }
    let is_empty = !options.0.dry_run && options.1.propose.is_none() && !matches!(made, Made::Proposed(_));
    if !is_empty {
        plan::report(&plan, &made, options.2, namespace, "")?;
    }
    Ok(is_empty)
}

/// The error for new parents that would reach instances under default stages.
pub(super) fn skipped_stages() -> Failure {
    Failure::refused("a policy has stages, and new parents would reach all of its instances at once")
        .advise("Roll the values out as entries first, or add --no-rollout")
}

/// Parents cannot be changed by a draft.
fn needs_override(error: Error) -> Failure {
    if error.is_rollout_default() {
        return skipped_stages();
    }
    let needed = match error.slug() {
        Some(Slug::ChangeRequired) => "approvals",
        _ if error.is_rollout_required() => "stages",
        _ => return error.into(),
    };
    Failure::refused(format!(
        "nothing was written: a policy requires {needed}, and a draft cannot change or remove parents"
    ))
    .advise("An admin of the policy can add --override REASON")
}

/// Updates the owner, the description or both. Retries if somebody else changes the namespace in the meantime, so that
/// their change is not lost.
async fn update(
    client: &Client,
    namespace: &str,
    owner: Option<&str>,
    description: Option<&str>,
) -> Result<Written<Namespace>, Failure> {
    loop {
        let found = client.namespace(namespace).await?;
        let owner = owner.or(found.as_ref().map(|found| found.owner.as_str())).ok_or_else(|| {
            Failure::invalid(format!("namespace {namespace} does not exist, and a new one requires an owner"))
                .advise("Set the owner with --owner")
        })?;
        let description = description.or(found.as_ref().map(|found| found.description.as_str())).unwrap_or_default();
        match client.update_namespace(namespace, found.as_ref(), description, owner).await {
            Err(error) if error.slug() == Some(Slug::PreconditionFailed) => {}
            written => return Ok(written?),
        }
    }
}

pub(super) fn not_found(namespace: &str) -> Failure {
    Failure::not_found(format!("namespace not found: {namespace}"))
}

fn show(namespace: Namespace, format: Format) -> Result<(), Failure> {
    let mut text = Screen::stdout().table(HEADING, &[row(namespace.clone())]);
    if !namespace.parents.is_empty() {
        text += &format!("parents: {}\n", output::harmless(&namespace.parents.join(", ")));
    }
    output::print_painted_result(format, &namespace, &text)
}

fn row(namespace: Namespace) -> Vec<Cell> {
    [namespace.path, namespace.owner, namespace.created_at, namespace.description].map(plain).to_vec()
}

fn list(prefix: &str, options: &ReadOptions) -> Result<(), Failure> {
    let mut listing = Listing::new(options.format()?, HEADING);
    options.run(async |client| listing.print_pages(client.namespaces(prefix), None, row, Failure::from).await)?;
    listing.end()
}
