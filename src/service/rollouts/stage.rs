//! Decides from the reports of its canaries whether a stage waits, passes or fails.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, WallTime};
use confman_core::model::{
    CANARIES_MAX, Canaries, CanaryRecord, CanaryRecords, Fate, Namespace, RolloutAttempt, StageId,
};

use super::canaries::{Binding, Candidate, RolloutView};
use super::cohort::{self, Cohorts};
use super::collected::CollectedReports;
use super::examiner::{CanaryHealth, Examined, Examiner};
use super::failure_rates::Finding;
use super::losses::Churn;
use super::pick::{PUNCTUAL_WITHIN, pick};
use super::refill::{Refill, Share};
use super::report::InstanceKey;
use super::restart_proof::RestartProof;
use super::sample::Sample;
use super::takeover::{Takeover, has_made_way, making_way};
use super::tally::{Tally, describe_rejection, describe_requests, last_fate};
use super::timing::{Deadline, Timing};
use super::traffic::Traffic;
use super::wave::{Turn, UNTIMED_WAVE, Wave};

limits! {
    /// Records that change no values, times or pasts are written together, at most at this interval. A fleet of
    /// thousands has some in each round.
    NOTES_INTERVAL: Duration = Duration::from_secs(5);
    /// How long a stage that could pass waits for a moment in which no canary changes (B13).
    CALM_WAIT: Duration = Duration::from_secs(35);
    /// The maximum number of canaries together with those that were replaced.
    NAMES_MAX: usize = 2 * CANARIES_MAX;
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Wait,
    Abort { why: String, records: CanaryRecords },
    Amend { deadline: Option<WallTime>, goodbyes: Canaries },
    Revise { deadline: Option<WallTime>, records: CanaryRecords },
    Pick { at: WallTime, is_patient: bool },
    Pass { at: WallTime, may_pick: bool },
    Widen { at: WallTime, canaries: Canaries },
}

/// What a leader knows about a rollout in one round.
pub(super) struct Round<'a> {
    pub rollout: &'a RolloutView,
    pub attempt: &'a RolloutAttempt,
    pub collected: &'a CollectedReports,
    /// In the order of their keys. `None` if they could not be determined.
    pub candidates: Option<&'a [Candidate<'a>]>,
    pub timing: &'a Timing,
}

impl Round<'_> {
    /// The first canaries of a stage.
    pub fn pick(&self, id: StageId, is_patient: bool) -> Option<Canaries> {
        pick(self.rollout, id, self.candidates?, self.collected, &self.wave(id, Turn::Beginning), is_patient)
    }

    fn wave(&self, id: StageId, turn: Turn) -> Wave {
        let Some(candidates) = self.candidates else { return Wave::default() };
        Wave::new(self.rollout, id, turn, candidates, self.collected)
    }

    /// The canaries that a healthy stage must get before it can pass.
    fn second_wave(&self, first: &Wave, stage_age: Duration) -> Option<Canaries> {
        let id = self.attempt.progress.stage;
        // In a first stage without a time, a person decides when more services get the change.
        let awaits_person = id.number == 1 && self.attempt.plan.stage(id.next()).is_some();
        let is_due = self.attempt.bake().is_some() || (!awaits_person && stage_age >= UNTIMED_WAVE.get());
        if self.rollout.is_widened || !is_due || !first.holds_any_back() {
            return None;
        }
        let second = self.wave(id, Turn::Second);
        let mut canaries = pick(self.rollout, id, self.candidates?, self.collected, &second, false)?;
        canaries.retain(|namespace, _| first.holds_back(namespace));
        (!canaries.is_empty()).then_some(canaries)
    }
}

/// What a leader has seen of an attempt.
#[derive(Default)]
pub(super) struct Tracker {
    traffic: BTreeMap<Namespace, Traffic>,
    restart_proof: RestartProof,
    phase: Phase,
}

/// What it has seen of a stage, either before it got its canaries or in one of its waves.
#[derive(Default)]
struct Phase {
    number: u32,
    is_picked: bool,
    is_widened: bool,
    since: Monotonic,
    deadline: Deadline,
    /// The requests that the canaries of each namespace have recorded.
    outcomes: BTreeMap<Namespace, u64>,
    /// The namespaces that other instances have left too (G3).
    shrinking: BTreeSet<Namespace>,
    revised_at: Monotonic,
    /// Since when the stage has had enough healthy canaries.
    proven_since: Option<Monotonic>,
}

