//! Facts that released nodes, clients and rows have only as sentences.

use crate::wire::Death;

/// From the error that `confman run` reports, like `the command died: signal: 9 (SIGKILL)`.
pub fn death_in(error: &str) -> Option<Death> {
    let status = error.strip_prefix("the command died: ")?;
    let is_killed = status.contains("SIGKILL") || status.contains("SIGTERM");
    Some(if is_killed { Death::Killed } else { Death::Failed })
}

/// From the detail of a conflict, like `the change 19b7d5c1a2e4f09c is rolling out to the same namespace`.
pub fn blocking_change_in(detail: &str) -> Option<&str> {
    let (before, _) = detail.split_once(" is rolling out")?;
    before.rsplit(' ').next()
}

/// From the detail of an audit event, like `parents: base, eu`.
pub fn parents_in(detail: &str) -> Option<Vec<String>> {
    match detail.strip_prefix("parents: ")? {
        "none" => Some(Vec::new()),
        names => Some(names.split(", ").map(str::to_owned).collect()),
    }
}
