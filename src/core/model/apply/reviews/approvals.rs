//! Gives and withdraws approvals, and voids those of revoked API keys.

use std::collections::BTreeSet;

use super::{COMMENTS_MAX, Stepped, Subject, refuse, too_many, unless};
use crate::model::apply::Transition;
use crate::model::approvals::Terms;
use crate::model::makers::Demand;
use crate::model::{
    ApiKeyState, ApprovingKey, ChangeRequest, ChangeState, Credential, Denial, Namespace, OpenChange, Outcome,
    Policies, Resource, Role, View,
};

impl<V: View> Transition<'_, V> {
    /// The policies of each namespace that needs approvals, and on which the request has the role publisher.
    pub(super) fn reviewed_part(&self, changed: &BTreeSet<Namespace>) -> Result<Vec<Policies>, V::Error> {
        let mut part = Vec::new();
        for namespace in changed.iter().filter(|it| self.has_teams() && self.grants.allow(Role::Publisher, it)) {
            part.extend(Some(Policies::above(self.view, [namespace])?).filter(|policies| policies.approvals() > 0));
        }
        Ok(part)
    }

    pub(super) fn approve(&self, subject: &mut Subject, key: Option<ApprovingKey>) -> Stepped<(), V> {
        let (actor, mut namespaces) = (&self.command.actor, subject.change.draft.changed());
        let allows_own = Policies::above(self.view, &namespaces)?.allow_self_approval()
            || self.reviewed_part(&namespaces)?.iter().any(Policies::allow_self_approval);
        unless((subject.change.writers.contains(actor) && !allows_own).then_some(Denial::OwnChange))?;
        subject.change.approvals.retain(|(principal, _)| principal != actor);
        if self.has_makers() {
            self.record_approver(&mut subject.change)?;
        }
        let approvals = &mut subject.change.approvals;
        unless(too_many("approvals of a change", approvals.len(), COMMENTS_MAX))?;
        approvals.push((actor.clone(), self.effects.log_time));
        if self.has_teams() {
            let key = match self.command.write.credential.as_deref() {
                Some(Credential::Key { name, .. }) => self.view.api_key(name)?.as_ref().map(ApprovingKey::of),
                _ => key,
            };
            namespaces.retain(|namespace| self.grants.allow(Role::Publisher, namespace));
            subject.change.terms.0.insert(actor.clone(), Terms { namespaces, key });
        }
        Ok(())
    }

    /// Refuses an approval that would count under none of the policies, because of the makers of its credential.
    fn record_approver(&self, change: &mut ChangeRequest) -> Stepped<(), V> {
        let party = self.party_to(change, Role::Publisher)?;
        let mut denials = Vec::new();
        for namespace in change.draft.changed().iter().filter(|namespace| self.grants.allow(Role::Publisher, namespace))
        {
            let policies = Policies::above(self.view, [namespace])?;
            for (prefix, _) in policies.0.iter().filter(|(_, (_, policy))| policy.approvals > 0) {
                let demand = Demand { prefix, namespace };
                let counted = change.terms.counted(change, &policies, demand);
                denials.push(change.refusal_of(&party, &counted, &policies, demand));
            }
        }
        if denials.iter().all(Option::is_some) {
            unless(denials.into_iter().flatten().next())?;
        }
        let approvals = &change.approvals;
        let approvers = &mut change.parties.approvers;
        approvers.retain(|other| approvals.iter().any(|(principal, _)| *principal == other.own.principal));
        approvers.push(party);
        Ok(())
    }

    /// Removes the approval of the actor. A schedule or a rollout ends if it has needed that approval.
    pub(super) fn withdraw(&mut self, mut subject: Subject) -> Stepped<Outcome, V> {
        subject.must_be(&[ChangeState::Draft, ChangeState::Scheduled])?;
        let actor = self.command.actor.clone();
        let change = &mut subject.change;
        let Some(own) = change.approvals.iter().position(|(principal, _)| *principal == actor) else {
            return refuse(Denial::change_conflict(format!("the change has no approval of {actor}")));
        };
        change.approvals.remove(own);
        change.terms.0.remove(&actor);

        let namespaces = change.draft.changed();
        let is_still_approved = change.terms.shortfalls(self.view, change)?.is_empty();
        if change.state == ChangeState::Draft || is_still_approved {
            return Ok(self.conclude(&subject, "change.withdraw", None, &namespaces, false)?);
        }
        self.record_step(&subject, "change.withdraw", None, &namespaces);
        let why = format!("{actor} has withdrawn an approval that it needs");
        let action = if subject.change.is_rolling() { subject.abort(&why).0 } else { subject.fail(&why) };
        Ok(self.conclude(&subject, action, subject.change.notice.clone(), &namespaces, false)?)
    }

    /// In group 0. The leaders of the other groups follow.
    pub(in crate::model::apply) fn void_approvals_of(&mut self, key: &ApiKeyState) -> Result<(), V::Error> {
        for open in self.view.resources(OpenChange::KIND.byte, usize::MAX)? {
            if open.namespaces.iter().any(|namespace| key.grants.allow(Role::Publisher, namespace)) {
                self.void_approvals(&open.id.name, &[ApprovingKey::of(key)], Some(&key.principal))?;
            }
        }
        Ok(())
    }

    /// An approval from before format level 4 names no key. It goes if it is of `principal`.
    pub(in crate::model::apply) fn void_approvals(
        &mut self,
        id: &str,
        keys: &[ApprovingKey],
        principal: Option<&String>,
    ) -> Result<(), V::Error> {
        let subject = self.view.resource(ChangeRequest::KIND.byte, id)?.map(|record| self.subject(record));
        let Some(mut subject) = subject.filter(|subject| subject.change.state.is_pending()) else { return Ok(()) };
        let change = &mut subject.change;
        let terms = &mut change.terms;
        let is_revoked = |terms: &Terms| keys.iter().any(|key| terms.key.as_ref().is_some_and(|used| used.is(key)));
        let is_void = |approver: &String| terms.0.get(approver).map_or(Some(approver) == principal, is_revoked);
        let void = Vec::from_iter(change.approvals.extract_if(.., |it| is_void(&it.0)).map(|it| it.0));
        if void.is_empty() {
            return Ok(());
        }
        terms.0.retain(|approver, _| !void.contains(approver));
        let (mut action, mut detail) = ("change.approval-void", format!("the key of {} was revoked", void.join(", ")));
        if change.state == ChangeState::Scheduled && !change.terms.shortfalls(self.view, change)?.is_empty() {
            (action, detail) =
                ("change.publish-failed", format!("not published: it lacks an approval, because {detail}"));
            (change.state, change.timer, change.notice) = (ChangeState::Draft, None, Some(detail.clone()));
        }
        self.conclude(&subject, action, Some(detail), &subject.change.draft.changed(), false).map(drop)
    }
}
