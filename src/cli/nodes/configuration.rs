//! Loads the configuration of a node from its file, the environment and the command line. `confman config` shows the
//! result.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::{CommandFactory, Subcommand};
use confman_core::config::{self, ConfigError, Loaded, NodeConfig, Sources};
use unicode_width::UnicodeWidthStr;

use super::serve::Tls;
use super::{init, logging, nearby};
use crate::access::keyring;
use crate::{Failure, connection, input, output};

/// The configuration options of `serve` and `config check`.
#[derive(clap::Args, Clone)]
pub(crate) struct ConfigArguments {
    /// The node's configuration file.
    #[arg(long, value_name = "FILE", env = "CONFMAN_CONFIG")]
    pub config: PathBuf,
    #[command(flatten)]
    overrides: Overrides,
}

/// Settings that are also command line options. Each must have the same flag in the table of settings.
#[derive(clap::Args, Clone)]
struct Overrides {
    /// The ID of this node; overrides `node` in the file.
    #[arg(long, value_name = "NUMBER")]
    node: Option<String>,
    /// The data directory; overrides `dataDir`.
    #[arg(long, value_name = "DIR")]
    data: Option<String>,
    /// The address for clients; overrides `http.listen`.
    #[arg(long, value_name = "HOST:PORT")]
    http_listen: Option<String>,
    /// The address for other nodes; overrides `peer.listen`.
    #[arg(long, value_name = "HOST:PORT")]
    peer_listen: Option<String>,
    /// Log level (error, warn, info, debug, trace), or levels by module, like `info,confman::raft=debug`.
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
}

impl ConfigArguments {
    /// Loads the file, the environment and the options.
    pub fn load(&self) -> Result<Loaded, Failure> {
        let text = read_file(&self.config)?;
        let Overrides { node, data, http_listen, peer_listen, log } = self.overrides.clone();
        let flags = [
            ("node", node),
            ("dataDir", data),
            ("http.listen", http_listen),
            ("peer.listen", peer_listen),
            ("log", log),
        ];
        let flags: Vec<_> = flags.into_iter().filter_map(|(setting, value)| Some((setting, value?))).collect();
        let environment = environment();
        let sources =
            Sources { file: &self.config, text: &text, environment: &environment, flags: &flags, read: &input::file };
        config::load(&sources).map_err(invalid)
    }
}

/// Reads a configuration file, without environment variables and options.
pub(crate) fn read_config(path: &Path) -> Result<NodeConfig, Failure> {
    config::parse(path, &read_file(path)?, &input::file).map_err(invalid)
}

fn invalid(error: ConfigError) -> Failure {
    Failure::invalid(error.to_string())
}

fn read_file(path: &Path) -> Result<String, Failure> {
    input::file(path).map_err(|error| {
        Failure::invalid(format!("cannot read {}: {error}", path.display()))
            .advise("Set --config to the configuration file of the node; `confman dev` writes examples")
    })
}

/// The environment variables that may be settings, sorted: those with the prefix, except the variables for command line
/// options.
fn environment() -> Vec<(String, String)> {
    let mut own: BTreeSet<String> = connection::VARIABLES.iter().map(|name| (*name).to_owned()).collect();
    collect_variables(&crate::Arguments::command(), &mut own);
    let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
    let all = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
    let mut environment: Vec<_> = all.filter(|(name, _)| name.starts_with("CONFMAN_") && !own.contains(name)).collect();
    environment.sort();
    environment
}

fn collect_variables(command: &clap::Command, own: &mut BTreeSet<String>) {
    let variables = command.get_arguments().filter_map(|argument| argument.get_env());
    own.extend(variables.map(|name| name.to_string_lossy().into_owned()));
    command.get_subcommands().for_each(|command| collect_variables(command, own));
}

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  confman config check --config /etc/confman/node.toml
  CONFMAN_HTTP_LISTEN=0.0.0.0:80 confman config check --config node.toml --log debug
  confman config reference";

