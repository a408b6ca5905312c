//! `confman recent`: what is wrong now, and what has changed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;

use confman_client::{Client, Error, RecentRequest};
use confman_core::base::WallTime;
use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::wire::{RecentDiff, RecentList, RecentProblem, RecentRevision};
use confman_plans::plan::Source;
use confman_real::time_zone;

use crate::Failure;
use crate::connection::{Format, ReadOptions};
use crate::output::{self, Screen, Tone, count, one_line};
use crate::terminal::{names, times};

const ROWS_DEFAULT: usize = 10;
/// The number of namespaces that a row or a problem names.
const NAMED_MAX: usize = 3;
const PROBLEMS_MAX: usize = 20;
const SECRETS_MAX: usize = 20;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Only this namespace, those below it, and what they inherit [default: all that the key may read].
    namespace: Option<String>,
    /// Only changes since this time, like 1h or "today 19:16".
    #[arg(long, value_name = "TIME", value_parser = times::past)]
    since: Option<String>,
    /// Maximum number of changes to show [default: 10, or all with --since].
    #[arg(long, value_name = "NUMBER")]
    limit: Option<NonZeroUsize>,
    #[command(flatten)]
    options: ReadOptions,
}

const EXAMPLES: &str = "\
Begins with what is wrong now: instances that reject their values, crash or fail their requests, aborted rollouts, and
failed timers. It advises a revert only if the evidence leaves one write. Then it lists revisions, newest first.

Examples:
  confman recent
  confman recent shop --since 1h

Exit codes: 0 success (also if something is wrong), 2 usage, 3 refused, 4 unavailable.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let format = arguments.options.format()?;
    let (list, elsewhere) = arguments.options.run(async |client| {
        let list = read(&client, arguments, format).await?;
        let elsewhere = match &arguments.namespace {
            Some(top) if format == Format::Text => problems_of_descendants(&client, top).await.unwrap_or_default(),
            _ => Vec::new(),
        };
        Ok((list, elsewhere))
    })?;
    output::print_painted_result(format, &list, &text(&list, &elsewhere, arguments))?;
    if format == Format::Json {
        list.missing.iter().for_each(|sentence| output::note(sentence));
    }
    Ok(())
}

/// The problems of instances that inherit from a namespace, and are not in it or below it.
async fn problems_of_descendants(client: &Client, top: &str) -> Result<Vec<RecentProblem>, Error> {
    let relatives = client.across_groups(client.relatives(&[top.to_owned()])).await?.unwrap_or_default();
    let mut descendants = BTreeSet::from([top]);
    loop {
        let known = descendants.len();
        for namespace in &relatives {
            if namespace.parents.iter().any(|parent| descendants.contains(parent.as_str())) {
                descendants.insert(&namespace.path);
            }
        }
        if descendants.len() == known {
            break;
        }
    }
    descendants.retain(|descendant| *descendant != top && !descendant.starts_with(&format!("{top}/")));
    if descendants.is_empty() {
        return Ok(Vec::new());
    }
    let mut all = client.recent(&RecentRequest { limit: Some(1), ..RecentRequest::default() }).await?;
    add_names(client, &mut all).await;
    let mut problems = all.problems;
    let is_of_descendant = |problem: &RecentProblem| {
        problem.others.iter().chain([&problem.namespace]).any(|namespace| descendants.contains(namespace.as_str()))
    };
    problems.retain(|problem| problem.change.is_none() && is_of_descendant(problem));
    Ok(problems)
}

/// Joins pages until they have enough rows. In text, a series counts as one row.
async fn read(client: &Client, arguments: &Arguments, format: Format) -> Result<RecentList, Error> {
    let default = if arguments.since.is_some() { usize::MAX } else { ROWS_DEFAULT };
    let limit = arguments.limit.map_or(default, NonZeroUsize::get);
    let mut request = RecentRequest {
        namespace: arguments.namespace.clone(),
        since: arguments.since.clone(),
        // A series can fill many items.
        limit: Some(limit.clamp(50, PAGE_ITEMS_MAX)),
        ..RecentRequest::default()
    };
    let mut all = client.recent(&request).await?;
    all.pagination.limit = limit.min(PAGE_ITEMS_MAX);
    request.cursor = all.pagination.next_cursor.take();
    loop {
        let count = if format == Format::Json { all.items.len() } else { rows(&all.items).len() };
        if count > limit || request.cursor.is_none() {
            if format == Format::Json {
                all.items.truncate(limit);
            } else {
                all.items = rows(&all.items).into_iter().take(limit).flatten().cloned().collect();
            }
            all.pagination.has_more = count > limit;
            if format == Format::Text {
                add_names(client, &mut all).await;
            }
            return Ok(all);
        }
        let page = client.recent(&request).await?;
        request.cursor = page.pagination.next_cursor;
        all.items.extend(page.items);
        all.missing.extend(page.missing);
        all.missing.sort();
        all.missing.dedup();
    }
}

