//! The check of `--health`.

use std::env;
use std::ffi::OsString;
use std::process::Stdio;

use rustix::process::Signal;
use tokio::process::Child;
use tokio::time::timeout;

use super::CHECK_TIMEOUT;
use crate::applications::run::Variables;
use crate::applications::{init, shell};

pub(super) const NAME: &str = "the command of --health";

/// A running check. Its process group is killed when this is dropped.
struct Check(Child);

impl Drop for Check {
    fn drop(&mut self) {
        shell::signal_group(&self.0, Signal::KILL);
        init::spare(None);
    }
}

pub(super) async fn check(script: &str, variables: &Variables) -> Result<(), String> {
    let mut command = shell::command(script);
    command.envs(variables).stdout(Stdio::null());
    // An entry named `path` must not hide the programs that the script calls.
    if let Some((of_entry, own)) = variables.get("PATH").zip(env::var_os("PATH")) {
        command.env("PATH", OsString::from_iter([of_entry.as_ref(), ":".as_ref(), own.as_os_str()]));
    }
    let spawned = command.spawn();
    let mut check = Check(spawned.map_err(|error| shell::not_started(&error) + ". --health-url needs no shell")?);
    init::spare(init::pid_of(&check.0));
    let ended = timeout(CHECK_TIMEOUT, check.0.wait()).await;
    let status = ended.map_err(|_| format!("it did not end within {} s", CHECK_TIMEOUT.as_secs()))?;
    status.map_err(|error| error.to_string()).and_then(|it| if it.success() { Ok(()) } else { Err(it.to_string()) })
}
