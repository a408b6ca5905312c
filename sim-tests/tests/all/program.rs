//! Runs the program `sim`.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The limit of real time for a run, in seconds. The defaults are too short for a program that is not optimised.
const LIMIT: [&str; 2] = ["--limit-s", "900"];

pub fn sim(arguments: &[&str]) -> Output {
    let limit =
        if arguments.contains(&LIMIT[0]) || ["schedule", "scenes"].contains(&arguments[0]) { &[][..] } else { &LIMIT };
    let (program, help) = (program(), "build it, or name it with CONFMAN_SIM: see src/docs/development.md");
    let output = Command::new(&program).args(arguments).args(limit).output();
    output.unwrap_or_else(|error| panic!("{}: {error}: {help}", program.display()))
}

/// The one that `CONFMAN_SIM` names, or the example that `cargo test` has built beside the folder of this test.
fn program() -> PathBuf {
    let built = || std::env::current_exe().expect("this test has a file").with_file_name("../examples/sim");
    std::env::var_os("CONFMAN_SIM").map_or_else(built, PathBuf::from)
}

/// A path in a temporary folder, as an argument.
pub fn text(path: &Path) -> String {
    path.to_str().expect("temporary folders have plain names").to_owned()
}
