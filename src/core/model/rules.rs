//! What the policies of descendants ask of an ancestor, from format level 4 on.
//!
//! New parents or a new policy connect a rule with an ancestor. The rule binds the ancestor only if their author may
//! write it. Otherwise it is advice: a write that breaks it passes with a warning.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Digest, HeirPolicies, Key, Namespace, Policy, Record, Resource, ResourceKind, View};
use crate::base::Level;

/// One demand of a policy. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Rule {
    /// The digest covers the schema, and whether formats are checked.
    Schema {
        pattern: String,
        digest: [u8; 32],
    },
    Required(Key),
}

/// For each policy of the descendants: its rules, and whether each binds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Connections(pub BTreeMap<Namespace, BTreeMap<Rule, bool>>);

/// The distinct rules of the `Connections`, each with the first policy that has it. A write reads only this.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeirRules {
    pub binding: BTreeMap<Rule, Namespace>,
    pub advisory: BTreeMap<Rule, Namespace>,
}

impl Resource for HeirRules {
    const KIND: ResourceKind = ResourceKind { byte: 12, noun: "heir rules", level: Level::TEAMS, ..HeirPolicies::KIND };
}

impl Rule {
    /// All of a policy, each as binding. At format level 3 too, a policy has rules if it has schemas.
    pub fn all(record: &Record) -> BTreeMap<Rule, bool> {
        let Policy { schemas, checks_formats, required, .. } = record.body();
        let kind = if checks_formats == Some(true) { "schema with formats" } else { "schema" };
        let schema =
            |(pattern, text): (String, String)| Rule::Schema { pattern, digest: Digest::of(kind, text.as_bytes()).0 };
        let required = required.into_iter().flatten().map(Rule::Required);
        schemas.into_iter().map(schema).chain(required).map(|rule| (rule, true)).collect()
    }
}

impl Connections {
    /// Below format level 4, the policies have no rules here, and bind with all of theirs.
    pub fn of<V: View>(view: &V, ancestor: &Namespace) -> Result<Connections, V::Error> {
        let HeirPolicies { prefixes, mut connections } = HeirPolicies::of(view, ancestor)?;
        for prefix in prefixes {
            connections.0.entry(prefix).or_default();
        }
        Ok(connections)
    }

    /// What a namespace passes on to a new parent: its connections, and the policies above it.
    pub fn passed_on<V: View>(view: &V, namespace: &Namespace) -> Result<Connections, V::Error> {
        let mut all = Connections::of(view, namespace)?;
        for prefix in namespace.with_parents() {
            let rules = view.resource(Policy::KIND.byte, prefix.as_str())?.as_ref().map(Rule::all);
            all.0.extend(rules.filter(|rules| !rules.is_empty()).map(|rules| (prefix, rules)));
        }
        Ok(all)
    }

    pub fn distinct(&self) -> HeirRules {
        let mut distinct = HeirRules::default();
        for (prefix, rules) in &self.0 {
            for (rule, binds) in rules {
                let same = if *binds { &mut distinct.binding } else { &mut distinct.advisory };
                same.entry(rule.clone()).or_insert_with(|| prefix.clone());
            }
        }
        distinct
    }
}

impl HeirRules {
    pub fn of<V: View>(view: &V, ancestor: &Namespace) -> Result<HeirRules, V::Error> {
        Ok(view.resource(HeirRules::KIND.byte, ancestor.as_str())?.map(|record| record.body()).unwrap_or_default())
    }
}
