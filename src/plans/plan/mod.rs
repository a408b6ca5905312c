//! Plans: from what a cluster has and what somebody wants to steps, warnings and transactions.
//!
//! `import`, `apply`, `promote`, `rollback --to`, `revert`, `namespaces delete` and `POST /api/v1/plans` only say what they want.
//! A plan is about effective namespaces, because those are what applications see. It first adds (parents, then entries)
//! and then removes (entries, then parents), so a key that exists before and after it is never missing.
//!
//! Only `make.rs` and `revert/` read, through [`Source`]. Nothing here writes: `client/plans/` does.
//!
//! | file | contents |
//! |---|---|
//! | `make.rs` | reads what a goal needs |
//! | `state.rs`, `family.rs` | what is: entries, and parents |
//! | `files.rs`, `goals.rs` | what files want; what edits, promotions and rollbacks want |
//! | `inherited.rs` | the items of a file that only repeat inherited entries |
//! | `revert/` | what a revert wants |
//! | `nesting.rs` | the label `nested.joined` of steps |
//! | `effects.rs` | effective entries before and after, and the namespaces that a step reaches |
//! | `kind.rs` | the kinds of notes, and which warnings stop a write |
//! | `warnings.rs`, `guards.rs`, `pairs.rs` | what is probably a mistake |
//! | `credentials.rs`, `placeholders.rs` | what a value looks like |
//! | `types.rs`, `enclosing.rs` | the type of a value without one; keys within an inherited `json` entry |
//! | `overrides.rs` | what a step takes from the entry that it overrides |
//! | `check.rs`, `excerpt.rs` | the warnings of single writes, from few entries |
//! | `outline.rs`, `reach.rs`, `exposure.rs` | what only a node can find: harm to hidden descendants, and to instances |
//! | `round_trip.rs` | what an imported file loses if it is exported again |
//! | `route.rs`, `drafts.rs` | the order of writes, their transactions, and their change requests |
//! | `limits.rs` | the checks of quotas and schemas that a dry run cannot make |
//!
//! A plan lists only the relatives of its namespaces, and reads all descendants of those that change. Whatever limit leaves some
//! out must cause a warning. Namespaces that inheritance connects are in one group, and share a transaction if they fit into one.

#[cfg(feature = "node")]
mod check;
mod covered;
mod credentials;
mod drafts;
mod effects;
mod enclosing;
#[cfg(feature = "node")]
mod excerpt;
#[cfg(feature = "node")]
mod exposure;
mod family;
#[cfg(feature = "node")]
mod files;
mod goals;
mod guards;
#[cfg(feature = "node")]
mod inherited;
pub mod kind;
mod limits;
mod make;
mod nesting;
mod outline;
mod overrides;
mod pairs;
mod placeholders;
#[cfg(feature = "node")]
mod reach;
mod references;
mod replaced_keys;
mod revert;
#[cfg(feature = "node")]
mod round_trip;
mod route;
mod state;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod types;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};

pub use confman_core::model::enclosing_keys;
use confman_core::wire::{AuditEvent, Entry, Namespace, NewValue, PlanNote, Settings};

#[cfg(feature = "node")]
pub use self::check::{Secrets, check, check_steps, check_with_outline, operation_of, read_and_check, unchecked};
pub use self::drafts::Drafts;
pub use self::effects::{Effect, Seen};
#[cfg(feature = "node")]
pub use self::excerpt::Excerpt;
#[cfg(feature = "node")]
pub use self::exposure::{Follower, unknown_instances};
use self::family::Family;
pub use self::family::is_within;
#[cfg(feature = "node")]
pub use self::files::{File, FileOptions};
pub use self::make::{Goal, Listed, Source, Unplanned, make};
#[cfg(feature = "node")]
pub use self::reach::{IN_HIDDEN_DESCENDANT, Reach};
pub use self::revert::{Events, Revert, writes_entry};
pub use self::route::{Pace, Route, Write};
use self::state::State;
pub use self::types::{Overridden, Typing};

/// See the module.
pub struct Plan {
    state: State,
    /// The parents afterwards.
    family: Family,
    /// Sets, then deletes.
    pub steps: Vec<Step>,
    /// The indexes of the steps of each namespace, in the order of their keys.
    by_key: BTreeMap<String, Vec<usize>>,
    /// The descendants that each changed namespace has afterwards.
    descendants: BTreeMap<String, Vec<String>>,
    /// The settings that change, or that create their namespace.
    pub settings: BTreeMap<String, Settings>,
    pub notes: Notes,
    pace: Pace,
}

