//! Keeps the share of a stage filled in one namespace, while instances come and go.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::model::{Fate, Retirement, Stage};
use confman_core::wire::InstanceStatus;

use super::canaries::Candidate;
use super::cohort::Cohort;
use super::collected::Processes;
use super::examiner::{Examined, Examiner};
use super::losses::Loss;
use super::report::{InstanceKey, Report};
use super::takeover::{Places, Takeover, has_made_way};

limits! {
    /// A new instance is picked after this time. By then it has a past, and a short job has ended (G4).
    pub(super) SETTLED_AFTER: Duration = Duration::from_secs(10);
    /// An instance that comes and goes within this time is a job (G4).
    pub(super) JOB_MAX: Duration = Duration::from_secs(60);
    /// How long an instance that has ended may take to come back (B12), or to get a successor (G2).
    RETURN_MAX: Duration = Duration::from_secs(30);
    /// How long a stage waits for an instance that reports, and does not run its values yet (B12). One that
    /// never does must not hold it up.
    START_MAX: Duration = Duration::from_secs(90);
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Share<'a> {
    /// The stage can pass with the canaries that it has.
    Filled,
    Add(Vec<&'a InstanceKey>),
    Succeed(Takeover<'a>),
    /// Instances are about to become canaries.
    Awaited,
    /// Most canaries have left, nothing has come instead, and the other instances have stayed.
    Depleted,
    /// The replacements have left too.
    Exhausted,
}

pub(super) struct Refill<'a> {
    pub cohort: &'a Cohort<'a>,
    /// Those of the cohort's namespace.
    pub candidates: &'a [Candidate<'a>],
    pub examiner: &'a Examiner<'a>,
    pub stage: &'a Stage,
    /// Whether many other namespaces have their canaries. Among hundreds, one always needs a new one.
    pub is_one_of_many: bool,
}

/// The instances with the labels of the stage that could take a place.
#[derive(Default)]
struct Reserve<'a> {
    ready: Vec<&'a Candidate<'a>>,
    /// The number that has just started.
    starting: usize,
    /// The number that has just ended and may be restarting, or that has made way and may end soon.
    absent: usize,
}

impl<'a> Refill<'a> {
    /// `is_shrinking` says whether [`Refill::others_leave`] has been true during this stage.
    pub fn decide(&self, is_shrinking: bool) -> Share<'a> {
        let number = self.examiner.attempt.progress.stage.number;
        let placed = self.canaries().filter(|examined| examined.has_place()).count();
        let left = self
            .canaries()
            .filter(|examined| self.departure(examined).is_some() && self.may_have_fled(examined))
            .count();
        let at_first = self.at_first();
        let mut reserve = self.reserve();
        // A dead canary and its successor are one instance of the fleet (B5).
        let has_died = |examined: &&Examined<'_>| examined.has_place() && examined.processes.gone_for().is_some();
        let present = placed - self.canaries().filter(has_died).count();
        let share_with = |more: usize| ((present + more) * usize::from(self.stage.percent)).div_ceil(100);
        let share = share_with(reserve.ready.len());
        let coming_share = share_with(reserve.ready.len() + reserve.starting + reserve.absent);
        let is_unaffected = |retirement: Retirement| retirement.fate == Fate::Unaffected && retirement.stage == number;
        let first_choice = self.canaries().filter(|examined| examined.record.added_in != Some(number));
        let unaffected = first_choice.filter(|examined| examined.record.retirement.is_some_and(is_unaffected)).count();
        // A value that makes its processes leave must not walk through the fleet. Unaffected canaries get more tries (B9).
        let room = (2 * (at_first + unaffected).max(share)).saturating_sub(placed + left);

