//! A watch as one client sees it.
//!
//! All clients share the bytes of an event, unless it is of a secret, or the watch is effective and its namespace has
//! parents. An effective watch follows the namespace and its ancestors, and reads what each of their revisions has
//! changed for the namespace. When parents change, it continues with the new ancestors.
//!
//! A change of parents appears among the changes as a marker, which other watchers skip.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use confman_consensus::raft::Age;
use confman_core::base::{LogId, Monotonic, VersionVector};
use confman_core::model::{Entry, Namespace};
use confman_core::wire::{self, WatchAction, WatchEvent};
use confman_storage::keys::Difference;
use confman_storage::watch::{Event, Filter, Revision};

use crate::features::Reader;
use crate::replica::read::effective::{Inherited, InheritedQuery};
use crate::replica::{ReadAnswer, ReadError};
use crate::routing::changes::Watches;
use crate::routing::disclosure::Disclosures;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::read::LineageQuery;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::routing::{Audience, GroupWatcher, Hidden, Wanted};

/// See the module.
pub struct Feed {
    feeds: Arc<Feeds>,
    watcher: GroupWatcher,
    /// What the client has asked for.
    filter: Filter,
    audience: Audience,
}

/// What one revision has changed for a client.
pub struct Message {
    pub id: LogId,
    /// JSON events and the commas between them, to be concatenated.
    pub events: Vec<Bytes>,
    /// The secrets that are left out: their keys, or in a watch of all namespaces `namespace/-/key`.
    pub withheld: Vec<String>,
}

/// Opens the [`Feed`] of a client.
pub struct Feeds {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    watches: Arc<Watches>,
    disclosures: Arc<Disclosures>,
}

impl Feeds {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        gateway: &Arc<Gateway>,
        watches: &Arc<Watches>,
        disclosures: &Arc<Disclosures>,
    ) -> Arc<Feeds> {
        Arc::new(Feeds {
            groups: groups.clone(),
            gateway: gateway.clone(),
            watches: watches.clone(),
            disclosures: disclosures.clone(),
        })
    }

    /// Like [`Watches::watch`], for a client. With `is_effective`, the filter must name a namespace.
    pub async fn feed(
        self: &Arc<Self>,
        from: VersionVector,
        (filter, is_effective): (Filter, bool),
        audience: Audience,
        wanted: &Wanted,
    ) -> Result<ReadAnswer<Feed>, ReadError> {
        let descendant = filter.namespace.clone().filter(|_| is_effective);
        let followed = descendant.clone().map_or_else(|| filter.clone(), |descendant| following(vec![descendant]));
        let ReadAnswer { applied, value: mut watcher } = self.watches.watch(from, followed, wanted).await?;
        if let Some(descendant) = descendant {
            let start = watcher.start();
            let any = wanted.only_timeout();
            let ask = || {
                self.gateway.ask(
                    self.groups.group_of(&descendant),
                    &any,
                    LineageQuery { namespace: descendant.clone(), at: start },
                )
            };
            let lineage = self.groups.between_splits(ask).await?;
            if lineage.len() > 1 {
                watcher = self.watches.watch([start].into_iter().collect(), following(lineage), &any).await?.value;
            }
        }
        Ok(ReadAnswer { applied, value: Feed { feeds: self.clone(), watcher, filter, audience } })
    }
}

fn following(lineage: Vec<Namespace>) -> Filter {
    Filter { namespace: lineage.first().cloned(), lineage: Some(lineage.into()), ..Filter::default() }
}

impl Feed {
    /// See [`GroupWatcher::position`]. It is not valid after an error, except [`ReadError::Stopping`].
    pub fn position(&self) -> VersionVector {
        self.watcher.position()
    }

    /// See [`GroupWatcher::is_cut_off`].
    pub fn is_cut_off(&self) -> bool {
        self.watcher.is_cut_off()
    }

    pub fn age(&self) -> Age {
        self.watcher.age()
    }

    /// See [`GroupWatcher::next`].
    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Message>, ReadError> {
        while let Some(revision) = self.watcher.next(deadline).await? {
            let message = self.message(revision).await?;
            if message.is_some() || self.feeds.groups.host().clock.now() >= deadline {
                return Ok(message);
            }
        }
        Ok(None)
    }

    /// See [`GroupWatcher::next_ready`].
    pub async fn next_ready(&mut self) -> Result<Option<Message>, ReadError> {
        while let Some(revision) = self.watcher.next_ready() {
            if let Some(message) = self.message(revision).await? {
                return Ok(Some(message));
            }
        }
        Ok(None)
    }

