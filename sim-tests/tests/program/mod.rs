//! Runs the program `sim`.

use std::path::Path;
use std::process::{Command, Output};

pub fn sim(arguments: &[&str]) -> Output {
    // Cargo builds examples with the tests, and puts them into a folder next to that of the tests.
    let test = std::env::current_exe().expect("a test is a program");
    let program = test.parent().and_then(Path::parent).expect("it is in target/.../deps").join("examples/sim");
    Command::new(program).args(arguments).output().expect("the program was built with this test")
}

/// A path in a temporary folder, as an argument.
pub fn text(path: &Path) -> String {
    path.to_str().expect("temporary folders have plain names").to_owned()
}
