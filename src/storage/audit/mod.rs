//! The Audit actor: answers queries about changes, and verifies in the background that no event was altered, removed or
//! added.

mod actor;
pub mod chain;
mod json;
mod verifier;

#[cfg(test)]
mod tests;

pub use actor::{AuditError, AuditHandle, AuditPage, AuditRecord, AuditStatus, AuditValue, with_values};
pub use json::Recipient;
pub use verifier::{Break, Verification};
