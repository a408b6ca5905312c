//! `confman import`: sets entries from a file, in transactions.
//!
//! Entries that already have their value are skipped. Therefore an interrupted import can be continued by running it
//! again. Each transaction is applied completely or not at all, and the client repeats it until a node reports the
//! outcome. Therefore an interrupted import knows how many changes were made.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::pin::pin;

use futures_util::future::{Either, select};
use serde_json::json;

use crate::base::limits::TXN_OPS_MAX;
use crate::cli::connection::{ConnectionOptions, Format};
use crate::cli::output::{self, ProgressLines, count};
use crate::cli::progress::Progress;
use crate::cli::review::change::{self, ReviewOptions};
use crate::cli::signals::{self, Signals};
use crate::cli::{Failure, entries, input};
use crate::client::{Client, Error};
use crate::formats::{self, Destination, Line, Parsed, Problems, Source, existing};
use crate::wire::{Compare, Entry, FailedCompare, Slug, TxnAnswer, TxnOp, TxnOutcome, TxnRequest};

/// Maximum size of a transaction in JSON, so that it completes within the timeout on a slow network. A larger operation
/// gets its own transaction; nodes accept up to 8 MiB.
const TXN_BYTES_MAX: usize = 1 << 20;

#[derive(clap::Args)]
#[command(after_help = IMPORT_EXAMPLES)]
pub(in crate::cli) struct Import {
    /// The file, or - for standard input [default: -].
    file: Option<PathBuf>,
    /// The format of the file [default: detected from its name and content].
    #[arg(long, value_name = "FORMAT")]
    format: Option<Source>,
    /// The namespace for the entries. Required if the file does not name one.
    #[arg(long, short, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Add this prefix to each key.
    #[arg(long, value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// The separator between the names of a nested document, as in db.url.
    #[arg(long, value_name = "TEXT", default_value = ".")]
    separator: String,
    /// Skip invalid entries and import the others.
    #[arg(long)]
    skip_invalid: bool,
    /// Delete entries that are missing from the file, in the namespaces of the file. With --prefix, only keys with that
    /// prefix. Requires a file without invalid entries. Secrets are never deleted.
    #[arg(long)]
    prune: bool,
    /// Let --prune accept a file without entries, which deletes all entries of the namespace.
    #[arg(long, requires = "prune")]
    allow_empty: bool,
    /// Refuse a file with warnings, like a value that programs read differently.
    #[arg(long)]
    strict: bool,
    /// Import the documents of this Spring profile, in addition to the general ones. Can be repeated.
    #[arg(long = "spring-profile", value_name = "NAME", value_delimiter = ',')]
    spring_profiles: Vec<String>,
    /// Store all entries of the file as secrets.
    #[arg(long)]
    secret: bool,
    /// Print the changes without making them. Fails if a policy or a quota would refuse them.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const IMPORT_EXAMPLES: &str = "\
Reads the output of `confman export`, .env, .properties and INI files, YAML, TOML and JSON documents (including
appsettings.json), exports of Consul, etcd and Azure App Configuration, and Kubernetes ConfigMaps and Secrets.
Nested documents are flattened to keys like db.url. A list becomes one value of the type json, and so does a mapping
whose key is already an entry with a JSON object.

The whole file is checked before anything is written. Entries that already have their value are skipped. The others
are written in transactions of up to 512 entries, and each is printed as created, updated or deleted. --prune keeps
entries that somebody else changes during the import. An interrupted import reports how many changes were made. Run it
again to continue. --propose creates one draft of up to 512 entries instead.

Examples:
  confman import all.ndjson --dry-run
  confman import all.ndjson --prune
  confman import application.yaml --namespace payments --dry-run
  consul kv export app/ | confman import --namespace payments
  confman export payments | confman import --address http://staging:7400

Exit codes: 0 success, 2 usage or an invalid entry, 3 refused, 4 unavailable, 5 outcome of the last transaction
unknown, 130 and 143 interrupted.";

pub(in crate::cli) fn import(arguments: &Import) -> Result<(), Failure> {
    let Import { file, prune, dry_run, prefix, review, connection, .. } = arguments;
    let format = connection.format()?;
    let (text, warnings) = read(file.as_deref(), arguments.format)?;
    let destination = Destination {
        namespace: arguments.namespace.as_deref(),
        prefix,
        separator: &arguments.separator,
        profiles: &arguments.spring_profiles,
        objects: &[],
    };
    let mut parsed = formats::read(file.as_deref(), &text, arguments.format, &destination)?;
    parsed.warnings.extend(warnings);
    // An invalid name within a mapping is valid if the cluster has that mapping as one entry.
    let mut refusal = match check(&parsed, arguments) {
        Err(failure) if !parsed.is_nested => return Err(failure),
        checked => checked.err(),
    };
    if !parsed.is_nested {
        note_flaws(&parsed, arguments);
    }
    let imported = connection.run_linearizable(async |client| {
        let named = parsed.lines.iter().map(|line| line.namespace.as_str());
        let mut current = current_entries(&client, named.chain(destination.namespace).collect()).await?;
        refusal = None;
        if parsed.is_nested {
            let objects = &existing::objects(current.values());
            if !objects.is_empty() {
                parsed = formats::read(file.as_deref(), &text, parsed.source, &Destination { objects, ..destination })?;
            }
            check(&parsed, arguments)?;
            note_flaws(&parsed, arguments);
        }
        let mut lines = std::mem::take(&mut parsed.lines);
        if arguments.secret {
            lines.iter_mut().for_each(|line| line.secret = Some(true));
        }
        reveal(&client, &lines, &mut current).await?;
        fit(&mut lines, &current, parsed.source.unwrap_or(Source::Entries));
        for line in lines.iter().filter(|line| line.secret == Some(true)) {
            if current.get(&(line.namespace.clone(), line.key.clone())).is_some_and(|entry| !entry.secret) {
                entries::warn_of_old_values(&format!("{}/{}", line.namespace, line.key));
            }
        }
        let total = lines.len();
        let changes = plan(lines, &current, prune.then_some(prefix.as_str()));
        let unchanged = total - changes.iter().filter(|change| change.expected != TxnOutcome::Deleted).count();
        let mut report = ProgressLines::new();
        if *dry_run {
            let line = |change: &Change| outcome_line(format, change.expected, change.op.name());
            changes.iter().for_each(|change| report.print(&line(change)));
            let summary = summary(changes.len(), unchanged);
            rehearse(&review.writer(client), changes, review.propose.is_some()).await?;
            output::note(&format!("dry run: {summary}"));
        } else if let Some(reason) = review.propose.as_ref().filter(|_| !changes.is_empty()) {
            let compare = changes.iter().filter_map(|change| change.condition.clone()).collect();
            let ops = changes.into_iter().map(|change| change.op).collect();
            let draft = change::propose(&client, reason, TxnRequest { compare, ops }).await?;
            change::print_created(format, &draft)?;
        } else {
            let made = apply(&review.writer(client), changes, format, &mut report).await?;
            output::note(&summary(made, unchanged));
        }
        report.finish()
    });
    refusal.map_or(imported, Err)
}

/// Refuses a file that the options do not allow.
fn check(parsed: &Parsed, arguments: &Import) -> Result<(), Failure> {
    let Parsed { lines, problems, warnings, .. } = parsed;
    let remedies = String::from_iter(problems.remedies.union(&warnings.remedies).flat_map(|it| [". ", it.advice()]));
    let refuse = |what: &str, advice: &str| {
        Err(Failure::invalid(what).advise(format!("Nothing was imported. {advice}{remedies}")))
    };
    // An invalid entry is in the file all the same: --prune must not delete its current value.
    if !problems.is_empty() && arguments.prune {
        return refuse(&problems.text(), "Correct the file, or omit --prune, which would delete these entries");
    }
    if !problems.is_empty() && !arguments.skip_invalid {
        return refuse(&problems.text(), "Use --skip-invalid to import the other entries");
    }
    if parsed.is_partial && (arguments.prune || arguments.strict) {
        return refuse(PARTIAL, "Export the whole list, or omit --prune and --strict");
    }
    if !warnings.is_empty() && arguments.strict {
        return refuse(&warnings.text(), "Correct the file, or omit --strict");
    }
    if lines.is_empty() && arguments.prune && !(arguments.allow_empty && arguments.namespace.is_some()) {
        return refuse("the file has no entries", "To delete all entries, use --allow-empty with --namespace");
    }
    Ok(())
}

const PARTIAL: &str = "the file is only a part of a longer list";

fn note_flaws(parsed: &Parsed, arguments: &Import) {
    parsed.problems.text().lines().for_each(output::note);
    let warnings = parsed.warnings.text();
    let warnings = warnings.lines().chain(parsed.is_partial.then_some(PARTIAL));
    warnings.for_each(|warning| output::note(&format!("warning: {warning}")));
    parsed.problems.remedies.union(&parsed.warnings.remedies).for_each(|it| output::note(it.advice()));
    if parsed.has_secrets && !arguments.secret {
        output::note(
            "the file has Kubernetes Secrets, which become plain entries: add --secret to store them encrypted",
        );
    }
}

/// Fits the lines to the current entries, and names those that get another type.
fn fit(lines: &mut [Line], current: &CurrentEntries, source: Source) {
    for line in lines.iter_mut().filter(|_| source != Source::Entries) {
        let Some(entry) = current.get(&(line.namespace.clone(), line.key.clone())) else { continue };
        existing::fit(line, entry, source);
        if line.value_type != entry.value_type {
            let (old, new) = (entry.value_type.as_str(), line.value_type.as_str());
            output::note(&format!("the type of {}/{} changes from {old} to {new}", line.namespace, line.key));
        }
    }
}

fn summary(changes: usize, unchanged: usize) -> String {
    let (changes, entries) = (count(changes, "change", "changes"), count(unchanged, "entry", "entries"));
    format!("{changes}, {entries} unchanged")
}

/// A planned change of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Change {
    /// The outcome if nobody else changes the entry in the meantime.
    expected: TxnOutcome,
    op: TxnOp,
    /// Apply it only if the entry still has the revision that was read.
    condition: Option<Compare>,
}

