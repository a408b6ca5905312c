//! For which namespaces the approvals of a change request count, and with which API keys they were given.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::makers::{Demand, Party};
use super::{ApiKeyName, ApiKeyState, ChangeRequest, Denial, Namespace, Policies, View};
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
            let counts = policies.0.iter().map(|(prefix, (_, policy))| {
                let has = self.counted(change, &policies, Demand { prefix, namespace: &namespace }).len() as u32;
                (has, policy.approvals)
            });
            let worst = counts.filter(|(has, needs)| has < needs).max_by_key(|(has, needs)| (needs - has, *needs));
            all.extend(worst.map(|(has, needs)| Shortfall { namespace, has, needs }));
        }
        Ok(all)
    }

    /// The principals whose approvals count for one of the policies of a namespace. Of those with a common maker, the
    /// earliest one counts.
    pub(super) fn counted<'a>(
        &self,
        change: &'a ChangeRequest,
        policies: &Policies,
        demand: Demand<'_>,
    ) -> Vec<&'a String> {
        let mut counted = Vec::new();
        for principal in change.approvers_under(policies) {
            let covers = self.0.get(principal).is_none_or(|terms| terms.namespaces.contains(demand.namespace));
            let party = change.parties.approver(principal);
            if covers && party.is_none_or(|party| change.refusal_of(party, &counted, policies, demand).is_none()) {
                counted.push(principal);
            }
        }
        counted
    }
}

impl ChangeRequest {
    /// Why an approval does not count beside those of `counted`.
    pub(super) fn refusal_of(
        &self,
        approver: &Party,
        counted: &[&String],
        policies: &Policies,
        demand: Demand<'_>,
    ) -> Option<Denial> {
        let denial = |maker: &str, is_writer| Denial::SameMaker {
            maker: maker.to_owned(),
            policy: demand.prefix.clone(),
            is_writer,
        };
        if !policies.allow_self_approval()
            && let Some(maker) = self.parties.behind_writer(approver, &self.writers, demand)
        {
            return Some(denial(maker, true));
        }
        self.parties.behind_approver(approver, counted, demand).map(|maker| denial(maker, false))
    }
}
