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
use tokio::time::timeout;

use super::feed::{self, keep};
use super::job::Job;
use super::run::{Arguments, Variables};
use crate::cli::signals::{self, Request, Signals};
use crate::cli::{Failure, output};
use crate::client::{Client, Feed, LiveError};

/// How long the command may take to stop before it is killed. The same for processes that it leaves behind.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Enough time to notice a signal that has already arrived.
const SIGNAL_CHECK: Duration = Duration::from_millis(1);

/// Runs the command until it exits or a signal stops it. Returns its exit code, in the convention of shells.
pub(super) async fn run(client: &Client, arguments: &Arguments) -> Result<i32, Failure> {
    let mut signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
    let mut feed = arguments.source.feed(client);
    let mut variables = match select(pin!(arguments.start(&mut feed)), pin!(signals.next_stop())).await {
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
            let changed = pin!(changed_variables(arguments, &mut feed, &variables));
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
async fn changed_variables(arguments: &Arguments, feed: &mut Feed, current: &Variables) -> Variables {
    loop {
        match next_variables(arguments, feed).await {
            Ok(variables) if variables == *current => {}
            Ok(variables) => return variables,
            Err(failure) => {
                output::note(&format!("the command continues with the current configuration: {}", failure.what));
            }
        }
    }
}

/// Waits for the next entries. If the command can be started with them, they are cached.
async fn next_variables(arguments: &Arguments, feed: &mut Feed) -> Result<Variables, Failure> {
    let entries = loop {
        match feed::next(feed).await {
            Err(LiveError::Client(error)) => {
                output::note(&format!("the command continues, but changes cannot be received: {error}"));
            }
            next => break next?,
        }
    };
    let variables = arguments.variables(&entries)?;
    check_size(arguments, &variables).await?;
    keep(feed, &entries).await;
    Ok(variables)
}

/// Checks that the system accepts these variables, before the running command is stopped.
pub(super) async fn check_size(arguments: &Arguments, variables: &Variables) -> Result<(), Failure> {
    let Ok(trial) = arguments.trial(variables) else { return Ok(()) };
    match Command::from(trial).kill_on_drop(true).status().await {
        Err(error) if error.kind() == io::ErrorKind::ArgumentListTooLong => Err(arguments.not_started(&error)),
        // Other errors concern only the trial command.
        _ => Ok(()),
    }
}
