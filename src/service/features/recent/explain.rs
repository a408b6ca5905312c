//! Joins the failures of a group that follow the same write, and reads what is shown of their writes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::{Grants, Key, Namespace, Role};
use serde::{Deserialize, Serialize};

use super::reached::{OwnWrites, Reached};
use super::row::{FullRow, Row};
use super::scope::Scope;
use super::suspects::Suspects;
use super::values::Excerpts;
use super::walk::{States, Visit};
use crate::rollouts::Evidence;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

limits! {
    /// How many revisions of a series are searched for secrets. The revert itself stops at any others.
    SEARCHED_REVISIONS_MAX: usize = 100;
}

/// Requests what the history says about some failures.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ExplainFailures {
    pub(super) grants: Arc<Grants>,
    pub(super) failures: Vec<Evidence>,
}

/// One problem.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Explanation {
    /// The indexes of its failures. The other fields are those of the first one.
    pub(super) failures: Vec<usize>,
    pub(super) writes: Vec<FullRow>,
    /// Whether the first of the writes is the only one that the failure points to.
    pub(super) follows_first: bool,
    pub(super) advice: Option<Advice>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Advice {
    pub revisions: Vec<LogId>,
    pub has_secrets: bool,
    /// Those that the client may know of.
    pub secrets: BTreeSet<(Namespace, Key)>,
}

impl Rpc for ExplainFailures {
    const KIND: RpcKind = RpcKind::Explain;
    type Response = Vec<Explanation>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        States::read(&on, move |states| Ok(Encoded::new(&self.explain(states)?))).await
    }
}

impl ExplainFailures {
    fn explain(&self, states: &States) -> Result<Vec<Explanation>, StoreError> {
        let mut writes = OwnWrites::new(states);
        let mut by_write = BTreeMap::<_, Joined>::new();
        for (n, evidence) in self.failures.iter().enumerate() {
            let suspects = Suspects::find(Reached::new(&mut writes, &evidence.followed)?, evidence)?;
            let is_mended = suspects.is_mended(evidence);
            let last = suspects.shown().first().map(|visit| visit.place).ok_or(n);
            let certainty = (suspects.culprit(evidence).is_some(), suspects.last_before(evidence).is_some());
            let joined = by_write.entry((evidence.kind, last, is_mended)).or_default();
            joined.failures.push(n);
            if joined.best.as_ref().is_none_or(|(best, _)| certainty > *best) {
                joined.failures.rotate_right(1);
                joined.best = Some((certainty, suspects));
            }
        }
        by_write.into_values().map(|joined| self.explanation(states, joined)).collect()
    }

    fn explanation(&self, states: &States, Joined { failures, best }: Joined) -> Result<Explanation, StoreError> {
        let (_, suspects) = best.expect("a problem has a failure");
        let evidence = &self.failures[failures[0]];
        // The instances are still down, and no write is left to take back.
        if suspects.is_mended(evidence) {
            return Ok(Explanation { failures, ..Explanation::default() });
        }
        let followed = &evidence.followed;
        let scope = Scope::only(&states.own, &followed.namespace, followed.is_effective || followed.resolves)?;
        let mut writes = Vec::<FullRow>::new();
        for visit in suspects.shown() {
            // The client may read an ancestor only as far as this namespace has inherited it.
            let mut events = scope.visible(visit.events.clone())?;
            // A row shows only the first events.
            events.sort_by_key(|event| event.key.as_ref().map(Key::as_str) != evidence.key.as_deref());
            if !events.is_empty() {
                writes.push(Row::read(&states.own, &self.grants, &Visit { place: visit.place, events })?.into());
            }
        }
        let last = suspects.last_before(evidence).map(|visit| visit.place);
        let follows_first = last.is_some() && last == writes.first().map(FullRow::place);
        let culprit = suspects.culprit(evidence).filter(|_| follows_first);
        let advice = culprit.map(|revisions| self.advice(states, &revisions)).transpose()?.flatten();
        Ok(Explanation { failures, writes, follows_first, advice })
    }

    /// `None` if the history no longer has the state before the revisions.
    fn advice(&self, states: &States, visits: &[&Visit]) -> Result<Option<Advice>, StoreError> {
        let view = &states.own;
        let revisions: Vec<_> = visits.iter().map(|visit| visit.place.revision).collect();
        let mut all: BTreeSet<_> = revisions.iter().copied().collect();
        if let Some(series) = visits.last().and_then(|visit| visit.series()) {
            all.extend(states.revisions_of(series, SEARCHED_REVISIONS_MAX.get())?);
        }
        if view.floor().is_some_and(|floor| all.iter().any(|revision| revision.index <= floor.index)) {
            return Ok(None);
        }
        let mut secrets = BTreeSet::new();
        for revision in &all {
            for event in states.writes_of(*revision)? {
                if let (Some(namespace), Some(key)) = (event.namespace, event.key)
                    && view.owns(&namespace)
                    && Excerpts::is_of_secret(view, &namespace, &key, revision.index)?
                {
                    secrets.insert((namespace, key));
                }
            }
        }
        let has_secrets = !secrets.is_empty();
        secrets.retain(|(namespace, _)| self.grants.allow(Role::Reader, namespace));
        Ok(Some(Advice { revisions, has_secrets, secrets }))
    }
}

/// The failures that follow one write, and the suspects of the one with the best evidence.
#[derive(Default)]
struct Joined {
    failures: Vec<usize>,
    best: Option<((bool, bool), Suspects)>,
}
