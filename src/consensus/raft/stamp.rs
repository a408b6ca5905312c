use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, WallTime};
use confman_core::host::Clock;

use crate::peer::MajorityClock;

limits! {
    /// How far a leader's clock may be ahead of the expected log time.
    AHEAD_MAX: Duration = Duration::from_secs(60);
    /// If log time is further ahead of the expected one than this, the node has missed some time. Must be clearly more
    /// than `AHEAD_MAX`: capped timestamps are ahead by that much, and slow writes by a little more.
    MISSED_MIN: Duration = Duration::from_secs(2 * 60);
    /// The minimum time between two warnings about the clock.
    WARN_EVERY: Duration = Duration::from_secs(10);
}

/// Creates timestamps for proposals, from the clocks of a majority. Those can jump ahead together, for example with a
/// wrong time server. A timestamp is therefore at most the log time that this node has seen, plus the monotonic time
/// since then, plus a minute.
///
/// The monotonic clock of a virtual machine may stand still while the machine is paused. Afterwards, the log time of
/// the other nodes is far ahead of the expected one, and becomes the new reference. The same applies to a node that was
/// disconnected, and receives the entries that it missed.
///
/// Without a log time to compare with, the majority is trusted, for example after a whole cluster was stopped for a
/// night. Entries that a node applies to catch up may be from before that night, so they do not count.
#[derive(Default)]
pub(super) struct Stamper {
    /// The highest log time applied.
    last: WallTime,
    /// The highest log time of an entry that was new when it was applied, and when that was.
    seen: Option<(WallTime, Monotonic)>,
    next_warning: Monotonic,
}

pub(super) fn lock(stamper: &Mutex<Stamper>) -> MutexGuard<'_, Stamper> {
    stamper.lock().expect("nothing panics while it holds this lock")
}

/// A timestamp, and whether it is earlier than the clock.
struct Stamp {
    at: WallTime,
    capped: bool,
}

impl Stamper {
    /// The timestamp for a proposal made now.
    pub(super) fn next(&mut self, clock: &MajorityClock, is_tick: bool) -> WallTime {
        // Log time stands still until the clocks of a majority have been read.
        let agreed = clock.agreed().unwrap_or(self.last);
        let now = clock.now();
        let stamp = if is_tick { self.stamp_tick(agreed, now) } else { self.stamp(agreed, now) };
        let own = clock.uncorrected_wall();
        if now >= self.next_warning && (stamp.capped || own > stamp.at.after(AHEAD_MAX.get())) {
            self.next_warning = now.after(WARN_EVERY.get());
            tracing::warn!(
                clock = %own, stamped = %stamp.at,
                "this node's clock runs ahead of the cluster's log time: its timestamps are limited. Correct the clock"
            );
        }
        stamp.at
    }

    /// Records the log time that this node has applied. Must be called soon after that. `caught_up` says whether the
    /// node was caught up before, so that the entries are new.
    pub(super) fn follow(&mut self, log_time: WallTime, clock: &MajorityClock, caught_up: bool) {
        // After a night, one clock that is behind holds log time back until all nodes have started. With that time as
        // its first reference, a leader would need another night to catch up.
        let is_held_back = self.seen.is_none()
            && (clock.is_held_back(AHEAD_MAX.get()) || log_time.after(AHEAD_MAX.get()) < clock.wall());
        let now = clock.now();
        let expected = self.seen.map(|(seen, at)| seen.after(now.since(at)).min(clock.wall()));
        self.observe(log_time, now, caught_up && !is_held_back);
        // An entry can be committed long after it was stamped. The time of that outage has passed all the same.
        if let Some((expected, (seen, at))) = expected.zip(self.seen)
            && seen.after(now.since(at)) < expected
        {
            self.seen = Some((expected, now));
        }
        if log_time > WallTime::default() {
            clock.note_log_time();
        }
    }

    fn observe(&mut self, log_time: WallTime, now: Monotonic, is_reference: bool) {
        if log_time <= self.last {
            return;
        }
        self.last = log_time;
        if is_reference {
            // A timestamp of this node that was capped must not raise the cap for the next one. Log time therefore
            // advances at most twice as fast as the monotonic clock, unless this node has missed some time.
            let most = self.seen.map(|(seen, at)| seen.after(now.since(at) * 2));
            let most = most.filter(|most| log_time <= most.after(MISSED_MIN.get()));
            self.seen = Some((most.map_or(log_time, |most| most.min(log_time)), now));
        }
    }

