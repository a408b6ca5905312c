//! The shell of `--check`, `--exec` and `--health`.

use std::io;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Signal, kill_process_group};
use tokio::process::{Child, Command};

use super::init::pid_of;

/// As with system(3), the shell does not depend on `PATH`, which an entry can replace.
const SHELL: &str = "/bin/sh";

/// A script in its own process group. Further arguments become `$1` and so on.
pub(super) fn command(script: &str) -> Command {
    let mut command = Command::new(if Path::new(SHELL).exists() { SHELL } else { "sh" });
    command.args(["-c", script, "sh"]).stdin(Stdio::null()).process_group(0);
    command
}

/// Sends a signal to a script and the processes that it has started, unless it has been waited for.
pub(super) fn signal_group(script: &Child, signal: Signal) {
    if let Some(group) = pid_of(script) {
        let _ = kill_process_group(group, signal);
    }
}

pub(super) fn not_started(error: &io::Error) -> String {
    format!("cannot start {SHELL}: {error}")
}
