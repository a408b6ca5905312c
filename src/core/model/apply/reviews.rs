//! The steps of change requests.

mod approvals;
mod canaries;
mod records;
mod required_stages;
mod rollouts;
mod timers;

use std::collections::BTreeSet;
use std::time::Duration;

use super::Transition;
use super::quotas::Quotas;
use crate::base::{Level, LogId, WallTime, sha256};
use crate::model::change_view::moved;
use crate::model::overrides::declared_plain;
use crate::model::required_stages::RolloutTerms;
use crate::model::resource::require_all;
use crate::model::rollout::Rollout;
use crate::model::{
    ApprovalTerms, CHANGE_BYTES_MAX, CanaryRecords, ChangeRequest, ChangeState, Comment, Compare, Denial, Digest,
    Draft, Edits, Entry, Key, KeyState, Missing, Namespace, OpenChange, Outcome, Parties, Policies, Qualifier, Record,
    Resource, ResourceId, Review, Role, RolloutPlan, Shortcut, Step, Timer, Txn, TxnOp, View,
};

/// The maximum number of open change requests in a group, and of one author there.
const OPEN_MAX: usize = 2_000;
const OPEN_OF_AUTHOR_MAX: usize = 200;
/// The maximum number of comments, and of approvals.
const COMMENTS_MAX: usize = 100;
/// A scheduled change request that is later than this is not published.
const LATE_MAX: Duration = Duration::from_secs(15 * 60);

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

