//! Audit events as clients and receivers of hooks see them.
//!
//! The past of a secret needs the right to secrets. So does everything against which a guess at it could be tested:
//!
//! - The digest of a value that is concealed or erased, or that the history has lost. Nothing tells what that one was.
//! - The hashes of the chain, and the digests of change requests. They cover values of any namespace.

use confman_core::base::{Level, LogId};
use confman_core::model::{Action, ChainHash, Digest, Grants, Role};
use confman_core::wire::{AuditEvent, WITHHELD_DIGEST};

use crate::audit::{AuditRecord, AuditValue};

/// Who gets an event.
#[derive(Clone, Copy)]
pub struct Recipient<'a> {
    /// With its rights to secrets.
    pub rights: &'a Grants,
    /// The format level of the cluster.
    pub level: Level,
}

impl Recipient<'_> {
    /// Whether it may see the hashes that cover the values of all namespaces.
    pub fn may_see_hashes(&self) -> bool {
        self.level < Level::PRIVATE_PAST || self.rights.require(Role::Secrets, None).is_ok()
    }

    fn has_right(&self, record: &AuditRecord) -> bool {
        self.rights.require(Role::Secrets, record.event.namespace.as_ref()).is_ok()
    }

    /// Whether it gets an earlier value of a secret with this record.
    pub fn gets_secret(&self, record: &AuditRecord) -> bool {
        let is_concealed = |value: &AuditValue| matches!(value, AuditValue::Concealed(_));
        (is_concealed(&record.old_value) || is_concealed(&record.new_value)) && self.has_right(record)
    }

    /// The event, without what it may not see.
    pub fn show(&self, record: AuditRecord) -> AuditEvent {
        let has_right = self.has_right(&record);
        let AuditRecord { event, old_value, new_value } = record;
        let is_of_entry = matches!(event.action, Action::ConfigSet | Action::ConfigDelete);
        let is_of_change = event.action.as_str().starts_with("change.");
        let digest = |digest: Option<Digest>, value: &AuditValue, written_at: Option<LogId>| {
            let is_private = match value {
                AuditValue::Plain(_) | AuditValue::Encrypted => false,
                AuditValue::Concealed(_) => true,
                AuditValue::Absent => is_of_entry && self.level >= Level::PRIVATE_PAST,
            };
            digest.map(|digest| match written_at {
                // A revert needs to know that there was a value, and whether two events have the same one.
                Some(revision) if is_private && !has_right => format!("{WITHHELD_DIGEST}:{revision}"),
                None if is_private && !has_right => WITHHELD_DIGEST.to_owned(),
                _ if is_of_change && !self.may_see_hashes() => WITHHELD_DIGEST.to_owned(),
                _ => digest.to_string(),
            })
        };
        let text = |value: AuditValue| match value {
            AuditValue::Plain(text) => Some(text),
            AuditValue::Concealed(text) => has_right.then_some(text),
            AuditValue::Absent | AuditValue::Encrypted => None,
        };
        let hash = |hash: ChainHash| if self.may_see_hashes() { hex::encode(hash) } else { String::new() };
        let notes = event.notes.unwrap_or_default();
        AuditEvent {
            id: event.id.to_string(),
            timestamp: event.timestamp.to_string(),
            action: event.action.to_string(),
            actor: event.actor,
            namespace: event.namespace.map(|namespace| namespace.to_string()).unwrap_or_default(),
            key: event.key.map(|key| key.to_string()),
            old_digest: digest(event.old_digest, &old_value, event.old_revision),
            new_digest: digest(event.new_digest, &new_value, Some(event.id.revision)),
            old_value: text(old_value),
            new_value: text(new_value),
            change: notes.change,
            override_reason: notes.override_reason,
            detail: notes.detail,
            series: notes.series.map(|series| series.to_string()),
            revision: event.id.revision.to_string(),
            request_id: event.request_id.to_string(),
            previous_hash: hash(event.previous_hash),
            hash: hash(event.hash),
        }
    }
}
