//! Reads facts from their members, or from the sentences of older nodes, clients and rows.

use super::diagnosis::CallFailure;
use super::{AuditEvent, ClusterNode, Death, Formats, Problem, Slug};
use crate::released::encoding::sentences;

impl Death {
    /// Reads the error of a report that lacks the member `death`.
    #[doc(hidden)]
    pub fn of_released_error(error: &str) -> Option<Death> {
        sentences::death_in(error)
    }
}

impl Problem {
    /// The id of the rolling change that keeps another one from starting.
    pub fn blocking_change(&self) -> Option<&str> {
        self.text_member("blockingChange").or_else(|| sentences::blocking_change_in(&self.detail))
    }

    #[doc(hidden)]
    pub fn is_of_unknown_path(&self) -> bool {
        self.members.contains_key("unknownPath") || sentences::is_of_unknown_path(&self.detail)
    }

    #[doc(hidden)]
    pub fn is_of_unknown_parameter(&self) -> bool {
        self.slug() == Some(Slug::InvalidRequest)
            && (self.members.contains_key("unknownParameter") || sentences::is_of_unknown_parameter(&self.detail))
    }

    /// The query parameter that has an invalid value.
    #[doc(hidden)]
    pub fn invalid_parameter(&self) -> Option<&str> {
        self.text_member("invalidParameter").or_else(|| sentences::invalid_parameter_in(&self.detail))
    }

    /// The member of the request that an older node does not know.
    #[doc(hidden)]
    pub fn unknown_member(&self) -> Option<&str> {
        sentences::unknown_member_in(&self.detail)
    }

    /// Whether an older node takes no body for this request.
    #[doc(hidden)]
    pub fn is_of_unwanted_body(&self) -> bool {
        sentences::is_of_unwanted_body(&self.detail)
    }

    /// What the same request does with `force=true`.
    #[doc(hidden)]
    pub fn if_forced(&self) -> Option<&str> {
        self.text_member("ifForced").or_else(|| sentences::if_forced_in(&self.detail))
    }

    /// The response of a node that runs and does not serve, from the text of a client that got no other.
    #[doc(hidden)]
    pub fn quoted_as_unready(why: &str) -> Option<&str> {
        sentences::unready_cause_in(why)
    }

    fn text_member(&self, name: &str) -> Option<&str> {
        self.members.get(name)?.as_str()
    }
}

impl ClusterNode {
    /// Why it did not respond, and the text of that.
    pub(super) fn call_failure(&self) -> (CallFailure, &str) {
        sentences::call_failure_in(self.error.as_deref().unwrap_or("no response"), &self.address)
    }
}

impl Formats {
    /// The members that are known to run an older version.
    pub(super) fn outdated_nodes(&self) -> impl Iterator<Item = u64> {
        self.waits_for.iter().filter_map(|why| sentences::outdated_node_in(why))
    }
}

impl AuditEvent {
    /// The parents of its namespace afterwards, if it has changed them.
    pub fn parents(&self) -> Option<Vec<String>> {
        sentences::parents_in(self.detail.as_deref()?)
    }
}
