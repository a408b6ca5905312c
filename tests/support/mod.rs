//! The harness of the black-box tests. It runs the real binary, with its own files and addresses, and removes everything
//! at the end of the test.
//!
//! The binary is the one that cargo built for the test, or the one that `CONFMAN_BIN` names. The rules that keep tests
//! from failing by chance are in `src/docs/development.md`.

pub mod browser;
pub mod certificates;
mod cluster;
pub mod dev;
pub mod gate;
pub mod http;
pub mod kept;
pub mod load;
pub mod machine;
pub mod network;
pub mod node;
pub mod raw;
mod skip;
pub mod small_disk;
mod wait;

use std::fmt::Debug;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

pub use self::cluster::{ADMIN, Cluster, READER, with_long_election_timeouts, with_long_request_timeouts};
pub use self::skip::skip;
pub use self::wait::wait_up_to;

/// The time after which a test gives up on something that must happen. Only a failing test waits this long.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The URL of an entry, in the form without escapes.
pub fn entry_url(base: &str, namespace: &str, key: &str) -> String {
    format!("{base}/api/v1/config/{namespace}/-/{key}")
}

/// The binary under test.
pub fn binary() -> PathBuf {
    std::env::var_os("CONFMAN_BIN").map_or_else(|| PathBuf::from(env!("CARGO_BIN_EXE_confman")), PathBuf::from)
}

/// Runs a command of the binary until it exits. `CONFMAN_` variables are removed, because they can replace flags.
pub fn confman(arguments: &[&str]) -> Output {
    let mut command = Command::new(binary());
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("CONFMAN_")) {
        command.env_remove(name);
    }
    command.args(arguments).output().expect("the binary runs")
}

/// The output of a command. Panics unless it exited with `code`.
#[track_caller]
pub fn printed(output: &Output, code: i32) -> String {
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{out}\n{err}");
    assert!(!err.contains("panicked"), "{err}");
    format!("{out}{err}")
}

/// [`wait_up_to`] with [`PATIENCE`].
#[track_caller]
pub fn wait_for<T>(what: &str, look: impl FnMut() -> Result<T, String>) -> T {
    wait_up_to(PATIENCE, what, look)
}

/// Repeats assertions for at least this long, to show that something does not happen. A slow machine cannot make it
/// fail.
pub fn hold_for(at_least: Duration, mut check: impl FnMut()) {
    let begun = Instant::now();
    while begun.elapsed() < at_least {
        check();
        load::pace();
    }
    check();
}

/// Turns a state into the result of a look for [`wait_for`].
pub trait SuchThat: Debug + Sized {
    /// The state if it is the wanted one. Otherwise its description.
    fn such_that(self, is_wanted: impl FnOnce(&Self) -> bool) -> Result<Self, String> {
        if is_wanted(&self) { Ok(self) } else { Err(format!("{self:?}")) }
    }
}

impl<T: Debug> SuchThat for T {}

/// The number in an environment variable. Defaults to `otherwise`, which is small enough for a run of all tests.
pub fn number_of(variable: &str, otherwise: u64) -> u64 {
    let Ok(text) = std::env::var(variable) else { return otherwise };
    text.parse().unwrap_or_else(|_| panic!("{variable} is a number, not {text:?}"))
}
