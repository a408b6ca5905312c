//! `confman import`: sets entries from a file, in transactions.

mod round_trip;
mod spring_consul;

use std::path::PathBuf;

use confman_client::plans::{Event, Review};
use confman_core::wire::{PlanNote, TxnOutcome};
use confman_plans::formats::{Remedy, Source};
use confman_plans::plan::{File, FileOptions, Goal, Notes, Pace, Plan, Step, kind};
use serde_json::{Value, json};

use super::formats::advice_for;
use super::plan::consent::{Asking, WarningOptions};
use super::plan::notes::{self, Files};
use super::plan::{self, show, write};
use crate::connection::{ConnectionOptions, Format};
use crate::input::InputOptions;
use crate::output::{self, ProgressLines, count};
use crate::review::change::{self, ReviewOptions};
use crate::review::staged::Purpose;
use crate::{Failure, input};

#[derive(clap::Args)]
#[command(after_help = IMPORT_EXAMPLES)]
pub(crate) struct Import {
    /// The file, or - for standard input [default: -].
    file: Option<PathBuf>,
    /// The format of the file [default: detected from its name and content].
    #[arg(long, value_name = "FORMAT")]
    format: Option<Source>,
    #[command(flatten)]
    input: InputOptions,
    /// The namespace for the entries. Required if the file does not name one.
    #[arg(long, short, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Add this prefix to each key.
    #[arg(long, value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// The separator between the names of a nested document, as in db.url.
    #[arg(long, value_name = "TEXT", default_value = ".")]
    separator: String,
    /// Store the file as one entry with its name, byte for byte. `confman render --entry` writes it.
    #[arg(long, requires = "namespace", conflicts_with_all = ["encoding", "separator", "skip_invalid", "prune", "allow_empty", "spring_profiles"])]
    whole: bool,
    /// With --whole, the key of the entry. Required for standard input [default: the name of the file].
    #[arg(long, value_name = "KEY")]
    entry: Option<String>,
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
    /// Refuse a file that programs read differently, that would come back changed, or that is still encrypted with sops.
    #[arg(long)]
    strict: bool,
    /// Import the documents of this Spring profile, in addition to the general ones. Can be repeated.
    #[arg(long = "spring-profile", value_name = "NAME", value_delimiter = ',')]
    spring_profiles: Vec<String>,
    /// Store all entries of the file as secrets.
    #[arg(long)]
    secret: bool,
    /// Store the keys that match this pattern as secrets, like '*password'. Can be repeated.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', conflicts_with = "secret")]
    secret_keys: Vec<String>,
    #[command(flatten)]
    warnings: WarningOptions,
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
  confman import --whole nginx.conf --namespace proxy
  consul kv export app/ | confman import
  confman export payments | confman import --address http://staging:7400

Exit codes: 0 success, 1 rollout aborted, 2 usage or an invalid entry, 3 refused, 4 unavailable, 5 outcome of the last
transaction unknown, 130 and 143 interrupted.";

pub(crate) fn import(arguments: &Import) -> Result<(), Failure> {
    let Import { dry_run, review, connection, .. } = arguments;
    let (format, file) = (connection.format()?, read(arguments, &[])?);
    let remedies = &file.parsed.problems.remedies | &file.parsed.warnings.remedies;
    let early = Notes { problems: file.problems(), warnings: file.warnings(), remedies, ..Notes::default() };
    // An invalid name within a mapping is valid if the cluster has that mapping as one entry.
    let mut refusal = match check(&early, file.parsed.is_partial, arguments) {
        Err(failure) if !file.may_differ() => return Err(failure),
        checked => checked.err(),
    };
    let imported = connection.run_linearizable(async |client| {
        let is_partial = file.parsed.is_partial;
        let round_trip = round_trip::of_file(&file.parsed, arguments);
        let mut plan = plan::make(&client, Goal::Files(vec![file]), Pace::Stream).await?;
        refusal = None;
        check(&plan.notes, is_partial, arguments)?;
        if let Some(file) = with_chosen_secrets(&plan, arguments)? {
            plan = plan::make(&client, Goal::Files(vec![file]), Pace::Stream).await?;
            check(&plan.notes, is_partial, arguments)?;
        }
        tell(&plan, arguments);
        let consent = arguments.warnings.decide(&plan.notes.warnings, Asking::unless(*dry_run));
        let (writer, mut report) = (review.writer(client.clone()), ProgressLines::new());
        if *dry_run {
            plan.steps.iter().for_each(|step| report.print(&planned_line(format, &plan, step)));
            if format == Format::Text && !plan.is_empty() {
                output::remark(show::preview(&plan).trim_end());
            }
        }
        consent?;
        if *dry_run {
            let how = if review.propose.is_some() { Review::Always } else { Review::Never };
            write::dry_run(&writer, &plan, how, true, None).await?;
            output::note(&format!("dry run: {}", summary(plan.steps.len(), &plan)));
        } else if let Some(reason) = review.propose.as_ref().filter(|_| !plan.is_empty()) {
            let txn = plan.transaction(&Vec::from_iter(0..plan.steps.len()));
            change::print_created(format, &change::propose(&client, review, reason, txn).await?)?;
        } else {
            let print = |event| report.print(&event_lines(format, event));
            let made = write::execute(&writer, &plan, plan.direct(false).writes, Purpose::NewValues, print).await?.done;
            output::note(&summary(made, &plan));
        }
        if let Some(note) = round_trip.or_else(|| round_trip::of_plan(&plan, arguments)) {
            let is_written = plan.is_empty() || (!*dry_run && review.propose.is_none());
            output::note(&if is_written { note } else { format!("once it is written, {note}") });
        }
        report.finish()
    });
    refusal.map_or(imported, Err)
}

/// Reads the file again, if a person wants its credentials stored as secrets.
fn with_chosen_secrets(plan: &Plan, arguments: &Import) -> Result<Option<File>, Failure> {
    // A pipe cannot be read twice.
    if arguments.dry_run || !arguments.file.as_ref().is_some_and(|file| file.is_file()) {
        return Ok(None);
    }
    let chosen = arguments.warnings.offer_secrets(&plan.notes.warnings);
    let patterns: Vec<String> = chosen.iter().map(|note| note.key.clone().unwrap_or_else(|| "*".to_owned())).collect();
    if patterns.is_empty() { Ok(None) } else { read(arguments, &patterns).map(Some) }
}

/// The key of a whole file, without the prefix.
fn whole_key(arguments: &Import) -> Result<Option<String>, Failure> {
    let name =
        arguments.file.as_ref().filter(|file| file.as_os_str() != "-").and_then(|file| file.file_name()?.to_str());
    match (arguments.whole, &arguments.entry) {
        (false, None) => Ok(None),
        (false, Some(_)) => Err(Failure::invalid("--entry requires --whole")),
        (true, entry) => match entry.as_deref().or(name) {
            Some(key) => Ok(Some(key.to_owned())),
            None => {
                Err(Failure::invalid("--whole needs a name for the entry").advise("Give a file, or add --entry KEY"))
            }
        },
    }
}

/// `more_secrets` are patterns in addition to those of the options.
fn read(arguments: &Import, more_secrets: &[String]) -> Result<File, Failure> {
    let whole_key = whole_key(arguments)?;
    let (name, bytes) = match arguments.file.as_ref().filter(|file| file.as_os_str() != "-") {
        Some(file) => (file.display().to_string(), std::fs::read(file)),
        None => ("standard input".to_owned(), input::stdin_bytes()),
    };
    let options = FileOptions {
        name: arguments.file.clone(),
        format: arguments.format,
        encoding: arguments.input.encoding,
        namespace: arguments.namespace.clone(),
        prefix: arguments.prefix.clone(),
        separator: Some(arguments.separator.clone()),
        profiles: arguments.spring_profiles.clone(),
        prune: arguments.prune,
        allow_empty: arguments.allow_empty && arguments.namespace.is_some(),
        secret_keys: if arguments.secret {
            vec!["*".to_owned()]
        } else {
            [&arguments.secret_keys[..], more_secrets].concat()
        },
        whole_key,
        ..FileOptions::default()
    };
    let bytes = bytes.map_err(|error| Failure::invalid(format!("cannot read {name}: {error}")))?;
    File::read(&bytes, options).map_err(|mut unreadable| {
        if unreadable.option == Some(Remedy::Encoding) {
            unreadable.what = format!("{name}: {}", unreadable.what);
        }
        unreadable.into()
    })
}

/// Refuses a file that the options do not allow.
fn check(notes: &Notes, is_partial: bool, arguments: &Import) -> Result<(), Failure> {
    let remedies = String::from_iter(notes.remedies.iter().flat_map(|it| [". ", advice_for(*it)]));
    let refuse = |what: Vec<String>, advice: &str| match what.is_empty() {
        true => Ok(()),
        false => Err(Failure::invalid(what.join("\n")).advise(format!("Nothing was imported. {advice}{remedies}"))),
    };
    let of = |notes: &[PlanNote], kinds: &[&str]| {
        notes::lines(notes.iter().filter(|it| kinds.contains(&&*it.kind)), &Files::new())
    };
    let problems = of(&notes.problems, &[kind::FILE]);
    match arguments.prune {
        true if is_partial => refuse(problems, "Export the whole list, or omit --prune")?,
        // An invalid entry is in the file all the same.
        true => refuse(problems, "Correct the file, or omit --prune, which would delete these entries")?,
        false if !arguments.skip_invalid => refuse(problems, "Use --skip-invalid to import the other entries")?,
        false => {}
    }
    if arguments.strict {
        refuse(
            of(&notes.warnings, &[kind::FILE, kind::SOPS, kind::CHANGES_MEANING]),
            "Correct the file, or omit --strict",
        )?;
        refuse(of(&notes.warnings, &[kind::ROUND_TRIP]), "Keep the file as it is with --whole, or omit --strict")?;
    }
    refuse(of(&notes.problems, &[kind::EMPTY]), "To delete all entries, use --allow-empty with --namespace")?;
    notes::refuse_problems(notes.problems.iter().filter(|it| it.kind != kind::FILE), &Files::new())
}

/// Prints the skipped items and the warnings, with the options that help.
fn tell(plan: &Plan, arguments: &Import) {
    notes::lines(&plan.notes.problems, &Files::new()).iter().for_each(|line| output::note(line));
    arguments.warnings.print(plan, &Files::new());
    plan.notes.remedies.iter().for_each(|remedy| output::note(advice_for(*remedy)));
    if !arguments.warnings.exposing(&plan.notes.warnings).is_empty() {
        output::note(match arguments.secret_keys.is_empty() {
            true => "add --secret-keys PATTERN to store some entries as secrets, or add --secret for all",
            false => "no pattern of --secret-keys matches these entries. It must match the whole key, in the same case",
        });
    }
    let has = |kind| plan.notes.warnings.iter().any(|it| it.kind == kind);
    if has(kind::ROUND_TRIP) && !has(kind::LAYOUT) {
        output::note("add --whole to keep the file as it is");
    }
    if let Some(warning) = spring_consul::warning(plan, arguments.whole) {
        output::note(&format!("warning: {warning}"));
    }
}

fn summary(changes: usize, plan: &Plan) -> String {
    format!("{}, {} unchanged", count(changes, "change", "changes"), count(plan.notes.unchanged, "entry", "entries"))
}

/// The word for an outcome. `None` if somebody else has deleted the entry in the meantime.
fn action(format: Format, outcome: TxnOutcome) -> Option<&'static str> {
    Some(match outcome {
        TxnOutcome::Created if format == Format::Json => "made",
        TxnOutcome::Created => "created",
        TxnOutcome::Set if format == Format::Json => "set",
        TxnOutcome::Set => "updated",
        TxnOutcome::Deleted => "deleted",
        TxnOutcome::Absent => return None,
    })
}

