//! Facts that are stored or reported only as sentences.

use super::{AuditEvent, Death};

impl Death {
    /// Reads the error of a report that lacks the member `death`, like `the command died: signal: 9 (SIGKILL)`.
    #[doc(hidden)]
    pub fn in_error(error: &str) -> Option<Death> {
        let status = error.strip_prefix("the command died: ")?;
        let is_killed = status.contains("SIGKILL") || status.contains("SIGTERM");
        Some(if is_killed { Death::Killed } else { Death::Failed })
    }
}

impl AuditEvent {
    /// The parents of its namespace afterwards, if it has changed them. A single parent named `none` looks like no
    /// parent: only the digest tells them apart.
    pub fn parents(&self) -> Option<Vec<String>> {
        // The audit chain hashes the detail, so its form `parents: base, eu` is permanent.
        match self.detail.as_deref()?.strip_prefix("parents: ")? {
            "none" => Some(Vec::new()),
            names => Some(names.split(", ").map(str::to_owned).collect()),
        }
    }
}
