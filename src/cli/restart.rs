//! `confman run --watch`: restarts the command when its variables change.
//!
//! An unreachable cluster never stops the command. It is restarted only with variables that were read and are valid.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use futures_util::future::{Either, select};
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};

use super::job::Job;
use super::run::{Arguments, Variables};
use super::signals::{self, Request, Signals};
use super::{Failure, NOT_FOUND, output};
use crate::client::{Client, Error, Watch};

/// Changes that follow each other within this time cause one restart: an import is several transactions.
const QUIET_PERIOD: Duration = Duration::from_millis(500);
/// If the changes do not stop, the command is restarted after this time.
const QUIET_PERIOD_WAIT_MAX: Duration = Duration::from_secs(5);
/// How long the command may take to stop before it is killed. The same for processes that it leaves behind.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between retries after an error.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Enough time to notice a signal that has already arrived.
const SIGNAL_CHECK: Duration = Duration::from_millis(1);

/// Runs the command until it exits or a signal stops it. Returns its exit code, in the convention of shells.
pub(super) async fn run(client: &Client, arguments: &Arguments) -> Result<i32, Failure> {
    let mut signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
    let start = async {
        // The watch starts before the entries are read, so that no change in between is missed.
        let watch = arguments.changes(client).await?;
        Ok::<_, Failure>((watch, arguments.variables(arguments.entries(client).await?)?))
    };
    let (mut watch, mut variables) = match select(pin!(start), pin!(signals.next_stop())).await {
        Either::Left((started, _)) => started?,
        Either::Right((name, _)) => return Ok(signals::exit_code(name).into()),
    };
    let mut previous = None;
    loop {
        // A signal that arrived while no command was running cannot be forwarded, and is not repeated.
        if let Ok(name) = timeout(SIGNAL_CHECK, signals.next_stop()).await {
            return Ok(signals::exit_code(name).into());
        }
        let mut running = match (Running::start(arguments, &variables), previous.take()) {
            (Err(failure), Some(old)) => {
                output::note(&format!("the command continues with the previous configuration: {}", failure.what));
                variables = old;
                Running::start(arguments, &variables)?
            }
            (running, _) => running?,
        };
        let changed = {
            let exited = pin!(running.wait(&mut signals));
            let changed = pin!(changed_variables(client, arguments, &mut watch, &variables));
            match select(exited, changed).await {
                Either::Left((status, _)) => Err(status),
                Either::Right((changed, _)) => Ok(changed),
            }
        };
        let changed = match changed {
            Ok(changed) => changed,
            Err(status) => {
                running.job.stop_remaining(STOP_TIMEOUT).await;
                return Ok(exit_code(status));
            }
        };
        if !running.is_stopping {
            output::note("configuration changed: restarting the command");
            running.is_restarting = true;
            running.job.send(libc::SIGTERM);
            let in_time = timeout(STOP_TIMEOUT, running.wait(&mut signals)).await.is_ok();
            if !in_time && !running.is_stopping {
                running.job.send(libc::SIGKILL);
            }
        }
        let status = running.wait(&mut signals).await;
        running.job.stop_remaining(STOP_TIMEOUT).await;
        if running.is_stopping {
            return Ok(exit_code(status));
        }
        previous = Some(std::mem::replace(&mut variables, changed));
    }
}

struct Running {
    job: Job,
    /// A signal to confman has stopped it: it is not restarted.
    is_stopping: bool,
    /// It is being restarted.
    is_restarting: bool,
}

impl Running {
    fn start(arguments: &Arguments, variables: &Variables) -> Result<Running, Failure> {
        let job = Job::start(arguments.command(variables)).map_err(|error| arguments.not_started(&error))?;
        Ok(Running { job, is_stopping: false, is_restarting: false })
    }

