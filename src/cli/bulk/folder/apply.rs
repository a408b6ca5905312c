//! `confman apply`: makes the cluster match the files of a folder.

use std::collections::BTreeSet;
use std::path::PathBuf;

use confman_client::Client;
use confman_client::plans::Review;
use confman_plans::formats::{Remedy, Unreadable};
use confman_plans::plan::{Drafts, File, FileOptions, Goal, Pace, Plan, Route, is_within, kind};
use serde_json::json;

use super::layout::{self, Found};
use super::proposal::{self, Proposal};
use super::report::Report;
use crate::bulk::plan::consent::{Asking, WarningOptions};
use crate::bulk::plan::notes::{self, Files};
use crate::bulk::plan::{self, show, write};
use crate::connection::ConnectionOptions;
use crate::input::InputOptions;
use crate::review::change::{self, ReviewOptions};
use crate::review::staged::Purpose;
use crate::{Failure, output};

/// Exit code of `--check`: the cluster differs from the files.
const DIFFERS: u8 = 7;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Apply {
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
    #[command(flatten)]
    input: InputOptions,
    /// Do not ask on a terminal. A warning of harm still stops the command.
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    warnings: WarningOptions,
    /// The name of the change that is proposed. A later run with this name and these namespaces updates that change.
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
the plan. Where a policy wants approvals, it proposes a change instead, or several for more than 512 entries. Where it
requires only stages, the command rolls the entries out, and ends when they are published. --output also takes markdown.

Examples:
  confman apply config --prune --check --output markdown
  confman apply config --prune --change main

Exit codes: 0 applied, proposed or equal, 1 cancelled or aborted, 2 usage or an invalid file, 3 refused, 4 unavailable,
5 outcome unknown, 7 --check found a difference.";

pub(crate) fn apply(arguments: &Apply) -> Result<(), Failure> {
    let Apply { check, review, connection, .. } = arguments;
    let (format, (names, files)) = (connection.output()?, read_files(arguments)?);
    // Such problems depend on the entries that exist, unless no cluster responds.
    let mut refusal = notes::refuse_problems(&Vec::from_iter(files.iter().flat_map(File::problems)), &names).err();
    let applied = connection.run_linearizable(async |client| {
        let plan = plan::make(&client, Goal::Files(files), Pace::Atomic).await?;
        refusal = None;
        notes::refuse_problems(&plan.notes.problems, &names)?;
        let (writer, mut out) = (review.writer(client.clone()), Report::new(format, &plan, &names));
        arguments.warnings.print(&plan, &names);
        let how = if review.propose.is_some() { Review::Always } else { Review::IfNeeded };
        let route = write::dry_run(&writer, &plan, how, *check, Some(&names)).await?;
        let drafts = plan.drafts(&route.draft);
        out.plan(&route, &drafts, &without_file(&client, &names, arguments).await?);
        let summary = show::summary(&plan);
        let told = arguments.warnings.decide(&plan.notes.warnings, Asking::unless(arguments.yes || *check));
        let outcome = if told.is_err() || (*check && plan.is_empty()) {
            told
        } else if *check {
            Err(Failure {
                exit_code: DIFFERS,
                ..Failure::failed(format!("the cluster differs from the files: {summary}"))
            })
        } else {
            if !arguments.yes && !plan.is_empty() {
                crate::connection::print_warnings(&client);
                output::confirm(&format!("Make {summary}?"))?;
            }
            let proposal = Proposal { name: arguments.change.as_deref(), review, files: &names };
            execute((&client, &writer), &plan, route, &drafts, proposal, &mut out).await
        };
        let printed = out.finish();
        outcome.and(printed)
    });
    refusal.map_or(applied, Err)
}

impl Apply {
    fn selects(&self, namespace: &str) -> bool {
        self.namespaces.is_empty() || self.namespaces.iter().any(|top| is_within(namespace, top))
    }
}

fn read_files(arguments: &Apply) -> Result<(Files, Vec<File>), Failure> {
    let (found, folder) = (layout::scan(&arguments.folder)?, arguments.folder.display());
    if let Some(top) = arguments.namespaces.iter().find(|top| !found.keys().any(|it| is_within(it, top))) {
        return Err(Failure::invalid(format!("{folder} has no file for the namespace {top}, or below it")));
    }
    if found.is_empty() {
        return Err(Failure::invalid(format!("{folder} has no YAML, JSON, .env or .properties file")));
    }
    let (mut names, mut files, mut problems) = (Files::new(), Vec::new(), Vec::new());
    for Found { namespace, path, source } in found.into_values().filter(|it| arguments.selects(&it.namespace)) {
        let name = path.display().to_string();
        names.insert(namespace.clone(), name.clone());
        let bytes = std::fs::read(&path).map_err(|error| error.to_string());
        let options = FileOptions {
            name: Some(path),
            encoding: arguments.input.encoding,
            fallback: Some(source),
            namespace: Some(namespace.clone()),
            prune: arguments.prune,
            allow_empty: arguments.allow_empty,
            is_tracked: true,
            settings_only: arguments.settings_only,
            ..FileOptions::default()
        };
        let file = match bytes.and_then(|bytes| File::read(&bytes, options).map_err(explain)) {
            Ok(file) => file,
            Err(what) => {
                problems.extend(what.lines().map(|line| format!("{name}: {line}")));
                continue;
            }
        };
        if file.problems().iter().any(|problem| problem.kind == kind::EMPTY) {
            problems.push(format!("{name} is empty: add --allow-empty to delete all entries of {namespace}"));
            continue;
        }
        problems.extend(notes::lines(file.problems().iter().filter(|_| !file.may_differ()), &names));
        files.push(file);
    }
    notes::refuse_any(problems, Failure::invalid).map(|()| (names, files))
}

/// The other remedies are options that only `confman import` has.
fn explain(Unreadable { what, option, .. }: Unreadable) -> String {
    match option {
        Some(Remedy::Encoding) => format!("{what}: save it as UTF-8, or name its encoding with --encoding"),
        _ => what,
    }
}

/// The selected namespaces that have no file, perhaps because it was removed. Those beside others that have one are first.
async fn without_file(client: &Client, names: &Files, arguments: &Apply) -> Result<Vec<String>, Failure> {
    if !arguments.check && !arguments.prune {
        return Ok(Vec::new());
    }
    let prefix = if let [only] = &arguments.namespaces[..] { only.as_str() } else { "" };
    let existing = client.across_groups(client.namespaces(prefix).all()).await?.unwrap_or_default();
    let mut all = Vec::from_iter(existing.into_iter().map(|namespace| namespace.path));
    all.retain(|namespace| arguments.selects(namespace) && !names.contains_key(namespace));
    let folder = |namespace: &str| namespace.rsplit_once('/').map_or("", |(folder, _)| folder).to_owned();
    let folders = BTreeSet::from_iter(names.keys().map(|namespace| folder(namespace)));
    all.sort_by_cached_key(|namespace| !folders.contains(&folder(namespace)));
    Ok(all)
}

async fn execute(
    (client, writer): (&Client, &Client),
    plan: &Plan,
    route: Route,
    drafts: &Drafts,
    proposal: Proposal<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let txns = drafts.changes.iter().map(|steps| plan.transaction(steps)).collect();
    proposal.submit(client, txns, |did, change| out.change(did, &change::summary(change))).await?;
    if proposal.review.propose.is_some() && !plan.settings.is_empty() {
        output::note("a change cannot hold descriptions and parents: write them with --settings-only");
    }
    let revision = write::execute(writer, plan, route.writes, Purpose::NewValues, |_| {}).await?.revision;
    for namespace in route.postponed {
        output::note(&format!("{namespace} keeps its old parents: run this again when the change is published"));
    }
    if let Some(revision) = revision {
        let what = if route.draft.is_empty() { show::summary(plan) } else { "what needs no review".to_owned() };
        out.result(&format!("applied {what}: revision {revision}\n"), "revision", json!(revision));
    }
    Ok(())
}
