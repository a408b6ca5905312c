//! `confman cluster`: changes the members and the leader.

use std::time::Duration;

use clap::Subcommand;
use confman_client::Client;
use confman_core::wire::{AddMemberRequest, Formats, MemberChanged, ReplaceMemberRequest};

use super::status;
use crate::connection::ConnectionOptions;
use crate::{Failure, output};

/// A change may have to wait for a node to catch up. Nodes respond within 20 s.
const TIMEOUT: Duration = Duration::from_secs(30);
/// For the look at the groups after a removal. The removed node may be the only one that the client knows.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(5);
/// How often the state of a node that is catching up is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A distant node learns of a new member late. The member counts as removed if this many polls in a row lack it.
const ABSENT_POLLS_MAX: u32 = 10;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  confman cluster status
  confman cluster add 4 --peer 10.0.0.4:7500 --url http://10.0.0.4:7400
  confman cluster promote 4
  confman cluster replace 3 4 --peer 10.0.0.3:7500 --url http://10.0.0.3:7400
  confman cluster remove 3
  confman cluster transfer 2
  confman cluster finish-upgrade

All commands except status require an admin key. Any node accepts them; the leader makes one change at a time.
Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable (nothing was changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// Show the nodes of the cluster and their state.
    Status(status::Arguments),
    /// Add a running node with an empty data directory. It becomes a voter once it has caught up.
    Add {
        #[command(flatten)]
        new: NewNode,
        /// Add it as a learner, which replicates the data but does not vote.
        #[arg(long)]
        learner: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Promote a learner to voter.
    Promote {
        /// The ID of the learner.
        node: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Remove a node. If it is the leader, it first transfers the leadership.
    Remove {
        /// The ID of the node.
        node: u64,
        /// Do not ask for confirmation. Without a terminal, the command never asks.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Replace a node with a new one, which runs with an empty data directory.
    Replace {
        /// The ID of the node to replace.
        old: u64,
        /// Do not ask for confirmation. Without a terminal, the command never asks.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        new: NewNode,
        #[command(flatten)]
        change: Change,
    },
    /// Transfer the leadership to a node.
    Transfer {
        /// The ID of the new leader.
        node: u64,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Finish an upgrade: use the new formats now. You cannot go back to the old version afterwards.
    FinishUpgrade {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

#[derive(clap::Args)]
struct NewNode {
    /// The ID of the new node. It must never have been used in this cluster.
    id: u64,
    /// The address of the new node for other nodes.
    #[arg(long, value_name = "HOST:PORT")]
    peer: String,
    /// The address of the new node for clients.
    #[arg(long, value_name = "URL")]
    url: String,
}

#[derive(clap::Args)]
struct Change {
    /// Allow a change that leaves too few reachable voters for a majority.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Status(arguments) => status::run(&arguments),
        Command::Add { new: NewNode { id, peer, url }, learner, change: Change { force, connection } } => {
            let new = AddMemberRequest { id, peer, url, promote: !learner };
            let done =
                if learner { format!("added node {id} as a learner") } else { format!("added node {id} as a voter") };
            change_members(&connection, id, None, &done, async |client| Ok(client.add_member(&new, force).await?))
        }
        Command::Replace { old, yes, new: NewNode { id, peer, url }, change: Change { force, connection } } => {
            let new = ReplaceMemberRequest { id, peer, url };
            let done = format!("replaced node {old} with node {id}. Node {old} can be stopped");
            change_members(&connection, id, Some(old), &done, async |client| {
                let mut removal = Removal::look_up(client, old).await?;
                // The new node becomes a voter.
                removal.voters_left += 1;
                removal.confirm("replace", yes)?;
                let changed = client.replace_member(old, &new, force).await?;
                removal.note();
                Ok(changed)
            })
        }
        Command::Promote { node, change: Change { force, connection } } => {
            let done = format!("promoted node {node} to voter");
            change_members(&connection, node, None, &done, async |client| {
                Ok(client.promote_member(node, force).await?)
            })
        }
        Command::Remove { node, yes, change: Change { force, connection } } => {
            let format = connection.format()?;
            connection.run_within(TIMEOUT, async |client| {
                let client = client.at_current_nodes().await?;
                let removal = Removal::look_up(&client, node).await?;
                removal.confirm("remove", yes)?;
                client.remove_member(node, force).await?;
                removal.note();
                let groups = async { client.at_current_nodes().await?.groups().await };
                // The node is removed, even if this request fails.
                if let Ok(Ok(groups)) = tokio::time::timeout(GROUPS_TIMEOUT, groups).await {
                    super::group::too_small(&groups).for_each(|warning| output::remark(&warning));
                }
                Ok(())
            })?;
            let text = format!("removed node {node}. It can be stopped\n");
            output::print_result(format, &serde_json::json!({ "id": node }), &text)
        }
        Command::Transfer { node, connection } => {
            let format = connection.format()?;
            let leader = connection.run_within(TIMEOUT, async |client| {
                Ok(client.at_current_nodes().await?.transfer_leader(node).await?)
            })?;
            output::print_result(format, &leader, &format!("leadership transferred to node {node}\n"))
        }
        Command::FinishUpgrade { connection } => {
            let format = connection.format()?;
            let formats = connection.run_within(TIMEOUT, async |client| finish_upgrade(&client).await)?;
            output::print_result(format, &formats, &format!("upgrade finished: format level {}\n", formats.level))
        }
    }
}

/// A node of the old version knows of no upgrade, and would report success.
async fn finish_upgrade(client: &Client) -> Result<Formats, Failure> {
    let survey = client.survey().await?;
    if let Some(old) = survey.cluster.unknown_upgrade() {
        return Err(Failure::refused(format!("nothing was changed: {}", old.detail)));
    }
    Ok(survey.at_newest_node(client).finish_upgrade().await?)
}

/// The removal of a node, as shown to the user.
struct Removal {
    /// The ID and URL of the node.
    node: String,
    /// The number of voters without this node.
    voters_left: usize,
}

impl Removal {
    async fn look_up(client: &Client, node: u64) -> Result<Removal, Failure> {
        let members = client.members().await?.items;
        let voters = members.iter().filter(|member| member.voter && member.id != node).count();
        let url = members.iter().find(|member| member.id == node).map_or("not a member", |member| &member.url);
        Ok(Removal { node: format!("node {node} ({url})"), voters_left: voters })
    }

    fn note(&self) {
        output::note(&format!("{} is no longer a member. {} voters remain", self.node, self.voters_left));
    }

    fn confirm(&self, what: &str, yes: bool) -> Result<(), Failure> {
        if yes {
            Ok(())
        } else {
            output::confirm(&format!("{what} {}? {} voters remain.", self.node, self.voters_left))
        }
    }
}

/// Adds, promotes or replaces a node, and waits until it is a voter if it still has to catch up.
fn change_members(
    connection: &ConnectionOptions,
    node: u64,
    replaced: Option<u64>,
    done: &str,
    request: impl AsyncFnOnce(&Client) -> Result<MemberChanged, Failure>,
) -> Result<(), Failure> {
    let format = connection.format()?;
    let changed = connection.run_within(TIMEOUT, async |client| {
        let mut changed = request(&client.at_current_nodes().await?).await?;
        if changed.pending {
            output::remark(&format!(
                "node {node} is catching up. You can stop this command: the leader completes the change"
            ));
        }
        let mut absent_polls = 0;
        while changed.pending {
            tokio::time::sleep(POLL_INTERVAL).await;
            let members = client.at_current_nodes().await?.members().await?;
            let Some(member) = members.items.iter().find(|member| member.id == node) else {
                absent_polls += 1;
                if absent_polls < ABSENT_POLLS_MAX {
                    continue;
                }
                return Err(Failure::refused(format!("node {node} was removed in the meantime")));
            };
            absent_polls = 0;
            // The successor of a learner stays a learner.
            let is_done = replaced.map_or(member.voter, |old| members.items.iter().all(|member| member.id != old));
            changed.pending = !is_done || members.changing;
        }
        Ok(changed)
    })?;
    output::print_result(format, &changed, &format!("{done}\n"))
}