/// What the requests of the canaries show.
#[derive(Default)]
struct Evidence {
    suspect: Option<Sample>,
    harmful: Option<Sample>,
}

/// What the shares of all namespaces need.
#[derive(Default)]
struct Vacancies {
    added: CanaryRecords,
    is_awaited: bool,
    is_depleted: bool,
    is_exhausted: bool,
}

impl Vacancies {
    fn add(&mut self, key: &InstanceKey, record: CanaryRecord) {
        self.added.entry(key.namespace.clone()).or_default().insert(key.id.clone(), record);
    }
}

impl Tracker {
    pub fn decide(&mut self, round: &Round<'_>) -> Decision {
        let Round { rollout, attempt, timing, .. } = *round;
        let progress = &attempt.progress;
        let current = (progress.stage.number, progress.is_picked, rollout.is_widened);
        if (self.phase.number, self.phase.is_picked, self.phase.is_widened) != current {
            let (number, is_picked, is_widened) = current;
            self.phase = Phase { number, is_picked, is_widened, since: timing.now, ..Phase::default() };
        }
        // Clocks that were set back must not hold the stage.
        let now = progress.since.after(timing.now.since(self.phase.since)).max(timing.agreed.unwrap_or_default());
        let examiner =
            Examiner { replaces: true, is_settled: timing.node_wait.is_zero(), ..Examiner::new(attempt, now) };
        let mut cohorts = cohort::examine(rollout, round.collected, &examiner);
        let decision = self.go_on(round, &examiner, &mut cohorts).unwrap_or_else(|why| {
            for examined in cohorts.values_mut().flat_map(|cohort| &mut cohort.canaries) {
                if let Some(fate) = last_fate(examined.health) {
                    examiner.retire(examined, fate);
                }
            }
            Decision::Abort { why, records: changed_records(&cohorts) }
        });
        // In production, a panic would stop each leader in turn, because the next one sees the same reports.
        if cfg!(debug_assertions) {
            assert_invariants(round, &cohorts, &decision);
        }
        decision
    }

    /// The next step, or the reason for an abort.
    fn go_on(
        &mut self,
        round: &Round<'_>,
        examiner: &Examiner<'_>,
        cohorts: &mut Cohorts<'_>,
    ) -> Result<Decision, String> {
        let Round { rollout, attempt, timing, .. } = *round;
        let evidence = self.judge_requests(cohorts, examiner, timing.now);
        let tally = Tally::of(cohorts, rollout, attempt.plan.tolerate_percent);
        for examined in cohorts.values().flat_map(|cohort| &cohort.canaries) {
            if let Some(rejected) = examined.processes.rejection_of(examiner.rollout()) {
                return Err(tally.with_fates(describe_rejection(
                    rollout,
                    &examined.canary.key,
                    rejected.key.as_deref(),
                )));
            }
        }
        if rollout.is_stale {
            return Err("an entry has changed in the meantime".to_owned());
        }
        let Some(at) = timing.agreed else { return Ok(Decision::Wait) };
        if tally.has_too_many_failures() {
            return Err(tally.with_fates(evidence.harmful.map_or_else(|| tally.describe_failures(), describe_requests)));
        }

        self.restart_proof.observe(cohorts, examiner);
        let phase = &mut self.phase;
        phase.deadline.add_waits(&attempt.progress, examiner.now, timing);
        let may_pick = timing.now >= phase.deadline.held_until;
        let wave = round.wave(attempt.progress.stage, if rollout.is_widened { Turn::Second } else { Turn::First });
        let vacancies = phase.refill(round, examiner, cohorts, &tally, &wave, may_pick);
        if vacancies.is_exhausted {
            return Err(tally.with_fates("the canaries left, and so did their replacements".to_owned()));
        }
        if tally.are_all_unaffected() && attempt.progress.is_picked && !vacancies.is_awaited && may_pick {
            let why = "the change makes no difference to any instance, so none can vouch for it. Publish it with \
                       --no-rollout";
            return Err(tally.with_fates(why.to_owned()));
        }
        let suspect = evidence.harmful.or(evidence.suspect);
        let mut obstacle = phase.obstacle(round, cohorts, &tally, &vacancies, suspect);
        if obstacle.is_none() && self.restart_proof.is_missing() {
            obstacle = Some("no canary that needed a restart had come back at the deadline".to_owned());
        }
        let is_undecided = vacancies.is_awaited || suspect.is_some() || tally.away > 0;
        let revision = phase.revise(round, cohorts, vacancies.added);
        if is_undecided {
            phase.deadline.postpone(examiner.now);
        }

        let goodbyes = changed_goodbyes(cohorts, examiner.now);
        if let Some(why) = obstacle {
            phase.proven_since = None;
            if phase.deadline.has_passed(examiner.now) {
                return Err(tally.with_fates(why));
            }
        } else if timing.leader_wait.is_zero()
            && let second_wave = round.second_wave(&wave, examiner.ago(attempt.progress.since))
            && (attempt.bake().is_some() || second_wave.is_some())
        {
            if retire_if_all_died(cohorts, examiner) {
                let tally = Tally::of(cohorts, rollout, attempt.plan.tolerate_percent);
                return Err(tally.with_fates("nearly all canaries have died once, without a report".to_owned()));
            }
            // A canary that is away may be restarting because of the change. In a large fleet, one always is.
            let is_calm = revision.is_none() && goodbyes.is_empty() && !is_undecided;
            if is_calm || timing.now.since(*phase.proven_since.get_or_insert(timing.now)) > CALM_WAIT.get() {
                match second_wave {
                    None => return Ok(Decision::Pass { at, may_pick }),
                    Some(canaries) if may_pick => return Ok(Decision::Widen { at, canaries }),
                    Some(_) => {}
                }
            }
        }
        let deadline = phase.deadline.at;
        Ok(if let Some(records) = revision {
            Decision::Revise { deadline, records }
        } else if deadline > attempt.progress.deadline || !goodbyes.is_empty() {
            Decision::Amend { deadline, goodbyes }
        } else if !attempt.progress.is_picked && may_pick {
            let patience = PUNCTUAL_WITHIN.get().min(attempt.plan.timeout() / 2);
            Decision::Pick { at, is_patient: timing.now.since(phase.since) < patience }
        } else {
            Decision::Wait
        })
    }