/// The change of an entry that a namespace stores.
#[derive(Clone, Debug)]
pub struct Step {
    pub namespace: String,
    pub key: String,
    /// `None` deletes the entry.
    pub new: Option<NewValue>,
    /// The line of its file.
    pub line: Option<usize>,
    /// The entry that it copies, without its value.
    pub origin: Option<Box<Entry>>,
    /// Whether `new` lacks its value, because the caller may not read that secret.
    pub is_unread: bool,
}

/// What a person must know besides the steps.
#[derive(Debug, Default)]
pub struct Notes {
    pub warnings: Vec<PlanNote>,
    pub problems: Vec<PlanNote>,
    pub skipped: Vec<PlanNote>,
    /// The number of entries that already have what is wanted.
    pub unchanged: usize,
    /// The number of entries that files lack, and that are kept.
    pub unlisted: usize,
    /// The namespaces whose files have Kubernetes Secrets.
    pub with_credentials: BTreeSet<String>,
    /// The namespaces whose files list their secrets by name, and so say that all values are plain.
    pub with_plain_values: BTreeSet<String>,
    /// The namespaces whose files are those of Spring.
    pub of_spring: BTreeSet<String>,
    /// The first event of each revision that it reverts.
    pub reverted: Vec<AuditEvent>,
    /// The change request to revert. The steps then only show what that does, and must not be written.
    pub change: Option<String>,
    /// Whether the caller has asked for secrets by their revisions.
    pub is_by_revision: bool,
    /// Whether it deletes all entries of a namespace, so that the namespace can be deleted.
    pub empties_namespace: bool,
    /// The format of the last file.
    pub format: Option<&'static str>,
    /// The options that would help with the files.
    #[cfg(feature = "node")]
    pub remedies: BTreeSet<crate::formats::Remedy>,
    /// How a program gets the last file back.
    #[cfg(feature = "node")]
    pub round_trip: Option<round_trip::RoundTrip>,
}

/// What a goal wants, before it is compared with what is.
#[derive(Default)]
struct Wanted {
    steps: Vec<Step>,
    settings: BTreeMap<String, Settings>,
    /// The namespace that is deleted after the plan, and then inherits nothing.
    removed: Option<String>,
    /// The namespaces in which the goal decides how keys are nested.
    nesting: BTreeMap<String, nesting::Nesting>,
    /// How files spell the values of steps, by namespace and key.
    #[cfg(feature = "node")]
    spellings: BTreeMap<String, BTreeMap<String, crate::formats::spelling::Spelling>>,
    notes: Notes,
}

impl Step {
    fn new(namespace: &str, key: &str, new: Option<NewValue>) -> Step {
        Step { namespace: namespace.to_owned(), key: key.to_owned(), new, line: None, origin: None, is_unread: false }
    }

    /// Whether it gives its entry an earlier value.
    fn restores_entry(&self) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.namespace == self.namespace && origin.key == self.key)
    }

    /// Whether it gives its entry an earlier secret.
    fn restores_secret(&self) -> bool {
        self.restores_entry() && self.origin.as_ref().is_some_and(|origin| origin.secret)
    }

    fn note(&self, kind: &str, message: impl Into<String>) -> PlanNote {
        PlanNote { line: self.line, ..note(kind, &self.namespace, Some(&self.key), message) }
    }
}

/// A note about a namespace, or about one of its keys.
pub fn note(kind: &str, namespace: &str, key: Option<&str>, message: impl Into<String>) -> PlanNote {
    PlanNote {
        namespace: Some(namespace.to_owned()),
        key: key.map(str::to_owned),
        ..general_note(kind, message.into())
    }
}

/// A note about a whole write.
pub fn general_note(kind: &str, message: String) -> PlanNote {
    PlanNote { kind: kind.to_owned(), message, stops: kind::stops(kind), ..PlanNote::default() }
}

/// Whether it is known that a write would not change the entry. A masked secret equals nothing.
pub fn is_unchanged(old: &Entry, new: &NewValue) -> bool {
    let has_labels = new.labels.as_ref().is_none_or(|labels| labels.iter().eq(old.labels.iter().flatten()));
    let is_comparable = !old.masked && new.secret.is_none_or(|secret| secret == old.secret);
    is_comparable && has_labels && old.value_type == new.value_type && old.value == new.value
}

