//! Changes for watchers that no store on this node has completely.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use confman_core::base::limits::{WATCH_BYTES, limits};
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::{BoxFuture, StoreError, Work};
use confman_core::model::{Key, Namespace};
use confman_storage::keys::{Changed, ChangedPage, KeyChange};
use confman_storage::watch::{Ended, Filter, Hub, Since, Source, Watcher};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::contacts::Contacts;
use super::gateway::Gateway;
use super::locator::{Locator, is_watched};
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::read::watch::{Changes, encode_event, taken_after};
use crate::replica::{ApiHandle, Freshness, ReadError};

limits! {
    /// The pause after no replica has responded.
    RETRY_PAUSE: Duration = Duration::from_millis(200);
    /// After so many questions without a change, the hub gets to check whether it still has watchers.
    IDLE_ROUNDS_MAX: usize = 20;
    /// How long a replica waits for an [`AwaitIndex`].
    ADVANCE_WAIT: Duration = Duration::from_millis(800);
}

/// Opens watches, and gets their changes from other nodes if necessary.
pub struct Watches {
    pub(super) groups: Arc<Locator>,
    pub(super) contacts: Arc<Contacts>,
    pub(super) gateway: Arc<Gateway>,
    /// The hubs of the groups that are watched without a replica on this node.
    remote_hubs: Mutex<BTreeMap<GroupId, Hub>>,
    have_ended: AtomicBool,
}

impl Watches {
    pub(crate) fn new(groups: &Arc<Locator>, contacts: &Arc<Contacts>, gateway: &Arc<Gateway>) -> Arc<Watches> {
        Arc::new(Watches {
            groups: groups.clone(),
            contacts: contacts.clone(),
            gateway: gateway.clone(),
            remote_hubs: Mutex::default(),
            have_ended: AtomicBool::default(),
        })
    }

    /// Watches one group after `from`, which defaults to its newest revision.
    pub(super) async fn watch_group(
        self: &Arc<Self>,
        group: GroupId,
        from: Option<LogId>,
        filter: Filter,
        wanted: &Wanted,
    ) -> Result<Watcher, ReadError> {
        let began = self.groups.host().clock.now();
        if let Some(replica) = self.watched_replica(group, &filter) {
            replica.fresh(&wanted.of(group)).await?;
            let timeout = self.groups.with_time_left(wanted, began).timeout;
            replica.fresh(&Freshness { min_version: from, timeout, ..Freshness::default() }).await?;
            return Ok(self.unless_stalled(group, replica.watch(from, filter)).await??.value);
        }
        if let Some(from) = from {
            // The replica waits for the position, and checks it. Before the birth, group 0 has the same entries.
            self.gateway
                .head(from.group(), &Wanted { versions: [from].into_iter().collect(), ..wanted.only_timeout() })
                .await?;
        }
        let head = self.gateway.head(group, &self.groups.with_time_left(wanted, began)).await?;
        self.groups.note_seen(group, Some(head));
        let new_hub = || {
            Hub::new(self.groups.host(), Arc::new(RemoteChanges { watches: Arc::downgrade(self), group }), encode_event)
        };
        let hub = self.remote_hubs().entry(group).or_insert_with(new_hub).clone();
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
        let is_remote = || self.remote_hubs().get(&group).is_some_and(|hub| hub.serves(watcher));
        self.watched_replica(group, watcher.filter()).is_none() && !is_remote()
    }

    async fn changes(&self, group: GroupId, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        self.gateway
            .ask(group, &Wanted::default(), ChangesAfter { after, filter })
            .await
            .map_err(|_| Ended::Unavailable(group))
    }

