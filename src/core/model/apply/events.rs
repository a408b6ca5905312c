//! Appends the audit events of a command to the chain.

use super::Transition;
use crate::base::LogId;
use crate::model::{Action, AuditEvent, Digest, EventId, Key, Namespace, Notes, View};

/// The contents of an audit event, except who, when, and its place in the chain.
pub(super) struct ChangeDetails<'a> {
    pub action: Action,
    pub namespace: Option<&'a Namespace>,
    pub key: Option<&'a Key>,
    pub old_digest: Option<Digest>,
    pub new_digest: Option<Digest>,
    pub old_revision: Option<LogId>,
}

impl<'a> ChangeDetails<'a> {
    /// Without digests.
    pub fn bare(action: Action, namespace: Option<&'a Namespace>, key: Option<&'a Key>) -> ChangeDetails<'a> {
        ChangeDetails { action, namespace, key, old_digest: None, new_digest: None, old_revision: None }
    }
}

impl<V: View> Transition<'_, V> {
    /// Appends the audit event of a change that has an effect.
    pub(super) fn record(&mut self, details: ChangeDetails<'_>) {
        let n = u32::try_from(self.effects.events.len()).expect("a command creates a few events for each key");
        let series = match details.action {
            Action::ConfigSet | Action::ConfigDelete | Action::NamespaceSet | Action::NamespaceDelete => self.series,
            _ => None,
        };
        let notes = Notes { series, ..self.notes.clone() };
        let mut event = AuditEvent {
            id: EventId { revision: self.at, n },
            timestamp: self.effects.log_time,
            action: details.action,
            actor: self.command.actor.clone(),
            request_id: self.command.request_id.clone(),
            namespace: details.namespace.cloned(),
            key: details.key.cloned(),
            old_digest: details.old_digest,
            new_digest: details.new_digest,
            old_revision: details.old_revision,
            notes: (notes != Notes::default()).then(|| Box::new(notes)),
            previous_hash: self.audit_head,
            hash: self.audit_head,
        };
        event.hash = event.chained_hash();
        self.audit_head = event.hash;
        self.effects.events.push(event);
    }
}
