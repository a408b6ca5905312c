//! The command line: commands, exit codes and error messages. Only this crate joins a node with the real host.
//!
//! Each heading of `confman --help` has a folder with its commands: see `HEADINGS` in `help/mod.rs`. The other folders
//! have what the commands share:
//!
//! | folder | contents |
//! |---|---|
//! | `connection/` | the options of all client commands; which cluster a command goes to; errors of the client |
//! | `terminal/` | arguments, input, output, a progress bar, signals |

// The simulator does not run this crate.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types)]

mod access;
mod applications;
mod backups;
mod bulk;
mod cluster;
mod connection;
mod entries;
mod help;
mod namespaces;
mod nodes;
mod review;
mod terminal;

use std::fmt;
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use confman_core::base::{Level, with_short_quotes};

use self::access::{key, keyring, profile, sso, tls, whoami};
use self::applications::{instances, render, run, watch};
use self::backups::{backup, inspect, restore};
pub use self::bulk::formats::{ProbedFile, probe_file};
use self::bulk::{export, folder, import, promote};
use self::cluster::{bench, debug, group, members, status};
use self::entries::{history, search, txn};
use self::help::completions;
use self::namespaces::quota;
pub use self::nodes::serve::StartNode;
use self::nodes::{configuration, dev, init, serve};
use self::review::{audit, change, hook, policy, recent};
use self::terminal::{detached, input, namespace_option, order, output, progress, signals};

/// A distributed configuration service.
#[derive(Parser)]
#[command(name = "confman", version, about = ABOUT, after_help = AFTER_HELP)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const ABOUT: &str = "A distributed configuration service: replicated by Raft, audited, served over REST, tested by \
                     deterministic simulation";

const AFTER_HELP: &str = "\
Start with `confman dev`, which runs three nodes on this machine. Then, in the same folder:
`confman set demo greeting hello`, `confman get demo greeting`, `confman status`.

Each node serves the manual at /docs, like http://127.0.0.1:7400/docs.

Exit codes:
  0   success
  1   not found (serve, dev, init, config, key, tls: failed)
  2   invalid command line or configuration
  3   refused by the cluster
  4   unavailable; nothing was changed
  5   outcome unknown: the write may have been applied
  6   the requested history is no longer kept
  7   apply --check: the cluster differs from the files
  70  serve: the node stopped itself to protect its data; the log has the reason
  74  standard output cannot be written
`confman run` exits with the code of its command.";

/// Exit code: the entry, namespace or revision does not exist.
const NOT_FOUND: u8 = 1;
/// Exit code: no node could execute the request, and nothing was changed.
const UNAVAILABLE: u8 = 4;

#[derive(Subcommand)]
enum Command {
    /// Print the value of an entry.
    Get(entries::Get),
    /// Set an entry.
    Set(entries::set::Set),
    /// Delete an entry.
    #[command(visible_alias = "rm")]
    Delete(entries::Delete),
    /// List the entries of a namespace.
    #[command(visible_alias = "ls")]
    List(entries::List),
    /// Apply several changes in one transaction.
    Txn(txn::Arguments),
    /// Show the revision history of an entry.
    History(history::History),
    /// Compare two namespaces, or one at two revisions or times.
    Diff(history::Diff),
    /// Take back what one revision wrote.
    Revert(entries::revert::Arguments),
    /// Roll an entry or a namespace back to an earlier revision.
    Rollback(history::Rollback),
    /// Erase the earlier values of an entry for good.
    Erase(entries::erase::Arguments),
    /// Copy the entries of one namespace to another, after showing what changes.
    Promote(promote::Arguments),
    /// Find a text in keys and values.
    Search(search::Arguments),
    /// Print entries as lines of JSON, or a namespace as a file.
    Export(export::Export),
    /// Set entries from a file.
    Import(import::Import),
    /// Write a file for each namespace into a folder.
    Pull(folder::Pull),
    /// Make the cluster match the files of a folder.
    Apply(folder::Apply),
    /// Print changes as they happen.
    Watch(watch::Arguments),
    /// Run a command with the entries of a namespace as environment variables.
    Run(run::Arguments),
    /// Keep a file up to date with the entries of a namespace.
    Render(render::Arguments),
    /// Show which instances run the current values of a namespace.
    Instances(instances::Arguments),
    /// Show what is wrong now, and what has changed.
    Recent(recent::Arguments),
    /// Show who changed what and when.
    Audit(audit::Arguments),
    /// List, create, update and delete namespaces.
    Namespaces(namespaces::Arguments),
    /// Limit the entries and bytes of namespaces.
    Quota(quota::Arguments),
    /// Draft, review, publish and revert changes.
    Change(change::Arguments),
    /// Require approvals, and check values with schemas.
    Policy(policy::Arguments),
    /// Send audit events to webhooks.
    Hook(hook::Arguments),
    /// Show the nodes of the cluster and their state.
    Status(status::Arguments),
    /// Write an archive for a bug report, without values or credentials.
    Debug(debug::Arguments),
    /// Add, promote, remove and replace nodes; transfer the leadership.
    Cluster(members::Arguments),
    /// Split namespaces into Raft groups, and move those between nodes.
    Group(group::Arguments),
    /// Sign in to a cluster, with an API key or at its identity provider.
    Login(profile::Login),
    /// Remove a saved cluster.
    Logout(profile::Logout),
    /// Print the token of your sign-in, for other programs.
    Token(sso::TokenArguments),
    /// Show your principal, your grants and the cluster.
    Whoami(whoami::Arguments),
    /// Run one node.
    Serve(serve::Arguments),
    /// Run a local cluster for development.
    Dev(dev::Arguments),
    /// Write the certificates, keys, settings and systemd units of a new cluster.
    Init(init::Arguments),
    /// Measure the cluster under load.
    Bench(bench::Arguments),
    /// Write a backup of a running cluster to a file.
    Backup(backup::Arguments),
    /// Create the first node of a new cluster from a backup.
    Restore(restore::Arguments),
    /// Show and verify a data directory, a log segment, a snapshot or a backup.
    Inspect(inspect::Arguments),
    /// Create, list, rotate and revoke API keys.
    Key(key::Arguments),
    /// Give roles to the people who sign in, and list who has access to a namespace.
    Grant(access::grant::Arguments),
    /// Create and rotate the master keys that encrypt secrets.
    Secrets(keyring::Arguments),
    /// Create certificates for HTTPS and for TLS between nodes.
    Tls(tls::Arguments),
    /// Check a node's configuration without starting it.
    Config(configuration::Arguments),
    /// Print a completion script for a shell.
    Completions(completions::Arguments),
    /// Print the version.
    #[command(hide = true)]
    Version,
}

