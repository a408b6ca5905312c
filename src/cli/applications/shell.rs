//! The shell of `--check`, `--exec` and `--health`.

use std::io;
use std::path::Path;
use std::process::Stdio;

use tokio::process::Command;

/// As with system(3), the shell does not depend on `PATH`, which an entry can replace.
const SHELL: &str = "/bin/sh";

/// A script in its own process group. Further arguments become `$1` and so on.
pub(super) fn command(script: &str) -> Command {
    let mut command = Command::new(if Path::new(SHELL).exists() { SHELL } else { "sh" });
    command.args(["-c", script, "sh"]).stdin(Stdio::null()).process_group(0);
    command
}

pub(super) fn not_started(error: &io::Error) -> String {
    format!("cannot start {SHELL}: {error}")
}
