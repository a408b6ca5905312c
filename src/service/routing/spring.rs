//! Finds the policies that sources of Spring reach, in all groups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::model::{Grant, Grants, Namespace, Policies, Policy, Protection, Role, SpringSource};

use super::resources::Resources;
use super::{Found, ResourceQuery, Wanted};
use crate::replica::ReadError;

/// What the policies that these sources reach demand of them, by their prefixes.
pub(super) async fn demands_on(
    resources: &Resources,
    sources: &BTreeSet<Namespace>,
) -> Result<BTreeMap<Namespace, Protection>, ReadError> {
    let ranges: BTreeSet<_> = sources.iter().map(|source| SpringSource::new(source).range()).collect();
    let mut policies = Policies::default();
    for range in ranges {
        policies.0.append(&mut policies_within(resources, range).await?.0);
    }
    let mut demands = BTreeMap::new();
    for (prefix, (_, policy)) in &policies.0 {
        if policy.is_for_spring() && sources.iter().any(|source| SpringSource::new(source).reaches(prefix)) {
            let above = prefix.with_parents().filter_map(|top| Some((top.clone(), policies.0.get(&top)?.clone())));
            demands.insert(prefix.clone(), Protection::of_profile(Policies(above.collect())));
        }
    }
    demands.retain(|_, needed| *needed != Protection::default());
    Ok(demands)
}

/// The current policies of a namespace and of those below it, without their schemas. `None` stands for all namespaces.
async fn policies_within(resources: &Resources, top: Option<Namespace>) -> Result<Policies, ReadError> {
    let grants = Grants::union([Grant { prefix: top, role: Role::Reader }]);
    let mut query = ResourceQuery::all::<Policy>(Arc::new(grants), u16::MAX.into());
    let newest = Wanted { linearizable: true, ..Wanted::default() };
    let mut policies = Policies::default();
    loop {
        let (_, page) = resources.resources(&query, &newest).await?;
        for found in page.found {
            if let Found::Record(record) = found
                && let Some(prefix) = record.id.home.clone()
            {
                policies.0.insert(prefix, (record.revision, Policy { schemas: BTreeMap::new(), ..record.body() }));
            }
        }
        query.after = page.next;
        if query.after.is_none() {
            return Ok(policies);
        }
    }
}