/// Parses the command line, runs the command and returns its exit code. `commit` is the commit that the program was built
/// from, if that is known.
pub fn main(commit: Option<&str>, start_node: StartNode) -> ExitCode {
    let mut command = Arguments::command().version(version(commit));
    let arguments = order::move_options_after_command(&command, std::env::args_os().collect());
    let arguments = namespace_option::as_argument(&command, &arguments)
        .unwrap_or_else(|why| clap::Error::raw(ErrorKind::InvalidValue, format!("{why}\n")).exit());
    let matches = command.clone().try_get_matches_from(&arguments).unwrap_or_else(|error| {
        let described = help::with_namespace_option(help::with_manual(help::with_examples(command.clone())));
        if error.kind() == ErrorKind::DisplayHelp
            && let Some(help) = help::short::for_words(described.clone(), &arguments)
        {
            let printed = output::print(&help.to_string());
            std::process::exit(printed.err().map_or(0, |failure| failure.exit_code.into()));
        }
        // clap quotes an argument as it is.
        let shown = arguments.iter().map(|argument| output::harmless(&argument.to_string_lossy()));
        let error = help::with_headings(described)
            .try_get_matches_from(shown)
            .err()
            .filter(|other| other.kind() == error.kind())
            .unwrap_or(error);
        entries::set::with_tip(error, &arguments).exit()
    });
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.format(&mut command).exit());
    let _flush = detached::FlushAtEnd;
    let outcome = match arguments.command {
        Command::Get(arguments) => entries::get(&arguments),
        Command::Set(arguments) => entries::set::run(&arguments),
        Command::Delete(arguments) => entries::delete(&arguments),
        Command::List(arguments) => entries::list(&arguments),
        Command::Txn(arguments) => txn::run(&arguments),
        Command::History(arguments) => history::history(&arguments),
        Command::Diff(arguments) => history::diff(&arguments),
        Command::Revert(arguments) => entries::revert::run(&arguments),
        Command::Rollback(arguments) => history::rollback(&arguments),
        Command::Erase(arguments) => entries::erase::run(&arguments),
        Command::Promote(arguments) => promote::run(&arguments),
        Command::Search(arguments) => search::run(&arguments),
        Command::Secrets(arguments) => keyring::run(&arguments),
        Command::Export(arguments) => export::export(&arguments),
        Command::Import(arguments) => import::import(&arguments),
        Command::Pull(arguments) => folder::pull(&arguments),
        Command::Apply(arguments) => folder::apply(&arguments),
        Command::Watch(arguments) => watch::run(&arguments),
        Command::Run(arguments) => run::run(&arguments),
        Command::Instances(arguments) => instances::run(&arguments),
        Command::Render(arguments) => render::run(&arguments),
        Command::Recent(arguments) => recent::run(&arguments),
        Command::Audit(arguments) => audit::run(&arguments),
        Command::Namespaces(arguments) => namespaces::run(&arguments),
        Command::Quota(arguments) => quota::run(&arguments),
        Command::Change(arguments) => change::run(&arguments),
        Command::Policy(arguments) => policy::run(&arguments),
        Command::Hook(arguments) => hook::run(&arguments),
        Command::Group(arguments) => group::run(&arguments),
        Command::Status(arguments) => status::run(&arguments),
        Command::Debug(arguments) => debug::run(&arguments),
        Command::Cluster(arguments) => members::run(arguments),
        Command::Login(arguments) => profile::login(&arguments),
        Command::Logout(arguments) => profile::logout(&arguments),
        Command::Token(arguments) => sso::print_token(&arguments),
        Command::Whoami(arguments) => whoami::run(&arguments),
        Command::Serve(arguments) => serve::run(&arguments, start_node),
        Command::Dev(arguments) => dev::run(&arguments),
        Command::Init(arguments) => init::run(&arguments),
        Command::Bench(arguments) => bench::run(&arguments),
        Command::Backup(arguments) => backup::run(arguments),
        Command::Restore(arguments) => restore::run(arguments),
        Command::Inspect(arguments) => inspect::run(arguments),
        Command::Key(arguments) => key::run(&arguments),
        Command::Grant(arguments) => access::grant::run(arguments),
        Command::Tls(arguments) => tls::run(&arguments),
        Command::Config(arguments) => configuration::run(&arguments),
        Command::Completions(arguments) => completions::run(&arguments),
        Command::Version => output::print(&command.render_version()),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            let failure = failure.for_command_line(&command, &matches);
            // If stderr is closed, the exit code still reports the failure.
            output::remark(&failure.to_string());
            ExitCode::from(failure.exit_code)
        }
    }
}

