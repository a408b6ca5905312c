//! What one revision did, whichever group and namespaces it is of.

use confman_core::base::LogId;
use confman_core::model::{Action, Key, Namespace, Role};
use confman_core::wire::{AuditEvent, PlanEvents};

use super::{Reader, Refusal};
use crate::features::repairs::{EarlierValue, Repairs};
use crate::routing::series::SeriesQuery;

impl Reader<'_> {
    /// The events of a revision, without values. If the client may read none, it looks like an unknown one.
    pub async fn events_of(&self, revision: LogId) -> Result<PlanEvents, Refusal> {
        let mut found = PlanEvents::default();
        for record in self.confirmed(self.services.audit.events_of(revision, &self.wanted).await)? {
            let event = &record.event;
            if self.grants().require(Role::Reader, event.namespace.as_ref()).is_err() {
                found.incomplete |= matches!(event.action, Action::ConfigSet | Action::ConfigDelete);
            } else if event.namespace.is_some() || self.grants().allow_somewhere(Role::Admin) {
                // Only the audit log of all namespaces has the events of the cluster, and that is for admins.
                found.events.push(AuditEvent { old_value: None, new_value: None, ..self.recipient().show(record) });
            }
        }
        found.incomplete &= !found.events.is_empty();
        Ok(found)
    }

    /// The revisions of the series of an event that the client has read, oldest first. It may not be able to read all of
    /// them. Each group gives up to `limit`.
    pub async fn series_of(&self, event: &AuditEvent, limit: usize) -> Result<Vec<LogId>, Refusal> {
        let Some(series) = event.series.as_ref().and_then(|text| text.parse().ok()) else { return Ok(Vec::new()) };
        self.confirmed(self.services.audit.revisions_of(SeriesQuery { series, limit }, &self.wanted).await)
    }

    /// The revision that was read, and what each entry got at its revision, for a draft that restores them. Secrets are
    /// encrypted, and no value may be shown.
    pub async fn earlier_values(
        &self,
        wanted: Vec<(Namespace, Key, LogId)>,
    ) -> Result<(LogId, Vec<EarlierValue>), Refusal> {
        wanted.iter().try_for_each(|(namespace, ..)| self.require_role(Role::Writer, Some(namespace)))?;
        self.confirmed(Repairs::new(&self.services.rollouts).earlier_values(wanted).await)
    }
}
