//! `confman render`: keeps a file up to date with the entries of a namespace.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::{Duration, UNIX_EPOCH};

use clap::builder::PossibleValuesParser;
use futures_util::future::{Either, select};
use tokio::time::{sleep, timeout};

use super::access::Access;
use super::feed::{self, FeedOptions, Task, Updates, keep};
use super::health::{Health, HealthOptions};
use super::init::{reap_orphans, stop_skew_max};
use super::run::Variables;
use super::shell;
use super::staging::{self, Staged};
use super::template::Template;
use crate::base::WallTime;
use crate::cli::bulk::formats::LayoutOptions;
use crate::cli::connection::ReadOptions;
use crate::cli::signals::{self, Signals};
use crate::cli::{Failure, detached, output};
use crate::client::{Feed, Mark, Reporter, Start, Update};
use crate::formats::layout::Layout;
use crate::real::Readers;
use crate::wire::Entry;

/// A command that hangs must not stop the updates.
const EXEC_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the command may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a failed write or command is repeated.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    #[command(flatten)]
    source: FeedOptions,
    /// The format of the file.
    #[arg(long, value_name = "FORMAT", required_unless_present = "template", conflicts_with = "template")]
    #[arg(value_parser = PossibleValuesParser::new(Layout::format_names()))]
    format: Option<String>,
    #[command(flatten)]
    layout: LayoutOptions,
    /// A MiniJinja template for the file, with the names `entries`, `values` and `namespace`. - is standard input.
    #[arg(long, value_name = "FILE")]
    template: Option<PathBuf>,
    /// The file to write, or - for standard output.
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    access: Access,
    /// Keep running, and update the file when the entries change.
    #[arg(long)]
    watch: bool,
    /// Test the new file with this shell command, which gets its path as "$1". If it fails, the old file stays.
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
Replaces the file atomically, and only if its content differs. The file is never empty or incomplete. It keeps its owner
and group. If an entry is a secret, other users cannot read the file, unless --mode allows it. Entries of a stale node or
of the cache do not replace a file that may be newer. With --watch, confman reports as the instance $CONFMAN_INSTANCE, or
the host name. If a command fails on the values of a rollout, the published file is put back.

Examples:
  confman render --namespace payments --format properties --out application.properties
  confman render --namespace proxy --template nginx.conf.j2 --out nginx.conf --watch --exec 'nginx -s reload'
  confman render --namespace proxy --template nginx.conf.j2 --out nginx.conf --check 'nginx -t -c \"$1\"'
  confman render --namespace shop --format json --out shop.json --watch --health-url http://localhost:8080/health

Exit codes: 0 success, or --watch was stopped, 1 namespace not found, or the write or a command failed, 2 usage,
3 refused, or the entries yield no file, 4 unavailable.";

