//! Reads facts from their members, or from the sentences of older nodes, clients and rows.

use super::{AuditEvent, Death, Problem};
use crate::released::encoding::sentences;

impl Death {
    /// For a report without the member `death`.
    #[doc(hidden)]
    pub fn of_released_error(error: &str) -> Option<Death> {
        sentences::death_in(error)
    }
}

impl Problem {
    /// The id of the rolling change that keeps another one from starting.
    pub fn blocking_change(&self) -> Option<&str> {
        match self.members.get("blockingChange") {
            Some(id) => id.as_str(),
            None => sentences::blocking_change_in(&self.detail),
        }
    }
}

impl AuditEvent {
    /// The parents of its namespace afterwards, if it has changed them.
    pub fn parents(&self) -> Option<Vec<String>> {
        sentences::parents_in(self.detail.as_deref()?)
    }
}
