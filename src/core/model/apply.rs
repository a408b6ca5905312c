mod api_keys;
mod connections;
mod descendants;
mod erasure;
mod events;
mod groups;
mod hooks;
mod inheritance;
mod makers;
mod membership;
mod namespaces;
mod policies;
mod quotas;
mod required_stages;
mod resources;
mod reviews;
mod secrets;
mod spring;
mod types;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use self::events::ChangeDetails;
pub use self::membership::apply_membership;
use self::quotas::Quotas;
use super::once::{self, StoredOutcome};
use super::quota::Growth;
use super::{
    Action, ApiKeyName, ApiKeyState, ChainHash, Change, ChangeState, Command, Content, Counted, CursorKey, Effects,
    Entry, FailedCompare, Grants, IdempotencyKey, Inheritance, Key, KeyState, Namespace, NamespaceRecord, Notes, Op,
    OpResult, Outcome, QuotaState, Receipt, ReceiptPlace, Record, Registry, Resource, Role, SeriesId, Settings,
    Tombstone, Txn, TxnOp, Usage, nesting,
};
use crate::base::{GroupId, Level, LogId, LogIndex, SteadyTime, Term, WallTime};

/// The maximum number of expired receipts that one command removes. It is greater than the one receipt that a command
/// may add, so that the expired ones do not accumulate.
const RECEIPTS_EXPIRED_MAX: usize = 8;

/// The state before a command: the effects of all earlier log entries.
pub trait View {
    /// Reading can fail, but the transition itself cannot.
    type Error;

