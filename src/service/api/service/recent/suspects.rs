//! The revisions that can have made an instance fail.
//!
//! For each entry, the suspect is the first write of its present value since the last good values. A revert of that leads
//! to a value that was first written earlier. So one revert after the other ends at the good value.

use std::collections::{BTreeMap, BTreeSet};

use super::scope::writes_entry;
use super::walk::{Place, Visit, Walk};
use crate::api::rollouts::{Onset, Symptom};
use crate::base::WallTime;
use crate::base::limits::limits;
use crate::host::StoreError;
use crate::model::{AuditEvent, Digest, Key, Namespace};

limits! {
    /// How far back it looks if it knows neither good values nor a key.
    REVISIONS_MAX: usize = 200;
}

/// An entry, or without a key the parents of a namespace.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Subject {
    namespace: Option<Namespace>,
    key: Option<Key>,
}

/// Where the present value of a subject comes from.
struct Origin {
    value: Option<Digest>,
    /// `None` if the value is older than the revisions that were read.
    write: Option<Place>,
}

impl Subject {
    fn of(event: &AuditEvent) -> Subject {
        Subject { namespace: event.namespace.clone(), key: event.key.clone() }
    }
}

/// The revisions whose values are in effect now, or were at a time. The most likely one is first.
pub(super) fn find(walk: Walk<'_>, symptom: &Symptom, at: Option<WallTime>) -> Result<Vec<Visit>, StoreError> {
    let mut visits = since_good_values(walk, symptom)?;
    visits.retain(|visit| at.is_none_or(|time| visit.place.time <= time));
    let origins = origins(&visits, symptom);
    for Visit { place, events } in &mut visits {
        events.retain(|event| origins.get(&Subject::of(event)).is_some_and(|origin| origin.write == Some(*place)));
        // A row shows only the first events.
        events.sort_by_key(|event| !is_of_rejected_key(symptom, event));
    }
    visits.retain(|visit| !visit.events.is_empty());
    // A process that lives on has tried each revision, and got no further than the first bad one.
    if matches!(symptom.onset, Onset::After(_)) && symptom.died_at.is_none() {
        visits.reverse();
    }
    visits.sort_by_key(|visit| !is_before_failure(symptom, visit.place));
    if symptom.key.is_some() {
        let writes_key = |visit: &Visit| is_of_rejected_key(symptom, &visit.events[0]);
        let last_write = visits.iter().filter(|visit| writes_key(visit)).map(|visit| visit.place).max();
        // New parents can have changed the key, unless it was written afterwards.
        let may_change_key = |visit: &Visit| visit.events[0].is_of_parents() && Some(visit.place) > last_write;
        visits.sort_by_key(|visit| !writes_key(visit) && !may_change_key(visit));
    }
    Ok(visits)
}

/// Newest first.
fn since_good_values(mut walk: Walk<'_>, symptom: &Symptom) -> Result<Vec<Visit>, StoreError> {
    let knows_good_values = matches!(symptom.onset, Onset::After(_));
    let mut visits = Vec::new();
    while let Some(mut visit) = walk.step()? {
        let is_good = matches!(symptom.onset, Onset::After(good) if visit.place.revision.index <= good.index);
        if is_good || symptom.proven_until.is_some_and(|time| visit.place.time < time) {
            break;
        }
        visit.events.retain(|event| reaches(symptom, event));
        if !visit.events.is_empty() {
            visits.push(visit);
        }
        if walk.is_exhausted() || (!knows_good_values && symptom.key.is_none() && visits.len() >= REVISIONS_MAX.get()) {
            break;
        }
    }
    Ok(visits)
}

fn origins(visits: &[Visit], symptom: &Symptom) -> BTreeMap<Subject, Origin> {
    let mut origins = BTreeMap::<Subject, Origin>::new();
    let mut set_keys = BTreeSet::<&Key>::new();
    for Visit { place, events } in visits {
        for event in events {
            let subject = Subject::of(event);
            let is_overridden = event.key.as_ref().is_some_and(|key| set_keys.contains(key));
            if !origins.contains_key(&subject) && !is_overridden {
                origins.insert(Subject::of(event), Origin { value: event.new_digest, write: Some(*place) });
                set_keys.extend(event.key.iter().filter(|_| event.new_digest.is_some()));
            }
            if let Some(origin) = origins.get_mut(&subject).filter(|_| event.key.is_some()) {
                origin.add_earlier(event, *place, symptom);
            }
        }
    }
    origins
}

impl Origin {
    fn add_earlier(&mut self, event: &AuditEvent, place: Place, symptom: &Symptom) {
        // Each entry was absent once, which does not show that the instance can do without it.
        let is_suspect_deletion = self.value.is_none()
            && !matches!(symptom.onset, Onset::After(_))
            && self.write.is_some_and(|deletion| is_before_failure(symptom, deletion));
        if is_suspect_deletion {
            return;
        }
        if event.old_digest == self.value {
            self.write = None;
        } else if event.new_digest == self.value {
            self.write = Some(place);
        }
    }
}

fn is_before_failure(symptom: &Symptom, place: Place) -> bool {
    match symptom.onset {
        Onset::After(_) => symptom.died_at.is_none_or(|time| place.time <= time),
        Onset::With(revision) => place.revision.index <= revision.index,
        Onset::Since(time) => place.time <= time,
    }
}

/// Whether the event can have changed the values of the instance.
pub(super) fn reaches(Symptom { followed, .. }: &Symptom, event: &AuditEvent) -> bool {
    match &event.key {
        Some(key) => writes_entry(event) && (followed.resolves || key.as_str().starts_with(&followed.prefix)),
        None => event.is_of_parents() && (followed.resolves || followed.is_effective),
    }
}

pub(super) fn is_of_rejected_key(symptom: &Symptom, event: &AuditEvent) -> bool {
    event.key.as_ref().is_some_and(|key| Some(key.as_str()) == symptom.key.as_deref())
}
