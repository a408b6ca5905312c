//! The option `--goal` of several commands.

use crate::goal::Goal;

/// The symptom that a command looks for, if any.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Sought {
    /// Look for this symptom: the slug of a problem that a client gets, or else a text that a node logs
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub goal: Option<Goal>,
}

impl Sought {
    /// Prints a warning if the goal may be a mistyped slug.
    pub fn warn_of_typo(&self) {
        if let Some(warning) = self.goal.as_ref().and_then(Goal::warning) {
            eprintln!("warning: {warning}");
        }
    }

    /// Adds the goal to a command line of make.
    pub fn add_to(&self, command: String) -> String {
        match &self.goal {
            Some(goal) => format!("{command} GOAL={}", quoted(goal)),
            None => command,
        }
    }

    /// The option for a shell.
    pub fn argument(&self) -> Option<String> {
        self.goal.as_ref().map(|goal| format!("--goal {}", quoted(goal)))
    }

    /// The exit code of a command that would end with `code` without a goal.
    pub fn exit_code(&self, is_reached: bool, code: u8) -> u8 {
        match code {
            _ if is_reached => 0,
            0 if self.goal.is_some() => 3,
            code => code,
        }
    }
}

fn quoted(goal: &Goal) -> String {
    shlex::try_quote(goal.text()).expect("an argument has no NUL").into_owned()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_goal_passes_the_shell_and_make_unchanged() {
        let goal = r#"-it's "a"  $b $$c $(error d) ${e `f` \g #h; %i, 'j' $"#;
        for target in ["sim", "sim-search", "sim-shrink"] {
            // Nothing is built, and the program only prints its arguments.
            let command = format!(r#"make -s {target} SCHEDULE=file SIM_BUILD=true SIM="printf '%s\n'""#);
            let command = Sought { goal: goal.parse().ok() }.add_to(command);
            let mut shell = Command::new("sh");
            shell
                .args(["-c", &command])
                .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
                .env_remove("MAKEFLAGS");
            let output = shell.output().unwrap();
            let arguments = String::from_utf8_lossy(&output.stdout);
            assert!(arguments.contains(&format!("\n--schedule\nfile\n--goal={goal}\n")), "{command}: {output:?}");
        }
    }
}
