//! The leader publishes scheduled change requests, reverts unconfirmed ones, and removes closed ones with the history.
//!
//! A majority of the voters must agree that the time has come. Apply ends a timer that cannot succeed. For the others, the
//! leader reports the obstacle.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, Monotonic, WallTime};
use confman_core::model::{
    Applied, ClosedChange, Denial, FailedChange, Op, OpenChange, Outcome, Record, ResourceId, Review, Step, Timer,
};
use confman_service::features::duties::{CHECK_INTERVAL, Duties};
use confman_service::health::{OVERDUE_AFTER, Obstacle, TimerStatus};

limits! {
    FAILED_REPORTED_MAX: usize = 100;
}

/// A timer whose time has come, by the clock of this node.
struct DueTimer {
    change: ResourceId,
    timer: Timer,
}

/// The last attempt to fire a timer that still waits.
struct Attempt {
    obstacle: Obstacle,
    /// When it began, if it took longer than a round should.
    slow_at: Option<Monotonic>,
}

/// The attempts of this leader, by the id of the change request.
#[derive(Default)]
struct Attempts(BTreeMap<String, Attempt>);

impl Attempts {
    /// Timers fire in the order of their times. Those that have failed slowly come last, and take turns.
    fn sort(&self, due: &mut [DueTimer]) {
        due.sort_by_key(|due| (self.0.get(&due.change.name).and_then(|attempt| attempt.slow_at), due.timer.due));
    }

    fn obstacle(&self, id: &str) -> Obstacle {
        self.0.get(id).map_or(Obstacle::Busy, |attempt| attempt.obstacle)
    }
}

