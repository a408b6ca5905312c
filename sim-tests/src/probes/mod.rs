//! Looks at a whole cluster for the laws: whether it serves, what its nodes keep, and what its disks would recover.
//! Runs and scenes both use these.

mod contents;
mod difference;
mod ending;
pub mod power;
pub mod restored;
mod service;

use std::fmt;
use std::time::Duration;

pub use contents::{check_leftovers, check_rows, judge_rows};
pub use difference::where_to_look;
pub use ending::{ending_of, revision};
use madsim::task::JoinError;
pub use service::{converges, serves};

use crate::laws::{Laws, served};
use crate::runtime::{elapsed, sleep};

/// A violation, which [`Laws`] has recorded, or a failure of the simulator.
#[derive(Debug)]
pub enum Stopped {
    Violation,
    Harness(String),
}

impl From<JoinError> for Stopped {
    fn from(error: JoinError) -> Stopped {
        Stopped::Harness(format!("a client: {error}"))
    }
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stopped::Violation => f.write_str("a law is violated"),
            Stopped::Harness(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for Stopped {}

pub fn stop_if_violated(laws: &Laws) -> Result<(), Stopped> {
    if laws.stop_the_run() { Err(Stopped::Violation) } else { Ok(()) }
}

/// Repeats a check until it holds. The law is violated if that takes longer than the recovery from faults may.
pub async fn eventually(laws: &Laws, law: &'static str, check: impl Fn() -> Result<(), String>) -> Result<(), Stopped> {
    let give_up_at = elapsed() + served::WITHIN;
    while let Err(what) = check() {
        if elapsed() > give_up_at {
            laws.judge(elapsed(), law, Err(what));
            break;
        }
        stop_if_violated(laws)?;
        sleep(Duration::from_millis(100)).await;
    }
    stop_if_violated(laws)
}

/// Unwraps what a node must serve.
pub fn must_serve<T>(laws: &Laws, read: Result<T, String>) -> Result<T, Stopped> {
    read.map_err(|what| {
        laws.judge(elapsed(), served::NAME, Err(what));
        Stopped::Violation
    })
}