    /// A key's current entry or tombstone.
    fn key(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, Self::Error>;
    /// The state of a key that a revision created, if history still has it. This includes the current state. The oldest
    /// one is the live state at the history floor, however far trimming has progressed.
    fn key_at(&self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Option<KeyState>, Self::Error>;
    /// The state that the current one of a key has replaced, if [`View::key_at`] has it.
    fn previous_state(&self, _namespace: &Namespace, _key: &Key) -> Result<Option<KeyState>, Self::Error> {
        Ok(None)
    }
    /// Whether a revision after this index has written the entry as a secret, and history still has it. Always false
    /// below [`Level::PRIVATE_PAST`].
    fn has_secret_after(&self, _namespace: &Namespace, _key: &Key, _after: LogIndex) -> Result<bool, Self::Error> {
        Ok(false)
    }
    /// The entry or tombstone of the first key that begins with `prefix` and is greater than `after`.
    fn next_key(
        &self,
        _namespace: &Namespace,
        _prefix: &str,
        _after: Option<&Key>,
    ) -> Result<Option<KeyState>, Self::Error> {
        Ok(None)
    }
    /// A namespace's current state or tombstone.
    fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, Self::Error>;
    fn api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, Self::Error>;
    /// The quota that was set for exactly this prefix.
    fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, Self::Error>;
    /// Counts the live entries of a namespace and of all namespaces below it.
    fn usage(&self, prefix: &Namespace) -> Result<Usage, Self::Error>;
    /// The same result as [`View::usage`], from an earlier count and the changes after it. `None` if these are too many,
    /// or history does not have them all.
    fn usage_since(&self, _prefix: &Namespace, _counted: Counted) -> Result<Option<Usage>, Self::Error> {
        Ok(None)
    }
    /// The history floor: the state at this revision and at all later ones is kept. `None` if all history is kept.
    fn floor(&self) -> Option<LogId>;
    /// Log time. It never goes back.
    fn log_time(&self) -> WallTime;
    /// Log time without its jumps, which determines when receipts expire.
    fn steady_time(&self) -> SteadyTime;
    /// The hash of the last audit event, or [`super::CHAIN_START`] before the first one.
    fn audit_head(&self) -> ChainHash;
    /// The term of the last applied log entry of any kind.
    fn last_term(&self) -> Option<Term>;
    fn cursor_key(&self) -> Option<CursorKey>;
    /// The format level of the cluster. Apply may depend on this level, but not on the version of a node.
    fn level(&self) -> Level;
    fn group(&self) -> GroupId;
    fn registry(&self) -> &Registry;
    /// The last membership, in the encoding of the consensus layer, with its log entry.
    fn membership(&self) -> Result<Option<(LogId, Bytes)>, Self::Error>;
    /// The receipt of the request that a principal sent with this key.
    fn receipt(&self, principal: &str, key: &IdempotencyKey) -> Result<Option<Receipt>, Self::Error>;
    /// No receipt is older than this. `None` if there are no receipts. See [`Effects::receipts_from`].
    fn receipts_from(&self) -> Option<SteadyTime>;
    /// The oldest `limit` receipts. None of them is older than `from`.
    fn oldest_receipts(&self, from: SteadyTime, limit: usize) -> Result<Vec<ReceiptPlace>, Self::Error>;
    /// A resource of this group.
    fn resource(&self, _kind: u8, _name: &str) -> Result<Option<Record>, Self::Error> {
        Ok(None)
    }
    /// The first `limit` resources of a kind in this group, in the order of their names.
    fn resources(&self, kind: u8, limit: usize) -> Result<Vec<Record>, Self::Error> {
        self.resources_named(kind, "", limit)
    }
    /// The same, of those whose names begin with a prefix.
    fn resources_named(&self, _kind: u8, _prefix: &str, _limit: usize) -> Result<Vec<Record>, Self::Error> {
        Ok(Vec::new())
    }
    /// The rows of [`Inheritance`] whose children are within a prefix, in the order of their names.
    fn inheritances_into(&self, prefix: &Namespace) -> Result<Vec<Record>, Self::Error> {
        let mut all = self.resources(Inheritance::KIND.byte, usize::MAX)?;
        all.retain(|record| record.body::<Inheritance>().child.is_within(prefix));
        Ok(all)
    }
    /// The entries that have changed after an index. `None` if there are more than `limit` changes, or history does not
    /// have them all.
    fn changed_after(
        &self,
        _index: LogIndex,
        _limit: usize,
    ) -> Result<Option<BTreeSet<(Namespace, Key)>>, Self::Error> {
        Ok(None)
    }
    /// The ids and states of the change requests with an operation on this entry.
    fn proposals(&self, _namespace: &Namespace, _key: &Key) -> Result<Vec<(String, ChangeState)>, Self::Error> {
        Ok(Vec::new())
    }
    /// The last entry of the backup from which the group was last restored.
    fn restored(&self) -> Option<LogIndex> {
        None
    }
}

/// Returns the effects of the command at log id `at`.
pub fn apply<V: View>(view: &V, at: LogId, command: &Command) -> Result<Effects, V::Error> {
    let mut step = Transition::begin(view, at, command);
    if !view.registry().is_copying() && !matches!(command.write.op, Op::Inherit { .. }) {
        step.expire()?;
    }
    // Before the receipts, which show the result of an earlier request.
    let (revision, outcome) = if step.authorize()? { step.execute_once()? } else { (at, Outcome::Refused) };
    Ok(step.finish(revision, outcome))
}

/// Returns the effects of a log entry that changes nothing, like the blank entry of a leader.
pub fn apply_unchanged<V: View>(view: &V, at: LogId) -> Effects {
    start_entry(view, at, view.log_time())
}

/// The effects that any log entry may have: it may be the first one of its term.
fn start_entry<V: View>(view: &V, at: LogId, log_time: WallTime) -> Effects {
    let last_term = view.last_term();
    assert!(last_term <= Some(at.term), "the log's term went back: {last_term:?} to {}", at.term);
    let is_new = last_term != Some(at.term);
    let changes = if is_new { vec![Change::Term { first: at.index, term: at.term }] } else { Vec::new() };
    Effects {
        changes,
        events: Vec::new(),
        log_time,
        steady_time: view.steady_time().next(view.log_time(), log_time),
        receipts_from: view.receipts_from(),
        revision: at,
        outcome: Outcome::None,
    }
}

/// The application of one command.
struct Transition<'a, V> {
    view: &'a V,
    at: LogId,
    command: &'a Command,
    /// What the request may do.
    grants: Grants,
    effects: Effects,
    audit_head: ChainHash,
    /// The namespaces as changed so far by this command, including the number of their entries.
    namespaces: BTreeMap<Namespace, NamespaceChange>,
    /// The changes of entries by this command, at most one for each key.
    keys: Vec<Change>,
    /// The change of the usage by this command, by namespace.
    growth: BTreeMap<Namespace, Growth>,
    /// For the next audit events.
    notes: Notes,
    /// The series that the audit events of this command's entries and namespaces name.
    series: Option<SeriesId>,
    /// The principal that the written entries name instead of the actor.
    author: Option<String>,
}

/// See [`Change::Namespace`].
struct NamespaceChange {
    record: NamespaceRecord,
    replaces: Option<LogId>,
}

impl<'a, V: View> Transition<'a, V> {
    fn begin(view: &'a V, at: LogId, command: &'a Command) -> Self {
        let log_time = command.stamp.max(view.log_time());
        Transition {
            view,
            at,
            command,
            grants: Grants::everywhere(Role::Admin),
            effects: start_entry(view, at, log_time),
            audit_head: view.audit_head(),
            namespaces: BTreeMap::new(),
            keys: Vec::new(),
            growth: BTreeMap::new(),
            notes: Notes::default(),
            // A change request writes in the series of its draft.
            series: command.write.series().filter(|_| !matches!(command.write.op, Op::Review(_))),
            author: None,
        }
    }

