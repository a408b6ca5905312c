//! The steps for each update: make the content, check it, write it, cache the entries, and run `--exec`.

use std::time::Duration;

use confman_client::{Feed, Mark, Reporter, Start, Update};
use tokio::time::timeout;

use super::Arguments;
use super::commands::{Commands, Stop};
use super::content::{Content, Recipe};
use super::file::OutFile;
use crate::applications::feed::{self, Updates, keep};
use crate::applications::health::HealthChecks;
use crate::applications::init::reap_orphans;
use crate::applications::run::Variables;
use crate::{Failure, output};

/// The pause before a failed write or command is repeated.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Renderer<'a> {
    arguments: &'a Arguments,
    recipe: Recipe,
    file: OutFile<'a>,
    commands: Commands,
    health: HealthChecks,
    reporter: Reporter,
    /// The content that the file still has to get.
    unwritten: Option<Rendered>,
    /// The last published content that the command of `--check` has refused.
    refused: Option<String>,
    /// Whether the file has changed since the command last succeeded.
    needs_exec: bool,
}

/// The content for an update, and the name of that update in reports.
#[derive(Clone)]
struct Rendered {
    content: Content,
    mark: Mark,
}

impl<'a> Renderer<'a> {
    pub fn new(
        arguments: &'a Arguments,
        recipe: Recipe,
        commands: Commands,
        health: HealthChecks,
        reporter: Reporter,
    ) -> Renderer<'a> {
        if arguments.health.has_check() {
            reporter.set_reload_time(arguments.health.health_grace);
        } else if arguments.check.is_none() && arguments.exec.is_none() {
            reporter.set_unchecked();
        }
        let file = OutFile::new(&arguments.out, &arguments.access);
        let needs_exec = file.is_exec_pending();
        Renderer { arguments, recipe, file, commands, health, reporter, unwritten: None, refused: None, needs_exec }
    }

    pub async fn run(&mut self, mut feed: Feed) -> Result<(), Stop> {
        let Start { update, .. } = self.commands.unless_stopped(feed::start(&mut feed)).await??;
        let out = &self.arguments.out;
        match self.content(&update) {
            Err(failure) if update.mark.is_overlay() => tell_unusable(&failure),
            Err(failure) => return Err(failure.into()),
            Ok(rendered) if self.arguments.is_stdout() => output::print(&rendered.content.text)?,
            Ok(rendered) if self.file.differs_since(&rendered.content).is_none_or(|modified| feed.covers(modified)) => {
                self.unwritten = Some(rendered);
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
            if let Ok(update) = self.commands.unless_stopped(timeout(RETRY_PAUSE, updates.next())).await? {
                self.unwritten = self.content(&update).inspect_err(tell_unusable).ok();
                last = update;
                report(self.write_and_cache(&last).await, &last.mark)?;
            } else if self.unwritten.is_some() {
                report(self.write_and_cache(&last).await, &last.mark)?;
            }
        }
    }

    /// Nobody would take an overlay out of the file after an abort.
    pub async fn end(&mut self, is_clean: bool) {
        self.commands.health_checks = None;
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
            self.refused = match (&written, &self.unwritten) {
                (Err(Stop::Rejected(_)), Some(rendered)) => Some(rendered.content.text.clone()),
                _ => None,
            };
        }
        if !matches!(written, Err(Stop::Signal(_)))
            && let Some(published) = update.published()
            && self.recipe.render(published).is_ok_and(|content| Some(content.text) != self.refused)
        {
            keep(&self.reporter, published).await;
        }
        written
    }

    /// The file of an update. If it yields none, it is rejected.
    fn content(&self, update: &Update) -> Result<Rendered, Failure> {
        let key = self.arguments.entry.as_deref();
        let reject = |_: &Failure| self.reporter.rejects(&update.mark, key, self.recipe.rejection());
        let content = self.recipe.render(update).inspect_err(reject)?;
        let mark =
            update.mark_by_effect(|other| self.recipe.render(other).is_ok_and(|other| other.text == content.text));
        Ok(Rendered { content, mark })
    }

    async fn write(&mut self) -> Result<(), Stop> {
        let Arguments { out, check, exec, .. } = self.arguments;
        let Some(Rendered { content, mark }) = self.unwritten.clone() else { return Ok(()) };
        if self.file.has(&content)? {
            self.file.update_rights(&content, &mark)?;
            self.reporter.continues(&mark);
        } else {
            if let Some(script) = check {
                let preview = self.file.preview(&content)?;
                self.commands.check(script, &preview.path).await?;
            }
            self.file.replace(&content, &mark, exec.is_some())?;
            output::note(&format!("wrote {}", out.display()));
            self.commands.health_checks = None;
            self.reporter.starts(&mark);
            self.needs_exec = true;
        }
        self.unwritten = None;
        Ok(())
    }

    async fn exec(&mut self) -> Result<(), Stop> {
        let Arguments { exec, health, .. } = self.arguments;
        if self.needs_exec
            && let Some(script) = exec
        {
            let done = self.commands.exec(script).await;
            if let Err(Stop::Failed(failure)) = &done {
                self.reporter.judges(Err(&failure.what));
            }
            done?;
            self.needs_exec = false;
            self.file.clear_exec_pending();
        }
        if !health.has_check() {
            self.reporter.judges(Ok(()));
        } else if self.commands.health_checks.is_none() {
            self.commands.health_checks = Some(self.health.watch(&self.reporter, &Variables::new()));
        }
        Ok(())
    }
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
