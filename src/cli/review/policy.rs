//! `confman policy`.

use std::collections::BTreeMap;

use clap::Subcommand;
use serde_json::{Value, json};

use crate::cli::connection::{ConnectionOptions, Format};
use crate::cli::output::{self, Cell, Listing, Screen, count, plain};
use crate::cli::{Failure, input};
use crate::wire::{Policy, PolicyCheck, SetPolicyRequest, Violation};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A policy requires approvals and checks values, in a namespace and in all namespaces below it. Setting it requires the
role admin on the prefix.

Examples:
  confman policy set payments --approvals 1 --schema limits=limits.schema.json --schema '*.port=port.schema.json'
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
    /// Set a policy. Replaces the whole earlier policy: approvals and schemas that you do not repeat are removed.
    Set {
        /// The namespace of the policy.
        prefix: String,
        /// How many principals must approve a change. From 1 on, entries cannot be written directly.
        #[arg(long, value_name = "COUNT", default_value_t = 0)]
        approvals: u64,
        /// Count the approval of the author.
        #[arg(long)]
        self_approval: bool,
        /// Check the keys of this pattern with the JSON Schema in this file. * matches any characters. Can be repeated.
        #[arg(long = "schema", value_name = "PATTERN=FILE")]
        schemas: Vec<String>,
        /// Set the policy even if a schema refuses current values.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Delete a policy. Entries do not change.
    Delete {
        /// The namespace of the policy.
        prefix: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// List the current values that a schema refuses.
    Check {
        /// The namespace of the policy [default: all policies].
        prefix: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

const HEADING: &[&str] = &["PREFIX", "APPROVALS", "SELF-APPROVAL", "UPDATED", "BY", "SCHEMAS"];

pub(in crate::cli) fn run(arguments: &Arguments) -> Result<(), Failure> {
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
        Command::Set { prefix, approvals, self_approval, schemas, force, connection } => {
            let format = connection.format()?;
            let schemas = read_schemas(schemas)?;
            let request = SetPolicyRequest { approvals: *approvals, self_approval: *self_approval, schemas };
            let policy = connection.run(async |client| Ok(client.set_policy(prefix, &request, *force).await?))?;
            let text = Screen::stdout().table(HEADING, &[row(policy.clone())]);
            output::print_painted_result(format, &policy, &text)
        }
        Command::Delete { prefix, connection } => {
            let format = connection.format()?;
            let deleted = connection.run(async |client| Ok(client.delete_resource::<Policy>(prefix).await?))?;
            let revision = deleted.ok_or_else(|| not_found(prefix))?.revision;
            let text = format!("deleted the policy of {prefix}: revision {revision}\n");
            output::print_result(format, &json!({ "prefix": prefix, "revision": revision }), &text)
        }
        Command::Check { prefix, connection } => check(prefix.as_deref(), connection),
    }
}

fn not_found(prefix: &str) -> Failure {
    Failure::not_found(format!("namespace {prefix} has no policy of its own"))
}

fn read_schemas(options: &[String]) -> Result<BTreeMap<String, Value>, Failure> {
    let mut schemas = BTreeMap::new();
    for option in options {
        let (pattern, file) = option.split_once('=').ok_or_else(|| {
            Failure::invalid(format!("invalid --schema {option:?}: use PATTERN=FILE, like limits=limits.json"))
        })?;
        let text = if file == "-" { input::stdin() } else { input::file(file.as_ref()) };
        let text = text.map_err(|error| Failure::invalid(format!("cannot read {file}: {error}")))?;
        let schema: Value = serde_json::from_str(&text)
            .map_err(|error| Failure::invalid(format!("invalid JSON in {file}: {error}")))?;
        if schemas.insert(pattern.to_owned(), schema).is_some() {
            return Err(Failure::invalid(format!("the pattern {pattern:?} has two schemas")));
        }
    }
    Ok(schemas)
}

fn check(prefix: Option<&str>, connection: &ConnectionOptions) -> Result<(), Failure> {
    let format = connection.format()?;
    let found = connection.run_linearizable(async |client| {
        if let Some(prefix) = prefix {
            return client.check_policy(prefix).await?.ok_or_else(|| not_found(prefix));
        }
        let mut all = PolicyCheck { violations: Vec::new(), has_more: false };
        for policy in client.resources::<Policy>().all().await? {
            // Somebody may have deleted the policy in the meantime.
            if let Some(PolicyCheck { violations, has_more }) = client.check_policy(&policy.prefix).await? {
                all.violations.extend(violations);
                all.has_more |= has_more;
            }
        }
        Ok(all)
    })?;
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

pub(in crate::cli) fn violation_line(violation: &Violation) -> String {
    let Violation { namespace, key, policy, pointer, message } = violation;
    let at = if pointer.is_empty() { "" } else { " at " };
    format!("{namespace}/{key}{at}{pointer}: {message} (policy {policy})").replace('\n', "\\n")
}

fn row(policy: Policy) -> Vec<Cell> {
    let patterns = Vec::from_iter(policy.schemas.into_keys()).join(", ");
    let own = if policy.self_approval { "yes" } else { "no" }.to_owned();
    [policy.prefix, policy.approvals.to_string(), own, policy.updated_at, policy.updated_by, patterns]
        .map(plain)
        .to_vec()
}

fn describe(policy: &Policy) -> String {
    let Policy { prefix, approvals, self_approval, schemas, updated_at, updated_by, revision } = policy;
    let own = if *self_approval { "yes" } else { "no" };
    let mut text = format!("policy         {prefix}\napprovals      {approvals}\nself-approval  {own}\n");
    text += &format!("updated        {updated_at} by {updated_by}\nrevision       {revision}\n");
    text.extend(schemas.iter().map(|(pattern, schema)| format!("\nschema {pattern}\n{schema:#}\n")));
    text
}
