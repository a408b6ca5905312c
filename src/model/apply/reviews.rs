//! The steps of change requests.

mod approvals;

use std::collections::BTreeSet;
use std::time::Duration;

use super::quotas::Quotas;
use super::{ChangeDetails, Transition};
use crate::base::{LogId, WallTime, sha256};
use crate::model::change_view::moved;
use crate::model::resource::{encode, encode_annexed, require_all};
use crate::model::{
    ApprovalTerms, ApprovingKey, ApprovingKeys, CHANGE_BYTES_MAX, Change, ChangeRequest, ChangeState, ChangeView,
    ClosedBytes, ClosedChange, Comment, Compare, Denial, Digest, Draft, Entry, FailedChange, Key, KeyState, Missing,
    Namespace, OpenChange, Outcome, Policies, Record, Resource, ResourceId, Review, Role, Step, Timer, Txn, TxnOp,
    View, Violation,
};

/// The maximum number of open change requests in a group, and of one author there.
const OPEN_MAX: usize = 2_000;
const OPEN_OF_AUTHOR_MAX: usize = 200;
/// The maximum number of comments, and of approvals.
const COMMENTS_MAX: usize = 100;
/// A scheduled change request that is later than this is not published.
const LATE_MAX: Duration = Duration::from_secs(15 * 60);
/// The number of closed change requests that one command removes. Each may have megabytes.
const REMOVED_MAX: usize = 16;

/// Why a step ends early.
enum Stop<E> {
    /// Nothing has changed.
    Refused(Box<Outcome>),
    Unreadable(E),
}

impl<E> From<E> for Stop<E> {
    fn from(error: E) -> Stop<E> {
        Stop::Unreadable(error)
    }
}

type Stepped<T, V> = Result<T, Stop<<V as View>::Error>>;

fn refuse<T, E>(outcome: impl Into<Outcome>) -> Result<T, Stop<E>> {
    Err(Stop::Refused(Box::new(outcome.into())))
}

fn granted<T, E>(result: Result<T, Box<Outcome>>) -> Result<T, Stop<E>> {
    result.map_err(Stop::Refused)
}

fn unless<E>(refusal: Option<impl Into<Outcome>>) -> Result<(), Stop<E>> {
    refusal.map_or(Ok(()), refuse)
}

/// A change request during a step.
struct Subject {
    id: ResourceId,
    /// The revision of its record, and whether that is open. `None` if it is new.
    stored: Option<(LogId, bool)>,
    change: ChangeRequest,
    terms: ApprovalTerms,
}

impl Subject {
    fn source(&self) -> Option<LogId> {
        self.stored.map(|(revision, _)| revision)
    }

    /// Ends the timer with a notice, and returns the action of the audit event.
    fn fail(&mut self, why: &str) -> &'static str {
        let change = &mut self.change;
        let (state, what, action) = match change.state {
            ChangeState::Scheduled => (ChangeState::Draft, "not published", "change.publish-failed"),
            _ => (ChangeState::Published, "not confirmed, and not reverted", "change.revert-failed"),
        };
        (change.state, change.timer, change.notice) = (state, None, Some(format!("{what}: {why}")));
        action
    }

    fn must_be<E>(&self, allowed: &[ChangeState]) -> Result<(), Stop<E>> {
        unless((!allowed.contains(&self.change.state)).then_some(Denial::Conflict(self.change.state)))
    }

    fn must_have<E>(&self, digest: &Digest) -> Result<(), Stop<E>> {
        unless((self.change.digest != *digest).then_some(Denial::OldDigest))
    }
}

