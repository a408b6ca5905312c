//! All writes of a run with groups, and the checks against them.

use std::collections::BTreeMap;

use confman::base::{GroupId, LogId};
use confman::model::{Namespace, Registry};
use confman::wire::{AuditEvent, WatchMessage};

use super::{CAUSES, CHAINS, ONCE};
use crate::schedule::NAMESPACES;

/// Namespace and key. A key begins with the number of its writer. The description of a namespace has the key `{writer}`.
pub type Name = (String, String);
pub type State = BTreeMap<Name, String>;

/// An acknowledged write.
#[derive(Clone, Debug)]
pub struct Done {
    pub revision: LogId,
    /// `None` for a deletion.
    pub changes: Vec<(Name, Option<String>)>,
}

/// A state that a read over groups has shown.
#[derive(Clone, Debug)]
pub struct Cut {
    pub at: String,
    pub state: State,
    /// Whether it has the descriptions of namespaces.
    pub has_namespaces: bool,
    /// The number of writes of each writer that it must include.
    pub includes: BTreeMap<u64, usize>,
}

/// What a watcher has received without an interruption.
#[derive(Clone, Debug, Default)]
pub struct Followed {
    pub namespace: Option<&'static str>,
    /// The writes of each writer from this number on were made after the watch had begun.
    pub from: BTreeMap<u64, usize>,
    pub messages: Vec<WatchMessage>,
    /// Whether the watcher has stayed until the end of the run.
    pub is_last: bool,
}

/// The acknowledged writes of each writer, in its order.
#[derive(Clone, Debug, Default)]
pub struct Ledger(pub BTreeMap<u64, Vec<Done>>);

fn is_entry((_, key): &Name) -> bool {
    key.contains('-')
}

fn is_of(writer: u64, (_, key): &Name) -> bool {
    key.split('-').next() == Some(&writer.to_string())
}

impl Done {
    /// Applies the changes that count.
    pub fn apply(&self, state: &mut State, counts: impl Fn(&Name) -> bool) {
        for (name, value) in self.changes.iter().filter(|(name, _)| counts(name)) {
            match value {
                Some(value) => state.insert(name.clone(), value.clone()),
                None => state.remove(name),
            };
        }
    }
}

impl Ledger {
    pub fn counts(&self) -> BTreeMap<u64, usize> {
        self.0.iter().map(|(writer, done)| (*writer, done.len())).collect()
    }

    /// Whether the part of a state that `counts` is, for each writer, that after some of its writes.
    pub fn check_cut(&self, cut: &Cut, counts: impl Fn(&Name) -> bool) -> Result<(), String> {
        let counts = |name: &Name| counts(name) && (cut.has_namespaces || is_entry(name));
        for (writer, writes) in &self.0 {
            let mut shown = cut.state.clone();
            shown.retain(|name, _| is_of(*writer, name) && counts(name));
            let (required, later) = writes.split_at(cut.includes.get(writer).copied().unwrap_or(0));
            let mut state = State::new();
            required.iter().for_each(|done| done.apply(&mut state, counts));
            let oldest = state.clone();
            if state != shown
                && !later.iter().any(|done| {
                    done.apply(&mut state, counts);
                    state == shown
                })
            {
                return Err(format!(
                    "at {} the keys of writer {writer} are {shown:?}, which they never were since {oldest:?}",
                    cut.at
                ));
            }
        }
        Ok(())
    }

    /// Whether each write was made by the group that had its namespaces then.
    pub fn check_groups(&self, registry: &Registry) -> Result<(), String> {
        for Done { revision, changes } in self.0.values().flatten() {
            for ((namespace, _), _) in changes {
                let owner = registry.routes.group_of(&Namespace::parse(namespace).expect("writers use valid names"));
                let is_after_split = registry.birth(owner).is_some_and(|birth| revision.index > birth.index);
                if revision.group() != if is_after_split { owner } else { GroupId::MAIN } {
                    return Err(format!(
                        "{namespace} was written at {revision}, but is in group {owner} since {:?}",
                        registry.birth(owner)
                    ));
                }
            }
        }
        Ok(())
    }

