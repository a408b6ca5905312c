//! `confman completions`: prints completion scripts for shells.

use clap::CommandFactory;
use clap_complete::Shell;

use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The shell.
    shell: Shell,
}

const EXAMPLES: &str = "\
Examples:
  confman completions bash > ~/.local/share/bash-completion/completions/confman
  confman completions zsh > \"${fpath[1]}/_confman\"
  confman completions fish > ~/.config/fish/completions/confman.fish";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut crate::Arguments::command(), "confman", &mut script);
    output::print(&String::from_utf8_lossy(&script))
}