fn line(format: Format, action: &str, (namespace, key): (&str, &str), mut more: Value) -> String {
    if format == Format::Text {
        return format!("{action}\t{namespace}\t{key}\n");
    }
    (more["done"], more["namespace"], more["key"]) = (action.into(), namespace.into(), key.into());
    format!("{more}\n")
}

/// The line that a step would print. In JSON, it also has the effective entries.
fn planned_line(format: Format, plan: &Plan, step: &Step) -> String {
    let outcome = match (&step.new, plan.replaced(step)) {
        (None, _) => TxnOutcome::Deleted,
        (_, None) => TxnOutcome::Created,
        _ => TxnOutcome::Set,
    };
    let mut more = Value::Null;
    if format == Format::Json {
        let effect = plan.effect(step);
        let value = |seen| {
            let mut shown = effect.value(seen);
            if plan.may_be_secret(&effect) {
                shown.value = None;
            }
            shown
        };
        more = json!({ "before": effect.before.map(value), "after": effect.after.map(value), "reaches": plan.reaches(&effect) });
    }
    line(format, action(format, outcome).expect("a step does something"), (&step.namespace, &step.key), more)
}

fn event_lines(format: Format, event: Event) -> String {
    let line = |action, namespace: &str, key: &str| line(format, action, (namespace, key), Value::Null);
    match event {
        Event::Entries(answer) => answer
            .results
            .iter()
            .filter_map(|it| Some(line(action(format, it.outcome)?, &it.namespace, &it.key)))
            .collect(),
        Event::Kept(changed) => {
            changed.iter().filter(|it| it.current.is_some()).map(|it| line("kept", &it.namespace, &it.key)).collect()
        }
        Event::Settings => String::new(),
    }
}
