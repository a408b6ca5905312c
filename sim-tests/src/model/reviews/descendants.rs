//! What the policies of descendants ask of an ancestor, and what descendants learn of its overrides.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::policies::{Policies, schemas};
use super::{items, matches};
use crate::model::Expected;
use crate::model::request::{Content, Name, Role, Step, Write, is_within};
use crate::model::state::{Change, Id, text};
use crate::model::writes::Writing;

/// A pattern and its schema, or a required key.
type Rule = (String, Option<String>);

#[derive(Default)]
pub struct Descendants {
    /// By policy and rule: whether the author of the connection could write the ancestor.
    binds: BTreeMap<(String, Rule), bool>,
    /// The last change of [`Descendants::distinct`].
    pub since: LogId,
}

impl Descendants {
    /// The first policy with each rule.
    fn distinct(&self) -> BTreeMap<(&Rule, bool), &String> {
        self.binds.iter().rev().map(|((prefix, rule), binds)| ((rule, *binds), prefix)).collect()
    }
}

fn rules(policies: Policies<'_>) -> impl Iterator<Item = (String, Rule)> {
    policies.0.into_iter().flat_map(|(prefix, policy)| {
        let required = items(&policy["required"]).iter().map(|key| (text(key).to_owned(), None));
        let all = schemas(policy).map(|(pattern, schema)| (pattern.clone(), Some(schema.to_string()))).chain(required);
        all.map(move |rule| (prefix.clone(), rule))
    })
}

