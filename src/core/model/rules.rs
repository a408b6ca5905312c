//! What the policies of descendants ask of an ancestor, from format level 4 on.
//!
//! New parents or a new policy connect a rule with an ancestor. The rule binds the ancestor only if their author may
//! write it. Otherwise it is advice: a write that breaks it passes with a warning.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::connections::{Connection, ConnectionCount, RuleSources, body};
use super::{DescendantPolicies, Digest, Key, Namespace, Policy, Record, Resource, ResourceKind, View};
use crate::base::{Level, LogId};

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

/// The distinct rules of the `Connections`, each with the first policy that has it. The format levels 4
/// and 5 store it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescendantRules {
    pub binding: BTreeMap<Rule, Namespace>,
    pub advisory: BTreeMap<Rule, Namespace>,
}

impl Resource for DescendantRules {
    const KIND: ResourceKind =
        ResourceKind { byte: 12, noun: "heir rules", level: Level::TEAMS, ..DescendantPolicies::KIND };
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
        if view.level() >= Level::REPAIRS {
            let all = Connection::all_of(view, ancestor)?.into_iter();
            return Ok(Connections(all.map(|Connection { prefix, rules }| (prefix, rules)).collect()));
        }
        let DescendantPolicies { prefixes, mut connections } = body(view, ancestor.as_str())?.unwrap_or_default();
        for prefix in prefixes {
            connections.0.entry(prefix).or_default();
        }
        Ok(connections)
    }

    /// The last change of those of an ancestor. `None` if it has none.
    pub fn revision<V: View>(view: &V, ancestor: &Namespace) -> Result<Option<LogId>, V::Error> {
        let kind = if view.level() >= Level::REPAIRS { ConnectionCount::KIND } else { DescendantPolicies::KIND };
        Ok(view.resource(kind.byte, ancestor.as_str())?.map(|record| record.revision))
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

    pub fn distinct(&self) -> DescendantRules {
        let mut distinct = DescendantRules::default();
        for (prefix, rules) in &self.0 {
            for (rule, binds) in rules {
                let same = if *binds { &mut distinct.binding } else { &mut distinct.advisory };
                same.entry(rule.clone()).or_insert_with(|| prefix.clone());
            }
        }
        distinct
    }
}

impl DescendantRules {
    pub fn of<V: View>(view: &V, ancestor: &Namespace) -> Result<DescendantRules, V::Error> {
        if view.level() >= Level::REPAIRS {
            return Ok(DescendantRules::from_sources(RuleSources::all_of(view, ancestor)?));
        }
        Ok(body(view, ancestor.as_str())?.unwrap_or_default())
    }

    /// At least the rules for these keys, and the last change of any rule. `None` if the ancestor has no rules.
    pub fn for_keys<'a, V: View>(
        view: &V,
        ancestor: &Namespace,
        keys: impl IntoIterator<Item = &'a Key>,
    ) -> Result<Option<(DescendantRules, LogId)>, V::Error> {
        if view.level() < Level::REPAIRS {
            let record = view.resource(DescendantRules::KIND.byte, ancestor.as_str())?;
            return Ok(record.map(|record| (record.body(), record.revision)));
        }
        let Some(revision) = Connections::revision(view, ancestor)? else { return Ok(None) };
        Ok(Some((DescendantRules::from_sources(RuleSources::for_keys(view, ancestor, keys)?), revision)))
    }

    fn from_sources(rows: Vec<RuleSources>) -> DescendantRules {
        let mut rules = DescendantRules::default();
        for ((rule, binds), mut prefixes) in rows.into_iter().flat_map(|row| row.0) {
            let same = if binds { &mut rules.binding } else { &mut rules.advisory };
            same.extend(prefixes.pop_first().map(|first| (rule, first)));
        }
        rules
    }
}
