//! `confman run --watch`: restarts the command when its variables change.
//!
//! An unreachable cluster never stops the command. It is restarted only with variables that were read and are valid.
//! A command that dies on the overlay of a rollout is started with the published values, without asking the cluster.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use confman_client::{Client, Feed, LiveError, Reporter};
use confman_core::wire::Death;
use futures_util::future::{Either, join, select};
use futures_util::stream::{self, LocalBoxStream, StreamExt};
use rustix::process::Signal;
use tokio::time::{sleep, timeout};

use super::feed::Updates;
use super::health::HealthChecks;
use super::init::{Forwarded, stop_skew_max};
use super::job::Job;
use super::run::{Arguments, Configuration, Variables};
use crate::signals::{self, Request, Signals};
use crate::{Failure, output};

/// How long the command may take to stop before it is killed. The same for processes that it leaves behind.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Enough time to notice a signal that has already arrived.
const SIGNAL_CHECK: Duration = Duration::from_millis(1);

/// Runs the command until it exits or a signal stops it. Returns its exit code, in the convention of shells.
pub(super) async fn run(client: &Client, arguments: &Arguments) -> Result<i32, Failure> {
    let feed = arguments.source.feed(client, true)?;
    let reporter = feed.reporter().clone();
    let ended = supervise(arguments, feed, &reporter).await;
    reporter.ends(matches!(ended, Ok(End::Clean(_)))).await;
    ended.map(|(End::Clean(code) | End::Crash(code))| code)
}

/// Each with the exit code.
enum End {
    /// The command has succeeded, or was told to stop.
    Clean(i32),
    Crash(i32),
}

async fn supervise(arguments: &Arguments, mut feed: Feed, reporter: &Reporter) -> Result<End, Failure> {
    let health = HealthChecks::new(&arguments.health)?;
    let mut signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
    let mut forwarded = Forwarded::catch().map_err(signals::unhandled)?;
    let mut current =
        match select(pin!(arguments.start(&mut feed)), pin!(next_stop(&mut signals, &mut forwarded))).await {
            Either::Left((started, _)) => started?,
            Either::Right((code, _)) => return Ok(End::Clean(code)),
        };
    // As a stream, an update that a restart interrupts is not lost.
    let read =
        |mut updates| async move { Some((valid_configuration(arguments, &mut updates, reporter).await, updates)) };
    let mut updates = stream::unfold(Updates::of(feed, tell), read).boxed_local();
    let mut previous = None;
    loop {
        // A signal that arrived while no command was running cannot be forwarded, and is not repeated.
        if let Ok(code) = timeout(SIGNAL_CHECK, next_stop(&mut signals, &mut forwarded)).await {
            return Ok(End::Clean(code));
        }
        reporter.starts(&current.mark);
        let mut running = match (Running::start(arguments, &current.variables, &forwarded), previous.take()) {
            (Ok(running), _) => running,
            (Err(failure), old) => {
                reporter.judges(Err("the command cannot be started"));
                let published = current.mark.is_on_trial().then(|| arguments.published(reporter)).flatten();
                let Some(old) = published.or(old) else { return Err(failure) };
                output::note(&format!("the command continues with the previous configuration: {}", failure.what));
                current = old;
                continue;
            }
        };
        let changed = {
            let _checks = health.watch(reporter, &current.variables);
            let ended = pin!(running.wait_unless_stopping(&mut signals, &mut forwarded));
            let delay = random_delay(arguments.splay);
            match select(ended, pin!(changed_configuration(&mut updates, &mut current, reporter, delay))).await {
                Either::Left(_) => None,
                Either::Right((changed, _)) => Some(changed),
            }
        };
        if changed.is_some() {
            running.stop_for_restart(&mut signals, &mut forwarded).await;
        }
        if running.is_stopping {
            // The goodbye does not wait for the command, which may drain its connections until both are killed.
            drop(updates);
            let (status, ()) = join(running.wait(&mut signals, &mut forwarded), reporter.ends(true)).await;
            running.job.stop_remaining(STOP_TIMEOUT).await;
            return Ok(End::Clean(exit_code(status)));
        }
        let status = running.wait(&mut signals, &mut forwarded).await;
        if let Some(changed) = changed {
            running.job.stop_remaining(STOP_TIMEOUT).await;
            if running.is_stopping {
                return Ok(End::Clean(exit_code(status)));
            }
            previous = Some(std::mem::replace(&mut current, changed));
            continue;
        }
        let is_on_trial = current.mark.is_on_trial();
        if !status.success() {
            reporter.doubts();
        }
        let is_clean = status.success()
            || timeout(stop_skew_max(status, is_on_trial), next_stop(&mut signals, &mut forwarded)).await.is_ok();
        if !is_clean {
            reporter.judges(Err(&format!("the command died: {status}")));
        }
        running.job.stop_remaining(STOP_TIMEOUT).await;
        match (!is_clean && is_on_trial).then(|| arguments.published(reporter)).flatten() {
            Some(published) => current = published,
            None if is_clean => return Ok(End::Clean(exit_code(status))),
            None => {
                let is_killed = status.signal().is_some_and(|signal| [libc::SIGKILL, libc::SIGTERM].contains(&signal));
                reporter.dies(if is_killed { Death::Killed } else { Death::Failed });
                return Ok(End::Crash(exit_code(status)));
            }
        }
        output::note(&format!(
            "the command died on the values of a rollout ({status}): starting it with the published ones"
        ));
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
    /// Set once the command has exited.
    status: Option<ExitStatus>,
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
        Ok(Running { job, status: None, is_stopping: false, is_restarting: false })
    }

    /// Tells the command to stop, and kills it if it takes too long, unless a signal stops confman meanwhile.
    async fn stop_for_restart(&mut self, signals: &mut Signals, forwarded: &mut Forwarded) {
        output::note("configuration changed: restarting the command");
        self.is_restarting = true;
        self.job.send(Signal::TERM);
        if timeout(STOP_TIMEOUT, self.wait_unless_stopping(signals, forwarded)).await.is_err() {
            self.job.send(Signal::KILL);
        }
    }

    /// Waits until the command exits, and forwards signals to it.
    async fn wait(&mut self, signals: &mut Signals, forwarded: &mut Forwarded) -> ExitStatus {
        loop {
            match self.status {
                Some(status) => return status,
                None => self.handle_event(signals, forwarded).await,
            }
        }
    }

    /// Like [`Running::wait`], but also ends after a signal that stops confman.
    async fn wait_unless_stopping(&mut self, signals: &mut Signals, forwarded: &mut Forwarded) {
        while self.status.is_none() && !self.is_stopping {
            self.handle_event(signals, forwarded).await;
        }
    }

    /// Records the exit of the command, or forwards one signal.
    async fn handle_event(&mut self, signals: &mut Signals, forwarded: &mut Forwarded) {
        let signal = match select(pin!(self.job.wait()), select(pin!(signals.next()), pin!(forwarded.next()))).await {
            Either::Left((status, _)) => {
                self.status = Some(status);
                return;
            }
            Either::Right((Either::Left((request, _)), _)) => Either::Left(request),
            Either::Right((Either::Right((number, _)), _)) => Either::Right(number),
        };
        let request = match signal {
            Either::Left(request) => request,
            Either::Right(number) => {
                // SIGQUIT stops nginx, but Java only prints its threads.
                self.is_stopping |= number == libc::SIGQUIT && self.is_restarting;
                self.job.send_to_command(number);
                return;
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
            Request::Reload | Request::Stop("SIGHUP") => Signal::HUP,
            Request::Stop("SIGINT") => Signal::INT,
            Request::Stop(_) => Signal::TERM,
        });
    }
}

fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}

fn random_delay(splay: Option<Duration>) -> Duration {
    splay.unwrap_or_default().mul_f64(f64::from(getrandom::u32().unwrap_or_default()) / 2f64.powi(32))
}

/// Waits until the variables differ from `current`, and then for `delay`. Returns the newest ones, if they still differ.
async fn changed_configuration(
    updates: &mut LocalBoxStream<'_, Configuration>,
    current: &mut Configuration,
    reporter: &Reporter,
    delay: Duration,
) -> Configuration {
    loop {
        let mut newest = updates.next().await.expect("the updates never end");
        let is_healing = current.mark.is_overlay() && reporter.has_rejected(&current.mark);
        if newest.variables != current.variables && !delay.is_zero() && !is_healing {
            output::note(&format!("configuration changed: waiting {:.1} s (--splay)", delay.as_secs_f64()));
            newest = updates.take_until(sleep(delay)).fold(newest, async |_, next| next).await;
        }
        if newest.mark.is_overlay() && reporter.has_rejected(&newest.mark) {
            continue;
        } else if newest.variables != current.variables {
            return newest;
        }
        reporter.continues(&newest.mark);
        *current = newest;
    }
}

/// Waits for the next entries with which the command can be started.
async fn valid_configuration(arguments: &Arguments, updates: &mut Updates, reporter: &Reporter) -> Configuration {
    loop {
        match arguments.accept(&updates.next().await, reporter).await {
            Ok(configuration) => return configuration,
            Err(failure) => tell_unusable(&failure),
        }
    }
}

fn tell(error: LiveError) {
    match error {
        LiveError::Client(error) => {
            output::note(&format!("the command continues, but changes cannot be received: {error}"))
        }
        other => tell_unusable(&other.into()),
    }
}

fn tell_unusable(failure: &Failure) {
    output::note(&format!("the command continues with the current configuration: {}", failure.what));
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
    use confman_client::{ClientConfig, Selection};

    use super::*;

    #[test]
    fn delays_spread_over_the_splay() {
        let seconds = (0..1000).map(|_| random_delay(Some(Duration::from_secs(4))).as_secs());
        assert_eq!(std::collections::BTreeSet::from_iter(seconds), [0, 1, 2, 3].into());
    }

    #[tokio::test(start_paused = true)]
    async fn a_delayed_restart_has_the_newest_variables_and_skips_a_reverted_change() {
        let variables = |value: &str| Variables::from([("A".to_owned(), value.to_owned())]);
        let with = |value| Configuration { variables: variables(value), mark: Default::default() };
        let client = Client::new(ClientConfig::new(["http://unused"]).unwrap(), confman_real::client_host().unwrap());
        let selection = Selection { namespace: "app".to_owned(), ..Selection::default() };
        let feed = Feed::new(&client, selection, None, false);
        let updates =
            stream::iter([(0, "typo"), (1, "old"), (20, "new"), (5, "newest")]).then(|(pause, value)| async move {
                sleep(Duration::from_secs(pause)).await;
                with(value)
            });
        let (mut updates, start) = (updates.chain(stream::pending()).boxed_local(), tokio::time::Instant::now());
        let changed =
            changed_configuration(&mut updates, &mut with("old"), feed.reporter(), Duration::from_secs(10)).await;
        assert_eq!((changed.variables, start.elapsed().as_secs()), (variables("newest"), 31));
    }
}
