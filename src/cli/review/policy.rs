//! `confman policy`.

mod reverts;
mod write;

use clap::Subcommand;
use confman_core::wire::{Policy, PolicyCheck, Violation};
use serde_json::json;

use crate::Failure;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Cell, Listing, Screen, count, plain};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A policy requires approvals or stages, and checks values, in a namespace and in all namespaces below it. Setting it
requires the role admin on the prefix.

Examples:
  confman policy set payments --approvals 1 --schema '*.port=port.schema.json'
  confman policy update payments --require db.url
  confman policy update payments --rollout 5%:5m,100%:10m --rollout-principal payments --rollout-required
  confman policy list
  confman policy show payments
  confman policy check
  confman policy delete payments

Exit codes: 0 success, 1 not found, 2 usage, 3 refused (check: a value violates a schema), 4 unavailable (nothing was
changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// List the policies.
    List {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Show a policy with its schemas.
    Show {
        /// The namespace of the policy.
        prefix: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Set a policy. Replaces the whole earlier policy: all that you do not repeat is removed.
    Set(write::Set),
    /// Change only the named parts of a policy.
    Update(write::Update),
    /// Delete a policy. Entries do not change.
    Delete {
        /// The namespace of the policy.
        prefix: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// List the current values that a schema refuses, and the required keys that are missing.
    Check {
        /// The namespace of the policy [default: all policies].
        prefix: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

const HEADING: &[&str] = &["PREFIX", "APPROVALS", "SELF-APPROVAL", "UPDATED", "BY", "SCHEMAS", "STAGES"];

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::List { connection } => {
            let mut listing = Listing::new(connection.format()?, HEADING);
            connection.run_linearizable(async |client| {
                listing.print_pages(client.resources::<Policy>(), None, row, Failure::from).await
            })?;
            listing.end()
        }
        Command::Show { prefix, connection } => {
            let format = connection.format()?;
            let policy = connection.run_linearizable(async |client| Ok(client.resource::<Policy>(prefix).await?))?;
            let policy = policy.ok_or_else(|| not_found(prefix))?;
            output::print_result(format, &policy, &describe(&policy))
        }
        Command::Set(arguments) => write::set(arguments),
        Command::Update(arguments) => write::update(arguments),
        Command::Delete { prefix, connection } => {
            let format = connection.format()?;
            let deleted = connection.run_change(async |client| Ok(client.delete_resource::<Policy>(prefix).await?))?;
            let revision = deleted.ok_or_else(|| not_found(prefix))?.revision;
            let text = format!("deleted the policy of {prefix}: revision {revision}\n");
            output::print_result(format, &json!({ "prefix": prefix, "revision": revision }), &text)
        }
        Command::Check { prefix, connection } => check(prefix.as_deref(), connection),
    }
}

fn warn(warnings: &[String]) {
    warnings.iter().for_each(|warning| output::note(&format!("warning: {warning}")));
}

fn not_found(prefix: &str) -> Failure {
    Failure::not_found(format!("namespace {prefix} has no policy of its own"))
}

fn check(prefix: Option<&str>, connection: &ConnectionOptions) -> Result<(), Failure> {
    let format = connection.format()?;
    let found = connection.run_linearizable(async |client| {
        if let Some(prefix) = prefix {
            return client.policy_violations(prefix).await?.ok_or_else(|| not_found(prefix));
        }
        let mut all = PolicyCheck::default();
        for policy in client.resources::<Policy>().all().await? {
            // Somebody may have deleted the policy in the meantime.
            if let Some(check) = client.policy_violations(&policy.prefix).await? {
                all.violations.extend(check.violations);
                all.has_more |= check.has_more;
                all.warnings
                    .extend(check.warnings.iter().map(|warning| format!("policy {}: {warning}", policy.prefix)));
            }
        }
        Ok(all)
    })?;
    warn(&found.warnings);
    let lines: Vec<String> = found.violations.iter().map(|it| violation_line(it) + "\n").collect();
    // A closed pipe must not turn the exit code into 0.
    let mut report = output::ProgressLines::new();
    report.print(&match format {
        Format::Json => format!("{}\n", json!(found)),
        Format::Text => lines.concat(),
    });
    report.finish()?;
    if lines.is_empty() {
        output::note("no value violates a schema");
        return Ok(());
    }
    let more = if found.has_more { ", and the check has ended early" } else { "" };
    Err(Failure::refused(format!("found {}{more}", count(lines.len(), "violation", "violations"))))
}

pub(crate) fn violation_line(violation: &Violation) -> String {
    let Violation { namespace, key, policy, pointer, message } = violation;
    let at = if pointer.is_empty() { "" } else { " at " };
    format!("{namespace}/{key}{at}{pointer}: {message} (policy {policy})").replace('\n', "\\n")
}

fn row(policy: Policy) -> Vec<Cell> {
    // In a pipe, scripts expect six columns for a policy that requires no stages.
    let stages = stages(&policy).filter(|_| policy.rollout_required == Some(true) || Screen::stdout().is_terminal());
    let patterns = Vec::from_iter(policy.schemas.into_keys()).join(", ");
    let own = if policy.self_approval { "yes" } else { "no" }.to_owned();
    let cells = [policy.prefix, policy.approvals.to_string(), own, policy.updated_at, policy.updated_by, patterns];
    cells.into_iter().chain(stages).map(plain).collect()
}

fn stages(policy: &Policy) -> Option<String> {
    let plan = super::stages::describe(policy.rollout.as_ref()?.as_ref()?, policy.rollout_min_outcomes);
    let required = if policy.rollout_required == Some(true) { "; required" } else { "" };
    let unchecked = if policy.rollout_accept_unchecked == Some(true) { "; accepts unchecked instances" } else { "" };
    Some(format!("{plan}{required}{unchecked}"))
}

fn describe(policy: &Policy) -> String {
    let Policy { prefix, approvals, self_approval, schemas, updated_at, updated_by, revision, .. } = policy;
    let own = if *self_approval { "yes" } else { "no" };
    let mut text = format!("policy         {prefix}\napprovals      {approvals}\nself-approval  {own}\n");
    text.extend(policy.check_formats.map(|_| "check-formats  yes\n"));
    text.extend(policy.spring.map(|_| "spring         no\n"));
    text.extend(policy.required.as_ref().map(|keys| format!("required       {}\n", keys.join(" "))));
    text.extend(stages(policy).map(|plan| format!("rollout        {plan}\n")));
    text += &format!("updated        {updated_at} by {updated_by}\nrevision       {revision}\n");
    text.extend(schemas.iter().map(|(pattern, schema)| format!("\nschema {pattern}\n{schema:#}\n")));
    text
}
