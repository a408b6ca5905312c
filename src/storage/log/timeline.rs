//! When the newest log entries were appended, synced, committed and applied.
//!
//! The log lines of slow requests and the spans of a write are made from that afterwards. So traces cost nothing while nobody
//! collects them. No decision depends on any of these times.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, Monotonic, NodeId};

limits! {
    /// The entries that are remembered: more than can wait for a response at a time, with the default settings.
    ENTRIES: usize = 4096;
    /// The messages to followers that are remembered.
    REPLICATIONS_MAX: usize = 1024;
}

/// When the newest log entries passed each step on this node: for operators, never for decisions. A step costs a few
/// atomic writes.
pub struct Timeline {
    slots: Box<[Slot]>,
    /// Only if somebody asked for it, see [`Timeline::follow_replication`].
    replications: OnceLock<Mutex<VecDeque<Replication>>>,
}

/// Entries that this leader sent to a follower, which has synced them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replication {
    pub to: NodeId,
    pub first: LogIndex,
    pub last: LogIndex,
    pub sent: Monotonic,
    pub acknowledged: Monotonic,
}

/// A step of an entry on its way from the log to the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Appended,
    /// Durable on this node.
    Synced,
    /// This node knows that a quorum has it.
    Committed,
    Applied,
}

/// When an entry passed its steps, as far as it did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Steps {
    pub appended: Option<Monotonic>,
    pub synced: Option<Monotonic>,
    pub committed: Option<Monotonic>,
    pub applied: Option<Monotonic>,
}

/// The times are in microseconds, plus one. Zero is a step that was not passed.
#[derive(Default)]
struct Slot {
    index: AtomicU64,
    at: [AtomicU64; 4],
}

impl Default for Timeline {
    fn default() -> Timeline {
        Timeline { slots: (0..ENTRIES.get()).map(|_| Slot::default()).collect(), replications: OnceLock::new() }
    }
}

impl Timeline {
    fn slot(&self, index: u64) -> &Slot {
        &self.slots[index as usize % ENTRIES.get()]
    }

    /// The entries from `first` to `last` have passed a step.
    pub fn record(&self, step: Step, first: LogIndex, last: LogIndex, now: Monotonic) {
        let now = now.0.as_micros() as u64 + 1;
        // Of a longer batch, the last entries overwrite the first.
        for index in first.0.max((last.0 + 1).saturating_sub(ENTRIES.get() as u64))..=last.0 {
            let slot = self.slot(index);
            if step == Step::Appended {
                slot.at.iter().for_each(|at| at.store(0, Ordering::Relaxed));
                slot.index.store(index, Ordering::Release);
            }
            if slot.index.load(Ordering::Acquire) == index {
                slot.at[step as usize].store(now, Ordering::Relaxed);
            }
        }
    }

    /// From now on, [`Timeline::replications`] has the messages to followers.
    pub fn follow_replication(&self) {
        self.replications.get_or_init(Mutex::default);
    }

    pub fn record_replication(&self, replication: Replication) {
        if let Some(replications) = self.replications.get() {
            let mut replications = replications.lock().unwrap_or_else(PoisonError::into_inner);
            if replications.len() == REPLICATIONS_MAX.get() {
                replications.pop_front();
            }
            replications.push_back(replication);
        }
    }

    /// The messages that brought an entry to each follower.
    pub fn replications(&self, index: LogIndex) -> Vec<Replication> {
        let Some(replications) = self.replications.get() else { return Vec::new() };
        let replications = replications.lock().unwrap_or_else(PoisonError::into_inner);
        replications.iter().filter(|sent| (sent.first..=sent.last).contains(&index)).copied().collect()
    }

    /// `None` if newer entries have taken its place.
    pub fn steps(&self, index: LogIndex) -> Option<Steps> {
        let slot = self.slot(index.0);
        let time = |step: Step| {
            let at = slot.at[step as usize].load(Ordering::Acquire);
            (at > 0).then(|| Monotonic(Duration::from_micros(at - 1)))
        };
        let steps = Steps {
            appended: Some(time(Step::Appended)?),
            synced: time(Step::Synced),
            committed: time(Step::Committed),
            applied: time(Step::Applied),
        };
        (slot.index.load(Ordering::Acquire) == index.0).then_some(steps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_those_of_their_entry() {
        let timeline = Timeline::default();
        let at = |micros| Monotonic(Duration::from_micros(micros));
        assert_eq!(timeline.steps(LogIndex(0)), None);
        timeline.record(Step::Appended, LogIndex(0), LogIndex(2), at(0));
        timeline.record(Step::Synced, LogIndex(0), LogIndex(1), at(5));
        timeline.record(Step::Applied, LogIndex(1), LogIndex(1), at(9));
        let steps = Steps { appended: Some(at(0)), synced: Some(at(5)), committed: None, applied: Some(at(9)) };
        assert_eq!(timeline.steps(LogIndex(1)), Some(steps));
        assert_eq!(timeline.steps(LogIndex(2)), Some(Steps { synced: None, applied: None, ..steps }));

        let (next, last) = (LogIndex(1 + ENTRIES.get() as u64), LogIndex(3 * ENTRIES.get() as u64));
        timeline.record(Step::Appended, next, next, at(20));
        timeline.record(Step::Committed, LogIndex(1), LogIndex(1), at(21));
        assert_eq!(timeline.steps(LogIndex(1)), None, "it was overwritten");
        assert_eq!(
            timeline.steps(next),
            Some(Steps { appended: Some(at(20)), ..Steps::default() }),
            "late steps count"
        );
        timeline.record(Step::Appended, next, last, at(30));
        assert_eq!(timeline.steps(last), Some(Steps { appended: Some(at(30)), ..Steps::default() }));
    }

    #[test]
    fn replication_is_remembered_once_somebody_wants_it() {
        let (timeline, now) = (Timeline::default(), Monotonic::default());
        let (first, last) = (LogIndex(2), LogIndex(3));
        let sent = Replication { to: NodeId(2), first, last, sent: now, acknowledged: now };
        timeline.record_replication(sent);
        assert_eq!(timeline.replications(first), []);
        timeline.follow_replication();
        timeline.record_replication(sent);
        assert_eq!((timeline.replications(last), timeline.replications(last.next())), (vec![sent], vec![]));
        (0..REPLICATIONS_MAX.get()).for_each(|_| timeline.record_replication(Replication { first: last, ..sent }));
        assert_eq!(timeline.replications(first), [], "the oldest are forgotten");
    }
}
