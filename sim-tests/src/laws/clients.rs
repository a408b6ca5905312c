//! What clients can rely on besides the content of responses, which the model checks.

/// A request reaches a node that answers it after at most three redirects.
///
/// Source: the REST contract, "Writes on a follower".
pub const REDIRECTS: &str = "redirects end at a node";

/// The client library returns what a node has responded, or an error that says whether a write may have been executed.
/// It keeps its timeout, which includes all attempts.
///
/// Source: the documentation of `confman_client`.
pub const LIBRARY: &str = "the client library reports what has happened, in time";