/// The line to print for a change. Empty if there was nothing to do.
fn outcome_line(format: Format, outcome: TxnOutcome, name: (&str, &str)) -> String {
    let action = match outcome {
        TxnOutcome::Created if format == Format::Json => "made",
        TxnOutcome::Created => "created",
        TxnOutcome::Set if format == Format::Json => "set",
        TxnOutcome::Set => "updated",
        TxnOutcome::Deleted => "deleted",
        // Somebody else has deleted it in the meantime.
        TxnOutcome::Absent => return String::new(),
    };
    line(format, action, name)
}

fn line(format: Format, action: &str, (namespace, key): (&str, &str)) -> String {
    match format {
        Format::Json => format!("{}\n", json!({ "done": action, "namespace": namespace, "key": key })),
        Format::Text => format!("{action}\t{namespace}\t{key}\n"),
    }
}

/// Lets the cluster check each transaction against the current state: policies, schemas and quotas.
async fn rehearse(client: &Client, changes: Vec<Change>, is_draft: bool) -> Result<(), Failure> {
    let mut txns = batches(changes);
    while let Some(txn) = txns.pop() {
        let Err(error) = client.dry_run(&txn).await else { continue };
        match error.slug() {
            Some(Slug::DifferentGroups) => txns.extend(by_namespace(txn).into_values()),
            Some(Slug::PreconditionFailed) => {}
            Some(Slug::ChangeRequired) if is_draft => {}
            Some(Slug::ChangeRequired) => return Err(Failure::from(error).advise(PROPOSE)),
            Some(Slug::SchemaViolation | Slug::QuotaExceeded | Slug::SecretConflict | Slug::PayloadTooLarge) => {
                return Err(error.into());
            }
            // A reader can compare, and so can the clients of older clusters.
            _ => {
                output::note(&format!("policies and quotas were not checked: {error}"));
                break;
            }
        }
    }
    Ok(())
}

