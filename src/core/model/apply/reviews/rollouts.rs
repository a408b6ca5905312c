//! Starts a rollout, takes it from stage to stage, and ends it.

use std::collections::BTreeSet;
use std::slice::from_ref;

use super::{Stepped, Stop, Subject, refuse, unless};
use crate::base::WallTime;
use crate::model::apply::Transition;
use crate::model::resource::encode;
use crate::model::rollout::{NEVER, Progress, RolloutAttempt};
use crate::model::{
    Canaries, CanaryMark, Change, ChangeRequest, ChangeState, Denial, Namespace, OpenChange, Outcome, Qualifier,
    Resource, Role, RolloutStep, StageId, Timer, View, lineage_in,
};

impl Subject {
    pub(super) fn attempt(&mut self) -> &mut RolloutAttempt {
        self.change.rollout.attempt.as_mut().expect("a rolling change request has an attempt")
    }

    /// Like `stage 1 of 2`.
    fn stage_text(&mut self) -> String {
        let RolloutAttempt { plan, progress, .. } = self.attempt();
        format!("stage {} of {}", progress.stage.number, plan.stages.len())
    }

    /// Takes a later deadline. Returns the stage and its deadline, for the audit event.
    fn postpone(&mut self, deadline: Option<WallTime>) -> String {
        let progress = &mut self.attempt().progress;
        progress.deadline = progress.deadline.max(deadline);
        let deadline = progress.deadline.map(|time| format!(", deadline: {time}")).unwrap_or_default();
        self.stage_text() + &deadline
    }

    /// Makes it a draft again. Returns the action and the detail of the audit event.
    pub(super) fn abort(&mut self, why: &str) -> (&'static str, Option<String>) {
        let notice = Some(format!("the rollout was aborted at {}: {why}", self.stage_text()));
        (self.change.state, self.change.timer, self.change.notice) = (ChangeState::Draft, None, notice.clone());
        ("change.abort", notice)
    }
}

