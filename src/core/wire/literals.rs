//! The `#[non_exhaustive]` structs of which another crate names all fields, with [`literal!`](crate::literal).
//!
//! When such a struct grows, the compiler asks for the new field here, and then in each of those literals.

use super::*;
use crate::base::Fields;

/// A field whose type has no default is followed by any value of it.
macro_rules! fields {
    ($($name:ident { $($field:ident $(= $blank:expr)?),+ })+) => {$(
        impl Fields for $name {
            const COUNT: usize = [$(stringify!($field)),+].len();

            fn blank() -> $name {
                $name { $($field: fields!(@blank $($blank)?)),+ }
            }
        }
    )+};
    (@blank) => { Default::default() };
    (@blank $blank:expr) => { $blank };
}

const NO_PAGE: Pagination = Pagination { limit: 0, has_more: false, next_cursor: None };

fields! {
    AccessList { namespace, items, complete }
    ClusterGrant { name, issuer, claim, value, grants, secrets, expires_at, inactive, revision, updated_at, updated_by }
    NamespaceAccess { source, role, reads_secrets }
    NamesRequest { principals }
    NewBackupKey { name, principal, expires_at }
    SetGrantRequest { issuer, claim, value, grants, secrets, expires_at }
    AbortRequest { reason }
    AdvanceRequest { rollout, stage }
    AppliedValues { tag, revision, rollout, for_ms }
    ChangeDiff { namespace, key, base, proposed, stale, live, reaches, reaches_others, inherited, erased }
    ChangeRequest {
        id, state, reason, digest, author, created_at, updated_at, revision, diff, compare, approvals,
        approvals_needed, stale, comments, publish_at, confirm_within, confirm_by, published_at, published_revision,
        reverts, notice, approvals_missing, rollout, rollout_is_default, rollout_required, rollout_min_outcomes,
        progress, last_progress, edited, warnings, editors, self_approval_in
    }
    Edited { by, timestamp, entries }
    EditedEntry { namespace, key, was = EarlierAction::Set, proposed }
    EntryName { namespace, key }
    Erasure { namespace, key, revision, warnings }
    FullEntry {
        namespace, key, value, value_type, version, revision, created_at, updated_at, updated_by, labels, secret, from
    }
    FullNewValue { value, value_type, labels, secret }
    HistoryList { items, revision, pagination = NO_PAGE }
    Hook {
        name, url, namespace, actions, format, values, secret, paused, position, lag, responses, updated_at,
        updated_by, revision, effective
    }
    InheritedValue { from, content }
    Instance {
        namespace, name, principal, processes, status, revision, rollout, age_ms, labels, rejected, healthy, fate,
        replaced, crashed, outcomes, fails_requests, needs_restart
    }
    InstanceList { items, unreachable, reporting, pagination = NO_PAGE }
    MissingApprovals { namespace, count }
    Outcomes { ok, failed }
    Plan { steps, warnings, problems, skipped, unchanged, format, transactions, restore, change, written }
    PlanEdit { key, set }
    PlanNote { kind, message, namespace, key, line }
    PlanPromotion { from, keys, secrets, prune }
    PlanRevert { revision, also, secrets, events_only, by_revision }
    PlanRollback { to, keys, keep_secrets, by_revision }
    PlanStep { namespace, key, change = DiffChange::Added, deletes, before, after, reaches, line }
    PlanValue { value, value_type, labels, secret, from }
    Policy {
        prefix, approvals, self_approval, schemas, updated_at, updated_by, revision, check_formats, required, rollout,
        rollout_required, rollout_min_outcomes, warnings
    }
    PolicyCheck { violations, has_more, warnings }
    PublishRequest { digest, no_rollout }
    RecentDiff { action, namespace, key, created, secret, old, new, detail }
    RecentList { problems, items, missing, revision, pagination = NO_PAGE }
    RecentProblem { kind, namespace, others, message, change, after, since, failing, healthy, writes, revert, keys }
    RecentRevert { revisions, has_secrets, secrets }
    RecentRevision {
        revision, timestamp, actor, author, change, reason, override_reason, namespaces, count, diffs, revertible,
        continues, reverts
    }
    RejectRequest { reason }
    Rejection { tag, rollout, key, error }
    ReportingInstances { names, processes, principals, warnings }
    Restore { namespace, key, revision }
    Rollout { stages, timeout, tolerate_percent, principals }
    RolloutProgress { rollout, stage, canaries, baking_since, deadline }
    RolloutStage { percent, bake, labels }
    RotateHookRequest { keep_old }
    SetHookRequest { url, namespace, actions, format, values, effective }
    SetPolicyRequest {
        approvals, self_approval, schemas, check_formats, required, rollout, rollout_required, rollout_min_outcomes
    }
    SkipMessageRequest { revision }
}