const PROPOSE: &str = "Add --propose REASON to create a draft for review";

/// Applies all changes, and returns their number. The error says how many were made.
async fn apply(
    client: &Client,
    changes: Vec<Change>,
    format: Format,
    report: &mut ProgressLines,
) -> Result<usize, Failure> {
    let mut signals = Signals::catch().map_err(signals::unhandled)?;
    let (mut total, mut done) = (changes.len(), 0);
    let mut progress = Progress::new(total);
    progress.show(0);
    let mut txns = VecDeque::from(batches(changes));
    while let Some(txn) = txns.pop_front() {
        let (response, signal) = finish_despite_signal(client.restore(&txn), &mut signals).await;
        match response {
            Some(Ok(TxnAnswer { results, .. })) => {
                done += results.len();
                let lines = results.iter().map(|it| outcome_line(format, it.outcome, (&it.namespace, &it.key)));
                progress.hide();
                report.print(&lines.collect::<String>());
                progress.show(done);
            }
            // The namespaces are in several Raft groups.
            Some(Err(error)) if error.slug() == Some(Slug::DifferentGroups) => {
                by_namespace(txn).into_values().rev().for_each(|part| txns.push_front(part));
            }
            Some(Err(error)) => {
                let in_doubt = if error.may_have_happened() { txn.ops.len() } else { 0 };
                let Some(changed) = entries_changed_by_others(&error) else {
                    let has_no_room = error.slug() == Some(Slug::QuotaExceeded);
                    let needs_review = error.slug() == Some(Slug::ChangeRequired);
                    let failure = incomplete(error.into(), done, in_doubt, total);
                    if needs_review {
                        return Err(failure.advise("Add --propose REASON to create a draft of the rest for review"));
                    }
                    return Err(if has_no_room { failure.advise(NO_ROOM) } else { failure });
                };
                // The whole transaction was refused. It is repeated without these entries.
                total -= changed.len();
                let kept = changed.iter().filter(|it| it.current.is_some());
                progress.hide();
                report.print(&kept.map(|it| line(format, "kept", (&it.namespace, &it.key))).collect::<String>());
                if let Some(rest) = without_entries(txn, &changed) {
                    txns.push_front(rest);
                }
            }
            None => return Err(incomplete(interrupted(signal), done, txn.ops.len(), total)),
        }
        if signal.is_some() && done < total {
            return Err(incomplete(interrupted(signal), done, 0, total));
        }
    }
    Ok(done)
}

