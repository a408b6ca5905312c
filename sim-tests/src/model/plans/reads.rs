//! What a plan can have read. A node reads the parents first, and then each namespace by itself. Its response names none
//! of these states, so each can be any state during the request.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use confman_plans::plan::enclosing_keys;
use serde_json::Value;

use super::wishes::{Goal, Wish};
use crate::model::conceal::Known;
use crate::model::environments::is_secret;
use crate::model::layouts::JOINED;
use crate::model::reads::Reading;
use crate::model::state::{Cut, Id};

/// The namespaces of a plan, with their parents in one state.
#[derive(PartialEq)]
pub struct Family {
    /// The namespaces of the wish and the descendants. Each has itself and its ancestors, as their entries win.
    pub sources: BTreeMap<String, Vec<String>>,
    /// Those of the namespace to change, as far as the plan finds them, in byte order.
    pub descendants: Vec<String>,
}

/// One key, as a plan has read it.
#[derive(Clone)]
pub struct KeyState<'a> {
    pub family: &'a Family,
    /// By their namespaces.
    pub entries: BTreeMap<&'a str, &'a Value>,
    /// The entry at the moment of a rollback.
    pub then: Option<&'a Value>,
    /// The inherited entry with the nearest enclosing key that exists.
    pub enclosing: Option<&'a Value>,
    /// The inherited secrets whose keys it encloses.
    pub secrets_within: &'a [Value],
    /// Whether a write of the key might get the label of joined names from another entry.
    pub has_joined_sibling: bool,
}

/// The forms that one entry can have had. `None` is no entry.
type Choices<'a> = Vec<Option<Cow<'a, Value>>>;

/// All that a plan can have read of one key.
pub struct KeyChoices<'a> {
    family: &'a Family,
    entries: BTreeMap<&'a str, Choices<'a>>,
    then: Choices<'a>,
    enclosing: Vec<Option<Value>>,
    secrets_within: Vec<Vec<Value>>,
    may_have_joined_sibling: bool,
}

/// All that a plan can have read, for one family.
pub struct Snapshots<'a> {
    reading: &'a Reading<'a>,
    wish: &'a Wish,
    pub family: &'a Family,
    /// The states of each namespace during the request.
    cuts: BTreeMap<&'a str, Vec<Cut>>,
    /// The state at the moment of a rollback.
    then: Option<&'a Cut>,
    /// The [`stem`] of each key that can have had the label of joined names, or gets it.
    joined: BTreeSet<String>,
}

impl<'a> KeyState<'a> {
    pub fn own(&self, namespace: &str) -> Option<&'a Value> {
        self.entries.get(namespace).copied()
    }

    pub fn effective(&self, namespace: &str) -> Option<&'a Value> {
        self.family.sources[namespace].iter().find_map(|source| self.own(source))
    }
}

impl Reading<'_> {
    /// The states of a namespace during the request.
    pub(super) fn during(&self, namespace: &str) -> Vec<Cut> {
        self.shown.during(self.state, self.logs, namespace, self.exchange)
    }

    /// The descendants that a plan finds. It follows only the namespaces that it knows.
    fn known_descendants(&self, ancestor: &str, cut: &Cut, knows: &dyn Fn(&str) -> bool) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        for child in self.state.namespaces().filter(|it| knows(it) && self.state.parents(it, cut).contains(&ancestor)) {
            all.insert(child.to_owned());
            all.extend(self.known_descendants(child, cut, knows));
        }
        all
    }

    /// Each family that a plan can have found.
    pub(super) fn families(&self, wish: &Wish) -> Vec<Family> {
        let with_sources = |namespace: &str, cut: &Cut| (namespace.to_owned(), self.state.sources(namespace, cut));
        let mut origins = match wish.origin() {
            Some(origin) => Vec::from_iter(self.during(origin).iter().map(|cut| Some(with_sources(origin, cut)))),
            None => vec![None],
        };
        origins.dedup();
        let mut families = Vec::new();
        for cut in self.during(&wish.namespace) {
            for origin in &origins {
                let knows = |namespace: &str| self.caller.reads(namespace);
                let descendants = Vec::from_iter(self.known_descendants(&wish.namespace, &cut, &knows));
                let changed = descendants.iter().chain([&wish.namespace]);
                let sources = changed.map(|namespace| with_sources(namespace, &cut));
                let sources = origin.clone().into_iter().chain(sources).collect();
                let family = Family { sources, descendants };
                if !families.contains(&family) {
                    families.push(family);
                }
            }
        }
        families
    }
}