#[derive(Subcommand)]
enum Command {
    /// Check a node's configuration, and print every setting with its source.
    ///
    /// Exits with 2 if the configuration is invalid, and prints all errors with their locations.
    Check(ConfigArguments),
    /// Print the reference of all settings in Markdown.
    Reference,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::Check(arguments) => {
            let loaded = arguments.load()?;
            check(&loaded)?;
            check_master_keys(&loaded, &arguments.config)?;
            output::print(&describe(&loaded))?;
            for variable in &loaded.ignored {
                output::remark(&format!("note: {variable} is not a setting, and is ignored"));
            }
            Ok(())
        }
        Command::Reference => output::print(&config::reference()),
    }
}

/// Finds what would make the node, or connections to it, fail later.
fn check(loaded: &Loaded) -> Result<(), Failure> {
    let Loaded { node: config, log, .. } = loaded;
    logging::filter(log)?;
    let (errors, doubts): (Vec<_>, Vec<_>) = Tls::open(loaded)?.check(config).into_iter().partition(|it| it.is_certain);
    let mut warnings = Vec::from_iter(doubts.into_iter().map(|finding| finding.what));
    // Only warnings: the file may be meant for another machine.
    let folder = config.data_dir.display();
    if config.data_dir.is_file() {
        warnings.push(format!("dataDir: {folder} is a file"));
    } else if let Some(owner) = nearby::owner(&config.data_dir)
        && (&owner.cluster, owner.node) != (&config.cluster, config.node)
    {
        warnings.push(format!("dataDir: {folder} belongs to node {} of cluster {:?}", owner.node, owner.cluster));
    }
    warnings.iter().for_each(|warning| output::remark(&format!("warning: {warning}")));
    let errors = Vec::from_iter(errors.into_iter().map(|finding| finding.what));
    if errors.is_empty() { Ok(()) } else { Err(Failure::invalid(errors.join("\n"))) }
}

/// A missing file of master keys is no error, because the configuration may be meant for another machine.
fn check_master_keys(loaded: &Loaded, config_file: &Path) -> Result<(), Failure> {
    if !loaded.master_key_file.as_ref().is_some_and(|file| file.is_file() && std::fs::File::open(file).is_ok()) {
        return Ok(());
    }
    let keys = keyring::read_file(loaded).map_err(Failure::invalid)?;
    if config_file.with_file_name("install.sh").exists() && nearby::owner(&loaded.node.data_dir).is_some() {
        init::check_keeps_master_keys(&keys, Path::new(init::INSTALLED_MASTER_KEYS))?;
    }
    Ok(())
}

/// One line for each setting: its value and where it comes from.
fn describe(loaded: &Loaded) -> String {
    let lines: Vec<(String, String)> =
        loaded.effective.iter().map(|one| (format!("{} = {}", one.name, one.value), one.origin.to_string())).collect();
    // Longer lines do not count for the alignment.
    let width = lines.iter().map(|(setting, _)| setting.width()).filter(|width| *width <= 60).max();
    let width = width.unwrap_or_default();
    let padding = |setting: &str| " ".repeat(width.saturating_sub(setting.width()));
    lines.iter().map(|(setting, origin)| format!("{setting}{}  # {origin}\n", padding(setting))).collect()
}

#[cfg(test)]
mod tests {
    use confman_core::config::SETTINGS;

    use super::*;

    #[test]
    fn serve_has_the_flags_in_the_table_of_settings() {
        let command = crate::Arguments::command();
        let serve = command.find_subcommand("serve").expect("serve is a command");
        let mut flags: Vec<String> = serve
            .get_arguments()
            .filter_map(|argument| argument.get_long())
            .filter(|flag| !["config", "help"].contains(flag))
            .map(|flag| format!("--{flag}"))
            .collect();
        flags.sort();
        let mut known: Vec<&str> = SETTINGS.iter().filter_map(|setting| setting.flag).collect();
        known.sort_unstable();
        assert_eq!(flags, known);
    }
}
