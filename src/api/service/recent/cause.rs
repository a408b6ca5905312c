//! Finds the revision after which instances began to fail.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::row::Row;
use super::scope::{Scope, writes_entry};
use super::walk::{Place, States, Visit, Walk};
use crate::api::groups::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::api::rollouts::{Onset, Symptom};
use crate::host::StoreError;
use crate::model::{AuditEvent, Grants};

/// Requests the cause of each symptom.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct CauseQuery {
    pub(super) grants: Arc<Grants>,
    pub(super) symptoms: Vec<Symptom>,
}

#[derive(Serialize, Deserialize)]
pub(in crate::api) enum Cause {
    Unknown,
    Revision(Box<Row>),
    /// What that revision has changed was written again after the crash.
    Mended,
}

impl Rpc for CauseQuery {
    const KIND: RpcKind = RpcKind::Causes;
    type Response = Vec<Cause>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let read = move |states: &States| {
            let causes = self.symptoms.iter().map(|symptom| cause(states, &self.grants, symptom));
            Ok(Encoded::new(&causes.collect::<Result<Vec<_>, StoreError>>()?))
        };
        States::read(&on, read).await
    }
}

fn cause(states: &States, grants: &Grants, symptom: &Symptom) -> Result<Cause, StoreError> {
    let followed = &symptom.followed;
    let scope = Scope::only(&states.own, &followed.namespace, followed.is_effective || followed.resolves)?;
    let Some(found) = find(Walk::new(states, &scope, None)?, symptom)? else { return Ok(Cause::Unknown) };
    if is_mended(Walk::new(states, &scope, None)?, symptom, &found)? {
        return Ok(Cause::Mended);
    }
    Ok(Cause::Revision(Box::new(Row::read(&states.own, grants, &found)?)))
}

fn is_mended(mut walk: Walk<'_>, symptom: &Symptom, cause: &Visit) -> Result<bool, StoreError> {
    let mut suspected = Vec::from_iter(cause.events.iter().filter(|event| is_of_rejected_key(symptom, event)));
    if suspected.is_empty() {
        suspected.extend(&cause.events);
    }
    let keys = BTreeSet::from_iter(suspected.into_iter().map(|event| &event.key));
    let mends = |event: &AuditEvent| keys.contains(&event.key) || is_of_rejected_key(symptom, event);
    while let Some(later) = walk.step()?.filter(|it| it.place > cause.place && is_after_crash(symptom, it.place)) {
        if later.events.iter().any(|event| reaches(symptom, event) && mends(event)) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_after_crash(symptom: &Symptom, place: Place) -> bool {
    symptom.crashed_at.is_some_and(|time| place.time > time)
}

/// The last change of the rejected key, unless the instance has run that. Otherwise the change at the onset.
fn find(mut walk: Walk<'_>, symptom: &Symptom) -> Result<Option<Visit>, StoreError> {
    let knows_good_values = matches!(symptom.onset, Onset::After(_));
    let mut at_onset = None;
    while let Some(mut visit) = walk.step()? {
        if matches!(symptom.onset, Onset::After(good) if visit.place.revision.index <= good.index) {
            break;
        }
        visit.events.retain(|event| reaches(symptom, event));
        if !is_after_crash(symptom, visit.place)
            && let Some(position) = visit.events.iter().position(|event| is_of_rejected_key(symptom, event))
        {
            // The row shows only the first events.
            visit.events[..=position].rotate_right(1);
            return Ok(Some(visit));
        }
        if let Some(first) = visit.events.first() {
            if knows_good_values {
                at_onset = Some(visit);
            } else if is_before_failure(symptom.onset, visit.place) {
                // New parents can change any key.
                if symptom.key.is_none() || first.is_of_parents() {
                    return Ok(Some(visit));
                }
                at_onset.get_or_insert(visit);
            }
        }
        if walk.is_exhausted() {
            // The first change after the good values is further back.
            return Ok(if knows_good_values { None } else { at_onset });
        }
    }
    Ok(at_onset)
}

fn is_before_failure(onset: Onset, place: Place) -> bool {
    match onset {
        Onset::After(revision) | Onset::With(revision) => place.revision.index <= revision.index,
        Onset::Since(time) => place.time <= time,
    }
}

/// Whether the event can have changed the values of the instance.
fn reaches(Symptom { followed, .. }: &Symptom, event: &AuditEvent) -> bool {
    match &event.key {
        Some(key) => writes_entry(event) && (followed.resolves || key.as_str().starts_with(&followed.prefix)),
        None => event.is_of_parents() && (followed.resolves || followed.is_effective),
    }
}

fn is_of_rejected_key(symptom: &Symptom, event: &AuditEvent) -> bool {
    event.key.as_ref().is_some_and(|key| Some(key.as_str()) == symptom.key.as_deref())
}
