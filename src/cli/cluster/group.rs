//! `confman group`.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Subcommand;
use confman_client::{Client, Error, Survey};
use confman_core::wire::{Group, Slug, SplitPreview};

use crate::Failure;
use crate::connection::ConnectionOptions;
use crate::output::{self, Cell, Listing, Tone, plain};

/// A dry run reads all changes in the history.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// More than an election takes.
const LEADERLESS_POLLS: u32 = 4;
const HEADING: &[&str] = &["GROUP", "STATE", "LEADER", "VOTERS", "DOWN", "ROUTES"];

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A Raft group has some namespaces, with a log, a leader and members of its own. Most clusters need only group 0. A split
cannot be undone, and a transaction or a quota cannot cover several groups.

Examples:
  confman group split teams/payments --dry-run
  confman group split teams/payments
  confman group split --slots 128-255
  confman group list
  confman group show 1
  confman group cancel 1
  confman group move 1 3 4 5

All commands except list and show require an admin key.
Exit codes: 0 success, 1 not found, 2 usage, 3 refused, 4 unavailable (nothing was changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// List the groups, with their members and routes.
    List {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Show one group.
    Show {
        /// The number of the group.
        group: u32,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Split a new group off group 0, and wait until that has ended.
    Split {
        /// The namespaces to take, each with all namespaces below it.
        #[arg(value_name = "NAMESPACE", required_unless_present = "slots")]
        prefixes: Vec<String>,
        /// The hash slots to take, from 0 to 255, like 7,128-255.
        #[arg(long, value_name = "SLOTS")]
        slots: Option<String>,
        /// Only show what would move, and which past transactions would be refused now.
        #[arg(long)]
        dry_run: bool,
        /// Do not ask for confirmation. Without a terminal, the command never asks.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Cancel a split that is still preparing.
    Cancel {
        /// The number of the new group.
        group: u32,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Move a group to three or five nodes, and wait until that has ended.
    Move {
        /// The number of the group.
        group: u32,
        /// The IDs of all its future voters.
        #[arg(value_name = "NODE", required = true, value_delimiter = ',')]
        voters: Vec<u64>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::List { connection } => {
            let mut listing = Listing::new(connection.format()?, HEADING);
            listing.print(connection.run(async |client| Ok(list(&client).await?))?, row)?;
            listing.end()
        }
        Command::Show { group, connection } => {
            let format = connection.format()?;
            let group = connection.run(async |client| {
                let survey = survey(&client).await?;
                find(&client, &survey, *group).await.map_err(|error| failure(*group, error))
            })?;
            output::print_result(format, &group, &details(&group))
        }
        Command::Split { prefixes, slots, dry_run, yes, connection } => {
            let (format, prefixes, slots) =
                (connection.format()?, Vec::from_iter(prefixes.iter().map(String::as_str)), slots.as_deref());
            if *dry_run {
                let preview = connection.run_within(TIMEOUT, async |client| {
                    preview(&client.at_current_nodes().await?, &prefixes, slots).await
                })?;
                return output::print_result(format, &preview, &describe(&preview));
            }
            let group = connection.run_within(TIMEOUT, async |client| {
                let client = client.at_current_nodes().await?;
                output::remark(
                    describe(&preview(&client, &prefixes, slots).await?)
                        .replacen("would move", "the split moves", 1)
                        .trim_end(),
                );
                if !yes {
                    output::confirm("split? This cannot be undone.")?;
                }
                wait(&client, client.split(&prefixes, slots).await?, |group| {
                    matches!(&*group.state, "active" | "moving")
                })
                .await
            })?;
            output::print_result(format, &group, &format!("created group {} with {}\n", group.group, routes(&group)))
        }
        Command::Cancel { group, connection } => {
            let format = connection.format()?;
            connection.run(async |client| {
                client.at_current_nodes().await?.cancel_split(*group).await.map_err(|error| failure(*group, error))
            })?;
            output::print_result(
                format,
                &serde_json::json!({ "group": group }),
                &format!("cancelled the split of group {group}\n"),
            )
        }
        Command::Move { group, voters, connection } => {
            let format = connection.format()?;
            let moved = connection.run_within(TIMEOUT, async |client| {
                let client = client.at_current_nodes().await?;
                let moving = client.move_group(*group, voters).await.map_err(|error| failure(*group, error))?;
                wait(&client, moving, |group| group.target.is_none()).await
            })?;
            if BTreeSet::from_iter(&moved.voters) != BTreeSet::from_iter(voters) {
                return Err(Failure::refused(format!(
                    "another change has moved group {group} to nodes {}",
                    nodes(&moved.voters)
                )));
            }
            output::print_result(format, &moved, &format!("moved group {group} to nodes {}\n", nodes(&moved.voters)))
        }
    }
}

/// Asks all nodes, and says so if none is current.
async fn survey(client: &Client) -> Result<Survey, Error> {
    let survey = client.survey().await?;
    if let Some(staleness) = survey.staleness() {
        output::note(&staleness.to_string());
    }
    Ok(survey)
}

async fn list(client: &Client) -> Result<Vec<Group>, Error> {
    let survey = survey(client).await?;
    let groups = survey.at_current_nodes(client).groups().await?;
    Ok(groups.into_iter().map(|group| survey.complete(group)).collect())
}

async fn find(client: &Client, survey: &Survey, group: u32) -> Result<Group, Error> {
    Ok(survey.complete(survey.at_current_nodes(client).group(group).await?))
}

/// What a split would move. Warns about each prefix without a namespace, which may be misspelt.
async fn preview(client: &Client, prefixes: &[&str], slots: Option<&str>) -> Result<SplitPreview, Failure> {
    let preview = client.preview_split(prefixes, slots).await?;
    for prefix in prefixes {
        // A group that is down must not prevent the split of others.
        let below = client.namespaces(&format!("{prefix}/")).with_page_size(1).next_page().await;
        if below.is_ok_and(|page| page.is_none_or(|page| page.items.is_empty()))
            && matches!(client.namespace(prefix).await, Ok(None))
        {
            output::remark(&format!("warning: there is no namespace {prefix}, and none below it"));
        }
    }
    if prefixes.is_empty() && preview.namespaces == 0 {
        output::remark("warning: no namespace has one of these slots");
    }
    Ok(preview)
}

fn failure(group: u32, error: Error) -> Failure {
    if error.slug() != Some(Slug::NotFound) {
        return error.into();
    }
    Failure::not_found(format!("there is no group {group}")).advise("See `confman group list`")
}

const WAIT_HINT: &str =
    ". You can stop this command: the cluster completes the change. If it waits, `confman status` says why";

/// Waits until a change that has begun is done, and prints each new state.
async fn wait(client: &Client, mut group: Group, is_done: impl Fn(&Group) -> bool) -> Result<Group, Failure> {
    let (mut told, mut leaderless_polls) = (String::new(), 0);
    while !is_done(&group) {
        if told != group.state {
            let hint = if told.is_empty() { WAIT_HINT } else { "" };
            output::remark(&format!("group {} is {}{hint}", group.group, group.state));
            told.clone_from(&group.state);
        }
        leaderless_polls = if group.leader.is_none() && group.state != "preparing" { leaderless_polls + 1 } else { 0 };
        if leaderless_polls == LEADERLESS_POLLS {
            output::remark(&format!(
                "{}. The change waits for a majority. If that is lost, restore a backup",
                failures(&group)
            ));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let now = async { find(client, &client.survey().await?, group.group).await };
        match now.await {
            Ok(now) => group = now,
            Err(Error::Unavailable { .. }) => {}
            Err(error) if error.slug() == Some(Slug::NotFound) => {
                return Err(Failure::refused("the split was cancelled"));
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(group)
}

/// A warning for each group that lacks its leader or a voter.
pub(crate) fn warnings(groups: &[Group]) -> impl Iterator<Item = String> {
    let running = groups.iter().filter(|group| group.state != "preparing");
    let failing = running.filter(|group| group.leader.is_none() || !group.down.is_empty());
    failing.map(|group| format!("warning: {}", failures(group))).chain(too_small(groups))
}

fn failures(Group { group, leader, voters, down, .. }: &Group) -> String {
    let leader = if leader.is_none() { "no leader, and " } else { "" };
    format!("group {group} has {leader}{} of {} voters down: {}", down.len(), voters.len(), nodes(down))
}

/// A warning for each group that survives no failure, and will keep fewer voters than group 0.
pub(crate) fn too_small(groups: &[Group]) -> impl Iterator<Item = String> {
    let enough = groups.first().map_or(0, |main| main.voters.len().min(3));
    groups.iter().filter_map(move |Group { group, voters, target, .. }| {
        let count = target.as_ref().unwrap_or(voters).len();
        let voters = output::count(count, "voter", "voters");
        (count < enough)
            .then(|| format!("warning: group {group} has only {voters}: add some with `confman group move`"))
    })
}

fn row(group: Group) -> Vec<Cell> {
    let down = (nodes(&group.down), if group.down.is_empty() { Tone::Plain } else { Tone::Bad });
    let (leader, voters) = (nodes(group.leader.as_slice()), nodes(&group.voters));
    vec![plain(group.group.to_string()), plain(&group.state), plain(leader), plain(voters), down, plain(routes(&group))]
}

fn details(group: &Group) -> String {
    let or_dash = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".to_owned());
    let lines = [
        ("group", group.group.to_string()),
        ("state", group.state.clone()),
        ("routes", routes(group)),
        ("split at", or_dash(&group.split_at)),
        ("applied", or_dash(&group.applied)),
        ("leader", nodes(group.leader.as_slice())),
        ("voters", nodes(&group.voters)),
        ("learners", nodes(&group.learners)),
        ("moving to", nodes(group.target.as_deref().unwrap_or_default())),
        ("down", nodes(&group.down)),
    ];
    lines.map(|(name, value)| format!("{name:<10} {value}\n")).concat()
}

fn describe(preview: &SplitPreview) -> String {
    let SplitPreview { namespaces, entries, transaction_count, transactions } = preview;
    let mut text = format!(
        "would move {} in {}\n{} in the history changed both sides\n",
        output::count(*entries as usize, "entry", "entries"),
        output::count(*namespaces as usize, "namespace", "namespaces"),
        output::count(*transaction_count as usize, "transaction", "transactions"),
    );
    text.extend(transactions.iter().map(|it| format!("  {}  {}\n", it.revision, it.namespaces.join(" "))));
    text
}

fn routes(group: &Group) -> String {
    let slots = (!group.slots.is_empty()).then(|| format!("slots {}", group.slots));
    let all = Vec::from_iter(group.prefixes.iter().cloned().chain(slots));
    if all.is_empty() { "-".to_owned() } else { all.join(" ") }
}

fn nodes(nodes: &[u64]) -> String {
    if nodes.is_empty() { "-".to_owned() } else { Vec::from_iter(nodes.iter().map(u64::to_string)).join(",") }
}
