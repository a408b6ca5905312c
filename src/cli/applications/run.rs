//! `confman run`: runs a command with the entries of a namespace as environment variables.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use confman_client::{Feed, Mark, Reporter, Start, Update};
use confman_core::wire::layers;

use super::feed::{self, FeedOptions, keep};
use super::health::{self, HealthOptions};
use super::names::Names;
use super::restart;
use crate::connection::ReadOptions;
use crate::{Failure, detached};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) source: FeedOptions,
    /// How keys become the names of variables.
    #[arg(long, value_name = "STYLE", default_value = "upper")]
    names: Names,
    /// Keep variables that are already set [default: the entries override them].
    #[arg(long)]
    keep: bool,
    /// Restart the command when the entries change. It gets SIGTERM, and SIGKILL after 10 s.
    #[arg(long)]
    watch: bool,
    /// Wait a random time up to this long before a restart, so that instances do not restart together.
    #[arg(long, value_name = "DURATION", requires = "watch")]
    #[arg(value_parser = health::duration)]
    pub(super) splay: Option<Duration>,
    #[command(flatten)]
    pub(super) health: HealthOptions,
    /// The command and its arguments.
    #[arg(trailing_var_arg = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
    #[command(flatten)]
    options: ReadOptions,
}

const EXAMPLES: &str = "\
Sets an environment variable for each entry. The key db.pool-size becomes DB_POOL_SIZE (upper), db.pool-size (keep),
db__pool-size (dotnet) or DB_POOLSIZE (spring). A key with the label env.name:keep keeps its case. Variables of the
system, like PATH, HOME and LD_PRELOAD, are set only by a key with that very name.

The command is not started if a key has no valid variable name, if two keys have the same one, or if your key may not
read one of the secrets. The command replaces the confman process. With --watch, confman keeps running, forwards signals
and reaps orphaned processes. It then reports as the instance $CONFMAN_INSTANCE, or the host name. If the command dies
on the values of a rollout, it is started with the published ones.

Examples:
  confman run --namespace payments -- ./payments --port 8080
  confman run --namespace payments --prefix db. -- sh -c 'psql \"$DB_URL\"'
  confman run --namespace payments --watch --health-url http://localhost:8080/health -- ./payments
  confman run --namespace payments --cache payments.cache -- ./payments
  DB_URL=postgres://localhost/test confman run --namespace payments --keep -- ./payments

Exit codes: those of the command. If it was not started: 1 namespace not found, 2 usage, 3 refused or an invalid
variable name, 4 unavailable, 126 command not executable, 127 command not found.";

/// Environment variables: name to value.
pub(crate) type Variables = BTreeMap<String, String>;

/// Variables with which the command can be started, and the entries that they are from.
pub(super) struct Configuration {
    pub variables: Variables,
    pub mark: Mark,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    detached::start_stderr(detached::note_dropped)?;
    if arguments.watch {
        let code = arguments.options.run_indefinitely(async |client| restart::run(&client, arguments).await)?;
        detached::flush();
        std::process::exit(code);
    }
    arguments.options.run(async |client| {
        let Configuration { variables, .. } = arguments.start(&mut arguments.source.feed(&client, false)?).await?;
        detached::flush();
        // Inside the runtime, whose end would wait for a name lookup that hangs. exec returns only if it fails.
        Err(arguments.not_started(&arguments.command(&variables).exec()))
    })
}

impl Arguments {
    /// The first variables, from the cluster or from the cache.
    pub(super) async fn start(&self, feed: &mut Feed) -> Result<Configuration, Failure> {
        let Start { update, .. } = feed::start(feed).await?;
        let configuration = match self.accept(&update, feed.reporter()).await {
            Err(failure) if update.mark.is_overlay() => self.published(feed.reporter()).ok_or(failure)?,
            accepted => accepted?,
        };
        for note in self.names.left_out(&update.entries).into_iter().chain(self.names.warning(&update.entries)) {
            crate::output::note(&note);
        }
        Ok(configuration)
    }

    /// Keeps the published part of an update if the command can be started with it. Rejects the update if not.
    pub(super) async fn accept(&self, update: &Update, reporter: &Reporter) -> Result<Configuration, Failure> {
        let accepted = self.configuration(update);
        let is_usable =
            |it: &&Update| if update.mark.is_overlay() { self.configuration(it).is_ok() } else { accepted.is_ok() };
        if let Some(published) = update.published().filter(is_usable) {
            keep(reporter, published).await;
        }
        accepted.inspect_err(|failure| reporter.rejects(&update.mark, None, &failure.what))
    }

    /// The last published entries with which the command can be started.
    pub(super) fn published(&self, reporter: &Reporter) -> Option<Configuration> {
        self.configuration(&reporter.usable()?).ok()
    }

    fn configuration(&self, update: &Update) -> Result<Configuration, Failure> {
        let variables = self.variables(update)?;
        if self.watch || self.source.cache.is_some() {
            restart::check_size(self, &variables)?;
        }
        let mark = update.mark_by_effect(|other| self.variables(other).is_ok_and(|other| other == variables));
        Ok(Configuration { variables, mark })
    }

    /// The variables for these entries, without those that `--keep` protects. Fails if a key cannot be a variable.
    pub fn variables(&self, update: &Update) -> Result<Variables, Failure> {
        let refused =
            |why| Failure::refused(why).advise("Select other keys with --prefix, or other names with --names");
        let entries = layers::merge(&update.entries, &update.ancestors, self.names.target());
        let mut variables = self.names.variables(&entries).map_err(refused)?;
        variables.retain(|name, _| !self.keep || std::env::var_os(name).is_none());
        Ok(variables)
    }

    /// The command with these variables.
    pub fn command(&self, variables: &Variables) -> Command {
        let mut command = Command::new(&self.command[0]);
        command.args(&self.command[1..]).envs(variables);
        command
    }

    /// A command that does nothing, with arguments and environment of the same size. The system limits that size, and
    /// reports an excess only when a process is started.
    pub fn trial(&self, variables: &Variables) -> io::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("--version").args(&self.command).envs(variables);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(command)
    }

    /// The error for a command that cannot be started, with the exit codes of `env` (POSIX, XCU).
    pub fn not_started(&self, error: &io::Error) -> Failure {
        let what = format!("cannot start {:?}: {error}", self.command[0]);
        let failure = Failure { exit_code: 126, ..Failure::failed(what) };
        match error.kind() {
            io::ErrorKind::NotFound => Failure { exit_code: 127, ..failure },
            io::ErrorKind::ArgumentListTooLong => failure.advise(
                "The system limits the size of variables and of the whole environment: select fewer keys with --prefix",
            ),
            _ => failure,
        }
    }
}
