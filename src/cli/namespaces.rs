//! `confman namespaces`.

use clap::Subcommand;
use serde_json::json;

use super::Failure;
use super::connection::{ConnectionOptions, Format, ReadOptions};
use super::output::{self, Cell, Listing, Screen, plain};
use crate::client::{Client, Written};
use crate::wire::{Namespace, Slug};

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
  confman namespaces delete payments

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
    /// Create a namespace, or change its owner or description.
    Set {
        /// The path of the namespace.
        namespace: String,
        /// The owner. Required for a new namespace.
        #[arg(long)]
        owner: Option<String>,
        /// The description.
        #[arg(long)]
        description: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Delete a namespace that has no entries.
    Delete {
        /// The path of the namespace.
        namespace: String,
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
            let found = options.run(async |client| Ok(client.namespace(namespace).await?))?;
            show(found.ok_or_else(|| not_found(namespace))?, format)
        }
        Command::Set { namespace, owner, description, connection } => {
            let format = connection.format()?;
            let written = connection.run_linearizable(async |client| match (owner, description) {
                (Some(owner), Some(description)) => Ok(client.set_namespace(namespace, description, owner).await?),
                _ => update(&client, namespace, owner.as_deref(), description.as_deref()).await,
            })?;
            show(written.now, format)
        }
        Command::Delete { namespace, connection } => {
            let format = connection.format()?;
            let deleted = connection.run(async |client| Ok(client.delete_namespace(namespace).await?))?;
            let revision = deleted.ok_or_else(|| not_found(namespace))?.revision;
            let text = format!("deleted namespace {namespace}: revision {revision}\n");
            output::print_result(format, &json!({ "path": namespace, "revision": revision }), &text)
        }
    }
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
    let text = Screen::stdout().table(HEADING, &[row(namespace.clone())]);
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