    /// Counts the requests of a round, and retires the canaries that fail too many.
    fn judge_requests(&mut self, cohorts: &mut Cohorts<'_>, examiner: &Examiner<'_>, now: Monotonic) -> Evidence {
        let mut evidence = Evidence::default();
        // The first round of a new leader also has the requests of earlier stages.
        let is_of_stage = self.phase.number == 1 || now > self.phase.since;
        for (namespace, cohort) in cohorts {
            let traffic = self.traffic.entry((*namespace).clone()).or_default();
            let (finding, outcomes) = traffic.observe(cohort, examiner, now);
            if is_of_stage {
                let sum = self.phase.outcomes.entry((*namespace).clone()).or_default();
                *sum = sum.saturating_add(outcomes);
            }
            match finding {
                Finding::Normal => {}
                Finding::Suspect(sample) => evidence.suspect = Some(sample),
                Finding::Harmful { sample, culprits } => {
                    evidence.harmful = Some(sample);
                    let mut is_recorded = true;
                    for examined in &mut cohort.canaries {
                        let fate = examined.record.fate();
                        let is_culprit =
                            culprits.contains(&examined.canary.key.id) || (culprits.is_empty() && fate.is_none());
                        if is_culprit && !fate.is_some_and(Fate::is_failure) {
                            examiner.retire(examined, Fate::FailedRequests);
                            is_recorded = false;
                        }
                    }
                    if is_recorded {
                        traffic.clear_windows();
                    }
                }
            }
        }
        evidence
    }
}

