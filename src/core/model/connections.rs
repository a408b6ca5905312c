//! The rows that have the rules of descendants, from format level 6 on.
//!
//! A base can have thousands of descendants with policies of their own. A change of one policy touches only its own
//! rows, and a write reads only the rules for its keys.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{DescendantPolicies, Key, Namespace, Resource, ResourceKind, Rule, View};
use crate::base::Level;

/// The rules that one policy passes on to one ancestor, and whether each binds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Connection {
    pub prefix: Namespace,
    pub rules: BTreeMap<Rule, bool>,
}

/// The number of connections of an ancestor. Its revision is that of their last change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ConnectionCount(pub u64);

/// The rules of an ancestor for one key or pattern. Each has whether it binds, and the prefixes of its policies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RuleSources(pub BTreeMap<(Rule, bool), BTreeSet<Namespace>>);

impl Resource for Connection {
    const KIND: ResourceKind =
        ResourceKind { byte: 18, noun: "connection", level: Level::REPAIRS, ..DescendantPolicies::KIND };
}

impl Resource for ConnectionCount {
    const KIND: ResourceKind = ResourceKind { byte: 19, noun: "connection count", ..Connection::KIND };
}

impl Resource for RuleSources {
    const KIND: ResourceKind = ResourceKind { byte: 20, noun: "rule sources", ..Connection::KIND };
}

impl Connection {
    pub fn name(ancestor: &Namespace, prefix: &Namespace) -> String {
        format!("{ancestor} {prefix}")
    }

    pub fn all_of<V: View>(view: &V, ancestor: &Namespace) -> Result<Vec<Connection>, V::Error> {
        bodies(view, &format!("{ancestor} "))
    }
}

impl RuleSources {
    /// The name of the row that has a rule.
    pub fn name(ancestor: &Namespace, rule: &Rule) -> String {
        match rule {
            Rule::Schema { pattern, .. } if pattern.contains('*') => format!("{ancestor} pattern {pattern}"),
            Rule::Schema { pattern, .. } => RuleSources::name_for_key(ancestor, pattern),
            Rule::Required(key) => RuleSources::name_for_key(ancestor, key.as_str()),
        }
    }

    fn name_for_key(ancestor: &Namespace, key: &str) -> String {
        format!("{ancestor} key {key}")
    }

    pub fn all_of<V: View>(view: &V, ancestor: &Namespace) -> Result<Vec<RuleSources>, V::Error> {
        bodies(view, &format!("{ancestor} "))
    }

    /// The rows for these keys, and those for all patterns with a star.
    pub fn for_keys<'a, V: View>(
        view: &V,
        ancestor: &Namespace,
        keys: impl IntoIterator<Item = &'a Key>,
    ) -> Result<Vec<RuleSources>, V::Error> {
        let mut all = bodies(view, &format!("{ancestor} pattern "))?;
        for key in keys {
            all.extend(body(view, &RuleSources::name_for_key(ancestor, key.as_str()))?);
        }
        Ok(all)
    }
}

pub(super) fn body<R: Resource, V: View>(view: &V, name: &str) -> Result<Option<R>, V::Error> {
    Ok(view.resource(R::KIND.byte, name)?.map(|record| record.body()))
}

fn bodies<R: Resource, V: View>(view: &V, prefix: &str) -> Result<Vec<R>, V::Error> {
    Ok(view.resources_named(R::KIND.byte, prefix, usize::MAX)?.iter().map(|record| record.body()).collect())
}
