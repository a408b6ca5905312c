//! The audit events of what namespaces inherit. An event stays in its group, and the group of its namespace knows the heirs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::replica::Question;
use super::{Groups, Wanted};
use crate::api::{AuditAnswer, PageRequest, ReadError};
use crate::base::limits::{PAGE_ITEMS_BYTES, limits};
use crate::base::{GroupId, Level, VersionVector, WallTime};
use crate::host::StoreError;
use crate::keys::StateView;
use crate::model::{AuditEvent, EventId, Grant, Grants, Namespace, Role};

limits! {
    /// The number of pages of the audit log that are searched for one effective page.
    PAGES_SEARCHED_MAX: usize = 16;
}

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

    /// Like [`Groups::events`] of one namespace, with the events of what it has inherited.
    pub(in crate::api) async fn effective_events(
        &self,
        heir: &Namespace,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, Option<WallTime>), ReadError> {
        if !self.has_level(Level::TEAMS).await? {
            return Err(ReadError::UpgradeInProgress);
        }
        let ask = || self.ask::<Vec<Namespace>>(self.group_of(heir), wanted, Question::AncestorsEver(heir.clone()));
        let sources =
            self.between_splits(ask).await?.into_iter().map(|it| Grant { prefix: Some(it), role: Role::Reader });
        let sources =
            Arc::new(Grants::try_from(Vec::from_iter(sources)).unwrap_or_else(|_| Grants::everywhere(Role::Reader)));
        let (mut all, mut first) =
            (AuditAnswer { records: Vec::new(), next_cursor: page.cursor.map(str::to_owned) }, None);
        for _ in 0..PAGES_SEARCHED_MAX.get() {
            let rest = PageRequest { limit: page.limit - all.records.len(), cursor: all.next_cursor.as_deref() };
            let (revisions, mut found, until) = self.events(None, sources.clone(), rest, wanted).await?;
            first.get_or_insert((revisions, until));
            let events = Vec::from_iter(found.records.iter().map(|record| record.event.clone()));
            let inherited = self.inherited_events(&Inheritors::Only(heir.clone()), &events).await?;
            found.records.retain(|it| it.event.namespace.as_ref() == Some(heir) || inherited.contains(&it.event.id));
            let bytes: usize = all.records.iter().chain(&found.records).map(|record| record.bytes()).sum();
            if bytes > PAGE_ITEMS_BYTES.get() && !all.records.is_empty() {
                break;
            }
            all.records.extend(found.records);
            all.next_cursor = found.next_cursor;
            if all.next_cursor.is_none() || all.records.len() == page.limit {
                break;
            }
        }
        let (revisions, until) = first.unwrap_or_default();
        Ok((revisions, all, until))
    }
}
