//! `confman quota`.

use clap::Subcommand;
use confman_core::config::parse_bytes;
use confman_core::wire::{Quota, SetQuotaRequest};
use serde_json::json;

use crate::Failure;
use crate::connection::ConnectionOptions;
use crate::output::{self, Cell, Listing, Screen, plain};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A quota limits a namespace together with all namespaces below it. Setting it requires the role admin on the namespace
above; for a namespace of one segment, on everything.

Examples:
  confman quota set teams/payments --entries 10000 --bytes 50MiB
  confman quota list
  confman quota delete teams/payments

Exit codes: 0 success, 1 not found, 2 usage, 3 refused, 4 unavailable (nothing was changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// List the quotas, and how much of them is used.
    List {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Limit a namespace together with all namespaces below it. Replaces an earlier quota.
    Set {
        /// The path of the namespace.
        namespace: String,
        /// The maximum number of entries [default: no maximum].
        #[arg(long, value_name = "COUNT", required_unless_present = "bytes")]
        entries: Option<u64>,
        /// The maximum size of all values together, like 50MiB [default: no maximum].
        #[arg(long, value_name = "SIZE", value_parser = size)]
        bytes: Option<u64>,
        /// Remove an earlier --entries or --bytes without a question, if you omit it.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Delete the quota of a namespace. Entries do not change.
    Delete {
        /// The path of the namespace.
        namespace: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

const HEADING: &[&str] = &["NAMESPACE", "ENTRIES", "MAXIMUM", "BYTES", "MAXIMUM"];

fn size(text: &str) -> Result<u64, String> {
    parse_bytes(text).ok_or_else(|| "use a number of bytes, KiB, MiB or GiB, like 50MiB".to_owned())
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::List { connection } => {
            let mut listing = Listing::new(connection.format()?, HEADING);
            listing.print(connection.run(async |client| Ok(client.quotas().await?))?, row)?;
            listing.end()
        }
        Command::Set { namespace, entries, bytes, yes, connection } => {
            let format = connection.format()?;
            let quotas = connection.run_linearizable(async |client| Ok(client.quotas().await?))?;
            if let Some(old) = quotas.iter().find(|quota| quota.path == *namespace) {
                let limits = [
                    ("--entries", old.max_entries.is_some() && entries.is_none()),
                    ("--bytes", old.max_bytes.is_some() && bytes.is_none()),
                ];
                output::confirm_lost_limits(&limits, *yes)?;
            }
            let limits = SetQuotaRequest { max_entries: *entries, max_bytes: *bytes };
            let quota = connection.run_change(async |client| Ok(client.set_quota(namespace, &limits).await?))?;
            let text = Screen::stdout().table(HEADING, &[row(quota.clone())]);
            output::print_painted_result(format, &quota, &text)
        }
        Command::Delete { namespace, connection } => {
            let format = connection.format()?;
            let deleted = connection.run_change(async |client| Ok(client.delete_quota(namespace).await?))?;
            let not_found = || Failure::not_found(format!("namespace {namespace} has no quota of its own"));
            let revision = deleted.ok_or_else(not_found)?.revision;
            let text = format!("deleted the quota of {namespace}: revision {revision}\n");
            output::print_result(format, &json!({ "path": namespace, "revision": revision }), &text)
        }
    }
}

fn row(quota: Quota) -> Vec<Cell> {
    let maximum = |limit: Option<u64>| limit.map_or("none".to_owned(), |limit| limit.to_string());
    let (entries, bytes) = (quota.entries.to_string(), quota.bytes.to_string());
    [quota.path, entries, maximum(quota.max_entries), bytes, maximum(quota.max_bytes)].map(plain).to_vec()
}
