//! The time that the clocks of a majority of the voters agree on.
//!
//! Log time never goes back, so one timestamp from a wrong clock would stay for good. A node therefore reads the clocks
//! of the others (`raft/clock_readings.rs`), and all its parts get this clock instead of that of their machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId, WallTime};
use confman_core::host::{BoxFuture, Clock, Host};
use smallvec::SmallVec;
use tokio::sync::watch;

limits! {
    /// Two clocks agree if they differ by at most this, besides the round trip between them.
    TOLERANCE: Duration = Duration::from_secs(1);
    /// How long writes wait for the first readings. A group may have a quorum while the voters of group 0 are away.
    READINGS_WAIT: Duration = Duration::from_secs(2);
}

/// What the clock of another node showed between a request and its response.
#[derive(Clone, Copy)]
pub struct ClockReading {
    pub wall: WallTime,
    pub sent: Monotonic,
    pub received: Monotonic,
}

impl ClockReading {
    /// The time of that clock now. It is `own` if the two agree, so the delays of the network do not show in timestamps.
    fn time(&self, own: WallTime, now: Monotonic) -> WallTime {
        let earliest = self.wall.after(now.since(self.received));
        let latest = self.wall.after(now.since(self.sent));
        let agreeing = earliest.before(TOLERANCE.get())..=latest.after(TOLERANCE.get());
        if agreeing.contains(&own) { own } else { earliest }
    }
}

#[derive(Default)]
struct Readings {
    /// The voters of group 0.
    voters: BTreeSet<NodeId>,
    /// The last reading of each other member. It still counts while that member is down.
    last: BTreeMap<NodeId, ClockReading>,
    /// Since when writes have waited for readings.
    wanted_since: Option<Monotonic>,
}

/// The clock of the machine, corrected by those of the voters.
pub struct MajorityClock {
    node: NodeId,
    machine: Arc<dyn Clock>,
    readings: watch::Sender<Readings>,
    /// False in a new cluster, until its first write.
    has_log_time: AtomicBool,
}

impl MajorityClock {
    pub fn new(node: NodeId, machine: Arc<dyn Clock>) -> MajorityClock {
        MajorityClock { node, machine, readings: watch::Sender::default(), has_log_time: AtomicBool::new(false) }
    }

    /// Records that the log has a time, which writes can use while there are too few readings.
    pub fn note_log_time(&self) {
        self.has_log_time.store(true, Ordering::Relaxed);
    }

    /// Sets the voters, and forgets the clocks of nodes that are not members any more.
    pub fn set_voters(&self, voters: BTreeSet<NodeId>, is_member: impl Fn(&NodeId) -> bool) {
        self.readings.send_modify(|readings| {
            readings.last.retain(|node, _| is_member(node));
            if readings.voters != voters {
                readings.voters = voters;
                readings.wanted_since = None;
            }
        });
    }

    pub fn record(&self, node: NodeId, reading: ClockReading) {
        self.readings.send_modify(|readings| _ = readings.last.insert(node, reading));
    }

    /// Whether the clocks of a majority have been read.
    pub fn is_known(&self) -> bool {
        self.has_majority(&self.readings.borrow())
    }

    fn has_majority(&self, readings: &Readings) -> bool {
        let known = readings.voters.iter().filter(|voter| **voter == self.node || readings.last.contains_key(voter));
        known.count() > readings.voters.len() / 2
    }

    /// Waits until the clocks of a majority have been read. Once that has taken too long, nobody waits for it again,
    /// unless the log has no time yet.
    pub async fn wait_until_known(&self, host: &Host) {
        let mut since = self.now();
        self.readings.send_if_modified(|readings| {
            since = *readings.wanted_since.get_or_insert(since);
            false
        });
        let mut readings = self.readings.subscribe();
        let known = async { readings.wait_for(|readings| self.has_majority(readings)).await.is_ok() };
        if self.has_log_time.load(Ordering::Relaxed) {
            host.until(since.after(READINGS_WAIT.get()), known).await;
        } else {
            known.await;
        }
    }

    /// The latest time that the clocks of a majority have passed. `None` if too few have been read.
    pub fn agreed(&self) -> Option<WallTime> {
        let readings = self.readings.borrow();
        self.times(&readings).get(readings.voters.len() / 2).copied()
    }

    /// The known times of the voters, the latest first.
    fn times(&self, readings: &Readings) -> SmallVec<WallTime, 8> {
        let own = self.machine.wall();
        let now = self.machine.now();
        let time_of = |voter: &NodeId| match readings.last.get(voter) {
            Some(reading) => Some(reading.time(own, now)),
            None => (*voter == self.node).then_some(own),
        };
        let mut times: SmallVec<WallTime, 8> = readings.voters.iter().filter_map(time_of).collect();
        times.sort_unstable_by(|one, other| other.cmp(one));
        times
    }
}