/// The items of each row: a series, or a single revision. Other writes can come between those of a series.
fn rows(items: &[RecentRevision]) -> Vec<Vec<&RecentRevision>> {
    let mut rows = Vec::new();
    let mut places = BTreeMap::new();
    for item in items {
        let place = *places.entry(item.series.as_ref().unwrap_or(&item.revision)).or_insert(rows.len());
        if place == rows.len() {
            rows.push(Vec::new());
        }
        rows[place].push(item);
    }
    rows
}

/// Puts the names of the authors into a list that becomes text.
async fn add_names(client: &Client, list: &mut RecentList) {
    let of_problems = list.problems.iter_mut().flat_map(|problem| problem.writes.iter_mut().chain(&mut problem.after));
    let authors = list.items.iter_mut().chain(of_problems).map(|row| row.author.as_mut().unwrap_or(&mut row.actor));
    names::add(client, authors.collect()).await;
}

fn text(list: &RecentList, of_descendants: &[RecentProblem], arguments: &Arguments) -> String {
    let screen = Screen::stdout();
    let mut lines = Vec::new();
    if !list.missing.is_empty() {
        lines.push(screen.paint("Could not look at everything:", Tone::Bad));
        lines.extend(list.missing.iter().map(|sentence| format!("  {}", one_line(sentence))));
        lines.push(String::new());
    }
    if !list.problems.is_empty() {
        lines.push(screen.paint("Wrong now:", Tone::Bad));
        lines.extend(problem_lines(&list.problems).iter().map(|line| one_line(line)));
        lines.push(String::new());
    }
    if !of_descendants.is_empty() {
        lines.push(screen.paint("Wrong now where it is inherited:", Tone::Bad));
        lines.extend(problem_lines(of_descendants).iter().map(|line| one_line(line)));
        lines.push(String::new());
    }
    if list.items.is_empty() {
        let place = arguments.namespace.as_ref().map_or(String::new(), |top| format!(" in {top} or below it"));
        let since = arguments.since.as_ref().map_or(String::new(), |time| format!(" since {}", local_time(time)));
        lines.push(format!("No changes{place}{since}."));
    } else {
        lines.push(screen.paint("Changes, newest first:", Tone::Heading));
    }
    for series in rows(&list.items) {
        let mut row = row_lines(&series, list.pagination.has_more || arguments.since.is_some());
        row.extend(revert_line(&series));
        lines.extend(row.iter().map(|line| format!("  {}", one_line(line))));
    }
    if list.pagination.has_more {
        lines.push("Show older changes with --limit or --since.".to_owned());
    }
    if list.items.iter().any(|item| item.revertible) {
        lines.push("Take one back with: confman revert REVISION".to_owned());
    }
    // The top may have left the screen.
    if screen.is_terminal() && !list.problems.is_empty() {
        lines.push(
            screen.paint(&format!("{}: see above.", count(list.problems.len(), "problem", "problems")), Tone::Bad),
        );
    }
    lines.join("\n") + "\n"
}

/// Those of instances come first, and the newest of them.
fn problem_lines(problems: &[RecentProblem]) -> Vec<String> {
    let mut problems = Vec::from_iter(problems);
    problems.sort_by_key(|it| (it.change.is_some(), it.revert.is_none(), Reverse(&it.since)));
    let mut lines = Vec::new();
    for problem in problems.iter().take(PROBLEMS_MAX) {
        let RecentProblem { namespace, message, change, .. } = problem;
        if let Some(id) = change {
            lines.push(format!("  {namespace}: change {id}: {message}"));
            lines.push(format!("    confman change show {id}"));
        } else {
            lines.push(format!("  {namespace}: {message}"));
            lines.extend(evidence_lines(problem).iter().map(|line| format!("    {line}")));
        }
    }
    if problems.len() > PROBLEMS_MAX {
        let others = count(problems.len() - PROBLEMS_MAX, "more problem", "more problems");
        lines.push(format!("  and {others}: name a namespace, or use --output json"));
    }
    lines
}

/// What is known about failing instances, and the command to run next.
fn evidence_lines(problem: &RecentProblem) -> Vec<String> {
    let mut lines = Vec::new();
    if !problem.others.is_empty() {
        lines.push(format!("also in {}", output::some_of(&problem.others, NAMED_MAX)));
    }
    if let (Some(since), Some(healthy)) = (&problem.since, problem.healthy) {
        let healthy = count(healthy as usize, "instance runs", "instances run");
        lines.push(format!("since {}; {healthy} the current values well", local_time(since)));
    }
    let writes = &problem.writes;
    for write in writes {
        let mut row = row_lines(&[write], true);
        row[0].insert_str(0, "after ");
        lines.extend(row);
    }
    let Some(revert) = &problem.revert else {
        lines.extend((!writes.is_empty()).then(|| "the evidence does not prove that a write is the cause".to_owned()));
        lines.push(format!("confman instances {}", problem.namespace));
        return lines;
    };
    if let Some(write) = writes.first() {
        lines.extend(needed_role(write, &problem.namespace));
    }
    if revert.has_secrets {
        let names = Vec::from_iter(revert.secrets.iter().map(|it| format!("{}/{}", it.namespace, it.key)));
        let names =
            if names.is_empty() { "of other namespaces".to_owned() } else { output::some_of(&names, SECRETS_MAX) };
        lines.push(format!("this command also takes back the secrets {names}:"));
    }
    let secrets = if revert.has_secrets { " --secrets" } else { "" };
    let series = if revert.series { " --series" } else { "" };
    lines.push(format!("confman revert {}{series}{secrets}", revert.revisions.join(" ")));
    lines
}

