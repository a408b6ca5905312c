//! Finds the group of a namespace, and the replica of a group on this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::{GroupId, HeardTime, LogId, Monotonic, NodeId, VersionVector};
use confman_core::host::Host;
use confman_core::model::{Grants, Namespace, Registry};
use confman_storage::apply::GroupSignals;
use confman_storage::keys::Scope;
use confman_storage::watch::Filter;
use tokio::sync::Notify;
use tokio::sync::futures::OwnedNotified;

use super::Wanted;
use crate::replica::{ApiHandle, Freshness, GroupReport, ReadError};

/// The groups of a cluster, as one node knows them.
pub struct Locator {
    main: ApiHandle,
    signals: GroupSignals,
    /// Each request reads this cache, so it has a lock.
    rows: Mutex<BTreeMap<GroupId, GroupRow>>,
}

#[derive(Default)]
struct GroupRow {
    replica: Option<ApiHandle>,
    /// The newest version that this node may have shown without its replica. It never shows an older state.
    seen: Option<LogId>,
}

impl Locator {
    pub(crate) fn new(main: ApiHandle, signals: GroupSignals) -> Arc<Locator> {
        Arc::new(Locator { main, signals, rows: Mutex::default() })
    }

    /// The replica of group 0.
    pub fn main(&self) -> &ApiHandle {
        &self.main
    }

    pub(crate) fn host(&self) -> &Host {
        &self.main.shared.host
    }

