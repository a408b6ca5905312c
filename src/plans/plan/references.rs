//! Warns of references that resolve before a plan, and not after it. A plan does not know those within secrets.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::references::{Referent, Resolver, Unresolved, has_references, syntax};
use confman_core::wire::{PlanNote, ValueType};

use super::{Plan, Seen, kind, note};

/// The beginnings of the properties that Java and Spring define themselves.
#[cfg(feature = "node")]
const OF_JAVA: &[&str] = &["user.home", "user.dir", "user.name", "java.", "os.", "random.", "spring.", "catalina."];

impl Plan {
    pub(super) fn broken_references(&self, affected: &[&str]) -> Vec<PlanNote> {
        let (mut referring, mut found) = (BTreeMap::<&str, Vec<&str>>::new(), BTreeMap::new());
        for namespace in affected {
            let mut keys = BTreeSet::new();
            for source in self.family.lineage(namespace) {
                keys.extend(referring.entry(source).or_insert_with(|| self.referring_keys(source)).iter().copied());
            }
            let (mut before, mut after) = (BTreeMap::new(), self.resolver(|key| self.after(namespace, key)));
            for key in keys {
                let Some(new) = self.after(namespace, key) else { continue };
                if let Some(lost) = self.lost_ambiguous_key(namespace, new) {
                    let why = format!("{lost:?} would not exist, so a part of that name would be taken as a default");
                    found.entry((new.source, key)).or_insert(warning(namespace, key, &why));
                    continue;
                }
                let Err(Unresolved::Broken(why)) = after.resolve(key, referent(new)) else { continue };
                // A promoted entry has resolved in the namespace that it comes from.
                let step = self.step(new.source, key);
                let origin = step.and_then(|step| Some(step.origin.as_ref()?.namespace.as_str()));
                let has_resolved = [*namespace].into_iter().chain(origin).any(|place| {
                    let resolver =
                        before.entry(place).or_insert_with(|| self.resolver(move |key| self.before(place, key)));
                    let old =
                        self.before(place, key).map(referent).filter(|old| old.is_string && has_references(&old.text));
                    old.is_some_and(|old| resolver.resolve(key, old).is_ok())
                });
                if has_resolved {
                    found.entry((new.source, key)).or_insert(warning(namespace, key, &why));
                }
            }
        }
        found.into_values().collect()
    }

    /// A key like `Db:Host` that an entry refers to, and that the plan removes.
    fn lost_ambiguous_key<'a>(&self, namespace: &str, entry: Seen<'a>) -> Option<&'a str> {
        let text = entry.value.filter(|_| entry.value_type == ValueType::String)?;
        let keys = syntax::ambiguous_keys(text, |key| self.before(namespace, key).is_some());
        keys.into_iter().find(|key| self.after(namespace, key).is_none())
    }

    /// The values that steps set or uncover, if their references do not resolve. What was there before does not matter.
    /// With `may_stop`, one that misspells a key is broken. Any other may be meant for the program, like `${HOME}`.
    #[cfg(feature = "node")]
    pub(super) fn unresolved_values(&self, may_stop: bool) -> Vec<PlanNote> {
        let mut found = Vec::new();
        for namespace in self.namespaces() {
            let mut resolver = self.resolver(|key| self.after(namespace, key));
            for step in self.steps_of(namespace) {
                if let Some(new) = self.after(namespace, &step.key)
                    && let Err(Unresolved::Broken(why)) = resolver.resolve(&step.key, referent(new))
                {
                    let is_broken = may_stop && self.misses_key(namespace, &step.key, new.value.unwrap_or_default());
                    let kind = if is_broken { kind::BROKEN_REFERENCE } else { kind::UNRESOLVED_REFERENCE };
                    found.push(note(kind, namespace, Some(&step.key), warning(namespace, &step.key, &why).message));
                }
            }
        }
        found
    }

    /// Whether a value of one line refers to itself or to a missing key, by a name that is not that of a variable.
    #[cfg(feature = "node")]
    fn misses_key(&self, namespace: &str, key: &str, value: &str) -> bool {
        let names = value.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        let names = names.filter(|name| !OF_JAVA.iter().any(|start| name.starts_with(start)));
        let mut keys = names.filter(|name| name.contains(char::is_lowercase) && !name.contains([':', ' ']));
        !value.trim_end().contains('\n') && keys.any(|name| name == key || self.after(namespace, name).is_none())
    }

    fn resolver<'a>(&'a self, find: impl Fn(&str) -> Option<Seen<'a>>) -> Resolver<impl FnMut(&str) -> Found, Unread> {
        Resolver::new(move |key: &str| if self.state.knows(key) { Ok(find(key).map(referent)) } else { Err(Unread) })
    }

    /// Those of a namespace, before or after the plan.
    pub(super) fn referring_keys<'a>(&'a self, namespace: &'a str) -> Vec<&'a str> {
        let stored = self.state.entries(namespace).map(|entry| (&entry.key, &entry.value));
        let new = self.steps_of(namespace).filter_map(|step| Some((&step.key, &step.new.as_ref()?.value)));
        stored.chain(new).filter(|(_, value)| has_references(value)).map(|(key, _)| key.as_str()).collect()
    }
}

/// The plan has not read a key, so it cannot tell whether a reference to it resolves.
#[derive(Clone)]
struct Unread;

type Found = Result<Option<Referent>, Unread>;

fn warning(namespace: &str, key: &str, why: &str) -> PlanNote {
    note(kind::BROKEN_REFERENCE, namespace, Some(key), format!("its references would not resolve: {why}"))
}

pub(super) fn referent(seen: Seen<'_>) -> Referent {
    let Some(value) = seen.value else { return Referent::masked() };
    let text = seen.value_type.as_text(value).to_owned();
    Referent { text, is_string: seen.value_type == ValueType::String, is_secret: false, has_defaults: true }
}
