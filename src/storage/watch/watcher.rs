use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;

use confman_core::base::{LogId, LogIndex, Monotonic};
use tokio::sync::Notify;

use super::hub::Shared;
use super::recent::{Lookup, Recent};
use super::{Ended, Filter, Revision};

/// A watcher: a position and a filter.
pub struct Watcher {
    pub(super) hub: Arc<Shared>,
    filter: Filter,
    position: LogId,
    /// What was applied when the watch started. Changes up to here already exist, so the watcher reads them without
    /// waiting.
    applied_at_start: LogId,
    /// Events in memory up to here may have values that were erased or hidden before the watch started.
    outdated_upto: Option<LogIndex>,
    woken: Arc<Notify>,
    /// Revisions that were read from the store and not returned yet, and the last log id that they cover.
    buffered: VecDeque<Arc<Revision>>,
    buffered_upto: LogId,
}

/// See [`Watcher::step`].
pub enum Step {
    Found(Arc<Revision>),
    /// Call [`Watcher::read_store`].
    ReadStore,
    /// There is nothing new until this completes.
    Wait(Pin<Box<tokio::sync::futures::OwnedNotified>>),
}

impl Watcher {
    pub(super) fn new(
        hub: Arc<Shared>,
        from: LogId,
        applied_at_start: LogId,
        filter: Filter,
        woken: Arc<Notify>,
    ) -> Watcher {
        let outdated_upto = hub.source.elsewhere_upto(applied_at_start.index);
        Watcher {
            hub,
            filter,
            position: from,
            applied_at_start,
            outdated_upto,
            woken,
            buffered: VecDeque::new(),
            buffered_upto: from,
        }
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// All matching changes up to here were returned. A watch from here, on any node, neither misses nor repeats a
    /// change.
    pub fn position(&self) -> LogId {
        self.position
    }

    /// The next revision with a matching change. `None` if there is none until `deadline`, or if the search takes
    /// longer. The position has advanced then, past everything that does not match.
    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Arc<Revision>>, Ended> {
        let mut is_late = false;
        loop {
            match self.step()? {
                Step::Found(revision) => return Ok(Some(revision)),
                _ if is_late => return Ok(None),
                Step::ReadStore => self.read_store().await?,
                // One more step, which advances the position.
                Step::Wait(woken) => is_late = self.hub.host.until(deadline, woken).await.is_none(),
            }
            is_late |= self.hub.host.clock.now() >= deadline;
        }
    }

    /// The next matching revision, if it is available without waiting.
    pub fn next_ready(&mut self) -> Option<Arc<Revision>> {
        match self.lookup() {
            Ok(Lookup::Found(revision)) => Some(revision),
            _ => None,
        }
    }

    /// [`Watcher::next`] without waiting, for a caller that has several watchers.
    pub fn step(&mut self) -> Result<Step, Ended> {
        let mut woken = Box::pin(self.woken.clone().notified_owned());
        // From here on, no change after the lookup is missed.
        woken.as_mut().enable();
        Ok(match self.lookup()? {
            Lookup::Found(revision) => Step::Found(revision),
            Lookup::ReadStore => Step::ReadStore,
            _ => Step::Wait(woken),
        })
    }

    /// Whether the first step would read the store.
    pub fn starts_in_store(&self) -> bool {
        let mut position = self.position;
        let recent = self.hub.recent();
        match recent.lookup(&mut position, &self.filter) {
            Lookup::Nothing => position.index < self.applied_at_start.index,
            Lookup::Found(revision) => self.may_be_outdated(&revision, &recent),
            found => matches!(found, Lookup::ReadStore),
        }
    }

    /// The position will reach this applied entry even if nothing matches.
    pub fn advance_to(&mut self, applied: LogId) {
        self.applied_at_start = self.applied_at_start.max(applied);
    }

    fn may_be_outdated(&self, revision: &Revision, recent: &Recent) -> bool {
        // The changes that the hub has not read yet may erase or hide a value.
        let hub_lags = recent.upto().index < self.applied_at_start.index;
        hub_lags || self.outdated_upto.is_some_and(|upto| revision.id.index <= upto)
    }

    fn lookup(&mut self) -> Result<Lookup, Ended> {
        if let Some(revision) = self.buffered.pop_front() {
            self.position = if self.buffered.is_empty() { self.buffered_upto } else { revision.id };
            return Ok(Lookup::Found(revision));
        }
        let before = self.position;
        let recent = self.hub.recent();
        match recent.lookup(&mut self.position, &self.filter) {
            Lookup::Ended(why) => Err(why),
            Lookup::Found(revision) if self.may_be_outdated(&revision, &recent) => {
                self.position = before;
                Ok(Lookup::ReadStore)
            }
            Lookup::Nothing if self.position.index < self.applied_at_start.index => Ok(Lookup::ReadStore),
            other => Ok(other),
        }
    }

    /// Reads the next changes, which are not in memory.
    pub async fn read_store(&mut self) -> Result<(), Ended> {
        let (mut revisions, upto) = self.hub.read(self.position.index, &self.filter).await?;
        revisions.retain(|revision| revision.matches(&self.filter));
        (self.buffered, self.buffered_upto) = (revisions.into(), upto);
        if self.buffered.is_empty() {
            self.position = upto;
        }
        Ok(())
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.hub.recent().remove_watcher(&self.filter, self.hub.host.clock.now());
    }
}
