//! Visits the revisions of a scope, newest first.
//!
//! A walk can read the audit log itself, or merge the index of each namespace. The index costs a search for each
//! namespace, however long the log is. So a walk of a few namespaces uses it at once, and any other one only when the
//! events that it has passed have cost as much.

use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, LogIndex, WallTime};
use confman_core::host::{StoreError, Work};
use confman_core::model::{AuditEvent, EventId, Namespace, SeriesId};
use confman_storage::keys::{AuditedRevisions, StateView};
use serde::{Deserialize, Serialize};

use super::scope::{Scope, writes_entry};
use crate::replica::ReadError;
use crate::routing::rpc::Serving;

limits! {
    /// A walk of this many namespaces uses the index at once.
    FEW_NAMESPACES: usize = 16;
    /// Any other one passes at least this many events of revisions without a visible one.
    PASSED_BEFORE_INDEX: usize = 256;
    /// A search in the index takes about as long as reading this many events in a row.
    EVENTS_PER_SEARCH: usize = 16;
    /// The number of events that are read from the log at once.
    STEP_EVENTS: usize = 64;
    /// The work of one walk. It is enough to get past an import of 10,000 entries.
    EVENTS_READ_MAX: usize = 12_000;
}

/// The place of a revision in the order of all groups. Its term orders the groups.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Place {
    pub time: WallTime,
    pub revision: LogId,
}

/// The state of a group, and that of group 0 on the same node, which has its events from before the split.
pub(in crate::features) struct States {
    pub own: StateView,
    main: StateView,
}

impl States {
    /// Reads on a thread that may wait for the disk.
    pub async fn read<T: Send + 'static>(
        on: &Serving<'_>,
        read: impl FnOnce(&States) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let states = States { own: on.replica.view()?, main: on.groups.main().view()? };
        let host = on.groups.host();
        let found = host.until(on.replica.read_deadline(), host.offload(Work::Read, move || read(&states))).await;
        Ok(found.ok_or(ReadError::Overloaded)??)
    }

    /// The first revisions of a series in the log of this group, and in that of group 0.
    pub(super) fn revisions_of(&self, series: SeriesId, limit: usize) -> Result<Vec<LogId>, StoreError> {
        let mut revisions = self.main.revisions_of(series, limit)?;
        if self.own.group() != self.main.group() {
            revisions.extend(self.own.revisions_of(series, limit)?);
        }
        Ok(revisions)
    }

    /// The events of all entries that a revision has written, also of those that a split has taken to other groups.
    pub fn writes_of(&self, revision: LogId) -> Result<Vec<AuditEvent>, StoreError> {
        let log = if revision.group() == self.own.group() { &self.own } else { &self.main };
        let mut events = log.revision_before(revision.index.next())?;
        events.retain(|event| event.id.revision == revision && writes_entry(event));
        Ok(events)
    }
}

/// A revision with its visible events. It may have none.
#[derive(Clone)]
pub(super) struct Visit {
    pub place: Place,
    pub events: Vec<AuditEvent>,
}

impl Visit {
    pub fn series(&self) -> Option<SeriesId> {
        self.events.first()?.series()
    }
}

pub(super) struct Walk<'a> {
    scope: &'a Scope<'a>,
    /// The newest one is last.
    logs: Vec<UnreadLog<'a>>,
    events_read: usize,
    events_passed: usize,
    /// The number of passed events that makes it use the index, once that is known.
    passed_max: Option<usize>,
}

struct UnreadLog<'a> {
    view: &'a StateView,
    before: LogIndex,
    /// The next events of the log, newest first, until the index is used.
    ahead: VecDeque<AuditEvent>,
    /// The next revision of each namespace, once the index is used.
    queue: Option<BinaryHeap<(LogIndex, Namespace)>>,
    /// The indexes of the namespaces that it has begun to read.
    indexes: BTreeMap<Namespace, AuditedRevisions>,
}