    /// Waits until the command exits, and forwards signals to it.
    async fn wait(&mut self, signals: &mut Signals) -> ExitStatus {
        loop {
            let request = match select(pin!(self.job.wait()), pin!(signals.next())).await {
                Either::Left((status, _)) => return status,
                Either::Right((request, _)) => request,
            };
            self.is_stopping |= match request {
                // A command that survives the loss of its terminal is a service, and is still restarted on changes.
                Request::Stop("SIGHUP") => self.is_restarting,
                Request::Stop(_) => true,
                Request::Reload => false,
            };
            self.job.send(match request {
                // When a terminal is closed, only the session leader gets SIGHUP. That may be confman.
                Request::Reload | Request::Stop("SIGHUP") => libc::SIGHUP,
                Request::Stop("SIGINT") => libc::SIGINT,
                Request::Stop(_) => libc::SIGTERM,
            });
        }
    }
}

fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}

/// Waits until the variables differ from `current`, and returns them. Reports on stderr why they cannot be read.
async fn changed_variables(
    client: &Client,
    arguments: &Arguments,
    watch: &mut Watch,
    current: &Variables,
) -> Variables {
    loop {
        let mut is_reported = false;
        while let Err(error) = next_change(watch).await {
            // Printed once per outage.
            if !std::mem::replace(&mut is_reported, true) {
                output::note(&format!("the command continues, but changes cannot be received: {error}"));
            }
            // The watch has used its whole timeout, and can resume where it was.
            if matches!(error, Error::Unavailable { .. }) {
                continue;
            }
            sleep(RETRY_PAUSE).await;
            if let Ok(restarted) = arguments.changes(client).await {
                *watch = restarted;
                // Changes between the two watches are in the entries that are read next.
                break;
            }
        }
        let checked = match read_variables(client, arguments).await {
            Ok(variables) if variables == *current => continue,
            Ok(variables) => check_size(arguments, &variables).await.map(|()| variables),
            Err(failure) => Err(failure),
        };
        match checked {
            Ok(variables) => return variables,
            Err(failure) => note_unchanged(&failure),
        }
    }
}

/// Checks that the system accepts these variables, before the running command is stopped.
async fn check_size(arguments: &Arguments, variables: &Variables) -> Result<(), Failure> {
    let Ok(trial) = arguments.trial(variables) else { return Ok(()) };
    match Command::from(trial).kill_on_drop(true).status().await {
        Err(error) if error.kind() == io::ErrorKind::ArgumentListTooLong => Err(arguments.not_started(&error)),
        // Other errors concern only the trial command.
        _ => Ok(()),
    }
}

/// Waits for a change, and then until no more changes follow.
async fn next_change(watch: &mut Watch) -> Result<(), Error> {
    watch.next().await?;
    wait_until_quiet(async || watch.next().await.is_ok()).await;
    Ok(())
}

/// `has_changed` returns after each change, or with `false` after an error.
async fn wait_until_quiet(mut has_changed: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + QUIET_PERIOD_WAIT_MAX;
    while Instant::now() < deadline && timeout(QUIET_PERIOD, has_changed()).await == Ok(true) {}
}

/// Reads the variables. Retries until a node responds; an error means that the entries themselves are unusable.
async fn read_variables(client: &Client, arguments: &Arguments) -> Result<Variables, Failure> {
    let mut is_reported = false;
    loop {
        match arguments.entries(client).await {
            Ok(entries) => return arguments.variables(entries),
            Err(failure) if failure.exit_code == NOT_FOUND => return Err(failure),
            Err(failure) => {
                if !std::mem::replace(&mut is_reported, true) {
                    note_unchanged(&failure);
                }
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

fn note_unchanged(failure: &Failure) {
    output::note(&format!("the command continues with the current configuration: {}", failure.what));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_restart_waits_for_the_end_of_the_changes_but_not_for_ever() {
        for (changes, expected_ms) in [(0, 500), (3, 800), (1000, 5000)] {
            let (began, mut changes) = (Instant::now(), 0..changes);
            let has_changed = async || {
                tokio::time::sleep(Duration::from_millis(changes.next().map_or(60_000, |_| 100))).await;
                true
            };
            wait_until_quiet(has_changed).await;
            assert_eq!(began.elapsed().as_millis(), expected_ms);
        }
    }
}