/// Who can revert a write, if a writer of the failing namespace cannot.
fn needed_role(write: &RecentRevision, failing: &str) -> Option<String> {
    let role = if write.diffs.iter().all(|diff| diff.key.is_some()) { "a writer" } else { "an admin" };
    let is_own = role == "a writer" && write.namespaces.iter().all(|namespace| namespace == failing);
    (!is_own).then(|| format!("{role} of {} can take it back", output::some_of(&write.namespaces, NAMED_MAX)))
}

/// The command that takes back a whole series, also those of its revisions that the list does not have.
fn revert_line(series: &[&RecentRevision]) -> Option<String> {
    let newest = series.iter().find(|item| item.series.is_some() && item.revertible)?;
    let has_secret = series.iter().flat_map(|item| &item.diffs).any(|diff| diff.secret);
    let secrets = if has_secret { " --secrets" } else { "" };
    Some(format!("    take back the whole series with: confman revert {} --series{secrets}", newest.revision))
}

/// One revision, or those of a series. If the list `is_cut`, the series may have further ones.
fn row_lines(series: &[&RecentRevision], is_cut: bool) -> Vec<String> {
    let newest = &series[0];
    let mut namespaces = Vec::from_iter(series.iter().flat_map(|item| &item.namespaces).map(String::as_str));
    namespaces.sort_unstable();
    namespaces.dedup();
    let place =
        if namespaces.len() > NAMED_MAX { format!("{} namespaces", namespaces.len()) } else { namespaces.join(", ") };
    let author = newest.author.as_ref().unwrap_or(&newest.actor);
    let mut heading = vec![newest.revision.clone(), local_time(&newest.timestamp), author.clone(), place];
    let reverted: Option<Vec<_>> = series.iter().map(|item| item.reverts.clone()).collect();
    heading.extend(reverted.map(|revisions| format!("reverts {}", output::some_of(&revisions, NAMED_MAX))));
    heading.extend(newest.reason.iter().map(|reason| format!("\"{reason}\"")));
    heading.extend(newest.change.iter().map(|id| format!("(change {id})")));
    heading.extend(newest.override_reason.iter().map(|reason| format!("override: \"{reason}\"")));
    let mut lines = vec![heading.join("  ")];
    for diff in &newest.diffs {
        let place = if namespaces.len() > 1 { format!("{} ", diff.namespace) } else { String::new() };
        lines.push(format!("    {place}{}", describe(diff)));
    }
    let total: u64 = series.iter().map(|item| item.count).sum();
    let at_least = if is_cut && newest.series.is_some() { "at least " } else { "" };
    if series.len() > 1 {
        lines.push(format!("    ... {at_least}{total} entries in {} revisions", series.len()));
    } else if total > newest.diffs.len() as u64 {
        lines.push(format!("    ... {at_least}{total} entries in all"));
    }
    lines
}

fn describe(diff: &RecentDiff) -> String {
    let (noun, verb) = diff.action.split_once('.').unwrap_or_default();
    let done = match verb {
        "delete" => "deleted",
        _ if diff.created => "created",
        _ => "changed",
    };
    let Some(key) = &diff.key else {
        let detail = diff.detail.as_ref().map_or(String::new(), |detail| format!(" ({detail})"));
        return format!("{noun} {done}{detail}");
    };
    let [old, new] = [&diff.old, &diff.new].map(|value| match value.as_deref() {
        None => "(no longer kept)",
        Some("") => "\"\"",
        Some(value) => value,
    });
    match verb {
        "erase" => format!("{key}: earlier values erased"),
        _ if diff.secret => format!("{key}: secret {done}"),
        "delete" if diff.new.is_some() => format!("{key}: {old} -> {new} (inherited again)"),
        "delete" => format!("{key}: {old} -> (deleted)"),
        _ if diff.created && diff.old.is_some() => format!("{key}: {old} -> {new} (overrides the inherited value)"),
        _ if diff.created => format!("{key}: (none) -> {new}"),
        _ => format!("{key}: {old} -> {new}"),
    }
}

/// Like `2027-01-02 19:16:30`, which the options for times accept.
fn local_time(timestamp: &str) -> String {
    let Some(time) = WallTime::parse(timestamp) else { return timestamp.to_owned() };
    let offset_seconds = time_zone::offset_at((time.0 / 1000).cast_signed());
    let shifted = WallTime(time.0.saturating_add_signed(offset_seconds * 1000)).to_string();
    shifted[.."2027-01-02T19:16:30".len()].replace('T', " ")
}
