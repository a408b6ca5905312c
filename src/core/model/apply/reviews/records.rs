//! The rows and the audit events of a change request after a step.

use std::collections::BTreeSet;

use super::Subject;
use crate::base::{Level, LogId};
use crate::model::apply::{ChangeDetails, Transition};
use crate::model::resource::encode;
use crate::model::{
    Change, ChangeRequest, ChangeView, ClosedChange, Draft, FailedChange, Key, Namespace, Op, OpenChange, Outcome,
    Resource, ResourceId, View,
};

/// The number of closed change requests that one command removes. Each may have megabytes.
const REMOVED_MAX: usize = 16;

impl<V: View> Transition<'_, V> {
    /// Stores a change request, with an audit event in each of these namespaces.
    pub(super) fn conclude(
        &mut self,
        subject: &Subject,
        action: &str,
        detail: Option<String>,
        namespaces: &BTreeSet<Namespace>,
        created: bool,
    ) -> Result<Outcome, V::Error> {
        self.record_step(subject, action, detail, namespaces);
        if action != "change.approval-void" {
            self.mark_failed(&subject.id, action.ends_with("-failed"));
        }
        self.store(subject, created)
    }

    /// Stores a rejected change request. The reason becomes its notice.
    pub(super) fn conclude_rejection(&mut self, mut subject: Subject, reason: &str) -> Result<Outcome, V::Error> {
        let notice = format!("rejected by {}: {reason}", self.command.actor);
        subject.change.notice = Some(notice.clone());
        let draft = &subject.change.draft;
        let detail = if draft.namespaces().len() > 1 {
            self.record_reason(&subject.id.name, draft, &notice);
            None
        } else {
            Some(notice)
        };
        self.conclude(&subject, "change.reject", detail, &draft.changed(), false)
    }

    pub(super) fn record_step(
        &mut self,
        Subject { id, change, .. }: &Subject,
        action: &str,
        detail: Option<String>,
        namespaces: &BTreeSet<Namespace>,
    ) {
        self.notes.change = Some(id.name.clone());
        // Only who may read all its namespaces may read its texts.
        let is_private = namespaces.len() > 1 || change.draft.namespaces().len() > 1;
        if is_private && self.has_teams() && matches!(action, "change.create" | "change.edit") {
            self.record_reason(&id.name, &change.draft, &change.draft.reason);
        }
        self.notes.detail = match detail {
            Some(notice) if action != "change.comment" => Some(notice),
            _ if is_private => None,
            detail => detail.or_else(|| Some(change.draft.reason.clone())),
        };
        for namespace in namespaces {
            self.record(ChangeDetails {
                action: ChangeRequest::KIND.action(action),
                namespace: Some(namespace),
                key: Key::parse(&id.name).ok().as_ref(),
                old_digest: None,
                new_digest: Some(change.digest),
                old_revision: None,
            });
        }
    }

    fn store(&mut self, subject: &Subject, created: bool) -> Result<Outcome, V::Error> {
        let Subject { id, stored, change, .. } = subject;
        self.remove_marks(subject);

        let open = ResourceId { kind: OpenChange::KIND.byte, ..id.clone() };
        let closed = |at: LogId| ResourceId {
            kind: ClosedChange::KIND.byte,
            name: format!("{:020}-{}", at.index.0, id.name),
            home: id.home.clone(),
        };
        let earlier = stored.map(|(revision, was_open)| if was_open { open.clone() } else { closed(revision) });
        let body = if change.last_edits.is_some() && !change.state.is_pending() {
            encode(&ChangeRequest { last_edits: None, ..change.clone() })
        } else {
            encode(change)
        };
        let record = self.new_record(id.clone(), change.draft.namespaces(), body);
        let index = if change.state.is_open() {
            let mut row = OpenChange {
                author: change.author.clone(),
                timer: change.timer,
                approving_keys: Vec::new(),
                waits_for: change.waits_for.clone(),
            };
            if change.state.is_pending() {
                row.approving_keys.extend(change.terms.0.values().filter_map(|terms| terms.key.clone()));
            }
            self.new_record(open, change.draft.namespaces(), encode(&row))
        } else {
            let bytes = if self.has_teams() { record.body.len() as u64 } else { 0 };
            self.new_record(closed(self.at), BTreeSet::new(), encode(&ClosedChange { id: id.name.clone(), bytes }))
        };
        let mut shown = ChangeView::during(self.view, &record, Some(self.at))?;
        if self.view.level() >= Level::PRIVATE_PAST {
            shown.conceal_new_secrets(&self.keys);
        }
        // No client gets the outcome of a leader's step.
        let is_of_leader = matches!(&self.command.write.op, Op::Rollout { step, .. } if step.is_of_leader());
        let shown = Box::new(if is_of_leader { shown } else { shown.with_reach(self.view)? });
        self.effects.changes.extend(earlier.map(Change::DeleteResource));
        self.effects.changes.extend([index, record].map(Change::Resource));
        Ok(Outcome::Reviewed { change: shown, created })
    }

    /// Records a reason for those who may read all namespaces of a draft: in the innermost one that contains them.
    fn record_reason(&mut self, id: &str, draft: &Draft, reason: &str) {
        let (all, routes) = (draft.namespaces(), &self.view.registry().routes);
        let above = all.first().into_iter().flat_map(Namespace::with_parents);
        let common = above.filter(|top| all.iter().all(|it| it.is_within(top))).max();
        let common = common.filter(|common| routes.group_of(common) == self.view.group());
        self.notes.detail = Some(reason.to_owned());
        let action = ChangeRequest::KIND.action("change.reason");
        self.record(ChangeDetails::bare(action, common.as_ref(), Key::parse(id).ok().as_ref()));
    }

    fn mark_failed(&mut self, change: &ResourceId, has_failed: bool) {
        let id = ResourceId { kind: FailedChange::KIND.byte, ..change.clone() };
        let change = match has_failed {
            true => Change::Resource(self.new_record(id, BTreeSet::new(), encode(&FailedChange))),
            false => Change::DeleteResource(id),
        };
        self.effects.changes.extend(self.has_teams().then_some(change));
    }

    /// Removes the oldest change requests that were closed at or before the floor of the history.
    pub(in crate::model::apply) fn remove_closed_changes(&mut self, floor: LogId) -> Result<(), V::Error> {
        let oldest = self.view.resources(ClosedChange::KIND.byte, REMOVED_MAX)?.into_iter();
        for record in oldest.take_while(|record| record.revision.index <= floor.index) {
            let closed: ClosedChange = record.body();
            let change = ResourceId { kind: ChangeRequest::KIND.byte, name: closed.id, home: record.id.home.clone() };
            self.mark_failed(&change, false);
            self.effects.changes.extend([change, record.id].map(Change::DeleteResource));
        }
        Ok(())
    }
}