    /// Limits the time of the clocks.
    fn stamp(&self, wall: WallTime, now: Monotonic) -> Stamp {
        match self.seen {
            Some((seen, at)) => {
                let most = seen.after(now.since(at)).after(AHEAD_MAX.get());
                Stamp { at: wall.min(most), capped: wall > most }
            }
            None => Stamp { at: wall, capped: false },
        }
    }

    /// The timestamp for a `Tick`. Log time advances even if this node's clock is behind it.
    fn stamp_tick(&self, wall: WallTime, now: Monotonic) -> Stamp {
        let stamp = self.stamp(wall, now);
        Stamp { at: stamp.at.max(self.last.after(Duration::from_millis(1))), ..stamp }
    }
}

/// A timestamp that is not before the log time of any other group, as far as this node has heard of it. The leaders of
/// those groups have capped that time. A tick passes it.
pub(super) fn not_before(stamp: WallTime, heard: WallTime, is_tick: bool) -> WallTime {
    stamp.max(heard.after(Duration::from_millis(is_tick.into())))
}

#[cfg(test)]
mod tests {
    use confman_core::base::NodeId;
    use confman_core::host::fake;

    use super::*;
    use crate::peer::ClockReading;

    fn at(seconds: u64) -> Monotonic {
        Monotonic(Duration::from_secs(seconds))
    }

    #[test]
    fn only_a_clock_that_jumps_ahead_is_capped() {
        let mut stamper = Stamper::default();
        assert_eq!(stamper.stamp(WallTime(5_000_000), at(0)).at, WallTime(5_000_000), "nothing seen, nothing capped");
        stamper.observe(WallTime(1_000_000), at(10), true);
        let fine = stamper.stamp(WallTime(1_069_000), at(20));
        assert!(!fine.capped && fine.at == WallTime(1_069_000));
        let ahead = stamper.stamp(WallTime(9_000_000), at(20));
        assert!(ahead.capped);
        assert_eq!(ahead.at, WallTime(1_000_000 + 10_000 + 60_000));
    }

    #[test]
    fn log_time_advances_even_if_the_clock_is_behind_it() {
        let mut stamper = Stamper::default();
        assert_eq!(stamper.stamp_tick(WallTime(5_000), at(0)).at, WallTime(5_000));
        stamper.observe(WallTime(1_000_000), at(0), true);
        assert_eq!(stamper.stamp(WallTime(400_000), at(1)).at, WallTime(400_000));
        assert_eq!(stamper.stamp_tick(WallTime(400_000), at(1)).at, WallTime(1_000_001));
        assert_eq!(stamper.stamp_tick(WallTime(1_000_500), at(1)).at, WallTime(1_000_500));
    }

    #[test]
    fn a_thousand_capped_writes_do_not_raise_the_cap() {
        let mut stamper = Stamper::default();
        stamper.observe(WallTime(1_000_000), at(0), true);
        for second in 1..=1000 {
            let stamp = stamper.stamp(WallTime(u64::MAX / 2), at(second));
            assert!(
                stamp.capped && stamp.at <= WallTime(1_000_000 + 2 * second * 1000 + 60_000),
                "{second}: {}",
                stamp.at
            );
            stamper.observe(stamp.at, at(second), true);
        }
    }

    #[test]
    fn log_time_is_followed_after_a_pause() {
        const NIGHT: u64 = 8 * 3_600_000;
        let mut stamper = Stamper::default();
        stamper.observe(WallTime(1_000_000), at(10), true);
        // The machine was paused. Its monotonic clock has not advanced, and other nodes have written in the meantime.
        stamper.observe(WallTime(1_000_000 + NIGHT), at(11), true);
        let stamp = stamper.stamp(WallTime(1_001_000 + NIGHT), at(12));
        assert!(!stamp.capped && stamp.at == WallTime(1_001_000 + NIGHT));
        assert!(stamper.stamp(WallTime(1_000_000 + 2 * NIGHT), at(12)).capped, "the clock may still jump");
    }