impl Phase {
    fn refill(
        &mut self,
        round: &Round<'_>,
        examiner: &Examiner<'_>,
        cohorts: &Cohorts<'_>,
        tally: &Tally,
        wave: &Wave,
        may_pick: bool,
    ) -> Vacancies {
        let mut vacancies = Vacancies::default();
        if !self.is_picked {
            return vacancies;
        }
        let Some(all) = round.candidates else { return Vacancies { is_awaited: true, ..vacancies } };
        let mut room = CANARIES_MAX.saturating_sub(tally.placed).min(NAMES_MAX.get().saturating_sub(tally.all));
        let churn = Churn::of(cohorts, examiner);
        let mut losses = Vec::new();
        for (&namespace, cohort) in cohorts {
            let Some(mut stage) = round.rollout.stage_in(namespace, round.attempt.progress.stage, round.collected)
            else {
                continue;
            };
            stage.percent = wave.percent(namespace, stage.percent);
            if stage.percent == 0 {
                continue;
            }
            let first = all.partition_point(|candidate| candidate.key.namespace < *namespace);
            let end = all.partition_point(|candidate| candidate.key.namespace <= *namespace);
            let is_one_of_many = wave.is_wide && churn.is_slight();
            let refill = Refill { cohort, candidates: &all[first..end], examiner, stage: &stage, is_one_of_many };
            if refill.others_leave() {
                self.shrinking.insert(namespace.clone());
            }
            match refill.decide(self.shrinking.contains(namespace)) {
                Share::Filled => {}
                Share::Succeed(Takeover { starting, replaced }) => {
                    vacancies.is_awaited = true;
                    let starting = &starting[..starting.len().min(room)];
                    room -= starting.len();
                    for key in starting {
                        let before = cohort.canary(key).map(|examined| examined.record);
                        vacancies.add(key, self.record_of_added(before, examiner.now));
                    }
                    for examined in replaced.into_iter().filter_map(|key| cohort.canary(key)) {
                        vacancies.add(&examined.canary.key, making_way(examined.record, self.number, examiner.now));
                    }
                }
                Share::Add(_) | Share::Awaited if room == 0 => {}
                Share::Add(keys) if may_pick => {
                    vacancies.is_awaited = true;
                    for key in keys.into_iter().take(room) {
                        let record =
                            self.record_of_added(cohort.canary(key).map(|examined| examined.record), examiner.now);
                        vacancies.add(key, record);
                        room -= 1;
                    }
                }
                Share::Add(_) | Share::Awaited => vacancies.is_awaited = true,
                Share::Depleted => losses.push(refill.loss(false)),
                Share::Exhausted => losses.push(refill.loss(true)),
            }
        }
        let losses = churn.unexplained(losses, round.attempt.plan.tolerate_percent);
        vacancies.is_depleted = losses.iter().any(|loss| !loss.is_exhausted);
        vacancies.is_exhausted = losses.iter().any(|loss| loss.is_exhausted);
        vacancies
    }

    /// The record of a new canary, or of one that had left. Its return is a restart (B13).
    fn record_of_added(&self, before: Option<CanaryRecord>, now: WallTime) -> CanaryRecord {
        let mut record = before.unwrap_or(CanaryRecord { added_in: Some(self.number), ..CanaryRecord::default() });
        record.setbacks.restarted += u32::from(before.is_some_and(|earlier| !has_made_way(&earlier)));
        CanaryRecord { since: Some(now), running_since: None, retirement: None, ..record }
    }

    /// Why the stage cannot pass, in the words for an abort at its deadline.
    fn obstacle(
        &self,
        round: &Round<'_>,
        cohorts: &Cohorts<'_>,
        tally: &Tally,
        vacancies: &Vacancies,
        suspect: Option<Sample>,
    ) -> Option<String> {
        Some(if !self.is_picked {
            "no instance could be picked as a canary before the deadline".to_owned()
        } else if let Some(sample) = suspect {
            describe_requests(sample)
        } else if !tally.passes() || vacancies.is_depleted {
            tally.describe_deadline()
        } else if vacancies.is_awaited {
            "the stage did not have its share of the instances at the deadline".to_owned()
        } else {
            return self.lacking_outcomes(round, cohorts);
        })
    }

    /// The plan asks for outcomes of all canaries together, and each namespace that requires stages for its own.
    fn lacking_outcomes(&self, round: &Round<'_>, cohorts: &Cohorts<'_>) -> Option<String> {
        let describe = |whose: &str, has: u64, needs: u64| {
            (has < needs).then(|| format!("{whose} recorded {has} of {needs} required outcomes before the deadline"))
        };
        let of_namespace = |(namespace, binding): (&Namespace, &Binding)| {
            cohorts.get(namespace)?.canaries.iter().find(|examined| examined.has_place())?;
            let has = self.outcomes.get(namespace).copied().unwrap_or_default();
            describe("the canaries of a namespace", has, binding.min_outcomes)
        };
        let all = self.outcomes.values().fold(0, |sum, outcomes| outcomes.saturating_add(sum));
        describe("the canaries", all, round.attempt.plan.min_outcomes)
            .or_else(|| round.rollout.bound.iter().find_map(of_namespace))
    }

