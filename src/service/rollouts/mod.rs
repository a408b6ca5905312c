//! Running applications and rollouts: what instances report, which entries each one gets, and when a stage passes
//! (ADR 006). The replicated state of a rollout is in `model/rollout.rs`.
//!
//! # The judge
//!
//! A bad value must stop itself, and a good one must pass without a person. Both count: a judge that is often wrong gets
//! switched off.
//!
//! An *instance* is a name, under which any number of *processes* report with their polls. A stage picks a share of the
//! instances as *canaries*, which get the change as an overlay. Twice a second, the leader collects the reports of all
//! nodes, and makes one `Decision` for each rollout. It asks four questions, in this order:
//!
//! 1. **What does each canary prove?** (`examiner`) It is healthy once it has run the change for the time of the stage,
//!    and has reported after that. A rejection aborts the rollout at once, and a crash on the overlay is a failure. Any
//!    other end of a process is ambiguous: the value may have killed it, or a deployment. So the first one only starts the
//!    time of the canary again. Repeated ones are a failure, unless the instance or its neighbours end as often on
//!    published values, as recycled workers and jobs do (`turnover`, `cohort`).
//! 2. **Do the canaries fail more requests?** (`failure_rates`) Each is compared with its own past and with the other
//!    instances, over several windows. So neither a sick host nor an outage of all counts against the change.
//! 3. **Does the stage still have its share?** (`refill`) A canary that leaves is replaced, and the new one runs for the
//!    whole time. A value that makes processes leave must not walk through the fleet, so a stage gives it to at most twice
//!    its share. Among many namespaces, a few may lose their canaries by chance (`losses`).
//! 4. **Can the stage pass?** (`stage`) Only if enough canaries are healthy, and none of the questions is open. More
//!    failures than the plan tolerates abort it, and so does its deadline. Silence never passes a stage. After an
//!    election or the failure of a node, instances need time to report again, so the deadline moves (`timing`).
//!
//! Reports are lost with their node, and the leader may change at any time. So each verdict that must last is a record in
//! the log (`model/canary.rs`), and a new leader begins with those records and fresh reports alone.
//! `assert_invariants` in `stage` lists what holds for each decision.
//!
//! # Cases
//!
//! A rule stays only if some fleet gets a wrong verdict without it. Its comment describes that fleet, or names one of these
//! cases. `tests/fleets.rs` and the black-box tests have them.
//!
//! | bad values | | good values | |
//! |---|---|---|---|
//! | B3 | a process reports a crash | G1 | a node fails, with its reports |
//! | B4 | it dies once, and then survives | G2 | a deployment brings new names |
//! | B5 | it keeps dying without a report | G3 | the fleet shrinks |
//! | B6 | workers die under an idle parent | G4 | short jobs come and go |
//! | B7 | requests fail | G5 | workers are recycled |
//! | B8 | a sidecar sees nothing of its application | G6 | a host was sick before |
//! | B9 | a canary does not use the key | G7 | an outage hits all instances |
//! | B12 | only the instances that are restarting fail | | |
//! | B13 | a liveness probe keeps restarting a canary | | |
//!
//! # Polls
//!
//! A poll costs the same in a rollout of any size. A replica decodes a rolling change request once (`replica/rolling.rs`),
//! and a node remembers the canaries of each selection. The polls of a namespace share one wait, and one encoded response.
//! Polls that need a thread take turns, and leave threads for other requests.
//!
//! An application says which values it does not run: its report names the keys that need a restart, and the node guesses
//! none. Such a canary is not evidence, and its next end is not a failure. A node holds the first poll of a new instance for
//! a moment, so that the leader can give it the place of that canary before it starts (`takeover`).
//!
//! # Files
//!
//! These files decide. They do no I/O, and get the time as an argument:
//!
//! | file | content |
//! |---|---|
//! | `report` | what a process says about itself |
//! | `history` | what a node remembers of its earlier reports |
//! | `course` | how a process has fared on published values |
//! | `store` | which reports a node keeps |
//! | `collected` | merges the reports of all nodes |
//! | `status` | whether an instance runs what it should |
//! | `published_failures`, `symptom` | which instances fail on published values, and what they tell about the cause |
//! | `counts` | how many instances of each policy fail |
//! | `canaries` | which instances are canaries, or can be |
//! | `objection` | whether those of a namespace can vouch for a change |
//! | `pick`, `refill` | choose the first canaries of a stage, and the later ones |
//! | `wave` | which namespaces a stage holds back at first, if it has many |
//! | `losses` | whether a stage can do without the namespaces whose canaries have left |
//! | `restarts`, `takeover` | which instances need a restart, and which new ones take their places as canaries |
//! | `restart_proof` | whether a canary has run the keys that need a restart |
//! | `turnover` | how the processes of an instance end and are replaced |
//! | `examiner` | what one canary proves |
//! | `cohort` | the canaries of a namespace, beside its other instances |
//! | `traffic`, `failure_rates` | count their requests, and judge the failures |
//! | `pasts`, `usual` | how many requests one instance usually fails, and all together |
//! | `outage` | whether all instances have failed more for a while |
//! | `sample` | whether failures are more than chance explains |
//! | `tally` | counts the canaries, and words the notice of an abort |
//! | `timing` | the waits and the deadline of a stage |
//! | `stage` | whether a stage waits, passes or fails |
//! | `offer` | which entries an instance gets, and their version |
//! | `delivery` | an offer as one reader may see it |
//! | `pages` | the lists of instances and of canaries |
//!
//! These files act:
//!
//! | file | content |
//! |---|---|
//! | `report_actor` | the Report actor, which owns the reports of this node |
//! | `cluster` | requests to groups and to other nodes |
//! | `requests`, `serve` | their types, and how a replica responds to them |
//! | `poll` | the long poll of a process |
//! | `waits`, `memo` | the waits and the work that many polls share |
//! | `fleet` | collects reports, and reads what their instances should run |
//! | `followers` | collects the selections and rights of the running processes |
//! | `driver` | the Rollout actor of a leader, which turns decisions into log entries |
//!
//! Nothing here checks grants. Protocols call the `Reader`, which does.