    #[test]
    fn leaders_with_wrong_clocks_do_not_raise_the_cap_for_each_other() {
        let mut stampers = [Stamper::default(), Stamper::default()];
        for stamper in &mut stampers {
            stamper.observe(WallTime(1_000_000), at(0), true);
        }
        for second in 1..=1000 {
            let stamp = stampers[second as usize % 2].stamp_tick(WallTime(u64::MAX / 2), at(second));
            assert!(stamp.at <= WallTime(1_000_000 + 2 * second * 1000 + 60_000), "{second}: {}", stamp.at);
            for stamper in &mut stampers {
                stamper.observe(stamp.at, at(second), true);
            }
        }
    }

    #[test]
    fn an_unchanged_log_time_is_not_a_new_reference() {
        let mut stamper = Stamper::default();
        stamper.observe(WallTime(1_000_000), at(0), true);
        stamper.observe(WallTime(1_000_000), at(500), true);
        assert!(!stamper.stamp(WallTime(1_500_000), at(500)).capped, "time passes in an idle cluster");
    }

    #[tokio::test(start_paused = true)]
    async fn after_a_night_log_time_waits_for_the_right_clocks_and_then_catches_up_at_once() {
        let machine = fake::host();
        let (evening, morning) = (WallTime(1_000_000), WallTime(50_000_000));
        machine.clock.set_wall(morning);
        let clock = MajorityClock::new(NodeId(1), machine.host.clock.clone());
        clock.set_voters((1..=3).map(NodeId).collect(), |_| true);
        let reading = |wall| ClockReading { wall, sent: clock.now(), received: clock.now() };
        let mut stamper = Stamper::default();
        stamper.follow(evening, &clock, false);
        assert_eq!(stamper.next(&clock, false), evening);

        clock.record(NodeId(2), reading(WallTime(0)));
        let tick = stamper.next(&clock, true);
        assert_eq!(tick, WallTime(evening.0 + 1));
        stamper.follow(tick, &clock, true);

        clock.record(NodeId(3), reading(morning));
        assert_eq!(stamper.next(&clock, false), morning);
    }

    #[tokio::test(start_paused = true)]
    async fn one_clock_that_is_ahead_does_not_switch_the_cap_off() {
        let machine = fake::host();
        let (now, next_year) = (WallTime(1_000_000), WallTime(32_000_000_000));
        machine.clock.set_wall(now);
        let clock = MajorityClock::new(NodeId(1), machine.host.clock.clone());
        clock.set_voters((1..=3).map(NodeId).collect(), |_| true);
        let reading = |wall| ClockReading { wall, sent: clock.now(), received: clock.now() };
        clock.record(NodeId(2), reading(now));
        clock.record(NodeId(3), reading(next_year));
        let mut stamper = Stamper::default();
        stamper.follow(now, &clock, true);

        clock.record(NodeId(2), reading(next_year));
        assert_eq!(stamper.next(&clock, false), now.after(AHEAD_MAX.get()));
    }

    #[tokio::test(start_paused = true)]
    async fn an_entry_that_is_committed_after_an_outage_does_not_hold_log_time_back() {
        let machine = fake::host();
        let before = WallTime(1_000_000);
        machine.clock.set_wall(before);
        let clock = MajorityClock::new(NodeId(1), machine.host.clock.clone());
        clock.set_voters([NodeId(1)].into(), |_| true);
        let mut stamper = Stamper::default();
        stamper.follow(before, &clock, true);

        let outage = Duration::from_secs(3_600);
        tokio::time::sleep(outage).await;
        stamper.follow(WallTime(before.0 + 1), &clock, true);
        assert_eq!(stamper.next(&clock, false), before.after(outage));
    }

    #[test]
    fn old_entries_are_not_a_reference() {
        let mut stamper = Stamper::default();
        stamper.observe(WallTime(1_000_000), at(0), false);
        stamper.observe(WallTime(1_000_000), at(1), true);
        assert!(!stamper.stamp(WallTime(50_000_000), at(2)).capped, "the last write was before the night");
        stamper.observe(WallTime(50_000_000), at(3), true);
        assert!(stamper.stamp(WallTime(99_000_000), at(3)).capped);
    }
}
