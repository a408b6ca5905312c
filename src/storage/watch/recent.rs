use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use confman_core::base::limits::{WATCH_REVISIONS, limits};
use confman_core::base::{LogId, LogIndex, Monotonic};
use confman_core::model::Namespace;
use tokio::sync::Notify;

use super::{Ended, Filter, Revision};

limits! {
    /// The maximum size of the revisions in memory, besides [`WATCH_REVISIONS`].
    BYTES_MAX: usize = 32 << 20;
}

/// The newest changes, and the watchers that wait for more. A single lock guards all of it, so each lookup is
/// consistent.
pub(super) struct Recent {
    upto: LogId,
    revisions: VecDeque<Arc<Revision>>,
    bytes: usize,
    /// Watchers of all namespaces.
    all_namespaces: WatcherGroup,
    /// Watchers of a single namespace. Changes in other namespaces must not wake them.
    by_namespace: BTreeMap<Namespace, WatcherGroup>,
    watchers: usize,
    /// Since when there is no watcher. `None` if there is one.
    empty_since: Option<Monotonic>,
    /// Whether a task reads new changes into this.
    pub has_reader: bool,
    /// Why all watches ended.
    ended: Option<Ended>,
}

/// Watchers that wait for the same changes.
struct WatcherGroup {
    /// All changes for them after this position are in memory. It does not advance with the changes of other
    /// namespaces: sleeping watchers keep their old positions, which history may no longer have.
    from: LogIndex,
    /// The last revision with changes for them. A watcher at or after this position has nothing to look for.
    changed: LogIndex,
    woken: Arc<Notify>,
    /// What wakes the watchers that are also in other groups, by their namespaces, and how many they are.
    descendants: BTreeMap<Arc<[Namespace]>, (Arc<Notify>, usize)>,
    watchers: usize,
}

/// What a watcher finds after its position.
pub(super) enum Lookup {
    /// The next revision that matches.
    Found(Arc<Revision>),
    /// Nothing matches. The position has advanced.
    Nothing,
    /// The next changes are not in memory.
    ReadStore,
    Ended(Ended),
}

impl WatcherGroup {
    fn new(from: LogIndex, changed: LogIndex) -> WatcherGroup {
        WatcherGroup { from, changed, woken: Arc::new(Notify::new()), descendants: BTreeMap::new(), watchers: 0 }
    }

    fn all_woken(&self) -> impl Iterator<Item = Arc<Notify>> {
        [&self.woken].into_iter().chain(self.descendants.values().map(|(woken, _)| woken)).cloned()
    }
}

impl Recent {
    /// Contains nothing yet, and starts after `at`.
    pub fn new(at: LogId) -> Recent {
        Recent {
            upto: at,
            revisions: VecDeque::new(),
            bytes: 0,
            all_namespaces: WatcherGroup::new(at.index, at.index),
            by_namespace: BTreeMap::new(),
            watchers: 0,
            empty_since: None,
            has_reader: false,
            ended: None,
        }
    }

    /// All changes up to this log id were read.
    pub fn upto(&self) -> LogId {
        self.upto
    }

    pub fn watchers(&self) -> usize {
        self.watchers
    }

    pub fn empty_since(&self) -> Option<Monotonic> {
        self.empty_since
    }

    /// Adds a watcher, and returns what wakes it.
    pub fn add_watcher(&mut self, filter: &Filter) -> Arc<Notify> {
        self.watchers += 1;
        self.empty_since = None;
        let (from, upto, mut woken) = (self.all_namespaces.from, self.upto.index, None::<Arc<Notify>>);
        for namespace in filter.namespaces() {
            let group = self.by_namespace.entry(namespace.clone()).or_insert_with(|| WatcherGroup::new(from, upto));
            group.watchers += 1;
            let Some(lineage) = several(filter) else { return group.woken.clone() };
            let (shared, count) =
                group.descendants.entry(lineage.clone()).or_insert_with(|| (woken.unwrap_or_default(), 0));
            *count += 1;
            woken = Some(shared.clone());
        }
        woken.unwrap_or_else(|| self.all_namespaces.woken.clone())
    }

