//! Warns of references that resolve before a plan, and not after it. A plan does not know those within secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use super::{Plan, Seen, kind, note};
use crate::model::references::{Referent, Resolver, Unresolved, has_references};
use crate::wire::{PlanNote, ValueType};

impl Plan {
    pub(super) fn broken_references(&self, affected: &[&str]) -> Vec<PlanNote> {
        let (mut referring, mut found) = (BTreeMap::<&str, Vec<&str>>::new(), BTreeMap::new());
        for namespace in affected {
            let mut keys = BTreeSet::new();
            for source in self.family.lineage(namespace) {
                keys.extend(referring.entry(source).or_insert_with(|| self.referring_keys(source)).iter().copied());
            }
            let (mut before, mut after) = (BTreeMap::new(), resolver(|key| self.after(namespace, key)));
            for key in keys {
                let Some(new) = self.after(namespace, key) else { continue };
                let Err(Unresolved::Broken(why)) = after.resolve(key, referent(new)) else { continue };
                // A promoted entry has resolved in the namespace that it comes from.
                let step = self.step(new.source, key);
                let origin = step.and_then(|step| Some(step.origin.as_ref()?.namespace.as_str()));
                let has_resolved = [*namespace].into_iter().chain(origin).any(|place| {
                    let resolver = before.entry(place).or_insert_with(|| resolver(move |key| self.before(place, key)));
                    let old =
                        self.before(place, key).map(referent).filter(|old| old.is_string && has_references(&old.text));
                    old.is_some_and(|old| resolver.resolve(key, old).is_ok())
                });
                if has_resolved {
                    let warning = note(
                        kind::BROKEN_REFERENCE,
                        namespace,
                        Some(key),
                        format!("its references would not resolve: {why}"),
                    );
                    found.entry((new.source, key)).or_insert(warning);
                }
            }
        }
        found.into_values().collect()
    }

    /// Those of a namespace, before or after the plan.
    fn referring_keys<'a>(&'a self, namespace: &'a str) -> Vec<&'a str> {
        let stored = self.state.entries(namespace).map(|entry| (&entry.key, &entry.value));
        let new = self.steps_of(namespace).filter_map(|step| Some((&step.key, &step.new.as_ref()?.value)));
        stored.chain(new).filter(|(_, value)| has_references(value)).map(|(key, _)| key.as_str()).collect()
    }
}

type Found = Result<Option<Referent>, Infallible>;

fn resolver<'a>(find: impl Fn(&str) -> Option<Seen<'a>>) -> Resolver<impl FnMut(&str) -> Found, Infallible> {
    Resolver::new(move |key: &str| Ok(find(key).map(referent)))
}

fn referent(seen: Seen<'_>) -> Referent {
    let Some(value) = seen.value else { return Referent::masked() };
    let text = seen.value_type.as_text(value).to_owned();
    Referent { text, is_string: seen.value_type == ValueType::String, is_secret: false }
}