    /// The changes in the log of group 0, including those whose rows have moved to other groups since. So a
    /// transaction that changed both sides of a later split is still one revision.
    pub(crate) async fn changes_before_splits(&self, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        let view = self.groups.main().shared.backend.state.view();
        if let Some(oldest) = view.floor().filter(|oldest| after < oldest.index) {
            return Ok(Since::Compacted { oldest, current: view.applied().unwrap_or_default() });
        }
        let taken = BTreeMap::from_iter(taken_after(&view, after));
        let own_filter = filter.clone();
        let others = taken.clone();
        let read = move || {
            let is_here = |namespace: &Namespace| !others.contains_key(&view.registry().routes.group_of(namespace));
            view.read_changed_with_parents(
                after,
                &|namespace, key| own_filter.matches(namespace, key) && is_here(namespace),
                WATCH_BYTES.get(),
            )
        };
        let ChangedPage { mut revisions, mut upto } =
            self.groups.host().offload(Work::Read, read).await.map_err(Ended::Failed)?;
        for (group, birth) in taken {
            if !is_watched(&self.groups.registry(), &filter, group) {
                continue;
            }
            let page = match self.changes(group, after, filter.clone()).await? {
                Since::Changed(page) => page,
                other => return Ok(other),
            };
            if page.upto.index < birth {
                upto = upto.min(page.upto);
            }
            revisions.extend(page.revisions);
        }
        let mut merged: BTreeMap<LogId, Vec<KeyChange>> = BTreeMap::new();
        // The own revisions of the other groups have higher terms.
        for changed in revisions.into_iter().filter(|changed| changed.revision <= upto) {
            merged.entry(changed.revision).or_default().extend(changed.changes);
        }
        merged.values_mut().for_each(|changes| changes.sort_by_key(|change| change.n));
        let revisions = merged.into_iter().map(|(revision, changes)| Changed { revision, changes }).collect();
        Ok(Since::Changed(ChangedPage { revisions, upto }))
    }

    fn remote_hubs(&self) -> MutexGuard<'_, BTreeMap<GroupId, Hub>> {
        self.remote_hubs.lock().expect("no holder of this lock can panic")
    }

    /// The number of watchers on this node, in all groups.
    pub(crate) fn watchers(&self) -> usize {
        let local: usize = self.groups.main().all_replicas().map(|replica| replica.shared.watches.watchers()).sum();
        local + self.remote_hubs().values().map(Hub::watchers).sum::<usize>()
    }

    /// Ends the watches of all groups, permanently.
    pub(crate) fn end(&self) {
        self.have_ended.store(true, Ordering::Release);
        self.groups.replicas().iter().for_each(ApiHandle::end_watches);
        self.remote_hubs().values().for_each(Hub::end);
        self.groups.main().end_watches();
    }

    pub(crate) fn have_ended(&self) -> bool {
        self.have_ended.load(Ordering::Acquire)
    }
}

/// The changes of a group on other nodes. All watchers of this node share one reader.
struct RemoteChanges {
    watches: Weak<Watches>,
    group: GroupId,
}

impl Source for RemoteChanges {
    fn changed_since(&self, _: LogIndex, _: &dyn Fn(&Namespace, &Key) -> bool, _: usize) -> Result<Since, StoreError> {
        Ok(Since::Elsewhere)
    }

    fn elsewhere_upto(&self, applied: LogIndex) -> Option<LogIndex> {
        Some(applied)
    }

    fn before_last(&self, _: u64) -> Result<LogId, StoreError> {
        Ok(self.watches.upgrade().and_then(|watches| watches.groups.note_seen(self.group, None)).unwrap_or_default())
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        let watches = self.watches.clone();
        let group = self.group;
        Box::pin(async move {
            for _ in 0..IDLE_ROUNDS_MAX.get() {
                let Some(watches) = watches.upgrade() else { return false };
                if watches.groups.note_seen(group, None).is_some_and(|seen| seen.index >= index) {
                    return true;
                }
                if watches.gateway.ask(group, &Wanted::default(), AwaitIndex { index }).await.is_err() {
                    watches.groups.host().sleep(RETRY_PAUSE.get()).await;
                }
            }
            true
        })
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        let watches = self.watches.upgrade();
        let group = self.group;
        Box::pin(async move { watches.ok_or(Ended::Stopped)?.changes(group, after, filter).await })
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

/// Requests a page of the changes that match a filter.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ChangesAfter {
    after: LogIndex,
    filter: Filter,
}

impl Rpc for ChangesAfter {
    const KIND: RpcKind = RpcKind::Changes;
    type Response = Since;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let ChangesAfter { after, filter } = self;
        let changes = Changes(on.replica.shared.backend.state.clone(), on.replica.downgrade());
        let read = move || {
            let since =
                changes.changed_since(after, &|namespace, key| filter.matches(namespace, key), WATCH_BYTES.get())?;
            Ok(Encoded::new(&since))
        };
        on.groups.host().offload(Work::Read, read).await
    }
}
