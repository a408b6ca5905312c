//! `confman secrets`: master keys.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Subcommand;

use super::secrets;
use crate::cli::connection::{ConnectionOptions, Format};
use crate::cli::output::{self, Screen, plain};
use crate::cli::{Failure, input};
use crate::config::Loaded;
use crate::secrets::MasterKeys;
use crate::wire::{Keyring, NodeKeys};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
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
}

pub(in crate::cli) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::NewKey { file } => add_key(file),
        Command::Status { connection } => {
            show(connection.format()?, &connection.run(async |client| Ok(client.keyring().await?))?)
        }
        Command::Rotate { force, connection } => {
            show(connection.format()?, &connection.run(async |client| Ok(client.rotate_keyring(*force).await?))?)
        }
    }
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
pub(in crate::cli) fn read_file(loaded: &Loaded) -> Result<MasterKeys, String> {
    let Some(file) = &loaded.master_key_file else { return Ok(MasterKeys::default()) };
    let failed = |why: &dyn std::fmt::Display| format!("secrets.keyFile {}: {why}", file.display());
    let keys =
        MasterKeys::parse(&input::file(file).map_err(|error| failed(&error))?).map_err(|error| failed(&error))?;
    if keys.newest().is_some() { Ok(keys) } else { Err(failed(&"it contains no master key")) }
}
