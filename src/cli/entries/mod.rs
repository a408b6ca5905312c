//! Entries on the command line: `confman get`, `delete` and `list`.

pub(super) mod erase;
pub(super) mod history;
mod nesting;
pub(super) mod references;
pub(super) mod revert;
pub(super) mod search;
pub(super) mod set;
pub(super) mod txn;
pub(super) mod warnings;

use confman_client::{Client, Deleted, Page};
use confman_core::wire::{Entry, FullEntry, TxnOp};
use serde_json::json;

use self::warnings::Warnings;
use crate::Failure;
use crate::bulk::plan::consent::WarningOptions;
use crate::connection::{Format, ReadOptions, WriteOptions};
use crate::namespaces::below;
use crate::output::{self, Listing, Screen, plain};
use crate::review::change::{self, ReviewOptions};
use crate::review::staged;
use crate::terminal::times;

#[derive(clap::Args)]
#[command(after_help = GET_EXAMPLES)]
pub(super) struct Get {
    /// The namespace, like payments or teams/payments.
    namespace: String,
    /// The key, like db.url.
    key: String,
    /// Read the entry at a revision, like 5:42, or at a time, like 1h or 'today 19:16'.
    #[arg(long, value_name = "REVISION|TIME", value_parser = times::revision_or_time)]
    at: Option<String>,
    /// Leave out what the namespace inherits.
    #[arg(long)]
    own: bool,
    /// Replace references like ${db.host} with those entries.
    #[arg(long)]
    resolve: bool,
    #[command(flatten)]
    options: ReadOptions,
}

const GET_EXAMPLES: &str = "\
Prints the value unchanged. On a terminal, a line break follows.

Examples:
  confman get payments db.url
  confman get payments db.url --output json
  confman get payments db.url --at 'yesterday 19:16'
  confman get teams/payments ca.pem > ca.pem
  DB_URL=$(confman get payments db.url) || exit
  confman get payments db.url --consistency linearizable

Exit codes: 0 success, 1 not found, 2 usage, 3 refused, 4 unavailable, 6 the requested history is no longer kept.";

