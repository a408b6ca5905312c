//! Runs the program `sim`.

use std::path::Path;
use std::process::{Command, Output};

pub fn sim(arguments: &[&str]) -> Output {
    let program = std::env::var_os("CONFMAN_SIM").expect("CONFMAN_SIM names the program: see src/docs/development.md");
    Command::new(program).args(arguments).output().expect("the program is built")
}

/// A path in a temporary folder, as an argument.
pub fn text(path: &Path) -> String {
    path.to_str().expect("temporary folders have plain names").to_owned()
}