/// Finishes `work` even if a signal arrives, and returns that signal. A second signal abandons the work.
async fn finish_despite_signal<T>(
    work: impl Future<Output = T>,
    signals: &mut Signals,
) -> (Option<T>, Option<&'static str>) {
    let mut work = pin!(work);
    let mut first = None;
    loop {
        match select(work.as_mut(), pin!(signals.next_stop())).await {
            Either::Left((done, _)) => return (Some(done), first),
            Either::Right((signal, _)) if first.is_some() => return (None, Some(signal)),
            Either::Right((signal, _)) => first = Some(signal),
        }
    }
}

fn interrupted(signal: Option<&'static str>) -> Failure {
    signals::interrupted(signal.expect("called only after a signal"))
}

/// The entries for which a transaction was refused because somebody else has changed them since they were read.
pub(in crate::cli) fn entries_changed_by_others(error: &Error) -> Option<Vec<FailedCompare>> {
    let Error::Refused(refusal) = error else { return None };
    let failed = refusal.problem.as_ref()?.members.get("failed")?;
    serde_json::from_value(failed.clone()).ok().filter(|failed: &Vec<FailedCompare>| !failed.is_empty())
}

/// One transaction for each namespace.
fn by_namespace(txn: TxnRequest) -> BTreeMap<String, TxnRequest> {
    let (mut parts, empty) = (BTreeMap::new(), || TxnRequest { compare: Vec::new(), ops: Vec::new() });
    txn.ops.into_iter().for_each(|op| parts.entry(op.name().0.to_owned()).or_insert_with(empty).ops.push(op));
    txn.compare.into_iter().for_each(|it| parts.entry(it.namespace.clone()).or_insert_with(empty).compare.push(it));
    parts
}

