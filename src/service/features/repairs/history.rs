//! Whether operations take back whole revisions, each the latest one of its entries.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::limits;
use confman_core::base::{LogId, WallTime};
use confman_core::host::StoreError;
use confman_core::model::{
    AuditEvent, ChangeRequest, Content, Entry, Flaw, Key, KeyState, Namespace, Resource, RevertMark, TxnOp, View,
};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

use crate::features::recent::States;

limits! {
    /// How many states of an entry are searched for an earlier value.
    STATES_MAX: usize = 1000;
}

/// What some operations do to the stored entries.
pub(super) struct Revert<'a> {
    /// Without the operations that change nothing.
    pub steps: BTreeMap<(&'a Namespace, &'a Key), Step>,
    /// The revisions that they take back, with their times.
    pub revisions: BTreeMap<LogId, WallTime>,
    pub flaw: Option<Flaw>,
    pub has_earlier_values: bool,
    /// The oldest of the revisions that had no stages.
    pub unstaged: Option<LogId>,
}

pub(super) struct Step {
    /// The entry afterwards. If it is an earlier one, it has that revision.
    pub entry: Option<Entry>,
    /// The revision that has given the entry its present content, if the step takes that back.
    pub takes_back: Option<LogId>,
}

/// Where new content stands in the history of its entry.
enum Place {
    Current,
    /// It is what this revision has replaced.
    Previous(LogId, Option<Entry>),
    Older(Flaw),
    Unknown(Flaw),
}

impl<'a> Revert<'a> {
    pub fn read(states: &States, ops: &'a [TxnOp]) -> Result<Revert<'a>, StoreError> {
        let view = &states.own;
        let mut all = Revert {
            steps: BTreeMap::new(),
            revisions: BTreeMap::new(),
            flaw: None,
            has_earlier_values: true,
            unstaged: None,
        };
        for op in ops {
            all.add(view, op)?;
        }
        for revision in all.steps.values().filter_map(|step| step.takes_back).collect::<BTreeSet<_>>() {
            let writes = states.writes_of(revision)?;
            let Some(first) = writes.first() else {
                all.flaw.get_or_insert(Flaw::NoHistory);
                continue;
            };
            all.revisions.insert(revision, first.timestamp);
            if all.unstaged.is_none() && !had_stages(view, first)? {
                all.unstaged = Some(revision);
            }
            for write in &writes {
                if !all.takes_back(view, write)? {
                    all.flaw.get_or_insert(Flaw::Partial);
                }
            }
        }
        Ok(all)
    }

    fn add(&mut self, view: &StateView, op: &'a TxnOp) -> Result<(), StoreError> {
        let (namespace, key) = op.name();
        let current = view.read_entry(namespace, key)?;
        let entry = match op {
            TxnOp::Set { content, .. } => {
                Some(Entry::written(op.name(), content, current.as_ref(), (LogId::default(), WallTime::default(), "")))
            }
            TxnOp::Delete { .. } => None,
        };
        let (step, flaw) = match place(view, op.name(), entry.as_ref().map(|entry| &entry.content))? {
            Place::Current => return Ok(()),
            Place::Previous(written, entry) => {
                let is_marked = RevertMark::covers(&model_view(view), namespace, key, written)?;
                (Step { entry, takes_back: Some(written) }, is_marked.then_some(Flaw::Discarded))
            }
            Place::Older(flaw) => (Step { entry, takes_back: None }, Some(flaw)),
            Place::Unknown(flaw) => {
                self.has_earlier_values = false;
                (Step { entry, takes_back: None }, Some(flaw))
            }
        };
        self.flaw = self.flaw.or(flaw);
        self.steps.insert(op.name(), step);
        Ok(())
    }

    /// Whether the entry of a write has the content from before it afterwards.
    fn takes_back(&self, view: &StateView, write: &AuditEvent) -> Result<bool, StoreError> {
        let (Some(namespace), Some(key)) = (&write.namespace, &write.key) else { return Ok(true) };
        if write.old_digest == write.new_digest {
            return Ok(true);
        }
        let digest = |entry: &Option<Entry>| entry.as_ref().map(|entry| entry.content.digest());
        match self.steps.get(&(namespace, key)) {
            Some(step) => Ok(digest(&step.entry) == write.old_digest),
            // After a split, no write can take back both parts.
            None => Ok(view.owns(namespace) && digest(&view.read_entry(namespace, key)?) == write.old_digest),
        }
    }
}

/// `wanted` is `None` for a delete. Two encryptions of a secret differ, so a verdict never tells that secrets are equal.
fn place(view: &StateView, name: (&Namespace, &Key), wanted: Option<&Content>) -> Result<Place, StoreError> {
    let content = |state: &Option<KeyState>| state.clone().and_then(KeyState::live).map(|entry| entry.content);
    let mut state = view.read_key_state(name.0, name.1)?;
    let current = content(&state);
    if current.as_ref() == wanted {
        return Ok(Place::Current);
    }
    let mut is_previous = true;
    for _ in 0..STATES_MAX.get() {
        let Some(written) = state.map(|state| state.revision()) else { break };
        if view.floor().is_some_and(|floor| written.index <= floor.index) {
            let flaw = if is_previous { Flaw::NoHistory } else { Flaw::OtherValues };
            return Ok(if wanted.is_none() { Place::Older(flaw) } else { Place::Unknown(flaw) });
        }
        state = view.read_history(name.0, name.1, Some(written.index), 1, usize::MAX)?.states.into_iter().next();
        let earlier = content(&state);
        if earlier.as_ref() == wanted && is_previous {
            return Ok(Place::Previous(written, state.and_then(KeyState::live)));
        }
        // A job may have written the same value several times.
        is_previous &= earlier == current;
        // Each entry was absent once.
        if earlier.as_ref() == wanted || (wanted.is_none() && !is_previous) {
            return Ok(Place::Older(Flaw::OtherValues));
        }
    }
    Ok(Place::Unknown(Flaw::OtherValues))
}

/// Whether canaries have run a write before it was published.
fn had_stages(view: &StateView, write: &AuditEvent) -> Result<bool, StoreError> {
    let Some(id) = write.notes.as_ref().and_then(|notes| notes.change.as_ref()) else { return Ok(false) };
    let Some(record) = model_view(view).resource(ChangeRequest::KIND.byte, id)? else { return Ok(false) };
    let change: ChangeRequest = record.body();
    let is_publication = change.published.is_some_and(|(revision, _)| revision == write.id.revision);
    Ok(is_publication && change.rollout.attempt.is_some_and(|attempt| attempt.count() > 0))
}
