//! Checks that consist of many steps, and end at the first one that fails.

use std::fmt::Debug;
use std::time::Duration;

use crate::model::shorten;
use crate::runtime::{Guarded, Panicked, within};

/// The number of steps that a violation names.
const STEPS_NAMED: usize = 12;

pub(super) type Checked<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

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

/// Also fails if the check panics, or takes too long.
pub(super) async fn guarded(patience: Duration, check: impl Future<Output = Checked>) -> Result<(), String> {
    let ended = within(patience, Guarded::new(check)).await.ok_or("it does not end")?;
    ended.map_err(|Panicked(what)| what)?.map_err(|error| error.to_string())
}

pub(super) fn with_steps(what: &str, steps: &[String]) -> String {
    if steps.is_empty() {
        return what.to_owned();
    }
    format!("{what}\n  the last steps: {}", steps[steps.len().saturating_sub(STEPS_NAMED)..].join("; "))
}
