//! Finds out whether an application works with its values: `--health` of `confman run` and `confman render`.

use std::process::Stdio;
use std::time::Duration;

use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

use super::feed::Task;
use super::init;
use super::run::Variables;
use crate::cli::output;
use crate::client::Reporter;
use crate::config::parse_duration;

/// The time before each check. A command without checks works if it survives this long.
const INTERVAL: Duration = Duration::from_secs(1);
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// This many failures in a row are a rejection.
const FAILURES_MAX: u32 = 3;

#[derive(clap::Args, Clone)]
pub(super) struct HealthOptions {
    /// Run this shell command every second. The values count as applied once it succeeds, and as rejected if it fails
    /// three times in a row.
    #[arg(long, value_name = "COMMAND", requires = "watch")]
    pub health: Option<String>,
    /// How long the command of --health may fail after a change, until its first success.
    #[arg(long, value_name = "DURATION", requires = "health", default_value = "10s", value_parser = duration)]
    health_grace: Duration,
}

pub(in crate::cli) fn duration(text: &str) -> Result<Duration, &'static str> {
    parse_duration(text).ok_or("expected a duration like 500ms, 10s or 5m")
}

impl HealthOptions {
    /// Judges an application that has just got new values. The checks get these variables.
    pub fn watch(&self, reporter: &Reporter, variables: &Variables) -> Task {
        Task(tokio::spawn(self.clone().judge(reporter.clone(), variables.clone())))
    }

    async fn judge(self, reporter: Reporter, variables: Variables) {
        let (began, mut grace, mut failures, mut has_rejected) = (Instant::now(), self.health_grace, 0, false);
        loop {
            sleep(INTERVAL).await;
            let Some(script) = &self.health else { return reporter.judges(Ok(())) };
            let Err(why) = check(script, &variables).await else {
                if std::mem::take(&mut has_rejected) {
                    output::note("the command of --health succeeds again");
                }
                (grace, failures) = (Duration::ZERO, 0);
                reporter.judges(Ok(()));
                continue;
            };
            failures = FAILURES_MAX.min(failures + 1);
            reporter.doubts();
            if failures == FAILURES_MAX && began.elapsed() >= grace && !std::mem::replace(&mut has_rejected, true) {
                let error = format!("the command of --health failed: {why}");
                output::note(&error);
                reporter.judges(Err(&error));
            }
        }
    }
}

/// A running check. Its process group is killed when this is dropped.
struct Check(Child);

impl Drop for Check {
    fn drop(&mut self) {
        // The child has an ID until it has been waited for. Until then, the system cannot reuse it.
        if let Some(group) = self.0.id() {
            // SAFETY: kill(2) accesses no memory of this process.
            unsafe { libc::kill(-(group as libc::pid_t), libc::SIGKILL) };
        }
        init::spare(None);
    }
}

async fn check(script: &str, variables: &Variables) -> Result<(), String> {
    let mut command = Command::new("sh");
    command.args(["-c", script]).envs(variables).stdin(Stdio::null()).stdout(Stdio::null()).process_group(0);
    let mut check = Check(command.spawn().map_err(|error| error.to_string())?);
    init::spare(check.0.id());
    let ended = timeout(CHECK_TIMEOUT, check.0.wait()).await;
    let status = ended.map_err(|_| format!("it did not end within {} s", CHECK_TIMEOUT.as_secs()))?;
    status.map_err(|error| error.to_string()).and_then(|it| if it.success() { Ok(()) } else { Err(it.to_string()) })
}