        if self.cohort.expects_restarts {
            let places = Places { count: at_first.max(share).max(1), room };
            if let Some(takeover) = Takeover::find(self, places) {
                return Share::Succeed(takeover);
            }
        }
        let has_majority = 2 * placed > share;
        let is_depleted = 2 * placed < at_first && !is_shrinking;
        if (has_majority && !is_depleted) || self.is_one_of_many {
            // Each new canary bakes in full. In a fleet that always changes, the stage must still end.
            reserve.ready.retain(|candidate| self.is_in_time(candidate.processes));
        }
        // Further canaries show whether the value has driven out the first ones, or the fleet has shrunk (G3).
        let aim = if is_depleted { share.max(at_first.div_ceil(2)) } else { share };
        let wanted = aim.saturating_sub(placed).min(room).min(reserve.ready.len());
        if wanted > 0 && self.awaits_successors(&reserve) {
            Share::Awaited
        } else if wanted > 0 {
            // A canary that has returned may be the only one that the value harms (B13). A job would leave too (G4).
            // A deployment ends the youngest instances last (G2).
            reserve.ready.sort_by_cached_key(|candidate| {
                let age = candidate.processes.started_ago();
                let may_be_job = age < SETTLED_AFTER.get();
                (self.cohort.canary(candidate.key).is_none(), may_be_job, age)
            });
            Share::Add(reserve.ready[..wanted].iter().map(|candidate| candidate.key).collect())
        } else if room == 0 && share > 0 && !has_majority {
            Share::Exhausted
        } else if coming_share > placed && (self.stage.percent == 100 || 2 * placed <= coming_share) {
            if reserve.starting + reserve.absent > 0 { Share::Awaited } else { Share::Filled }
        } else if is_depleted {
            Share::Depleted
        } else {
            Share::Filled
        }
    }

    /// Describes the namespace after [`Share::Depleted`] or [`Share::Exhausted`].
    pub fn loss(&self, is_exhausted: bool) -> Loss {
        let has_stayed = |candidate: &Candidate<'_>| {
            candidate.processes.running().any(|report| report.started_ago() >= self.stage_age())
        };
        let placed = self.canaries().filter(|examined| examined.has_place()).count();
        Loss {
            places: self.at_first(),
            placed,
            is_exhausted,
            is_deserted: placed == 0 && !self.candidates.iter().any(has_stayed),
            has_jobs: self.cohort.other_processes().any(Processes::have_left),
        }
    }

    /// The number of canaries with which the stage has begun.
    fn at_first(&self) -> usize {
        let number = self.examiner.attempt.progress.stage.number;
        let was_counted = |examined: &&Examined<'_>| examined.has_place() || self.departure(examined).is_some();
        self.canaries().filter(was_counted).filter(|examined| examined.record.added_in != Some(number)).count()
    }

    /// Whether instances leave although they never had the overlay: at least one for two canaries (G3).
    pub fn others_leave(&self) -> bool {
        let has_gone = |processes: &&Processes| processes.gone_for().is_some_and(|ago| ago <= self.stage_age());
        let left = self.departures().count();
        left > 0 && 2 * self.cohort.other_processes().filter(has_gone).count() >= left
    }

    fn stage_age(&self) -> Duration {
        self.examiner.ago(self.examiner.attempt.progress.since)
    }

    /// The stage takes the instances that arrive until this long after its start.
    fn open_for(&self) -> Duration {
        self.stage.bake.map_or(Duration::MAX, |bake| bake.max(RETURN_MAX.get()))
    }

    fn was_open(&self, ago: Duration) -> bool {
        self.stage_age().saturating_sub(ago) <= self.open_for()
    }

    /// Whether an instance is added although the stage has more than half of its share.
    fn is_in_time(&self, processes: &Processes) -> bool {
        if self.stage.percent == 100 {
            self.was_open(processes.started_ago())
        } else {
            self.was_open(SETTLED_AFTER.get())
        }
    }

    /// The canaries that have the labels of the stage, or whose labels no node knows any more.
    pub fn canaries(&self) -> impl Iterator<Item = &'a Examined<'a>> {
        let labels: &BTreeMap<_, _> = &self.stage.labels;
        self.cohort
            .canaries
            .iter()
            .filter(move |examined| examined.processes.newest().is_none() || examined.processes.have_labels(labels))
    }

    fn departure(&self, examined: &Examined<'_>) -> Option<Retirement> {
        let number = self.examiner.attempt.progress.stage.number;
        examined.record.retirement.filter(|retirement| retirement.fate.is_departure() && retirement.stage == number)
    }

    /// Whether the value can be the reason for a departure. It is not if the canary has only waited for a restart (G2).
    fn may_have_fled(&self, examined: &Examined<'_>) -> bool {
        let has_tried = |report: &Report| {
            let has_run = report.rollout() == Some(self.examiner.rollout()) && !report.needs_restart();
            has_run && report.started_ago() < self.stage_age()
        };
        !has_made_way(&examined.record) || examined.processes.reports().any(has_tried)
    }

    /// The canaries that have left during this stage.
    fn departures(&self) -> impl Iterator<Item = Retirement> {
        self.canaries().filter_map(|examined| self.departure(examined))
    }

    /// The processes of each instance that has no place, and could get one.
    fn unplaced(&self) -> impl Iterator<Item = &'a Processes> {
        let left =
            self.cohort.canaries.iter().filter(|examined| examined.record.fate().is_some_and(Fate::is_departure));
        self.cohort.other_processes().chain(left.map(|examined| examined.processes))
    }

    fn reserve(&self) -> Reserve<'a> {
        let mut reserve = Reserve::default();
        let settled_after = self.settled_after();
        for candidate in self.candidates {
            let processes = candidate.processes;
            let has_returned = |retirement: Retirement| {
                let ago = self.examiner.ago(retirement.at);
                // A deployment ends the old instance some time after its successor has started (G2).
                let is_ending =
                    retirement.fate == Fate::Replaced && ago < RETURN_MAX.get().min(processes.youngest_age());
                retirement.fate.is_departure() && !is_ending && processes.running().any(|report| report.age < ago)
            };
            let is_free = self
                .cohort
                .canary(candidate.key)
                .is_none_or(|examined| examined.record.retirement.is_some_and(has_returned));
            if !processes.have_labels(&self.stage.labels) || processes.running().next().is_none() {
                continue;
            }
            if !is_free {
                // Its successor may be another program, which does not read the key. Then it goes on running.
                let was_replaced =
                    self.cohort.canary(candidate.key).is_some_and(|examined| has_made_way(&examined.record));
                reserve.absent += usize::from(was_replaced && self.stage.percent == 100);
                continue;
            }
            let age = processes.started_ago();
            let is_settled = age >= settled_after.min(self.stage_age());
            if is_settled && candidate.status != InstanceStatus::Outdated {
                reserve.ready.push(candidate);
            } else if self.was_open(age) && age.min(self.stage_age()) < START_MAX.get() {
                reserve.starting += 1;
            }
        }
        let may_return = |processes: &&Processes| {
            let has_just_gone = processes.gone_for().is_some_and(|ago| ago < RETURN_MAX.get() && self.was_open(ago));
            (has_just_gone || is_recovering(processes))
                && processes.started_ago() >= self.stage_age()
                && processes.have_labels(&self.stage.labels)
        };
        if !self.cohort.canaries.is_empty() {
            reserve.absent += self.unplaced().filter(may_return).count();
        }
        reserve
    }

    /// The instances with a new name that have started during the stage, on published values.
    pub fn successors(&self) -> impl Iterator<Item = &'a InstanceKey> {
        let is_new = |candidate: &&Candidate<'_>| {
            self.cohort.canary(candidate.key).is_none() && candidate.processes.started_ago() < self.stage_age()
        };
        self.reserve().ready.into_iter().filter(is_new).map(|candidate| candidate.key)
    }

    /// An instance must outlive the jobs that have come and gone during the rollout (G4).
    fn settled_after(&self) -> Duration {
        let rollout_age = self.examiner.ago(self.examiner.attempt.started_at);
        let newcomers = self.unplaced().filter(|processes| processes.started_ago() < rollout_age);
        let lives = newcomers.filter_map(|processes| Some(processes.started_ago() - processes.gone_for()?));
        let longest_job = lives.filter(|life| *life < JOB_MAX.get()).max().unwrap_or_default();
        SETTLED_AFTER.get().max(2 * longest_job)
    }

    /// Whether a deployment may be under way. An old instance would be the next one to leave (G2).
    fn awaits_successors(&self, reserve: &Reserve<'_>) -> bool {
        let is_successor = |candidate: &&&Candidate<'_>| {
            candidate.processes.started_ago() < self.stage_age() || self.cohort.canary(candidate.key).is_some()
        };
        let just_left =
            self.departures().filter(|departure| self.examiner.ago(departure.at) < RETURN_MAX.get()).count();
        just_left > 0 && (reserve.starting > 0 || reserve.ready.iter().filter(is_successor).count() < just_left)
    }
}

/// Whether an instance is still down from the overlay of an earlier attempt. The next one must not do without it (B12).
pub(super) fn is_recovering(processes: &Processes) -> bool {
    processes.gone_for().is_some_and(|ago| ago < START_MAX.get())
        && processes.newest().is_some_and(|report| {
            report.crashed_on().is_some() && (report.rollout().is_some() || report.applied.is_none())
        })
}
