//! `confman status`: the nodes of the cluster and their state.

use std::collections::BTreeSet;

use confman_client::Error;
use confman_core::wire::{Cluster, ClusterNode, Formats, Group, Slug, Warning};
use serde::Serialize;

use crate::Failure;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Cell, Screen, Tone, plain};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Asks all nodes, and merges what they say: role, term, applied revision, replication lag in log entries, version and
address of each node. An alarm means that an operator has to act, and names the cause and the next step.

Examples:
  confman status
  confman cluster status      the same
  confman status --address http://10.0.0.2:7400
  confman status --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let format = arguments.connection.format()?;
    let cluster = arguments.connection.run(async |client| client.survey().await.map_err(failure))?.cluster;
    match format {
        Format::Text => output::print_painted(&describe(&cluster, Screen::stdout())),
        Format::Json => output::print_json(&Status::of(cluster)),
    }
}

fn failure(error: Error) -> Failure {
    let is_key_refused = error.slug() == Some(Slug::Unauthorized);
    let mut failure = Failure::from(error);
    if is_key_refused && let Some(advice) = &mut failure.advice {
        advice.push_str(". If it has expired early, log time may be ahead: try a key from the configuration of a node");
    }
    failure
}

/// The JSON of the command. Its alarms include the warnings, so that a script has one list to check.
#[derive(Serialize)]
pub(crate) struct Status {
    cluster: String,
    node: u64,
    nodes: Vec<ClusterNode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    formats: Option<Formats>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    groups: Vec<Group>,
    alarms: Vec<Warning>,
}

impl Status {
    pub fn of(status: Cluster) -> Status {
        let alarms = alarms(&status).collect();
        let Cluster { cluster, node, nodes, formats, groups, .. } = status;
        Status { cluster, node, nodes, formats, groups, alarms }
    }
}

fn alarms(cluster: &Cluster) -> impl Iterator<Item = Warning> {
    let named = cluster.alarms.iter().cloned().map(|alarm| Warning::new(alarm.kind.name(), alarm.nodes, alarm.detail));
    named.chain(cluster.warnings.iter().cloned())
}

pub(crate) fn describe(cluster: &Cluster, screen: Screen) -> String {
    let mut text = String::new();
    if screen.is_terminal() {
        text += &screen.paint(&format!("cluster {}\n\n", cluster.cluster), Tone::Plain);
    }
    let rows: Vec<_> = cluster.nodes.iter().map(row).collect();
    text += &screen.table(&["NODE", "ROLE", "TERM", "APPLIED", "LAG", "VERSION", "ADDRESS"], &rows);
    // A node without a cluster has the first level, but nothing to upgrade.
    if let Some(upgrade) = cluster.formats.as_ref().filter(|_| !cluster.nodes.is_empty()).and_then(upgrade) {
        text += &screen.paint(&format!("{upgrade}\n"), Tone::Plain);
    }
    if !cluster.groups.is_empty() {
        text += &format!("the table shows group 0 of {} groups: see `confman group list`\n", cluster.groups.len());
    }
    for warning in unencrypted(&cluster.nodes).into_iter().chain(super::group::warnings(&cluster.groups)) {
        text += &screen.paint(&warning, Tone::Bad);
        text.push('\n');
    }
    for Warning { kind, nodes, detail } in alarms(cluster) {
        let nodes: Vec<String> = nodes.iter().map(u64::to_string).collect();
        let nodes = if nodes.is_empty() { String::new() } else { format!(", nodes {}", nodes.join(", ")) };
        text += &screen.paint(&format!("alarm: {kind}{nodes}: {detail}"), Tone::Bad);
        text.push('\n');
    }
    text + &screen.paint(&runbooks(cluster), Tone::Plain)
}

/// A link for each kind of alarm, into the manual of the node that has responded.
fn runbooks(cluster: &Cluster) -> String {
    let responding = cluster.nodes.iter().find(|node| node.node == cluster.node);
    let url = responding.map_or("", |node| node.url.trim_end_matches('/'));
    let kinds = BTreeSet::from_iter(alarms(cluster).map(|alarm| alarm.kind));
    kinds.iter().map(|kind| format!("what to do: {url}/docs/alarms#{kind}\n")).collect()
}

/// What an upgrade in progress waits for.
fn upgrade(formats: &Formats) -> Option<String> {
    let Formats { level, next, waits_for, finishes_in_ms, .. } = formats;
    let until = match finishes_in_ms {
        Some(ms) => {
            let minutes = ms.div_ceil(60_000);
            format!(
                "all nodes support it. It finishes in {} h {} min, or with `confman cluster finish-upgrade`",
                minutes / 60,
                minutes % 60
            )
        }
        None => format!("all nodes must run the new version first: {}", waits_for.join("; ")),
    };
    next.map(|next| format!("upgrade from format level {level} to {next}: {until}"))
}

/// The nodes that other machines can reach without TLS.
fn unencrypted(nodes: &[ClusterNode]) -> Option<String> {
    let exposed: Vec<String> = nodes
        .iter()
        .filter(|node| !node.unencrypted.is_empty())
        .map(|node| format!("node {} ({})", node.node, node.unencrypted.join(", ")))
        .collect();
    let nodes = exposed.join("; ");
    (!exposed.is_empty()).then(|| format!("warning: accepting connections from other machines without TLS: {nodes}"))
}

fn row(node: &ClusterNode) -> Vec<Cell> {
    let number = plain(node.node.to_string());
    let Some(group) = node.groups.first().filter(|_| node.reachable) else {
        let nothing = || plain("-");
        let missing = ("unreachable".to_owned(), Tone::Bad);
        return vec![number, missing, nothing(), nothing(), nothing(), nothing(), plain(&node.url)];
    };
    let (state, role_tone) = match (&*group.role, group.leader) {
        _ if !group.caught_up => (", catching up", Tone::Plain),
        // It keeps its role until it hears of another leader.
        ("leader", None) => (", no majority", Tone::Bad),
        ("leader", _) => ("", Tone::Good),
        _ => ("", Tone::Plain),
    };
    vec![
        number,
        (format!("{}{state}", group.role), role_tone),
        plain(group.term.to_string()),
        plain(group.applied.clone().unwrap_or_else(|| "-".to_owned())),
        plain(group.lag.to_string()),
        plain(node.version.clone().unwrap_or_else(|| "-".to_owned())),
        plain(&node.url),
    ]
}