pub(in crate::cli) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { source, template, out, watch, options, .. } = arguments;
    if *watch {
        detached::start_stderr(detached::note_dropped)?;
    }
    if arguments.layout != LayoutOptions::default() {
        arguments.layout.of(arguments.format.as_deref().unwrap_or_default())?;
    }
    if !is_stdout(out) {
        staging::check_regular(out)?;
    } else if *watch || arguments.check.is_some() || arguments.exec.is_some() || arguments.access.is_given() {
        return Err(Failure::invalid("--watch, --check, --exec, --mode and --owner require a file for --out"));
    }
    if arguments.check.as_ref().is_some_and(|script| !script.contains('$')) {
        output::note("the command of --check does not use \"$1\", the path of the new file");
    }
    let files = Vec::from_iter(
        [(!is_stdout(out)).then_some(out), template.as_ref(), source.cache.as_ref()]
            .into_iter()
            .flatten()
            .map(|it| fs::canonicalize(it).or_else(|_| std::path::absolute(it)).unwrap_or_else(|_| it.clone())),
    );
    if files.iter().enumerate().any(|(index, file)| files[..index].contains(file)) {
        return Err(Failure::invalid("--out, --template and --cache must be different files"));
    }
    let template = template.as_deref().map(Template::read).transpose()?;
    let health = Health::new(&arguments.health)?;
    options.run_indefinitely(async |client| {
        let signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
        let feed = source.feed(&client, *watch)?;
        let reporter = feed.reporter().clone();
        if arguments.health.has_check() {
            reporter.set_reload_time(arguments.health.health_grace);
        } else if arguments.check.is_none() && arguments.exec.is_none() {
            reporter.set_unchecked();
        }
        let mut renderer = Renderer {
            arguments,
            template,
            signals,
            reporter,
            unwritten: None,
            refused: None,
            needs_exec: staging::has_mark(out),
            health,
            checks: None,
            published_mode: None,
        };
        let ended = renderer.run(feed).await;
        renderer.end(matches!(ended, Ok(()) | Err(Stop::Signal(_)))).await;
        match ended {
            Ok(()) => Ok(()),
            Err(Stop::Signal(_)) if *watch => Ok(()),
            Err(Stop::Signal(name)) => Err(signals::interrupted(name)),
            Err(Stop::Failed(failure) | Stop::Rejected(failure)) => Err(failure),
        }
    })
}

fn is_stdout(out: &Path) -> bool {
    matches!(out.to_str(), Some("-" | "/dev/stdout" | "/dev/fd/1"))
}

/// Why a step was not completed.
enum Stop {
    Signal(&'static str),
    /// The command of `--check` has failed.
    Rejected(Failure),
    Failed(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop::Failed(failure)
    }
}

struct Renderer<'a> {
    arguments: &'a Arguments,
    template: Option<Template>,
    signals: Signals,
    reporter: Reporter,
    /// The content that the file still has to get.
    unwritten: Option<(String, Readers, Mark)>,
    /// The last published content that the command of `--check` has refused.
    refused: Option<String>,
    /// Whether the file has changed since the command last succeeded.
    needs_exec: bool,
    health: Health,
    /// The health checks run from when the command has succeeded.
    checks: Option<Task>,
    /// The permissions of the file before an overlay, whose secrets may restrict them.
    published_mode: Option<u32>,
}

