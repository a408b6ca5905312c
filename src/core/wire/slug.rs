use std::fmt;

macro_rules! slugs {
    ($(#[doc = $meaning:literal] $name:ident = $slug:literal, $status:literal, $title:literal;)*) => {
        /// What can go wrong, as clients see it: the last segment of a problem's `type`. Stable for ever.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Slug {
            $(#[doc = $meaning] $name,)*
        }

        impl Slug {
            /// Every slug, in the order of the contract.
            pub const ALL: &'static [Slug] = &[$(Slug::$name),*];

            /// The text in the problem's `type`.
            pub const fn as_str(self) -> &'static str {
                match self { $(Slug::$name => $slug),* }
            }

            /// The HTTP status that always goes with it.
            pub const fn status(self) -> u16 {
                match self { $(Slug::$name => $status),* }
            }

            /// The problem's `title`: the same for every occurrence (RFC 9457, section 3.1.3).
            pub const fn title(self) -> &'static str {
                match self { $(Slug::$name => $title),* }
            }

            /// What it means for the client.
            pub const fn meaning(self) -> &'static str {
                match self { $(Slug::$name => $meaning.trim_ascii()),* }
            }
        }
    };
}

slugs! {
    /// Not found.
    NotFound = "not-found", 404, "Not found";
    /// The path takes other methods: see `Allow`.
    MethodNotAllowed = "method-not-allowed", 405, "Method not allowed";
    /// The API key is missing or invalid.
    Unauthorized = "unauthorized", 401, "Authentication required";
    /// The API key does not have the required role.
    Forbidden = "forbidden", 403, "Not permitted";
    /// The request is malformed.
    InvalidRequest = "invalid-request", 400, "Invalid request";
    /// The cursor belongs to another query or cluster.
    InvalidCursor = "invalid-cursor", 400, "Invalid cursor";
    /// The cursor has expired.
    CursorExpired = "cursor-expired", 410, "Cursor expired";
    /// A value does not parse as its type, or the format cannot represent it.
    InvalidValue = "invalid-value", 422, "Invalid value";
    /// The body, a value or the file exceeds its limit.
    PayloadTooLarge = "payload-too-large", 413, "Payload too large";
    /// The request line and headers are too long.
    HeaderTooLarge = "header-too-large", 431, "Request headers too large";
    /// The body is not JSON in UTF-8, or another type that the endpoint accepts.
    UnsupportedMediaType = "unsupported-media-type", 415, "Unsupported media type";
    /// The response has none of the accepted media types.
    NotAcceptable = "not-acceptable", 406, "Not acceptable";
    /// A condition does not hold. Nothing was written.
    PreconditionFailed = "precondition-failed", 412, "Precondition failed";
    /// The idempotency key was used for another request. Nothing was written.
    IdempotencyMismatch = "idempotency-mismatch", 422, "Idempotency key used for another request";
    /// The namespace has entries. Nothing was deleted.
    NamespaceNotEmpty = "namespace-not-empty", 409, "Namespace not empty";
    /// The change of members was refused. `detail` says if any part of it was applied.
    MembershipConflict = "membership-conflict", 409, "Membership change refused";
    /// There is an API key with this name. Nothing was written.
    ApiKeyExists = "api-key-exists", 409, "API key exists";
    /// The write needs more than the quota of a namespace allows. Nothing was written.
    QuotaExceeded = "quota-exceeded", 409, "Quota exceeded";
    /// The request needs one Raft group, but concerns several. Nothing was written.
    DifferentGroups = "different-groups", 422, "Different groups";
    /// The split or the move is not possible now. Nothing was changed.
    GroupConflict = "group-conflict", 409, "Group conflict";
    /// The cluster can store this once its upgrade is finished. Nothing was written.
    UpgradeInProgress = "upgrade-in-progress", 409, "Upgrade in progress";
    /// This node was removed from the cluster, or is not added yet. Use another node.
    NotAMember = "not-a-member", 503, "Not a member of the cluster";
    /// This node has not applied what the read needs. Try again, or use another node.
    VersionNotReached = "version-not-reached", 503, "Version not reached";
    /// No write of this cluster has this version.
    VersionUnknown = "version-unknown", 409, "Version unknown";
    /// The requested history is no longer kept.
    Compacted = "compacted", 410, "History compacted";
    /// The cluster has no leader. Nothing was written. For a read: no quorum answered.
    NoLeader = "no-leader", 503, "No leader";
    /// Another node is the leader. Nothing was written. For a read with `onStale=redirect`: this node is behind.
    NotLeader = "not-leader", 307, "Not the leader";
    /// The write may or may not have been applied.
    OutcomeUnknown = "outcome-unknown", 504, "Outcome unknown";
    /// The principal has sent too many requests within a second. Nothing was changed.
    RateLimited = "rate-limited", 429, "Too many requests";
    /// The node is overloaded or stopping. Nothing was changed.
    Overloaded = "overloaded", 503, "Overloaded";
    /// The disk of the leader is almost full. Nothing was written.
    StorageFull = "storage-full", 507, "Storage full";
    /// The transfer coding of the body is not supported.
    NotImplemented = "not-implemented", 501, "Not implemented";
    /// Internal error. The log of the node has the details.
    Internal = "internal", 500, "Internal error";
    /// A policy requires approvals for these entries. Nothing was written.
    ChangeRequired = "change-required", 403, "Change required";
    /// A schema refuses a value. Nothing was written.
    SchemaViolation = "schema-violation", 422, "Schema violation";
    /// The change has too few approvals. Nothing was written.
    ApprovalMissing = "approval-missing", 409, "Approval missing";
    /// An entry has changed since the change has recorded it. Nothing was written.
    ChangeStale = "change-stale", 409, "Change stale";
    /// The state of the change does not allow this step. Nothing was written.
    ChangeConflict = "change-conflict", 409, "Change conflict";
    /// The setting `hooks.allow` does not name the receiver. Nothing was written.
    HookNotAllowed = "hook-not-allowed", 422, "Hook not allowed";
    /// It would break a rule of inheritance: no cycle, no missing parent, at most 8 parents and levels, no fewer approvals.
    InheritanceConflict = "inheritance-conflict", 409, "Inheritance conflict";
    /// A secret cannot become plain, or the nodes lack a master key for the request.
    SecretConflict = "secret-conflict", 409, "Secret conflict";
    /// This node lacks the master key of the cluster. Another node may have it.
    SecretUnavailable = "secret-unavailable", 503, "Secret unavailable";
    /// Spring would give these values to a profile that needs more approvals, or stages. Nothing was written.
    WeakSource = "weak-source", 409, "Weak source";
}

impl fmt::Display for Slug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slugs_of_the_contract_are_all_here_and_no_others() {
        let contract = "not-found method-not-allowed unauthorized forbidden invalid-request invalid-cursor \
            cursor-expired invalid-value payload-too-large header-too-large unsupported-media-type not-acceptable \
            precondition-failed idempotency-mismatch namespace-not-empty membership-conflict api-key-exists quota-exceeded \
            different-groups group-conflict upgrade-in-progress not-a-member \
            version-not-reached version-unknown compacted no-leader not-leader outcome-unknown rate-limited overloaded \
            storage-full not-implemented internal change-required schema-violation approval-missing change-stale \
            change-conflict hook-not-allowed inheritance-conflict secret-conflict secret-unavailable weak-source";
        let ours: Vec<&str> = Slug::ALL.iter().map(|slug| slug.as_str()).collect();
        assert_eq!(ours, contract.split_whitespace().collect::<Vec<_>>());
    }
}
