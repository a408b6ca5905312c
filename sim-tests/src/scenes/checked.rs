//! A scene consists of many steps, and ends at the first one that fails.

use std::error::Error;
use std::fmt::{self, Debug};
use std::time::Duration;

use crate::model::shorten;
use crate::runtime::{Guarded, Panicked, within};

/// The number of steps that a violation names.
const STEPS_NAMED: usize = 12;

pub(super) type Checked<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

pub(super) fn same<T: PartialEq + Debug>(what: &str, expected: T, found: T) -> Checked {
    let shown = |it: T| shorten(&format!("{it:?}"));
    if expected == found {
        Ok(())
    } else {
        Err(format!("{what} must be {}, and is {}", shown(expected), shown(found)))?
    }
}

pub(super) fn require(holds: bool, what: &str) -> Checked {
    if holds { Ok(()) } else { Err(what)? }
}

/// Why a scene has ended without a verdict.
#[derive(Debug)]
pub(super) enum Undecided {
    /// The cluster or its settings lack this.
    Needs(&'static str),
    /// An election may have caused a failure.
    Election,
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Undecided::Needs(what) => write!(f, "it needs {what}"),
            Undecided::Election => f.write_str("an election has interrupted it"),
        }
    }
}

impl Error for Undecided {}

/// Leaves the scene out, unless the cluster has what it needs.
pub(super) fn needs(has_it: bool, what: &'static str) -> Checked {
    if has_it { Ok(()) } else { Err(Undecided::Needs(what))? }
}

/// Also fails if the scene panics, or takes too long.
pub(super) async fn guarded(patience: Duration, scene: impl Future<Output = Checked>) -> Checked {
    let ended = within(patience, Guarded::new(scene)).await.ok_or("it does not end")?;
    ended.map_err(|Panicked(what)| what)?
}

pub(super) fn with_steps(what: &str, steps: &[String]) -> String {
    if steps.is_empty() {
        return what.to_owned();
    }
    format!("{what}\n  the last steps: {}", steps[steps.len().saturating_sub(STEPS_NAMED)..].join("; "))
}