impl<V: View> Transition<'_, V> {
    /// `key` is the API key of an approval, if this group does not know it.
    pub(super) fn review(&mut self, review: &Review, key: Option<ApprovingKey>) -> Result<Outcome, V::Error> {
        match self.step(review, key) {
            Ok(outcome) => Ok(outcome),
            Err(Stop::Refused(outcome)) => Ok(*outcome),
            Err(Stop::Unreadable(error)) => Err(error),
        }
    }

    fn step(&mut self, Review { home, id, step }: &Review, key: Option<ApprovingKey>) -> Stepped<Outcome, V> {
        use ChangeState as State;
        if let Step::Create(draft) = step {
            return self.create(home, draft, None, None);
        }
        let record = self.view.resource(ChangeRequest::KIND.byte, id)?;
        let record = record.filter(|it| it.is_readable(&self.grants) && it.id.home.as_ref() == Some(home));
        let Some(record) = record else { return Ok(Outcome::Absent) };
        let mut subject = self.subject(record);
        let (actor, now, changed) = (&self.command.actor, self.effects.log_time, subject.change.draft.changed());
        let role = match step {
            Step::Reject if subject.change.author == *actor => Role::Writer,
            Step::Approve(_) | Step::Reject => Role::Publisher,
            _ => Role::Writer,
        };
        if role != Role::Publisher || self.reviewed_part(&changed)?.is_empty() {
            unless(require_all(&self.grants, role, &changed).err().map(|Missing(grant)| Denial::Forbidden(grant)))?;
        }
        let current = subject.source();
        unless((!self.command.write.condition.holds(current)).then_some(Outcome::PreconditionFailed { current }))?;
        self.notes.change = Some(id.clone());
        let action = match step {
            Step::Create(_) => unreachable!("it has no record"),
            Step::Edit(draft) => {
                subject.must_be(&[State::Draft, State::Scheduled])?;
                let (base, change) = (self.base_of(draft, None)?, &mut subject.change);
                change.edits += 1;
                change.digest = ChangeRequest::digest_of(draft, &base, change.edits);
                change.approvals.clear();
                subject.terms.0.clear();
                change.writers.insert(actor.clone());
                // After an edit, it may restore something else than the other one has replaced.
                change.reverts.take_if(|_| change.draft.txn.ops() != draft.txn.ops());
                (change.draft, change.base) = (draft.clone(), base);
                (change.state, change.timer, change.notice) = (State::Draft, None, None);
                "change.edit"
            }
            Step::Approve(digest) => {
                subject.must_be(&[State::Draft])?;
                subject.must_have(digest)?;
                self.approve(&mut subject, key)?;
                "change.approve"
            }
            Step::Publish(digest) => {
                subject.must_be(&[State::Draft])?;
                subject.must_have(digest)?;
                self.may_publish(&subject)?;
                match subject.change.draft.publish_at {
                    Some(due) if self.has_teams() && now > due.after(LATE_MAX) => {
                        let why = format!(
                            "its time {due} is more than 15 minutes ago. Edit the change, and set or remove the time"
                        );
                        return refuse(Denial::change_conflict(why));
                    }
                    Some(due) => {
                        let change = &mut subject.change;
                        (change.state, change.timer, change.notice) = (State::Scheduled, Some(self.timer(due)), None);
                        "change.schedule"
                    }
                    None => self.publish(&mut subject)?,
                }
            }
            Step::Confirm => {
                subject.must_be(&[State::Unconfirmed])?;
                let change = &mut subject.change;
                (change.state, change.timer, change.notice) = (State::Published, None, None);
                "change.confirm"
            }
            Step::Revert => {
                subject.must_be(&[State::Unconfirmed, State::Published])?;
                let policies = Policies::above(self.view, &changed)?;
                let needs_approvals = subject.change.state == State::Published && policies.approvals() > 0;
                if needs_approvals && self.command.write.override_reason().is_some() {
                    unless(self.refused_without_approvals(&policies))?;
                } else if needs_approvals && let Ok(txn) = Txn::new(Vec::new(), subject.change.undoing()) {
                    self.must_be_current(&subject, subject.change.left())?;
                    let ops = granted(self.kept_secrets(txn.ops(), subject.source())?)?.into_owned();
                    let txn = Txn::new(Vec::new(), ops).expect("the names are the same");
                    let draft = Draft { reason: format!("Revert {id}"), txn, publish_at: None, confirm_within: None };
                    return self.create(home, &draft, Some(id.clone()), subject.source());
                }
                self.revert(&mut subject)?
            }
            Step::Reject => {
                subject.must_be(&[State::Draft, State::Scheduled])?;
                (subject.change.state, subject.change.timer) = (State::Rejected, None);
                "change.reject"
            }
            Step::Comment(text) => {
                // After a split, this group cannot write the audit events of the namespaces in another one.
                unless(self.separated(&changed))?;
                unless(too_many("comments on a change", subject.change.comments.len(), COMMENTS_MAX))?;
                subject.change.comments.push(Comment { author: actor.clone(), at: now, text: text.clone() });
                "change.comment"
            }
            Step::Fire(agreed) => self.fire(&mut subject, *agreed)?,
        };
        let detail = match step {
            Step::Comment(text) => Some(text.clone()),
            Step::Fire(_) if subject.change.notice.is_some() => subject.change.notice.clone(),
            _ => None,
        };
        // Those who followed the old draft learn that it has changed.
        Ok(self.conclude(&subject, action, detail, &(&changed | &subject.change.draft.changed()), false)?)
    }

    fn subject(&self, record: Record) -> Subject {
        let change = ChangeRequest::of(&record, self.view.restored());
        Subject {
            terms: record.annexed().1,
            id: record.id,
            stored: Some((record.revision, change.state.is_open())),
            change,
        }
    }

    fn timer(&self, due: WallTime) -> Timer {
        Timer { due, started: self.at.index }
    }

    fn create(
        &mut self,
        home: &Namespace,
        draft: &Draft,
        reverts: Option<String>,
        source: Option<LogId>,
    ) -> Stepped<Outcome, V> {
        let (base, author) = (self.base_of(draft, source)?, self.command.actor.clone());
        let open = self.view.resources(OpenChange::KIND.byte, OPEN_MAX)?;
        let own = open.iter().filter(|record| record.body::<OpenChange>().author == author).count();
        unless(too_many("open changes of one author", own, OPEN_OF_AUTHOR_MAX))?;
        unless(too_many("open changes in a group", open.len(), OPEN_MAX))?;
        let change = ChangeRequest {
            digest: ChangeRequest::digest_of(draft, &base, 0),
            draft: draft.clone(),
            base,
            state: ChangeState::Draft,
            writers: [author.clone()].into(),
            author,
            created_at: self.effects.log_time,
            edits: 0,
            approvals: Vec::new(),
            comments: Vec::new(),
            timer: None,
            published: None,
            reverts,
            notice: None,
        };
        let id = ResourceId { kind: ChangeRequest::KIND.byte, name: self.new_id()?, home: Some(home.clone()) };
        let subject = Subject { id, stored: None, change, terms: ApprovalTerms::default() };
        Ok(self.conclude(&subject, "change.create", None, &draft.changed(), true)?)
    }

    /// The time, so that ids sort by age, and digits that depend on the revision.
    fn new_id(&self) -> Result<String, V::Error> {
        let mut hash = sha256(&[self.at.to_string().as_bytes()]);
        loop {
            let id = format!("{:011x}{}", self.effects.log_time.0, &hex::encode(hash)[..5]);
            if self.view.resource(ChangeRequest::KIND.byte, &id)?.is_none() {
                return Ok(id);
            }
            hash = sha256(&[&hash]);
        }
    }

    /// Checks a draft, and returns the entries that it would replace.
    fn base_of(&self, draft: &Draft, source: Option<LogId>) -> Stepped<Vec<Option<Entry>>, V> {
        unless(self.separated(&draft.namespaces()))?;
        unless(self.refused_ops(draft.txn.ops(), source)?)?;
        unless(self.failed_compare(&draft.txn)?)?;
        granted(self.kept_secrets(draft.txn.ops(), None)?)?;
        let (mut base, mut bytes) = (Vec::new(), 0);
        for op in draft.txn.ops() {
            let entry = self.view.key(op.name().0, op.name().1)?.and_then(KeyState::live);
            bytes += op.value_bytes() + entry.as_ref().map_or(0, |entry| entry.content.value.len());
            unless((bytes > CHANGE_BYTES_MAX).then_some(Denial::TooLarge))?;
            base.push(entry);
        }
        Ok(base)
    }

    fn must_be_current(&self, subject: &Subject, expected: Vec<Compare>) -> Stepped<(), V> {
        // A split may have separated the namespaces of a closed change request.
        unless(self.separated(&subject.change.draft.changed()))?;
        let moved = Vec::from_iter(moved(self.view, expected)?.into_iter().map(|it| (it.namespace, it.key)));
        unless((!moved.is_empty()).then_some(Denial::Stale(moved)))
    }

    fn may_publish(&self, subject: &Subject) -> Stepped<(), V> {
        let change = &subject.change;
        let lacking = subject.terms.shortfalls(self.view, change)?;
        unless(lacking.first().map(|it| Denial::ApprovalMissing { has: it.has, needs: it.needs }))?;
        self.must_be_current(subject, change.recorded())?;
        unless(self.refused_ops(change.draft.txn.ops(), subject.source())?)
    }

    /// The id of an unconfirmed change request that has written one of these entries.
    pub(super) fn unconfirmed_change_of(
        &self,
        names: &BTreeSet<(&Namespace, &Key)>,
    ) -> Result<Option<String>, V::Error> {
        let namespaces = BTreeSet::from_iter(names.iter().map(|(namespace, _)| (*namespace).clone()));
        for open in self.view.resources(OpenChange::KIND.byte, usize::MAX)? {
            if open.body::<OpenChange>().timer.is_some()
                && !open.namespaces.is_disjoint(&namespaces)
                && let Some(record) = self.view.resource(ChangeRequest::KIND.byte, &open.id.name)?
                && let change @ ChangeRequest { state: ChangeState::Unconfirmed, .. } = record.body()
                && change.left().iter().any(|it| names.contains(&(&it.namespace, &it.key)))
            {
                return Ok(Some(open.id.name));
            }
        }
        Ok(None)
    }

    fn publish(&mut self, subject: &mut Subject) -> Stepped<&'static str, V> {
        let (change, now) = (&mut subject.change, self.effects.log_time);
        // Its revert would restore a value that nobody has confirmed, and that nothing reverts any more.
        if self.has_teams()
            && change.draft.confirm_within.is_some()
            && let Some(id) = self.unconfirmed_change_of(&change.draft.txn.ops().iter().map(TxnOp::name).collect())?
        {
            let why = format!("the change {id} of the same entry is unconfirmed. Confirm or revert it first");
            return refuse(Denial::change_conflict(why));
        }
        self.perform(change.draft.txn.ops())?;
        unless(self.use_quotas(Quotas::Enforced)?)?;
        change.timer = change.draft.confirm_within.map(|within| self.timer(now.after(within)));
        change.state = if change.timer.is_some() { ChangeState::Unconfirmed } else { ChangeState::Published };
        (change.published, change.notice) = (Some((self.at, now)), None);
        if let Some(id) = &change.reverts
            && let Some(record) = self.view.resource(ChangeRequest::KIND.byte, id)?
        {
            let mut reverted = self.subject(record);
            if reverted.change.state == ChangeState::Published {
                reverted.change.state = ChangeState::Reverted;
                // A split may have taken a namespace in which it has only deleted an absent entry.
                let mut changed = reverted.change.draft.changed();
                changed.retain(|namespace| self.view.registry().routes.group_of(namespace) == self.at.group());
                self.conclude(&reverted, "change.revert", None, &changed, false)?;
            }
        }
        Ok("change.publish")
    }

    fn revert(&mut self, subject: &mut Subject) -> Stepped<&'static str, V> {
        let ops = subject.change.undoing();
        self.must_be_current(subject, subject.change.left())?;
        unless(match subject.change.state {
            // A required key that it has created goes too.
            ChangeState::Unconfirmed => self.refused_values(&ops, subject.source())?,
            _ => self.refused_ops(&ops, subject.source())?,
        })?;
        self.perform(&granted(self.kept_secrets(&ops, subject.source())?)?)?;
        let change = &mut subject.change;
        let quotas = if change.state == ChangeState::Unconfirmed { Quotas::Counted } else { Quotas::Enforced };
        unless(self.use_quotas(quotas)?)?;
        (change.state, change.timer, change.notice) = (ChangeState::Reverted, None, None);
        Ok("change.revert")
    }

    /// Does what a timer is for, if both log time and the clocks of a majority have reached its time.
    fn fire(&mut self, subject: &mut Subject, agreed: WallTime) -> Stepped<&'static str, V> {
        let timer = subject.change.timer.filter(|timer| timer.due <= agreed.min(self.effects.log_time));
        let Some(Timer { due, .. }) = timer else { return refuse(Outcome::None) };
        let is_scheduled = subject.change.state == ChangeState::Scheduled;
        let why = if is_scheduled && agreed > due.after(LATE_MAX) {
            "it was more than 15 minutes late".to_owned()
        } else {
            let done = match is_scheduled {
                true => self.may_publish(subject).and_then(|()| self.publish(subject)),
                false => self.revert(subject),
            };
            match done {
                Err(Stop::Refused(outcome)) if *outcome != Outcome::Unchecked => why_refused(&outcome),
                other => return other,
            }
        };
        Ok(subject.fail(&why))
    }

    pub(super) fn give_up_timer(&mut self, id: &str) -> Result<Outcome, V::Error> {
        let subject = self.view.resource(ChangeRequest::KIND.byte, id)?.map(|record| self.subject(record));
        let is_due = |subject: &Subject| subject.change.timer.is_some_and(|timer| timer.due <= self.effects.log_time);
        let Some(mut subject) = subject.filter(is_due) else { return Ok(Outcome::None) };
        let action = subject.fail("one of its secrets was lost with the master key");
        self.conclude(&subject, action, subject.change.notice.clone(), &subject.change.draft.changed(), false)
    }

    /// Stores a change request, with an audit event in each of these namespaces.
    fn conclude(
        &mut self,
        Subject { id, stored, change, terms }: &Subject,
        action: &str,
        detail: Option<String>,
        namespaces: &BTreeSet<Namespace>,
        created: bool,
    ) -> Result<Outcome, V::Error> {
        self.notes.change = Some(id.name.clone());
        // Only who may read all its namespaces may read its texts.
        let is_private = namespaces.len() > 1 || change.draft.namespaces().len() > 1;
        if is_private && self.has_teams() && matches!(action, "change.create" | "change.edit") {
            self.record_reason(&id.name, &change.draft);
        }
        self.notes.detail = match detail {
            Some(notice) if action.ends_with("-failed") || action.ends_with("-void") => Some(notice),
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
        let open = ResourceId { kind: OpenChange::KIND.byte, ..id.clone() };
        let closed = |at: LogId| ResourceId {
            kind: ClosedChange::KIND.byte,
            name: format!("{:020}-{}", at.index.0, id.name),
            home: id.home.clone(),
        };
        let earlier = stored.map(|(revision, was_open)| if was_open { open.clone() } else { closed(revision) });
        let record = self.new_record(id.clone(), change.draft.namespaces(), encode_annexed(change, terms));
        let index = if change.state.is_open() {
            let keys = terms.0.values().filter_map(|terms| terms.key.clone()).filter(|_| change.state.is_pending());
            let row = OpenChange { author: change.author.clone(), timer: change.timer };
            self.new_record(open, change.draft.namespaces(), encode_annexed(&row, &ApprovingKeys(keys.collect())))
        } else {
            let bytes = ClosedBytes(if self.has_teams() { record.body.len() as u64 } else { 0 });
            self.new_record(closed(self.at), BTreeSet::new(), encode_annexed(&ClosedChange(id.name.clone()), &bytes))
        };
        if action != "change.approval-void" {
            self.mark_failed(id, action.ends_with("-failed"));
        }
        let shown = Box::new(ChangeView::during(self.view, &record, Some(self.at))?);
        self.effects.changes.extend(earlier.map(Change::DeleteResource));
        self.effects.changes.extend([index, record].map(Change::Resource));
        Ok(Outcome::Reviewed { change: shown, created })
    }

    /// Records a reason for those who may read all namespaces of a draft: in the innermost one that contains them.
    fn record_reason(&mut self, id: &str, draft: &Draft) {
        let (all, routes) = (draft.namespaces(), &self.view.registry().routes);
        let above = all.first().into_iter().flat_map(Namespace::with_parents);
        let common = above.filter(|top| all.iter().all(|it| it.is_within(top))).max();
        let common = common.filter(|common| routes.group_of(common) == self.view.group());
        self.notes.detail = Some(draft.reason.clone());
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
    pub(super) fn remove_closed_changes(&mut self, floor: LogId) -> Result<(), V::Error> {
        let oldest = self.view.resources(ClosedChange::KIND.byte, REMOVED_MAX)?.into_iter();
        for record in oldest.take_while(|record| record.revision.index <= floor.index) {
            let (ClosedChange(name), home) = (record.body(), record.id.home.clone());
            let change = ResourceId { kind: ChangeRequest::KIND.byte, name, home };
            self.mark_failed(&change, false);
            self.effects.changes.extend([change, record.id].map(Change::DeleteResource));
        }
        Ok(())
    }
}

fn too_many(what: &str, count: usize, max: usize) -> Option<Denial> {
    (count >= max).then(|| Denial::TooMany { what: what.to_owned(), max })
}

/// It names no entry, because the readers of each namespace of a change request see it.
fn why_refused(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Denied(denial) => match &**denial {
            Denial::ApprovalMissing { has, needs } => format!("it has {has} of the {needs} approvals that it needs"),
            Denial::Violations(all) if all.iter().any(|it| it.message == Violation::REQUIRED) => {
                "it would delete a required key".to_owned()
            }
            Denial::TooMany { what, max: 0 } => what.clone(),
            Denial::Violations(_) => "a schema refuses one of the values".to_owned(),
            _ => "an entry has changed in the meantime".to_owned(),
        },
        Outcome::QuotaExceeded { .. } => "it would exceed a quota".to_owned(),
        _ => "its namespaces are in different groups".to_owned(),
    }
}
