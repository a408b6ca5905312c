//! Fires the timer of a change request, lets it wait for another rollout, or ends it with a notice that names the cause.

use super::{LATE_MAX, Stepped, Stop, Subject, refuse, unless};
use crate::base::limits::SECRET_BYTES_MAX;
use crate::base::{Level, WallTime};
use crate::model::apply::Transition;
use crate::model::{
    ChangeRequest, ChangeState, Denial, Draft, Entry, Outcome, Resource, Timer, TxnOp, View, Violation,
};

impl<V: View> Transition<'_, V> {
    /// Does what a timer is for, if both log time and the clocks of a majority have reached its time.
    pub(super) fn fire(&mut self, subject: &mut Subject, agreed: WallTime) -> Stepped<&'static str, V> {
        let timer = subject.change.timer.filter(|timer| timer.due <= agreed.min(self.effects.log_time));
        let Some(Timer { due, .. }) = timer else { return refuse(Outcome::None) };
        let waited_for = subject.change.waits_for.take();
        let done = if subject.change.state != ChangeState::Scheduled {
            self.revert(subject)
        } else if waited_for.is_none() && agreed > due.after(LATE_MAX) {
            return Ok(subject.fail("it was more than 15 minutes late"));
        } else {
            self.may_publish(subject).and_then(|()| self.roll_or_publish(subject))
        };
        let Err(Stop::Refused(outcome)) = &done else { return done };
        match &**outcome {
            Outcome::Unchecked => done,
            Outcome::Denied(denial) if let Denial::RollingOut { change: other } = &**denial => {
                if waited_for.as_ref() == Some(other) {
                    return refuse(Outcome::None);
                }
                subject.change.notice = Some(format!("it waits until the rollout of the change {other} has ended"));
                subject.change.waits_for = Some(other.clone());
                Ok("change.schedule")
            }
            outcome => Ok(subject.fail(&self.why_refused(outcome))),
        }
    }

    pub(in crate::model::apply) fn give_up_timer(&mut self, id: &str) -> Result<Outcome, V::Error> {
        let subject = self.view.resource(ChangeRequest::KIND.byte, id)?.map(|record| self.subject(record));
        let is_due = |subject: &Subject| subject.change.timer.is_some_and(|timer| timer.due <= self.effects.log_time);
        let Some(mut subject) = subject.filter(is_due) else { return Ok(Outcome::None) };
        let action = subject.fail("one of its secrets was lost with the master key");
        self.conclude(&subject, action, subject.change.notice.clone(), &subject.change.draft.changed(), false)
    }

    /// A secret stays one, so the revert of a draft that makes an entry a secret must encrypt the old value.
    pub(super) fn old_values_must_fit(&self, draft: &Draft, base: &[Option<Entry>]) -> Stepped<(), V> {
        if draft.confirm_within.is_none() || self.view.level() < Level::EVIDENCE {
            return Ok(());
        }
        for (op, old) in draft.txn.ops().iter().zip(base) {
            let (TxnOp::Set { namespace, key, content }, Some(old)) = (op, old) else { continue };
            let becomes_secret = content.is_sealed && !old.content.is_sealed;
            unless((becomes_secret && old.content.value.len() > SECRET_BYTES_MAX).then(|| {
                Denial::SecretTooLarge(format!(
                    "this change could not be reverted: it makes {namespace}/-/{key} a secret, and the old value has \
                     more than the {SECRET_BYTES_MAX} bytes of a secret. Propose it without a time to confirm"
                ))
            }))?;
        }
        Ok(())
    }

    /// The cause for a notice. It names no entry, because the readers of each namespace of a change request see it.
    pub(super) fn why_refused(&self, outcome: &Outcome) -> String {
        match outcome {
            Outcome::Denied(denial) => self.why_denied(denial),
            Outcome::QuotaExceeded { .. } => "it would exceed a quota".to_owned(),
            _ => "its namespaces are in different groups".to_owned(),
        }
    }

    fn why_denied(&self, denial: &Denial) -> String {
        let has = |all: &[Violation], message| all.iter().any(|violation| violation.message == message);
        match denial {
            Denial::ApprovalMissing { has, needs } => format!("it has {has} of the {needs} approvals that it needs"),
            Denial::Violations(all) if has(all, Violation::REQUIRED) => "it would delete a required key".to_owned(),
            Denial::Violations(all) if has(all, Violation::TOO_COSTLY) && self.view.level() >= Level::EVIDENCE => {
                "the values are too costly to check against their schemas".to_owned()
            }
            Denial::Violations(_) => "a schema refuses one of the values".to_owned(),
            Denial::ChangeConflict { why } => why.clone(),
            Denial::RollingOut { change } => Denial::rolling_out_text(change),
            Denial::SecretTooLarge(_) => format!(
                "it makes an entry a secret, whose old value is too large for a revert: a secret has at most \
                 {SECRET_BYTES_MAX} bytes"
            ),
            _ => "an entry has changed in the meantime".to_owned(),
        }
    }
}