impl<'a> Snapshots<'a> {
    pub fn new(reading: &'a Reading<'a>, wish: &'a Wish, family: &'a Family, then: Option<&'a Cut>) -> Snapshots<'a> {
        let namespaces = BTreeSet::from_iter(family.sources.values().flatten().map(String::as_str));
        let cuts = namespaces.into_iter().map(|namespace| (namespace, reading.during(namespace))).collect();
        let mut snapshots = Snapshots { reading, wish, family, cuts, then, joined: BTreeSet::new() };
        if wish.unjoined_label().is_some() {
            snapshots.joined = snapshots.joined_stems();
        }
        snapshots
    }

    fn joined_stems(&self) -> BTreeSet<String> {
        let mut stems = BTreeSet::new();
        if let Goal::File(file) = &self.wish.goal {
            stems.extend(file.joined_keys().map(stem));
        }
        for (namespace, cuts) in &self.cuts {
            for cut in cuts.iter().chain(self.then) {
                let entries = self.reading.state.entries(namespace, cut);
                let labelled = entries.filter(|(_, entry)| entry["labels"][JOINED].is_string());
                stems.extend(labelled.map(|((_, key), _)| stem(key)));
            }
        }
        stems
    }

    /// The keys that the namespaces ever had, and those that the wish names.
    pub fn keys(&self) -> BTreeSet<&'a str> {
        static NOTHING: Cut = Cut(BTreeMap::new());
        let namespaces = Vec::from_iter(self.cuts.keys().map(|it| (*it).to_owned()));
        self.reading.state.winners(&namespaces, &NOTHING).into_keys().chain(self.wish.keys()).collect()
    }

    /// For each state of the namespace to change, whether it stores no key with this prefix.
    pub fn lacks_keys(&self, prefix: &str) -> Vec<bool> {
        let namespace = &self.wish.namespace;
        let lacks = |cut: &Cut| {
            let stored = self.reading.state.winners(std::slice::from_ref(namespace), cut);
            stored.into_iter().all(|(key, entry)| entry.is_none() || !key.starts_with(prefix))
        };
        self.cuts[namespace.as_str()].iter().map(lacks).collect()
    }