impl Plan {
    /// Keeps what changes something. The warnings follow when the descendants are read.
    fn new(state: State, wanted: Wanted, pace: Pace) -> Plan {
        let wanted = overrides::with_kept_types(&state, wanted);
        let Wanted { steps: wanted, mut settings, removed, mut notes, .. } = nesting::labelled(&state, wanted);
        let (mut steps, mut deletes) = (Vec::with_capacity(wanted.len()), Vec::new());
        for mut step in wanted {
            let old = state.own(&step.namespace, &step.key);
            let is_secret = old.is_some_and(|old| old.secret);
            match &mut step.new {
                None if old.is_some() => deletes.push(step),
                Some(new) if is_secret && new.secret == Some(false) => {
                    notes.problems.push(step.note(kind::SECRET, "a secret cannot become plain. Delete it first"));
                }
                Some(new) if step.is_unread || !old.is_some_and(|old| is_unchanged(old, new)) => {
                    // With the member, the first node encrypts the value.
                    new.secret = new.secret.or(is_secret.then_some(true));
                    // Without this one, the request is also valid before an upgrade is finished.
                    new.labels.take_if(|labels| labels.is_empty() && old.is_none_or(|old| old.labels.is_none()));
                    steps.push(step);
                }
                _ => notes.unchanged += 1,
            }
        }
        if pace == Pace::Atomic {
            nesting::order(&mut steps);
        }
        steps.append(&mut deletes);

        let mut by_key = BTreeMap::<String, Vec<usize>>::new();
        for (n, step) in steps.iter().enumerate() {
            match by_key.get_mut(&step.namespace) {
                Some(indexes) => indexes.push(n),
                None => _ = by_key.insert(step.namespace.clone(), vec![n]),
            }
        }
        by_key.values_mut().for_each(|indexes| indexes.sort_by_key(|n| &steps[*n].key));
        settings.retain(|namespace, new| match state.namespaces.get(namespace) {
            Some(old) => Settings::from(old) != *new,
            // A namespace is created with its first entry.
            None => *new != Settings::default() || !by_key.contains_key(namespace),
        });
        let mut family = state.family.clone();
        settings.iter().for_each(|(namespace, new)| family.set(namespace, new.parents.clone()));
        removed.iter().for_each(|namespace| family.set(namespace, Vec::new()));
        let descendants_of = |namespace| family.descendants(namespace).into_iter().map(str::to_owned).collect();
        let changed = by_key.keys().chain(settings.keys()).chain(&removed);
        let descendants = changed.map(|namespace| (namespace.clone(), descendants_of(namespace))).collect();
        let mut plan = Plan { state, family, steps, by_key, descendants, settings, notes, pace };
        plan.notes.problems.extend(plan.refused_parents());
        plan
    }

    /// The new parents that the cluster would refuse.
    fn refused_parents(&self) -> Vec<PlanNote> {
        let problem = |(namespace, new): (&String, &Settings)| {
            let old = self.state.family.parents(namespace);
            let added = Vec::from_iter(new.parents.iter().filter(|parent| !old.contains(parent)));
            let why = match added.iter().find(|parent| self.current(parent).is_none() && !self.changes(parent)) {
                Some(parent) => format!("the parent {parent} does not exist, or your key may not read it"),
                None if added.is_empty() => return None,
                None => self.family.conflict(namespace)?,
            };
            Some(note(kind::INVALID, namespace, None, why))
        };
        self.settings.iter().filter_map(problem).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.settings.is_empty()
    }

    pub fn is_revert(&self) -> bool {
        !self.notes.reverted.is_empty()
    }

    /// Whether only a change can write it, because it lacks the value of a secret.
    pub fn has_unread_secrets(&self) -> bool {
        self.steps.iter().any(|step| step.is_unread)
    }

    fn changes(&self, namespace: &str) -> bool {
        self.by_key.contains_key(namespace) || self.settings.contains_key(namespace)
    }

    /// The namespaces whose entries or settings change, in byte order.
    pub fn namespaces(&self) -> Vec<&str> {
        let mut all = Vec::from_iter(self.by_key.keys().chain(self.settings.keys()).map(String::as_str));
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The steps of a namespace, in the order of their keys.
    pub fn steps_of(&self, namespace: &str) -> impl Iterator<Item = &Step> {
        self.by_key.get(namespace).into_iter().flatten().map(|n| &self.steps[*n])
    }

    pub fn step(&self, namespace: &str, key: &str) -> Option<&Step> {
        let indexes = self.by_key.get(namespace)?;
        let at = indexes.binary_search_by_key(&key, |n| &self.steps[*n].key).ok()?;
        Some(&self.steps[indexes[at]])
    }

    /// The entry that a step replaces or deletes.
    pub fn replaced(&self, step: &Step) -> Option<&Entry> {
        self.state.own(&step.namespace, &step.key)
    }

    /// A namespace before the plan. `None` if it does not exist.
    pub fn current(&self, namespace: &str) -> Option<&Namespace> {
        self.state.namespaces.get(namespace)
    }

    /// Whether a namespace inherits from another one before the plan.
    pub fn inherits_now(&self, namespace: &str, ancestor: &str) -> bool {
        self.state.family.lineage(namespace).contains(&ancestor)
    }

    /// The revision at which the entries of a namespace were read.
    pub fn revision(&self, namespace: &str) -> &str {
        self.state.revision(namespace)
    }
}