pub(super) async fn run(duties: Duties) {
    let mut attempts = Attempts::default();
    loop {
        duties.host.clock.sleep_until(duties.host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        // It warns once if this node lacks the master key.
        drop(duties.services.main().vault().current_keys().await);
        if duties.leads() {
            let mut open = open_changes(&duties).await;
            for op in open.iter().filter_map(|change| duties.services.approvals.voiding(change)) {
                drop(duties.write(&duties.api, op).await);
            }
            let due = due_timers(&duties, &open);
            let ids: BTreeSet<_> = due.iter().map(|due| &due.change.name).collect();
            attempts.0.retain(|id, _| ids.contains(id));
            if !due.is_empty() {
                fire_all(&duties, due, &mut attempts).await;
                open = open_changes(&duties).await;
            }
            report(&duties, &open, &attempts).await;
            remove_closed(&duties).await;
        } else {
            attempts = Attempts::default();
            duties.services.health.report_timers(duties.apply.group(), TimerStatus::default()).await;
        }
    }
}

async fn open_changes(duties: &Duties) -> Vec<Record> {
    duties.records::<OpenChange>(&duties.apply, usize::MAX).await.unwrap_or_default()
}

/// Leaves out the change requests that wait for a rollout which has not ended yet.
fn without_waiting(open: &[Record], restored: Option<LogIndex>) -> impl Iterator<Item = &Record> {
    let rolls = |timer: Timer| timer.is_of_rollout() && timer.runs(restored);
    let rolling = open.iter().filter(|record| record.body::<OpenChange>().timer.is_some_and(rolls));
    let rolling: BTreeSet<_> = rolling.map(|record| &record.id.name).collect();
    open.iter().filter(move |record| record.body::<OpenChange>().waits_for.is_none_or(|id| !rolling.contains(&id)))
}

fn due_timers(duties: &Duties, open: &[Record]) -> Vec<DueTimer> {
    let restored = duties.apply.view().summary().restored;
    let now = duties.apply.status().log_time.max(duties.host.clock.wall());
    let mut due = Vec::new();
    for record in without_waiting(open, restored) {
        let timer = record.body::<OpenChange>().timer.filter(|timer| timer.runs(restored) && timer.due <= now);
        due.extend(timer.map(|timer| DueTimer { change: record.id.clone(), timer }));
    }
    due
}

/// A slow failure ends the round, so that it delays the timers that become due meanwhile only once.
async fn fire_all(duties: &Duties, mut due: Vec<DueTimer>, attempts: &mut Attempts) {
    attempts.sort(&mut due);
    // A wrong clock on the leader alone must fire nothing.
    let agreed: Option<WallTime> = duties.services.health.ask_voters(&duties.api).await.time;
    for DueTimer { change, timer } in due {
        let began = duties.host.clock.now();
        let obstacle = match agreed {
            None => Some(Obstacle::NoMajority),
            Some(agreed) if agreed < timer.due => Some(Obstacle::Clocks),
            Some(agreed) => fire(duties, &change, agreed).await,
        };
        let Some(obstacle) = obstacle else { continue };
        tracing::debug!(change = change.name, %obstacle, "cannot fire the timer of a change yet");
        let is_slow = duties.host.clock.now().since(began) > CHECK_INTERVAL.get();
        attempts.0.insert(change.name, Attempt { obstacle, slow_at: is_slow.then_some(began) });
        if is_slow || !duties.leads() {
            return;
        }
    }
}

/// Returns an obstacle if the timer still waits.
async fn fire(duties: &Duties, change: &ResourceId, agreed: WallTime) -> Option<Obstacle> {
    let home = change.home.clone()?;
    let id = change.name.clone();
    if duties.services.approvals.void_revoked_approvals(duties.apply.group(), &id).await.is_err() {
        return Some(Obstacle::Approvals);
    }
    let review = Review::new(home.clone(), id.clone(), Step::Fire(agreed));
    let mut fired = duties.write(&duties.api, review.into()).await;
    // A missing master key may come back, a lost one does not.
    if matches!(&fired, Ok(Applied { outcome: Outcome::Denied(denial), .. }) if matches!(**denial, Denial::Secret(_))) {
        fired = duties.write(&duties.api, Op::GiveUpTimer { home, id }).await;
    }
    Obstacle::of(&fired)
}

async fn report(duties: &Duties, open: &[Record], attempts: &Attempts) {
    let failed = duties.records::<FailedChange>(&duties.apply, FAILED_REPORTED_MAX.get()).await.unwrap_or_default();
    let restored = duties.apply.view().summary().restored;
    let limit = duties.host.clock.wall().before(OVERDUE_AFTER.get());
    let mut overdue = BTreeMap::new();
    for record in without_waiting(open, restored) {
        let Some(timer) = record.body::<OpenChange>().timer.filter(|timer| timer.due < limit) else { continue };
        let id = &record.id.name;
        overdue.insert(id.clone(), if timer.runs(restored) { attempts.obstacle(id) } else { Obstacle::Restore });
    }
    let failed = failed.into_iter().map(|record| record.id.name).collect();
    duties.services.health.report_timers(duties.apply.group(), TimerStatus { failed, overdue }).await;
}

/// Each step of trimming removes some of them, but there may be more of them than steps. Timers wait for one interval at most.
async fn remove_closed(duties: &Duties) {
    let Some(floor) = duties.apply.view().floor() else { return };
    let end = duties.host.clock.now().after(CHECK_INTERVAL.get());
    while duties.host.clock.now() < end && !duties.apply.view().registry().is_copying() {
        let oldest = duties.records::<ClosedChange>(&duties.apply, 1).await.unwrap_or_default().pop();
        let is_due = oldest.is_some_and(|oldest| oldest.revision.index <= floor.index);
        if !is_due || duties.write(&duties.api, Op::Trim { floor }).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_that_fail_slowly_take_turns_after_the_others() {
        let early = Monotonic::default();
        let mut attempts = Attempts::default();
        for (id, slow_at) in [("1", Some(early.after(CHECK_INTERVAL.get()))), ("2", Some(early)), ("3", None)] {
            attempts.0.insert(id.to_owned(), Attempt { obstacle: Obstacle::Busy, slow_at });
        }
        let mut due = [4_u64, 3, 2, 1].map(|n| DueTimer {
            change: ResourceId::of::<OpenChange>(&n.to_string()),
            timer: Timer { due: WallTime(n), started: LogIndex(0) },
        });
        attempts.sort(&mut due);
        assert_eq!(due.map(|due| due.change.name), ["3", "4", "2", "1"]);
    }
}