/// The transaction without the operations on these entries. `None` if nothing is left.
fn without_entries(txn: TxnRequest, changed: &[FailedCompare]) -> Option<TxnRequest> {
    let changed: BTreeSet<(&str, &str)> = changed.iter().map(|it| (&*it.namespace, &*it.key)).collect();
    let TxnRequest { mut compare, mut ops } = txn;
    compare.retain(|it| !changed.contains(&(&*it.namespace, &*it.key)));
    ops.retain(|op| !changed.contains(&op.name()));
    (!ops.is_empty()).then_some(TxnRequest { compare, ops })
}

/// Adds to a failure how many changes were made.
fn incomplete(failure: Failure, done: usize, in_doubt: usize, total: usize) -> Failure {
    let uncertain = if in_doubt > 0 { format!(", possibly also the next {in_doubt}") } else { String::new() };
    let what = format!("{}\n{done} of {total} changes were made{uncertain}", failure.what);
    Failure { what, ..failure }.advise("Run the same import again to continue")
}

/// An import sets entries before it deletes others, so that none is missing in between. With a quota, there may be no
/// room for both.
const NO_ROOM: &str =
    "The import needs room for the new entries before it deletes old ones: raise the quota, or delete first";

/// Groups the changes into transactions.
fn batches(changes: Vec<Change>) -> Vec<TxnRequest> {
    let (mut batches, mut bytes) = (Vec::<TxnRequest>::new(), 0);
    for Change { op, condition, .. } in changes {
        let size = serde_json::to_vec(&(&op, &condition)).expect("plain data with string keys").len();
        let has_room = |batch: &&mut TxnRequest| batch.ops.len() < TXN_OPS_MAX && bytes + size <= TXN_BYTES_MAX;
        match batches.last_mut().filter(has_room) {
            Some(batch) => {
                bytes += size;
                batch.compare.extend(condition);
                batch.ops.push(op);
            }
            None => {
                bytes = size;
                batches.push(TxnRequest { compare: condition.into_iter().collect(), ops: vec![op] });
            }
        }
    }
    batches
}

/// The text of the file, and warnings about its encoding.
fn read(file: Option<&Path>, source: Option<Source>) -> Result<(String, Problems), Failure> {
    let (name, bytes) = match file.filter(|file| file.as_os_str() != "-") {
        Some(file) => (file.display().to_string(), std::fs::read(file)),
        None => ("standard input".to_owned(), input::stdin_bytes()),
    };
    let text = bytes.and_then(|bytes| formats::decode(file, &bytes, source));
    text.map_err(|error| Failure::invalid(format!("cannot read {name}: {error}")))
}

/// The current entries, by namespace and key.
type CurrentEntries = BTreeMap<(String, String), Entry>;

/// All entries of the namespaces in the file. The reads must be linearizable: an entry that seems to have its value
/// already is skipped, and a stale read would lose the change.
async fn current_entries(client: &Client, namespaces: BTreeSet<&str>) -> Result<CurrentEntries, Failure> {
    let mut current = CurrentEntries::new();
    for namespace in namespaces {
        let mut pages = client.masked().list(namespace, "")?;
        while let Some(page) = pages.next_page().await? {
            current.extend(page.items.into_iter().map(|it| ((it.namespace.clone(), it.key.clone()), it)));
        }
    }
    Ok(current)
}

/// Reads the secrets that the file sets. A secret that cannot be read counts as changed.
async fn reveal(client: &Client, lines: &[Line], current: &mut CurrentEntries) -> Result<(), Failure> {
    for line in lines {
        if let Some(entry) = current.get_mut(&(line.namespace.clone(), line.key.clone())).filter(|entry| entry.masked) {
            match client.get(&line.namespace, &line.key).await {
                Ok(Some(revealed)) => *entry = revealed,
                Err(error) if error.slug() != Some(Slug::Forbidden) => return Err(error.into()),
                _ => {}
            }
        }
    }
    Ok(())
}