impl Renderer<'_> {
    async fn run(&mut self, mut feed: Feed) -> Result<(), Stop> {
        let Start { update, .. } = self.unless_stopped(feed::start(&mut feed)).await??;
        let out = &self.arguments.out;
        match self.content(&update) {
            Err(failure) if update.mark.is_overlay() => tell_unusable(&failure),
            Err(failure) => return Err(failure.into()),
            Ok((text, ..)) if is_stdout(out) => output::print(&text)?,
            Ok(content) if other_content_since(out, &content.0).is_none_or(|modified| feed.covers(modified)) => {
                self.unwritten = Some(content);
            }
            Ok(_) => output::note(&format!("the file is unchanged: {} may be newer than these entries", out.display())),
        }
        if !self.arguments.watch {
            self.write_and_cache(&update).await?;
            return self.exec().await;
        }
        let mut updates = Updates::of(feed, |error| tell_unusable(&error.into()));
        match self.write_and_cache(&update).await {
            rejected @ Err(Stop::Rejected(_)) => report(rejected, &update.mark)?,
            written => written?,
        }
        let mut last = update;
        loop {
            report(self.exec().await, &last.mark)?;
            reap_orphans(None);
            if let Ok(update) = self.unless_stopped(timeout(RETRY_PAUSE, updates.next())).await? {
                (self.unwritten, last) = (self.content(&update).inspect_err(tell_unusable).ok(), update);
                report(self.write_and_cache(&last).await, &last.mark)?;
            } else if self.unwritten.is_some() {
                report(self.write_and_cache(&last).await, &last.mark)?;
            }
        }
    }

    /// Nobody would take an overlay out of the file after an abort.
    async fn end(&mut self, is_clean: bool) {
        self.checks = None;
        self.reporter.ends(is_clean).await;
        if let Some(published) = self.reporter.usable().filter(|_| self.reporter.holds_overlay()) {
            self.unwritten = self.content(&published).ok();
            let restored = if let Err(stop) = self.write().await { Err(stop) } else { self.exec().await };
            if let Err(Stop::Failed(failure) | Stop::Rejected(failure)) = restored {
                output::note(&format!("cannot return to the published values: {}", failure.what));
            }
        }
    }

    /// The file comes first, so that it does not look newer than the cache. Rejected entries are not cached.
    async fn write_and_cache(&mut self, update: &Update) -> Result<(), Stop> {
        let written = self.write().await;
        if let Err(Stop::Rejected(failure)) = &written {
            self.reporter.rejects(&update.mark, None, &failure.what);
            self.unwritten.take_if(|_| update.mark.is_overlay());
        }
        if !update.mark.is_overlay() {
            self.refused = self.unwritten.clone().filter(|_| matches!(written, Err(Stop::Rejected(_)))).map(|it| it.0);
        }
        let is_usable = |it: &&Update| self.render(it).is_ok_and(|(text, _)| Some(text) != self.refused);
        if let Some(published) =
            update.published().filter(is_usable).filter(|_| !matches!(written, Err(Stop::Signal(_))))
        {
            keep(&self.reporter, published).await;
        }
        written
    }

    /// The file of an update. If it yields none, it is rejected.
    fn content(&self, update: &Update) -> Result<(String, Readers, Mark), Failure> {
        let reject = |_: &Failure| self.reporter.rejects(&update.mark, None, "the entries yield no file");
        let (text, readers) = self.render(update).inspect_err(reject)?;
        let mark = update.mark_by_effect(|other| self.render(other).is_ok_and(|(other, _)| other == text));
        Ok((text, readers, mark))
    }

    fn render(&self, update: &Update) -> Result<(String, Readers), Failure> {
        let entries = &update.entries[..];
        let namespace = &self.arguments.source.namespace;
        let text = match &self.template {
            _ if entries.is_empty() => Err("no entry is selected".to_owned()),
            Some(template) => template.render(namespace, entries),
            None => {
                let format = self.arguments.format.as_deref().expect("the command line has a format or a template");
                let layout = self.arguments.layout.of(format)?;
                layout.write_whole(&layout.merged(entries, &update.ancestors))
            }
        };
        let refused = |why: &str| Failure::refused(format!("cannot render {namespace}: {why}"));
        let text = text.map_err(|why| refused(&why))?;
        if text.trim().is_empty() {
            return Err(refused("the result is empty"));
        }
        Ok((text, if entries.iter().any(|entry| entry.secret) { Readers::Owner } else { Readers::AsBefore }))
    }

    /// A file with the same content is replaced only to change its owner or its permissions.
    async fn write(&mut self) -> Result<(), Stop> {
        let Arguments { out, access, check, exec, .. } = self.arguments;
        let Some((text, readers, mark)) = &self.unwritten.clone() else { return Ok(()) };
        let access = &access.or_mode(self.published_mode.filter(|_| *readers == Readers::AsBefore));
        let published_mode = self.published_mode.or(fs::metadata(out).ok().map(|old| old.mode() & 0o7777));
        let is_changed = !fs::read(out).is_ok_and(|old| old == text.as_bytes());
        if is_changed || !fs::metadata(out).is_ok_and(|old| access.matches(&old, *readers)) {
            let unwritable = |error| staging::unwritable(out, &error);
            let staged = Staged::write(out, text, access, *readers, check.is_some()).map_err(unwritable)?;
            if let Some(script) = check.as_ref().filter(|_| is_changed) {
                let rejected = |why| {
                    Stop::Rejected(Failure::failed(format!(
                        "the file is unchanged: the command of --check failed: {why}"
                    )))
                };
                self.shell(script, Some(&staged.path), rejected).await?;
            }
            staged.commit(out, is_changed && exec.is_some()).map_err(unwritable)?;
        }
        if is_changed {
            output::note(&format!("wrote {}", out.display()));
            self.checks = None;
            self.reporter.starts(mark);
        } else {
            self.reporter.continues(mark);
        }
        self.needs_exec |= is_changed;
        self.published_mode = published_mode.filter(|_| mark.is_overlay());
        self.unwritten = None;
        Ok(())
    }

    async fn exec(&mut self) -> Result<(), Stop> {
        let Arguments { exec, out, health, .. } = self.arguments;
        if let Some(script) = exec.as_ref().filter(|_| self.needs_exec) {
            let done = self
                .shell(script, None, |why| Failure::failed(format!("the command of --exec failed: {why}")).into())
                .await;
            if let Err(Stop::Failed(failure)) = &done {
                self.reporter.judges(Err(&failure.what));
            }
            done?;
            self.needs_exec = false;
            staging::remove_mark(out);
        }
        if !health.has_check() {
            self.reporter.judges(Ok(()));
        } else if self.checks.is_none() {
            self.checks = Some(self.health.watch(&self.reporter, &Variables::new()));
        }
        Ok(())
    }

    /// Runs a shell command with `file` as `$1`.
    async fn shell(&mut self, script: &str, file: Option<&Path>, failed: fn(String) -> Stop) -> Result<(), Stop> {
        let mut child =
            shell::command(script).args(file).spawn().map_err(|error| failed(shell::not_started(&error)))?;
        let stop = match self.unless_stopped(timeout(EXEC_TIMEOUT, child.wait())).await {
            Ok(Ok(status)) => {
                let status = status.map_err(|error| failed(error.to_string()))?;
                if status.success() {
                    return Ok(());
                }
                self.unless_stopped(sleep(stop_skew_max(status, self.arguments.watch))).await?;
                return Err(failed(status.to_string()));
            }
            Ok(Err(_)) => failed(format!("it did not end within {} s", EXEC_TIMEOUT.as_secs())),
            Err(stop) => stop,
        };
        for signal in [libc::SIGTERM, libc::SIGKILL] {
            // The child has an ID until it has been waited for. Until then, the system cannot reuse it.
            let Some(group) = child.id() else { break };
            // SAFETY: kill(2) accesses no memory of this process.
            unsafe { libc::kill(-(group as libc::pid_t), signal) };
            let _ = timeout(STOP_TIMEOUT, child.wait()).await;
        }
        Err(stop)
    }

    async fn unless_stopped<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Stop> {
        match select(pin!(self.signals.next_stop()), pin!(work)).await {
            Either::Left((name, _)) => {
                // The application is probably being stopped, too.
                self.checks = None;
                Err(Stop::Signal(name))
            }
            Either::Right((done, _)) => Ok(done),
        }
    }
}

/// When the file was modified. `None` if writing `text` loses nothing: the file is missing, empty or the same.
fn other_content_since(path: &Path, text: &str) -> Option<WallTime> {
    if fs::read(path).is_ok_and(|old| old.is_empty() || old == text.as_bytes()) {
        return None;
    }
    let modified = fs::metadata(path).ok()?.modified().ok()?;
    Some(WallTime(modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64))
}

fn tell_unusable(failure: &Failure) {
    output::note(&format!("the file is unchanged: {}", failure.what));
}

/// Reports the failure of a step under `--watch`. Only a signal is an error.
fn report(outcome: Result<(), Stop>, mark: &Mark) -> Result<(), Stop> {
    let Err(Stop::Failed(failure) | Stop::Rejected(failure)) = outcome else { return outcome };
    let advice = failure.advice.map(|advice| format!(". {advice}")).unwrap_or_default();
    let retry = format!("Retrying in {} s", RETRY_PAUSE.as_secs());
    output::note(&format!(
        "{}{advice}. {}",
        failure.what,
        if mark.is_overlay() { "The values are of a rollout" } else { &retry }
    ));
    Ok(())
}
