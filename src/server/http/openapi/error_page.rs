//! Generates `src/docs/errors.md` from the table of slugs. The member `docs` of a problem links to its entry.

use confman_core::wire::Slug;
use confman_core::wire::problem::ROLLOUT_REQUIRED;

use super::problems::STAGES_REQUIRED;

const HEAD: &str = "\
# Errors

<!-- Generated. Edit src/server/http/openapi/error_page.rs, and run its test with UPDATE_EXPECT=1. -->

The `type` of a [problem](api.md#errors) ends with one of these names, and commands print it after the status. The `detail`
of the problem says what has happened this time. [Retries](failures.md#retries) says which requests you can repeat.
";

const STAGES_REMEDY: &str = "Create a change, which gets the [required stages](rollouts.md#required-stages).";

/// What the reader does next.
fn remedy(slug: Slug) -> &'static str {
    match slug {
        Slug::NotFound => "Check the names of the namespace and the key, and the path.",
        Slug::MethodNotAllowed | Slug::NotAcceptable => "Each node describes its routes at `/swagger`.",
        Slug::Unauthorized => {
            "Sign in again with `confman login`, or send a valid [API key](access.md). If only some nodes refuse it, see \
             [`api-keys-differ`](alarms.md#api-keys-differ)."
        }
        Slug::Forbidden => "`confman whoami` shows your grants. Ask an admin for [more](access.md).",
        Slug::InvalidRequest => {
            "Unknown parameters and members are refused too. The status is 408 if the request has arrived too slowly."
        }
        Slug::InvalidCursor | Slug::CursorExpired => "Start again with the first page.",
        Slug::InvalidValue => "Correct the value, or name another type, like `string`.",
        Slug::PayloadTooLarge | Slug::HeaderTooLarge => "Stay within the [limits](api.md#limits).",
        Slug::UnsupportedMediaType => "Send `Content-Type: application/json`.",
        Slug::PreconditionFailed => "Read again, and repeat the [conditional request](api.md#conditional-requests).",
        Slug::IdempotencyMismatch => "Use a new [idempotency key](api.md#idempotency-keys) for each request.",
        Slug::NamespaceNotEmpty => "Delete its entries first.",
        Slug::MembershipConflict => "Check the nodes with `confman status`, and see [Change the cluster](operate.md).",
        Slug::ApiKeyExists => {
            "Choose another name, or rotate that key. The name must not be somebody else's principal."
        }
        Slug::QuotaExceeded => "Delete entries, or ask an admin to raise the [quota](api.md#quotas).",
        Slug::DifferentGroups => "Send one request for each [group](groups.md).",
        Slug::GroupConflict => "`confman group list` shows what the [groups](groups.md) are doing.",
        Slug::UpgradeInProgress => "[Finish the upgrade](upgrade.md).",
        Slug::NotAMember => "Then see [the alarm](alarms.md#not-a-member).",
        Slug::VersionNotReached => {
            "A node that starts, [catches up](alarms.md#catching-up) or [waits for an \
             upgrade](upgrade.md#if-the-first-new-node-does-not-become-ready) responds like this."
        }
        Slug::VersionUnknown => "It is of another cluster, or a backup was restored since. Read again without it.",
        Slug::Compacted => "Use a later revision, or keep [more history](operate.md#how-far-back-history-goes).",
        Slug::NoLeader => "Try again. If it lasts, [a majority may be down](alarms.md#no-majority).",
        Slug::NotLeader => "Follow `Location`, as `curl -L` does.",
        Slug::OutcomeUnknown => "Repeat it with the same [idempotency key](api.md#idempotency-keys), or read first.",
        Slug::RateLimited => "Wait for the time in `Retry-After`.",
        Slug::Overloaded => "Use another node, or wait for the time in `Retry-After`.",
        Slug::StorageFull => "[Free some space](alarms.md#disk-full).",
        Slug::NotImplemented => "Only `chunked` is.",
        Slug::Internal => "Look there for the `requestId`, and use another node meanwhile.",
        Slug::ChangeRequired => "[Propose a change](guide-review.md).",
        Slug::SchemaViolation => "`violations` names each value that breaks its [schema](schemas.md).",
        Slug::ApprovalMissing => "Ask a publisher to [approve it](reviews.md).",
        Slug::ChangeStale => "`confman change show` names the entries. [Update the change](reviews.md), or reject it.",
        Slug::ChangeConflict => "`confman change show` has its [state](reviews.md).",
        Slug::HookNotAllowed => "Ask the operators to [allow it](hooks.md).",
        Slug::InheritanceConflict => "See [Inheritance](environments.md#inheritance).",
        Slug::WeakSource => "See [Spring and reviews](spring.md#reviews).",
        Slug::SecretConflict => "See [Secrets](environments.md#secrets).",
        Slug::SecretUnavailable => "[Give it the key](alarms.md#master-key-missing).",
    }
}

#[test]
fn the_page_of_errors_is_up_to_date() {
    let mut errors = vec![(ROLLOUT_REQUIRED, Slug::ChangeRequired.status(), STAGES_REQUIRED, STAGES_REMEDY)];
    errors.extend(Slug::ALL.iter().map(|slug| (slug.as_str(), slug.status(), slug.meaning(), remedy(*slug))));
    errors.sort_unstable();
    let mut page = HEAD.to_owned();
    for (name, status, meaning, remedy) in errors {
        page += &format!("\n## {name}\n\nStatus {status}. {meaning}\n{remedy}\n");
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/errors.md")].assert_eq(&page);
}
