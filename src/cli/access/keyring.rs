//! `confman secrets`: master keys.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use confman_client::Client;
use confman_core::config::Loaded;
use confman_core::wire::{ChangeState, Hook, Keyring, NodeKeys};
use confman_service::secrets::MasterKeys;

use super::secrets;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Screen, plain};
use crate::{Failure, input};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
All nodes have the same file of master keys, which the setting secrets.keyFile names. Without its key, no secret can be
read, also not from a backup. To replace the key, add a new one to the file, copy the file to all nodes, send them
SIGHUP, and rotate. Secrets themselves are set with `confman set --secret`.

Examples:
  confman secrets new-key /etc/confman/master.key
  confman secrets status
  confman secrets rotate
  confman secrets reset

Exit codes: 0 success, 1 the file cannot be written, 2 usage, 3 refused, 4 unavailable, 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// Add a new master key to a file, which is created if it does not exist.
    NewKey {
        /// The file.
        file: PathBuf,
    },
    /// Show the master key of the cluster, and those of each node.
    Status {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Use the newest master key. Older ones are then needed only for older backups.
    Rotate {
        /// Also if the key is the same, or if a member lacks it or does not respond.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Give up a lost master key, and all secrets with it. Give all nodes a new key first.
    Reset {
        /// Do not ask. Without a terminal, this is required.
        #[arg(long, short)]
        yes: bool,
        /// Also if a member lacks the new key, or does not respond.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::NewKey { file } => add_key(file),
        Command::Status { connection } => {
            show(connection.format()?, &connection.run(async |client| Ok(client.keyring_of_all().await?))?)
        }
        Command::Reset { yes, force, connection } => {
            let (format, lost) =
                (connection.format()?, connection.run_linearizable(async |client| unreadable(&client).await)?);
            lost.iter().for_each(|what| output::note(&format!("unreadable: {what}")));
            output::confirm_loss("Start a new keyring? These stay unreadable, even if the old key is found.", *yes)?;
            let keyring =
                connection.run(async |client| Ok(client.at_current_nodes().await?.reset_keyring(*force).await?))?;
            output::note("set each of these secrets again. Set each of these hooks again, and rotate its secret");
            show(format, &keyring)
        }
        Command::Rotate { force, connection } => show(
            connection.format()?,
            &connection.run(async |client| Ok(client.at_current_nodes().await?.rotate_keyring(*force).await?))?,
        ),
    }
}

/// All that is encrypted, if no node has the master key.
async fn unreadable(client: &Client) -> Result<Vec<String>, Failure> {
    let Keyring { master_key, nodes, .. } = client.keyring_of_all().await?;
    let needed = master_key.ok_or_else(|| Failure::refused("nothing was changed: the cluster has no keyring yet"))?;
    if let Some(NodeKeys { node, .. }) = nodes.iter().find(|it| it.master_keys.iter().flatten().any(|id| *id == needed))
    {
        return Err(Failure::refused(format!(
            "nothing was changed: the master key {needed} is not lost. Node {node} has it"
        )));
    }
    let mut all = Vec::new();
    for namespace in client.namespaces("").all().await? {
        let secrets = client.masked().list(&namespace.path, "")?.all().await?.into_iter().filter(|entry| entry.secret);
        all.extend(secrets.map(|entry| format!("secret {}/{}", entry.namespace, entry.key)));
    }
    for state in [ChangeState::Draft, ChangeState::Scheduled, ChangeState::Unconfirmed] {
        let mut open = client.list_changes("", Some(state)).all().await?;
        open.retain(|change| change.diff.iter().any(|it| it.proposed.as_ref().is_some_and(|new| new.value.is_none())));
        all.extend(open.iter().map(|change| format!("the secrets of change {}", change.id)));
    }
    // No URL that can be read has a space.
    let hooks = client.resources::<Hook>().all().await?.into_iter().filter(|hook| hook.url.contains(' '));
    all.extend(hooks.map(|hook| format!("the URL and the secret of hook {}", hook.name)));
    Ok(all)
}

fn add_key(file: &Path) -> Result<(), Failure> {
    let failed =
        |why: &dyn std::fmt::Display| Failure::failed(format!("cannot add a key to {}: {why}", file.display()));
    let before = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        read => read.map_err(|error| failed(&error))?,
    };
    MasterKeys::parse(&before).map_err(|error| failed(&error))?;
    let (key, line_end) = (secrets::master_key()?, if before.is_empty() || before.ends_with('\n') { "" } else { "\n" });
    let append = || {
        let mut opened = OpenOptions::new().append(true).create(true).mode(0o600).open(file)?;
        opened.write_all(format!("{line_end}{}", key.line()).as_bytes())?;
        opened.sync_all()
    };
    append().map_err(|error| failed(&error))?;
    output::note("keep a copy of this file apart from your backups: without it, secrets cannot be read");
    output::print(&format!("added master key {} to {}\n", key.id(), file.display()))
}

fn show(format: Format, keyring: &Keyring) -> Result<(), Failure> {
    let row = |NodeKeys { node, master_keys }: &NodeKeys| {
        let state = match (master_keys, &keyring.master_key) {
            (None, _) => "no response",
            (Some(keys), Some(needed)) if !keys.contains(needed) => "key missing",
            (Some(keys), None) if keys.is_empty() => "key missing",
            (Some(_), _) => "ok",
        };
        [node.to_string(), state.to_owned(), master_keys.iter().flatten().cloned().collect::<Vec<_>>().join(", ")]
            .map(plain)
            .to_vec()
    };
    let used = output::harmless(keyring.master_key.as_deref().unwrap_or("none yet"));
    let table =
        Screen::stdout().table(&["NODE", "STATE", "MASTER KEYS"], &Vec::from_iter(keyring.nodes.iter().map(row)));
    output::print_painted_result(format, keyring, &format!("master key {used}\n{table}"))
}

/// The master keys of a node. The error says why they cannot be read.
pub(crate) fn read_file(loaded: &Loaded) -> Result<MasterKeys, String> {
    let Some(file) = &loaded.master_key_file else { return Ok(MasterKeys::default()) };
    let failed = |why: &dyn std::fmt::Display| format!("secrets.keyFile {}: {why}", file.display());
    let keys =
        MasterKeys::parse(&input::file(file).map_err(|error| failed(&error))?).map_err(|error| failed(&error))?;
    if keys.newest().is_some() { Ok(keys) } else { Err(failed(&"it contains no master key")) }
}