impl<E> Stop<E> {
    fn outcome(self) -> Result<Outcome, E> {
        match self {
            Stop::Refused(outcome) => Ok(*outcome),
            Stop::Unreadable(error) => Err(error),
        }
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

    /// The namespaces that had canaries before the step.
    marked: BTreeSet<Namespace>,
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
    pub(super) fn review(&mut self, review: &Review) -> Result<Outcome, V::Error> {
        self.step(review).or_else(Stop::outcome)
    }

    fn step(&mut self, Review { home, id, step, qualifier }: &Review) -> Stepped<Outcome, V> {
        use ChangeState as State;
        let (plan, min_outcomes) = match qualifier {
            Some(Qualifier::Plan(plan)) => (Some(plan.clone()), None),
            Some(Qualifier::MinOutcomes(min, plan)) => (plan.clone(), Some(*min)),
            _ => (None, None),
        };
        if let Step::Create(draft) = step {
            return self.create(home, draft, plan.flatten(), min_outcomes.unwrap_or_default(), None);
        }
        let mut subject = self.find(home, id)?;
        let (actor, now, changed) = (&self.command.actor, self.effects.log_time, subject.change.draft.changed());
        let role = match step {
            Step::Reject if subject.change.author == *actor => Role::Writer,
            Step::Approve(_) | Step::Reject => Role::Publisher,
            _ => Role::Writer,
        };
        // An approver may have had the role on only one of the namespaces, or may have lost it since.
        let is_withdrawal = *step == Step::Withdraw;
        if !is_withdrawal && (role != Role::Publisher || self.reviewed_part(&changed)?.is_empty()) {
            self.must_have_role(role, &subject)?;
        }
        self.must_meet_condition(&subject)?;
        let action = match step {
            Step::Create(_) => unreachable!("it has no record"),
            Step::Edit(draft) => {
                subject.must_be(&[State::Draft, State::Scheduled])?;
                let (base, change) = (self.base_of(draft, None)?, &mut subject.change);
                self.may_name_plan(draft, plan.as_ref().and_then(Option::as_ref))?;
                change.edits += 1;
                change.series = None;
                let plan = plan.unwrap_or(change.rollout.plan.take());
                change.digest = ChangeRequest::digest_of(draft, &base, change.edits, plan.as_ref());
                change.approvals.clear();
                let edits = Edits::after(change.last_edits.take(), [&change.draft, draft], actor.clone(), now);
                change.last_edits = self.has_teams().then_some(edits);
                change.terms = ApprovalTerms::default();
                change.rollout = Rollout::planned(plan);
                change.ask_for_outcomes(min_outcomes.unwrap_or(change.rollout_terms.min_outcomes));
                change.canary_records.clear();
                change.writers.insert(actor.clone());
                // After an edit, it may restore something else than the other one has replaced.
                change.reverts.take_if(|_| change.draft.txn.ops() != draft.txn.ops());
                (change.draft, change.base) = (draft.clone(), base);
                change.plain = declared_plain(self.view, &self.command.write)?;
                (change.state, change.timer, change.notice) = (State::Draft, None, None);
                self.record_writer(change)?;
                "change.edit"
            }
            Step::Approve(digest) => {
                subject.must_be(&[State::Draft])?;
                if subject.change.has_private_digest(self.view)? {
                    let why = "one of its entries has become a secret, or a value was erased. Edit the change first";
                    return refuse(Denial::change_conflict(why));
                }
                subject.must_have(digest)?;
                self.approve(
                    &mut subject,
                    if let Some(Qualifier::Key(key)) = qualifier { Some(key.clone()) } else { None },
                )?;
                "change.approve"
            }
            Step::Withdraw => return self.withdraw(subject),
            Step::Publish(digest) => {
                subject.must_be(&[State::Draft])?;
                // Such a change is refused below, and the refusal must not tell whether the digest was guessed.
                if !subject.change.has_private_digest(self.view)? {
                    subject.must_have(digest)?;
                }
                self.may_publish(&subject)?;
                // Timers and stages publish what this step has allowed.
                unless(self.refused_as_weak_source(&changed)?)?;
                self.choose_rollout(&mut subject, qualifier.as_ref())?;
                subject.change.canary_records.clear();
                subject.change.is_widened = false;
                subject.change.waits_for = None;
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
                    None => self.roll_or_publish(&mut subject)?,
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
                if subject.change.reverts_to_concealed_value(self.view)? {
                    let why = "one of its entries has been a secret since. A rollback restores it as a secret";
                    return refuse(Denial::change_conflict(why));
                }
                if self.revert_needs_draft(&subject.change)?
                    && let Ok(txn) = Txn::new(Vec::new(), subject.change.undoing())
                {
                    self.must_be_current(&subject, subject.change.left())?;
                    let ops = granted(self.kept_secrets(txn.ops(), subject.source())?)?.into_owned();
                    let txn = Txn::new(Vec::new(), ops).expect("the names are the same");
                    let draft = Draft { reason: format!("Revert {id}"), txn, publish_at: None, confirm_within: None };
                    return self.create(home, &draft, plan.flatten(), min_outcomes.unwrap_or_default(), Some(&subject));
                }
                if subject.change.state == State::Published {
                    unless(self.separated(&changed))?;
                    unless(self.refused_as_weak_source(&changed)?)?;
                }
                self.revert(&mut subject)?
            }
            Step::Reject => {
                subject.must_be(&[State::Draft, State::Scheduled])?;
                (subject.change.state, subject.change.timer) = (State::Rejected, None);
                if let Some(Qualifier::Reason(reason)) = qualifier {
                    return Ok(self.conclude_rejection(subject, reason)?);
                }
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
        if let (Step::Approve(_) | Step::Comment(_), Some(edits)) = (step, &mut subject.change.last_edits) {
            edits.is_reviewed |= edits.by != self.command.actor;
        }
        let detail = match step {
            Step::Comment(text) => Some(text.clone()),
            Step::Fire(_) if subject.change.notice.is_some() => subject.change.notice.clone(),
            _ => None,
        };
        if matches!(step, Step::Publish(_)) && subject.change.rollout.is_skipped {
            self.record_step(&subject, "change.no-rollout", None, &changed);
        }
        // Those who followed the old draft learn that it has changed.
        Ok(self.conclude(&subject, action, detail, &(&changed | &subject.change.draft.changed()), false)?)
    }

    /// Whether a revert must wait for approvals or stages. An override of them is checked here.
    fn revert_needs_draft(&mut self, change: &ChangeRequest) -> Stepped<bool, V> {
        if change.state == ChangeState::Unconfirmed {
            return Ok(false);
        }
        let policies = Policies::above(self.view, &change.draft.changed())?;
        let needs_stages = self.revert_needs_stages(change)?;
        if self.command.write.override_reason().is_none() {
            return Ok(needs_stages || policies.approvals() > 0);
        }
        unless(self.refused_without_approvals(&policies))?;
        if needs_stages {
            unless(self.refused_shortcut(&policies, Shortcut::DirectWrite))?;
        }
        Ok(false)
    }

    /// The change request of a step.
    fn find(&mut self, home: &Namespace, id: &str) -> Stepped<Subject, V> {
        let record = self.view.resource(ChangeRequest::KIND.byte, id)?;
        let record = record.filter(|it| it.is_readable(&self.grants) && it.id.home.as_ref() == Some(home));
        self.notes.change = Some(id.to_owned());
        record.map_or_else(|| refuse(Outcome::Absent), |record| Ok(self.subject(record)))
    }

    fn subject(&self, record: Record) -> Subject {
        let change = ChangeRequest::of(&record, self.view.restored());
        let marked = change.rollout.attempt.iter().flat_map(|attempt| attempt.canaries.keys().cloned()).collect();
        Subject { id: record.id, stored: Some((record.revision, change.state.is_open())), change, marked }
    }

    fn must_have_role(&self, role: Role, subject: &Subject) -> Stepped<(), V> {
        let allowed = require_all(&self.grants, role, &subject.change.draft.changed());
        unless(allowed.err().map(|Missing(grant)| Denial::Forbidden(grant)))
    }

    fn must_meet_condition(&self, subject: &Subject) -> Stepped<(), V> {
        let current = subject.source();
        unless((!self.command.write.condition.holds(current)).then_some(Outcome::PreconditionFailed { current }))
    }

    fn timer(&self, due: WallTime) -> Timer {
        Timer { due, started: self.at.index }
    }

    fn create(
        &mut self,
        home: &Namespace,
        draft: &Draft,
        plan: Option<RolloutPlan>,
        min_outcomes: u64,
        reverted: Option<&Subject>,
    ) -> Stepped<Outcome, V> {
        let (reverts, source) = (reverted.map(|it| it.id.name.clone()), reverted.and_then(Subject::source));
        let (base, author) = (self.base_of(draft, source)?, self.command.actor.clone());
        unless(self.refused_copies()?)?;
        self.may_name_plan(draft, plan.as_ref())?;
        let open = self.view.resources(OpenChange::KIND.byte, OPEN_MAX)?;
        let own = open.iter().filter(|record| record.body::<OpenChange>().author == author).count();
        unless(too_many("open changes of one author", own, OPEN_OF_AUTHOR_MAX))?;
        unless(too_many("open changes in a group", open.len(), OPEN_MAX))?;
        let mut change = ChangeRequest {
            digest: ChangeRequest::digest_of(draft, &base, 0, plan.as_ref()),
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
            terms: ApprovalTerms::default(),
            rollout: Rollout::planned(plan),
            last_edits: None,
            canary_records: CanaryRecords::new(),
            rollout_terms: RolloutTerms::default(),
            is_widened: false,
            waits_for: None,
            plain: declared_plain(self.view, &self.command.write)?,
            parties: Parties::default(),
            series: if reverted.is_none() { self.command.write.series() } else { None },
        };
        change.ask_for_outcomes(min_outcomes);
        self.record_writer(&mut change)?;
        if let Some(reverted) = reverted {
            change.rollout_terms.is_staged_revert = self.revert_needs_stages(&reverted.change)?;
            // A draft skips nothing yet.
            self.notes.override_reason = None;
        }
        let id = ResourceId { kind: ChangeRequest::KIND.byte, name: self.new_id()?, home: Some(home.clone()) };
        let subject = Subject { id, stored: None, change, marked: BTreeSet::new() };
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
        self.old_values_must_fit(draft, &base)?;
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
        let lacking = change.terms.shortfalls(self.view, change)?;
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

    fn must_be_revertible(&self, change: &ChangeRequest) -> Stepped<(), V> {
        self.old_values_must_fit(&change.draft, &change.base)?;
        // Its revert would restore a value that nobody has confirmed, and that nothing reverts any more.
        if self.has_teams()
            && change.draft.confirm_within.is_some()
            && let Some(id) = self.unconfirmed_change_of(&change.draft.txn.ops().iter().map(TxnOp::name).collect())?
        {
            let why = format!("the change {id} of the same entry is unconfirmed. Confirm or revert it first");
            return refuse(Denial::change_conflict(why));
        }
        Ok(())
    }

    fn publish(&mut self, subject: &mut Subject) -> Stepped<&'static str, V> {
        let source = subject.source();
        let (change, now) = (&mut subject.change, self.effects.log_time);
        self.must_be_revertible(change)?;
        let mut ops = change.ops_to_publish(self.view)?;
        // A namespace may have come to inherit a secret since the draft was written.
        if self.view.level() >= Level::KEPT_KINDS {
            ops = granted(self.kept_secrets(&ops, source)?)?.into_owned().into();
        }
        self.credit_author(change)?;
        self.series = change.series;
        self.perform(&ops)?;
        unless(self.use_quotas(Quotas::Enforced)?)?;
        if self.is_revert(change)? {
            self.mark_as_reverted()?;
        }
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
        self.old_values_must_fit(&subject.change.draft, &subject.change.base)?;
        unless(match subject.change.state {
            // A required key that it has created goes too.
            ChangeState::Unconfirmed => self.refused_values(&ops, subject.source())?,
            _ => self.refused_ops(&ops, subject.source())?,
        })?;
        self.perform(&granted(self.kept_secrets(&ops, subject.source())?)?)?;
        let change = &mut subject.change;
        let quotas = if change.state == ChangeState::Unconfirmed { Quotas::Counted } else { Quotas::Enforced };
        unless(self.use_quotas(quotas)?)?;
        self.mark_as_reverted()?;
        (change.state, change.timer, change.notice) = (ChangeState::Reverted, None, None);
        Ok("change.revert")
    }
}

fn too_many(what: &str, count: usize, max: usize) -> Option<Denial> {
    (count >= max).then(|| Denial::TooMany { what: what.to_owned(), max })
}