    /// Removes the oldest receipts if they have expired.
    fn expire(&mut self) -> Result<(), V::Error> {
        let now = self.effects.steady_time;
        let Some(from) = self.effects.receipts_from.filter(|from| once::has_expired(*from, now)) else {
            return Ok(());
        };
        let mut oldest = self.view.oldest_receipts(from, RECEIPTS_EXPIRED_MAX + 1)?.into_iter().peekable();
        for _ in 0..RECEIPTS_EXPIRED_MAX {
            let Some(place) = oldest.next_if(|place| once::has_expired(place.since, now)) else { break };
            self.effects.changes.push(Change::Forget(place));
        }
        self.effects.receipts_from = oldest.peek().map(|place| place.since);
        Ok(())
    }

    /// Executes the command, or returns the stored outcome if it is a repeat.
    fn execute_once(&mut self) -> Result<(LogId, Outcome), V::Error> {
        let Some(once) = &self.command.write.once else {
            return Ok((self.at, self.execute()?));
        };
        let (principal, now) = (&self.command.actor, self.effects.steady_time);
        if let Some(receipt) = self.view.receipt(principal, &once.key)? {
            if !once::has_expired(receipt.since, now) || self.view.registry().is_copying() {
                if receipt.fingerprint != once.fingerprint {
                    return Ok((self.at, Outcome::IdempotencyMismatch));
                }
                return Ok((receipt.revision, receipt.outcome(&self.command.write, principal)));
            }
            // The receipt has expired, but was not removed yet. Its row in the index by time goes too.
            let (since, revision) = (receipt.since, receipt.revision);
            let place = ReceiptPlace { since, revision, principal: principal.clone(), key: once.key.clone() };
            self.effects.changes.push(Change::Forget(place));
        }
        let outcome = self.execute()?;
        if let Some(result) = StoredOutcome::of(&self.command.write, &outcome) {
            let (fingerprint, at) = (once.fingerprint, self.effects.log_time);
            let receipt = Receipt { fingerprint, revision: self.at, at, since: now, result };
            let (principal, key) = (principal.clone(), once.key.clone());
            self.effects.changes.push(Change::Receipt { principal, key, receipt });
            self.effects.receipts_from.get_or_insert(now);
        }
        Ok((self.at, outcome))
    }

    fn execute(&mut self) -> Result<Outcome, V::Error> {
        if let Some(refusal) = self.misrouted() {
            return Ok(refusal);
        }
        if let Some(refusal) = self.refused_by_types()? {
            return Ok(refusal);
        }
        if let Some(refusal) = self.refused_by_policy()? {
            return Ok(refusal);
        }
        let outcome = self.execute_op()?;
        let outcome = self.use_quotas(Quotas::Enforced)?.unwrap_or(outcome);
        if matches!(outcome, Outcome::Set { .. } | Outcome::Deleted | Outcome::Txn { .. }) && self.is_direct_revert()? {
            self.mark_as_reverted()?;
        }
        self.tell_reviewed_descendants()?;
        Ok(outcome)
    }