    /// The records that are due. A canary whose time begins now moves the deadline.
    fn revise(&mut self, round: &Round<'_>, cohorts: &Cohorts<'_>, added: CanaryRecords) -> Option<CanaryRecords> {
        let mut canaries = cohorts.values().flat_map(|cohort| &cohort.canaries);
        let has_news = |examined: &Examined<'_>| {
            let now = examined.record;
            let logged = examined.canary.record;
            now.since != logged.since || now.fate() != logged.fate() || now.past != logged.past
        };
        let is_urgent = !added.is_empty() || canaries.any(has_news);
        if !is_urgent && round.timing.now.since(self.revised_at.max(self.since)) < NOTES_INTERVAL.get() {
            return None;
        }
        let mut records = changed_records(cohorts);
        for (namespace, mut added) in added {
            records.entry(namespace).or_default().append(&mut added);
        }
        let latest = records.values().flat_map(BTreeMap::values).map(|record| record.since).max()?;
        if let Some(since) = latest {
            self.deadline.raise(since.after(round.attempt.bake().unwrap_or_default() + round.attempt.plan.timeout()));
        }
        self.revised_at = round.timing.now;
        Some(records)
    }
}

/// What holds for each decision, whatever the reports say. The tests and the simulator check it in each round.
fn assert_invariants(Round { rollout, attempt, timing, .. }: &Round<'_>, cohorts: &Cohorts<'_>, decision: &Decision) {
    let progress = &attempt.progress;
    let canaries = || cohorts.values().flat_map(|cohort| &cohort.canaries);
    let has_failed = |record: &CanaryRecord| record.fate().is_some_and(Fate::is_failure);
    for examined in canaries().filter(|examined| has_failed(&examined.canary.record)) {
        assert!(has_failed(&examined.record), "a failure is never taken back");
    }
    if matches!(decision, Decision::Abort { .. }) {
        return;
    }
    let has_rejected = |examined: &Examined<'_>| examined.processes.rejection_of(progress.stage.rollout).is_some();
    assert!(!canaries().any(has_rejected), "a rejection aborts at once");
    assert!(!rollout.is_stale, "a concurrent write aborts at once");
    assert!(timing.agreed.is_some() || *decision == Decision::Wait, "one clock alone decides nothing");
    match decision {
        Decision::Pass { .. } | Decision::Widen { .. } => {
            assert!(progress.is_picked, "a stage passes only with canaries");
            assert!(canaries().any(|examined| examined.health == CanaryHealth::Healthy), "silence passes no stage");
            assert!(timing.leader_wait.is_zero(), "a new leader first waits for the reports");
        }
        Decision::Amend { deadline, .. } | Decision::Revise { deadline, .. } => {
            assert!(*deadline >= progress.deadline, "a deadline only moves later");
        }
        Decision::Pick { .. } => assert!(!progress.is_picked, "a stage picks its first canaries once"),
        Decision::Wait | Decision::Abort { .. } => {}
    }
}

/// One death can be chance. If nearly all canaries of a namespace have had one, and the other instances have not, they
/// have failed (B4). Returns whether any has.
fn retire_if_all_died(cohorts: &mut Cohorts<'_>, examiner: &Examiner<'_>) -> bool {
    let has_died = |examined: &Examined<'_>| {
        examined.has_place() && examined.record.setbacks.vanished > 0 && examined.record.baseline.vanished == 0
    };
    let mut has_retired = false;
    for cohort in cohorts.values_mut() {
        let placed = cohort.canaries.iter().filter(|examined| examined.has_place()).count();
        let died = cohort.canaries.iter().filter(|examined| has_died(examined)).count();
        if died > 1 && 4 * died >= 3 * placed && !cohort.have_others_died(examiner) {
            cohort
                .canaries
                .iter_mut()
                .filter(|examined| has_died(examined))
                .for_each(|examined| examiner.retire(examined, Fate::Vanished));
            has_retired = true;
        }
    }
    has_retired
}

fn changed_records(cohorts: &Cohorts<'_>) -> CanaryRecords {
    let mut records = CanaryRecords::new();
    for examined in cohorts.values().flat_map(|cohort| &cohort.canaries) {
        if examined.record != examined.canary.record {
            let key = &examined.canary.key;
            records.entry(key.namespace.clone()).or_default().insert(key.id.clone(), examined.record);
        }
    }
    records
}

/// The canaries that have said goodbye or have returned, and whose log does not say so yet.
fn changed_goodbyes(cohorts: &Cohorts<'_>, now: WallTime) -> Canaries {
    let mut goodbyes = Canaries::new();
    for examined in cohorts.values().flat_map(|cohort| &cohort.canaries) {
        let is_away = examined.is_away();
        if examined.record.retirement.is_none() && is_away != examined.canary.left_at.is_some() {
            let key = &examined.canary.key;
            goodbyes.entry(key.namespace.clone()).or_default().insert(key.id.clone(), is_away.then_some(now));
        }
    }
    goodbyes
}
