//! `confman apply`: makes the cluster match the files of a folder.

use std::collections::BTreeMap;
use std::path::PathBuf;

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};

use super::checks::{self, Route};
use super::file::{self, File};
use super::plan::{Difference, Family, Remarks};
use super::proposal::{self, Proposal};
use super::{READS_MAX, layout, refuse_any, report};
use crate::cli::Failure;
use crate::cli::bulk::import;
use crate::cli::connection::{ConnectionOptions, Output};
use crate::cli::namespaces::is_within;
use crate::cli::output::{self, ProgressLines, Screen, count};
use crate::cli::progress::Progress;
use crate::cli::review::change::{self, ReviewOptions};
use crate::client::{Client, Error};
use crate::wire::{Namespace, NamespaceSettings, Slug};

/// Exit code of `--check`: the cluster differs from the files.
const DIFFERS: u8 = 7;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Apply {
    /// The folder.
    folder: PathBuf,
    /// Only the files of this namespace and those below it. Can be repeated.
    #[arg(long = "namespace", short, value_name = "NAMESPACE")]
    namespaces: Vec<String>,
    /// Write nothing, and exit with 7 if the cluster differs. A key that may only read is enough.
    #[arg(long)]
    check: bool,
    /// Delete the entries that the file of their namespace does not have. Secrets are never deleted.
    #[arg(long)]
    prune: bool,
    /// With --prune, accept a plain file without entries, and delete all entries of its namespace.
    #[arg(long, requires = "prune")]
    allow_empty: bool,
    /// Set only descriptions and parents.
    #[arg(long, conflicts_with_all = ["prune", "change", "propose"])]
    settings_only: bool,
    /// Do not ask on a terminal.
    #[arg(long, short)]
    yes: bool,
    /// The name of the change that is proposed. A later run with this name updates that change.
    #[arg(long, value_name = "NAME", value_parser = proposal::name, help_heading = "Review")]
    change: Option<String>,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
FOLDER/shop/prod.yaml is the namespace shop/prod. A file is one that `confman pull` has written, or a plain YAML, JSON,
.env or .properties file. All files are checked against types, schemas and quotas first. Then the command prints its
plan, asks on a terminal, and writes one transaction if that is possible. It never overwrites what has changed since
the plan. Where a policy wants approvals, it proposes one change instead. --output also takes markdown.

Examples:
  confman apply config --prune --check --output markdown
  confman apply config --prune --change main

Exit codes: 0 applied, proposed or equal, 1 cancelled, 2 usage or an invalid file, 3 refused, 4 unavailable, 5 outcome
unknown, 7 --check found a difference.";

pub(in crate::cli) fn apply(arguments: &Apply) -> Result<(), Failure> {
    let (format, files) = (arguments.connection.output()?, read_files(arguments)?);
    arguments.connection.run_linearizable(async |client| {
        let existing = client.namespaces("").all().await?.into_iter().map(|it| (it.path.clone(), it)).collect();
        let plan = compare(&client, arguments, files, &existing).await?;
        let (family, writer) = (Family::new(&existing, &plan), arguments.review.writer(client.clone()));
        refuse_any(plan.iter().filter_map(|it| family.problem(it)).collect(), Failure::refused)?;
        let mut route = Route::default();
        if !plan.is_empty() {
            checks::schemas(&client, &plan, &family).await?;
            route = checks::route(&writer, &plan, arguments.review.propose.is_some(), arguments.check).await?;
            checks::quotas(&client, &plan, &route).await?;
        }

        let mut out = Report { format, lines: ProgressLines::new(), json: report::json(&plan) };
        out.plan(&plan, &route);
        let outcome = if arguments.check {
            let what = format!("the cluster differs from the files: {}", report::summary(&plan));
            if plan.is_empty() { Ok(()) } else { Err(Failure { exit_code: DIFFERS, ..Failure::failed(what) }) }
        } else {
            if !arguments.yes && !plan.is_empty() {
                output::confirm(&format!("Make {}?", report::summary(&plan)))?;
            }
            execute((&client, &writer), arguments, (&plan, &family, route), &mut out).await
        };
        let printed = out.finish();
        outcome.and(printed)
    })
}

/// The namespace, the name and the content of each file.
fn read_files(arguments: &Apply) -> Result<Vec<(String, String, File)>, Failure> {
    let (mut found, folder) = (layout::scan(&arguments.folder)?, arguments.folder.display());
    if let Some(top) = arguments.namespaces.iter().find(|top| !found.keys().any(|it| is_within(it, top))) {
        return Err(Failure::invalid(format!("{folder} has no file for the namespace {top}, or below it")));
    }
    if found.is_empty() {
        return Err(Failure::invalid(format!("{folder} has no YAML, JSON, .env or .properties file")));
    }
    found.retain(|it, _| arguments.namespaces.is_empty() || arguments.namespaces.iter().any(|top| is_within(it, top)));
    let (mut files, mut problems) = (Vec::new(), Vec::new());
    for found in found.into_values() {
        let name = found.path.display().to_string();
        match file::read(&found) {
            Ok(File { settings: None, entries, .. })
                if entries.is_empty() && arguments.prune && !arguments.allow_empty =>
            {
                problems
                    .push(format!("{name} is empty: add --allow-empty to delete all entries of {}", found.namespace));
            }
            Ok(file) => files.push((found.namespace, name, file)),
            Err(text) => problems.extend(text.lines().map(str::to_owned)),
        }
    }
    refuse_any(problems, Failure::invalid).map(|()| files)
}

/// The namespaces that differ from their files.
async fn compare(
    client: &Client,
    arguments: &Apply,
    files: Vec<(String, String, File)>,
    existing: &BTreeMap<String, Namespace>,
) -> Result<Vec<Difference>, Failure> {
    let (mut plan, mut remarks, mut progress) = (Vec::new(), Remarks::default(), Progress::new(files.len()));
    let client = &client.masked();
    let read = async |file: (String, String, File)| Ok::<_, Error>((client.list(&file.0, "")?.all().await?, file));
    let mut stored = stream::iter(files).map(read).buffered(READS_MAX);
    while let Some((entries, file)) = stored.next().await.transpose()? {
        let current = existing.get(&file.0).cloned();
        let mut difference = Difference::new(file, (current, entries), arguments.prune, &mut remarks);
        if arguments.settings_only {
            difference.changes.clear();
        }
        plan.extend(Some(difference).filter(|it| !it.is_empty()));
        progress.advance(1);
    }
    drop(progress);
    remarks.notes.iter().for_each(|note| output::note(note));
    if remarks.unlisted > 0 && !arguments.settings_only {
        let entries = count(remarks.unlisted, "entry", "entries");
        output::note(&format!("the cluster has {entries} that the files do not have. --prune deletes such entries"));
    }
    refuse_any(remarks.problems, Failure::refused).map(|()| plan)
}

/// Writes new parents, then the entries, and then removes parents. So no key is missing in between.
async fn execute(
    (client, writer): (&Client, &Client),
    arguments: &Apply,
    (plan, family, route): (&[Difference], &Family<'_>, Route),
    out: &mut Report,
) -> Result<(), Failure> {
    let proposal = Proposal { name: arguments.change.as_deref(), reason: arguments.review.propose.as_deref() };
    let is_proposed = route.draft.is_some();
    match route.draft {
        Some(txn) => {
            let (did, change) = proposal.submit(client, txn).await?;
            out.result(&change::result_line(did, &change), "change", json!(change));
        }
        None => proposal.withdraw(client).await?,
    }
    if arguments.review.propose.is_some() {
        if plan.iter().any(|it| it.settings.is_some()) {
            output::note("a change cannot hold descriptions and parents: write them with --settings-only");
        }
        return Ok(());
    }
    let is_new_parent = |it: &Difference| {
        it.current.is_none()
            && plan.iter().any(|child| child.settings.as_ref().is_some_and(|new| new.parents.contains(&it.namespace)))
    };
    let mut settings = Vec::from_iter(plan.iter().filter(|it| it.settings.is_some() || is_new_parent(it)));
    settings.sort_by_cached_key(|it| family.ancestors(&it.namespace).len());
    let (late, early): (Vec<_>, Vec<_>) = settings.into_iter().partition(|it| it.loses_a_parent());

    let (mut done, steps) = (0, early.len() + route.direct.len() + late.len());
    let mut progress = Progress::new(steps);
    let stopped = |failure: Failure, done: usize| Failure {
        what: format!("{}\n{done} of {steps} steps were written", failure.what),
        ..failure
    };
    let mut revision = None;
    for difference in early {
        revision = Some(set_settings(writer, difference).await.map_err(|failure| stopped(failure, done))?);
        done += 1;
    }
    for txn in &route.direct {
        progress.show(done);
        revision = Some(writer.restore(txn).await.map_err(|error| stopped(refusal(error), done))?.revision);
        done += 1;
    }
    drop(progress);
    for difference in late {
        if is_proposed {
            output::note(&format!(
                "{} keeps its parents: run this again when the change is published",
                difference.namespace
            ));
        } else {
            revision = Some(set_settings(writer, difference).await.map_err(|failure| stopped(failure, done))?);
            done += 1;
        }
    }
    if let Some(revision) = revision {
        let what = if is_proposed { "what needs no review".to_owned() } else { report::summary(plan) };
        out.result(&format!("applied {what}: revision {revision}\n"), "revision", json!(revision));
    }
    Ok(())
}

/// Returns the revision.
async fn set_settings(client: &Client, difference: &Difference) -> Result<String, Failure> {
    let (Difference { namespace, current, .. }, new) = (difference, difference.settings.clone().unwrap_or_default());
    let written = match current {
        Some(old) if old.parents == new.parents => {
            client.update_namespace(namespace, Some(old), &new.description, &old.owner).await
        }
        _ => {
            let new = NamespaceSettings { description: Some(new.description), owner: None, parents: Some(new.parents) };
            client.update_settings(namespace, current.as_ref(), &new).await
        }
    };
    written.map(|written| written.now.revision).map_err(|error| match error.slug() {
        Some(Slug::ChangeRequired) => {
            Failure::refused(format!("{namespace} needs approvals, and a change cannot hold its new parents"))
                .advise("An admin of the policy can set them with --settings-only --override REASON")
        }
        _ => {
            let failure = refusal(error);
            Failure { what: format!("cannot write the settings of {namespace}: {}", failure.what), ..failure }
        }
    })
}

/// Explains a failed condition in the words of this command.
pub(super) fn refusal(error: Error) -> Failure {
    if error.slug() != Some(Slug::PreconditionFailed) {
        return error.into();
    }
    let first = import::entries_changed_by_others(&error).and_then(|failed| failed.into_iter().next());
    let what = first.map_or("it".to_owned(), |it| format!("{}/{}", it.namespace, it.key));
    Failure::refused(format!("somebody has changed {what} since the plan was made")).advise("Run the command again")
}

/// What the command prints on stdout.
struct Report {
    format: Output,
    /// The work continues if nobody reads them.
    lines: ProgressLines,
    json: Value,
}

impl Report {
    fn plan(&mut self, plan: &[Difference], route: &Route) {
        let mut notes = Vec::new();
        if plan.is_empty() {
            notes.push("nothing to change: the cluster matches the files".to_owned());
        }
        if let Some(draft) = &route.draft {
            notes.push(format!("one change for review holds {}", count(draft.ops.len(), "entry", "entries")));
        }
        if route.direct.len() > 1 || (route.draft.is_some() && !route.direct.is_empty()) {
            let txns = count(route.direct.len(), "transaction", "transactions");
            notes.push(format!("the plan is not atomic: it takes {txns}, and readers see the states in between"));
        }
        if plan.iter().any(|it| it.settings.is_some()) {
            notes.push("descriptions and parents are written in steps of their own".to_owned());
        }
        (self.json["transactions"], self.json["review"]) = (route.direct.len().into(), route.draft.is_some().into());
        match self.format {
            Output::Text => self.lines.print_painted(&report::text(plan, Screen::stdout())),
            Output::Markdown => {
                let summary = (!plan.is_empty()).then(|| report::summary(plan));
                let items = String::from_iter(summary.iter().chain(&notes).map(|note| format!("- {note}\n")));
                return self.lines.print(&(report::markdown(plan) + &items));
            }
            Output::Json => {}
        }
        notes.iter().for_each(|note| output::note(note));
    }

    fn result(&mut self, line: &str, member: &str, value: Value) {
        match self.format {
            Output::Text => self.lines.print(line),
            Output::Markdown => self.lines.print(&format!("- {line}")),
            Output::Json => self.json[member] = value,
        }
    }

    fn finish(mut self) -> Result<(), Failure> {
        if self.format == Output::Json {
            self.lines.print(&format!("{}\n", self.json));
        }
        self.lines.finish()
    }
}
