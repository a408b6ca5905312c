//! Audit events as clients and receivers of hooks see them.

use crate::audit::AuditRecord;
use crate::wire::AuditEvent;

impl From<AuditRecord> for AuditEvent {
    fn from(AuditRecord { event, old_value, new_value }: AuditRecord) -> AuditEvent {
        let notes = event.notes.unwrap_or_default();
        AuditEvent {
            id: event.id.to_string(),
            timestamp: event.timestamp.to_string(),
            action: event.action.to_string(),
            actor: event.actor,
            namespace: event.namespace.map(|namespace| namespace.to_string()).unwrap_or_default(),
            key: event.key.map(|key| key.to_string()),
            old_value,
            new_value,
            old_digest: event.old_digest.map(|digest| digest.to_string()),
            new_digest: event.new_digest.map(|digest| digest.to_string()),
            change: notes.change,
            override_reason: notes.override_reason,
            detail: notes.detail,
            revision: event.id.revision.to_string(),
            request_id: event.request_id.to_string(),
            previous_hash: hex::encode(event.previous_hash),
            hash: hex::encode(event.hash),
        }
    }
}
