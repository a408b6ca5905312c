//! Runs the commands of `--check` and `--exec`, and ends any wait when a signal arrives.

use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, select};
use rustix::process::Signal;
use tokio::time::{sleep, timeout};

use crate::Failure;
use crate::applications::feed::Task;
use crate::applications::init::stop_skew_max;
use crate::applications::shell;
use crate::signals::{self, Signals};

/// A command that hangs must not stop the updates.
const EXEC_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the command may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a step was not completed.
pub(super) enum Stop {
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

pub(super) struct Commands {
    signals: Signals,
    may_be_canary: bool,
    /// The health checks run from when `--exec` has succeeded, until a signal arrives or the file changes.
    pub health_checks: Option<Task>,
}

impl Commands {
    /// Must be called inside a tokio runtime.
    pub fn new(may_be_canary: bool) -> Result<Commands, Failure> {
        let signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
        Ok(Commands { signals, may_be_canary, health_checks: None })
    }

    pub async fn check(&mut self, script: &str, file: &Path) -> Result<(), Stop> {
        let rejected = |why: String| {
            Stop::Rejected(Failure::failed(format!("the file is unchanged: the command of --check failed: {why}")))
        };
        self.shell(script, Some(file), rejected).await
    }

    pub async fn exec(&mut self, script: &str) -> Result<(), Stop> {
        let failed = |why: String| Stop::Failed(Failure::failed(format!("the command of --exec failed: {why}")));
        self.shell(script, None, failed).await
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
                self.unless_stopped(sleep(stop_skew_max(status, self.may_be_canary))).await?;
                return Err(failed(status.to_string()));
            }
            Ok(Err(_)) => failed(format!("it did not end within {} s", EXEC_TIMEOUT.as_secs())),
            Err(stop) => stop,
        };
        for signal in [Signal::TERM, Signal::KILL] {
            shell::signal_group(&child, signal);
            let _ = timeout(STOP_TIMEOUT, child.wait()).await;
        }
        Err(stop)
    }

    pub async fn unless_stopped<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Stop> {
        match select(pin!(self.signals.next_stop()), pin!(work)).await {
            Either::Left((name, _)) => {
                // The application is probably being stopped, too.
                self.health_checks = None;
                Err(Stop::Signal(name))
            }
            Either::Right((done, _)) => Ok(done),
        }
    }
}
