//! The values of [`PlanNote::kind`](confman_core::wire::PlanNote::kind), and what each kind of warning does to a write.

pub const FILE: &str = "file";
pub const EMPTY: &str = "empty";
pub const INVALID: &str = "invalid";
pub const MISSING: &str = "missing";
pub const SECRET: &str = "secret";
pub const SETTINGS: &str = "settings";
pub const PROMOTE_NEVER: &str = "promote-never";
pub const TYPE_CHANGE: &str = "type-change";
pub const VARIABLE_CLASH: &str = "variable-clash";
pub const BROKEN_REFERENCE: &str = "broken-reference";
pub const UNRESOLVED_REFERENCE: &str = "unresolved-reference";
pub const EMPTY_SECRET: &str = "empty-secret";
pub const PLACEHOLDER: &str = "placeholder";
pub const SOPS: &str = "sops";
pub const CIPHERTEXT: &str = "ciphertext";
pub const UNSET_SECRET: &str = "unset-secret";
pub const UNPAIRED_SECRET: &str = "unpaired-secret";
pub const PARTIAL_SERIES: &str = "partial-series";
pub const OVERRIDES_SECRET: &str = "overrides-secret";
pub const CREDENTIAL: &str = "credential";
pub const POSSIBLE_CREDENTIAL: &str = "possible-credential";
pub const OLD_VALUES: &str = "old-values";
pub const UNKNOWN_PARENT: &str = "unknown-parent";
pub const UNKNOWN_DESCENDANTS: &str = "unknown-heirs";
/// Only nodes of version 0.6.0 send it.
pub const UNREADABLE_DESCENDANTS: &str = "unreadable-heirs";
pub const STOPS_INSTANCES: &str = "stops-instances";
pub const UNKNOWN_INSTANCES: &str = "unknown-instances";
pub const CHANGES_MEANING: &str = "changes-meaning";
pub const ROUND_TRIP: &str = "round-trip";
pub const LAYOUT: &str = "layout";
pub const REPLACED_KEYS: &str = "replaced-keys";
pub const NEW_NAMESPACE: &str = "new-namespace";
pub const ASSIGNMENT: &str = "assignment";
pub const SECRET_REFERENCE: &str = "secret-reference";
pub const DISARMS_REVERT: &str = "disarms-revert";
pub const BLOCKS_REVERT: &str = "blocks-revert";
pub const UNCHECKED: &str = "unchecked";
pub const NO_ENTRIES: &str = "no-entries";
pub const CHANGED: &str = "changed";
pub const ERASED: &str = "erased";
pub const FORBIDDEN: &str = "forbidden";
pub const IRREVERSIBLE: &str = "irreversible";
pub const OUTSIDE: &str = "outside";

/// What a warning does to a write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Severity {
    /// The harm is known. Nothing is written unless the caller allows the kind.
    Stops,
    /// A value may be wrong. It informs, and `--deny-warnings` refuses it. Pipelines depend on this set.
    Deniable,
    /// It informs of something that may surprise.
    Advisory,
    /// It informs of something that no correction of the write avoids.
    Fact,
}

/// All kinds of warnings. The commands and the console have no other rule.
const WARNINGS: &[(&str, Severity)] = &[
    (EMPTY_SECRET, Severity::Stops),
    (PLACEHOLDER, Severity::Stops),
    (SOPS, Severity::Stops),
    (CIPHERTEXT, Severity::Stops),
    (CREDENTIAL, Severity::Stops),
    (OVERRIDES_SECRET, Severity::Stops),
    (UNPAIRED_SECRET, Severity::Stops),
    (PARTIAL_SERIES, Severity::Stops),
    (BROKEN_REFERENCE, Severity::Stops),
    (VARIABLE_CLASH, Severity::Stops),
    (STOPS_INSTANCES, Severity::Stops),
    (BLOCKS_REVERT, Severity::Stops),
    (CHANGES_MEANING, Severity::Stops),
    (NO_ENTRIES, Severity::Stops),
    (ASSIGNMENT, Severity::Stops),
    (FILE, Severity::Deniable),
    (TYPE_CHANGE, Severity::Deniable),
    (UNSET_SECRET, Severity::Deniable),
    (POSSIBLE_CREDENTIAL, Severity::Deniable),
    (UNRESOLVED_REFERENCE, Severity::Deniable),
    (ROUND_TRIP, Severity::Deniable),
    (UNKNOWN_DESCENDANTS, Severity::Deniable),
    (UNREADABLE_DESCENDANTS, Severity::Deniable),
    (NEW_NAMESPACE, Severity::Advisory),
    (SECRET_REFERENCE, Severity::Advisory),
    (DISARMS_REVERT, Severity::Advisory),
    (OLD_VALUES, Severity::Fact),
    (UNKNOWN_PARENT, Severity::Fact),
    (UNKNOWN_INSTANCES, Severity::Fact),
    (LAYOUT, Severity::Fact),
    (REPLACED_KEYS, Severity::Fact),
    (UNCHECKED, Severity::Fact),
];

/// A kind, and a milder one that is allowed with it.
const IMPLIED: &[(&str, &str)] = &[
    (EMPTY_SECRET, UNSET_SECRET),
    (PLACEHOLDER, UNSET_SECRET),
    (CIPHERTEXT, UNSET_SECRET),
    (CREDENTIAL, POSSIBLE_CREDENTIAL),
    (BROKEN_REFERENCE, UNRESOLVED_REFERENCE),
];

fn severity(kind: &str) -> Option<Severity> {
    WARNINGS.iter().find(|(name, _)| *name == kind).map(|(_, severity)| *severity)
}

/// All kinds of warnings.
pub fn warnings() -> Vec<&'static str> {
    WARNINGS.iter().map(|(name, _)| *name).collect()
}

/// Whether a warning stops the write, unless the caller allows it.
pub fn stops(kind: &str) -> bool {
    severity(kind) == Some(Severity::Stops)
}

/// Whether `--deny-warnings` refuses a warning.
pub fn is_deniable(kind: &str) -> bool {
    matches!(severity(kind), Some(Severity::Stops | Severity::Deniable))
}

/// Whether a warning states a fact. No correction of a plan avoids it.
pub fn only_informs(kind: &str) -> bool {
    severity(kind) == Some(Severity::Fact)
}

/// Whether a caller who allows the kind `allowed` accepts a warning of `kind`.
pub fn allows(allowed: &str, kind: &str) -> bool {
    allowed == kind || IMPLIED.contains(&(allowed, kind))
}
