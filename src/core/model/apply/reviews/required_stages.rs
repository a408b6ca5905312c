//! Keeps the steps of a change request from skipping the stages that its policies require.

use super::{Stepped, Subject, refuse, unless};
use crate::model::apply::Transition;
use crate::model::rollout::RolloutAttempt;
use crate::model::{
    Assessment, ChangeRequest, ChangeState, Denial, Draft, Policies, Role, RolloutPlan, Shortcut, TxnOp, Verdict, View,
};

impl<V: View> Transition<'_, V> {
    fn policies_of(&self, draft: &Draft) -> Result<Policies, V::Error> {
        Policies::above(self.view, &draft.changed())
    }

    pub(super) fn may_name_plan(&self, draft: &Draft, plan: Option<&RolloutPlan>) -> Stepped<(), V> {
        if plan.is_none() {
            return Ok(());
        }
        let prefix = self.policies_of(draft)?.requiring_stages().next().cloned();
        unless(prefix.map(|prefix| Denial::RolloutRequired { prefix, shortcut: Shortcut::OwnPlan }))
    }

    /// The verdict on publishing or reverting a change request.
    fn verdict_on(&self, change: &ChangeRequest) -> Result<Option<Verdict>, V::Error> {
        self.current_verdict(change.draft.txn.ops().iter().map(TxnOp::name))
    }

    /// The draft of a revert gets stages if it has ceased to be a repair while it waited for approvals.
    pub(super) fn judge_revert_again(&mut self, change: &mut ChangeRequest) -> Result<(), V::Error> {
        if self.has_repairs() && change.is_repairing_revert() && self.policies_of(&change.draft)?.require_stages() {
            let verdict = self.verdict_on(change)?;
            change.rollout_terms.is_staged_revert = !self.accepts(verdict, &change.draft.changed());
        }
        Ok(())
    }

    /// Checks a publishing without stages, and records the policies whose stages it may skip.
    pub(super) fn waive_stages(&mut self, subject: &mut Subject, lacks_evidence: bool) -> Stepped<(), V> {
        let policies = self.policies_of(&subject.change.draft)?;
        subject.change.rollout_terms.waived = policies.requiring_stages().cloned().collect();
        let verdict = self.verdict_on(&subject.change)?;
        if self.accepts(verdict, &subject.change.draft.changed()) {
            return Ok(());
        }
        if !self.has_repairs() && policies.require_stages() && subject.change.restores_previous_values(self.view)? {
            // Most entries were written only once, so almost any delete takes back the latest write.
            let is_risky = subject.change.deletes_established_entry(self.view, self.effects.log_time)?;
            return self.must_have_role(if is_risky { Role::Publisher } else { Role::Writer }, subject);
        }
        // Instances may report again by the time of a schedule.
        if !lacks_evidence || subject.change.draft.publish_at.is_some() {
            unless(self.refused_as_no_repair(&policies, Shortcut::NoRollout, verdict))?;
        }
        unless(self.refused_by_default_stages())?;
        // A writer could make the same write directly.
        let is_unstaged = self.command.write.assessment.as_deref() == Some(&Assessment::Unstaged);
        let is_free = is_unstaged && !policies.require_stages() && policies.approvals() == 0;
        self.must_have_role(if is_free { Role::Writer } else { Role::Publisher }, subject)
    }

    /// Whether it skips its stages. A policy that began to require them during its schedule prevents that.
    pub(super) fn skips_stages(&self, change: &ChangeRequest) -> Result<bool, V::Error> {
        let policies = self.policies_of(&change.draft)?;
        Ok(change.rollout.is_skipped
            && policies.requiring_stages().all(|prefix| change.rollout_terms.waived.contains(prefix)))
    }

    /// A required stage with a time needs an override until its canaries have had that time.
    pub(super) fn may_advance(&mut self, change: &ChangeRequest) -> Stepped<(), V> {
        let Some(RolloutAttempt { plan, progress, .. }) = &change.rollout.attempt else { return Ok(()) };
        let Some(bake) = plan.stage(progress.stage).and_then(|stage| stage.bake) else { return Ok(()) };
        if progress.is_picked && self.effects.log_time >= progress.since.after(bake) {
            return Ok(());
        }
        let policies = self.policies_of(&change.draft)?;
        unless(self.refused_shortcut(&policies, Shortcut::EarlyAdvance))
    }

    /// A policy may have become stricter since the attempt has started.
    pub(super) fn must_have_required_stages(&self, change: &ChangeRequest) -> Stepped<(), V> {
        if let Some(attempt) = &change.rollout.attempt
            && let Some(required) = self.policies_of(&change.draft)?.required_plan()
            && let Some(weakness) = attempt.plan.weakness(&required)
        {
            let why = format!("a policy now requires other stages, and those of this rollout {weakness}");
            return refuse(Denial::change_conflict(why));
        }
        Ok(())
    }

    /// The entries of a change request name its author if the leader or a stage publishes it. Below format level 6, they
    /// do so only under required stages.
    pub(super) fn credit_author(&mut self, change: &ChangeRequest) -> Result<(), V::Error> {
        let is_credited = match self.has_repairs() {
            true => change.state == ChangeState::Scheduled,
            false => change.is_rolling() && self.policies_of(&change.draft)?.require_stages(),
        };
        if is_credited {
            self.author = Some(change.author.clone());
        }
        Ok(())
    }

    pub(super) fn revert_needs_stages(&mut self, change: &ChangeRequest) -> Result<bool, V::Error> {
        if !self.policies_of(&change.draft)?.require_stages() {
            return Ok(self.refused_by_default_stages().is_some());
        }
        if !self.has_repairs() {
            return Ok(!change.is_repairable(self.view)?);
        }
        let verdict = self.verdict_on(change)?;
        Ok(!self.accepts(verdict, &change.draft.changed()))
    }

    /// Whether its publication counts as a revert, so that taking it back is not a repair.
    pub(super) fn is_revert(&self, change: &ChangeRequest) -> Result<bool, V::Error> {
        let is_waived = change.rollout.is_skipped && !change.rollout_terms.waived.is_empty();
        if change.reverts.is_some() || !is_waived {
            return Ok(change.reverts.is_some());
        }
        if !self.has_repairs() {
            return change.restores_previous_values(self.view);
        }
        let goes_back = matches!(self.verdict_on(change)?, Some(Verdict::Repair | Verdict::Emergency { .. }));
        Ok(goes_back || self.takes_back_bound_writes(&change.ops_to_publish(self.view)?)?)
    }
}
