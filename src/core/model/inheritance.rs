//! Namespaces that inherit the entries of others. Each has its parents. Further rows lead the other way.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::codec::annexes;
use super::{
    Connections, Key, KeyState, Namespace, NamespaceRecord, Policy, Resource, ResourceId, ResourceKind, Scope, TxnOp,
    View,
};
use crate::base::Level;

/// The maximum number of parents of a namespace.
pub const PARENTS_MAX: usize = 8;
/// The maximum number of namespaces on the way from a namespace to one of its ancestors, both included.
pub const LEVELS_MAX: usize = 8;
/// A change request names about this many namespaces that it reaches, over all its operations.
const REACHED_NAMED_MAX: usize = 4096;
/// Beyond this product of operations and descendants, overrides are not looked for.
const REACH_CHECKS_MAX: usize = 16_384;

/// New settings of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub namespace: Namespace,
    /// `None` keeps what the namespace has.
    pub description: Option<String>,
    pub owner: Option<String>,
    pub parents: Option<Vec<Namespace>>,
}

/// A row for each parent of each namespace. The rows of one parent are next to each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inheritance {
    pub parent: Namespace,
    pub child: Namespace,
}

/// The policies whose rules apply to a namespace only because of its descendants, up to format level 5.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DescendantPolicies {
    pub prefixes: BTreeSet<Namespace>,
    /// Their rules, from format level 4 on.
    #[serde(skip)]
    pub connections: Connections,
}

impl Resource for Inheritance {
    const KIND: ResourceKind = ResourceKind {
        byte: 7,
        noun: "inheritance from",
        level: Level::ENVIRONMENTS,
        scope: Scope::Together,
        actions: &[],
        ..Policy::KIND
    };
}

impl Resource for DescendantPolicies {
    const KIND: ResourceKind = ResourceKind { byte: 8, noun: "heir policies", scope: Scope::Home, ..Inheritance::KIND };

    annexes!(TEAMS: [connections]);
}

impl Inheritance {
    pub(super) fn id(&self) -> ResourceId {
        let name = Inheritance::name(&self.parent, &self.child);
        ResourceId { kind: Inheritance::KIND.byte, name, home: Some(self.parent.clone()) }
    }

    /// The name of a row.
    pub fn name(parent: &Namespace, child: &Namespace) -> String {
        format!("{parent} to {child}")
    }

    /// Those whose parent or child is within a prefix, in the order of their names.
    pub(super) fn around<V: View>(view: &V, prefix: &Namespace) -> Result<Vec<Inheritance>, V::Error> {
        let mut records = view.inheritances_into(prefix)?;
        for start in [format!("{prefix} to "), format!("{prefix}/")] {
            records.extend(view.resources_named(Inheritance::KIND.byte, &start, usize::MAX)?);
        }
        let by_name = BTreeMap::from_iter(records.iter().map(|record| (&record.id.name, record)));
        Ok(by_name.into_values().map(|record| record.body()).collect())
    }

    /// The first children of a namespace.
    pub fn children_of<V: View>(view: &V, parent: &Namespace, limit: usize) -> Result<Vec<Namespace>, V::Error> {
        let records = view.resources_named(Inheritance::KIND.byte, &format!("{parent} to "), limit)?;
        Ok(records.iter().map(|record| record.body::<Inheritance>().child).collect())
    }
}

/// These namespaces and their ancestors, each once, in the order in which their entries win.
pub fn lineage<E>(
    first: &[Namespace],
    parents_of: impl FnMut(&Namespace) -> Result<Vec<Namespace>, E>,
) -> Result<Vec<Namespace>, E> {
    depth_first(first, parents_of)
}

/// [`lineage`] of names of any type.
pub fn depth_first<T: Clone + Ord, E>(
    first: &[T],
    mut parents_of: impl FnMut(&T) -> Result<Vec<T>, E>,
) -> Result<Vec<T>, E> {
    let (mut all, mut seen, mut next) = (Vec::new(), BTreeSet::new(), Vec::from_iter(first.iter().rev().cloned()));
    while let Some(namespace) = next.pop() {
        if seen.insert(namespace.clone()) {
            next.extend(parents_of(&namespace)?.into_iter().rev());
            all.push(namespace);
        }
    }
    Ok(all)
}

/// The current parents of a namespace.
pub fn parents_of<V: View>(view: &V, namespace: &Namespace) -> Result<Vec<Namespace>, V::Error> {
    Ok(view.namespace(namespace)?.and_then(NamespaceRecord::live).map(|state| state.parents).unwrap_or_default())
}

/// The current [`lineage`].
pub fn lineage_in<V: View>(view: &V, first: &[Namespace]) -> Result<Vec<Namespace>, V::Error> {
    lineage(first, |namespace| parents_of(view, namespace))
}

/// The namespaces that inherit from this one, also through others.
pub(super) fn descendants_of<V: View>(view: &V, namespace: &Namespace) -> Result<BTreeSet<Namespace>, V::Error> {
    let all = lineage(std::slice::from_ref(namespace), |it| Inheritance::children_of(view, it, usize::MAX))?;
    Ok(all.into_iter().skip(1).collect())
}

/// The namespaces that an operation of a change request reaches by inheritance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach {
    pub count: u64,
    /// The first of them, in byte order.
    pub named: Vec<Namespace>,
}

impl Reach {
    /// For each operation, the descendants of its namespace in which nothing overrides its key after all operations.
    pub(crate) fn of_each<V: View>(view: &V, ops: &[TxnOp]) -> Result<Vec<Reach>, V::Error> {
        let mut descendants = BTreeMap::new();
        for namespace in BTreeSet::from_iter(ops.iter().map(|op| op.name().0)) {
            descendants.insert(namespace, descendants_of(view, namespace)?);
        }
        let checks: usize = ops.iter().map(|op| descendants[op.name().0].len()).sum();
        let is_set = BTreeMap::from_iter(ops.iter().map(|op| (op.name(), matches!(op, TxnOp::Set { .. }))));
        let reach = |op: &TxnOp| {
            let ((source, key), mut reach) = (op.name(), Reach::default());
            for descendant in &descendants[source] {
                if checks > REACH_CHECKS_MAX || !is_overridden(view, &is_set, descendant, (source, key))? {
                    reach.count += 1;
                    reach.named.extend((reach.named.len() < REACHED_NAMED_MAX / ops.len()).then(|| descendant.clone()));
                }
            }
            Ok(reach)
        };
        ops.iter().map(reach).collect()
    }
}

/// `is_set` tells for the entries of a change request whether it sets or deletes them.
fn is_overridden<V: View>(
    view: &V,
    is_set: &BTreeMap<(&Namespace, &Key), bool>,
    descendant: &Namespace,
    (source, key): (&Namespace, &Key),
) -> Result<bool, V::Error> {
    let lineage = lineage_in(view, std::slice::from_ref(descendant))?;
    for earlier in lineage.iter().take_while(|namespace| *namespace != source) {
        let exists = match is_set.get(&(earlier, key)) {
            Some(is_set) => *is_set,
            None => matches!(view.key(earlier, key)?, Some(KeyState::Live(_))),
        };
        if exists {
            return Ok(true);
        }
    }
    Ok(false)
}