/// The changes that turn the current entries into those of the file: first sets, in the order of the file, then
/// deletes.
///
/// With `prune`, deletes the entries that are not in the file and whose keys have this prefix. An export has no
/// secrets, so they are kept.
fn plan(lines: Vec<Line>, current: &CurrentEntries, prune: Option<&str>) -> Vec<Change> {
    let name = |line: &Line| (line.namespace.clone(), line.key.clone());
    let in_file: BTreeSet<(String, String)> = lines.iter().map(name).collect();
    let mut changes = Vec::new();
    for line in lines {
        let found = current.get(&name(&line));
        if found.is_some_and(|entry| line.matches(entry)) {
            continue;
        }
        let expected = if found.is_some() { TxnOutcome::Set } else { TxnOutcome::Created };
        changes.push(Change { expected, op: line.into_op(), condition: None });
    }
    if let Some(prefix) = prune {
        let not_in_file = current
            .iter()
            .filter(|(name, entry)| !in_file.contains(*name) && name.1.starts_with(prefix) && !entry.secret);
        for ((namespace, key), Entry { revision, .. }) in not_in_file {
            let (namespace, key) = (namespace.clone(), key.clone());
            let revision = Some(revision.clone());
            let condition = Some(Compare { namespace: namespace.clone(), key: key.clone(), revision });
            let op = TxnOp::Delete { namespace, key };
            changes.push(Change { expected: TxnOutcome::Deleted, op, condition });
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ValueType;

    fn line(key: &str, value_type: ValueType, value: &str) -> Line {
        let (namespace, key, value) = ("n".to_owned(), key.to_owned(), value.to_owned());
        Line { namespace, key, value_type, value, ..Line::default() }
    }

    #[test]
    fn entries_that_have_their_value_are_skipped() {
        let lines = vec![
            // It removes labels where there are none.
            Line { labels: Some(BTreeMap::new()), ..line("same", ValueType::String, "1") },
            line("type", ValueType::Number, "1"),
            line("value", ValueType::String, "2"),
            line("new", ValueType::Json, "{}"),
        ];
        let name = |key: &str| ("n".to_owned(), key.to_owned());
        let one = Entry { value: "1".to_owned(), ..Entry::default() };
        let current: CurrentEntries = ["same", "type", "value", "other"].map(|key| (name(key), one.clone())).into();
        let printed = |prune| {
            let changes = plan(lines.clone(), &current, prune);
            let line = |change: &Change| outcome_line(Format::Text, change.expected, change.op.name());
            changes.iter().map(line).collect::<String>()
        };
        assert_eq!(printed(None), "updated\tn\ttype\nupdated\tn\tvalue\ncreated\tn\tnew\n");
        assert_eq!(printed(Some("")), printed(None) + "deleted\tn\tother\n");
        assert_eq!(printed(Some("x")), printed(None));
    }

    #[test]
    fn transactions_are_bounded_by_operations_and_by_bytes() {
        let sizes = |values: &[usize]| {
            let lines = (0..).zip(values).map(|(n, size)| line(&format!("{n}"), ValueType::String, &"x".repeat(*size)));
            let lines: Vec<Line> = lines.collect();
            let batches = batches(plan(lines.clone(), &CurrentEntries::new(), None));
            let keys: Vec<&str> = batches.iter().flat_map(|batch| &batch.ops).map(|op| op.name().1).collect();
            assert_eq!(keys, lines.iter().map(|line| line.key.as_str()).collect::<Vec<_>>(), "all entries, in order");
            batches.iter().map(|batch| batch.ops.len()).collect::<Vec<_>>()
        };
        assert_eq!(sizes(&[]), [0; 0]);
        assert_eq!(sizes(&[1; 1100]), [512, 512, 76]);
        assert_eq!(sizes(&[1, TXN_BYTES_MAX, 1, 1, TXN_BYTES_MAX / 2, TXN_BYTES_MAX / 2]), [1, 1, 3, 1]);
    }
}
