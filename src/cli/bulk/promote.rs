//! `confman promote`: copies the entries of one environment to the next.

use std::collections::BTreeSet;

use super::plan::{Plan, PlanOptions, Snapshot};
use crate::cli::connection::ConnectionOptions;
use crate::cli::review::change::ReviewOptions;
use crate::cli::{Failure, entries, namespaces, output};
use crate::wire::Entry;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    /// The namespace to copy from.
    from: String,
    /// The namespace to copy to.
    to: String,
    /// Only these keys [default: all, except secrets].
    keys: Vec<String>,
    /// Also delete the entries that the first namespace does not have.
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    plan: PlanOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Shows the old and the new values, asks on a terminal, and writes one transaction. That fails if somebody has changed
the second namespace in the meantime. Where a policy wants approvals, it creates a draft instead. Inherited entries are
not copied. Entries with the label promote:never on either side are skipped, and so are secrets that you do not name.

Examples:
  confman promote staging/shop prod/shop --dry-run
  confman promote staging/shop prod/shop
  confman promote staging/shop prod/shop timeout retries

Exit codes: 0 success, 1 not found or cancelled, 2 usage, 3 refused, 4 unavailable, 5 outcome unknown.";

pub(in crate::cli) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { from, to, keys, prune, plan: options, review, connection } = arguments;
    let format = connection.format()?;
    if from == to {
        return Err(Failure::invalid(format!("both namespaces are {from}")));
    }
    connection.run_linearizable(async |client| {
        // With --prune, a typo would empty the other namespace.
        client.namespace(from).await?.ok_or_else(|| namespaces::not_found(from))?;
        let (source, mut plan) =
            (Snapshot::read(&client, from, "").await?, Plan::new(Snapshot::read(&client, to, "").await?));
        let all = source.entries.keys().chain(plan.target().entries.keys().filter(|_| *prune));
        let chosen: BTreeSet<String> =
            if keys.is_empty() { all.cloned().collect() } else { keys.iter().cloned().collect() };
        for key in &chosen {
            let (new, old) = (source.entries.get(key), plan.target().entries.get(key));
            if new.is_none() && (old.is_none() || !prune) {
                return Err(entries::not_found(from, key));
            }
            if let Some(why) = reason_to_skip(new.into_iter().chain(old), keys.is_empty()) {
                output::note(&format!("skipped {key}: {why}"));
                continue;
            }
            match new {
                Some(new) => plan.set(&client, source.revealed(&client, new).await?).await?,
                None => plan.delete(key),
            }
        }
        let made = plan.execute(&client, (options, review, format), &format!("Promote {from} to {to}")).await?;
        plan.report(&made, format, &format!("promoted {from} to {to}"))
    })
}

fn reason_to_skip<'a>(mut sides: impl Iterator<Item = &'a Entry> + Clone, skips_secrets: bool) -> Option<&'static str> {
    let is_never =
        |entry: &Entry| entry.labels.iter().flatten().any(|(name, value)| name == "promote" && value == "never");
    if sides.clone().any(is_never) {
        return Some("it has the label promote:never");
    }
    (skips_secrets && sides.any(|entry| entry.secret)).then_some("it is a secret. Name its key to include it")
}
