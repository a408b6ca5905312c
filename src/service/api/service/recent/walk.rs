//! Visits the revisions of a scope, newest first.
//!
//! A walk reads the audit log itself while that finds visible events. When it has passed too many others, it merges
//! the index of each namespace instead. That costs a row for each namespace, however long the log is.

use std::collections::BinaryHeap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::scope::{Scope, writes_entry};
use crate::api::ReadError;
use crate::api::groups::rpc::Serving;
use crate::base::limits::limits;
use crate::base::{LogId, LogIndex, WallTime};
use crate::host::{StoreError, Work};
use crate::keys::StateView;
use crate::model::{AuditEvent, Namespace};

limits! {
    /// After this many events of revisions without a visible one, a walk uses the index.
    PASSED_BEFORE_INDEX: usize = 256;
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
pub(in crate::api::service) struct States {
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

pub(super) struct Walk<'a> {
    scope: &'a Scope<'a>,
    /// The newest one is last.
    logs: Vec<UnreadLog<'a>>,
    events_read: usize,
    events_passed: usize,
}

struct UnreadLog<'a> {
    view: &'a StateView,
    before: LogIndex,
    /// The next revision of each namespace, once the index is used.
    queue: Option<BinaryHeap<(LogIndex, Namespace)>>,
}

impl<'a> Walk<'a> {
    pub fn new(states: &'a States, scope: &'a Scope<'a>, before: Option<Place>) -> Result<Walk<'a>, StoreError> {
        let mut logs = Vec::new();
        if let Some(group) = states.main.registry().groups.get(&states.own.group()) {
            let before = index_of(&states.main, before)?.min(group.birth.index);
            logs.push(UnreadLog { view: &states.main, before, queue: None });
        }
        logs.push(UnreadLog { view: &states.own, before: index_of(&states.own, before)?, queue: None });
        Ok(Walk { scope, logs, events_read: 0, events_passed: 0 })
    }

    pub fn is_exhausted(&self) -> bool {
        self.events_read >= EVENTS_READ_MAX.get()
    }

    pub fn step(&mut self) -> Result<Option<Visit>, StoreError> {
        while let Some(log) = self.logs.last_mut() {
            if log.queue.is_none() && (self.scope.is_single() || self.events_passed >= PASSED_BEFORE_INDEX.get()) {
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

impl UnreadLog<'_> {
    fn take_revision(&mut self) -> Result<Vec<AuditEvent>, StoreError> {
        let Some(queue) = &mut self.queue else { return self.view.revision_before(self.before) };
        let Some(&(newest, _)) = queue.peek() else { return Ok(Vec::new()) };
        while queue.peek().is_some_and(|(index, _)| *index == newest)
            && let Some((_, namespace)) = queue.pop()
        {
            if let Some(earlier) = self.view.last_audited(&namespace, newest)? {
                queue.push((earlier, namespace));
            }
        }
        self.view.revision_before(newest.next())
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