    fn author(&self) -> &str {
        self.author.as_deref().unwrap_or(&self.command.actor)
    }

    /// Whether the rules of format level 4 apply.
    fn has_teams(&self) -> bool {
        self.view.level() >= Level::TEAMS
    }

    fn execute_op(&mut self) -> Result<Outcome, V::Error> {
        match &self.command.write.op {
            Op::Set { namespace, key, content } => {
                let before = self.view.key(namespace, key)?;
                let current = before.as_ref().and_then(live_revision);
                if !self.command.write.condition.holds(current) {
                    return Ok(Outcome::PreconditionFailed { current });
                }
                let content = nesting::derive(self.view, namespace, key, content)?;
                self.set_one(before, (namespace, key), &content, None)
            }
            Op::Delete { namespace, key } => {
                // Deleting an absent entry has no effect, whatever the condition (RFC 9110, section 13.2.1).
                let Some(KeyState::Live(before)) = self.view.key(namespace, key)? else {
                    return Ok(Outcome::Absent);
                };
                let current = Some(before.revision);
                if !self.command.write.condition.holds(current) {
                    return Ok(Outcome::PreconditionFailed { current });
                }
                self.delete(before)?;
                Ok(Outcome::Deleted)
            }
            Op::SetNamespace { namespace, description, owner } => {
                let (description, owner) = (Some(description.clone()), Some(owner.clone()));
                self.set_namespace(&Settings { namespace: namespace.clone(), description, owner, parents: None })
            }
            Op::Settings(settings) => self.set_namespace(settings),
            Op::DeleteNamespace { namespace } => self.delete_namespace(namespace),
            Op::Bootstrap { cursor_key } => Ok(self.bootstrap(*cursor_key)),
            Op::Txn(txn) => self.txn(txn),
            Op::Rollback { namespace, key, revision } => self.rollback(namespace, key, *revision),
            Op::Trim { .. } | Op::RaiseLevel { .. } if self.view.registry().is_copying() => Ok(Outcome::None),
            Op::Trim { floor } => self.trim(*floor),
            Op::Tick => Ok(Outcome::None),
            Op::RaiseLevel { level, by } => {
                // Two successive leaders may both raise it.
                if *level > self.view.level() {
                    self.effects.changes.push(Change::Level { level: *level, by: by.clone() });
                    self.migrate_connections(*level)?;
                    self.migrate_profiles(*level)?;
                }
                Ok(Outcome::None)
            }
            Op::CreateApiKey(new) => self.create_api_key(new),
            Op::RotateApiKey { name, secret, keep_old } => self.rotate_api_key(name, *secret, *keep_old),
            Op::RevokeApiKey { name } => self.revoke_api_key(name),
            Op::SetQuota { prefix, limits } => self.set_quota(prefix, *limits),
            Op::DeleteQuota { prefix } => self.delete_quota(prefix),
            Op::Group(op) => self.change_registry(op),
            Op::Inherit { changes, anchor } => Ok(self.inherit(changes, anchor.as_deref())),
            Op::Resource(op) => self.change_resource(op),
            Op::Review(review) => self.review(review),
            Op::Rollout { home, id, step } => self.roll(home, id, step.clone()),
            Op::VoidApprovals { id, keys, .. } => self.void_approvals(id, keys, None).map(|()| Outcome::None),
            Op::GiveUpTimer { id, .. } => self.give_up_timer(id),
            Op::Erase { namespace, key } => self.erase(namespace, key, true),
            Op::EraseCopies { namespace, key } => self.erase(namespace, key, false),
            Op::Delivered(progress) => self.advance_hooks(std::slice::from_ref(progress)),
            Op::DeliveredMany(progress) => self.advance_hooks(progress),
            Op::SkipMessage { hook, revision } => self.skip_message(hook, *revision),
            Op::RotateHook { hook, secret, keep_old } => self.rotate_hook(hook, secret.clone(), *keep_old),
            Op::SealHook { hook, revision, url, secrets } => {
                self.seal_hook(hook, *revision, url.clone(), secrets.clone())
            }
        }
    }