impl<'a> Walk<'a> {
    pub fn new(states: &'a States, scope: &'a Scope<'a>, before: Option<Place>) -> Result<Walk<'a>, StoreError> {
        let mut logs = Vec::new();
        if let Some(group) = states.main.registry().groups.get(&states.own.group()) {
            let before = index_of(&states.main, before)?.min(group.birth.index);
            logs.push(UnreadLog::new(&states.main, before));
        }
        logs.push(UnreadLog::new(&states.own, index_of(&states.own, before)?));
        let passed_max = scope.has_at_most(FEW_NAMESPACES.get()).then_some(0);
        Ok(Walk { scope, logs, events_read: 0, events_passed: 0, passed_max })
    }

    pub fn is_exhausted(&self) -> bool {
        self.events_read >= EVENTS_READ_MAX.get()
    }

    fn wants_index(&mut self) -> Result<bool, StoreError> {
        if self.passed_max.is_none() && self.events_passed >= PASSED_BEFORE_INDEX.get() {
            // Half of the work remains for the index.
            let searches = self.scope.count(EVENTS_READ_MAX.get() / 2 / EVENTS_PER_SEARCH.get())?;
            self.passed_max = Some(searches * EVENTS_PER_SEARCH.get());
        }
        Ok(self.passed_max.is_some_and(|max| self.events_passed >= max))
    }

    pub fn step(&mut self) -> Result<Option<Visit>, StoreError> {
        let wants_index = self.wants_index()?;
        while let Some(log) = self.logs.last_mut() {
            if log.queue.is_none() && wants_index {
                let last_events = self.scope.last_events(log.view, log.before)?;
                log.queue = Some(last_events.into_iter().map(|(namespace, index)| (index, namespace)).collect());
            }
            let all = log.take_revision()?;
            let Some(first) = all.first() else {
                self.logs.pop();
                continue;
            };
            let place = Place { time: first.timestamp, revision: first.id.revision };
            log.before = place.revision.index;
            let count = all.len();
            self.events_read += count;
            let events = self.scope.visible(all)?;
            if events.is_empty() {
                self.events_passed += count;
            }
            return Ok(Some(Visit { place, events }));
        }
        Ok(None)
    }
}

impl<'a> UnreadLog<'a> {
    fn new(view: &'a StateView, before: LogIndex) -> UnreadLog<'a> {
        UnreadLog { view, before, ahead: VecDeque::new(), queue: None, indexes: BTreeMap::new() }
    }

    /// The events of the next revision. With the index, it has only those of the scope's namespaces.
    fn take_revision(&mut self) -> Result<Vec<AuditEvent>, StoreError> {
        let Some(queue) = &mut self.queue else { return self.take_from_log() };
        let Some(&(newest, _)) = queue.peek() else { return Ok(Vec::new()) };
        let mut positions = Vec::new();
        while queue.peek().is_some_and(|(index, _)| *index == newest)
            && let Some((_, namespace)) = queue.pop()
        {
            let begin = || self.view.audited_from(&namespace, newest);
            let (own, earlier) = self.indexes.entry(namespace.clone()).or_insert_with(begin).take(self.view, newest)?;
            positions.extend(own);
            queue.extend(earlier.map(|earlier| (earlier, namespace)));
        }
        self.view.events_at(positions)
    }

    fn take_from_log(&mut self) -> Result<Vec<AuditEvent>, StoreError> {
        if self.ahead.is_empty() {
            let end = EventId { revision: LogId { index: self.before, ..LogId::default() }, n: 0 };
            self.ahead = self.view.audit_before(None, Some(end), STEP_EVENTS.get())?.into();
        }
        let Some(newest) = self.ahead.front().map(|event| event.id.revision) else { return Ok(Vec::new()) };
        let count = self.ahead.partition_point(|event| event.id.revision == newest);
        let mut events: Vec<_> = self.ahead.drain(..count).collect();
        if let Some(oldest) = events.last().map(|event| event.id).filter(|oldest| oldest.n > 0) {
            events.extend(self.view.audit_before(None, Some(oldest), oldest.n as usize)?);
        }
        events.reverse();
        Ok(events)
    }
}

/// The revisions of a log that are before a place have a lower index than this.
fn index_of(log: &StateView, place: Option<Place>) -> Result<LogIndex, StoreError> {
    let Some(Place { time, revision }) = place else { return Ok(LogIndex(u64::MAX)) };
    if log.group() == revision.group() {
        return Ok(revision.index);
    }
    let latest = if log.group() < revision.group() { time } else { time.before(Duration::from_millis(1)) };
    Ok(log.revision_at(latest)?.map_or(LogIndex(0), |last| last.index.next()))
}

#[cfg(test)]
mod tests {
    use confman_core::base::{GroupId, RequestId};
    use confman_core::host::fake::CountingView;
    use confman_core::model::{ClusterAction, ClusterEvent, Content, Grant, Grants, Key, Op, Role, Txn, TxnOp};

