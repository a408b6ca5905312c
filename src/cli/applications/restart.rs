//! `confman run --watch`: restarts the command when its variables change.
//!
//! An unreachable cluster never stops the command. It is restarted only with variables that were read and are valid.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use futures_util::future::{Either, select};
use futures_util::stream::{self, LocalBoxStream, StreamExt};
use tokio::time::{sleep, timeout};

use super::feed::{self, keep};
use super::init::Forwarded;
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
    let mut forwarded = Forwarded::catch().map_err(signals::unhandled)?;
    let mut feed = arguments.source.feed(client);
    let mut variables =
        match select(pin!(arguments.start(&mut feed)), pin!(next_stop(&mut signals, &mut forwarded))).await {
            Either::Left((started, _)) => started?,
            Either::Right((code, _)) => return Ok(code),
        };
    // As a stream, a read that a restart interrupts is not lost.
    let read = |mut feed| async move { Some((valid_variables(arguments, &mut feed).await, feed)) };
    let mut updates = stream::unfold(feed, read).boxed_local();
    let mut previous = None;
    loop {
        // A signal that arrived while no command was running cannot be forwarded, and is not repeated.
        if let Ok(code) = timeout(SIGNAL_CHECK, next_stop(&mut signals, &mut forwarded)).await {
            return Ok(code);
        }
        let mut running = match (Running::start(arguments, &variables, &forwarded), previous.take()) {
            (Err(failure), Some(old)) => {
                output::note(&format!("the command continues with the previous configuration: {}", failure.what));
                variables = old;
                Running::start(arguments, &variables, &forwarded)?
            }
            (running, _) => running?,
        };
        let changed = {
            let exited = pin!(running.wait(&mut signals, &mut forwarded));
            let changed =
                pin!(changed_variables(&mut updates, &variables, random_delay(arguments.splay.unwrap_or_default())));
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
            let in_time = timeout(STOP_TIMEOUT, running.wait(&mut signals, &mut forwarded)).await.is_ok();
            if !in_time && !running.is_stopping {
                running.job.send(libc::SIGKILL);
            }
        }
        let status = running.wait(&mut signals, &mut forwarded).await;
        running.job.stop_remaining(STOP_TIMEOUT).await;
        if running.is_stopping {
            return Ok(exit_code(status));
        }
        previous = Some(std::mem::replace(&mut variables, changed));
    }
}

/// Waits for a signal that ends confman while no command is running, and returns the exit code. Drops other signals.
async fn next_stop(signals: &mut Signals, forwarded: &mut Forwarded) -> i32 {
    loop {
        match select(pin!(signals.next_stop()), pin!(forwarded.next())).await {
            Either::Left((name, _)) => return signals::exit_code(name).into(),
            Either::Right((libc::SIGQUIT, _)) => return 128 + libc::SIGQUIT,
            Either::Right(_) => {}
        }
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
    fn start(arguments: &Arguments, variables: &Variables, forwarded: &Forwarded) -> Result<Running, Failure> {
        let mut command = arguments.command(variables);
        forwarded.prepare(&mut command);
        let job = Job::start(command).map_err(|error| arguments.not_started(&error))?;
        Ok(Running { job, is_stopping: false, is_restarting: false })
    }

    /// Waits until the command exits, and forwards signals to it.
    async fn wait(&mut self, signals: &mut Signals, forwarded: &mut Forwarded) -> ExitStatus {
        loop {
            let signal = match select(pin!(self.job.wait()), select(pin!(signals.next()), pin!(forwarded.next()))).await
            {
                Either::Left((status, _)) => return status,
                Either::Right((Either::Left((request, _)), _)) => Either::Left(request),
                Either::Right((Either::Right((number, _)), _)) => Either::Right(number),
            };
            let request = match signal {
                Either::Left(request) => request,
                Either::Right(number) => {
                    // SIGQUIT stops nginx, but Java only prints its threads.
                    self.is_stopping |= number == libc::SIGQUIT && self.is_restarting;
                    self.job.send_to_command(number);
                    continue;
                }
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

fn random_delay(splay: Duration) -> Duration {
    splay.mul_f64(f64::from(getrandom::u32().unwrap_or_default()) / 2f64.powi(32))
}

/// Waits until the variables differ from `current`, and then for `delay`. Returns the newest ones, if they still differ.
async fn changed_variables(
    updates: &mut LocalBoxStream<'_, Variables>,
    current: &Variables,
    delay: Duration,
) -> Variables {
    loop {
        let mut newest = updates.next().await.expect("the updates never end");
        if newest != *current && !delay.is_zero() {
            output::note(&format!("configuration changed: waiting {:.1} s (--splay)", delay.as_secs_f64()));
            newest = updates.take_until(sleep(delay)).fold(newest, async |_, next| next).await;
        }
        if newest != *current {
            return newest;
        }
    }
}

/// Waits for the next valid variables. Reports on stderr why they cannot be read.
async fn valid_variables(arguments: &Arguments, feed: &mut Feed) -> Variables {
    loop {
        match next_variables(arguments, feed).await {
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
    check_size(arguments, &variables)?;
    keep(feed, &entries).await;
    Ok(variables)
}

/// Checks that the system accepts these variables, before the running command is stopped.
pub(super) fn check_size(arguments: &Arguments, variables: &Variables) -> Result<(), Failure> {
    let Ok(mut trial) = arguments.trial(variables) else { return Ok(()) };
    // Without an `await`, during which the process could be reaped as an orphan.
    match trial.spawn().and_then(|mut child| child.kill().and_then(|()| child.wait())) {
        Err(error) if error.kind() == io::ErrorKind::ArgumentListTooLong => Err(arguments.not_started(&error)),
        // Other errors concern only the trial command.
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_spread_over_the_splay() {
        let seconds = (0..1000).map(|_| random_delay(Duration::from_secs(4)).as_secs());
        assert_eq!(std::collections::BTreeSet::from_iter(seconds), [0, 1, 2, 3].into());
    }

    #[tokio::test(start_paused = true)]
    async fn a_delayed_restart_has_the_newest_variables_and_skips_a_reverted_change() {
        let variables = |value: &str| Variables::from([("A".to_owned(), value.to_owned())]);
        let updates =
            stream::iter([(0, "typo"), (1, "old"), (20, "new"), (5, "newest")]).then(|(pause, value)| async move {
                sleep(Duration::from_secs(pause)).await;
                variables(value)
            });
        let (mut updates, start) = (updates.chain(stream::pending()).boxed_local(), tokio::time::Instant::now());
        let changed = changed_variables(&mut updates, &variables("old"), Duration::from_secs(10)).await;
        assert_eq!((changed, start.elapsed().as_secs()), (variables("newest"), 31));
    }
}