impl<V: View> Transition<'_, V> {
    /// Decides whether this publishing goes through stages.
    pub(super) fn choose_rollout(&mut self, subject: &mut Subject, qualifier: Option<&Qualifier>) -> Stepped<(), V> {
        self.judge_revert_again(&mut subject.change)?;
        let has_plan = subject.change.rollout.plan_for(self.view, &subject.change)?.is_some();
        let qualifier = qualifier.filter(|_| has_plan);
        if qualifier == Some(&Qualifier::NoInstances) {
            return refuse(Denial::change_conflict(
                "no instance that would get the change reports, so no stage can pass. Start one that has the labels of \
                 the first stage and an allowed principal, or publish with --no-rollout (\"noRollout\":true)",
            ));
        }
        if let Some(Qualifier::Objection(objection)) = qualifier {
            return refuse(Denial::Objection(objection.clone()));
        }
        let lacks_evidence = qualifier == Some(&Qualifier::NoEvidence);
        let rollout = &mut subject.change.rollout;
        rollout.is_skipped = lacks_evidence || qualifier == Some(&Qualifier::NoRollout);
        rollout.attempt = None;
        if rollout.is_skipped { self.waive_stages(subject, lacks_evidence) } else { Ok(()) }
    }

    pub(super) fn roll_or_publish(&mut self, subject: &mut Subject) -> Stepped<&'static str, V> {
        subject.change.rollout.is_skipped = self.skips_stages(&subject.change)?;
        let rollout = &subject.change.rollout;
        let Some(plan) = rollout.plan_for(self.view, &subject.change)?.filter(|_| !rollout.is_skipped) else {
            return self.publish(subject);
        };
        self.must_be_revertible(&subject.change)?;
        self.must_roll_alone(subject)?;
        let (change, started_at) = (&mut subject.change, self.effects.log_time);
        (change.state, change.timer, change.notice) = (ChangeState::Scheduled, Some(self.timer(NEVER)), None);
        change.rollout_terms.attempt_min_outcomes = plan.min_outcomes;
        let progress = Progress::new(&plan, StageId { rollout: self.at, number: 1 }, started_at, false);
        subject.change.rollout.attempt = Some(RolloutAttempt { plan, started_at, progress, canaries: Canaries::new() });
        Ok("change.schedule")
    }

    /// A canary gets one overlay at most, so that its report is evidence for that one.
    fn must_roll_alone(&self, subject: &Subject) -> Stepped<(), V> {
        let reached = || subject.change.draft.reached(self.view);
        for open in self.view.resources(OpenChange::KIND.byte, usize::MAX)? {
            if open.id.name != subject.id.name
                && open.body::<OpenChange>().timer.is_some_and(Timer::is_of_rollout)
                && open.id.group(&self.view.registry().routes) == self.view.group()
                && let Some(record) = self.view.resource(ChangeRequest::KIND.byte, &open.id.name)?
                && let other = self.subject(record)
                && other.change.is_rolling()
                && !(&other.change.draft.reached(self.view)? | &other.marked).is_disjoint(&reached()?)
            {
                return refuse(match self.has_repairs() {
                    true => Denial::RollingOut { change: open.id.name },
                    false => Denial::change_conflict(Denial::rolling_out_text(&open.id.name)),
                });
            }
        }
        Ok(())
    }

    pub(in crate::model::apply) fn roll(
        &mut self,
        home: &Namespace,
        id: &str,
        step: RolloutStep,
    ) -> Result<Outcome, V::Error> {
        self.find(home, id).and_then(|subject| self.roll_on(subject, step)).or_else(Stop::outcome)
    }

    fn roll_on(&mut self, mut subject: Subject, step: RolloutStep) -> Stepped<Outcome, V> {
        self.must_have_role(if step.spreads() { Role::Publisher } else { Role::Writer }, &subject)?;
        self.must_meet_condition(&subject)?;
        unless((!subject.change.is_rolling()).then(|| Denial::change_conflict("the change is not rolling out")))?;
        let Progress { stage, is_picked, .. } = subject.attempt().progress;
        let is_repeated = match step {
            RolloutStep::Pick(..) => is_picked,
            RolloutStep::Widen(..) => subject.change.is_widened,
            _ => false,
        };
        if step.stage().is_some_and(|named| named != stage) || is_repeated {
            let why = format!("the change is at stage {} of the rollout {}", stage.number, stage.rollout);
            return refuse(Denial::change_conflict(why));
        }
        if matches!(step, RolloutStep::Advance(_)) {
            self.may_advance(&subject.change)?;
        }
        if self.has_repairs() && step.has_failed_canary() {
            self.mark_as_failed(&subject.change.ops_to_publish(self.view)?)?;
        }
        if step.spreads() {
            subject.change.is_widened = matches!(step, RolloutStep::Widen(..));
        }
        let (action, detail) = match step {
            RolloutStep::Advance(_) => self.spread(&mut subject, stage.next(), self.effects.log_time, None)?,
            RolloutStep::Pick(_, at, canaries) | RolloutStep::Widen(_, at, canaries) => {
                self.spread(&mut subject, stage, at, Some(canaries))?
            }
            RolloutStep::Pass(_, at, canaries) => self.spread(&mut subject, stage.next(), at, canaries)?,
            RolloutStep::Fail(_, why) => subject.abort(&why),
            RolloutStep::FailWith(_, why, records) => {
                subject.keep_records(records);
                subject.abort(&why)
            }
            RolloutStep::Revise(_, deadline, records) => {
                self.revise_canaries(&mut subject, records)?;
                let progress = subject.postpone(deadline);
                ("change.progress", Some(format!("{progress}, canaries: {}", subject.attempt().count())))
            }
            RolloutStep::Abort(reason) => {
                let (action, notice) = subject.abort(&reason);
                (action, notice.filter(|_| subject.change.draft.namespaces().len() == 1))
            }
            RolloutStep::Amend(_, deadline, mut goodbyes) => {
                let attempt = subject.attempt();
                for (namespace, canaries) in &mut attempt.canaries {
                    for (id, left_at) in goodbyes.remove(namespace).unwrap_or_default() {
                        canaries.entry(id).and_modify(|known| *known = left_at);
                    }
                }
                let left = attempt.canaries.values().flat_map(|all| all.values().flatten()).count();
                ("change.progress", Some(format!("{}, left: {left}", subject.postpone(deadline))))
            }
        };
        Ok(self.conclude(&subject, action, detail, &subject.change.draft.changed(), false)?)
    }

    /// Enters a stage, or publishes after the last one. If a check fails, the rollout is aborted.
    fn spread(
        &mut self,
        subject: &mut Subject,
        stage: StageId,
        at: WallTime,
        canaries: Option<Canaries>,
    ) -> Stepped<(&'static str, Option<String>), V> {
        let done = self.may_publish(subject).and_then(|()| {
            self.must_have_required_stages(&subject.change)?;
            if subject.attempt().plan.stage(stage).is_none() {
                return Ok((self.publish(subject)?, None));
            }
            self.must_roll_alone(subject)?;
            let attempt = subject.attempt();
            attempt.progress = Progress::new(&attempt.plan, stage, at, canaries.is_some());
            let Some(canaries) = canaries else { return Ok(("change.stage", Some(subject.stage_text()))) };
            self.add_canaries(subject, canaries)?;
            Ok(("change.stage", Some(format!("{}, canaries: {}", subject.stage_text(), subject.attempt().count()))))
        });
        let is_of_change = |outcome: &Outcome| match outcome {
            Outcome::Denied(denial) => !matches!(**denial, Denial::Forbidden(_)),
            other => *other != Outcome::Unchecked,
        };
        match done {
            Err(Stop::Refused(outcome)) if is_of_change(&outcome) => Ok(subject.abort(&self.why_refused(&outcome))),
            other => other,
        }
    }

    pub(super) fn add_canaries(&mut self, subject: &mut Subject, added: Canaries) -> Result<(), V::Error> {
        let changed = subject.change.draft.changed();
        let namespaces = if self.has_repairs() { BTreeSet::new() } else { subject.change.draft.namespaces() };
        let mark = encode(&CanaryMark { change: subject.id.name.clone() });
        for (namespace, mut canaries) in added {
            // Parents may have changed since the leader has picked them.
            if !lineage_in(self.view, from_ref(&namespace))?.iter().any(|source| changed.contains(source)) {
                continue;
            }
            let id = CanaryMark::id(&namespace, &subject.id);
            self.effects.changes.push(Change::Resource(self.new_record(id, namespaces.clone(), mark.clone())));
            subject.attempt().canaries.entry(namespace).or_default().append(&mut canaries);
        }
        Ok(())
    }

    /// Removes the marks of an attempt that has ended, in whichever way.
    pub(super) fn remove_marks(&mut self, Subject { id, change, marked, .. }: &Subject) {
        let running = change.rollout.attempt.as_ref().filter(|_| change.is_rolling());
        let ended = marked.iter().filter(|namespace| running.is_none_or(|it| !it.canaries.contains_key(*namespace)));
        self.effects.changes.extend(ended.map(|namespace| Change::DeleteResource(CanaryMark::id(namespace, id))));
    }
}