    async fn message(&mut self, revision: Arc<Revision>) -> Result<Option<Message>, ReadError> {
        let mut message = Message { id: revision.id, events: Vec::new(), withheld: Vec::new() };
        let inherits = self.watcher.filter().lineage.as_ref().is_some_and(|lineage| lineage.len() > 1);
        let added = if inherits || revision.is_of_parents() {
            Box::pin(self.add_inherited(&revision, &mut message)).await
        } else if revision.has_secrets() {
            Box::pin(self.add_each(&revision, &mut message)).await
        } else {
            message.events = revision.events(&self.filter);
            Ok(())
        };
        // The position has passed this revision.
        added.map_err(|error| if error == ReadError::Stopping { ReadError::Overloaded } else { error })?;
        Ok(Some(message).filter(|message| !message.events.is_empty() || !message.withheld.is_empty()))
    }

    async fn add_each(&self, revision: &Revision, message: &mut Message) -> Result<(), ReadError> {
        for (_, event) in revision.each(&self.filter).collect::<Vec<_>>() {
            match event {
                Event::Encoded(bytes) => message.push(bytes),
                Event::Secret(change) => {
                    let [before, after] = change.entries().map(Option::<&Entry>::cloned);
                    let (namespace, key) = change.name();
                    self.add(namespace, Difference { key: key.clone(), before, after }, message).await?;
                }
            }
        }
        Ok(())
    }

    async fn add_inherited(&mut self, revision: &Revision, message: &mut Message) -> Result<(), ReadError> {
        let Filter { namespace: Some(descendant), prefix, .. } = self.filter.clone() else { return Ok(()) };
        let changed = revision.each(self.watcher.filter()).map(|(key, _)| key.clone());
        let changed: BTreeSet<_> = changed.filter(|key| key.as_str().starts_with(&prefix)).collect();
        let keys = (!revision.is_of_parents()).then(|| Vec::from_iter(changed));
        if keys.as_ref().is_some_and(Vec::is_empty) {
            return Ok(());
        }
        let Feeds { groups, gateway, watches, .. } = &*self.feeds;
        let any = Wanted::default();
        let request = InheritedQuery { namespace: descendant.clone(), prefix, at: revision.id, keys };
        let ask = || gateway.ask(groups.group_of(&descendant), &any, request.clone());
        let Inherited { lineage, differences } = groups.between_splits(ask).await?;
        if revision.is_of_parents() {
            self.watcher = watches.watch([revision.id].into_iter().collect(), following(lineage), &any).await?.value;
        }
        for difference in differences {
            self.add(&descendant, difference, message).await?;
        }
        Ok(())
    }

    async fn add(&self, namespace: &Namespace, difference: Difference, message: &mut Message) -> Result<(), ReadError> {
        let Difference { key, before, after } = difference;
        if let Some(erased) = after.as_ref().filter(|entry| entry.content.is_erased()) {
            return Err(ReadError::erased(erased, message.id));
        }
        let before = before.filter(|entry| !entry.content.is_erased());
        let action = if after.is_some() { WatchAction::Set } else { WatchAction::Delete };
        let entry = self.show(after, namespace).await?;
        if action == WatchAction::Set && entry.is_none() {
            let place = if self.filter.namespace.is_some() { String::new() } else { format!("{namespace}/-/") };
            message.withheld.push(format!("{place}{key}"));
            return Ok(());
        }
        let previous = self.show(before, namespace).await?;
        let namespace = namespace.to_string();
        let key = key.to_string();
        let revision = message.id.to_string();
        let event = WatchEvent { action, namespace, key, revision, entry, previous };
        message.push(serde_json::to_vec(&event).expect("wire shapes are plain data with string keys").into());
        Ok(())
    }

    /// `None` for a secret that is withheld.
    async fn show(&self, entry: Option<Entry>, descendant: &Namespace) -> Result<Option<wire::Entry>, ReadError> {
        match entry {
            Some(secret) if secret.content.is_sealed => Hidden::withheld(
                self.feeds.disclosures.disclosure_of(&self.audience, &secret).await?.show(secret, descendant),
            ),
            plain => Ok(plain.map(|entry| Reader::masked(entry, descendant))),
        }
    }
}

impl Message {
    fn push(&mut self, event: Bytes) {
        let comma = (!self.events.is_empty()).then_some(Bytes::from_static(b","));
        self.events.extend(comma.into_iter().chain([event]));
    }
}

impl Rpc for InheritedQuery {
    const KIND: RpcKind = RpcKind::Inherited;
    type Response = Inherited;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.replica.inherited(self, on.deadline).await?))
    }
}
