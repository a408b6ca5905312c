//! The age of a replica's state: how long ago the replica was last sure to be current.
//!
//! A heartbeat does not prove that. Its leader may have been replaced, and entries may not pass where heartbeats do. So
//! each replica asks for a read index once a second. When it has applied that entry, it has all writes that were
//! acknowledged before it asked. This needs no common clock, and works with leaders of all versions.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, Monotonic};
use confman_core::host::Clock;
use confman_storage::apply::ApplyStatus;
use openraft::AsyncRuntime;
use tokio::sync::watch;

use super::RaftSettings;
use super::read_index::Round;
use crate::raft::Timing;

limits! {
    /// How often a replica makes sure that it is current.
    INTERVAL: Duration = Duration::from_secs(1);
    /// The pause after an attempt has failed.
    RETRY_PAUSE: Duration = Duration::from_millis(100);
    /// The read indexes that a replica remembers while it lags. With fewer, it only overstates its age.
    UNAPPLIED_MAX: usize = 64;
}

/// How current a replica is. The order is from better to worse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Staleness {
    /// Its age is within the limit.
    #[default]
    Current,
    /// It may be stale, for example because it has just started.
    Unconfirmed,
    /// It is stale, but keeps receiving what it lacks.
    CatchingUp,
    /// It is stale, and makes no progress.
    Stalled,
}

/// The age of a state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Age {
    pub staleness: Staleness,
    /// The state has all writes that were acknowledged earlier than this long ago.
    pub time: Duration,
}

impl Age {
    pub fn new(staleness: Staleness, time: Duration) -> Age {
        Age { staleness, time }
    }

    /// The age of what was read from several states.
    pub fn oldest(ages: impl IntoIterator<Item = Age>) -> Age {
        let worse = |one: Age, other: Age| Age {
            staleness: one.staleness.max(other.staleness),
            time: one.time.max(other.time),
        };
        ages.into_iter().fold(Age::default(), worse)
    }

    pub fn is_stale(self) -> bool {
        self.staleness != Staleness::Current
    }
}

/// A time that only advances, in microseconds plus one. Zero is never.
#[derive(Default)]
struct Latest(AtomicU64);

impl Latest {
    fn raise(&self, at: Monotonic) {
        self.0.fetch_max(at.0.as_micros() as u64 + 1, Ordering::AcqRel);
    }

    fn get(&self) -> Option<Monotonic> {
        self.0.load(Ordering::Acquire).checked_sub(1).map(|micros| Monotonic(Duration::from_micros(micros)))
    }
}

/// What a replica knows about its age.
pub(super) struct Ageing {
    clock: Arc<dyn Clock>,
    stale_after: Duration,
    started: Monotonic,
    is_newborn: bool,
    /// How long it tries to catch up before it serves its old state.
    catch_up_wait: Duration,
    state: watch::Receiver<ApplyStatus>,
    /// The age at the start, by the record of a clean stop.
    recorded: OnceLock<Duration>,
    sure: Latest,
    progress: Latest,
    serves_old_state: AtomicBool,
    is_closed: AtomicBool,
}

impl Ageing {
    pub fn new(clock: Arc<dyn Clock>, settings: &RaftSettings, state: watch::Receiver<ApplyStatus>) -> Ageing {
        let (stale_after, is_newborn) = (settings.raft.stale_after(), settings.is_newborn);
        // The other groups start later, and must be there when group 0 lets requests in.
        let catch_up_wait = if settings.group == GroupId::MAIN { stale_after } else { stale_after / 2 };
        let (recorded, sure, progress, serves_old_state, is_closed) = Default::default();
        let started = clock.now();
        Ageing {
            clock,
            stale_after,
            started,
            is_newborn,
            catch_up_wait,
            state,
            recorded,
            sure,
            progress,
            serves_old_state,
            is_closed,
        }
    }

    /// The replica has applied a read index that it asked for at this time.
    pub fn was_current(&self, at: Monotonic) {
        self.sure.raise(at);
    }

    pub fn made_progress(&self) {
        self.progress.raise(self.clock.now());
    }

    pub fn age(&self) -> Age {
        let (sure, now) = (self.sure.get(), self.clock.now());
        let time = match (sure, self.recorded.get()) {
            (Some(sure), _) => now.since(sure),
            (None, Some(recorded)) => recorded.saturating_add(now.since(self.started)),
            (None, None) => {
                let since_last_entry = self.clock.wall().0.saturating_sub(self.state.borrow().log_time.0);
                Duration::from_millis(since_last_entry).max(now.since(self.started))
            }
        };
        let is_recent = |at| now.since(at) <= self.stale_after;
        let staleness = if time <= self.stale_after && (sure.is_some() || self.is_newborn) {
            Staleness::Current
        } else if is_recent(self.started) {
            Staleness::Unconfirmed
        } else if self.progress.get().is_some_and(is_recent) {
            Staleness::CatchingUp
        } else {
            Staleness::Stalled
        };
        Age { staleness, time }
    }

    /// The replica starts with all that it served before a clean stop, and was last sure this long ago.
    pub fn resume(&self, age: Duration) {
        self.recorded.get_or_init(|| age);
    }

    pub fn has_resumed(&self) -> bool {
        self.recorded.get().is_some()
    }

    /// See [`RaftHandle::may_serve`](super::RaftHandle::may_serve).
    pub fn may_serve(&self, is_caught_up: bool) -> bool {
        // Old clients do not know the header of stale data. So a replica that can catch up does that first.
        let has_waited = || self.clock.now().since(self.progress.get().unwrap_or(self.started)) > self.catch_up_wait;
        if !is_caught_up && self.has_resumed() && has_waited() {
            self.serves_old_state.store(true, Ordering::Relaxed);
        }
        (is_caught_up || self.serves_old_state.load(Ordering::Relaxed)) && !self.is_closed()
    }

    pub fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::SeqCst)
    }
}

/// Keeps the age up to date, until consensus stops.
pub(super) async fn run<R: AsyncRuntime>(ageing: Arc<Ageing>, round: Arc<Round<R>>) {
    let (host, mut status, mut state) = (&round.host, round.status.clone(), round.applied.clone());
    let (mut unapplied, mut applied) = (VecDeque::<(LogId, Monotonic)>::new(), state.borrow().applied);
    loop {
        let Ok(Some(leader)) = status.wait_for(|it| it.leader.is_some()).await.map(|it| it.leader) else { return };
        let (asked, transfers) = (host.clock.now(), round.peers.transfers(leader));
        let newest = state.borrow().applied;
        // Bytes from the leader are progress only if the replica has applied what it has received.
        if let Some(at) = transfers.from_peer.filter(|_| newest >= status.borrow().committed) {
            ageing.progress.raise(at);
        }
        if std::mem::replace(&mut applied, newest) != newest {
            ageing.made_progress();
        }
        let complains = transfers.failed.is_some_and(|at| asked.since(at) <= INTERVAL.get() * 2);
        let next = match round.alone(complains).await {
            Some(index) => {
                unapplied.truncate(UNAPPLIED_MAX.get());
                unapplied.push_back((index, asked));
                asked.next_multiple(INTERVAL.get())
            }
            None => host.clock.now().after(RETRY_PAUSE.get()),
        };
        while let Some(&(index, asked)) = unapplied.front() {
            let is_applied = async { state.wait_for(|state| state.applied >= Some(index)).await.is_ok() };
            if host.until(next, is_applied).await != Some(true) {
                break;
            }
            ageing.was_current(asked);
            unapplied.pop_front();
        }
        host.clock.sleep_until(next).await;
    }
}
