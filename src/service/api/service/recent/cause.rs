//! Finds the revision after which instances began to fail.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::row::Row;
use super::scope::Scope;
use super::suspects::{self, is_of_rejected_key, reaches};
use super::walk::{Place, States, Visit, Walk};
use crate::api::groups::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::api::rollouts::{Onset, Symptom};
use crate::base::LogId;
use crate::base::limits::limits;
use crate::host::StoreError;
use crate::model::{AuditEvent, Grants};

limits! {
    /// The number of further suspects that a message names.
    NAMED_MAX: usize = 3;
}

/// Requests the cause of each symptom.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct CauseQuery {
    pub(super) grants: Arc<Grants>,
    pub(super) symptoms: Vec<Symptom>,
}

#[derive(Serialize, Deserialize)]
pub(in crate::api) enum Cause {
    Unknown,
    /// The most likely revision, and the next likely ones.
    Revision {
        row: Box<Row>,
        others: Vec<LogId>,
    },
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
    let walk = || Walk::new(states, &scope, None);
    let mut suspects = suspects::find(walk()?, symptom, None)?;
    suspects.retain(|visit| !is_after_crash(symptom, visit.place));
    if symptom.crashed_at.is_some()
        && let Some(at_crash) = suspects::find(walk()?, symptom, symptom.crashed_at)?.first()
        && is_mended(walk()?, symptom, at_crash)?
    {
        // A return to an earlier bad value mends nothing.
        let keys = BTreeSet::from_iter(at_crash.events.iter().map(|event| &event.key));
        suspects.retain(|visit| visit.place < at_crash.place && visit.events.iter().any(|it| keys.contains(&it.key)));
        if suspects.is_empty() || !matches!(symptom.onset, Onset::After(_)) {
            return Ok(Cause::Mended);
        }
    }
    let Some((found, rest)) = suspects.split_first() else { return Ok(Cause::Unknown) };
    // For a command that has died, the key is a guess.
    let is_certain = symptom.died_at.is_none() && found.events.iter().any(|event| is_of_rejected_key(symptom, event));
    let count = if is_certain { 0 } else { NAMED_MAX.get() + 1 };
    let others = rest.iter().take(count).map(|visit| visit.place.revision).collect();
    Ok(Cause::Revision { row: Box::new(Row::read(&states.own, grants, found)?), others })
}

/// The end of a message that names the other suspects.
pub(super) fn doubt(others: &[LogId]) -> String {
    if others.is_empty() {
        return String::new();
    }
    let named = Vec::from_iter(others.iter().take(NAMED_MAX.get()).map(LogId::to_string)).join(" or ");
    let more = if others.len() > NAMED_MAX.get() { " or another one" } else { "" };
    format!(" (the cause can also be revision {named}{more})")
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
