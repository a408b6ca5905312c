//! `confman history`, `diff` and `rollback`.

use super::Failure;
use super::change::{self, ReviewOptions};
use super::connection::{ConnectionOptions, WriteOptions};
use super::entries::{details, not_found, print_deleted};
use super::output::{self, Listing, plain};
use crate::client::{Client, Error, RolledBack};
use crate::wire::{DiffItem, Entry, HistoryItem, Slug, TxnOp, ValueType};

#[derive(clap::Args)]
#[command(after_help = HISTORY_EXAMPLES)]
pub(super) struct History {
    /// The namespace.
    namespace: String,
    /// The key.
    key: String,
    /// Maximum number of revisions to show, newest first [default: all].
    #[arg(long, value_name = "NUMBER")]
    limit: Option<usize>,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const HISTORY_EXAMPLES: &str = "\
Lists the revisions of an entry, newest first: revision, time, author, action (set or deleted), type, version
and value.

Examples:
  confman history payments db.url
  confman history payments db.url --limit 1 --output json

Exit codes: 0 success, 1 not found (the key was never set), 2 usage, 3 refused, 4 unavailable.";

#[derive(clap::Args)]
#[command(after_help = DIFF_EXAMPLES)]
pub(super) struct Diff {
    /// The namespace.
    namespace: String,
    /// The start: a revision, like 5:42, or a time, like 2026-01-02T03:04:05Z.
    #[arg(long, value_name = "REVISION|TIME")]
    from: String,
    /// The end: a revision or a time [default: now].
    #[arg(long, value_name = "REVISION|TIME")]
    to: Option<String>,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const DIFF_EXAMPLES: &str = "\
Lists the keys whose type or value differs: change (added, changed or removed), key, old value, new value. JSON
output has the complete entries, and a JSON patch (RFC 6902) if both values have the type json.

Examples:
  confman diff payments --from 5:42
  confman diff payments --from 2026-01-02T00:00:00Z --to 2026-01-03T00:00:00Z
  confman diff payments --from 5:42 --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable, 6 the requested history is no longer kept.";

#[derive(clap::Args)]
#[command(after_help = ROLLBACK_EXAMPLES)]
pub(super) struct Rollback {
    /// The namespace.
    namespace: String,
    /// The key.
    key: String,
    /// A revision of the entry, like 5:42.
    revision: String,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const ROLLBACK_EXAMPLES: &str = "\
Sets the entry to the value and type that it had at the revision, as a new revision. Rolling back to a deletion
deletes the entry.

Examples:
  confman history payments db.url
  confman rollback payments db.url 5:42

Exit codes: 0 success, 1 revision not found, 2 usage, 3 refused, 4 unavailable (nothing was written),
5 outcome unknown, 6 the requested history is no longer kept.";

pub(super) fn history(arguments: &History) -> Result<(), Failure> {
    let History { namespace, key, limit, connection } = arguments;
    let mut listing =
        Listing::new(connection.format()?, &["REVISION", "TIME", "BY", "ACTION", "TYPE", "VERSION", "VALUE"]);
    let row = |item: HistoryItem| {
        let action = if item.deleted { "deleted" } else { "set" };
        let kind = item.value_type.map_or("", ValueType::as_str).to_owned();
        let version = item.version.map(|version| version.to_string()).unwrap_or_default();
        let value = item.value.unwrap_or_default();
        [item.revision, item.updated_at, item.updated_by, action.to_owned(), kind, version, value].map(plain).to_vec()
    };
    connection.run(async |client| {
        let refused = |error| or_not_found(error, || not_found(namespace, key));
        listing.print_pages(client.history(namespace, key)?, *limit, row, refused).await
    })?;
    listing.end()
}

pub(super) fn diff(arguments: &Diff) -> Result<(), Failure> {
    let Diff { namespace, from, to, connection } = arguments;
    let mut listing = Listing::new(connection.format()?, &["CHANGE", "KEY", "BEFORE", "AFTER"]);
    let row = |item: DiffItem| {
        let change = format!("{:?}", item.change).to_lowercase();
        let details = |entry: &Option<Entry>| entry.as_ref().map(details).unwrap_or_default();
        let differ = details(&item.before) != details(&item.after);
        let text = |entry: Option<Entry>| {
            let details = details(&entry).into_iter().filter(|_| differ).map(|detail| format!(" [{detail}]"));
            let details: String = details.collect();
            entry.map(|entry| entry.value).unwrap_or_default() + &details
        };
        [change, item.key, text(item.before), text(item.after)].map(plain).to_vec()
    };
    connection.run(async |client| {
        let pages = client.diff(namespace, from, to.as_deref().unwrap_or_default())?;
        listing.print_pages(pages, None, row, Failure::from).await
    })?;
    listing.end()
}

pub(super) fn rollback(arguments: &Rollback) -> Result<(), Failure> {
    let Rollback { namespace, key, revision, review, options } = arguments;
    let format = options.format()?;
    if let Some(reason) = &review.propose {
        let draft = options.run(async |client| {
            let op = restoring_op(&client, namespace, key, revision).await?;
            change::propose_op(&client, reason, op).await
        })?;
        return change::print_created(format, &draft);
    }
    let rolled = options.run(async |client| {
        let rolled = review.writer(client).rollback(namespace, key, revision).await;
        rolled.map_err(|error| {
            let what = error.to_string();
            or_not_found(error, || Failure::not_found(what))
        })
    })?;
    match rolled {
        RolledBack::Set(written) => {
            let Entry { version, revision: now, .. } = &written.now;
            let text = format!("rolled back {namespace}/{key} to {revision}: version {version}, revision {now}\n");
            output::print_result(format, &written.now, &text)
        }
        RolledBack::Deleted(deleted) => print_deleted(format, namespace, key, &deleted),
    }
}

/// The operation that restores a revision of an entry, with exactly its labels.
async fn restoring_op(client: &Client, namespace: &str, key: &str, revision: &str) -> Result<TxnOp, Failure> {
    let refused = |error: Error| or_not_found(error, || not_found(namespace, key));
    let mut pages = client.history(namespace, key)?;
    while let Some(page) = pages.next_page().await.map_err(refused)? {
        if let Some(item) = page.items.into_iter().find(|item| item.revision == revision) {
            let HistoryItem { namespace, key, value, value_type, labels, .. } = item;
            let (value_type, labels) = (value_type.unwrap_or_default(), Some(labels.unwrap_or_default()));
            return Ok(match value {
                Some(value) => TxnOp::SetLabelled { namespace, key, value, value_type, labels },
                None => TxnOp::Delete { namespace, key },
            });
        }
    }
    Err(Failure::not_found(format!("the history of {namespace}/{key} has no revision {revision}")))
}

/// Reports a 404 as "not found" with exit code 1.
fn or_not_found(error: Error, not_found: impl FnOnce() -> Failure) -> Failure {
    if error.slug() == Some(Slug::NotFound) { not_found() } else { error.into() }
}