    /// Returns the effects, in an order that does not depend on the order of the operations.
    fn finish(self, revision: LogId, outcome: Outcome) -> Effects {
        let mut effects = Effects { revision, outcome, ..self.effects };
        let namespaces = self.namespaces.into_values();
        effects
            .changes
            .extend(namespaces.map(|NamespaceChange { record, replaces }| Change::Namespace { record, replaces }));
        effects.changes.extend(self.keys);
        effects
    }

    fn txn(&mut self, txn: &Txn) -> Result<Outcome, V::Error> {
        if let Some(failed) = self.failed_compare(txn)? {
            return Ok(failed);
        }
        let ops = nesting::derive_all(self.view, txn.ops())?;
        self.kept_secrets(&ops, None)?.map_or_else(|refusal| Ok(*refusal), |ops| self.perform(&ops))
    }

    fn failed_compare(&self, txn: &Txn) -> Result<Option<Outcome>, V::Error> {
        let mut failed = Vec::new();
        for (n, compare) in (0..).zip(txn.compare()) {
            let found = self.view.key(&compare.namespace, &compare.key)?;
            let current = found.as_ref().and_then(live_revision);
            if current != compare.revision {
                failed.push(FailedCompare { n, current });
            }
        }
        if !failed.is_empty() {
            return Ok(Some(Outcome::CompareFailed { failed }));
        }
        Ok(None)
    }

    fn perform(&mut self, ops: &[TxnOp]) -> Result<Outcome, V::Error> {
        let mut results = Vec::with_capacity(ops.len());
        for op in ops {
            // No two operations change the same key, so the view still has the state before each of them.
            results.push(match op {
                TxnOp::Set { namespace, key, content } => {
                    let before = self.view.key(namespace, key)?;
                    let (entry, _) = self.set(before, namespace, key, content)?;
                    OpResult::Set { version: entry.version }
                }
                TxnOp::Delete { namespace, key } => match self.view.key(namespace, key)? {
                    Some(KeyState::Live(before)) => {
                        self.delete(before)?;
                        OpResult::Deleted
                    }
                    Some(KeyState::Deleted(_)) | None => OpResult::Absent,
                },
            });
        }
        Ok(Outcome::Txn { results })
    }

    fn set_one(
        &mut self,
        before: Option<KeyState>,
        name: (&Namespace, &Key),
        content: &Content,
        source: Option<LogId>,
    ) -> Result<Outcome, V::Error> {
        let overrides = super::secret_overrides(self.view, &self.command.write, &[(name.0, name.1, content)])?;
        match self.kept_secret(name, content, before.as_ref(), &overrides, source) {
            Ok(content) => {
                self.set(before, name.0, name.1, &content).map(|(entry, created)| Outcome::Set { entry, created })
            }
            Err(refusal) => Ok(*refusal),
        }
    }

    fn set(
        &mut self,
        before: Option<KeyState>,
        namespace: &Namespace,
        key: &Key,
        content: &Content,
    ) -> Result<(Entry, bool), V::Error> {
        let replaces = before.as_ref().map(KeyState::revision);
        let before = before.and_then(KeyState::live);
        let now = self.effects.log_time;
        if before.is_none() {
            self.count_new_entry(namespace)?;
        }
        let entry = Entry::written((namespace, key), content, before.as_ref(), (self.at, now, self.author()));
        let value_bytes = |entry: &Entry| entry.content.value.len();
        self.count_growth(namespace, before.as_ref().map(value_bytes), Some(value_bytes(&entry)));
        self.record(ChangeDetails {
            action: Action::ConfigSet,
            namespace: Some(namespace),
            key: Some(key),
            old_digest: before.as_ref().map(|entry| entry.content.digest()),
            new_digest: Some(entry.content.digest()),
            old_revision: before.as_ref().map(|entry| entry.revision),
        });
        self.change_key(KeyState::Live(entry.clone()), replaces);
        Ok((entry, before.is_none()))
    }

