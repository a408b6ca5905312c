//! The audit events of what namespaces inherit. An event stays in its group, and the group of its namespace knows the descendants.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::GroupId;
use confman_core::host::{StoreError, Work};
use confman_core::model::{AuditEvent, EventId, Grant, Grants, Namespace, Role};
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::gateway::Gateway;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::ReadError;

/// Whose inherited events are wanted. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Inheritors {
    Only(Namespace),
    Within(Namespace),
}

impl Inheritors {
    fn have_inherited(&self, view: &StateView, events: &[AuditEvent]) -> Result<Vec<bool>, StoreError> {
        match self {
            Inheritors::Only(descendant) => view.inherited_by(std::slice::from_ref(descendant), events),
            Inheritors::Within(top) => view.inherited_by(&view.namespaces_within(top)?, events),
        }
    }
}

/// Finds the events that namespaces have inherited.
pub(crate) struct InheritedEvents {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl InheritedEvents {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<InheritedEvents> {
        Arc::new(InheritedEvents { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// Those of the events that the descendants have inherited.
    pub(crate) async fn inherited_events(
        &self,
        descendants: &Inheritors,
        events: &[AuditEvent],
        wanted: &Wanted,
    ) -> Result<BTreeSet<EventId>, ReadError> {
        let (Inheritors::Only(top) | Inheritors::Within(top)) = descendants;
        self.groups
            .between_splits(|| async {
                let (registry, mut by_group) = (self.groups.registry(), BTreeMap::<GroupId, Vec<AuditEvent>>::new());
                for event in events.iter().filter(|event| event.is_inheritable()) {
                    let owner = event.namespace.as_ref().map(|namespace| registry.routes.group_of(namespace));
                    owner.into_iter().for_each(|owner| by_group.entry(owner).or_default().push(event.clone()));
                }
                by_group.retain(|group, _| registry.routes.groups_under(top).contains(group));
                let mut found = BTreeSet::new();
                for (group, events) in by_group {
                    let ids: Vec<_> = events.iter().map(|event| event.id).collect();
                    let answers = self
                        .gateway
                        .ask(group, &wanted.only_timeout(), InheritedBy { descendants: descendants.clone(), events })
                        .await?;
                    found.extend(ids.into_iter().zip(answers).filter(|(_, is)| *is).map(|(id, _)| id));
                }
                Ok(found)
            })
            .await
    }

    /// Grants on the namespaces whose events a descendant may have inherited.
    pub(super) async fn grants_on_sources(&self, descendant: &Namespace, wanted: &Wanted) -> Result<Grants, ReadError> {
        let ask = || {
            self.gateway.ask(self.groups.group_of(descendant), wanted, AncestorsEver { namespace: descendant.clone() })
        };
        let sources = self
            .groups
            .between_splits(ask)
            .await?
            .into_iter()
            .map(|ancestor| Grant { prefix: Some(ancestor), role: Role::Reader });
        Ok(Grants::try_from(sources.collect::<Vec<_>>()).unwrap_or_else(|_| Grants::everywhere(Role::Reader)))
    }
}

/// Requests the namespaces from which this one may ever have inherited.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AncestorsEver {
    namespace: Namespace,
}

impl Rpc for AncestorsEver {
    const KIND: RpcKind = RpcKind::AncestorsEver;
    type Response = Vec<Namespace>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let read = move |view: &StateView| Ok(view.ancestors_ever(&self.namespace)?);
        Ok(Encoded::new(&on.replica.look(&on.replica.view()?, read).await?))
    }
}

/// Asks for each event whether it was inherited.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct InheritedBy {
    descendants: Inheritors,
    events: Vec<AuditEvent>,
}

impl Rpc for InheritedBy {
    const KIND: RpcKind = RpcKind::InheritedBy;
    type Response = Vec<bool>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let view = on.replica.view()?;
        let read = move || self.descendants.have_inherited(&view, &self.events);
        Ok(Encoded::new(&on.groups.host().offload(Work::Read, read).await?))
    }
}
