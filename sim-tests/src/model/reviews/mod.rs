//! Change requests, policies and hooks.
//!
//! | file | purpose |
//! |---|---|
//! | `policies.rs` | which policies apply, their schemas, and what they allow a direct write |
//! | `policy_warnings.rs` | the warnings of a new policy |
//! | `profiles.rs` | the writes to sources of Spring that policies refuse |
//! | `makers.rs` | the approvals that count once, because one admin has made their keys |
//! | `descendants.rs` | what policies ask of ancestors, and what descendants learn of overrides |
//! | `changes.rs` | a change request as a row, and how the API shows it in a state |
//! | `steps.rs` | the steps of a change request, and its timers |
//! | `disarming.rs`, `warnings.rs` | the warnings for writes over an unconfirmed one, and the other warnings of writes |
//! | `rollouts.rs`, `instances.rs` | its stages, and what its canaries get |
//! | `canaries.rs` | the shares of its stages, and what its canaries have proved |
//! | `endings.rs` | when the leader may abort or pass a stage |
//! | `reports/` | the lists of instances, and which instances can be canaries |
//! | `machines.rs` | the restarts and the clocks of the nodes |
//! | `required.rs` | the stages that policies require, their overrides, and repairs |
//! | `violations.rs` | the checks of current values against schemas |
//! | `hooks.rs`, `hooks/` | hooks as rows, and the messages that their receivers must get |
//! | `leftovers.rs` | what stays when an API key is revoked |
//! | `reads.rs` | the responses that no log entry decides |

mod canaries;
pub(super) mod changes;
mod descendants;
mod disarming;
mod edits;
mod endings;
mod hooks;
mod instances;
mod leftovers;
mod machines;
mod makers;
mod policies;
mod policy_warnings;
pub(super) mod profiles;
mod reads;
mod reports;
mod required;
mod rollouts;
mod steps;
mod violations;
mod warnings;

pub use canaries::Polls;
pub(super) use changes::{obstacle_to_split, show_again};
pub(super) use descendants::Descendants;
pub use hooks::HookTests;
pub use machines::{CouldAsk, Machines};
pub use policies::Policies;
pub(super) use reads::rows_of;
pub use reports::{PageEnds, Reports};
pub(super) use rollouts::{Decision, may_have_stages};

/// Whether a text matches a pattern, in which `*` stands for any characters.
fn matches(pattern: &str, text: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == text,
        Some((start, rest)) => text
            .strip_prefix(start)
            .is_some_and(|text| (0..=text.len()).any(|n| text.get(n..).is_some_and(|end| matches(rest, end)))),
    }
}

/// The items of an array. Any other value has none.
pub fn items(value: &serde_json::Value) -> &[serde_json::Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
