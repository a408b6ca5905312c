//! Decides whether the instances of a namespace can vouch for a change, from format level 7 on.
//!
//! The node that publishes asks this, and so does the leader before a namespace gets its first canaries: a schedule may
//! be days old. A namespace that has canaries is not questioned again, so a reader that joins later aborts nothing.

use std::collections::BTreeSet;

use confman_core::base::limits::limits;
use confman_core::model::{Namespace, Objection};

use super::canaries::{Candidate, RolloutView};

limits! {
    /// The number of principals that an objection lists.
    LISTED_MAX: usize = 64;
}

/// The objection to the first namespace that has one. `affected` are the instances that would get the change, in the
/// order of their keys.
pub(super) fn find(rollout: &RolloutView, affected: &[Candidate<'_>]) -> Option<Objection> {
    rollout.checked.as_ref()?;
    let namespaces = affected.chunk_by(|one, other| one.key.namespace == other.key.namespace);
    namespaces.into_iter().find_map(|instances| of_namespace(rollout, &instances[0].key.namespace, instances))
}

fn of_namespace(rollout: &RolloutView, namespace: &Namespace, instances: &[Candidate<'_>]) -> Option<Objection> {
    if rollout.is_rolling && rollout.canaries_of(namespace).next().is_some() {
        return None;
    }
    let witnesses = instances.iter().filter(|candidate| rollout.is_evidence(candidate));
    let principals: BTreeSet<&String> = witnesses.map(|candidate| &candidate.key.id.principal).collect();
    match principals.len() {
        0 => Some(Objection::Unchecked { namespace: namespace.clone() }),
        count @ 2.. if !rollout.names_principals(namespace) => Some(Objection::SeveralPrincipals {
            namespace: namespace.clone(),
            principals: principals.into_iter().take(LISTED_MAX.get()).cloned().collect(),
            count: count as u64,
        }),
        _ => None,
    }
}

/// The reason of an abort. All readers of the change request see it.
pub(super) fn notice(rollout: &RolloutView, objection: &Objection) -> String {
    objection.describe(rollout.only.as_ref().is_some_and(|only| only.namespace == *objection.namespace()))
}