    fn rows(&self) -> MutexGuard<'_, BTreeMap<GroupId, GroupRow>> {
        self.rows.lock().expect("no holder of this lock can panic")
    }

    fn with_row<T>(&self, group: GroupId, access: impl FnOnce(&mut GroupRow) -> T) -> T {
        access(self.rows().entry(group).or_default())
    }

    /// The number of switches that this node has applied. If it is the same after a read as before, the read has used
    /// the routes that belong to its state.
    pub fn splits(&self) -> usize {
        self.signals.splits()
    }

    pub fn registry(&self) -> Arc<Registry> {
        self.main.shared.backend.state.view().registry().clone()
    }

    /// Completes at the first change of the registry after this call.
    pub fn registry_changed(&self) -> OwnedNotified {
        self.signals.registry_changed.clone().notified_owned()
    }

    /// For a later step of a read that has begun at `began`. All steps share one timeout.
    pub fn with_time_left(&self, wanted: &Wanted, began: Monotonic) -> Wanted {
        let timeout = wanted.timeout.unwrap_or(Duration::MAX).min(self.main.shared.read_timeout);
        let left = began.after(timeout).since(self.host().clock.now());
        Wanted { timeout: Some(left), ..wanted.clone() }
    }

    /// Waits until this node knows the groups of these versions. Fails if one does not exist.
    pub async fn learn(&self, versions: &VersionVector, timeout: Option<Duration>) -> Result<(), ReadError> {
        let is_new = |version: &LogId| version.group() != GroupId::MAIN && !self.registry().has(version.group());
        while let Some(version) = versions.iter().find(is_new) {
            match self.main.fresh(&Freshness { min_version: Some(version), timeout, ..Freshness::default() }).await {
                Ok(()) | Err(ReadError::OtherGroup { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    pub(crate) fn add_replica(&self, replica: &ApiHandle) {
        self.with_row(replica.identity().group, |row| row.replica = Some(replica.clone()));
    }

    pub(crate) fn remove_replica(&self, group: GroupId) {
        self.note_seen(group, None);
        self.with_row(group, |row| row.replica = None);
    }

    /// The replicas on this node, except that of group 0.
    pub fn replicas(&self) -> Vec<ApiHandle> {
        self.rows().values().filter_map(|row| row.replica.clone()).collect()
    }

    /// The replicas on this node. That of group 0 comes last.
    pub(crate) fn all_replicas(&self) -> Vec<ApiHandle> {
        self.replicas().into_iter().chain([self.main.clone()]).collect()
    }

    /// The states of the replicas on this node. That of group 0 comes first.
    pub fn replica_reports(&self) -> Vec<GroupReport> {
        [&self.main].into_iter().chain(&self.replicas()).map(ApiHandle::report).collect()
    }

    /// The replica on this node, if it can answer.
    pub(super) fn readable(&self, group: GroupId) -> Option<ApiHandle> {
        let replica = self.replica(group)?;
        let is_born = |api: &ApiHandle| api.view().is_ok_and(|view| view.registry().has(group));
        (is_born(&replica) && is_born(&self.main)).then_some(replica)
    }

    /// The replica that this node uses for its own clients. A replica that is joining or leaving may lag.
    pub fn local(&self, group: GroupId) -> Option<ApiHandle> {
        if group == GroupId::MAIN {
            return Some(self.main.clone());
        }
        let replica = self.readable(group).filter(|_| self.is_staying_voter(group))?;
        (replica.shared.backend.state.status().applied >= self.with_row(group, |row| row.seen)).then_some(replica)
    }

    pub(super) fn is_staying_voter(&self, group: GroupId) -> bool {
        let node = &self.main.identity().node;
        self.registry()
            .groups
            .get(&group)
            .is_some_and(|state| state.target.contains(node) && state.members.voters.contains(node))
    }

    /// The newest version of a group that this node may have shown without its replica.
    pub fn seen(&self, group: GroupId) -> Option<LogId> {
        self.with_row(group, |row| row.seen)
    }

    /// Returns the newest version of a group that this node may have shown, including this one.
    pub(super) fn note_seen(&self, group: GroupId, version: Option<LogId>) -> Option<LogId> {
        self.with_row(group, |row| {
            let applied = row.replica.as_ref().and_then(|replica| replica.shared.backend.state.status().applied);
            row.seen = row.seen.max(version).max(applied);
            row.seen
        })
    }

    /// The replica of a further group on this node, in whatever state.
    pub(super) fn replica(&self, group: GroupId) -> Option<ApiHandle> {
        self.rows().get(&group)?.replica.clone()
    }

    /// The latest log time that this node has heard of, in any group.
    pub(crate) fn heard(&self) -> &HeardTime {
        &self.signals.heard
    }

    /// Wakes all watchers, when a split was applied or a group has stalled.
    pub(crate) fn split_or_stall(&self) -> &Arc<Notify> {
        &self.signals.split_or_stall
    }

    /// The group that has a namespace, by the routes of this node.
    pub fn group_of(&self, namespace: &Namespace) -> GroupId {
        if self.splits() == 0 { GroupId::MAIN } else { self.registry().routes.group_of(namespace) }
    }

    /// Repeats a read if a split was applied in the meantime, because it may have seen sealed rows.
    pub async fn between_splits<T, F: Future<Output = T>>(&self, mut read: impl FnMut() -> F) -> T {
        loop {
            let splits = self.splits();
            let outcome = read().await;
            if self.splits() == splits {
                return outcome;
            }
        }
    }

    /// Group 0, and the groups that can have a readable namespace with this prefix. A list needs no others.
    pub fn listed_groups(&self, prefix: &str, grants: &Grants) -> Vec<GroupId> {
        let registry = self.registry();
        let matching = registry.routes.groups_with_prefix(prefix);

        registry
            .ids()
            .filter(|group| {
                *group == GroupId::MAIN || (matching.contains(group) && is_readable(&registry, grants, *group))
            })
            .collect()
    }

    pub fn groups_of(&self, scope: &Scope) -> Vec<GroupId> {
        match scope {
            Scope::Nothing => vec![GroupId::MAIN],
            Scope::Entry(namespace, _) => vec![self.group_of(namespace)],
            Scope::Prefixes { namespaces, grants, keys } => {
                let named = keys.iter().map(|(namespace, _)| self.group_of(namespace));
                let distinct: BTreeSet<_> = named.chain(self.listed_groups(namespaces, grants)).collect();
                distinct.into_iter().collect()
            }
        }
    }

    /// Waits until the registry meets a condition, but no longer than `timeout`. Returns whether it does.
    pub async fn wait_until(&self, timeout: Duration, is_met: impl Fn(&Registry) -> bool) -> bool {
        let deadline = self.host().clock.now().after(timeout);
        loop {
            let changed = self.registry_changed();
            if is_met(&self.registry()) {
                return true;
            }
            if self.host().until(deadline, changed).await.is_none() {
                return false;
            }
        }
    }

    /// The nodes that may have a replica.
    pub(super) fn hosts(&self, group: GroupId) -> Vec<NodeId> {
        let registry = self.registry();
        registry
            .groups
            .get(&group)
            .map_or_else(Vec::new, |state| state.members.voters.union(&state.target).copied().collect())
    }
}

/// Whether the group can have a namespace that these grants allow to read.
fn is_readable(registry: &Registry, grants: &Grants, group: GroupId) -> bool {
    grants
        .iter()
        .any(|grant| grant.prefix.as_ref().is_none_or(|top| registry.routes.groups_under(top).contains(&group)))
}

/// Whether a watch can have changes in the group.
pub(super) fn is_watched(registry: &Registry, filter: &Filter, group: GroupId) -> bool {
    match (&filter.namespace, &filter.grants) {
        (Some(namespace), _) => registry.routes.group_of(namespace) == group,
        (None, Some(grants)) => group == GroupId::MAIN || is_readable(registry, grants, group),
        (None, None) => true,
    }
}