    fn delete(&mut self, before: Entry) -> Result<(), V::Error> {
        let Entry { namespace, key, .. } = &before;
        let found = self.namespace(namespace)?.and_then(NamespaceRecord::live);
        let mut row = found.expect("a live entry has a namespace, because only an empty one can be deleted");
        row.entries = row.entries.checked_sub(1).expect("a namespace counts all its live entries");
        self.change_namespace(NamespaceRecord::Live(row), None);
        let tombstone = Tombstone {
            namespace: namespace.clone(),
            key: key.clone(),
            revision: self.at,
            deleted_at: self.effects.log_time,
            deleted_by: self.author().to_owned(),
        };
        self.count_growth(namespace, Some(before.content.value.len()), None);
        self.record(ChangeDetails {
            action: Action::ConfigDelete,
            namespace: Some(namespace),
            key: Some(key),
            old_digest: Some(before.content.digest()),
            new_digest: None,
            old_revision: Some(before.revision),
        });
        self.change_key(KeyState::Deleted(tombstone), Some(before.revision));
        Ok(())
    }

    /// A rollback is a normal set or delete. The later states stay in history.
    fn rollback(&mut self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Outcome, V::Error> {
        // A revision that does not exist is reported whatever the condition (RFC 9110, section 13.2.1).
        let Some(old) = self.view.key_at(namespace, key, revision)? else {
            return Ok(match self.view.floor() {
                // It is no longer known whether this revision existed.
                Some(oldest) if revision.index <= oldest.index => Outcome::Compacted { oldest },
                _ => Outcome::NoSuchRevision,
            });
        };
        let before = self.view.key(namespace, key)?;
        let current = before.as_ref().and_then(live_revision);
        if !self.command.write.condition.holds(current) {
            return Ok(Outcome::PreconditionFailed { current });
        }
        match (old, before) {
            (KeyState::Live(old), _) if old.content.is_erased() => Ok(Outcome::Erased { refused_at: self.at }),
            (KeyState::Live(old), before) => {
                // A rollback also removes labels that were added later.
                let mut content = Content { labels: Some(old.content.labels.unwrap_or_default()), ..old.content };
                if !content.is_sealed && self.view.has_secret_after(namespace, key, revision.index)? {
                    let sealed = self.command.write.clearance.as_ref().and_then(|clearance| clearance.sealed.as_ref());
                    let values = sealed.filter(|sealed| sealed.source == revision).map(|sealed| &sealed.values);
                    match values.and_then(|values| values.get(&(namespace.clone(), key.clone()))) {
                        Some(value) => content.seal(value.clone()),
                        None => return Ok(Outcome::Unchecked),
                    }
                }
                self.set_one(before, (namespace, key), &content, Some(revision))
            }
            (KeyState::Deleted(_), Some(KeyState::Live(before))) => {
                self.delete(before)?;
                Ok(Outcome::Deleted)
            }
            (KeyState::Deleted(_), Some(KeyState::Deleted(_)) | None) => Ok(Outcome::Absent),
        }
    }

    fn bootstrap(&mut self, cursor_key: CursorKey) -> Outcome {
        // Two successive leaders may both have found none. The first key is the one that counts, on every node.
        if self.view.cursor_key().is_none() {
            self.effects.changes.push(Change::CursorKey(cursor_key));
        }
        Outcome::None
    }

    fn trim(&mut self, floor: LogId) -> Result<Outcome, V::Error> {
        // The floor never goes back, and never beyond what is applied, because the proposer had applied it.
        let is_applied = floor.index < self.at.index;
        if let Some(floor) = self.view.floor().max(is_applied.then_some(floor)) {
            self.effects.changes.push(Change::Trim { floor });
            self.remove_closed_changes(floor)?;
        }
        Ok(Outcome::None)
    }

    fn change_key(&mut self, state: KeyState, replaces: Option<LogId>) {
        let n = u32::try_from(self.keys.len()).expect("a command changes at most a few hundred keys");
        self.keys.push(Change::Key { n, state, replaces });
    }
}

/// The revision of a live entry.
fn live_revision(state: &KeyState) -> Option<LogId> {
    match state {
        KeyState::Live(entry) => Some(entry.revision),
        KeyState::Deleted(_) => None,
    }
}

#[cfg(test)]
mod tests;
