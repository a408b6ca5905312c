//! Changes for watchers that no store on this node has completely.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::replica::Question;
use super::{GroupRow, Groups, Wanted};
use crate::api::replica::actor::WeakApi;
use crate::api::replica::read::watch::{encode_event, swept_after};
use crate::api::{ApiHandle, Filter, Freshness, ReadError, Readiness, Staleness, Watcher};
use crate::base::limits::{WATCH_BYTES, limits};
use crate::base::{GroupId, LogId, LogIndex};
use crate::host::{BoxFuture, StoreError, Work};
use crate::keys::{Changed, ChangedPage, KeyChange};
use crate::model::{Key, Namespace};
use crate::watch::{Ended, Hub, Since, Source};

limits! {
    /// The pause after no replica has responded.
    RETRY_PAUSE: Duration = Duration::from_millis(200);
    /// After so many questions without a change, the hub gets to check whether it still has watchers.
    IDLE_ROUNDS_MAX: usize = 20;
}

impl Groups {
    /// Watches one group after `from`, which defaults to its newest revision.
    pub(super) async fn watch_group(
        &self,
        group: GroupId,
        from: Option<LogId>,
        filter: Filter,
        wanted: &Wanted,
    ) -> Result<Watcher, ReadError> {
        if let Some(replica) = self.watched_replica(group, &filter) {
            replica.fresh(&wanted.of(group)).await?;
            replica.fresh(&Freshness { min_version: from, timeout: wanted.timeout, ..Freshness::default() }).await?;
            return Ok(replica.watch(from, filter).await?.value);
        }
        if let Some(from) = from {
            // The replica waits for the position, and checks it. Before the birth, group 0 has the same entries.
            self.head(from.group(), &Wanted { versions: [from].into_iter().collect(), ..wanted.only_timeout() })
                .await?;
        }
        let head = self.head(group, wanted).await?;
        self.note_seen(group, Some(head));
        let new_hub =
            || Hub::new(self.host(), Arc::new(RemoteChanges { main: self.main.downgrade(), group }), encode_event);
        let hub = self.with_row(group, |row| row.remote_hub.get_or_insert_with(new_hub).clone());
        if self.table().watches_ended.load(Ordering::Acquire) {
            hub.end();
        }
        Ok(hub.watch(from.unwrap_or(head), head, filter).await?)
    }

    /// The replica on this node that a watch uses. A watch of one namespace ends if its replica is cut off, so that the
    /// client goes to another node. A watch of all namespaces goes on, and gets that group from other nodes.
    fn watched_replica(&self, group: GroupId, filter: &Filter) -> Option<ApiHandle> {
        self.local(group).filter(|_| group == GroupId::MAIN || filter.namespace.is_some() || !self.is_cut_off(group))
    }

    /// Whether a watcher uses a replica that has since become damaged, cut off or unwanted.
    pub(super) fn must_reopen(&self, group: GroupId, watcher: &Watcher) -> bool {
        let is_remote = |row: &mut GroupRow| row.remote_hub.as_ref().is_some_and(|hub| hub.serves(watcher));
        self.watched_replica(group, watcher.filter()).is_none() && !self.with_row(group, is_remote)
    }

    /// The watchers of all groups other than group 0.
    pub(in crate::api) fn watchers(&self) -> usize {
        let of_row = |row: &GroupRow| {
            row.replica.iter().map(|api| &api.shared.watches).chain(&row.remote_hub).map(Hub::watchers).sum::<usize>()
        };
        self.rows().values().map(of_row).sum()
    }

    /// Ends the watches of all groups other than group 0, permanently.
    pub(in crate::api) fn end_watches(&self) {
        self.table().watches_ended.store(true, Ordering::Release);
        self.table().rollouts.end_waits();
        self.replicas().iter().for_each(ApiHandle::end_watches);
        self.rows().values().filter_map(|row| row.remote_hub.as_ref()).for_each(Hub::end);
    }

    /// Whether this node may be missing changes of a group.
    pub(in crate::api) fn is_cut_off(&self, group: GroupId) -> bool {
        match self.local(group) {
            Some(replica) => replica.ready() == Readiness::NoLeader || replica.age().staleness == Staleness::Stalled,
            None => self.with_row(group, |row| row.is_cut_off),
        }
    }

    async fn changes(&self, group: GroupId, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        self.ask(group, &Wanted::default(), Question::Changes { after, filter })
            .await
            .map_err(|_| Ended::Unavailable(group))
    }

    /// The changes in the log of group 0, including those whose rows have moved to other groups since. So a
    /// transaction that changed both sides of a later split is still one revision.
    pub(in crate::api) async fn changes_before_splits(&self, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        let view = self.main.shared.backend.state.view();
        if let Some(oldest) = view.floor().filter(|oldest| after < oldest.index) {
            return Ok(Since::Compacted { oldest, current: view.applied().unwrap_or_default() });
        }
        let swept = BTreeMap::from_iter(swept_after(&view, after));
        let (own_filter, others) = (filter.clone(), swept.clone());
        let read = move || {
            let is_here = |namespace: &Namespace| !others.contains_key(&view.registry().routes.group_of(namespace));
            view.changed_with_parents(
                after,
                &|namespace, key| own_filter.matches(namespace, key) && is_here(namespace),
                WATCH_BYTES.get(),
            )
        };
        let ChangedPage { mut revisions, mut upto } =
            self.host().offload(Work::Read, read).await.map_err(Ended::Failed)?;
        for (group, birth) in swept {
            if !super::lists::is_watched(&self.registry(), &filter, group) {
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
}

/// The changes of a group on other nodes. All watchers of this node share one reader.
struct RemoteChanges {
    main: WeakApi,
    group: GroupId,
}

impl Source for RemoteChanges {
    fn changed_since(&self, _: LogIndex, _: &dyn Fn(&Namespace, &Key) -> bool, _: usize) -> Result<Since, StoreError> {
        Ok(Since::Elsewhere)
    }

    fn before_last(&self, _: u64) -> Result<LogId, StoreError> {
        Ok(self.main.upgrade().and_then(|main| main.groups().note_seen(self.group, None)).unwrap_or_default())
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        let (main, group) = (self.main.clone(), self.group);
        Box::pin(async move {
            for _ in 0..IDLE_ROUNDS_MAX.get() {
                let Some(groups) = main.upgrade().map(|main| main.groups()) else { return false };
                if groups.note_seen(group, None).is_some_and(|seen| seen.index >= index) {
                    return true;
                }
                if groups.ask::<()>(group, &Wanted::default(), Question::Advanced(index)).await.is_err() {
                    groups.host().sleep(RETRY_PAUSE.get()).await;
                }
            }
            true
        })
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        let (main, group) = (self.main.upgrade(), self.group);
        Box::pin(async move { main.ok_or(Ended::Stopped)?.groups().changes(group, after, filter).await })
    }
}
