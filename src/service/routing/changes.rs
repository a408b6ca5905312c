//! Opens and ends the watches of a node. All watchers of a group share one hub.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_storage::watch::{Filter, Hub, Watcher};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::change_sources::{Fetcher, LocalChanges, RemoteChanges, encode_event};
use super::contacts::Contacts;
use super::gateway::Gateway;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::{ApiHandle, Freshness, ReadError};

limits! {
    /// How long a replica waits for an [`AwaitIndex`].
    ADVANCE_WAIT: Duration = Duration::from_millis(800);
}

/// Opens watches, and gets their changes from other nodes if necessary.
pub struct Watches {
    pub(super) groups: Arc<Locator>,
    pub(super) contacts: Arc<Contacts>,
    pub(super) gateway: Arc<Gateway>,
    /// The hubs of the replicas on this node.
    local_hubs: Hubs,
    /// The hubs of the groups that are watched without such a replica.
    remote_hubs: Hubs,
    have_ended: AtomicBool,
}

/// A hub for each group. The lock covers only a look-up, which is cheaper than a message.
#[derive(Default)]
struct Hubs(Mutex<BTreeMap<GroupId, Hub>>);

impl Hubs {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, Hub>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    fn get(&self, group: GroupId) -> Option<Hub> {
        self.lock().get(&group).cloned()
    }

    fn all(&self) -> Vec<Hub> {
        self.lock().values().cloned().collect()
    }
}

impl Watches {
    pub(crate) fn new(groups: &Arc<Locator>, contacts: &Arc<Contacts>, gateway: &Arc<Gateway>) -> Arc<Watches> {
        let watches = Watches {
            groups: groups.clone(),
            contacts: contacts.clone(),
            gateway: gateway.clone(),
            local_hubs: Hubs::default(),
            remote_hubs: Hubs::default(),
            have_ended: AtomicBool::default(),
        };
        watches.add_replica(groups.main());
        Arc::new(watches)
    }

    pub(crate) fn add_replica(&self, replica: &ApiHandle) {
        let group = replica.identity().group;
        let source = LocalChanges {
            state: replica.shared.backend.state.clone(),
            fetcher: (group == GroupId::MAIN).then(|| self.fetcher()),
        };
        self.local_hubs.lock().insert(group, Hub::new(&replica.shared.host, Arc::new(source), encode_event));
    }

    /// Ends the watches that use the replica.
    pub(crate) fn remove_replica(&self, group: GroupId) {
        let removed = self.local_hubs.lock().remove(&group);
        if let Some(hub) = removed {
            hub.end();
        }
    }

    fn fetcher(&self) -> Fetcher {
        Fetcher { groups: self.groups.clone(), gateway: self.gateway.clone() }
    }

    /// Watches one group after `from`, which defaults to its newest revision.
    pub(super) async fn watch_group(
        &self,
        group: GroupId,
        from: Option<LogId>,
        filter: Filter,
        wanted: &Wanted,
    ) -> Result<Watcher, ReadError> {
        let began = self.groups.host().clock.now();
        if let Some((replica, hub)) = self.watched_replica(group, &filter).zip(self.local_hubs.get(group)) {
            replica.fresh(&wanted.of(group)).await?;
            let timeout = self.groups.with_time_left(wanted, began).timeout;
            replica.fresh(&Freshness { min_version: from, timeout, ..Freshness::default() }).await?;
            let watch = async {
                let applied = replica.applied_for_watch(from).await?;
                Ok(hub.watch(from.unwrap_or(applied), applied, filter).await?)
            };
            return self.unless_stalled(group, watch).await?;
        }
        if let Some(from) = from {
            // The replica waits for the position, and checks it. Before the birth, group 0 has the same entries.
            self.gateway
                .head(from.group(), &Wanted { versions: [from].into_iter().collect(), ..wanted.only_timeout() })
                .await?;
        }
        let head = self.gateway.head(group, &self.groups.with_time_left(wanted, began)).await?;
        self.groups.note_seen(group, Some(head));
        let new_hub =
            || Hub::new(self.groups.host(), Arc::new(RemoteChanges { fetcher: self.fetcher(), group }), encode_event);
        let hub = self.remote_hubs.lock().entry(group).or_insert_with(new_hub).clone();
        if self.have_ended() {
            hub.end();
        }
        Ok(hub.watch(from.unwrap_or(head), head, filter).await?)
    }

    /// The replica on this node that a watch uses. A watch of one namespace ends if its replica is cut off, so that the
    /// client goes to another node. A watch of all namespaces goes on, and gets that group from other nodes.
    fn watched_replica(&self, group: GroupId, filter: &Filter) -> Option<ApiHandle> {
        self.groups
            .local(group)
            .filter(|_| group == GroupId::MAIN || filter.namespace.is_some() || !self.contacts.is_cut_off(group))
    }

    /// Whether a watcher uses a replica that has since become damaged, cut off or unwanted.
    pub(super) fn must_reopen(&self, group: GroupId, watcher: &Watcher) -> bool {
        let is_remote = || self.remote_hubs.get(group).is_some_and(|hub| hub.serves(watcher));
        self.watched_replica(group, watcher.filter()).is_none() && !is_remote()
    }

    fn hubs(&self) -> impl Iterator<Item = Hub> {
        self.local_hubs.all().into_iter().chain(self.remote_hubs.all())
    }

    /// The number of watchers on this node, in all groups.
    pub(crate) fn watchers(&self) -> usize {
        self.hubs().map(|hub| hub.watchers()).sum()
    }

    /// Ends the watches of all groups, permanently.
    pub(crate) fn end(&self) {
        self.have_ended.store(true, Ordering::Release);
        self.hubs().for_each(|hub| hub.end());
    }

    pub(crate) fn have_ended(&self) -> bool {
        self.have_ended.load(Ordering::Acquire)
    }
}

/// Waits until a replica has applied this index, or some time has passed.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AwaitIndex {
    pub index: LogIndex,
}

impl AwaitIndex {
    pub async fn wait(self, replica: &ApiHandle) {
        let host = &replica.shared.host;
        let deadline = host.clock.now().after(ADVANCE_WAIT.get());
        host.until(deadline, replica.shared.backend.state.wait_applied(self.index)).await;
    }
}

impl Rpc for AwaitIndex {
    const KIND: RpcKind = RpcKind::Advanced;
    type Response = ();

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        self.wait(on.replica).await;
        Ok(Encoded::new(&()))
    }
}