impl Clock for MajorityClock {
    fn now(&self) -> Monotonic {
        self.machine.now()
    }

    /// Until the clocks of a majority have been read, this is the time of the machine. Timestamps do not use that.
    fn wall(&self) -> WallTime {
        self.agreed().unwrap_or_else(|| self.machine.wall())
    }

    fn is_held_back(&self, margin: Duration) -> bool {
        let readings = self.readings.borrow();
        let (times, half) = (self.times(&readings), readings.voters.len() / 2);
        times.get(half).is_some_and(|agreed| times.iter().filter(|time| **time <= agreed.after(margin)).count() <= half)
    }

    fn uncorrected_wall(&self) -> WallTime {
        self.machine.wall()
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        self.machine.sleep_until(at)
    }
}

#[cfg(test)]
mod tests {
    use confman_core::host::fake;

    use super::*;

    const NOW: u64 = 1_700_000_000_000;
    const YEAR: u64 = 365 * 24 * 3_600_000;

    /// The clock of node 1. The nodes from 2 on have shown `others`.
    fn clock_of(own: u64, others: &[u64], voters: u64) -> MajorityClock {
        let machine = fake::host();
        machine.clock.set_wall(WallTime(own));
        let clock = MajorityClock::new(NodeId(1), machine.host.clock.clone());
        clock.set_voters((1..=voters).map(NodeId).collect(), |_| true);
        let now = clock.now();
        for (node, wall) in (2..).zip(others) {
            clock.record(NodeId(node), ClockReading { wall: WallTime(*wall), sent: now, received: now });
        }
        clock
    }

    #[tokio::test(start_paused = true)]
    async fn a_minority_of_the_clocks_does_not_decide() {
        let agreed = |own, others: &[u64], voters| clock_of(own, others, voters).agreed().map(|time| time.0);
        assert_eq!(agreed(NOW, &[], 1), Some(NOW));
        assert_eq!(agreed(NOW + YEAR, &[], 3), None);
        assert_eq!(agreed(NOW + YEAR, &[NOW], 3), Some(NOW));
        assert_eq!(agreed(NOW - YEAR, &[NOW, NOW], 3), Some(NOW));
        assert_eq!(agreed(NOW, &[NOW + YEAR, NOW - YEAR], 3), Some(NOW));
        assert_eq!(agreed(NOW + YEAR, &[NOW + YEAR, NOW], 5), Some(NOW));
        assert_eq!(agreed(NOW + YEAR, &[NOW + YEAR, NOW, NOW], 4), Some(NOW));
        assert_eq!(agreed(NOW, &[NOW + YEAR, NOW + YEAR], 1), Some(NOW), "learners do not count");
        assert_eq!(agreed(NOW + 900, &[NOW, NOW], 3), Some(NOW + 900), "close enough");
        assert_eq!(agreed(NOW + 1_100, &[NOW, NOW], 3), Some(NOW));
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_unknown_clock_lets_a_minority_hold_the_time_back() {
        let is_held_back = |others: &[u64]| clock_of(NOW, others, 3).is_held_back(Duration::from_secs(60));
        assert!(is_held_back(&[NOW - YEAR]) && is_held_back(&[NOW + YEAR]));
        assert!(!is_held_back(&[NOW - 50_000]) && !is_held_back(&[]));
        assert!(!is_held_back(&[NOW - YEAR, NOW]) && !is_held_back(&[NOW + YEAR, NOW]));
    }

    #[tokio::test(start_paused = true)]
    async fn the_corrected_time_advances_between_readings() {
        let clock = clock_of(NOW + YEAR, &[NOW, NOW], 3);
        tokio::time::sleep(Duration::from_secs(30)).await;
        assert_eq!(clock.wall(), WallTime(NOW + 30_000));
        assert_eq!(clock.uncorrected_wall(), WallTime(NOW + YEAR + 30_000));
    }

    #[tokio::test(start_paused = true)]
    async fn the_writes_of_a_new_cluster_wait_for_readings_without_a_limit() {
        let host = fake::host().host;
        let clock = clock_of(NOW, &[], 3);
        let waited = tokio::time::timeout(Duration::from_secs(3_600), clock.wait_until_known(&host)).await;
        assert!(waited.is_err(), "a write would have the time 1970");
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_writes_wait_for_readings_that_do_not_come() {
        let host = fake::host().host;
        let clock = clock_of(NOW, &[], 3);
        clock.note_log_time();
        let began = clock.now();
        for _ in 0..3 {
            clock.wait_until_known(&host).await;
            assert_eq!(clock.now().since(began), READINGS_WAIT.get());
        }
    }
}