    /// Whether a watcher has received each revision once and complete, and those of a namespace without gaps.
    pub fn check_watch(&self, followed: &Followed) -> Result<(), String> {
        let matches = |name: &Name| is_entry(name) && followed.namespace.is_none_or(|only| only == name.0);
        let mut expected = BTreeMap::new();
        for (writer, writes) in &self.0 {
            for (number, done) in writes.iter().enumerate() {
                let changes = Vec::from_iter(done.changes.iter().filter(|(name, _)| matches(name)).cloned());
                expected.insert(done.revision, (changes, number >= followed.from.get(writer).copied().unwrap_or(0)));
            }
        }
        let (mut of_namespace, mut of_group) = (BTreeMap::new(), BTreeMap::new());
        for message in
            followed.messages.iter().filter(|it| it.events.iter().any(|event| NAMESPACES.contains(&&*event.namespace)))
        {
            let revision: LogId = message.revision.parse().map_err(|_| format!("an invalid revision: {message:?}"))?;
            let told = message
                .events
                .iter()
                .map(|it| ((it.namespace.clone(), it.key.clone()), it.entry.as_ref().map(|entry| entry.value.clone())));
            let (told, changes) = (Vec::from_iter(told), expected.remove(&revision).map(|(changes, _)| changes));
            if changes.as_ref() != Some(&told) {
                return Err(format!("{revision} came as {told:?}, instead of once as {changes:?}"));
            }
            let last =
                told.into_iter().map(|((namespace, _), _)| of_namespace.insert(namespace, revision)).max().flatten();
            if let Some(last) = last.max(of_group.insert(revision.group(), revision)).filter(|last| *last > revision) {
                return Err(format!("{revision} came after {last}"));
            }
        }
        for (revision, (changes, is_due)) in expected {
            if is_due
                && changes
                    .iter()
                    .any(|((namespace, _), _)| followed.is_last || of_namespace.get(namespace) > Some(&revision))
            {
                return Err(format!("a watch of {:?} has missed {revision}: {changes:?}", followed.namespace));
            }
        }
        Ok(())
    }

    /// Whether the whole audit log, newest event first, has each change once, and causes before their effects.
    pub fn check_audit(&self, events: &[AuditEvent], has_values: bool) -> Result<(), (&'static str, String)> {
        let place = |event: &AuditEvent| (event.timestamp.clone(), event.id.parse::<confman::model::EventId>().ok());
        if let Some(pair) = events.windows(2).find(|pair| place(&pair[0]) <= place(&pair[1])) {
            return Err((CHAINS, format!("{:?} is listed before {:?}", place(&pair[0]), place(&pair[1]))));
        }
        let of_writers =
            events.iter().filter(|it| it.action.starts_with("config.") && NAMESPACES.contains(&&*it.namespace));
        let mut left = BTreeMap::from_iter(
            of_writers
                .map(|it| ((it.revision.clone(), (it.namespace.clone(), it.key.clone().unwrap_or_default())), it)),
        );
        for writes in self.0.values() {
            let mut last: Option<&AuditEvent> = None;
            for (revision, (name, value)) in
                writes.iter().flat_map(|done| done.changes.iter().map(|change| (done.revision, change)))
            {
                if !is_entry(name) {
                    continue;
                }
                let event = left.remove(&(revision.to_string(), name.clone()));
                let event =
                    event.ok_or_else(|| (CHAINS, format!("the change of {name:?} at {revision} has no event")))?;
                if event.new_value != *value && (has_values || event.new_value.is_some()) {
                    return Err((
                        CHAINS,
                        format!("event {} has the value {:?}, not {value:?}", event.id, event.new_value),
                    ));
                }
                if let Some(cause) = last.replace(event).filter(|cause| place(cause) > place(event)) {
                    return Err((CAUSES, format!("{:?} is ordered before its cause {:?}", place(event), place(cause))));
                }
            }
        }
        left.values().next().map_or(Ok(()), |event| Err((ONCE, format!("no acknowledged write has made {event:?}"))))
    }
}