    pub fn remove_watcher(&mut self, filter: &Filter, now: Monotonic) {
        self.watchers -= 1;
        self.empty_since = (self.watchers == 0).then_some(now);
        for namespace in filter.namespaces() {
            let group = self.by_namespace.get_mut(namespace).expect("it exists while it has watchers");
            if let Some(Entry::Occupied(mut descendants)) =
                several(filter).map(|lineage| group.descendants.entry(lineage.clone()))
            {
                descendants.get_mut().1 -= 1;
                if descendants.get().1 == 0 {
                    descendants.remove();
                }
            }
            group.watchers -= 1;
            if group.watchers == 0 {
                self.by_namespace.remove(namespace);
            }
        }
    }

    /// Looks for a match after `position`, and advances it to the match, or past everything that does not match.
    pub fn lookup(&self, position: &mut LogId, filter: &Filter) -> Lookup {
        if let Some(why) = &self.ended {
            return Lookup::Ended(why.clone());
        }
        if position.index >= self.upto.index {
            return Lookup::Nothing;
        }
        let groups = filter.namespaces().iter().map(|namespace| &self.by_namespace[namespace]);
        let groups = groups.chain(filter.namespace.is_none().then_some(&self.all_namespaces));
        if let Some(from) = groups.filter(|group| group.changed > position.index).map(|group| group.from).max() {
            if position.index < from {
                return Lookup::ReadStore;
            }
            let next = self.revisions.partition_point(|revision| revision.id.index <= position.index);
            if let Some(found) = self.revisions.range(next..).find(|revision| revision.matches(filter)) {
                *position = found.id;
                return Lookup::Found(found.clone());
            }
        }
        *position = self.upto;
        Lookup::Nothing
    }

    /// Adds all changes between the old `upto` and the new one. Returns which watchers to wake.
    pub fn extend(&mut self, revisions: Vec<Arc<Revision>>, upto: LogId) -> Vec<Arc<Notify>> {
        let (before, mut woken) = (self.upto.index, Vec::new());
        let mut touch = |group: &mut WatcherGroup, at: LogIndex| {
            if group.changed <= before {
                woken.extend(group.all_woken());
            }
            group.changed = at;
        };
        for revision in revisions {
            assert!(revision.id.index > before, "{} was added before", revision.id);
            touch(&mut self.all_namespaces, revision.id.index);
            for namespace in revision.namespaces() {
                if let Some(group) = self.by_namespace.get_mut(namespace) {
                    touch(group, revision.id.index);
                }
            }
            self.bytes += revision.bytes();
            self.revisions.push_back(revision);
        }
        self.upto = upto;
        // The newest revision stays, however large it is.
        while self.revisions.len() > WATCH_REVISIONS.get() || (self.bytes > BYTES_MAX.get() && self.revisions.len() > 1)
        {
            let oldest = self.revisions.pop_front().expect("it is not empty");
            self.bytes -= oldest.bytes();
            self.all_namespaces.from = oldest.id.index;
            for namespace in oldest.namespaces() {
                if let Some(group) = self.by_namespace.get_mut(namespace) {
                    group.from = oldest.id.index;
                }
            }
        }
        woken
    }

    /// Removes all changes, and continues after `at`. Watchers before that have to read the store. Returns which
    /// watchers to wake.
    pub fn reset(&mut self, at: LogId) -> Vec<Arc<Notify>> {
        self.revisions.clear();
        (self.upto, self.bytes) = (at, 0);
        let all = self.by_namespace.values_mut().chain([&mut self.all_namespaces]);
        all.flat_map(|group| {
            (group.from, group.changed) = (at.index, at.index);
            group.all_woken()
        })
        .collect()
    }

    /// Ends all watches. Returns which watchers to wake.
    pub fn end(&mut self, why: Ended) -> Vec<Arc<Notify>> {
        self.ended.get_or_insert(why);
        self.reset(self.upto)
    }
}

/// The namespaces of a watcher that is in several groups.
fn several(filter: &Filter) -> Option<&Arc<[Namespace]>> {
    filter.lineage.as_ref().filter(|lineage| lineage.len() > 1)
}