mod canaries;
mod cluster;
mod cohort;
mod collected;
mod counts;
mod course;
mod delivery;
mod driver;
mod examiner;
mod failure_rates;
mod fleet;
mod followers;
mod history;
mod losses;
mod memo;
mod objection;
mod offer;
mod outage;
mod pages;
mod pasts;
mod pick;
mod poll;
mod published_failures;
mod refill;
mod report;
mod report_actor;
pub(super) mod requests;
mod restart_proof;
mod restarts;
mod sample;
mod serve;
mod stage;
mod status;
mod store;
mod symptom;
mod takeover;
mod tally;
#[cfg(test)]
mod tests;
mod timing;
mod traffic;
mod turnover;
mod usual;
mod waits;
mod wave;

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::base::Monotonic;
use confman_core::metrics::{self, Metrics};

pub(crate) use self::cluster::Rollouts;
#[cfg(test)]
pub(super) use self::collected::ReportsWithCourses;
pub(super) use self::counts::{FleetCounts, Guard};
pub use self::course::Course;
pub(super) use self::delivery::PollError;
pub use self::delivery::Unreadable;
use self::delivery::{Body, Digests};
pub use self::driver::Leader;
#[cfg(test)]
pub(super) use self::followers::LastPoll;
pub(super) use self::followers::{Followers, GetFollowers};
pub use self::history::{History, Requests};
use self::memo::Memo;
pub use self::offer::Followed;
use self::offer::{Audience, Offer};
pub use self::pages::InstancePage;
pub(super) use self::poll::Recipient;
pub use self::poll::{News, Poll, Polled};
pub(super) use self::published_failures::{Failure, FailureKind, Suspects};
use self::report::FRESH_FOR;
pub use self::report::{Details, End, InstanceKey, Rejected, Report, Running};
pub use self::report_actor::ReportActor;
pub(super) use self::report_actor::ReportHandle;
pub(super) use self::restarts::Restarts;
pub(super) use self::serve::affected_by;
pub(super) use self::symptom::Evidence;
use self::waits::Waits;

/// The waits and the cached results that the polls of a node share.
#[derive(Default)]
pub(super) struct RolloutTable {
    waits: Waits,
    offers: Memo<Offer>,
    /// Those of the offers with canaries. They must outlast the time between two polls.
    audiences: Memo<Audience>,
    bodies: Memo<Body>,
    /// A poll holds this lock while it encodes a large body. Otherwise thousands of polls would occupy all threads.
    encoding: tokio::sync::Mutex<()>,
    /// The digests of the tags that clients may have. They stay until their space is needed.
    digests: Memo<Digests>,
    aborted: AtomicU64,
}

impl RolloutTable {
    fn expire(&self, now: Monotonic) {
        self.offers.expire(now);
        self.bodies.expire(now);
        self.audiences.expire_unused(now, FRESH_FOR.get());
    }

    pub fn waiting_polls(&self) -> usize {
        self.waits.polls()
    }

    /// Fails all polls that wait, now or later, because the node stops.
    pub fn end_waits(&self) {
        self.waits.end();
    }

    pub fn report_metrics(&self, report: &mut metrics::Report<'_>) -> fmt::Result {
        let aborted = self.aborted.load(Ordering::Relaxed) as f64;
        report.counter("confman_rollouts_aborted", "Rollouts that this node has aborted as a leader.", aborted)
    }
}

impl Rollouts {
    /// Drops the reports and the cached results that are too old.
    pub(crate) async fn expire(&self, now: Monotonic) {
        self.table().expire(now);
        self.reports.expire(now).await;
    }

    /// The metrics of the processes that report to this node.
    pub async fn instance_metrics(&self) -> Metrics {
        let counts = self.read_reports(|reports, now| reports.counts(now)).await;
        let metrics = Metrics::default();
        metrics.register(move |report| {
            report.gauges(
                "confman_instance_processes",
                "Processes that have reported to this node within 30 seconds.",
                counts.by_status.iter().map(|(status, count)| ([("status", status.as_str())], *count as f64)),
            )?;
            report.gauge(
                "confman_instance_processes_failing_requests",
                "Those of them whose latest requests have nearly all failed.",
                counts.failing_requests as f64,
            )?;
            let dropped = counts.dropped as f64;
            report.counter("confman_instance_reports_dropped", "Reports beyond the limits of this node.", dropped)
        });
        metrics
    }
}