    use super::*;
    use crate::replica::State;
    use crate::testing::FakeState;

    /// Writes one entry to each of these namespaces.
    fn write(state: &FakeState, namespaces: std::ops::Range<usize>) {
        write_to(state, namespaces.map(|n| format!("s{n}")));
    }

    fn write_to(state: &FakeState, namespaces: impl Iterator<Item = String>) {
        let set = |name: String| TxnOp::Set {
            namespace: Namespace::parse(&name).unwrap(),
            key: Key::parse("k").unwrap(),
            content: Content::default(),
        };
        let txn = Txn::new(Vec::new(), namespaces.map(set).collect()).unwrap();
        state.apply(Op::Txn(txn), "ann".into(), RequestId::default());
    }

    /// The number of events of each revision that the grant sees, and the searches and rows that the walk needs.
    fn walk(state: &FakeState, prefix: Option<&str>) -> (Vec<usize>, usize, usize) {
        let counting = CountingView::new(state.view().stored());
        let view = StateView::open(GroupId::MAIN, "test", counting.clone()).unwrap();
        let states = States { own: view.clone(), main: view };
        let prefix = prefix.map(|prefix| Namespace::parse(prefix).unwrap());
        let grants = Grants::try_from(vec![Grant { prefix, role: Role::Reader }]).unwrap();
        let scope = Scope::within(&states.own, &grants).unwrap();
        let mut walk = Walk::new(&states, &scope, None).unwrap();
        let visits = std::iter::from_fn(|| walk.step().unwrap()).map(|visit| visit.events.len());
        let counts = visits.filter(|count| *count > 0).collect();
        let reads = counting.take();
        (counts, reads.searches, reads.rows)
    }

    #[test]
    fn the_walk_of_one_service_reads_no_events_of_others() {
        let [small, large] = [10, 200].map(|services| {
            let state = FakeState::new();
            write(&state, 0..services);
            write(&state, 3..4);
            write(&state, 4..services);
            assert_eq!(walk(&state, None).0, [services - 4, 1, services]);
            walk(&state, Some("s3"))
        });
        assert_eq!(small.0, [1, 1]);
        assert_eq!(small, large);
    }

    #[test]
    fn further_revisions_and_namespaces_of_a_prefix_need_few_searches() {
        let state = FakeState::new();
        (0..60).for_each(|_| write(&state, 0..1));
        let (counts, searches, _) = walk(&state, Some("s0"));
        assert_eq!(counts, [1; 60]);
        // Each event needs one.
        assert!(searches < 60 + 20, "{searches}");

        write_to(&state, (0..100).map(|n| format!("prod/s{n}")));
        let (counts, searches, _) = walk(&state, Some("prod"));
        assert_eq!(counts, [100]);
        assert!(searches < 30, "{searches}");
    }

    #[test]
    fn the_walk_of_many_services_changes_to_the_index_after_many_events_of_others() {
        let services = FEW_NAMESPACES.get() + 1;
        let [small, large] = [5, 10].map(|revisions| {
            let state = FakeState::new();
            write_to(&state, (0..services).map(|n| format!("prod/s{n}")));
            (0..revisions).for_each(|_| write(&state, 0..100));
            walk(&state, Some("prod"))
        });
        assert_eq!(small.0, [services]);
        assert_eq!(small, large);
    }

    #[test]
    fn some_steps_without_a_write_do_not_cost_a_search_for_each_namespace() {
        let state = FakeState::new();
        write(&state, 0..200);
        for _ in 0..300 {
            let event = ClusterEvent { action: ClusterAction::BackupDownload, key: None, detail: String::new() };
            state.apply(Op::from(event), "ann".into(), RequestId::default());
        }
        let (counts, searches, _) = walk(&state, None);
        assert_eq!(counts, [200]);
        assert!(searches < 20, "{searches}");
    }
}
