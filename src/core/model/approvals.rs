//! For which namespaces the approvals of a change request count, and with which API keys they were given.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{ApiKeyName, ApiKeyState, ChangeRequest, Namespace, Policies, View};
use crate::base::{Level, LogId, WallTime};

/// By principal. An approval from before format level 4 has no terms, and counts everywhere.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ApprovalTerms(pub BTreeMap<String, Terms>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Terms {
    /// Those on which the principal was a publisher.
    pub namespaces: BTreeSet<Namespace>,
    pub key: Option<ApprovingKey>,
}

/// An API key of the cluster. A later one may have the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovingKey {
    pub name: ApiKeyName,
    pub created_at: WallTime,
    /// A revision of group 0 at which it existed.
    pub seen: LogId,
}

/// A namespace with too few approvals.
pub(super) struct Shortfall {
    pub namespace: Namespace,
    pub has: u32,
    pub needs: u32,
}

impl ApprovingKey {
    pub fn of(key: &ApiKeyState) -> ApprovingKey {
        ApprovingKey { name: key.name.clone(), created_at: key.created_at, seen: key.revision }
    }

    pub fn is(&self, other: &ApprovingKey) -> bool {
        (&self.name, self.created_at) == (&other.name, other.created_at)
    }
}

impl ApprovalTerms {
    /// In byte order. Below format level 4, each namespace needs what the strictest policy of all wants.
    pub(super) fn shortfalls<V: View>(&self, view: &V, change: &ChangeRequest) -> Result<Vec<Shortfall>, V::Error> {
        let (changed, mut all) = (Vec::from_iter(change.draft.changed()), Vec::new());
        for part in changed.chunks(if view.level() >= Level::TEAMS { 1 } else { usize::MAX }) {
            let (policies, namespace) = (Policies::above(view, part)?, part[0].clone());
            let covers =
                |principal| self.0.get(principal).is_none_or(|terms: &Terms| terms.namespaces.contains(&namespace));
            let has = change.approvers_under(&policies).filter(|principal| covers(*principal)).count() as u32;
            let needs = policies.approvals();
            all.extend((has < needs).then_some(Shortfall { namespace, has, needs }));
        }
        Ok(all)
    }
}
