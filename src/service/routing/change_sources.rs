//! Where watches get their changes: from a replica on this node, from other nodes, or from both sides of a split.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::{WATCH_BYTES, limits};
use confman_core::base::{GroupId, Level, LogId, LogIndex};
use confman_core::host::{BoxFuture, StoreError, Work};
use confman_core::model::{Key, KeyState, Namespace};
use confman_core::wire::{WatchAction, WatchEvent};
use confman_storage::keys::{Changed, ChangedPage, KeyChange, StateView};
use confman_storage::watch::{Ended, Filter, Since, Source};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::changes::AwaitIndex;
use super::gateway::Gateway;
use super::locator::{Locator, is_watched};
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::State;

limits! {
    /// The pause after no replica has responded.
    RETRY_PAUSE: Duration = Duration::from_millis(200);
    /// After so many questions without a change, the hub gets to check whether it still has watchers.
    IDLE_ROUNDS_MAX: usize = 20;
}

/// Gets changes from the replicas of any group, on whichever node.
#[derive(Clone)]
pub(super) struct Fetcher {
    pub groups: Arc<Locator>,
    pub gateway: Arc<Gateway>,
}

impl Fetcher {
    async fn changes(&self, group: GroupId, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        self.gateway
            .ask(group, &Wanted::default(), ChangesAfter { after, filter })
            .await
            .map_err(|_| Ended::Unavailable(group))
    }

    /// The changes in the log of group 0, including those whose rows have moved to other groups since. So a
    /// transaction that changed both sides of a later split is still one revision.
    async fn changes_before_splits(&self, after: LogIndex, filter: Filter) -> Result<Since, Ended> {
        let view = self.groups.main().shared.backend.state.view();
        if let Some(oldest) = view.floor().filter(|oldest| after < oldest.index) {
            return Ok(Since::Compacted { oldest, current: view.applied().unwrap_or_default() });
        }
        let taken: BTreeMap<_, _> = taken_after(&view, after).collect();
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
}

/// The changes of a group on other nodes. All watchers of this node share one reader.
pub(super) struct RemoteChanges {
    pub fetcher: Fetcher,
    pub group: GroupId,
}

impl Source for RemoteChanges {
    fn changed_since(&self, _: LogIndex, _: &dyn Fn(&Namespace, &Key) -> bool, _: usize) -> Result<Since, StoreError> {
        Ok(Since::Elsewhere)
    }

    fn elsewhere_upto(&self, applied: LogIndex) -> Option<LogIndex> {
        Some(applied)
    }

    fn before_last(&self, _: u64) -> Result<LogId, StoreError> {
        Ok(self.fetcher.groups.note_seen(self.group, None).unwrap_or_default())
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        let Fetcher { groups, gateway } = self.fetcher.clone();
        let group = self.group;
        Box::pin(async move {
            for _ in 0..IDLE_ROUNDS_MAX.get() {
                if groups.note_seen(group, None).is_some_and(|seen| seen.index >= index) {
                    return true;
                }
                if gateway.ask(group, &Wanted::default(), AwaitIndex { index }).await.is_err() {
                    groups.host().sleep(RETRY_PAUSE.get()).await;
                }
            }
            true
        })
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        let fetcher = self.fetcher.clone();
        let group = self.group;
        Box::pin(async move { fetcher.changes(group, after, filter).await })
    }
}

/// The changes in the state of a replica on this node.
pub(super) struct LocalChanges {
    pub state: Arc<dyn State>,
    /// Only for group 0, whose rows a split moves to other groups.
    pub fetcher: Option<Fetcher>,
}

impl Source for LocalChanges {
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<Since, StoreError> {
        changed_since(&self.state.view(), after, wanted, bytes_max)
    }

    fn before_last(&self, entries: u64) -> Result<LogId, StoreError> {
        let view = self.state.view();
        let Some(applied) = view.applied() else { return Ok(LogId::default()) };
        let index = LogIndex(applied.index.0.saturating_sub(entries));
        let index = swept_after(&view, index).map(|(_, birth)| birth).max().unwrap_or(index);
        let term = view.term_at(index)?.unwrap_or_default();
        Ok(LogId { term, index })
    }

    fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        self.state.view().last_erasure()
    }

    fn level(&self) -> Level {
        self.state.view().level()
    }

    fn elsewhere_upto(&self, _: LogIndex) -> Option<LogIndex> {
        let view = self.state.view();
        taken_after(&view, LogIndex(0)).map(|(_, birth)| birth).max()
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        self.state.wait_applied(index)
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        let fetcher = self.fetcher.clone();
        Box::pin(async move { fetcher.ok_or(Ended::Stopped)?.changes_before_splits(after, filter).await })
    }
}

/// See [`Source::changed_since`].
fn changed_since(
    view: &StateView,
    after: LogIndex,
    wanted: &dyn Fn(&Namespace, &Key) -> bool,
    bytes_max: usize,
) -> Result<Since, StoreError> {
    match view.floor() {
        Some(oldest) if after < oldest.index => {
            Ok(Since::Compacted { oldest, current: view.applied().unwrap_or_default() })
        }
        _ if swept_after(view, after).next().is_some() => Ok(Since::Elsewhere),
        _ => view.read_changed_with_parents(after, wanted, bytes_max).map(Since::Changed),
    }
}

/// The groups that have taken changes after this index from the view, each with the index of its birth. From the switch
/// of the routes on, only they know which of those entries were erased, or have become secrets.
fn taken_after(view: &StateView, after: LogIndex) -> impl Iterator<Item = (GroupId, LogIndex)> {
    let births = view.registry().groups.iter().map(|(group, state)| (*group, state.birth.index));
    let has_taken = move |group: GroupId| view.group() == GroupId::MAIN || view.registry().is_born(group);
    births.filter(move |(group, birth)| *group != view.group() && *birth > after && has_taken(*group))
}

/// Those of them whose rows the view may have removed.
fn swept_after(view: &StateView, after: LogIndex) -> impl Iterator<Item = (GroupId, LogIndex)> {
    taken_after(view, after).filter(|(group, _)| view.registry().is_born(*group))
}

/// Encodes an event for clients. All watchers share the result, so each event is encoded once.
pub(super) fn encode_event(change: &KeyChange) -> Vec<u8> {
    let (namespace, key) = change.name();
    let event = WatchEvent {
        action: if matches!(change.after, KeyState::Live(_)) { WatchAction::Set } else { WatchAction::Delete },
        namespace: namespace.to_string(),
        key: key.to_string(),
        revision: change.after.revision().to_string(),
        entry: change.after.clone().live().map(Into::into),
        previous: change.before.clone().map(Into::into),
    };
    serde_json::to_vec(&event).expect("wire shapes are plain data with string keys")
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
        let state = on.replica.shared.backend.state.clone();
        let read = move || {
            let wanted = |namespace: &Namespace, key: &Key| filter.matches(namespace, key);
            let since = changed_since(&state.view(), after, &wanted, WATCH_BYTES.get())?;
            Ok(Encoded::new(&since))
        };
        on.groups.host().offload(Work::Read, read).await
    }
}