impl Writing<'_> {
    /// Follows new parents or policies. Undoes the changes from `first` on if a parent would evade a review, or if a
    /// current entry is `violated`.
    pub(in crate::model) fn passes_policies_on(
        &mut self,
        first: usize,
        write: &Write,
        violated: Option<bool>,
    ) -> Result<(), Expected> {
        let (now, at) = (self.now(), self.stamp.at);
        let own = self.state.namespaces().filter(|it| self.logs.owners(it, false, at) == [at.group()]);
        let own = Vec::from_iter(own.map(str::to_owned));
        let evades =
            own.iter().any(|child| self.state.parents(child, &now).iter().any(|it| self.evades_review(it, child)));
        let refusal = match violated {
            _ if evades => Some(Expected::problem(409, "inheritance-conflict")),
            // Something has changed during the check, which begins again.
            Some(_) if !self.took_effect => Some(Expected { status: Expected::UNCHECKED, ..Expected::absent() }),
            _ => (violated == Some(true)).then(|| Expected::problem(422, "schema-violation")),
        };
        if let Some(refusal) = refusal {
            self.state.undo(first);
            return Err(refusal);
        }
        let before = self.logs.cut(at.group(), at.index.0 - 1);
        for ancestor in own.into_iter().filter(|_| !self.stamp.is_dry_run) {
            let (old, state) = (self.state.descendants.remove(&ancestor).unwrap_or_default(), &*self.state);
            let is_connected = |rule: &(String, Rule)| match write {
                Write::SetNamespace { path, .. } => {
                    [&before, &now].map(|cut| state.sources(path, cut).contains(&ancestor)) == [false, true]
                        && (is_within(path, &rule.0)
                            || state.descendants.get(path).is_some_and(|it| it.binds.get(rule) == Some(&true)))
                }
                _ => !old.binds.contains_key(rule),
            };
            let may_write = self.caller.has(Role::Writer, Some(&ancestor));
            let all = rules(Policies::above(state, &now, state.descendants(&ancestor, &now)))
                .filter(|it| !is_within(&ancestor, &it.0));
            let binds =
                all.map(|it| (it.clone(), old.binds.get(&it) == Some(&true) || (may_write && is_connected(&it))));
            let mut new = Descendants { binds: binds.collect(), since: old.since };
            if new.distinct() != old.distinct() {
                new.since = at;
            }
            self.state.descendants.insert(ancestor, new);
        }
        Ok(())
    }

    /// The policies above a namespace, and those of its descendants with only these rules.
    fn with_rules<'r>(
        &self,
        namespace: &str,
        of_descendants: impl Iterator<Item = (&'r String, &'r Rule)>,
    ) -> BTreeMap<String, Value> {
        let above = Policies::above(self.state, &self.now(), [namespace]).0.into_iter();
        let mut all = BTreeMap::from_iter(above.map(|(prefix, policy)| (prefix, policy.clone())));
        for (prefix, (name, schema)) in of_descendants {
            let whole = self.state.latest(&Id::Policy(prefix.clone())).expect("a rule has a policy");
            let policy = all.entry(prefix.clone()).or_insert_with(|| json!({ "revision": whole["revision"] }));
            match schema {
                Some(_) => policy["schemas"][name] = whole["schemas"][name].clone(),
                None => policy["required"] = items(&policy["required"]).iter().cloned().chain([json!(name)]).collect(),
            }
        }
        all
    }

    /// All that binds a namespace, by the prefix of its policy.
    pub(super) fn binding_policies(&self, namespace: &str) -> BTreeMap<String, Value> {
        let binding = self
            .state
            .descendants
            .get(namespace)
            .into_iter()
            .flat_map(|descendants| &descendants.binds)
            .filter(|it| *it.1);
        self.with_rules(namespace, binding.map(|((prefix, rule), _)| (prefix, rule)))
    }

    /// The policies that the write of an entry is checked against. Of descendants, each matching schema counts once.
    pub(super) fn checking(&self, namespace: &str, key: &str) -> BTreeMap<String, Value> {
        let distinct = self.state.descendants.get(namespace).into_iter().flat_map(Descendants::distinct);
        let matching = distinct.filter(|((rule, binds), _)| *binds && matches(&rule.0, key));
        let mut all = self.with_rules(namespace, matching.map(|((rule, _), prefix)| (prefix, rule)));
        all.retain(|_, policy| schemas(policy).next().is_some());
        all
    }

    /// Checks that neither a namespace nor a descendant loses a required key through its deletes or its new parents.
    pub(in crate::model) fn keeps_required_keys(
        &self,
        namespace: &str,
        ops: &[(Name, Option<Content>)],
        parents: Option<&[String]>,
    ) -> Result<(), Expected> {
        let (state, now) = (&*self.state, &self.now());
        let written =
            |of: &str, key: &str| ops.iter().find(|(it, _)| it.0 == of && it.1 == key).map(|op| op.1.is_some());
        let keeps = |descendant: &str, key: &str| {
            let mut next = vec![descendant.to_owned()];
            while let Some(source) = next.pop() {
                if written(&source, key).unwrap_or(state.latest(&Id::Entry((source.clone(), key.to_owned()))).is_some())
                {
                    return true;
                }
                match parents.filter(|_| source == namespace) {
                    Some(parents) => next.extend_from_slice(parents),
                    None => next.extend(state.parents(&source, now).into_iter().map(str::to_owned)),
                }
            }
            false
        };
        for (prefix, policy) in self.binding_policies(namespace) {
            let keys = items(&policy["required"]).iter().map(text);
            for key in keys.filter(|key| parents.is_some() || written(namespace, key) == Some(false)) {
                let mut descendants = state
                    .descendants(namespace, now)
                    .into_iter()
                    .chain([namespace])
                    .filter(|it| is_within(it, &prefix));
                if descendants.any(|descendant| {
                    state.winner(&state.sources(descendant, now), key, now).is_some() && !keeps(descendant, key)
                }) {
                    return Err(Expected::problem(422, "schema-violation"));
                }
            }
        }
        Ok(())
    }

    /// An override among the changes from `first` on is an event of each reviewed descendant, and of its policies.
    pub(in crate::model) fn tell_reviewed_descendants(&mut self, first: usize, write: &Write) {
        let has = |change: &Change, member| change.notes.iter().any(|it| it.0 == member && it.1.is_string());
        let is_inherited =
            |it: &Change| matches!(it.id, Id::Entry(_)) || (it.action == "namespace.set" && has(it, "detail"));
        let (now, mut told) = (self.now(), BTreeMap::<String, BTreeSet<String>>::new());
        for Change { namespace: source, .. } in
            self.state.changes[first..].iter().filter(|it| has(it, "override") && is_inherited(it))
        {
            for descendant in self.state.descendants(source, &now) {
                let reviewed = Policies::above(self.state, &now, [descendant])
                    .0
                    .into_iter()
                    .filter(|it| it.1["approvals"] != 0 || it.1["rolloutRequired"] == true);
                for namespace in
                    reviewed.flat_map(|(prefix, _)| [prefix, descendant.to_owned()]).filter(|it| it != source)
                {
                    told.entry(namespace).or_default().insert(source.clone());
                }
            }
        }
        for (namespace, sources) in told {
            let (number, sources) = (self.state.changes.len(), Vec::from_iter(sources).join(", "));
            self.state.change(self.stamp, "policy.override", &namespace, Id::Event(None), None);
            let publishes = matches!(write, Write::Step(_, step) if *step != Step::Revert);
            let is_reviewed = Policies::above(self.state, &now, [namespace.as_str()]).approvals() > 0;
            let skipped = if is_reviewed && !publishes { "approvals" } else { "stages" };
            self.state.note(number, "detail", format!("changed without {skipped}: {sources}").into());
            self.state.note(number, "override", self.override_reason.into());
        }
    }
}
