//! The audit events of what namespaces inherit. An event stays in its group, and the group of its namespace knows the heirs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::replica::Question;
use super::{Groups, Wanted};
use crate::api::ReadError;
use crate::base::{GroupId, Level};
use crate::host::StoreError;
use crate::keys::StateView;
use crate::model::{AuditEvent, EventId, Grant, Grants, Namespace, Role};

/// Whose inherited events are wanted. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) enum Inheritors {
    Only(Namespace),
    Within(Namespace),
}

impl Inheritors {
    pub(super) fn have_inherited(&self, view: &StateView, events: &[AuditEvent]) -> Result<Vec<bool>, StoreError> {
        match self {
            Inheritors::Only(heir) => view.inherited_by(std::slice::from_ref(heir), events),
            Inheritors::Within(top) => view.inherited_by(&view.namespaces_within(top)?, events),
        }
    }
}

impl Groups {
    /// Those of the events that the heirs have inherited.
    pub(in crate::api) async fn inherited_events(
        &self,
        heirs: &Inheritors,
        events: &[AuditEvent],
    ) -> Result<BTreeSet<EventId>, ReadError> {
        let (Inheritors::Only(top) | Inheritors::Within(top)) = heirs;
        self.between_splits(|| async {
            let (registry, mut by_group) = (self.registry(), BTreeMap::<GroupId, Vec<AuditEvent>>::new());
            for event in events.iter().filter(|event| event.is_inheritable()) {
                let owner = event.namespace.as_ref().map(|namespace| registry.routes.group_of(namespace));
                owner.into_iter().for_each(|owner| by_group.entry(owner).or_default().push(event.clone()));
            }
            by_group.retain(|group, _| registry.routes.groups_under(top).contains(group));
            let mut found = BTreeSet::new();
            for (group, events) in by_group {
                let ids = Vec::from_iter(events.iter().map(|event| event.id));
                let answers: Vec<bool> =
                    self.ask(group, &Wanted::default(), Question::InheritedBy(heirs.clone(), events)).await?;
                found.extend(ids.into_iter().zip(answers).filter(|(_, is)| *is).map(|(id, _)| id));
            }
            Ok(found)
        })
        .await
    }

    /// Grants on the namespaces whose events an heir may have inherited.
    pub(super) async fn grants_on_sources(&self, heir: &Namespace, wanted: &Wanted) -> Result<Grants, ReadError> {
        if !self.has_level(Level::TEAMS).await? {
            return Err(ReadError::UpgradeInProgress);
        }
        let ask = || self.ask::<Vec<Namespace>>(self.group_of(heir), wanted, Question::AncestorsEver(heir.clone()));
        let sources =
            self.between_splits(ask).await?.into_iter().map(|it| Grant { prefix: Some(it), role: Role::Reader });
        Ok(Grants::try_from(Vec::from_iter(sources)).unwrap_or_else(|_| Grants::everywhere(Role::Reader)))
    }
}