#[derive(clap::Args)]
#[command(after_help = DELETE_EXAMPLES)]
pub(super) struct Delete {
    /// The namespace.
    namespace: String,
    /// The key.
    key: String,
    #[command(flatten)]
    warnings: WarningOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const DELETE_EXAMPLES: &str = "\
Examples:
  confman delete payments db.url

Exit codes: 0 success, 1 not found or rollout aborted, 2 usage, 3 refused, 4 unavailable (nothing was deleted),
5 outcome unknown.";

#[derive(clap::Args)]
#[command(after_help = LIST_EXAMPLES)]
pub(super) struct List {
    /// The namespace.
    namespace: String,
    /// List only keys with this prefix.
    #[arg(long, value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// List only entries with this label: name:value, or name with any value. Can be repeated.
    #[arg(long = "label", value_name = "LABEL")]
    labels: Vec<String>,
    /// Print the labels in another column.
    #[arg(long)]
    show_labels: bool,
    /// Leave out what the namespace inherits.
    #[arg(long)]
    own: bool,
    /// Replace references like ${db.host} with those entries.
    #[arg(long)]
    resolve: bool,
    #[command(flatten)]
    options: ReadOptions,
}

/// The last one is printed on request.
const LIST_COLUMNS: [&str; 7] = ["KEY", "TYPE", "VERSION", "UPDATED", "BY", "VALUE", "LABELS"];

const LIST_EXAMPLES: &str = "\
Prints all entries at one revision, sorted by key. On a terminal this is a table, with long values
truncated. Otherwise each line has key, type, version, time, author and value, separated by tabs;
line breaks and tabs in a value are written as \\n and \\t. A secret has the type secret and no value;
JSON output has its value if your key may read it. On a terminal, an inherited entry shows where it is from.

Examples:
  confman list payments
  confman list payments --prefix db. | cut -f 1
  confman list payments --label env:prod --show-labels
  confman list payments --output json

Exit codes: 0 success (also for an unknown namespace), 2 usage, 3 refused, 4 unavailable.";

/// The names of the types on the command line are those in JSON.
/// What an entry has besides its value and type. A label is shown like `env:prod`.
pub(super) fn details(entry: &Entry) -> Vec<String> {
    entry.labels.iter().flatten().map(|(name, value)| format!("{name}:{value}")).collect()
}

/// An entry as a secret without its value.
pub(super) fn masked(entry: Entry) -> Entry {
    Entry { value: String::new(), secret: true, masked: true, ..entry }
}

/// The client for a command that shows what a namespace inherits, unless it has `--own`.
pub(super) fn inheriting(client: Client, own: bool) -> Client {
    if own { client } else { client.effective() }
}

pub(super) fn resolving(client: Client, resolve: bool) -> Client {
    if resolve { client.resolved() } else { client }
}

/// The client for this output. A table shows no secret.
pub(super) fn for_output(client: Client, format: Format) -> Client {
    if format == Format::Text { client.masked() } else { client }
}

/// The items of a page, with those that it has withheld. Fails if this client may not read one. Another node may have
/// a master key that the node of the page lacks.
pub(super) async fn completed(client: &Client, namespace: &str, page: Page<Entry>) -> Result<Vec<Entry>, Failure> {
    let (mut entries, at) = (page.items, page.revision.unwrap_or_default());
    for key in &page.withheld {
        entries.extend(client.get_at(namespace, key, &at).await?);
    }
    entries.sort_by(|one, other| one.key.cmp(&other.key));
    Ok(entries)
}

pub(super) fn get(arguments: &Get) -> Result<(), Failure> {
    let Get { namespace, key, at, own, resolve, options } = arguments;
    let format = options.format()?;
    let entry = options.run(async |client| {
        let client = resolving(inheriting(client, *own), *resolve);
        let entry = client.entry(namespace, key, at.as_deref()).await?;
        below::note_if_missing(&client, namespace, entry.ok_or_else(|| not_found(namespace, key))).await
    })?;
    if *resolve {
        references::note_left(&[Entry::from(entry.clone())]);
    }
    match format {
        Format::Json => output::print_json(&entry),
        Format::Text if Screen::stdout().is_terminal() => output::print(&(entry.value.unwrap_or_default() + "\n")),
        Format::Text => output::print(&entry.value.unwrap_or_default()),
    }
}

pub(super) fn not_found(namespace: &str, key: &str) -> Failure {
    Failure::not_found(format!("entry not found: {namespace}/{key}"))
}

pub(super) fn delete(arguments: &Delete) -> Result<(), Failure> {
    let Delete { namespace, key, warnings, review, options } = arguments;
    let format = options.format()?;
    let op = || TxnOp::Delete { namespace: namespace.clone(), key: key.clone() };
    if let Some(reason) = &review.propose {
        let draft = options.run(async |client| {
            client.masked().get(namespace, key).await?.ok_or_else(|| not_found(namespace, key))?;
            let warnings = Warnings::of(&client, &[op()]).await?.pass(warnings, None)?;
            let draft = change::propose_op(&client, review, reason, op()).await?;
            warnings.print();
            Ok(draft)
        })?;
        return change::print_created(format, &draft);
    }
    let deleted = options.run(async |client| {
        let warnings = Warnings::of(&client, &[op()]).await?.pass(warnings, None)?;
        let deleted = staged::unless_required(review.writer(client.clone()).delete(namespace, key).await)?;
        if matches!(deleted, Some(None)) {
            below::note(&client, namespace).await;
        }
        warnings.print();
        Ok(deleted)
    })?;
    let deleted = match deleted {
        Some(deleted) => deleted,
        None => {
            let written = staged::run_op(options, op())?;
            (!written.is_unchanged()).then(|| Deleted { revision: written.revision() })
        }
    };
    print_deleted(format, namespace, key, &deleted.ok_or_else(|| not_found(namespace, key))?)
}

pub(super) fn print_deleted(format: Format, namespace: &str, key: &str, deleted: &Deleted) -> Result<(), Failure> {
    let Deleted { revision } = deleted;
    let text = format!("deleted {namespace}/{key}: revision {revision}\n");
    output::print_result(format, &json!({ "namespace": namespace, "key": key, "revision": revision }), &text)
}

pub(super) fn list(arguments: &List) -> Result<(), Failure> {
    let List { namespace, prefix, labels, show_labels, own, resolve, options } = arguments;
    let columns = if *show_labels { LIST_COLUMNS.len() } else { LIST_COLUMNS.len() - 1 };
    let (format, is_terminal) = (options.format()?, Screen::stdout().is_terminal());
    let mut listing = Listing::new(format, &LIST_COLUMNS[..columns]);
    let row = |entry: FullEntry| {
        let entry = Entry::from(entry);
        let labels = details(&entry).join(", ");
        let (kind, version) =
            (if entry.secret { "secret" } else { entry.value_type.as_str() }.to_owned(), entry.version.to_string());
        let from = entry.from.filter(|_| is_terminal).map(|from| format!(" (from {from})")).unwrap_or_default();
        let cells = [entry.key + &from, kind, version, entry.updated_at, entry.updated_by, entry.value, labels];
        cells.map(plain)[..columns].to_vec()
    };
    options.run(async |client| {
        let mut pages = for_output(resolving(inheriting(client.clone(), *own), *resolve), format)
            .entries(namespace, prefix, labels)?;
        listing.show_names("BY", &client);
        while let Some(page) = pages.next_page().await? {
            output::note_withheld(&page.withheld);
            if *resolve {
                references::note_left(&Vec::from_iter(page.items.iter().cloned().map(Entry::from)));
            }
            listing.print_page(page.items, row).await?;
        }
        if listing.is_empty && client.namespace(namespace).await?.is_none() {
            output::note(&format!("namespace not found: {namespace}"));
        }
        if listing.is_empty {
            below::note(&client, namespace).await;
        }
        Ok(())
    })?;
    listing.end()
}
