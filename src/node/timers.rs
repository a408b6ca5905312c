//! The leader publishes scheduled change requests, reverts unconfirmed ones, and removes closed ones with the history.

use std::time::Duration;

use super::duties::{CHECK_INTERVAL, Duties};
use crate::api::TimerTrouble;
use crate::base::WallTime;
use crate::base::limits::limits;
use crate::model::latest::{ClosedChange, Denial, Op, OpenChange, Outcome, Review, Step};
use crate::model::{FailedChange, Record};

limits! {
    /// A timer that is later than this raises a warning.
    OVERDUE_AFTER: Duration = Duration::from_secs(5);
    FAILED_REPORTED_MAX: usize = 100;
}

pub(super) async fn run(duties: Duties) {
    loop {
        duties.host.clock.sleep_until(duties.host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        // It warns once if this node lacks the master key.
        drop(duties.services.main().vault().current_keys().await);
        if duties.leads() {
            let open = duties.records::<OpenChange>(&duties.apply, usize::MAX).await.unwrap_or_default();
            duties.api.publish_timers(trouble(&duties, &open).await);
            for op in open.iter().filter_map(|change| duties.services.approvals.voiding(change)) {
                drop(duties.write(&duties.api, op).await);
            }
            fire(&duties, open).await;
            remove_closed(&duties).await;
        } else {
            duties.api.publish_timers(TimerTrouble::default());
        }
    }
}

async fn trouble(duties: &Duties, open: &[Record]) -> TimerTrouble {
    let failed = duties.records::<FailedChange>(&duties.apply, FAILED_REPORTED_MAX.get()).await.unwrap_or_default();
    let limit = duties.host.clock.wall().before(OVERDUE_AFTER.get());
    let overdue = open.iter().filter(|record| record.body::<OpenChange>().timer.is_some_and(|timer| timer.due < limit));
    let id = |record: &Record| record.id.name.clone();
    TimerTrouble { failed: failed.iter().map(id).collect(), overdue: overdue.map(id).collect() }
}

async fn fire(duties: &Duties, open: Vec<Record>) {
    let (restored, log_time) = (duties.apply.view().summary().restored, duties.apply.status().log_time);
    let now = log_time.max(duties.host.clock.wall());
    let timers = open.into_iter().filter_map(|record| Some((record.body::<OpenChange>().timer?, record.id)));
    let mut due = Vec::from_iter(timers.filter(|(timer, _)| timer.runs(restored) && timer.due <= now));
    if due.is_empty() {
        return;
    }
    due.sort_by_key(|(timer, _)| timer.due);
    // A wrong clock on the leader alone must fire nothing.
    let agreed: Option<WallTime> = duties.api.ask_voters().await.time;
    for (timer, id) in due {
        let (Some(agreed), Some(home)) = (agreed.filter(|agreed| timer.due <= *agreed), id.home) else { return };
        if duties.services.approvals.void_revoked_approvals(duties.apply.group(), &id.name).await.is_err() {
            continue;
        }
        let review = Review::new(home.clone(), id.name.clone(), Step::Fire(agreed));
        let mut fired = duties.write(&duties.api, review.into()).await.map(|applied| applied.outcome);
        // A missing master key may come back, a lost one does not.
        if matches!(&fired, Ok(Outcome::Denied(denial)) if matches!(**denial, Denial::Secret(_))) {
            fired =
                duties.write(&duties.api, Op::GiveUpTimer { home, id: id.name }).await.map(|applied| applied.outcome);
        }
        if let Err(error) = fired {
            tracing::debug!(%error, "cannot fire the timer of a change yet");
            if !duties.leads() {
                return;
            }
        }
    }
}

/// Each step of trimming removes some of them, but there may be more of them than steps.
async fn remove_closed(duties: &Duties) {
    let Some(floor) = duties.apply.view().floor() else { return };
    while !duties.apply.view().registry().is_copying() {
        let oldest = duties.records::<ClosedChange>(&duties.apply, 1).await.unwrap_or_default().pop();
        let is_due = oldest.is_some_and(|oldest| oldest.revision.index <= floor.index);
        if !is_due || duties.write(&duties.api, Op::Trim { floor }).await.is_err() {
            return;
        }
    }
}
