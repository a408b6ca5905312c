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

/// Whether a script expands its first argument, as `$1`, `${1}`, `$@` or `$*`. The `$1` of `awk '{print $1}'` does not
/// count. The rules are those of POSIX, "Shell Command Language", sections 2.2 and 2.3.
pub(super) fn expands_first_argument(script: &str) -> bool {
    // The open double quotes and parentheses. `$(` begins a command, also within quotes.
    let mut open = Vec::new();
    let mut previous = ' ';
    let mut characters = script.chars();
    while let Some(character) = characters.next() {
        let is_quoted = open.last() == Some(&'"');
        match character {
            '\\' => _ = characters.next(),
            '\'' if !is_quoted => _ = characters.find(|next| *next == '\''),
            '#' if !is_quoted && previous.is_whitespace() => _ = characters.find(|next| *next == '\n'),
            '"' if is_quoted => _ = open.pop(),
            '"' => open.push('"'),
            '(' if !is_quoted || previous == '$' => open.push('('),
            ')' if !is_quoted => _ = open.pop(),
            '$' if characters.as_str().trim_start_matches('{').starts_with(['1', '@', '*']) => return true,
            _ => {}
        }
        previous = character;
    }
    false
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_expands_its_argument_if_the_shell_prints_it() {
        let scripts = [
            "echo",
            "echo $HOME $0 $2 $# ${#1}",
            "echo $1",
            r#"echo "${1%.conf}""#,
            r#"echo "$@""#,
            r#"echo "it's $1""#,
            r#"echo "\$1" \$1"#,
            "echo '$1'",
            "echo a#$1",
            "echo # $1",
            "# it's a comment\necho $1",
            r#"echo "$(echo a | awk '{print $1}')""#,
            r#"echo "$(echo "(")" '$1'"#,
            r#"sh -c 'echo "$1"'"#,
            r#"sh -c 'echo "$1"' sh "$1""#,
        ];
        for script in scripts {
            let output = std::process::Command::new(SHELL).args(["-c", script, "sh", "the-copy"]).output().unwrap();
            let is_printed = String::from_utf8_lossy(&output.stdout).contains("the-copy");
            assert_eq!(expands_first_argument(script), is_printed, "{script}");
        }
    }
}