    pub fn choices(&self, key: &str) -> KeyChoices<'_> {
        let mut choices = self.choices_without_members(key);
        let namespace = &self.wish.namespace;
        let inherited_secret = |state: KeyState<'_>| {
            state.effective(namespace).filter(|entry| is_secret(entry) && state.own(namespace).is_none()).cloned()
        };
        for inner in self.keys().into_iter().filter(|inner| enclosing_keys(inner).any(|outer| outer == key)) {
            let mut forms: Vec<Option<Value>> =
                self.choices_without_members(inner).states().map(inherited_secret).collect();
            // Only its existence matters.
            forms.sort_by_key(Option::is_some);
            forms.dedup_by_key(|form| form.is_some());
            let with_forms = |others: &Vec<Value>| -> Vec<Vec<Value>> {
                forms.iter().map(|form| others.iter().chain(form).cloned().collect()).collect()
            };
            choices.secrets_within = choices.secrets_within.iter().flat_map(with_forms).collect();
        }
        choices
    }

    fn choices_without_members(&self, key: &str) -> KeyChoices<'_> {
        let state = self.reading.state;
        let id = |namespace: &str| Id::Entry((namespace.to_owned(), key.to_owned()));
        let mut entries = BTreeMap::new();
        for (namespace, cuts) in &self.cuts {
            let id = id(namespace);
            let mut rows = Vec::from_iter(cuts.iter().map(|cut| state.row(&id, cut)));
            rows.dedup();
            // Later pages are read at the revision of the first one. By then the entry can have become a secret, or
            // its value can have been erased.
            let last_secret = rows.iter().rposition(|row| row.is_some_and(is_secret)).unwrap_or(0);
            let erased = rows.iter().flatten().filter(|row| self.reading.is_erased(row, || true));
            let hidden = rows[..last_secret].iter().flatten().chain(erased).map(|row| Some(as_secret(row)));
            let choices = Choices::from_iter(rows.iter().map(|row| row.map(Cow::Borrowed)).chain(hidden));
            entries.insert(*namespace, choices);
        }

        // Of an ancestor that the caller may not read, a plan has only what shows in a descendant.
        let holders = entries.values().filter(|choices| choices.iter().any(Option::is_some)).count();
        if holders > 1 && !self.cuts.keys().all(|namespace| self.reading.caller.reads(namespace)) {
            let named = self.wish.namespaces();
            entries.iter_mut().filter(|(of, _)| !named.contains(of)).for_each(|(_, choices)| choices.push(None));
        }

        // An old value reads as a secret while its entry is one.
        let past = self.then.and_then(|cut| state.row(&id(&self.wish.namespace), cut));
        let form = |now: &Option<Cow<'_, Value>>| match now.as_deref() {
            Some(now) if is_secret(now) => past.map(as_secret),
            _ => past.map(Cow::Borrowed),
        };
        let mut then = Choices::from_iter(entries[self.wish.namespace.as_str()].iter().map(form));
        match past.map(|past| (past, self.reading.is_concealed(past))) {
            Some((past, Known::Yes)) => then = vec![Some(as_secret(past))],
            Some((past, Known::Maybe)) => then.push(Some(as_secret(past))),
            _ => {}
        }
        // An erased value reads as a secret too.
        if let Some(past) = past.filter(|past| self.reading.is_erased(past, || true)) {
            then.retain(|_| !self.reading.is_erased(past, || false));
            then.push(Some(as_secret(past)));
        }
        then.dedup();
        entries.values_mut().for_each(Vec::dedup);
        let ns = &self.wish.namespace;
        let inherited = |it: KeyState<'_>| it.effective(ns).or(it.enclosing).filter(|_| it.own(ns).is_none()).cloned();
        let outer = enclosing_keys(key).next().map(|outer| self.choices_without_members(outer));
        let mut enclosing = outer.map_or(vec![None], |it| it.states().map(inherited).collect());
        enclosing.dedup();
        let may_have_joined_sibling = self.joined.contains(&stem(key));
        KeyChoices {
            family: self.family,
            entries,
            then,
            enclosing,
            secrets_within: vec![Vec::new()],
            may_have_joined_sibling,
        }
    }
}

impl KeyChoices<'_> {
    /// Each combination of the choices.
    pub fn states(&self) -> impl Iterator<Item = KeyState<'_>> {
        let siblings = 1 + usize::from(self.may_have_joined_sibling);
        let count = siblings * self.then.len() * self.enclosing.len() * self.secrets_within.len();
        let count = self.entries.values().fold(count, |count, choices| count * choices.len());
        (0..count).map(move |mut number| {
            let mut next = |length: usize| {
                let index = number % length;
                number /= length;
                index
            };
            let then = self.then[next(self.then.len())].as_deref();
            let enclosing = self.enclosing[next(self.enclosing.len())].as_ref();
            let secrets_within = &self.secrets_within[next(self.secrets_within.len())];
            let mut entries = BTreeMap::new();
            for (namespace, choices) in &self.entries {
                entries.extend(choices[next(choices.len())].as_deref().map(|entry| (*namespace, entry)));
            }
            KeyState {
                family: self.family,
                entries,
                then,
                enclosing,
                secrets_within,
                has_joined_sibling: next(siblings) == 1,
            }
        })
    }
}

/// The first two words of a key.
fn stem(key: &str) -> String {
    key.split(['.', '/', '[']).take(2).collect()
}

fn as_secret(entry: &Value) -> Cow<'_, Value> {
    let mut secret = entry.clone();
    secret["secret"] = true.into();
    Cow::Owned(secret)
}
