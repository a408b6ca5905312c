//! `confman history`, `diff` and `rollback`.

use std::cell::RefCell;

use confman_client::{Client, Deleted, Error, RolledBack, Written};
use confman_core::wire::{
    DiffItem, Entry, HistoryItem, NewValue, PlanRollback, Restore, Slug, TxnOp, TxnRequest, ValueType,
};
use confman_plans::plan::{Goal, Pace, kind};

use super::warnings::Warnings;
use super::{details, for_output, inheriting, masked, not_found, print_deleted};
use crate::Failure;
use crate::bulk::plan::notes::{self, Files};
use crate::bulk::plan::{self, PlanOptions};
use crate::connection::{ConnectionOptions, WriteOptions};
use crate::namespaces::below;
use crate::output::{self, Cell, Listing, Screen, plain};
use crate::review::change::{self, ReviewOptions};
use crate::review::staged::{self, Purpose, Revert};
use crate::terminal::diff::section;
use crate::terminal::times;

/// The exit code if no node responds.
const UNAVAILABLE: u8 = 4;

#[derive(clap::Args)]
#[command(after_help = HISTORY_EXAMPLES)]
pub(crate) struct History {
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
pub(crate) struct Diff {
    /// The namespace.
    namespace: String,
    /// Another namespace. The first one is then shown as before, and this one as after.
    other: Option<String>,
    /// The start: a revision, like 5:42, or a time, like 1h or 'today 19:16'. Required for one namespace.
    #[arg(long, value_name = "REVISION|TIME", value_parser = times::revision_or_time, required_unless_present = "other")]
    from: Option<String>,
    /// Include what the namespaces inherit.
    #[arg(long)]
    effective: bool,
    /// The end: a revision or a time [default: now].
    #[arg(long, value_name = "REVISION|TIME", value_parser = times::revision_or_time)]
    to: Option<String>,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const DIFF_EXAMPLES: &str = "\
Lists the keys whose type or value differs: change (added, changed or removed), key, old value, new value. JSON
output has the complete entries, and a JSON patch (RFC 6902) if both values have the type json.

Examples:
  confman diff staging/payments prod/payments
  confman diff payments --from 5:42
  confman diff payments --from 'yesterday 19:16' --to 1h
  confman diff payments --from 5:42 --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable, 6 the requested history is no longer kept.";

#[derive(clap::Args)]
#[command(after_help = ROLLBACK_EXAMPLES)]
pub(crate) struct Rollback {
    /// The namespace.
    namespace: String,
    /// The key.
    #[arg(required_unless_present = "to", requires = "revision", conflicts_with_all = ["to", "keep_secrets", "dry_run"])]
    key: Option<String>,
    /// A revision of the entry, like 5:42.
    revision: Option<String>,
    /// Roll all entries of the namespace back to a revision or a time.
    #[arg(long, value_name = "REVISION|TIME", value_parser = times::revision_or_time, conflicts_with = "idempotency_key")]
    to: Option<String>,
    /// With --to, do not restore secrets. Otherwise your key must be able to read those that are restored.
    #[arg(long)]
    keep_secrets: bool,
    #[command(flatten)]
    plan: PlanOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const ROLLBACK_EXAMPLES: &str = "\
Sets the entry to the value and type that it had at the revision, as a new revision. Rolling back to a deletion
deletes the entry. With --to, shows what changes in the whole namespace, asks on a terminal, and writes one transaction,
or creates a draft where a policy wants approvals. Its parents do not change, and a secret remains one.
Where a policy has stages, a repair is immediate, and other values are rolled out.

Examples:
  confman history payments db.url
  confman rollback payments db.url 5:42
  confman rollback payments --to 'yesterday 19:16'

Exit codes: 0 success, 1 revision not found or rollout aborted, 2 usage, 3 refused, 4 unavailable (nothing was written),
5 outcome unknown, 6 the requested history is no longer kept.";

pub(crate) fn history(arguments: &History) -> Result<(), Failure> {
    let History { namespace, key, limit, connection } = arguments;
    let format = connection.format()?;
    let mut listing = Listing::new(format, &["REVISION", "TIME", "BY", "ACTION", "TYPE", "VERSION", "VALUE"]);
    let changes = RefCell::new(LineChanges::default());
    let is_terminal = Screen::stdout().is_terminal();
    let row = |item: HistoryItem| {
        if is_terminal {
            changes.borrow_mut().add_earlier(&item);
        }
        let action = if item.deleted { "deleted" } else { item.erased.map_or("set", |_| "erased") };
        let kind = if item.secret.is_some() && item.erased.is_none() {
            "secret"
        } else {
            item.value_type.map_or("", ValueType::as_str)
        }
        .to_owned();
        let version = item.version.map(|version| version.to_string()).unwrap_or_default();
        let value = item.value.unwrap_or_default();
        [item.revision, item.updated_at, item.updated_by, action.to_owned(), kind, version, value].map(plain).to_vec()
    };
    connection.run(async |client| {
        let refused = |error| or_not_found(error, || not_found(namespace, key));
        let pages = for_output(client.clone(), format).revisions(namespace, key)?;
        listing.show_names("BY", &client);
        let printed = listing.print_pages(pages, *limit, row, refused).await;
        below::note_if_missing(&client, namespace, printed).await
    })?;
    listing.end()?;
    output::print(&changes.into_inner().text)
}

/// The lines that each revision of an entry has changed, newest first.
#[derive(Default)]
struct LineChanges {
    text: String,
    later_revision: String,
    /// `None` if that revision has no value to show.
    later_value: Option<String>,
}

impl LineChanges {
    fn add_earlier(&mut self, item: &HistoryItem) {
        let value = if item.secret.is_some() { None } else { item.value.clone() };
        if let (Some(old), Some(new)) = (&value, &self.later_value) {
            self.text += &section(&format!("revision {}", self.later_revision), old, new);
        }
        self.later_revision.clone_from(&item.revision);
        self.later_value = value;
    }
}

const DIFF_COLUMNS: &[&str] = &["CHANGE", "KEY", "BEFORE", "AFTER"];

pub(crate) fn diff_row(item: DiffItem) -> Vec<Cell> {
    let change = format!("{:?}", item.change).to_lowercase();
    let details = |entry: &Option<Entry>| entry.as_ref().map(details).unwrap_or_default();
    let differ = details(&item.before) != details(&item.after);
    let types = item
        .before
        .as_ref()
        .zip(item.after.as_ref())
        .is_some_and(|(one, other)| one.value == other.value && one.value_type != other.value_type);
    let text = |entry: Option<Entry>| {
        let kind = entry.as_ref().filter(|_| types).map(|entry| entry.value_type.as_str().to_owned());
        let details = kind.into_iter().chain(details(&entry).into_iter().filter(|_| differ));
        let details: String = details.map(|detail| format!(" [{detail}]")).collect();
        entry.map(|entry| if entry.masked { "(secret)".to_owned() } else { entry.value }).unwrap_or_default() + &details
    };
    [change, item.key, text(item.before), text(item.after)].map(plain).to_vec()
}

/// Two secrets are not compared without their values.
fn compared_row(item: DiffItem) -> Vec<Cell> {
    let both = item.before.as_ref().zip(item.after.as_ref()).filter(|(one, other)| one.masked && other.masked);
    let is_unknown =
        both.is_some_and(|(one, other)| (one.value_type, &one.labels) == (other.value_type, &other.labels));
    let mut row = diff_row(item);
    if is_unknown {
        row[0] = plain("unknown".to_owned());
    }
    row
}

pub(crate) fn diff(arguments: &Diff) -> Result<(), Failure> {
    let Diff { namespace, other, from, effective, to, connection } = arguments;
    let (format, from, to) =
        (connection.format()?, from.as_deref().unwrap_or_default(), to.as_deref().unwrap_or_default());
    let mut listing = Listing::new(format, DIFF_COLUMNS);
    let sections = RefCell::new(String::new());
    let row = |item: DiffItem| {
        if !item.before.iter().chain(&item.after).any(|entry| entry.secret) {
            let [old, new] = [&item.before, &item.after].map(|side| side.as_ref().map_or("", |entry| &entry.value));
            sections.borrow_mut().push_str(&section(&item.key, old, new));
        }
        compared_row(item)
    };
    connection.run(async |client| {
        let client = for_output(inheriting(client, !effective), format);
        let pages = match other {
            Some(other) => client.compare((namespace, from), (other, to))?,
            None => client.diff(namespace, from, to)?,
        };
        listing.print_pages(pages, None, row, Failure::from).await?;
        for name in other.iter().flat_map(|other| [namespace, other]) {
            if client.namespace(name).await?.is_none() {
                output::note(&format!("namespace not found: {name}"));
            }
        }
        if listing.is_empty {
            for name in [namespace].into_iter().chain(other) {
                below::note(&client, name).await;
            }
        }
        Ok(())
    })?;
    listing.end()?;
    let sections = sections.into_inner();
    if Screen::stdout().is_terminal() {
        return output::print(&sections);
    }
    // Programs get only the rows.
    if !sections.is_empty() {
        output::remark(sections.trim_end());
    }
    Ok(())
}

/// Rolls a whole namespace back.
fn rollback_all(arguments: &Rollback, to: &str) -> Result<(), Failure> {
    let Rollback { namespace, keep_secrets, plan: plan_options, review, options, .. } = arguments;
    let format = options.format()?;
    options.connection().run_linearizable(async |client| {
        if to.is_empty() {
            return Err(Failure::invalid("--to is empty: give a revision or a time"));
        }
        let rollback =
            PlanRollback { to: to.to_owned(), keys: Vec::new(), keep_secrets: *keep_secrets, by_revision: false };
        let plan = plan::make(&client, Goal::Rollback(namespace.clone(), rollback), Pace::Atomic).await;
        let plan = below::note_if_missing(&client, namespace, plan).await?;
        if plan.is_empty() {
            below::note(&client, namespace).await;
        }
        notes::refuse_problems(&plan.notes.problems, &Files::new()).map_err(|failure| {
            failure.advise("Take the writes back with `confman revert REVISION --secrets`, or add --keep-secrets")
        })?;
        let reason = format!("Roll {namespace} back to {to}");
        let made = plan::carry_out(
            &client,
            &plan,
            (plan_options, review, format),
            &reason,
            Purpose::Rollback { reason: &reason },
        )
        .await?;
        plan::report(&plan, &made, format, namespace, &format!("rolled back {namespace} to {to}"))
    })
}

pub(crate) fn rollback(arguments: &Rollback) -> Result<(), Failure> {
    let Rollback { namespace, key, revision, to, review, options, .. } = arguments;
    let (Some(key), Some(revision)) = (key, revision) else {
        return rollback_all(arguments, to.as_deref().unwrap_or_default());
    };
    let format = options.format()?;
    if let Some(reason) = &review.propose {
        let draft = options.run(async |client| {
            check_rollback(&client, arguments, key, revision).await?.print();
            let revert = revert(&client, namespace, key, revision).await?;
            if revert.secrets.is_empty() {
                return change::propose_op(&client, review, reason, revert.txn.ops[0].clone()).await;
            }
            change::propose_revert(&client, review, reason, &revert).await
        })?;
        return change::print_created(format, &draft);
    }
    let rolled = options.run(async |client| {
        let warnings = check_rollback(&client, arguments, key, revision).await?;
        let rolled = review.writer(client.clone()).rollback(namespace, key, revision).await;
        rolled.as_ref().err().into_iter().filter(|error| error.is_rollout_required()).for_each(staged::tell_why_staged);
        let rolled = staged::unless_required(rolled).map_err(|error| {
            let what = error.to_string();
            or_not_found(error, || Failure::not_found(what))
        });
        below::note_if_missing(&client, namespace, rolled).await.inspect(|_| warnings.print())
    })?;
    let rolled = match rolled {
        Some(rolled) => rolled,
        None => rollback_in_stages(options, namespace, key, revision)?,
    };
    match rolled {
        RolledBack::Set(written) => {
            let entry = if written.now.secret { masked(written.now) } else { written.now };
            let Entry { version, revision: now, .. } = &entry;
            let text = format!("rolled back {namespace}/{key} to {revision}: version {version}, revision {now}\n");
            output::print_result(format, &entry, &text)
        }
        RolledBack::Deleted(deleted) => print_deleted(format, namespace, key, &deleted),
    }
}

/// Fails unless the warnings allow the rollback of one entry. Returns those that are not printed yet.
async fn check_rollback(client: &Client, arguments: &Rollback, key: &str, revision: &str) -> Result<Warnings, Failure> {
    let namespace = arguments.namespace.clone();
    let item = match history_item(client, &namespace, key, revision).await {
        Ok(item) => item,
        Err(failure) if failure.exit_code == UNAVAILABLE => return Err(failure),
        // The rollback says what is wrong with the revision.
        Err(_) => return Ok(Warnings::from(Vec::new())),
    };
    let HistoryItem { mut value, value_type, labels, secret, deleted, .. } = item;
    if value.is_none() && !deleted {
        // A key that may not read the secret can still restore it.
        value = client.get_at(&namespace, key, revision).await.ok().flatten().map(|entry| entry.value);
    }
    let is_masked = value.is_none();
    let new = NewValue { labels, secret, ..NewValue::new(value.unwrap_or_default(), value_type.unwrap_or_default()) };
    let key = key.to_owned();
    let op = if deleted { TxnOp::Delete { namespace, key } } else { TxnOp::set(namespace, key, new) };
    // The history already shows a plain value to each reader.
    let mut warnings = Warnings::of(client, &[op]).await?.without(kind::CREDENTIAL).without(kind::ASSIGNMENT);
    if is_masked {
        warnings = warnings.without(kind::EMPTY_SECRET).without(kind::UNSET_SECRET);
    }
    warnings.pass(&arguments.plan.warnings, None)
}

/// Makes a rollback that is not a repair, where a policy has stages.
fn rollback_in_stages(
    options: &WriteOptions,
    namespace: &str,
    key: &str,
    revision: &str,
) -> Result<RolledBack, Failure> {
    let revert = options.run(async |client| revert(&client, namespace, key, revision).await)?;
    let written = if revert.has_values {
        staged::run(options, revert.txn)?
    } else {
        let reason = format!("Roll {namespace}/{key} back to {revision}");
        options.connection().run_linearizable(async |client| revert.roll_out(&client, &reason).await)?
    };
    match written.entry(options) {
        Some(entry) => Ok(RolledBack::Set(Written { created: entry.version == 1, now: entry.into() })),
        None if written.is_unchanged() => Err(not_found(namespace, key)),
        None => Ok(RolledBack::Deleted(Deleted { revision: written.revision() })),
    }
}

/// The write that restores a revision of an entry, with exactly its labels.
async fn revert(client: &Client, namespace: &str, key: &str, revision: &str) -> Result<Revert, Failure> {
    let HistoryItem { mut value, value_type, labels, secret, .. } =
        history_item(client, namespace, key, revision).await?;
    let mut secrets = Vec::new();
    let mut has_values = true;
    if secret.is_some() {
        secrets.push(Restore { namespace: namespace.into(), key: key.into(), revision: revision.into() });
        match client.get_at(namespace, key, revision).await {
            Err(error) if error.slug() == Some(Slug::Forbidden) => has_values = false,
            read => value = read?.map(|entry| entry.value),
        }
    }
    let (namespace, key) = (namespace.to_owned(), key.to_owned());
    let op = if value.is_some() || !has_values {
        let labels = Some(labels.unwrap_or_default());
        let value_type = value_type.unwrap_or_default();
        TxnOp::set(namespace, key, NewValue { labels, secret, ..NewValue::new(value.unwrap_or_default(), value_type) })
    } else {
        TxnOp::Delete { namespace, key }
    };
    Ok(Revert { txn: TxnRequest { compare: Vec::new(), ops: vec![op] }, secrets, has_values })
}

async fn history_item(client: &Client, namespace: &str, key: &str, revision: &str) -> Result<HistoryItem, Failure> {
    let refused = |error: Error| or_not_found(error, || not_found(namespace, key));
    let mut pages = client.masked().revisions(namespace, key)?;
    while let Some(page) = pages.next_page().await.map_err(refused)? {
        if let Some(item) = page.items.into_iter().find(|item| item.revision == revision) {
            return Ok(item);
        }
    }
    Err(Failure::not_found(format!("the history of {namespace}/{key} has no revision {revision}")))
}

/// Reports a 404 as "not found" with exit code 1.
fn or_not_found(error: Error, not_found: impl FnOnce() -> Failure) -> Failure {
    if error.slug() == Some(Slug::NotFound) { not_found() } else { error.into() }
}
