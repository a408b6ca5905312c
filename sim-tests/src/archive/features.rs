//! From the data and the requests of a cluster to the features of a schedule.

use std::collections::BTreeSet;

use super::Archive;
use crate::schedule::Feature;

/// The kinds of data in a report, each with the feature that writes it. Every workload has those without a feature.
const OF_DATA: &[(&str, Option<Feature>)] = &[
    ("changes", Some(Feature::Reviews)),
    ("erasure", Some(Feature::Erasure)),
    ("hooks", Some(Feature::Hooks)),
    ("inheritance", Some(Feature::Parents)),
    ("keys", None),
    ("policies", Some(Feature::Reviews)),
    ("quotas", None),
    ("rollouts", Some(Feature::Rollouts)),
    ("secrets", Some(Feature::Secrets)),
];

/// The beginnings of the routes in the metrics, each with the feature that requests them.
const OF_ROUTES: &[(&str, Feature)] = &[
    ("/v1/kv", Feature::Consul),
    ("/spring/", Feature::Spring),
    ("/api/v1/plans", Feature::Plans),
    ("/api/v1/instances/", Feature::Applications),
    ("/api/v1/watch", Feature::Applications),
    ("/api/v1/watch/ticket", Feature::Tickets),
];

/// The features that the archive shows, and what it has that no feature covers.
pub(super) fn in_use(archive: &Archive) -> (BTreeSet<Feature>, Vec<String>) {
    // No metric says which formats clients read, and these add only options to the reads of every workload.
    let mut features = BTreeSet::from([Feature::Files]);
    let mut lacks = BTreeSet::new();
    let replicas = Vec::from_iter(archive.reports().flat_map(|(_, report)| &report.replicas));
    for name in replicas.iter().flat_map(|replica| replica.features.iter().flatten()) {
        match OF_DATA.iter().find(|(known, _)| known == name) {
            Some((_, feature)) => features.extend(feature),
            None => _ = lacks.insert(format!("the feature {name}")),
        }
    }
    for replica in &replicas {
        if replicas.iter().all(|other| other.group != replica.group || other.features.is_none()) {
            lacks.insert(format!("the features of group {}, because no store has responded", replica.group));
        }
    }
    for (route, feature) in OF_ROUTES {
        let label = format!("route=\"{route}");
        if archive.nodes.iter().any(|node| node.metrics.contains(&label)) {
            features.insert(*feature);
        }
    }
    for (_, report) in archive.reports() {
        let has_issuers = report.settings.get("auth.issuers").is_some_and(|count| count != 0);
        if has_issuers || report.settings.contains_key("auth.oidc.issuer") {
            features.insert(Feature::Tokens);
        }
    }
    (features, lacks.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_these_kinds_of_data() {
        let page = include_str!("../../../src/docs/bug-reports.md");
        let list = page.split_once("of which the group has data:").unwrap().1.split_once('.').unwrap().0;
        let documented = Vec::from_iter(list.split('`').skip(1).step_by(2));
        assert_eq!(documented, Vec::from_iter(OF_DATA.iter().map(|(name, _)| *name)));
    }
}