/// The version with the commit, and the newest format level that the program supports. Scripts read the first word.
fn version(commit: Option<&str>) -> clap::builder::Str {
    let commit = commit.map_or(String::new(), |commit| format!("commit {commit}, "));
    let text = format!("{} ({commit}format level {})", env!("CARGO_PKG_VERSION"), Level::NEWEST);
    // clap only takes static text. This is called once.
    (&*text.leak()).into()
}

/// Why a command failed.
#[derive(Clone, Debug)]
struct Failure {
    /// What happened, one line for each error.
    what: String,
    /// What to do next.
    advice: Option<String>,
    /// Where the manual explains it: a path, or a URL once the node is known.
    docs: Option<String>,
    exit_code: u8,
}

impl Failure {
    /// Exit code 2: the command line, a file or the configuration is invalid.
    fn invalid(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), advice: None, docs: None, exit_code: 2 }
    }

    /// Exit code 1: the command failed.
    fn failed(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), advice: None, docs: None, exit_code: 1 }
    }

    /// Exit code 1: the entry, namespace or revision does not exist.
    fn not_found(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), advice: None, docs: None, exit_code: NOT_FOUND }
    }

    /// Exit code 3: the cluster refused the request, or its data does not allow it.
    fn refused(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), advice: None, docs: None, exit_code: 3 }
    }

    /// Exit code 4: no node could execute the request, and nothing was changed.
    fn unavailable(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), advice: None, docs: None, exit_code: UNAVAILABLE }
    }

    /// Adds a line that says what to do next. A sentence with an option that the command lacks is not printed.
    fn advise(self, advice: impl Into<String>) -> Failure {
        Failure { advice: Some(advice.into()), ..self }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (n, line) in self.what.lines().enumerate() {
            let line_break = if n == 0 { "" } else { "\n" };
            write!(f, "{line_break}error: {}", with_short_quotes(line))?;
        }
        if let Some(advice) = &self.advice {
            write!(f, "\n  {advice}")?;
        }
        if let Some(docs) = &self.docs {
            write!(f, "\n  Manual: {docs}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_accepts_the_command_definitions() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn the_help_describes_the_product_and_not_this_crate() {
        assert!(Arguments::command().render_help().to_string().starts_with("A distributed configuration service"));
    }

    #[test]
    fn the_version_names_the_commit_and_the_format_level() {
        let (release, level) = (env!("CARGO_PKG_VERSION"), Level::NEWEST);
        assert_eq!(version(None).as_str(), format!("{release} (format level {level})"));
        assert_eq!(version(Some("1a2b3c")).as_str(), format!("{release} (commit 1a2b3c, format level {level})"));
    }

    #[test]
    fn a_failure_prints_one_line_per_error_and_the_advice() {
        let failure = Failure::invalid("a\nb").advise("do c");
        assert_eq!(failure.to_string(), "error: a\nerror: b\n  do c");
    }
}
