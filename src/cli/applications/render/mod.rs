//! `confman render`: keeps a file up to date with the entries of a namespace.
//!
//! | file | contents |
//! |---|---|
//! | `renderer.rs` | the steps for each update, and what is reported about them |
//! | `content.rs` | what entries become in a file |
//! | `file.rs` | the file of `--out` |
//! | `access.rs` | its owner and permissions |
//! | `preview.rs` | its copy for `--check` |
//! | `commands.rs` | runs `--check` and `--exec` |

mod access;
mod commands;
mod content;
mod file;
mod preview;
mod renderer;

use std::fs;
use std::path::PathBuf;

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser};
use confman_plans::formats::layout::Layout;

use self::access::Access;
use self::commands::{Commands, Stop};
use self::content::Recipe;
use self::renderer::Renderer;
use super::feed::FeedOptions;
use super::health::{HealthChecks, HealthOptions};
use super::shell;
use crate::bulk::formats::LayoutOptions;
use crate::connection::ReadOptions;
use crate::input::InputOptions;
use crate::{Failure, detached, output, signals};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    source: FeedOptions,
    /// The format of the file.
    #[arg(long, value_name = "FORMAT", required_unless_present_any = ["template", "entry"], conflicts_with_all = ["template", "encoding"])]
    #[arg(value_parser = PossibleValuesParser::new(Layout::format_names()))]
    format: Option<String>,
    #[command(flatten)]
    layout: LayoutOptions,
    /// A MiniJinja template for the file, with the names `entries`, `values` and `namespace`. - is standard input.
    #[arg(long, value_name = "FILE")]
    template: Option<PathBuf>,
    #[command(flatten)]
    input: InputOptions,
    /// Write the value of this one entry, byte for byte. `confman import --whole` stores a file as an entry.
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["format", "template", "encoding", "prefix", "nested", "separator", "indexed"])]
    entry: Option<String>,
    /// The file to write, or - for standard output.
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    access: Access,
    /// Keep running, and update the file when the entries change.
    #[arg(long)]
    watch: bool,
    /// Test the new file with this shell command, which must use "$1", the path of a copy. If it fails, the old file stays.
    #[arg(long, value_name = "COMMAND")]
    check: Option<String>,
    /// Run this shell command each time the file has changed. If it fails, the next render repeats it.
    #[arg(long, value_name = "COMMAND")]
    exec: Option<String>,
    #[command(flatten)]
    health: HealthOptions,
    #[command(flatten)]
    options: ReadOptions,
}

const EXAMPLES: &str = "\
Replaces the file atomically, and only if its content differs. The file is never incomplete. It keeps its owner, group
and ACL. If an entry is a secret, other users cannot read the file, unless --mode allows it. Entries of a stale node or
of the cache do not replace a file that may be newer. With --watch, confman reports as the instance $CONFMAN_INSTANCE, or
the host name. If a command fails on the values of a rollout, the published file is put back.

Examples:
  confman render --namespace payments --format properties --out application.properties
  confman render --namespace monitoring --entry prometheus.yml --out prometheus.yml
  confman render --namespace proxy --template nginx.conf.j2 --out nginx.conf --watch --exec 'nginx -s reload'
  confman render --namespace proxy --template nginx.conf.j2 --out nginx.conf --check 'nginx -t -c \"$1\"'
  confman render --namespace shop --format json --out shop.json --watch --health-url http://localhost:8080/health

Exit codes: 0 success, or --watch was stopped, 1 namespace not found, or the write or a command failed, 2 usage,
3 refused, or the entries yield no file, 4 unavailable.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.watch {
        detached::start_stderr(detached::note_dropped)?;
    }
    arguments.validate()?;
    let recipe = Recipe::new(arguments)?;
    let health = HealthChecks::new(&arguments.health)?;
    arguments.options.run_indefinitely(async |client| {
        let commands = Commands::new(arguments.watch)?;
        let feed = arguments.source.feed_of(&client, arguments.entry.as_deref(), arguments.watch)?;
        let mut renderer = Renderer::new(arguments, recipe, commands, health, feed.reporter().clone());
        let ended = renderer.run(feed).await;
        renderer.end(matches!(ended, Ok(()) | Err(Stop::Signal(_)))).await;
        match ended {
            Ok(()) => Ok(()),
            Err(Stop::Signal(_)) if arguments.watch => Ok(()),
            Err(Stop::Signal(name)) => Err(signals::interrupted(name)),
            Err(Stop::Failed(failure) | Stop::Rejected(failure)) => Err(failure),
        }
    })
}

impl Arguments {
    fn is_stdout(&self) -> bool {
        matches!(self.out.to_str(), Some("-" | "/dev/stdout" | "/dev/fd/1"))
    }

    fn validate(&self) -> Result<(), Failure> {
        if self.layout != LayoutOptions::default() {
            self.layout.of(self.format.as_deref().unwrap_or_default())?;
        }
        if !self.is_stdout() {
            file::check_regular(&self.out)?;
        } else if self.watch || self.check.is_some() || self.exec.is_some() || self.access.is_given() {
            return Err(Failure::invalid("--watch, --check, --exec, --mode and --owner require a file for --out"));
        }
        if self.check.as_ref().is_some_and(|script| !script.contains('$')) {
            output::note("the command of --check does not use \"$1\", the path of the new file");
        }
        if self.check.as_deref().is_some_and(|script| !shell::expands_first_argument(script)) {
            let failure = Failure::invalid("the command of --check does not use \"$1\", so it would test the old file");
            return Err(failure.advise("Pass it the new file, in single quotes: --check 'nginx -t -c \"$1\"'"));
        }
        let out = (!self.is_stdout()).then_some(&self.out);
        let mut files = Vec::new();
        for path in [out, self.template.as_ref(), self.source.cache.as_ref()].into_iter().flatten() {
            let file = fs::canonicalize(path).or_else(|_| std::path::absolute(path)).unwrap_or_else(|_| path.clone());
            if files.contains(&file) {
                return Err(Failure::invalid("--out, --template and --cache must be different files"));
            }
            files.push(file);
        }
        Ok(())
    }
}
