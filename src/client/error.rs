use std::fmt;

use confman_core::wire::{Problem, Slug};

/// What the client says about a node that it does not support.
pub(super) const TOO_OLD: &str = "the node is too old: upgrade the cluster to 0.6.0 or newer, and finish the upgrade";

/// Why an operation failed. Each error says whether a write may have been executed.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Error {
    /// The request is invalid. Nothing was sent.
    #[error("{0}")]
    Invalid(String),
    /// A node refused the request, and other nodes would, too. Nothing was changed. Correct the request.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// No node could execute the request before the deadline. Nothing was changed. Try again later.
    #[error("unavailable: {why}")]
    Unavailable { why: String },
    /// The write may have been executed, or may still be. Read the current state before you write again.
    #[error("the outcome of the write is unknown: {why}")]
    OutcomeUnknown { why: String },
    /// A response that the API does not define. Check whether the address belongs to a Confman node.
    #[error("unexpected response: {what}")]
    Unexpected {
        what: String,
        /// Whether it is the response to a write that may have been executed.
        may_have_happened: bool,
    },
}

impl Error {
    /// Whether the write may have been executed, or may still be. Always false for a read.
    pub fn may_have_happened(&self) -> bool {
        match self {
            Error::Invalid(_) | Error::Refused(_) | Error::Unavailable { .. } => false,
            Error::OutcomeUnknown { .. } => true,
            Error::Unexpected { may_have_happened, .. } => *may_have_happened,
        }
    }

    /// Whether the cluster is away. A proxy without nodes can respond with anything, but its 401 and 403 are refusals.
    pub(super) fn is_outage(&self) -> bool {
        match self {
            Error::Invalid(_) => false,
            Error::Refused(refusal) => refusal.problem.is_none() && !matches!(refusal.status, 401 | 403),
            Error::Unavailable { .. } | Error::OutcomeUnknown { .. } | Error::Unexpected { .. } => true,
        }
    }

    /// The kind of the refusal.
    pub fn slug(&self) -> Option<Slug> {
        match self {
            Error::Refused(refusal) => refusal.slug(),
            _ => None,
        }
    }

    /// Whether a policy requires stages for the write. Create a change request, and publish that.
    pub fn is_rollout_required(&self) -> bool {
        matches!(self, Error::Refused(Refusal { problem: Some(problem), .. }) if problem.is_rollout_required())
    }

    /// Whether those stages are only a default, which the client has asked for.
    #[doc(hidden)]
    pub fn is_rollout_default(&self) -> bool {
        let Error::Refused(Refusal { problem: Some(problem), .. }) = self else { return false };
        problem.members.contains_key("rolloutIsDefault")
    }

    /// Whether the request needs a value that was erased.
    #[doc(hidden)]
    pub fn is_erased(&self) -> bool {
        matches!(self, Error::Refused(Refusal { problem: Some(problem), .. }) if problem.members.contains_key("erased"))
    }

    /// For [`Slug::Compacted`]: the oldest revision whose state is still available. A watch that resumes from there
    /// misses changes. To miss none, read the current entries, and watch from the revision of that read.
    pub fn oldest(&self) -> Option<&str> {
        match self {
            Error::Refused(Refusal { problem: Some(problem), .. }) => problem.members.get("oldest")?.as_str(),
            _ => None,
        }
    }
}

/// A refused request.
#[derive(Clone, Debug, PartialEq)]
pub struct Refusal {
    pub status: u16,
    /// The explanation of the node. Absent if something else responded, like a proxy.
    pub problem: Option<Box<Problem>>,
}

impl Refusal {
    pub fn slug(&self) -> Option<Slug> {
        self.problem.as_ref()?.slug()
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.problem {
            Some(problem) => {
                let slug = problem.slug().map_or(problem.type_uri.as_str(), |slug| slug.as_str());
                let response = format!("{} {slug}: {}", self.status, problem.cause());
                if is_misunderstood(problem) { write!(f, "{TOO_OLD} ({response})") } else { f.write_str(&response) }
            }
            None => write!(f, "{}, not from a Confman node: check the address", self.status),
        }
    }
}

impl std::error::Error for Refusal {}

/// Whether a node before version 0.6.0 may have refused what it does not know. Later nodes send `docs` with each problem.
/// The problems that the client makes itself have no request id.
fn is_misunderstood(problem: &Problem) -> bool {
    matches!(problem.slug(), Some(Slug::InvalidRequest | Slug::NotFound | Slug::MethodNotAllowed))
        && !problem.request_id.is_empty()
        && !problem.members.contains_key("docs")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_node_without_a_manual_is_called_too_old() {
        let text = |members: Value| {
            let members = members.as_object().unwrap().clone();
            let detail = "there is no such path. See the list".to_owned();
            let problem = Problem::new(Slug::NotFound, detail, "/x".to_owned(), "r1".to_owned(), members);
            Refusal { status: 404, problem: Some(Box::new(problem)) }.to_string()
        };
        let current =
            json!({ "docs": "/docs/errors#not-found", "unknownPath": true, "cause": "there is no such path" });
        assert_eq!(text(current), "404 not-found: there is no such path");
        assert_eq!(text(json!({})), format!("{TOO_OLD} (404 not-found: there is no such path. See the list)"));
    }
}
